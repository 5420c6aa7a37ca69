#!/bin/sh
# The steps of `windlass worker install` on a machine, as root. The program sets $step and the other variables.
# Every step may be repeated. Only `start` replaces the program or the configuration of a running worker.
# shellcheck disable=SC2154
set -eu
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
umask 022
cd /

config=/etc/windlass/worker.yaml
ssh_key=/etc/windlass/ssh-key
# Keys that all workers of the cluster have in common.
shared=/etc/windlass/worker
stage=/usr/local/lib/windlass/stage
program=/usr/local/bin/windlass
bare=/srv/windlass/cluster.git
units=/etc/systemd/system

fail() {
    printf '%s\n' "$@" >&2
    exit 1
}

quietly() {
    printed=$("$@" 2>&1 </dev/null) || fail "$1 failed:" "$(printf '%s\n' "$printed" | tail -n 12)"
}

# put MODE SOURCE TARGET
put() {
    if cmp -s "$2" "$3"; then return; fi
    install -D -m "$1" "$2" "$3.new"
    sync "$3.new"
    mv -f "$3.new" "$3"
}

# Keeps the mode and the group that the owner chose.
put_config() {
    [ -f "$config" ] || put 0644 "$1" "$config"
    if cmp -s "$1" "$config"; then return; fi
    cp -p "$config" "$config.new"
    cat "$1" >"$config.new"
    sync "$config.new"
    mv -f "$config.new" "$config"
}

# The package's example does not count.
is_configured() {
    [ -f "$config" ] && ! grep -qF https://git.example.org/ops/cluster.git "$config"
}

watches_cluster() {
    grep -Eq "name: *[\"']?${cluster}[\"']?([ ,}]|\$)" "$config"
}

uses_bare() {
    grep -q "^[^#]*$bare" "$config"
}

inspect() {
    if [ ! -d /run/systemd/system ] || ! command -v apt-get >/dev/null; then
        fail "the worker needs a machine with systemd and apt"
    fi
    if [ -n "$peers" ] && ! grep -qs '^queue: *.\?amqp' "$config"; then
        if [ ! -s /etc/windlass/broker-password ] || ! systemctl is-active --quiet rabbitmq-server; then
            fail "several workers need the component rabbitmq on their nodes: roll it out first, see \`windlass help queue\`"
        fi
    fi
    inspect_worker
}

inspect_worker() {
    is_configured || return 0
    [ -d "$shared" ] || fail "its worker was installed manually: upgrade it the same way, or move $config away first"
    watches_cluster || fail "its worker watches another cluster than $cluster: choose another machine, or edit $config"
    printf '%s\n' "$settings" | while read -r value; do
        grep -qF -- "$value" "$config" || fail "an upgrade keeps $config, which does not have $value: edit that file first"
    done
    echo "installed yes"
    if uses_bare && head=$(git -C "$bare" rev-parse --verify --quiet HEAD 2>/dev/null); then echo "head $head"; fi
}

upload() {
    rm -rf "$stage"
    install -d -m 0700 "$stage"
    trap 'rm -rf "$stage"' EXIT
    cat >"$stage/windlass"
    chmod 0755 "$stage/windlass"
    new=$("$stage/windlass" --version 2>&1) ||
        fail "the program does not run with this machine's libraries ($(getconf GNU_LIBC_VERSION)): give a build for its release with --program FILE" "$new"
    # The loader may warn first.
    new=$(printf '%s\n' "$new" | tail -n 1)
    case $new in "windlass "*) ;; *) fail "the file given as --program is not windlass" ;; esac
    if old=$("$program" --version 2>/dev/null) && dpkg --compare-versions "${old#* }" gt "${new#* }"; then
        fail "it runs $old, and this is $new: upgrade your own program first. To go back on purpose, see \`windlass help upgrading\`"
    fi
    trap - EXIT
}

# Spares a slow link the program that the machine has. Its SHA-256 is on standard input.
reuse() {
    if [ -f "$program" ] && [ "$(sha256sum <"$program")" = "$(cat)  -" ]; then
        upload <"$program"
        echo "reused yes"
    fi
}

# After a first boot, cloud-init and apt-daily hold apt's locks. apt itself can wait only for that of dpkg.
apt_get() {
    until printed=$(apt-get -q "$@" 2>&1 </dev/null); do
        case $printed in *'E: Could not get lock'*) ;; *) return 1 ;; esac
        [ "$(date +%s)" -lt "$deadline" ] || fail "apt is still busy after 15 minutes:" "$printed"
        sleep 2
    done
}

