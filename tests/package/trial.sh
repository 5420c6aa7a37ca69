#!/bin/bash
# What an owner does with the package, on a bare machine of the lab that is a node as well. The
# configuration and the commands are those that the installed program's manual shows.
#   trial.sh NETWORK      the first three numbers of the lab's addresses
set -Eeuo pipefail
shopt -s inherit_errexit
network=$1
export DEBIAN_FRONTEND=noninteractive
exec 3>&1 >/srv/trial.log 2>&1

failed() {
    echo "failed in line $1: $2"
    tail -n 40 /srv/trial.log
    journalctl --unit windlass --no-pager --lines 40
} >&3
trap 'failed "$LINENO" "$BASH_COMMAND"' ERR
step() { echo "  $*" >&3; }
apt() { apt-get --yes --quiet "$@"; }
not() { ! "$@"; }
property() { systemctl show windlass --value --property "$1"; }
on() { ssh -o StrictHostKeyChecking=accept-new "root@$network.$1" "$2"; }
as_git() { runuser -u git -- env -C /srv/git "$@"; }
logged() { journalctl --unit windlass --no-pager | grep "$1" >/dev/null; }

# ends STATUS COMMAND...: what it printed is in /srv/said.
ends() {
    local status=0
    "${@:2}" >/srv/said 2>&1 || status=$?
    cat /srv/said
    [ "$status" = "$1" ]
}

soon() {
    local deadline=$((SECONDS + $1))
    until "${@:2}"; do
        if [ "$SECONDS" -ge "$deadline" ]; then return 1; fi
        sleep 0.2
    done
}

