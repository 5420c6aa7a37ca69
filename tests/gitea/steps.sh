#!/bin/bash
# steps.sh FUNCTION: what the owner does and reads at Gitea. It runs in the cluster's checkout, which
# lies beside the worker's files and the folder of serve.sh.
set -euo pipefail
: "${GITEA_URL:?}" "${PROGRAM:?}" "${NAME_SERVER:?}"
failures=0
repo=repos/ops/cluster
zone=zones/example.org.yaml
transfers='vars: { bind-secondary: { zone: "allow-transfer { any; };" } }'

# api METHOD PATH [JSON], as $account or else the owner.
api() {
    echo "Authorization: token $(cat "../gitea/${account:-ops}.token")" |
        curl -sS --fail-with-body --noproxy '*' --max-time 60 -H @- -H 'Content-Type: application/json' \
            -X "$1" ${3:+--data "$3"} "$GITEA_URL/api/v1/$2"
}

# expect PATTERN COMMAND...: waits until the command's whole output matches. The story goes on after
# a failure, because later steps may explain it.
expect() {
    local pattern=$1 deadline=$((SECONDS + ${patience:-90})) output
    shift
    # shellcheck disable=SC2053
    until output=$("$@" 2>&1) && [[ $output == $pattern ]]; do
        if ((SECONDS > deadline)); then
            printf 'FAILED: %s\nexpected: %s\nfound: %s\n' "$*" "$pattern" "$output"
            ((++failures < 3)) || exit 1
            return
        fi
        sleep 1
    done
    printf '[%s s] %s: %s\n' "$SECONDS" "$*" "$output"
}

lacks() { [[ $("${@:2}") != *"$1"* ]] || { echo "FAILED: ${*:2} contains $1" && false; }; }
comments() { api GET "$repo/issues/$1/comments" | jq '[.[] | select(.user.login == "windlass").body]'; }
# What people read without opening a fold, and without its markup.
preview() { comments "$1" | jq -r '.[0]' | sed '/<details>/,/<\/details>/d; /^<!--/d' | tr -d '`*'; }
reply() { comments "$1" | jq -r '.[-1]'; }
status() { api GET "$repo/commits/$(git rev-parse "$1")/status" | jq -r '.statuses[]? | "\(.status): \(.description)"'; }
comment() { api POST "$repo/issues/$1/comments" "{\"body\": \"$2\"}" >/dev/null; }
add_record() { sed -i "/^records:/a\\  - { name: $1, type: A, value: 192.0.2.4 }" "$zone"; }
resolve() { dig +short "@$NAME_SERVER" "$1.example.org"; }
windlass() { "$PROGRAM" "$@" --config ../worker.yaml; }

# propose NUMBER TITLE: opens a pull request with the checkout's changes, from the branch prNUMBER.
propose() {
    git switch -qc "pr$1"
    git add -A
    git commit -qm "$2"
    git push -q origin "pr$1"
    git switch -q main
    [ "$(api POST "$repo/pulls" "{\"head\": \"pr$1\", \"base\": \"main\", \"title\": \"$2\"}" | jq .number)" = "$1" ]
}

# merge NUMBER METHOD. Gitea refuses while the status is not `success`.
merge() {
    expect '' api POST "$repo/pulls/$1/merge" "{\"Do\": \"$2\"}"
    git pull -q --ff-only origin main
}

create_project() {
    api POST user/repos '{"name": "cluster", "default_branch": "main"}' >/dev/null
    api PUT "$repo/collaborators/windlass" '{"permission": "admin"}'
    git config user.name Owner
    git config user.email ops@example.org
    git remote set-url origin "$GITEA_URL/ops/cluster.git"
    printf '[http]\nextraHeader = Authorization: token %s\n' "$(cat ../gitea/ops.token)" >>.git/config
    printf '  on_regression: refuse\ncomponents: { firewall: { vars: { open: [587] } } }\n' >>cluster.yaml
    git commit -qam 'Refuse regressions'
    git push -q origin main
    api POST "$repo/branch_protections" '{"rule_name": "main", "enable_push": true, "enable_force_push": true,
        "enable_status_check": true, "status_check_contexts": ["windlass/demo"], "block_admin_merge_override": true}' >/dev/null
}

