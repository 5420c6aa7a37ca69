#!/bin/bash
# Images are built once, within limits, and reach the other nodes without a registry.
# shellcheck source=tests/tests/applications/data/owner.sh
. "$(dirname "$0")/owner.sh"

# shows COMMAND...: keeps the output for `names`, whatever the exit status.
shows() { said=$("$@" 2>&1 | tee >(cat >&2)) || true; }

# reported WORDS: how often, on all nodes together.
reported() { for node in $NODES; do on "$node" 'journalctl -o cat -t windlass-stacks'; done | grep -cF "$1"; }

# inside NODE SERVICE SCRIPT
inside() { on "$1" "docker exec -i $(containers "$1" "$2" | head -n 1) sh" <<<"$3"; }

built() { on "$1" "docker images --format '{{.Tag}} {{.ID}}' localhost:0/cms-build" | sort; }

set_up 'deadline: 60s, keep: 1, build_memory: 150M'
image django django:1 'ENV PYTHONUNBUFFERED=1 STARTUP_SECONDS=0' 'WORKDIR /app' 'CMD ["gunicorn"]'

step "a private registry, and a private Git repository with a link and a program"
on vps1 'cat >private.py' <"$(dirname "$0")/private.py"
on vps1 'systemd-run --quiet python3 /root/private.py'
sources=$(mktemp -d)
trap 'rm -rf "$sources"' EXIT
(
    mkdir -p "$sources/tool/src" && cd "$sources/tool/src"
    printf 'FROM 127.0.0.1:5002/django:1\nCOPY . /tool\nUSER 1000\n' >Containerfile
    echo 'echo from git' >run && chmod +x run && ln -s run link
    echo Containerfile >.dockerignore
    cd .. && git init --quiet && git add . && git -c user.name=You -c user.email=you@example.org commit --quiet --message Start
    git update-server-info
)
tar -C "$sources/tool" -c .git | on vps2 'mkdir -p tool && tar -C tool -x'
on vps1 'tar -c images private.py' | on vps2 'tar -x && systemd-run --quiet python3 /root/private.py'
echo open-sesame | windlass secret set token
mkdir -p registries
echo '{ address: "127.0.0.1:5002", user: me, password: token, builds: [cms] }' >registries/private.yaml

step "four services on three nodes share one build, and a pinned service is built on its node"
stack cms <<END
x-app: &app
  build: { context: app, target: site, args: { RELEASE: "1" }, secrets: [token] }
  init: true
  environment: { SECRET_KEY: "\${token}", ALLOWED_HOSTS: "*", REDIS_URL: "redis://none", DATABASE_URL: "mysql://cms@127.0.0.1/cms" }
services:
  setup: { <<: *app, command: /own/bin/hello }
  worker: { <<: *app, command: sleep 9999, x-node: vps3 }
  timer: { <<: *app, command: sleep 9999, x-node: vps3 }
  web:
    <<: *app
    ports: ["9001:8000"]
    depends_on: { setup: { condition: service_completed_successfully } }
  tool:
    x-node: vps2
    command: sleep 9999
    init: true
    build:
      context: http://127.0.0.1:5002/tool/.git#$(git -C "$sources/tool" rev-parse HEAD):src
      dockerfile: Containerfile
      secrets: [{ source: token, target: GIT_AUTH_TOKEN }]
secrets:
  token: { external: true }
END
app=stacks/cms/app
mkdir -p sites $app/{bin,many}
echo '{ hosts: [cms.example.org], on: { stack: cms }, health: { status: [301] } }' >sites/cms.yaml
printf '#!/bin/sh\necho hello\n' >$app/bin/hello
head -c 300000 /dev/urandom >"$app/grüne wiese.png"
touch $app/many/{1..2000} $app/notes.md
echo '*.md' >$app/.dockerignore
cat >$app/Dockerfile <<'END'
FROM 127.0.0.1:5002/django:1 AS site
RUN --mount=type=secret,id=token wc -c </run/secrets/token >/length && cat /proc/sys/kernel/random/uuid >/cached
RUN sleep 2 && cat /proc/self/oom_score_adj >/score && cat /proc/net/route >/routes
COPY . /own
ARG RELEASE
ENV RELEASE=$RELEASE
USER app
FROM site
RUN false
END
windlass plan >/dev/null || true
is '' built vps1
roll
is 2 reported ': building '
for node in vps2 vps3; do [[ $(built $node) == *"$(built vps1)"* ]] || fail "$node has another image"; done
is $'hello\n11\n1000\n2000' inside vps3 cms_web '/own/bin/hello; cat /length /score; ls /own/many | wc -l; ls /own/*.md 2>/dev/null'
is "$(md5sum <"$app/grüne wiese.png")" inside vps3 cms_worker 'cat /own/*.png | md5sum'
is $'from git\nlink\nrun' inside vps2 cms_tool '/tool/link; ls /tool'
for tag in $(built vps2 | cut -d ' ' -f 1); do
    shows windlass run stacks logs cms -- --build "$tag"
    names 'COPY . /' 'Built on vps'
