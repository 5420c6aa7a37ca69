#!/bin/bash
# push_to_deploy.sh HUB NODE: the steps of push_to_deploy.rs, on the owner's computer, which has the address HUB.
# Gitea and the worker reach each other on loopback, through SSH.
set -Eeuo pipefail
trap 'echo "failed in line $LINENO (called from ${BASH_LINENO[*]}): $BASH_COMMAND" >&2' ERR
trap '[ $? = 0 ] || on "journalctl -u windlass -n 40 -o cat" >&2; jobs -p | xargs -r kill' EXIT
hub=$1 node=$2 gitea=http://127.0.0.1:3000 worker=http://127.0.0.1:8320
tests=$(realpath "$(dirname "$0")/../..")

on() { ssh -o StrictHostKeyChecking=accept-new "root@$node" "$1"; }
commit() { git -C ~/"$1" add --all && git -C ~/"$1" commit --quiet --message Edit; }
visit() { curl -fsS -m 30 -H "Host: $1.example.org" "http://$node/"; }
tip() { git -C ~/"$1" rev-parse HEAD; }
# publish APPLICATION VERSION
publish() { echo "$1 $2" >~/"$1/page" && commit "$1" && git -C ~/"$1" push --quiet origin main; }
releases() { git pull --quiet && git rev-list --count --grep "^Windlass-Follow: $1 " HEAD; }
commit_status() { api GET "repos/ops/$1/commits/$(tip "$1")/status" | jq -r '.statuses[]? | "\(.context) \(.status) \(.target_url)"'; }
report_ci() { api POST "repos/ops/$1/statuses/$(tip "$1")" "{\"context\": \"tests\", \"state\": \"$2\"}" >/dev/null; }
configure_worker() { on "sed -i '$1' /etc/windlass/worker.yaml && systemctl restart windlass"; }

# api METHOD PATH [JSON]
api() {
    echo "Authorization: token $(cat ~/gitea/ops.token)" |
        curl -sS --fail-with-body -m 60 -H @- -H 'Content-Type: application/json' -X "$1" ${3:+--data "$3"} "$gitea/api/v1/$2"
}

# expect PATTERN COMMAND...: waits until the command's output matches, however it is wrapped.
expect() {
    local deadline=$((SECONDS + 150)) output
    until output=$("${@:2}" 2>&1 || true) && tr -s '\n ' ' ' <<<"$output" | grep -E -- "$1" >/dev/null; do
        ((SECONDS < deadline)) || { echo "expected $1, found: $output" >&2 && return 1; }
        sleep 1
    done
    echo "$output" | tee -a ~/printed
}

# ends STATUS APPLICATION ARGUMENT...: runs Windlass in the application's checkout.
ends() {
    local status=0
    date "+%T.%2N  windlass ${*:3}"
    env -C ~/"$2" timeout 300 windlass "${@:3}" 2>&1 | tee ~/said | tee -a ~/printed || status=$?
    [ "$status" = "$1" ]
}
said() { tr -s '\n ' ' ' <~/said | grep -E -- "$1" >/dev/null; }

start_servers() {
    sh "$tests/gitea/serve.sh" ~/gitea 3000 >gitea.log 2>&1 &
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=Hub -addext "subjectAltName=IP:$hub" \
        -keyout hub.key -out hub.pem 2>/dev/null
    "$tests/lab/images/hub.py" "$hub" 5000 hub.pem hub.key node:18 node.tar '{}' >hub.log 2>&1 &
    on 'cat >/etc/ssl/certs/hub.pem' <hub.pem
    ssh -N -R 3000:127.0.0.1:3000 -L 8320:127.0.0.1:8320 "root@$node" >tunnel.log 2>&1 &
    expect '"version"' api GET version
    printf '[http]\nextraHeader = Authorization: token %s\n' "$(cat gitea/ops.token)" >>.gitconfig
    for name in shop wiki cluster; do
        api POST user/repos "{\"name\": \"$name\", \"private\": true, \"default_branch\": \"main\"}" >/dev/null
        api PUT "repos/ops/$name/collaborators/windlass" '{"permission": "admin"}'
    done
}

write_applications() {
    for name in shop wiki; do
        git init --quiet -b main $name
        git -C $name remote add origin $gitea/ops/$name.git
        printf 'FROM node:18\nCOPY . /app\nEXPOSE 3000\nCMD ["/usr/bin/node", "/app/server.js"]\n' >$name/Dockerfile
        cat >$name/server.js <<'END'
const page = require("fs").readFileSync("/app/page");
const server = require("http").createServer((_, response) => response.end(page)).listen(3000);
process.on("SIGTERM", () => server.close(() => process.exit()));
END
        publish $name 1
    done
}

