#!/bin/bash
# lifetime.sh STEP: the steps of lifetime.rs, on the owner's computer. Each machine's address is in a variable of its name.
set -Eeuo pipefail
trap 'echo "failed in line $LINENO: $BASH_COMMAND" >&2' ERR
project=$(dirname "$(readlink -f "$0")")/../../..
# shellcheck source=tests/lab/wait.sh
. "$project/tests/lab/wait.sh"

shown() {
    echo "[$SECONDS s] \$ $*"
    "$@" </dev/null 2>&1 | tee ~/said
}
# It answers the question of `worker install` too.
windlass() { if [ "$*" = 'worker install' ]; then shown command windlass "$@" --yes; else shown command windlass "$@"; fi; }
git() { if [ "$1" = push ]; then shown command git "$@"; else command git "$@"; fi; }
fails() { if "$@"; then return 1; fi; }
says() { for pattern; do sed 's/^remote://' ~/said | tr -s ' ' | grep -E -- "$pattern" >/dev/null || { echo "it did not say: $pattern" >&2 && return 1; }; done; }
on() { ssh -o StrictHostKeyChecking=accept-new "root@${!1}" "$2"; }
eventually() { keep_trying 240 2 "$@" >/dev/null 2>&1 || "$@"; }
commit() { git add --all && git commit --quiet --allow-empty --message "$1"; }
push() { git push && says 'Rolled out'; }
visit() { curl -fsS -m 20 --cacert ~/roots.pem --resolve "shop.example.org:443:${!1}" "https://shop.example.org$2" "${@:3}"; }
serves() { visit "$1" / | tr -d '\n' | grep -E "$2" >/dev/null; }
# block PAGE NUMBER: that block of shell commands.
block() { awk -v wanted="$2" '/```/ { inside = /```sh/ && ++count == wanted; next } inside { sub(/^   /, ""); print }' "$project/docs/$1.md"; }

define_shop() {
    windlass init cluster --domain example.org --accept-host-key --node "root@${vps1:?}"
    cd cluster
    windlass app add example:shop --host shop.example.org --database --migrate 'python manage.py migrate' --health /health
    sed -i 's/min_healthy_time: 10s/min_healthy_time: 1s/' cluster.yaml
}

deploy_shop() {
    for host in {,www.,shop.}example.org; do
        curl -fsS -d "{\"host\": \"$host\", \"addresses\": [\"$vps1\"]}" "http://$(cut -d ' ' -f 2 /etc/resolv.conf):8055/add-a"
    done
    commit 'Open the shop'
    windlass worker install
    push
    eventually serves vps1 'Release 1'
    visit vps1 /orders/first -d item=tea | grep 'Thank you'
}

release() { # release NUMBER
    [ -d ~/shop ] || cp -r stacks/shop/app ~/shop
    sed -i "s/RELEASE=[0-9]/RELEASE=$1/" ~/shop/Dockerfile
    echo "$1" >~/shop/release
    windlass app release shop ~/shop --push --wait
    serves vps1 "Release $1"
}

open_shop() {
    define_shop
    mkdir -p stacks/notes/app
    printf 'FROM python:3.13-slim\nCMD ["python3", "-m", "http.server"]\n' >stacks/notes/app/Dockerfile
    cat >stacks/notes/compose.yaml <<YAML
x-node: vps1
services:
  notes: { build: ./app, init: true, volumes: ["pages:/pages"] }
volumes: { pages: {} }
YAML
    commit 'Add notes'
    windlass node add "root@${vps2:?}" --accept-host-key
    deploy_shop
}

volumes=/var/lib/docker/volumes

leave_leftovers() {
    cd cluster
    on vps1 "echo a >$volumes/notes_pages/_data/a"
    windlass backup now
    windlass backup restore shop --yes
    on vps1 "echo b >$volumes/notes_pages/_data/b"
    windlass backup restore volume/notes_pages --yes
    sed -i 's/"pages:/"texts:/; s/{ pages:/{ texts:/' stacks/notes/compose.yaml
    commit 'Rename the volume'
    git push
    windlass run stacks move notes --yes
    release 2
    on vps1 "docker volume create wiki_pages && echo only >$volumes/wiki_pages/_data/page
        tar -C /usr/bin -c grep | docker import - own:1"
}

only_copies_stay() {
    local kept
    cd cluster
    windlass clean
    says 'volume/notes_pages moved to the volume notes_texts' 'galera/windlass_replaced_\w+_shop replaced by shop' \
        'volume/wiki_pages only copy' 'windlass-replaced-.* only copy of b' 'image/own:1 may be the only copy' \
        'a rollback of shop needs it' build-cache
    kept=$(grep -oE 'galera/windlass_replaced_\w+' ~/said)
    fails windlass clean volume/wiki_pages image/own:1 volume/notes_texts --yes
    says 'Not removed: volume/wiki_pages' 'No leftover is named volume/notes_texts'
    fails windlass clean "$kept"
    says 'give --yes'
    # The task judges again, whatever an earlier list has offered.
    on vps1 "mariadb -e 'RENAME TABLE shop.orders TO mysql.orders'"
    fails windlass run galera leftovers --yes -- "$kept"
    says 'not removed: only copy of the rows of orders'
    on vps1 "mariadb -e 'RENAME TABLE mysql.orders TO shop.orders'"
    windlass clean "$kept" volume/notes_pages --yes
    on vps1 "! mariadb -e 'SHOW DATABASES' | grep replaced && test ! -e $volumes/notes_pages/_data/a &&
        cat $volumes/{notes_texts/_data/a,wiki_pages/_data/page,notes_pages/.windlass-replaced-*/b}"
}

