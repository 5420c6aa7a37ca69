#!/bin/bash
# On one node, no release fails a request. `direct` is published, and `web` is behind an nginx that resolves it once.
# Neither has a health check or stops gracefully.
# shellcheck source=tests/tests/applications/data/owner.sh
. "$(dirname "${BASH_SOURCE[0]}")/owner.sh"
# shellcheck source=tests/tests/applications/data/trials.sh
. "$(dirname "${BASH_SOURCE[0]}")/trials.sh"

page() { on vps1 "curl -fsm 5 -H 'Host: $1.example.org' '${2:-127.0.0.1}'"; }
serves() { [ "$(page direct), $(page proxied)" = "notes $1, notes $1" ]; }
count() { on vps1 "$1 | wc -l"; }
has_services() { [ "$(count 'docker service ls -q')" = "$1" ]; }
is_redirected() { on vps1 "grep -qsx $1 /run/windlass-stacks.ports"; }
is_twin() { [ -n "$(on vps1 "docker ps -q -f label=windlass.service=$1 -f label=windlass.name")" ]; }
undo() { git revert --no-commit HEAD && commit; }

unharmed() {
    local answers
    answers=$(on vps1 'cat visits; : >visits')
    if grep -v '^200 ' <<<"$answers"; then fail "requests have failed"; fi
    [ "$(wc -l <<<"$answers")" -gt 10 ] || fail "too few requests"
    echo "none of $(wc -l <<<"$answers") requests has failed"
    has_services 3 || fail "a service is left over"
}

use_released_components() {
    rm -r components/{stacks,haproxy}
    tar -xzf "$project/worker/catalog/releases/05-0.3.0.tar.gz" -C components stacks haproxy
}

roll_into_a_failing_gate() {
    mkdir components/veto
    echo '{ name: veto, on: { role: swarm }, after: [stacks], files: [{ path: /etc/veto, content: "x" }],
        gates: [{ command: "test ! -e /etc/veto", deadline: 2s }] }' >components/veto/component.yaml
    fails roll
    undo
    names 'Rolled back: the gate test ! -e /etc/veto failed' 'Every node runs the release from before'
}

