#!/bin/bash
# The steps of on_the_node.rs, on the owner's computer. It logs in as a user with sudo, as on a cloud image.
set -Eeuo pipefail
trap 'echo "failed in line $LINENO: $BASH_COMMAND" >&2' ERR
here=$(dirname "$0")
cgroup=/sys/fs/cgroup/memory/windlass-lab-$LAB-vps1 limit=memory.limit_in_bytes events=memory.oom_control
[ -d "$cgroup" ] || cgroup=/sys/fs/cgroup/windlass-lab-$LAB-vps1 limit=memory.max events=memory.events
init="windlass init my-cluster --domain example.org --node admin@$NODE --accept-host-key"

on_node() { ssh -A "admin@$NODE" "set -e; export WINDLASS_ACME_DIRECTORY=$CA WINDLASS_CA_FILE=~/roots.pem; $1"; }
in_checkout() { on_node "cd my-cluster; $1"; }
make_apt_busy() { on_node 'sudo sh' <"$here/../../lab/busy-apt.sh"; }
logins() { on_node "sudo journalctl -u ssh | grep -c 'Accepted .* from $NODE .*$(ssh-add -l | cut -d ' ' -f 2)'"; }
status() { ssh "admin@$NODE" sudo windlass status; }

# The text on standard input matches, however it is wrapped.
has() { tee -a /dev/stderr | tr -s '\n ' ' ' | grep -E -- "$1" >/dev/null; }

# shellcheck source=tests/lab/wait.sh
. "$here/../../lab/wait.sh"
eventually() { keep_trying 300 3 "$@" >/dev/null 2>&1 || { status || true; exit 1; }; }

prepare() {
    local release
    release=windlass-1-linux-$(dpkg --print-architecture)
    mkdir "$release"
    strip -o "$release/windlass" "$(command -v windlass)"
    tar -c "$release" | gzip -1 >"$release.tar.gz"
    rm -r "$release"
    sha256sum "$release.tar.gz" >SHA256SUMS
    echo "$NODE $HOST_KEY" >.ssh/known_hosts
    printf '[user]\nname = You\nemail = you@example.org\n[core]\nautocrlf = true\n' >.gitconfig
}

create_cluster() {
    scp windlass-*.tar.gz SHA256SUMS roots.pem "admin@$NODE:"
    on_node 'sudo apt-get update && sudo apt-get install -y git age' >/dev/null 2>&1
    on_node 'tar -xf windlass-*.tar.gz && sudo install windlass-*/windlass /usr/local/bin/'
    on_node "unset SSH_AUTH_SOCK; ! $init 2>&1" | has 'ssh -A'

    echo 460M >"$cgroup/$limit"
    on_node "printf '\177ELF%14s\363\000' '' >foreign
        WINDLASS_WORKER_PROGRAM=foreign $init; rm -rf my-cluster" | has 'only 460 MiB.*is for riscv64.*Set the DNS records'
    # What a machine of 1 GB leaves for programs and their cache.
    echo 900M >"$cgroup/$limit"
    on_node "$init"
}

install_worker() {
    local before
    in_checkout 'windlass doctor --dns'
    make_apt_busy
    before=$(logins)
    in_checkout 'windlass worker install --yes --program ~; test ! -e /run/apt-calls' | tee installed
    [ "$(logins)" = $((before + 1)) ]
    make_apt_busy
    in_checkout 'git push'
    eventually curl -fsS -m 10 --cacert roots.pem --resolve "example.org:443:$NODE" https://example.org/
    eventually status
    eval "$(grep -o 'git clone .*' installed)"
}

# That needs the program, so it happens on the node.
add_application() {
    in_checkout 'windlass app add example:shop --host shop.example.org --database --migrate "python manage.py migrate" --health /health
        git push origin HEAD:shop'
    git pull -q origin shop
    sed -i '/^roles:/ s/$/ # edited on Windows/; s/$/\r/' nodes/vps1.yaml
    git commit -qam 'Deploy the shop'
}

push() { git push; }

verify() {
    eventually status
    status | has 'Deploy the shop'
    in_checkout 'git pull -q origin main; windlass backup verify' | has 'galera/vps1: as of .* the checksums match'
    if in_checkout 'windlass doctor --nodes 2>&1 || true' | has 'MiB of memory'; then false; fi
    grep -E '^(total_rss|total_shmem|total_mapped_file|anon|shmem|file_mapped) ' "$cgroup/memory.stat"
    [ "$(grep -rh --include="$events" '^oom_kill ' "$cgroup" | sort -u)" = 'oom_kill 0' ]
    echo 840M >"$cgroup/$limit"
    in_checkout 'windlass doctor --nodes 2>&1 || true' | has 'vps1 has only 840 MiB'
}

ssh-add -q ~/.ssh/servers
"$1"
echo "$1 took $SECONDS s"