a_rollback_is_blamed_on_its_cause() {
    sed -i "1i$transfers" "$zone"
    propose 1 'Open zone transfers'
    merge 1 merge
    expect 'Rolled back: on vps1, *If this is intended: comment windlass accept.*' preview 1

    add_record innocent
    propose 2 'Add a record'
    expect 'Rollouts have stopped*pull request 1 was rolled back*' preview 2
    merge 2 squash
    expect 'Not rolled out because of pull request 1,*' preview 2
    lacks 'revert this one' preview 2
    expect '*failed in the same way*' grep 'rolled back .*cause=' ../worker.log

    sed -i 1d "$zone"
    propose 3 'Close zone transfers'
    expect 'Merging adds the address of innocent.example.org*' preview 3
    merge 3 rebase
    expect 'Rolled out later*' preview 2
    expect 192.0.2.4 resolve innocent
    expect 'success: rolled out later*' status pr2
    expect 'Reverted*' preview 1
}

a_hold_allows_the_merge_and_a_comment_accepts() {
    sed -i "1i$transfers" "$zone"
    propose 4 'Open zone transfers on purpose'
    expect '*To merge without a rollout, comment windlass hold first*' preview 4
    comment 4 'windlass accept'
    expect 'Nothing here waits for acceptance*' reply 4
    comment 4 'windlass hold'
    expect 'success: on hold by ops*' status pr4
    merge 4 merge
    expect 'Merged, but on hold*' preview 4

    add_record later
    propose 5 'Add another record'
    expect 'Rollouts have stopped*on hold by ops*' preview 5
    comment 4 'windlass release'
    expect 'Rolled back*windlass accept*' preview 4
    merge 5 merge
    expect 'Not rolled out because of pull request 4,*' preview 5

    account=visitor comment 4 'windlass accept'
    expect 'Sorry*' reply 4
    expect 'failure: rolled back*' status pr4
    comment 4 'windlass accept'
    expect 'Rolled out*' preview 4
    expect 'Rolled out*' preview 5
    expect '*later.example.org*' dig "@$NAME_SERVER" example.org AXFR
}

a_force_push_stops_rollouts() {
    git commit -q --amend -m 'Rewrite history'
    git push -qf origin main
    expect 'failure: not rolled out*windlass accept-rewind' status main
    expect '?*' grep 'windlass accept-rewind demo' ../worker.log

    sed -i 's/^on: all/on: { role: edge }/' components/firewall/component.yaml
    rm -r components/*/tests
    propose 6 'Remove a firewall'
    expect "Rollouts have stopped*windlass accept-rewind demo $(git rev-parse main)*" preview 6
    windlass accept-rewind demo "$(git rev-parse main)"
    expect 'Merging removes the firewall and opens all ports to everyone, on homelab.*' preview 6
    lacks 587 preview 6
}

a_typo_cannot_be_merged() {
    sed -i '0,/timeout connect/s//timeout conect/' components/haproxy/haproxy.cfg.tera
    propose 7 'Tune a timeout'
    expect "failure: haproxy rejects*'conect'*" status pr7
    expect '*Not all required status checks successful*' refused_merge 7
}

refused_merge() { ! api POST "$repo/pulls/$1/merge" '{"Do": "merge"}'; }

# story WORKER_URL
story() {
    windlass forge setup demo --address "$1"
    patience=240 expect 'success: rolled out*' status main
    a_rollback_is_blamed_on_its_cause
    a_hold_allows_the_merge_and_a_comment_accepts
    a_force_push_stops_rollouts
    a_typo_cannot_be_merged
}

"$@"
((failures == 0))