add() {
    windlass init cluster --domain example.org --no-https --accept-host-key --node "root@$node"
    cd cluster
    local -x FOLLOW_TOKEN
    FOLLOW_TOKEN=$(cat ~/gitea/windlass.token)
    windlass app add ../shop --host shop.example.org --follow --follow-token --forge gitea | tee -a ~/printed
    windlass app add $gitea/ops/wiki.git --host wiki.example.org --follow --follow-token --forge gitea --wait-for-ci
    grep -q '^components:' cluster.yaml || echo 'components:' >>cluster.yaml
    sed -i "s/min_healthy_time: 10s/min_healthy_time: 1s/
        /^components:/a\\  swarm: { vars: { settings: { registry-mirrors: ['https://$hub:5000'] } } }" cluster.yaml
    commit cluster
    windlass worker install --yes
    # Only a webhook can start a release in time.
    configure_worker "s/poll: 10s/poll: 1h/; 1a public_url: $worker"
    git push
    for name in shop wiki; do
        expect "$name 1" visit $name
        expect /hooks/gitea api GET repos/ops/$name/hooks
    done
}

start_load() {
    for name in shop wiki; do
        while sleep 0.2; do [ -e ~/closed-$name ] || visit $name || true; done >>~/answered 2>>~/failed &
    done
}

ten_pushes_make_at_most_two_releases() {
    publish wiki 2
    report_ci wiki pending
    for version in {2..11}; do publish shop "$version"; done
    expect "/shop success $worker/clusters/.*/rolls/" commit_status shop
    [ "$(visit shop)" = 'shop 11' ]
    [ "$(releases shop)" -le 2 ]
    curl -fsS "$(commit_status shop | cut -d ' ' -f 3)" | grep 'Release shop' >/dev/null
}

a_release_waits_for_ci_and_a_revert_stays() {
    [ "$(releases wiki)" = 0 ]
    local before
    before=$(releases shop)
    git revert --no-edit "HEAD~$before..HEAD"
    git push -o no-wait
    ends 0 wiki -C ~/cluster status --wait &
    report_ci wiki success
    wait $!
    expect '/wiki success' commit_status wiki
    [ "$(visit wiki)" = 'wiki 2' ]
    [ "$(visit shop)" = 'shop 1' ]
    [ "$(releases shop)" = "$before" ]
}

a_failed_build_blocks_no_other_application() {
    echo 'RUN false' >>~/shop/Dockerfile
    publish shop broken
    ends 1 shop status --wait
    said "shop does not run $(tip shop | cut -c -7).*failed to build"
    expect '/shop failure' commit_status shop
    publish wiki 3
    report_ci wiki success
    expect '/wiki success' commit_status wiki
    [ "$(visit wiki), $(visit shop)" = 'wiki 3, shop 1' ]
    expect "shop: the release .* is not live.*wiki runs $(tip wiki | cut -c -7) .Edit. since 20" on 'windlass status'
}

a_worker_without_state_leaves_the_failure_out() {
    on 'systemctl stop windlass && find /var/lib/windlass-worker/ -mindepth 1 -delete && systemctl start windlass'
    publish wiki 4
    report_ci wiki success
    expect '/wiki success' commit_status wiki
    [ "$(visit wiki), $(visit shop)" = 'wiki 4, shop 1' ]
    [ "$(curl -fsS "$worker/api/v1/rolls?cluster=example" | jq 'map(select(.outcome == "rolled-back")) | length')" = 0 ]
    expect "shop: the release .* is not live" on 'windlass status'
    expect '/shop failure' commit_status shop
}

a_stale_checkout_rolls_back_one_release() {
    expect 'windlass pull' git push
    windlass app rollback wiki --push --wait
    [ "$(visit wiki)" = 'wiki 3' ]
    expect "wiki.example.org $(git -C ~/wiki rev-parse --short=7 HEAD~).*shop: the repository has $(tip shop | cut -c -7), which is not live" \
        windlass app list
}

two_commits_of_one_push_stand_or_fall_alone() {
    windlass app env shop COLOUR=red | tee ~/said
    said "The version $(tip shop | cut -c -7) gets this change"
    windlass app release wiki ../wiki
    git push 2>&1 | tee ~/said
    grep -q 'Rolled out' ~/said
    [ "$(visit wiki), $(visit shop)" = 'wiki 4, shop 1' ]
    if windlass status --wait HEAD~; then false; fi
}

a_correction_ends_the_alert() {
    sed -i '/RUN false/d' ~/shop/Dockerfile
    publish shop corrected
    expect '/shop success' commit_status shop
    expect 'Nothing needs attention' on 'windlass status'
}

