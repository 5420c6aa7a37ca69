# shellcheck shell=bash
# Every part of the stack as its clients see it. These functions do not rely on `set -e`.

# resolve SERVER NAME: its addresses in one line.
resolve() { dig +short +time=3 +tries=1 "@$1" "$2" | grep '^[0-9]' | sort | xargs; }

git_url() { echo "ssh://git@$(public "$1"):2222/srv/git/project.git"; }

GIT=(timeout 60 git -c "core.sshCommand=ssh -F none -i $DIR/key -o UserKnownHostsFile=$DIR/known_hosts \
    -o HostKeyAlias=homelab -o BatchMode=yes -o ConnectTimeout=10")

git_outside() { outside "${GIT[@]}" "$@"; }

git_stays_in_the_lan() {
    contains "${LAN[control]}" resolve "${LAN[control]}" git.example.org &&
        contains '' "${GIT[@]}" ls-remote "ssh://git@${LAN[control]}:2222/srv/git/project.git"
}

works_through() {
    local address
    address=$(public "$1")
    contains " on $1" fetch "$1" shop / &&
        contains 'Hello world!' fetch "$1" blog / &&
        contains 'This is homelab' fetch "$1" wiki / &&
        contains '' git_outside ls-remote "$(git_url "$1")" &&
        contains '220 homelab' outside timeout 10 socat -u "TCP:$address:25" - &&
        contains "$(echo "10.81.$LAB".1{1,2,3})" resolve "$address" shop.site.cluster.example.org
}

# works_in_the_lan SITE ADDRESS...
works_in_the_lan() {
    contains "${*:2}" resolve "${LAN[control]}" "$1.example.org" &&
        contains '' curl -fsS --max-time 20 --cacert "$CA" --resolve "$1.example.org:443:$2" "https://$1.example.org/"
}

works() {
    local vps
    for vps in "${VPSS[@]}"; do works_through "$vps" || return; done
    contains "$(echo "10.81.$LAB".1{1,2,3})" resolve "$WORLD" blog.example.org &&
        works_in_the_lan wiki "${LAN[control]}" &&
        works_in_the_lan shop 10.84.{1,2,3}.1 &&
        git_stays_in_the_lan &&
        contains hostmaster on vps1 "dig +short +time=3 +tries=1 @${LAN[homelab]} example.org SOA" &&
        contains UNAUTHORIZED on vps1 "curl -sS -m 10 --cacert /etc/windlass/registry-trust/ca.crt https://$REGISTRY/v2/"
}
