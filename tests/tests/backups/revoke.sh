# shellcheck shell=bash
# colleagues.md and stolen-laptop.md, beside a shop that takes orders. rebuild.sh has the helpers.

keys=$PWD/../people
ssh_as() { ssh -F none -o LogLevel=ERROR -i "$keys/$1" -o IdentitiesOnly=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null "$2@${!3}" "${4:-true}"; }
is_refused() { local why && ! why=$(ssh_as "$@" 2>&1) && [[ $why == *'Permission denied'* ]]; }
fingerprint() { ssh-keygen -lf "$keys/$1" | cut -d ' ' -f 2; }
value_of() { age -d -i "$HOME/.config/windlass/age.key" "secrets/$1.age"; }
was() { git show "$exposed:secrets/$1.age" | age -d -i "$keys/mia.age"; }
is_renewed() { local old new && old=$(was "$1") && new=$(value_of "$1") && [ "$old" != "$new" ]; }
is_unchanged() { local old && old=$(was "$1") && [ "$old" = "$(value_of "$1")" ]; }
has_ended() { ! kill -0 "$1" 2>/dev/null; }
# One failed check must not hide the others.
check() { "$@" || { echo "FAILED: $*" >&2 && failures=$((failures + 1)); }; }

a_shop_with_a_colleague() {
    mkdir "$keys"
    cp "$WINDLASS_IDENTITY" "$keys/stolen"
    for key in mia:mia@laptop desk:mia@desk unnamed: former: bo:bo@laptop cy:cy@laptop di:di@laptop new:me@new; do
        ssh-keygen -qt ed25519 -N '' -C "${key#*:}" -f "$keys/${key%:*}"
    done
    age-keygen -o "$keys/mia.age"
    # After a few refused keys, sshd would block the test's address for everyone.
    for node in vps1 vps2; do
        on $node 'echo PerSourcePenalties no >/etc/ssh/sshd_config.d/10-lab.conf && sshd -t && systemctl reload ssh'
        eventually on $node true
    done
    on vps1 'cat >>.ssh/authorized_keys' <"$keys/former.pub"
    sed 's/^/no-pty,from="0.0.0.0\/0" /' "$keys/desk.pub" | cat - "$keys/bo.pub" | on vps2 'cat >.ssh/authorized_keys2'

    define stacks db-proxy registry
    rm -r zones
    roles vps1 'edge, swarm, galera, registry'
    roles vps2 'edge, swarm, backup-store'
    define_shop vps2
    sed -i '/^  agent:/d; /^  report:/d; s/^x-secrets: .*/x-secrets: [shop_pg, shop_secret_key]/' stacks/shop/compose.yaml
    sed -i '/"uploads:/d; s/, uploads: { x-shared: true }//' stacks/shop/compose.yaml
    sed -i "s/^secrets: .*/secrets:\n  recipients:\n    - $(age-keygen -y "$WINDLASS_AGE_IDENTITY")\n    - $(age-keygen -y "$keys/mia.age") # mia/" cluster.yaml
    cat >>cluster.yaml <<YAML
  databases: { vars: { revoke_delay: 2m } }
  sshd: { vars: { revoked_keys: ["$(fingerprint former)"] } }
  base:
    vars:
      users:
        - { name: mia, sudo: true, operator: true, ssh_keys: ["$(cat "$keys/mia.pub")"] }
        - { name: cy, operator: true, ssh_keys: ["$(cat "$keys/cy.pub")"] }
        - { name: di, operator: true, ssh_keys: ["$(cat "$keys/di.pub")"] }
YAML
    mkdir components/picky
    cat >components/picky/component.yaml <<'YAML'
name: picky
description: Refuses a new password while /etc/picky.refuses exists.
on: all
secrets: [{ name: picky, make: password, renew: {} }]
files: [{ path: /etc/picky, content: "{{ secrets.picky }}", secret: true }]
apply: [{ when: /etc/picky, run: "test ! -e /etc/picky.refuses || cmp /etc/picky /etc/picky.refuses" }]
YAML
    commit 'Add mia'
    windlass backup enable --offsite /srv/restic
    echo token | "$PROGRAM" secret set mail_token
    open_shop
    order vps2 a
    windlass backup now
    windlass backup kit ../kit
    git remote remove origin
    strip -o "$WINDLASS_WORKER_PROGRAM" "$PROGRAM"
    windlass worker install vps1 --yes --no-acme
    git push -o no-wait
    windlass status --wait

    check is_refused former root vps1
    ssh_as mia mia vps2 'mkdir -p .ssh && cat >.ssh/authorized_keys' <"$keys/unnamed.pub"
    ssh_as mia root vps1
    ssh_as unnamed mia vps2
    ssh_as desk root vps2
}