# block TOPIC TEXT: the first block of code on that page that has the text.
block() {
    windlass help "$1" | awk -v text="$2" '
        /^```/ { if (inside && !found && index(code, text)) { printf "%s", code; found = 1 }; inside = !inside; code = ""; next }
        { code = code $0 "\n" }
        END { exit !found }'
}

# push TEXT: a component whose check needs the sandbox, and whose gate waits while /run/hold is there.
push() {
    cat >components/note/component.yaml <<YAML
name: note
on: all
secrets: [word]
files: [{ path: /etc/note, content: "$1 {{ secrets.word }}", secret: true }]
checks: [{ run: grep -q $1 /etc/note && test ! -e /etc/windlass, on: worker }]
gates: [{ command: "test ! -e /run/hold # $1", hold: 0s, deadline: 3m }]
YAML
    git add --all
    git commit --quiet --message "Say $1"
    git bundle create --quiet /srv/pushed.bundle main
    as_git git -C relay fetch --quiet /srv/pushed.bundle main
    ends 0 as_git git -C relay push /srv/git/cluster.git FETCH_HEAD:refs/heads/main
}

holds() { [ "$(on "$1" 'cat /etc/note')" = "$2 aloud" ]; }
rolled_out() {
    curl --silent --fail http://127.0.0.1:8320/api/v1/rolls | grep "$(git rev-parse HEAD)" >/dev/null &&
        logged "subject=\"Say $1\".*outcome=\"rolled out\"" && holds 11 "$1" && holds 50 "$1"
}

define_machines() {
    rm -r components nodes sites zones
    mkdir -p nodes components/note
    local node address
    for node in vps1.11 homelab.50; do
        address=$network.${node#*.}
        cat >"nodes/${node%.*}.yaml" <<YAML
roles: [web]
addresses: { public: $address }
ssh: { network: public, user: root, host_keys: ["$(ssh-keyscan -t ed25519 "$address" | grep -v '^#' | cut -d ' ' -f 2-)"] }
YAML
    done
    cat >cluster.yaml <<YAML
name: example
domain: example.org
networks: { public: $network.0/24 }
order: [vps1, homelab]
edge: { role: web, network: public }
policy: { min_healthy_time: 0s, healthy_deadline: 3m, progress_deadline: 10m }
YAML
}

step "installs, and starts nothing"
echo 'deb [trusted=yes] file:/srv/debs ./' >/etc/apt/sources.list
apt update
apt install /srv/windlass.deb
[ -z "$(dpkg --verify windlass)" ]
not systemctl is-active windlass
not systemctl is-enabled windlass
[ "$(stat -c '%U:%G %a' /etc/windlass/secrets)" = "root:windlass 750" ]
zgrep -q 'Exit codes' /usr/share/man/man1/windlass.1.gz
bash -c '. /usr/share/bash-completion/completions/windlass && complete -p windlass'
for file in rules.yml grafana.yml dashboards/{clusters,workers}.json; do [ -s "/usr/share/windlass/monitoring/$file" ]; done
ends 1 windlass health

step "init and check"
# nspawn covers this file, which keeps the sandbox from mounting /proc, also for root.
umount /proc/kmsg
apt install git curl
git config --global user.name Owner
git config --global user.email owner@example.org
cd
eval "$(block worker.md 'windlass init')"
# Programs that are missing, or there without their servers, refuse nothing.
ends 0 windlass check
grep -q 'WL305.*haproxy' /srv/said
apt install haproxy bind9-utils
ends 0 windlass check
not grep 'WL306\|WL305.*\(haproxy\|named\)' /srv/said
echo 'vars: { haproxy: { backend: no-such-keyword } }' >>sites/www.yaml
ends 1 windlass check
grep -q "unknown keyword" /srv/said

step "doctor asks the nodes before there are secrets"
useradd --system --create-home --home-dir /srv/git git
chmod 0755 /srv/git
as_git git init --quiet --bare --initial-branch=main cluster.git
as_git git init --quiet relay
define_machines
push first
ends 1 windlass doctor --nodes
grep -q 'Debian 12 and 13' /srv/said
ends 1 windlass doctor --nodes --format json
[ "$(grep -c '"said": "answers"' /srv/said)" = 2 ]

step "the guide's worker rolls"
mkdir -m 0700 ../secrets
echo aloud >../secrets/word
echo "a token that no server asks for" >../git-token
block worker.md 'clusters:' | sed 's|repository: .*|repository: { url: /srv/git/cluster.git }|; s/poll: .*/poll: 1h/' >/srv/worker.yaml
block worker.md 'systemctl enable' >/srv/service.sh
cp /srv/worker.yaml /etc/windlass/worker.yaml
bash -e /srv/service.sh
soon 90 rolled_out first
not logged WL306

step "the hook wakes it, as the user git"
block worker.md 'windlass.secretFile' | bash -e
push second
soon 90 rolled_out second

step "commands by hand"
for user in windlass root; do
    ends 0 runuser -u "$user" -- windlass cert list
    ends 0 runuser -u "$user" -- windlass event list
    # It has read the configuration with its credentials.
    ends 2 runuser -u "$user" -- windlass forge check example
    not grep CREDENTIALS_DIRECTORY /srv/said
done
[ -z "$(find /var/lib/windlass-worker ! -user windlass)" ]

step "removal keeps the configuration and the state; a purge only the keys and the node"
apt remove windlass
not systemctl is-active windlass
cmp /srv/worker.yaml /etc/windlass/worker.yaml
[ -n "$(ls /var/lib/windlass-worker)" ]
apt purge windlass
[ -z "$(find /etc /usr /var/lib -name 'windlass-worker' -o -name worker.yaml -o -name windlass.service)" ]
[ -s /etc/windlass/ssh-key ]
[ -s /var/lib/windlass/journal ]

step "an upgrade in the middle of a roll"
# The earlier program must begin with nodes that today's has never seen.
for node in 11 50; do on "$node" 'rm -r /var/lib/windlass /etc/note'; done
apt install /srv/earlier.deb
cp /srv/worker.yaml /etc/windlass/worker.yaml
push third
systemctl enable --now windlass
third=$(git rev-parse HEAD)
soon 90 rolled_out third
before=$(property MainPID)
on 11 'touch /run/hold'
push fourth
soon 90 holds 11 fourth
apt install /srv/windlass.deb
logged 'Say fourth.*cancelled\|cancelled.*Say fourth'
[ "$(property MainPID)" != "$before" ]
cmp "/proc/$(property MainPID)/exe" /usr/bin/windlass
cmp /srv/worker.yaml /etc/windlass/worker.yaml
systemctl is-enabled windlass
on 11 'rm /run/hold'
soon 180 rolled_out fourth
curl --silent --fail http://127.0.0.1:8320/api/v1/rolls | grep "$third" >/dev/null
apt purge windlass
not systemctl is-active windlass