done
# The agent has not taken the sources for secrets.
is '' on vps1 'find /var/lib/windlass/releases -maxdepth 2 -name secrets -size +20k'
# Its gateway was 172.17.0.1, the bridge that the container firewall filters.
is 1 inside vps3 cms_web 'grep -c 010011AC /routes'

step "a client without the swarm's certificate gets no answer"
address=$(on vps2 "docker info --format '{{.Swarm.NodeAddr}}'")
fails on vps1 "openssl s_client -quiet -connect $address:2378" <<<'{"verb": "list", "images": []}'
names 'certificate required'

step "a changed file uses the cache, and only its layer travels"
cached=$(inside vps3 cms_web 'cat /cached')
on vps3 "docker tag $(built vps3 | cut -d ' ' -f 2) localhost:0/cms-build:outdated"
sed -i s/hello/again/ $app/bin/hello
shows roll
is "again"$'\n'"$cached" inside vps3 cms_web '/own/bin/hello; cat /cached'
is 3 reported ': building '
is 2 reported 'received 0.3 MiB'
is 2 reported 'cms: receiving 1 of '
is 0 reported 'an unknown size'
# Both copies began before either ended.
is $'copying\ncopying\nreceived\nreceived' on vps1 "journalctl -o cat -t windlass-stacks | grep -owE 'copying|received' | tail -n 4"
# The worker and the timer.
is 1 reported 'cms: updating '
is again inside vps3 cms_timer /own/bin/hello
is "$(built vps1)" built vps3

step "going back builds nothing, even if the builder has lost the image"
on vps1 "docker container prune -f && docker image prune -af && docker builder prune -af" >/dev/null
sed -i s/again/hello/ $app/bin/hello
roll
is hello inside vps1 cms_web /own/bin/hello
is 3 reported ': building '
is 1 reported 'from vps2 to vps1'

step "a slow starter passes, and its failing check is shown without its secret"
sed -i '/^  timer:/r /dev/stdin' stacks/cms/compose.yaml <<'END'
  warm:
    <<: *app
    x-node: vps1
    command: [sh, -c, "sleep 15; true >/dev/shm/warm; exec sleep 9999"]
    healthcheck: { test: [CMD, sh, -c, "echo cold $$SECRET_KEY; test -e /dev/shm/warm"], interval: 1s, start_period: 60s }
END
roll
is 1 reported "waiting for warm, which fails its health check (cold \${token})"

step "a build that needs too much memory fails"
before=$(containers vps1 cms_web)
sed -i '/^USER/i RUN python -c "import time; time.sleep(1); bytes(range(256)) * 2**21"' $app/Dockerfile
fails roll
names 'failed to build on vps1' 'more than 150 MiB'

step "a push shows the steps and the cause of a failed build, without its secret"
sed -i '/^RUN python/d' $app/Dockerfile
commit
git remote remove origin
windlass worker install --yes --no-acme
# shellcheck disable=SC2016 # for the build's shell
sed -i '/^USER/i RUN --mount=type=secret,id=token sleep 5; echo using $(cat /run/secrets/token); python -c "import payments"' $app/Dockerfile
commit
shows git push
names 'RUN --mount' 'failed to build on vps1' "No module named 'payments'"
shows windlass run stacks logs cms setup -- --failed
names "using \${token}"
is 0 reported open-sesame
is "$before" containers vps1 cms_web
on vps1 'journalctl -t windlass-stacks -o short-precise | grep -E "building|copying|received|installing"'