old_kernels_go() {
    cd cluster
    on vps1 'sh -e' <<'END'
for version in 1.0.0-1 1.0.0-2 1.0.0-3; do
    package=linux-image-$version-generic
    mkdir -p $package/DEBIAN $package/boot
    touch $package/boot/vmlinuz-$version-generic
    printf '%s\n' "Package: $package" "Version: $version" 'Architecture: all' 'Installed-Size: 9000' \
        'Maintainer: none' 'Description: empty' >$package/DEBIAN/control
    dpkg-deb --build $package && dpkg --install $package.deb && apt-mark auto $package
done
END
    windlass clean old-kernels --yes
    on vps1 'ls /boot && test ! -e /boot/vmlinuz-1.0.0-1-generic && test -e /boot/vmlinuz-1.0.0-3-generic'
}

a_full_disk_gets_room() {
    local image=localhost:0/shop/failed:1
    cd cluster
    # As a failed release leaves it.
    on vps1 "tar -C /usr/bin -c dash | docker import - $image"
    on vps2 'systemctl stop ssh.socket ssh'
    on vps1 'cat /dev/zero >/big; df /'
    fails windlass clean "image/$image" --yes
    says 'Skipped: .*vps2' "Removed image/$image"
    on vps1 'df /; cat /dev/zero >>/big; df /'
    # The full disk may have stopped MariaDB, which makes the list incomplete.
    windlass clean --caches --node vps1 --yes || true
    says 'Removed build-cache'
    fails says 'list of base'
    on vps1 "df / && ! docker image inspect $image >/dev/null && rm /big"
    eventually windlass clean --node vps1
    says 'a rollback of shop needs it' image/own:1
    fails says build-cache
    eventually serves vps1 '1 order.*Release 2'
}

serial() { openssl s_client -connect "${!1}:443" -servername shop.example.org </dev/null 2>/dev/null | openssl x509 -noout -serial; }
has_renewed() { [ "$(serial vps1)" != "$1" ] && [ "$(serial vps2)" = "$(serial vps1)" ]; }

leave() {
    local before
    cd cluster
    windlass pull
    sed -i "/^components:/a\\  $(grep -o 'upgrades: {.*' "$project/docs/uninstall.md")" cluster.yaml
    commit 'Leave updates to Debian'
    push
    before=$(serial vps1)
    on vps1 'cat >/root/roots.pem' <~/roots.pem
    on vps1 "mkdir -p .config/letsencrypt && echo 'server = $WINDLASS_ACME_DIRECTORY' >.config/letsencrypt/cli.ini"
    for number in 1 2 3; do
        block uninstall "$number" | sed "s/^edges=\"\"/edges=root@$vps2/" | on vps1 'cat >step'
        on vps1 'REQUESTS_CA_BUNDLE=/root/roots.pem DEBIAN_FRONTEND=noninteractive sh -e step' </dev/null
    done
    eventually has_renewed "$before"
    on vps1 'sed -i /windlass-worker@/d .ssh/authorized_keys && rm -r /etc/ssh/authorized_keys.d/*+workers /usr/local/bin/windlass /srv/windlass'
}

after_power_cut() {
    local before
    for edge in vps1 vps2; do eventually serves "$edge" '1 order so far'; done
    on vps1 '! systemctl is-active windlass windlass-repack.timer && systemctl is-active certbot.timer'
    before=$(serial vps1)
    block uninstall 4 | sed "s|--dry-run|& --no-random-sleep-on-renew --server $WINDLASS_ACME_DIRECTORY|" | on vps1 'cat >step'
    shown on vps1 'REQUESTS_CA_BUNDLE=/root/roots.pem sh -e step'
    says 'simulated renewals succeeded' '^installed'
    on vps1 'REQUESTS_CA_BUNDLE=/root/roots.pem certbot renew --force-renewal --no-random-sleep-on-renew'
    eventually has_renewed "$before"
}

# Types a block of upgrading.md.
follow() { eval "$(block upgrading "$1")"; }

runs() { # runs VERSION
    eval "$(block upgrading 3 | head -n 1)"
    says "$1"
    eventually eval "$(block upgrading 3 | tail -n 1)"
    windlass status
    serves vps1 '1 order so far'
}

upgrade_and_go_back() {
    local path=$PATH program=$WINDLASS_WORKER_PROGRAM old new
    old=$("$EARLIER/windlass" --version) new=$(command windlass --version)
    PATH=$EARLIER:$path WINDLASS_WORKER_PROGRAM=$EARLIER/windlass
    define_shop
    commit 'Shorten the soak'
    # 0.7.0 adds no backups by itself.
    windlass backup enable
    deploy_shop
    release 2

    PATH=$path WINDLASS_WORKER_PROGRAM=$program
    follow 1
    windlass clean
    follow 2
    says 'Rolled out'
    runs "$new"
    windlass clean
    says 'a rollback of shop needs it'
    release 3
    windlass backup now

    follow 4
    says 'Rolled out'
    PATH=$EARLIER:$path WINDLASS_WORKER_PROGRAM=$EARLIER/windlass
    fails windlass worker install
    block upgrading 5 | on vps1 'sh -e'
    follow 6
    runs "$old"
    release 4
    windlass backup verify
}

ssh-add -q ~/.ssh/servers
printf '[user]\nname = You\nemail = you@example.org\n' >~/.gitconfig
"$1"