an_older_component_deploys() {
    use_released_components
    set_up 'deadline: 40s'
    image nginx nginx:1 'USER nginx' 'CMD ["nginx", "-e", "stderr"]'
    image django django:1 'ENV RELEASE=1 DJANGO_SETTINGS_MODULE=plain' 'USER app' 'WORKDIR /app' 'CMD ["gunicorn"]'
    on vps1 "set -e; docker create --name base $registry/django:1
        for tag in 2 crash; do docker commit -c \"ENV RELEASE=\$tag\" base $registry/django:\$tag; docker push -q $registry/django:\$tag; done
        docker rm base; docker rmi $registry/django:{2,crash}" >/dev/null
    stack notes <<'END'
x-app: &app
  image: REGISTRY/django:1
  stop_signal: SIGINT
  environment: { ALLOWED_HOSTS: "*", DATABASE_URL: "mysql://a:b@unused/c", REDIS_URL: "redis://unused", SECRET_KEY: "${key}" }
  volumes: ["./plain.py:/app/plain.py:ro"]
x-secrets: [key]
services:
  direct: { <<: *app, ports: ["9002:8000"] }
  web: { <<: *app }
  nginx:
    image: REGISTRY/nginx:1
    ports: ["9001:8080"]
    volumes: ["./nginx.conf:/etc/nginx/conf.d/default.conf:ro"]
    depends_on: [web]
END
    # By default nginx avoids a refusing address for ten seconds, which would hide a late reload.
    echo 'upstream app { server web:8000 max_fails=0; }
        server { listen 8080; location / { proxy_pass http://app; } location /file { return 200 one; } }' >stacks/notes/nginx.conf
    echo 'from notes.settings import *; SECURE_SSL_REDIRECT = False' >stacks/notes/plain.py
    mkdir sites
    echo '{ hosts: [proxied.example.org], on: { stack: notes }, port: 9001 }' >sites/proxied.yaml
    echo '{ hosts: [direct.example.org], on: { stack: notes }, port: 9002 }' >sites/direct.yaml
    roll
    eventually serves 1
}

its_update_replaces_no_container() {
    local before
    before=$(containers vps1)
    windlass component update stacks haproxy
    roll
    is "$before" containers vps1
    on vps1 'cat >visitors.py; systemd-run -qu visitors -p StandardOutput=append:/root/visits python3 /root/visitors.py {direct,proxied}.example.org' \
        <"$project/tests/tests/applications/data/visitors.py"
}

a_new_tag_and_a_changed_file() {
    edit notes s/django:1/django:2/
    # shellcheck disable=SC2016 # nginx's variable
    sed -i 's/200 one/200 $remote_addr/' stacks/notes/nginx.conf
    roll
    serves 2 || fail "release 2 is not served"
    is 'notes 2' page direct '[::1]:9002'
    local address
    address=$(on vps1 'docker info -f {{.Swarm.NodeAddr}}')
    is "$address" page proxied "$address:9001/file"
    unharmed
}

crashing_images() {
    local before service
    before=$(containers vps1)
    for service in direct web; do
        edit notes "s|$service: { <<: \*app|&, image: '$registry/django:crash'|"
        fails roll
        names "$service (django:crash)" "No module named 'payments'"
        undo
    done
    is "$before" containers vps1
    unharmed
}

a_changed_setting_is_rolled_back_by_a_later_gate() {
    edit notes 's/environment: {/& RELEASE: "3",/'
    roll_into_a_failing_gate
    is 2 count "grep -o 'notes 3. [a-z]*' visits | sort -u"
    serves 2 || fail "release 2 is not back"
    unharmed
}

too_little_memory() {
    on vps1 "sed -E 's/^(MemAvailable|SwapFree):.*/\1: 35840 kB/' /proc/meminfo >meminfo; mount --bind meminfo /proc/meminfo"
    edit notes s/django:2/django:1/
    fails roll
    on vps1 'umount /proc/meminfo'
    undo
    names 'cannot start beside its old container' 'vps1 has 70 MiB' 'order: stop-first'
    unharmed
}

# Once before the switch, and once after it.
a_killed_handover_is_tidied() {
    local moment
    for moment in "docker service inspect notes_direct_vps1" '! grep -x 9002 /run/windlass-stacks.ports'; do
        on vps1 "windlass-stacks restart notes direct & timeout 60 sh -c 'until $moment; do sleep 0.02; done' >/dev/null 2>&1; kill -9 \$!"
        has_services 4 || fail "the handover was not interrupted"
        serves 2 || fail "release 2 is not served"
        on vps1 'windlass-stacks switch'
        unharmed
    done
}

# Its image is checked once an hour, and its container does not stop while /run/hold has a file.
a_release_waits_neither_for_the_interval_nor_for_the_old_container() {
    local release old
    for release in 1 2 sick; do
        image nginx "page:$release" "ENV RELEASE=$release" "HEALTHCHECK --interval=1h CMD test $release != sick"
    done
    stack page <<'END'
services:
  web:
    image: REGISTRY/page:1
    command: sh -c 'echo $$RELEASE >/tmp/index.html; httpd -p 8000 -h /tmp; trap "while ls /hold/*; do sleep 0.2; done; exit" TERM; sleep 9999 & wait'
    ports: ["9004:8000"]
    volumes: ["/run/hold:/hold:ro"]
    stop_grace_period: 10m
END
    on vps1 'mkdir /run/hold; touch /run/hold/on'
    roll
    old=$(containers vps1 page_)
    edit page s/page:1/page:2/
    roll
    is 2 page page 127.0.0.1:9004
    is true on vps1 "docker inspect -f {{.State.Running}} $old"
    on vps1 'rm /run/hold/on'
    edit page s/page:2/page:sick/
    sed -i 's/deadline: 40s/deadline: 10s/' cluster.yaml
    fails roll
    names 'did not become healthy'
    is 2 page page 127.0.0.1:9004
    is 1 count 'docker ps -qf name=page_'
    undo
    rm -r stacks/page
    roll
    unharmed
}

the_port_of_another_program_is_refused() {
    on vps1 'systemd-run -qu other socat TCP-LISTEN:9003,fork /dev/null'
    edit notes 's/"9002:8000"/&, "9003:8001"/'
    fails roll
    undo
    on vps1 'systemctl stop other'
    names 'cannot publish port 9003'
    unharmed
}

the_port_follows_a_crash_and_a_restart_of_docker() {
    on vps1 'systemctl stop visitors'
    is_redirected 9001 || fail "nginx is no twin"
    on vps1 "docker kill $(containers vps1 notes_nginx)"
    eventually serves 2
    # As after a reboot, only the disk knows which service is active.
    on vps1 'systemctl stop windlass-stacks-addresses docker.socket docker; iptables -t nat -F WINDLASS-PORTS
        rm /run/windlass-stacks.ports; systemctl start windlass-stacks-addresses docker'
    eventually serves 2
}

a_restore_pauses_and_resumes_twins() {
    is_twin web || fail "web is no twin"
    tar -cC "$project/repo-template/components/backups" windlass_backups | on vps1 'tar -x'
    local python='PYTHONPATH=/usr/local/lib/windlass python3 -Bc "from windlass_backups import swarm'
    on vps1 "$python; swarm.pause(bool)\""
    is '' containers vps1 notes_
    on vps1 "$python; swarm.resume(bool); swarm.await_stack('notes')\""
    eventually serves 2
}

the_owner_chooses_stop_first() {
    edit notes 's/web: { <<: \*app/&, deploy: { update_config: { order: stop-first } }, labels: { a: b }/'
    commit
    said=$(windlass plan 2>&1) || true
    names 'web of the stack notes' 'stops first and is down while it is replaced'
    local since=$EPOCHSECONDS
    roll
    is 'die start' on vps1 "docker events --since $since --until 0s -f label=windlass.service=web -f event=die -f event=start --format {{.Action}} | xargs"
    eventually serves 2
}

a_return_to_the_older_component_is_rolled_back() {
    use_released_components
    roll_into_a_failing_gate
    is 'active active' on vps1 'systemctl is-active windlass-stacks-{addresses,images.socket} | xargs'
    eventually serves 2
}

the_older_component_takes_the_port_back() {
    edit notes 's/, deploy: .*a: b }//'
    echo '# changed' >>stacks/notes/nginx.conf
    roll
    { is_twin web && is_twin nginx; } || fail "web and nginx are no twins"
    use_released_components
    roll
    is_as_released
}

an_update_with_a_new_tag_is_rolled_back() {
    windlass component update stacks haproxy
    edit notes s/django:2/django:1/
    roll_into_a_failing_gate
    is_as_released
}

the_update_is_rolled_out() {
    windlass component update stacks haproxy
    rm -r stacks/notes sites/*
    roll
}

is_as_released() {
    eventually serves 2
    # nginx takes its addresses in turn.
    for _ in 1 2 3 4; do serves 2 || fail "nginx still has the twin's address"; done
    has_services 3 || fail "a twin is left over"
    is 0 count 'iptables -t nat -S WINDLASS-PORTS | grep DNAT'
}

cases=(
    an_older_component_deploys its_update_replaces_no_container a_new_tag_and_a_changed_file crashing_images
    a_changed_setting_is_rolled_back_by_a_later_gate too_little_memory a_killed_handover_is_tidied
    a_release_waits_neither_for_the_interval_nor_for_the_old_container
    the_port_of_another_program_is_refused the_port_follows_a_crash_and_a_restart_of_docker a_restore_pauses_and_resumes_twins
    the_owner_chooses_stop_first a_return_to_the_older_component_is_rolled_back the_older_component_takes_the_port_back
    an_update_with_a_new_tag_is_rolled_back the_update_is_rolled_out releases_are_tried
)
# Docker 20 waits a whole interval for the first health check, and only the trials depend on HAProxy's version.
if [ "${WINDLASS_LAB_DEBIAN:-}" = 12 ]; then
    set_up 'deadline: 40s'
    cases=(releases_are_tried)
fi
for case in "${cases[@]}"; do
    step "${case//_/ }"
    "$case"
done
