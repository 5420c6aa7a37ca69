#!/bin/bash
# application.sh STEP EDGE: uses the guide's shop from the owner's checkout.
set -Eeuo pipefail
trap 'echo "failed in line $LINENO: $BASH_COMMAND" >&2' ERR
edge=$2

visit() { curl -fsS -m 20 --cacert ~/roots.pem --resolve "shop.example.org:443:$edge" "https://shop.example.org$1" "${@:2}"; }

order() {
    visit / | grep 'Release 1 on vps1'
    visit /orders/first -d item=tea | grep 'Thank you'
    has_order
}

has_order() { visit / | grep '1 order so far'; }

release() {
    cp -r stacks/shop/app ~/shop
    sed -i s/RELEASE=1/RELEASE=2/ ~/shop/Dockerfile
    windlass app release shop ~/shop --push --wait
    visit / | grep 'Release 2 on vps1'
    windlass plan | grep 'Nothing to do'
    has_order
}

# Without a command that enables or takes a backup. The manual's steps are for `notes` in PostgreSQL.
restore_deleted_row() {
    local before steps
    before=$(date -u '+%F %T')
    windlass db shell shop <<<'DELETE FROM orders'
    visit /orders/second -d item=cocoa | grep '1 order so far'
    steps=$(sed -n '/^## Get a dropped table back/,/^## /s/^ *\$ \(windlass .*\)/\1 --yes/p' "$(dirname "$0")/../../../docs/restore.md" |
        sed "s|postgresql/||; s/notes/shop/g; s/\"20.*\"/'$before'/")
    bash -exc "$steps" </dev/null
    visit / | grep '2 orders so far'
    windlass db shell shop <<<"DELETE FROM orders WHERE item = 'cocoa'"
    has_order
}

# Moves the time that `init` has named to this minute.
upgrade_now() {
    windlass component show upgrades component.yaml | grep -x '  at: Sun 04:00'
    sed -i "/^components:/a\\  upgrades: { vars: { at: '$(date -u '+%F %R UTC')' } }" cluster.yaml
    git -c user.name=You -c user.email=you@example.org commit -qam 'Upgrade now'
    git push -o no-wait
}

# In a copy of the checkout, which is never pushed. EDGE is not yet a node.
accept_roles() {
    cp -r . ~/copy
    cd ~/copy
    windlass app add wiki:1 --host wiki.example.org --port 80 --volume pages:/pages
    echo y | script --quiet --return --command "windlass node add admin@$edge --accept-host-key" /dev/null
    grep 'roles:.*galera, swarm' nodes/vps2.yaml
    grep 'x-node: vps1' stacks/wiki/compose.yaml
    if grep x-node stacks/shop/compose.yaml; then false; fi
    git reset -q --hard HEAD~
    windlass node add "admin@$edge" --accept-host-key --same-roles
    grep 'roles:.*galera, swarm' nodes/vps2.yaml
}

"$1"
