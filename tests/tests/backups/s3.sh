# shellcheck shell=bash
# The off-site copy on a real S3 server, as in backups.md and disaster-recovery.md. rebuild.sh and revoke.sh have the helpers.

serve_s3() {
    server=$(cut -d . -f 1-3 <<<"${vps1:?}").2
    bucket=s3:http://$server:9000/copies/site
    export no_proxy=$server NO_PROXY=$server
    MINIO_ROOT_USER=owner MINIO_ROOT_PASSWORD=hunter-root MINIO_UPDATE=off setpriv --pdeathsig KILL \
        minio server --quiet --address "$server:9000" --console-address "$server:9001" --certs-dir ../certs ../minio &
    eventually curl -fsS "http://$server:9000/minio/health/cluster"
    printf '%s\n' AWS_ACCESS_KEY_ID=owner AWS_SECRET_ACCESS_KEY=hunter-root >../login
    # restic creates a missing bucket.
    AWS_ACCESS_KEY_ID=owner AWS_SECRET_ACCESS_KEY=hunter-root RESTIC_PASSWORD=other restic -q -r "${bucket%/*}/other" init
}

# within SECONDS COMMAND…
within() {
    local began=$SECONDS
    "${@:2}" || return
    ((SECONDS - began <= $1)) || { echo "it took $((SECONDS - began)) s" >&2 && return 1; }
}

# refuses WORDS ADDRESS [SED_SCRIPT_FOR_THE_LOGIN]
refuses() {
    sed "${3:-}" ../login >../wrong-login
    check within 15 fails windlass backup enable --offsite "$2" --credentials ../wrong-login
    check says "$1" 'nothing was changed'
    check fails grep hunter "${said:?}"
}

wrong_settings_are_named() {
    local before
    before=$(git rev-parse HEAD)
    refuses 'cannot connect to' "${bucket/9000/9002}"
    refuses 'does not answer as an S3 server' "${bucket/http:\/\//}"
    refuses 'does not answer as an S3 server' "${bucket/9000/9001}"
    refuses 'has no bucket copys' "${bucket/copies/copys}"
    refuses 'does not know this AWS_ACCESS_KEY_ID' "$bucket" s/owner/ower/
    refuses 'refuses this AWS_SECRET_ACCESS_KEY' "$bucket" s/root/rot/
    same "$(git status --short; git rev-parse HEAD)" "$before"
}

status_mentions() { windlass status || true; tr -s '\n ' ' ' <"$said" | grep -F -- "$1" >/dev/null; }

add_desk_key() {
    ssh-keygen -qt ed25519 -N '' -C "$1@desk" -f "../$1"
    on vps1 'cat >>.ssh/authorized_keys' <"../$1.pub"
}

revoked_without_a_worker() {
    add_desk_key bo
    check windlass revoke bo --no-age-key --keep backup_offsite --yes
    check grep -E '^wireguard.vps1 +yes' "$said"
}

a_copy_and_its_kit() {
    windlass backup enable --offsite "$bucket" --credentials ../login
    windlass backup kit ../kit
    says 'not opened the copy'
    windlass roll --yes
    check fails windlass backup kit --check ../kit
    git remote remove origin
    revoked_without_a_worker
    strip -o "$WINDLASS_WORKER_PROGRAM" "$PROGRAM"
    windlass worker install vps1 --yes --no-acme
    git push
    windlass backup now
    says copied
    check status_mentions 'has not been tested'
}

only_the_right_files_pass() (
    cp "$WINDLASS_AGE_IDENTITY" ../kept.key
    age-keygen -o ../other.key
    mkdir ../empty && cd ../empty || return
    unset "${!WINDLASS_@}"
    windlass --age-identity ../kept.key backup kit --check ../kit
    says 'opens the off-site copy' 'Its newest data is' folder/vps1_mail git/cluster
    fails windlass --age-identity ../other.key backup kit --check ../kit
    says 'does not decrypt'
    sed s/root/rot/ ../kit >../wrong-kit
    within 30 fails windlass --age-identity ../kept.key backup kit --check ../wrong-kit
    # restic prefers the AWS_ variables, but the shell's own login must not stand in for the kit's.
    sed 's/AWS_ACCESS_KEY_ID/MINIO_ACCESS_KEY/; s/AWS_SECRET_ACCESS_KEY=.*/MINIO_SECRET_KEY=wrong/' ../kit >../wrong-kit
    AWS_ACCESS_KEY_ID=owner AWS_SECRET_ACCESS_KEY=hunter-root fails windlass --age-identity ../kept.key backup kit --check ../wrong-kit
    [ -z "$(ls -A)" ]
)

status_follows_the_proof() {
    windlass backup kit --check ../kit
    windlass secret rotate
    git commit -qam 'Encrypt again' && git push
    check fails status_mentions 'recovery kit'
    sed -i 's|/copies/site|/missing/site|' cluster.yaml
    git commit -qam 'Mistype the bucket' && git push
    check status_mentions 'The off-site address has changed'
}

# The copy cannot be opened, so its password and the kit must stay.
an_unproven_password_is_not_committed() {
    sed s/root/rot/ ../login | "$PROGRAM" secret set offsite_login
    git commit -qam 'Mistype the login' && git push
    add_desk_key mia
    password=$(age -d -i "$WINDLASS_AGE_IDENTITY" secrets/backup_offsite.age)
    check fails windlass revoke mia --no-age-key --keep wireguard --keep backups --yes
    check says 'restic is retrying' 'signature' 'backup-offsite add-password'
    check fails grep 'backup-offsite: All other' "$said"
    check same "$(age -d -i "$WINDLASS_AGE_IDENTITY" secrets/backup_offsite.age)" "$password"
    check windlass -C .. backup kit --check ../kit
}

a_renewed_password_outdates_the_kit() {
    sed -i 's|/missing/site|/copies/site|' cluster.yaml
    "$PROGRAM" secret set offsite_login <../login
    git commit -qam 'Correct both' && git push
    check windlass revoke mia --no-age-key --keep wireguard --keep backups --yes
    check says 'the new password opens the off-site copy' 'backup-offsite: All other'
    check status_mentions 'no longer fits'
    check fails windlass backup kit --check ../kit
    check says 'refuses this password'
    check windlass backup kit ../new-kit
    check windlass backup kit --check ../new-kit
    # No store has added this one.
    windlass secret renew backup_offsite
    check fails windlass backup kit ../useless-kit
    check test ! -e ../useless-kit
}

copy_to_s3() {
    failures=0
    serve_s3
    rm -rf sites/* zones certificates components/{hello,fail2ban,haproxy}
    "$PROGRAM" component add backups >/dev/null
    roles vps1 'edge, backup, backup-store'
    echo 'vars: { backups: { folders: { mail: /srv/mail }, reserve: 8M }, backup-store: { reserve: 8M } }' >>nodes/vps1.yaml
    on vps1 'mkdir /srv/mail && echo letter >/srv/mail/a'
    commit 'Keep the mail'
    wrong_settings_are_named
    a_copy_and_its_kit
    only_the_right_files_pass
    status_follows_the_proof
    an_unproven_password_is_not_committed
    a_renewed_password_outdates_the_kit
    same "$failures" 0
}