# revoke_only NAME: the person has no age key, and no secret is renewed.
revoke_only() {
    local secret options=()
    for secret in secrets/*.age; do options+=(--keep "$(basename "$secret" .age)"); done
    windlass revoke "$1" --no-age-key --yes "${options[@]}"
}
is_locked_out() { is_refused "$1" root vps1 && is_refused "$1" root vps2; }
push_and_wait() { git push -q -o no-wait && windlass status --wait; }

only_a_readmission_admits_a_key_again() {
    check revoke_only cy
    check is_locked_out cy
    windlass rollback --yes
    check on vps1 'grep -rq cy@laptop /etc/ssh/authorized_keys.d'
    check is_locked_out cy
    git revert --no-edit HEAD
    check fails push_and_wait
    check says WL607
    check is_locked_out cy
    git revert --no-edit HEAD
    sed -i "s|, \"\?$(fingerprint cy)\"\?||; /^      users:/a\\        - { name: cy, operator: true, ssh_keys: [\"$(cat "$keys/cy.pub")\"] }" cluster.yaml
    git commit -qam 'Admit cy again'
    check push_and_wait
    check ssh_as cy root vps1
    check ssh_as cy root vps2
}

guards_change_nothing() {
    exposed=$(git rev-parse HEAD)
    windlass revoke
    check fails windlass revoke mia
    check says REMOVE "$(fingerprint desk)" 'Renew shop_db' 'secret set mail_token' 'Nothing was changed'
    check fails windlass revoke mia "$(fingerprint stolen)" --yes
    check says 'the last login is never removed'
    check fails windlass revoke mia worker --yes
    check says 'is a key of Windlass itself'
    same "$(git status --short; git rev-parse HEAD)" "$exposed"
}

# It has neither a checkout nor an age key.
on_a_new_laptop() {
    stolen_age=$(age-keygen -y "$WINDLASS_AGE_IDENTITY")
    on vps1 'cat >>.ssh/authorized_keys' <"$keys/new.pub"
    unset WINDLASS_AGE_IDENTITY XDG_CONFIG_HOME
    export HOME=$keys WINDLASS_IDENTITY=$keys/new
    export GIT_SSH_COMMAND="ssh -F none -qi $keys/new -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null"
    git clone -q "root@${vps1:?}:/srv/windlass/cluster.git" ../fresh
    cd ../fresh || return
    sed -i "/^      users:/a\\        - { name: me, operator: true, ssh_keys: [\"$(cat "$keys/new.pub")\"] }" cluster.yaml
    git commit -qam 'Add my new key'
    git push
}

a_release_fails() {
    sed -i 's|command: /usr/bin/python3 /shop.py migrate|command: /usr/bin/python3 -c "exit(3)"|' stacks/shop/compose.yaml
    git commit -qam 'Break the migration'
    fails push_and_wait
}

# No commit can reach a node.
locked_out_while_frozen() {
    local began command
    sed -i 's/^policy:.*/&\n  freeze: [{ from: "2020-01-01T00:00[UTC]", until: "2099-01-01T00:00[UTC]", reason: Test }]/' cluster.yaml
    git commit -qam Freeze
    "$PROGRAM" "${revoke[@]}" </dev/null >"${said:?}" 2>&1 &
    command=$!
    keep_trying 60 0.1 grep -q 'The command takes' "$said"
    began=$SECONDS
    check keep_trying 30 0.2 is_locked_out mia 2>/dev/null
    echo "locked out $((SECONDS - began)) s after the plan"
    check fails wait $command
    cat "$said"
    check says ADD 'no longer open vps1, vps2' 'REPLACE THE COPY OF YOUR AGE KEY' 'NOT complete'
    check grep -E '^shop_db +NO +The commit that removes the keys is not live' "$said"
    check on vps1 'grep -rq mia@laptop /etc/ssh/authorized_keys.d'
    check has_ended "$session"
    sed -i '/^  freeze:/d' cluster.yaml
    git commit -qam Thaw
}

take_orders() {
    local count=0
    until [ -e ../enough ]; do
        for edge in vps1 vps2; do
            count=$((count + 1))
            visit $edge "/load$count" -X POST -o /dev/null -w "%{http_code} %{time_total} $(date +%T)\n" || true
        done
        sleep 0.5
    done
}

