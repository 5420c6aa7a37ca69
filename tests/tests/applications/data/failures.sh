#!/bin/bash
# A push and an alert name the cause of a failure, and its log outlasts the container.
# shellcheck source=tests/tests/applications/data/owner.sh
. "$(dirname "$0")/owner.sh"

# shows COMMAND...: keeps the output for `names`, whatever the exit status.
shows() {
    said=$("$@" 2>&1 | tee >(cat >&2)) || true
}

# reports WORDS COMMAND...
reports() {
    said=$("${@:2}" 2>&1) || true
    [[ $(tr -s ' \n' ' ' <<<"$said") == *"$1"* ]]
}

push() {
    commit
    shows git push
}

set_up 'deadline: 10s, job_deadline: 1h'
# shellcheck source=tests/tests/applications/data/recovery.sh
. "$(dirname "$0")/recovery.sh"

step "the shop makes way for a worker and a Django site"
rm -r stacks/shop sites
sed -i 's/deadline: 10s, job_deadline: 8s/deadline: 20s/' cluster.yaml
roll
for tag in 1 crash; do
    image django "cms:$tag" "ENV RELEASE=$tag PYTHONUNBUFFERED=1 STARTUP_SECONDS=0" 'USER app' 'WORKDIR /app' 'CMD ["gunicorn"]'
done
git remote remove origin
windlass worker install --yes --no-acme

step "a first deployment that crashes leaves its logs"
stack cms <<'END'
x-secrets: [cms_key]
x-app: &app
  image: REGISTRY/cms:crash
  init: true
  environment: { SECRET_KEY: "${cms_key}", ALLOWED_HOSTS: "*", REDIS_URL: "redis://none", DATABASE_URL: "mysql://cms@127.0.0.1/cms" }
  volumes: ["./gunicorn.conf.py:/app/gunicorn.conf.py:ro", "switches:/app/media"]
services:
  setup: { <<: *app, command: "sh -c 'echo set up with $$SECRET_KEY'" }
  web:
    <<: *app
    ports: ["9001:8000"]
    depends_on: { setup: { condition: service_completed_successfully } }
volumes:
  switches:
END
cp "$project/tests/lab/images/django/gunicorn.conf.py" stacks/cms
mkdir -p sites
echo '{ hosts: [cms.example.org], on: { stack: cms }, health: { status: [301] } }' >sites/cms.yaml
push
names 'pulling cms:crash' 'cms: running setup' 'Rolled back: cms crash crashed at start on vps1.' \
    "No module named 'payments'" 'windlass app logs cms web --failed'
shows windlass status
names 'crashed at start on vps1' "No module named 'payments'"
reports "No module named 'payments'" windlass status --format json || fail "the JSON lacks the cause"
reports 'Worker failed to boot' windlass app logs cms web --failed || fail "the log is gone: $said"
shows windlass run stacks logs cms setup
# The rollback has removed the stack.
names "set up with \${cms_key}"
reports 'cms: running setup' on vps1 'journalctl -u windlass-stacks' || fail "the journal lacks the steps"

step "a release that starts well"
edit cms 's/cms:crash/cms:1/; /^volumes:/,/switches:/d'
cat >>stacks/cms/compose.yaml <<'END'
  mailer:
    <<: *app
    command: sh -c 'until [ -e media/break ]; do sleep 1; done; sleep 5; exec python -c "import smtp"'
  licence:
    <<: *app
    command: sh -c 'until [ -e media/expire ]; do sleep 1; done; echo "$$SECRET_KEY has expired" >&2; echo bye; exit 3'
  thumbnails:
    <<: *app
    mem_limit: 20m
    command: sh -c 'until [ -e media/break ]; do sleep 1; done; python -c "[1] * 10**8"; exec sleep 9999'
  nightly:
    <<: *app
    x-schedule: "@yearly"
    command: sh -c '[ ! -e media/break ] || exec python manage.py migrate'
volumes:
  switches:
END
push
names 'cms: web switched to 1' 'Rolled out'
is 1 on vps1 'windlass-stacks status cms'

step "a service that exits at once soon raises an alert, with its message"
on vps1 'touch /var/lib/docker/volumes/cms_switches/_data/expire'
began=$SECONDS
eventually reports 'cms is unhealthy on vps1: licence' windlass status
echo "in the status after $((SECONDS - began)) s"
eventually reports 'windlass run stacks logs cms' windlass status
echo "an alert after $((SECONDS - began)) s: $said"
names 'licence crashed' "status 3: \${cms_key} has expired"
fails windlass run stacks restart cms licence
names "status 3: \${cms_key} has expired"
on vps1 'rm /var/lib/docker/volumes/cms_switches/_data/expire'
windlass run stacks restart cms licence

step "a crash loop, a killed child process and a failed job are reported steadily"
switch=/var/lib/docker/volumes/cms_switches/_data/break
on vps1 "touch $switch"
fails windlass run stacks job cms nightly >/dev/null
names 'cms 1 failed in its job nightly on vps1' "Can't connect"
eventually reports 'mailer crashed 3 times' on vps1 'windlass-stacks status cms'
echo "$said"
has_crashed_again() {
    ! reports 'mailer crashed 3 times' on vps1 'windlass-stacks status cms'
}
eventually has_crashed_again
names 'mailer crashed' 'thumbnails ran out of memory' 'the job nightly failed' "No module named 'smtp'" '20 MiB'
eventually reports 'mailer crashed' windlass status
echo "$said"
names 'cms is unhealthy on vps1' 'thumbnails ran out of memory' 'the job nightly failed'

step "the reports end when the cause is fixed"
on vps1 "rm $switch"
windlass run stacks job cms nightly
windlass run stacks restart cms mailer
windlass run stacks restart cms thumbnails
is 1 on vps1 'windlass-stacks status cms'

step "too little memory for gunicorn's worker"
edit cms 's/^  web:/&\n    mem_limit: 28m/'
push
names 'Rolled back: cms 1 ran out of memory at start on vps1.' '28 MiB'
is 1 on vps1 'windlass-stacks status cms'

step "a diff shows a mounted file's lines, and what a removal leaves"
sed -i 's/threads = 4/threads = 8/' stacks/cms/gunicorn.conf.py
shows windlass diff
names '+gunicorn.conf.py| threads = 8'
rm -r stacks/cms sites/cms.yaml
reports 'not deleted: volume cms_switches, secret cms_key' windlass diff || fail "$said"
names 'delete the records of cms.example.org'