install_packages() {
    set --
    for package in age bubblewrap ca-certificates curl git openssh-client; do
        dpkg-query -W -f '${db:Status-Abbrev}' "$package" 2>/dev/null | grep -q '^.i ' || set -- "$@" "$package"
    done
    [ $# != 0 ] || return 0
    export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
    deadline=$(($(date +%s) + 900))
    # One broken source fails the update, while the others may have all that is needed.
    apt_get update || true
    of_update=$(printf '%s\n' "$printed" | sed -n 's/^[EW]: /apt-get update: /p')
    apt_get -y --no-install-recommends install "$@" ||
        fail "apt-get failed:" "$(printf '%s\n' "$printed" | tail -n 12)" "$of_update"
}

# make_ssh_key FILE: prints its public half.
make_ssh_key() {
    if [ ! -s "$1" ]; then
        rm -f "$1" "$1.pub"
        quietly ssh-keygen -q -t ed25519 -N '' -C '' -f "$1"
    fi
    install -m 0600 "$1" "$stage/key"
    public=$(ssh-keygen -y -P '' -f "$stage/key") || fail "$1 is no SSH key without a passphrase"
    echo "$public" | cut -d ' ' -f 1,2
}

check_forge() {
    if [ -s "$stage/forge_hosts" ]; then
        deploy_key=$(make_ssh_key "$shared/git-key")
        hint="Add this deploy key to the repository, read-only, and run the command again: $deploy_key"
        set -- -c "core.sshCommand=ssh -F /dev/null -i $stage/key -o BatchMode=yes -o IdentitiesOnly=yes \
            -o StrictHostKeyChecking=yes -o UserKnownHostsFile=$stage/forge_hosts -o HostKeyAlias=forge"
    else
        hint="A private repository needs --token-file FILE, and a private certificate authority --ca-file FILE."
        token=$stage/replacing/git-token
        [ -f "$token" ] || token=$shared/git-token
        cat /etc/ssl/certs/ca-certificates.crt "$stage/replacing/ca.pem" "$shared/ca.pem" >"$stage/roots" 2>/dev/null || true
        set -- -c "http.sslCAInfo=$stage/roots" -c http.followRedirects=false
        if [ -f "$token" ]; then
            set -- "$@" -c "credential.helper=!f() { echo username=git; printf password=; tr -d '[:space:]' <$token; echo; }; f"
        fi
    fi
    printed=$(GIT_TERMINAL_PROMPT=0 timeout 60 git "$@" ls-remote -- "$forge" 2>&1 >/dev/null) ||
        fail "it cannot read $forge. $hint" "$printed"
}

make_keys() {
    [ -s "$shared/age.key" ] || age-keygen >"$shared/age.key" 2>/dev/null
    for name in hook.secret api.token; do
        [ -s "$shared/$name" ] || od -An -v -N32 -tx1 /dev/urandom | tr -d ' \n' >"$shared/$name"
    done
    public=$(make_ssh_key "$ssh_key")
    echo "ssh $public"
    public=$(age-keygen -y "$shared/age.key")
    echo "age $public"
}

prepare() {
    trap 'rm -rf "$stage"' EXIT
    tar -x -m -C "$stage"
    install_packages
    put 0644 "$stage/windlass.sysusers" /etc/sysusers.d/windlass.conf
    # Pinned components of an earlier build, which the program does not contain.
    for saved in "$stage"/components-*.tar; do
        [ -f "$saved" ] || continue
        put 0644 "$saved" "/usr/local/share/windlass/${saved##*/}"
        touch "/usr/local/share/windlass/${saved##*/}"
        # The ten newest stay, for reverted updates.
        find /usr/local/share/windlass -name 'components-*.tar' -printf '%T@ %p\n' | sort -rn | sed '1,10d; s/^[^ ]* //' | xargs -r rm
    done
    quietly systemd-sysusers windlass.conf
    install -d -m 2750 -g windlass "$shared" "$shared/secrets"
    # `windlass cert import` writes here, as the worker's user.
    install -d -m 2750 -o windlass -g windlass "$shared/certificates"
    umask 027
    if [ -f "$stage/inherited" ]; then
        if is_configured; then existing=--skip-old-files; else existing=--overwrite; fi
        base64 -d "$stage/inherited" | tar -x "$existing" -C "${shared%/*}" worker
        base64 -d "$stage/inherited" | tar -x -C "$stage" --exclude worker
        if grep -q '^broker:.* broker-password' "$stage/worker.yaml" && [ ! -s /etc/windlass/broker-password ]; then
            fail "the worker uses RabbitMQ, so this node needs the component rabbitmq first"
        fi
    fi
    if [ -n "$forge" ]; then check_forge; fi
    if [ -d "$stage/replacing" ]; then cp -r "$stage/replacing/." "$shared"; fi
    if [ -d "$stage/adding" ]; then tar -c -C "$stage/adding" . | tar -x --skip-old-files -C "$shared"; fi
    make_keys
    chgrp -hR windlass "$shared"
    chmod -R g+rX,o= "$shared"
    sync -f "$shared"
    trap - EXIT
}

# What a further worker starts with.
export_shared() {
    if is_configured; then set -- worker.yaml; fi
    archive=$(mktemp -p /run)
    trap 'rm -f "$archive"' EXIT
    tar -c -f "$archive" -C "${shared%/*}" worker "$@"
    # A failure without a message would be explained by standard output.
    echo "copying the shared keys" >&2
    base64 "$archive"
}

# Behind NAT, the worker logs in to its own node at the local address, if sshd admits that.
prefer_local_address() {
    [ -n "$own_host" ] || return 0
    # ssh takes the first value that it reads.
    printf '%s\n' "$own_host" | cat - "$stage/ssh_config" >"$stage/local_config"
    if ssh -n -F "$stage/local_config" "$(sed -n '1s/^Host //p' "$stage/local_config")" true 2>/dev/null; then
        mv "$stage/local_config" "$stage/ssh_config"
    fi
}

verify() {
    prefer_local_address
    for node in $nodes; do
        printed=$(ssh -n -F "$stage/ssh_config" "$node" true 2>&1) ||
            fail "it cannot log in to $node at the SSH address of nodes/$node.yaml:" "$printed" \
                "A provider's firewall must admit this machine. Between two nodes behind one router, use their local addresses for SSH."
    done
}

# The owner's text stays. Keys are added only for what this run brings.
stage_config() {
    grep -qs . /proc/net/if_inet6 || sed -i 's/\[::\]:/0.0.0.0:/' "$stage/worker.yaml"
    if is_configured; then cp "$config" "$stage/worker.yaml"; fi
    if [ -f "$stage/replacing/ca.pem" ]; then add_setting ca_file worker/ca.pem; fi
    if [ -n "$peers" ]; then
        sed -i '/^queue: *.\?embedded/d' "$stage/worker.yaml"
        add_setting queue amqp://windlass@127.0.0.1/windlass
        add_setting broker '{ password_file: broker-password }'
    fi
    # `health` reads the whole file first, and ends with 2 if it is wrong.
    printed=$("$stage/windlass" health --config "$stage/worker.yaml" 2>&1) || [ $? = 1 ] ||
        fail "the new program refuses the configuration, so the worker is unchanged:" \
            "$(printf '%s\n' "$printed" | sed "s|$stage/worker.yaml|$config|")"
}

add_setting() {
    grep -q "^$1:" "$stage/worker.yaml" || sed -i "\$a $1: $2" "$stage/worker.yaml"
}

schedule_repacking() {
    put 0755 "$stage/repack.sh" "$bare/repack"
    # Git's own housekeeping would pack large files without deltas.
    git -C "$bare" config gc.auto 0
    cat >"$units/windlass-repack.service" <<UNIT
[Unit]
Description=Repacks the cluster's repository, and deletes dropped sources
ConditionPathExists=$bare/repack

[Service]
Type=oneshot
WorkingDirectory=$bare
ExecStart=$bare/repack
Nice=19
IOSchedulingClass=idle
UNIT
    cat >"$units/windlass-repack.timer" <<UNIT
[Timer]
OnActiveSec=5min
OnUnitInactiveSec=5min

[Install]
WantedBy=timers.target
UNIT
    quietly systemctl enable --now windlass-repack.timer
}

make_repository() {
    if [ ! -f "$bare/HEAD" ]; then
        install -d -m 2750 -g windlass "$bare"
        git init --quiet --bare --shared=0640 --template= --initial-branch="$branch" "$bare"
        # The worker decides about a rewound branch.
        git -C "$bare" config receive.denyNonFastForwards false
    fi
    put 0755 "$stage/replicate.sh" "$bare/hooks/proc-receive"
    # Only a repository whose set-up has never finished lacks this key.
    git -C "$bare" config windlass.peers >/dev/null || (cd "$bare" && hooks/proc-receive --joining)
    git -C "$bare" config windlass.url >/dev/null || git -C "$bare" config windlass.url http://127.0.0.1:8320/hooks/git
    git -C "$bare" config windlass.secretFile >/dev/null || git -C "$bare" config windlass.secretFile "$shared/hook.secret"
    git -C "$bare" config windlass.follow >/dev/null || git -C "$bare" config windlass.follow "$program"
    git -C "$bare" config receive.advertisePushOptions true
    git -C "$bare" config core.fsync all
    # Searching an application's large files for deltas would delay pushes and fetches by minutes.
    git -C "$bare" config core.bigFileThreshold 2m
    git -C "$bare" config pack.deltaCacheSize 2m
    # A sparse walk would send a whole application again when the sources' branch restarts.
    git -C "$bare" config pack.useSparse false
    schedule_repacking
    git -C "$bare" config windlass.peers "$peers"
    sed "s|$stage/known_hosts|$bare/known_hosts|" "$stage/ssh_config" >"$stage/peers_config"
    put 0644 "$stage/peers_config" "$bare/ssh_config"
    put 0644 "$stage/known_hosts" "$bare/known_hosts"
    put 0755 "$stage/post-receive" "$bare/hooks/post-receive"
    (cd "$bare" && hooks/proc-receive --enable)
    # The units of a worker that once had peers must not keep naming 0.5.0's hook.
    [ -n "$peers" ] || [ -f "$units/windlass-catch-up.service" ] || return 0
    cat >"$units/windlass-catch-up.service" <<UNIT
[Unit]
Description=Fetches the pushes that this worker missed
Wants=network-online.target
After=network-online.target
Before=windlass.service

[Service]
Type=oneshot
WorkingDirectory=$bare
ExecStart=$bare/hooks/proc-receive --catch-up
TimeoutStartSec=5min

[Install]
WantedBy=windlass.service
UNIT
    cat >"$units/windlass-catch-up.timer" <<UNIT
[Timer]
OnActiveSec=1min
OnUnitInactiveSec=1min
AccuracySec=5s

[Install]
WantedBy=timers.target
UNIT
    quietly systemctl enable windlass-catch-up.service
    quietly systemctl enable --now windlass-catch-up.timer
}

# A restart cancels a roll, so it needs a reason.
is_current() {
    pid=$(systemctl show --value --property MainPID windlass)
    systemctl is-active --quiet windlass && cmp -s "/proc/$pid/exe" "$program" &&
        sha256sum --status --check "${stage%/*}/started" 2>/dev/null
}

restart() {
    systemctl daemon-reload
    systemctl reset-failed windlass 2>/dev/null || true
    systemctl restart windlass 2>/dev/null
}

start() {
    # A lost connection must not leave the worker stopped.
    trap '' HUP PIPE
    trap 'rm -rf "$stage"' EXIT
    stage_config
    if is_configured && [ -f "$program" ] && [ -f "$units/windlass.service" ]; then
        mkdir "$stage/previous"
        cp -p "$config" "$units/windlass.service" "$program" "$stage/previous"
    fi
    put_config "$stage/worker.yaml"
    put 0644 "$stage/windlass.service" "$units/windlass.service"
    put 0755 "$stage/windlass" "$program"
    if uses_bare; then
        make_repository
        echo "branch $(git -C "$bare" symbolic-ref --short HEAD)"
    fi
    quietly systemctl enable windlass
    if is_current; then return; fi
    if ! restart; then
        log=$(journalctl --unit windlass --lines 12 --output cat --no-pager)
        if [ -d "$stage/previous" ]; then
            put_config "$stage/previous/worker.yaml"
            put 0644 "$stage/previous/windlass.service" "$units/windlass.service"
            put 0755 "$stage/previous/windlass" "$program"
            if restart; then fail "the new worker did not start, so the previous program runs again:" "$log"; fi
        fi
        fail "the worker did not start:" "$log"
    fi
    sha256sum "$config" "$units/windlass.service" >"${stage%/*}/started"
    echo "restarted yes"
}

# On a node that has lost the role. Its state and repository stay.
retire() {
    if [ -d "$shared" ] && is_configured && watches_cluster; then
        # One at a time, because a worker may lack either.
        for timer in windlass-catch-up.timer windlass-repack.timer; do
            systemctl disable --quiet --now "$timer" 2>/dev/null || true
        done
        quietly systemctl disable --now windlass
    fi
}

# A step of an interrupted command may still be running.
exec 9>/run/windlass-install.lock
flock 9
"$step" 9>&-