a_developer_watches_the_release() {
    MAILER=open-barley ends 0 shop app env shop --secret MAILER --push --wait
    # shellcheck disable=SC2016 # The backticks are JavaScript's.
    echo 'RUN ["/usr/bin/node", "-e", "console.log(`compiled with open-` + `barley`)"]' >>~/shop/Dockerfile
    publish shop watched
    ends 0 shop status --wait &
    expect '\(release of shop\) is' on 'windlass status'
    wait $!
    said "shop: \| compiled with ..shop_mailer.*shop runs $(tip shop | cut -c -7)\."
    if said open-barley; then false; fi
    [ "$(visit shop)" = 'shop watched' ]
    on 'journalctl -u windlass -n 60 -o short-precise' | cut -c -160
    ends 0 shop status --wait HEAD~
    said 'which is newer and contains'
}

a_failed_release_blocks_no_maintenance_and_is_skipped() {
    local good failed
    good=$(tip shop | cut -c -7)
    echo 'RUN false' >>~/shop/Dockerfile
    publish shop unbuilt
    failed=$(tip shop | cut -c -7)
    ends 1 shop status --wait
    ends 2 shop app rollback shop </dev/null
    said "the version $good from before it runs"
    touch ~/closed-shop
    ends 0 shop app maintenance shop on --push --wait
    said "an extra commit reverts .*Release shop $failed"
    [ "$(curl -sS -m 30 -o /dev/null -w '%{http_code}' -H 'Host: shop.example.org' "http://$node/")" = 503 ]
    ends 0 shop app maintenance shop off --push --wait
    [ "$(visit shop)" = 'shop watched' ]
    rm ~/closed-shop
    sed -i '/RUN false/d' ~/shop/Dockerfile
    publish shop mended
    ends 0 shop status --wait
    [ "$(visit shop)" = 'shop mended' ]
    ends 0 shop app rollback shop --push --wait
    [ "$(visit shop)" = 'shop watched' ]
    ends 0 shop app releases shop
    said "rolled out now Roll back shop to $good.* $failed .* failed - Edit"
    [ "$(windlass app releases shop --format json | jq -r '.[] | select(.running) | .version')" = "$good" ]
}

builds_stay_apart() {
    git pull --quiet
    echo open-sesame | windlass secret set registry_token
    mkdir -p registries
    echo '{ address: "127.0.0.1:5002", user: me, password: registry_token, builds: [wiki] }' >registries/private.yaml
    commit cluster
    git push
    on 'python3 -B -' <"$tests/tests/onboarding/push_to_deploy.builds.py"
    on 'docker ps --quiet --filter name=wiki_ | xargs docker inspect' | grep "SOURCE_COMMIT=$(tip wiki)"
}

the_cluster_moves_to_a_protected_branch() {
    git pull --quiet
    git remote add forge $gitea/ops/cluster.git
    git push --quiet --no-verify forge main
    git push --quiet --set-upstream forge main
    api POST repos/ops/cluster/branch_protections '{"rule_name": "main"}' >/dev/null
    on 'install -m 640 -g windlass /dev/stdin /etc/windlass/worker/git-token' <~/gitea/windlass.token
    configure_worker "s/poll: 1h/poll: 2s/; s| url: .*| url: $gitea/ops/cluster.git\n      token_file: worker/git-token|"
    publish shop 12
    expect '/shop error' commit_status shop
    expect 'cannot push the release of shop.*protected branch' on 'windlass status'
    api DELETE repos/ops/cluster/branch_protections/main
    expect '/shop success' commit_status shop
    [ "$(visit shop)" = 'shop 12' ]
    expect 'Nothing needs attention' on 'windlass status'
}

no_request_failed_and_no_token_was_logged() {
    diff /dev/null ~/failed
    sort ~/answered | uniq -c
    if on 'journalctl -u windlass' | grep -cFf ~/gitea/windlass.token; then false; fi
}

ssh-add -q ~/.ssh/servers
git config --global user.name You
git config --global user.email you@example.org
for step in start_servers write_applications add start_load ten_pushes_make_at_most_two_releases a_release_waits_for_ci_and_a_revert_stays \
    a_failed_build_blocks_no_other_application a_worker_without_state_leaves_the_failure_out a_stale_checkout_rolls_back_one_release \
    two_commits_of_one_push_stand_or_fall_alone a_correction_ends_the_alert a_developer_watches_the_release \
    a_failed_release_blocks_no_maintenance_and_is_skipped builds_stay_apart \
    the_cluster_moves_to_a_protected_branch no_request_failed_and_no_token_was_logged; do
    echo "$SECONDS s: $step" | tee -a ~/printed
    $step
done