revoked_despite_an_interruption() {
    local revoke=(revoke mia "$(fingerprint stolen)" "$stolen_age" --keep registry_ci --keep registry_tls --yes) session load command
    a_release_fails
    on vps2 'cp /etc/picky /etc/picky.refuses'
    ssh_as desk root vps2 'sleep 3000' </dev/null >/dev/null 2>&1 &
    session=$!
    take_orders >../orders 2>&1 &
    load=$!
    token=$(on vps1 'cat /etc/windlass/worker/api.token')
    locked_out_while_frozen
    "$PROGRAM" "${revoke[@]}" </dev/null >../first 2>&1 &
    command=$!
    keep_trying 600 0.2 eval "git log -1 --format=%s | grep -q 'Renew secrets of wireguard' || has_ended $command"
    check kill $command
    check fails wait $command
    cat ../first
    kill $session 2>/dev/null || true
    check fails windlass "${revoke[@]}"
    check grep -E '^picky +NO +Its roll has failed' "$said"
    check same "$(grep -c ' NO ' "$said")" 1
    check is_unchanged picky
    on vps2 'rm /etc/picky.refuses'
    check windlass "${revoke[@]}"
    check says 'Revoked mia' 'wireguard: Devices' 'windlass backup kit' 'secret renew shop_secret_key'
    touch ../enough
    wait $load
    echo "$(wc -l <../orders) orders, the slowest: $(sort -k 2 -rn ../orders | sed -n 1,3p | xargs -d '\n')"
    check fails grep -v '^200 ' ../orders
    check same "$(git log --format=%s | grep -c 'Renew secrets of wireguard')" 1
    # No commit of the command has tried the failed release again.
    check fails grep -h 'migrate.*\(failed\|status 3\)' ../first "$said"
    git revert --no-edit "$(git log -1 --format=%H --grep '^Break the migration')"
    check push_and_wait
}

only_the_others_have_access() {
    local login secret
    for login in 'mia root vps1' 'mia mia vps2' 'desk root vps2' 'unnamed mia vps2' 'stolen root vps1' 'stolen root vps2' 'stolen admin vps2'; do
        # shellcheck disable=SC2086 # three words
        check is_refused $login
    done
    check ssh_as bo root vps2
    for secret in secrets/*.age; do check fails age -d -i "$keys/mia.age" "$secret" 2>/dev/null; done
    for secret in wireguard.vps{1,2} backups.vps2 shop_db shop_pg registry picky backup_offsite; do check is_renewed "$secret"; done
    for secret in shop_secret_key mail_token registry_ci; do check is_unchanged $secret; done
    check same "$(on vps2 'wg show wg-mesh public-key')" "$(cat keys/wireguard.vps2.pub)"
    check fails same "$(on vps1 'cat /etc/windlass/worker/api.token')" "$token" 2>/dev/null
    check eventually on vps1 "MYSQL_PWD=$(was shop_db) mariadb -h 10.8.0.${vps1##*.} -u shop -e 'DO 1' 2>&1 | grep 'Access denied'"
    check on vps1 "MYSQL_PWD=$(value_of shop_db) mariadb -h 10.8.0.${vps1##*.} -u shop -e 'DO 1'"
    check same "$(psql vps2 'SELECT name FROM orders')" a
}

old_backups_are_readable() {
    local first
    check on vps2 "RESTIC_PASSWORD=$(was backup_offsite) restic -r /srv/restic snapshots 2>&1 | grep 'wrong password'"
    first=$(on vps2 'windlass-backups restic snapshots --json' | jq -r 'min_by(.time).id')
    check on vps2 "RESTIC_PASSWORD=$(value_of backup_offsite) restic -r /srv/restic restore $first --target /tmp/first && grep -rx a /tmp/first/volume"
    windlass status || true
    check says 'The off-site password has changed'
    check windlass backup kit ../new-kit
    check windlass revoke
    check fails says mia
    check windlass secret check
    check fails windlass revoke mia
    check says mail_token
    check fails says 'Renew shop'
}

# Only the owner's computer cannot reach vps2, so its roll must block the key.
an_unreachable_node_is_named() {
    local desk
    desk=$(on vps2 'printenv SSH_CLIENT' | cut -d ' ' -f 1)
    exec 7> >(on vps2 "iptables -I INPUT -s $desk -p tcp --syn -j REJECT; cat; iptables -D INPUT -s $desk -p tcp --syn -j REJECT")
    eventually fails on vps2 true
    check fails revoke_only di
    check says 'no longer open vps1.' 'the keys may still open vps2'
    check is_refused di root vps1
    exec 7>&-
    eventually on vps2 true
    check on vps2 "grep -qF $(fingerprint di) /etc/ssh/windlass-revoked"
    check revoke_only di
}

# sshd reads only one list.
an_own_list_stays_in_force() {
    on vps2 'cat >/etc/ssh/own-revoked && echo RevokedKeys /etc/ssh/own-revoked >/etc/ssh/sshd_config.d/00-own.conf && systemctl reload ssh' <"$keys/bo.pub"
    eventually on vps2 true
    check revoke_only cy
    check on vps2 'grep -qFf - /etc/ssh/own-revoked' < <(cut -d ' ' -f 2 "$keys/cy.pub")
    check is_locked_out cy
    check is_refused bo root vps2
}

revoke_keys() {
    failures=0
    a_shop_with_a_colleague
    only_a_readmission_admits_a_key_again
    guards_change_nothing
    on_a_new_laptop
    revoked_despite_an_interruption
    only_the_others_have_access
    old_backups_are_readable
    an_unreachable_node_is_named
    an_own_list_stays_in_force
    same "$failures" 0
}
