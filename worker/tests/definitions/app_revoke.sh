# shellcheck shell=bash
# `windlass revoke`, whose nodes all have example addresses and so are unreachable. app.sh has the helpers.
# shellcheck disable=SC2016

revoke() { : >last && windlass --age-identity ~/key revoke "$@"; }
unfinished() { local code=0 && { revoke "$@" || code=$?; } && [ $code = 1 ]; }
never_said() { ! said "$1"; }
public_key() { ssh-keygen -qt ed25519 -N '' -C "$2" -f "$1" && cat "$1.pub"; }
save() { git -C cluster add -A && git -C cluster commit -qm Edit; }

a_team() {
    age-keygen -o mia.key
    sed -i "s/^secrets: .*/secrets:\n  recipients:\n    - $(age-keygen -y ~/key)\n    - $(age-keygen -y mia.key) # mia/" cluster/cluster.yaml
    cat >>cluster/cluster.yaml <<END
components:
  base:
    vars:
      users:
        - { name: mia, operator: true, ssh_keys: ["$(public_key mia mia@laptop)"] }
        - { name: bo, ssh_keys: ["$(public_key old bo@old)", "$(public_key new bo@new)"] }
END
    echo "vars: { base: { users+: [{ name: guest, ssh_keys: [\"$(cat mia.pub)\"] }] } }" >>cluster/nodes/vps1.yaml
    save
    add django:1 --name shop --port 80 --database postgres-cluster --generate SECRET_KEY
    windlass --age-identity ~/key app add wiki:1 --host wiki.example.org --port 80 --database postgres
    windlass --age-identity ~/key backup enable --offsite /mnt/copy
    echo hunter2 | windlass secret set mail_token
    save
}

revoke_plan() {
    a_team
    local before
    before=$(state)
    unfinished
    said "valid SSH guest, mia, mia@laptop Git $(ssh-keygen -lf mia | cut -d ' ' -f 2)"
    unfinished mia --keep backups
    said "REMOVE age mia Git $(age-keygen -y mia.key)"
    said 'valid SSH bo, bo@old'
    said 'Renew etcd, twice.'
    said 'Renew shop_db.'
    said 'Renew wiki_db.'
    grep -A 2 'Renew backup_offsite' last | grep 'Take a backup'
    said 'backups.vps1 You gave --keep'
    said 'shop_secret_key It may encrypt data'
    said 'windlass secret set mail_token'
    said 'vps1 is unreachable'
    said 'Nothing was changed'
    [ "$(state)" = "$before" ]
    refused 'no key is named "mai"' revoke mai
    refused --no-age-key revoke bo
    refused 'age key of this computer' revoke "$(age-keygen -y ~/key)"
    refused 'everyone logs in as root' revoke root
    refused 'there is no secret "typo"' revoke mia --keep typo
}

revoke_leaves_a_password_with_another_use() {
    a_team
    sed -i 's/^\( *\)DATABASE_URL:.*/&\n\1DATA_KEY: ${wiki_db}/' cluster/stacks/wiki/compose.yaml
    save
    unfinished mia
    said 'wiki_db It may encrypt data, because `DATA_KEY` of the stack `wiki` uses it too'
    never_said 'Renew wiki_db'
    said 'Renew shop_db.'
}

revoke_asks_for_each_person_s_age_key() {
    a_team
    age-keygen -o bo.key
    sed -i "s/^  recipients:/&\n    - $(age-keygen -y bo.key) # the spare laptop/" cluster/cluster.yaml
    save
    refused "no age key has the name of bo, and these belong to nobody: $(age-keygen -y bo.key)" revoke mia bo --yes
    sed -i "s/the spare laptop/Bo's laptop/" cluster/cluster.yaml
    save
    unfinished mia bo
    said "REMOVE age Bo's laptop"
}

revoke_never_readmits_an_age_key() {
    local old
    a_team
    old=$(age-keygen -y ~/key)
    age-keygen -o new.key
    : >last
    if windlass --age-identity new.key --age-identity ~/key revoke "$old" --yes; then false; fi
    said "ADD age $(age-keygen -y new.key)"
    said 'REPLACE THE COPY OF YOUR AGE KEY'
    refused 'the age key of this computer, was revoked' revoke mia --yes
    sed -i "s/^  recipients:/&\n    - $old/" cluster/cluster.yaml
    if windlass check; then false; fi
    said WL168
    # After a revert, only the history knows.
    git -C cluster checkout -q . && git -C cluster revert --no-edit HEAD
    refused 'was revoked' revoke mia --yes
}

revoke_locks_out_although_nothing_can_be_committed() {
    local before
    a_team
    echo 'hosts: [' >cluster/sites/www.yaml
    before=$(state)
    unfinished mia --yes
    said 'So the command takes only these steps: 1. Make sshd refuse the keys'
    said 'nothing was committed or renewed: commit your changes first'
    [ "$(state)" = "$before" ]
    git -C cluster checkout -q .
}

revoke_repeated() {
    a_team
    unfinished mia bo@old --yes
    said 'NOT complete'
    # Nothing is renewed before the keys are out.
    [ "$(git -C cluster log -1 --format=%s)" = 'Revoke keys' ]
    said 'shop_db NO The commit that removes the keys is not live'
    never_said 'backup-offsite: All other'
    has keys/revoked.md "$(age-keygen -y mia.key) mia" "$(ssh-keygen -lf old | cut -d ' ' -f 2)"
    has cluster.yaml bo@new "$(ssh-keygen -lf old | cut -d ' ' -f 2)" "$(ssh-keygen -lf mia | cut -d ' ' -f 2)"
    if grep -E 'mia|bo@old' cluster/cluster.yaml cluster/nodes/*; then false; fi
    if age -d -i mia.key cluster/secrets/mail_token.age; then false; fi
    secret mail_token hunter2

    windlass --age-identity ~/key secret rotate
    windlass secret renew etcd
    windlass secret renew shop_db
    echo hunter3 | windlass secret set mail_token
    save
    unfinished mia bo@old
    said 'Renew etcd.'
    said 'Renew wiki_db.'
    never_said shop_db
    never_said mail_token
    # The next person has read those renewals.
    unfinished bo --no-age-key
    said 'Renew shop_db.'
    said mail_token
}
