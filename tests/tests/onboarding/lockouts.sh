# shellcheck shell=bash
# shellcheck disable=SC2153,SC2317,SC2329 # the caller sets variables, and names the cases
# The quick start on the machine $NODE, then commits that lock its owner out and commits that do not.
# Runs on the owner's computer, whose address is $DESK. The arguments select cases.
set -u
address=$NODE port=22 user=root
DESK6=2001:db8:77::1 NODE6=2001:db8:77::11 OFFICE=198.51.100.7
log=~/log

# One connection that is opened first, and must survive every probe.
node() { ssh -n -S ~/live -o ProxyCommand=false "root@$NODE" "$@"; }
log_in() { ssh -n -p "$port" "$user@$address" true; }
use() { # use KEY [SOURCE]
    printf '%s\n' "IdentityFile ~/.ssh/$1" 'IdentitiesOnly yes' 'BatchMode yes' 'ConnectTimeout 10' \
        'StrictHostKeyChecking accept-new' "${2:+BindAddress $2}" >~/.ssh/config
}
vars() { sed -i '/^vars:/d' nodes/*.yaml && echo "vars: { $1 }" | tee -a nodes/*.yaml; }
own() { mkdir -p components/own && printf '%s\n' 'name: own' 'on: all' "$@" >components/own/component.yaml; }
file() { own "files: [{ path: $1, content: \"$2\\n\" }]" "${@:3}"; }
action() { file /etc/own "$RANDOM" "apply: [{ run: '$1' }]" "remove: [{ run: '$2' }]"; }
rule() { own "offers: { rules: [{ $1 }] }"; }
sshd_file() { file /etc/ssh/sshd_config.d/10-own.conf "$1"; }
key_of() { cut -d ' ' -f 1,2 ~/.ssh/"$1".pub; }

push() {
    git add -A && git commit -qm "$name" &&
        git push --receive-pack='sudo git-receive-pack' "ssh://$user@$(host):$port/srv/windlass/cluster.git" HEAD 2>&1 | tee ~/pushed
}
host() { if [[ $address == *:* ]]; then echo "[$address]"; else echo "$address"; fi; }
# shellcheck disable=SC2016 # for the node's shell
phase() { node 'cd /var/lib/windlass && echo "$(cat attempt) $(cat "attempts/$(cat attempt)/phase")"'; }

is_live() {
    local before after
    before=$(phase)
    push && after=$(phase) && [ "$after" != "$before" ] && [[ $after == *' confirmed' ]] && log_in
}

# is_stopped WORDS: the push fails with these words, and the owner can still log in.
is_stopped() {
    push
    git revert --no-edit HEAD
    sed 's/^remote://' ~/pushed | tr -s '[:space:]' ' ' | grep -F "$1" >/dev/null && log_in
}
is_unreachable() { is_stopped 'locked out: SSH does not answer'; }
is_refused() { is_stopped 'locked out: sshd refuses this user'; }
loses_key() { is_stopped 'locked out: sshd refuses or restricts the key'; }

set_up() {
    local key device
    for key in old new; do ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/$key; done
    git config --global user.name Owner && git config --global user.email owner@example.org
    device=$(ip -o address show to "$DESK" | cut -d ' ' -f 2)
    sysctl -w "net.ipv6.conf.$device.disable_ipv6=0"
    ip address add "$DESK6/64" dev "$device" nodad && ip address add $OFFICE dev "$device"
    use servers
    ssh -fNM -S ~/live "root@$NODE" >/dev/null 2>&1
    node "echo $(key_of old) >.ssh/authorized_keys2; sysctl -w net.ipv6.conf.host0.disable_ipv6=0; ip address add $NODE6/64 dev host0 nodad"
    use old
    export WINDLASS_IDENTITY=~/.ssh/old
    windlass init cluster --copy-components --domain example.org --node "root@$NODE" --public-address "$NODE" --accept-host-key --no-https --no-mesh &&
        cd cluster && sed -i 's/min_healthy_time: [0-9]*s/min_healthy_time: 0s/' cluster.yaml && git commit -qam Hurry --allow-empty &&
        windlass worker install --yes --no-acme
}

# As in release 0.3.0, which dropped authorized_keys2 without asking.
first_roll_drops_key_file() { vars 'sshd: { key_files=: [] }' && echo true >components/sshd/takeover.sh && loses_key; }
takeover_names_key_file() { vars 'sshd: { key_files=: [] }' && is_stopped 'sshd would stop reading it'; }
first_roll() { echo >>cluster.yaml && is_live; }
deny_everyone() { vars "firewall: { deny: [0.0.0.0/0], allow: [{ port: 22, from: $DESK }] }" && is_stopped WL270; }
deny_the_owner() {
    sed -i 's/on_regression: refuse/on_regression: ignore/' cluster.yaml
    vars "firewall: { deny: [$DESK] }" && is_unreachable
}
interface_rule() { rule 'rule: -i host0 -p tcp --dport 22 --syn -j DROP' && is_unreachable; }
replies_dropped() { rule 'chain: OUTPUT, rule: "-o host0 -p tcp --sport 22 --tcp-flags SYN SYN -j DROP"' && is_unreachable; }
port_redirected() { rule 'table: nat, rule: -i host0 -p tcp --dport 22 -j REDIRECT --to-ports 9' && is_unreachable; }
# These three components do not unload their rules.
own_nftables() {
    file /etc/own.nft 'table inet own { chain in { type filter hook input priority 0; iif != lo ct state new drop; }; }' \
        'packages: [nftables]' 'apply: [{ run: nft -f /etc/own.nft }]' && is_unreachable
}
worker_too() { action 'iptables -I INPUT -p tcp --syn --dport 22 -j DROP' true && is_stopped 'olled back'; }
ipv6_only() {
    local address=$NODE6 reject='INPUT -p tcp --syn --dport 22 -j REJECT --reject-with tcp-reset'
    action "ip6tables -I $reject" true && is_unreachable
}
route_lost() {
    use old "$OFFICE"
    action "ip route add blackhole $OFFICE" "ip route del blackhole $OFFICE" && is_unreachable
}
hosts_deny() { action "echo sshd:$DESK >>/etc/hosts.deny" 'sed -i /^sshd/d /etc/hosts.deny' && is_unreachable; }
allow_users() { vars "sshd: { allow_users: [root@$NODE] }" && is_refused; }
# sshd is not reloaded, so these would strike at its next restart.
match_address() { sshd_file "Match Address $DESK\\nPermitRootLogin no" && is_refused; }
revoked_key() { node 'cp .ssh/authorized_keys2 /etc/ssh/revoked' && sshd_file 'RevokedKeys /etc/ssh/revoked' && loses_key; }
forced_command() { sshd_file "Match Address $DESK\\nForceCommand true" && is_stopped 'cannot run commands'; }
broken_configuration() { action 'echo Prot 22 >/etc/ssh/sshd_config.d/x.conf' 'rm /etc/ssh/sshd_config.d/x.conf' && is_stopped 'next restart'; }
disabled_at_boot() { action 'systemctl disable ssh' 'systemctl enable ssh' && is_stopped 'start at boot'; }
key_file_mode() { action 'chmod 666 /root/.ssh/authorized_keys2' 'chmod 600 /root/.ssh/authorized_keys2' && loses_key; }
exposed_key() { action 'chmod o+r /etc/shadow' 'chmod o-r /etc/shadow' && is_stopped 'permissions of /etc/shadow'; }
writable_crontab() { own 'files: [{ path: /etc/cron.d/own, content: "", mode: "0666" }]' && is_stopped WL271; }

new_address() { use old "$OFFICE" && vars "firewall: { deny: [$DESK] }" && is_live && vars '' && is_live; }
new_key() {
    local users
    users="base: { users: [{ name: root, ssh_keys: [$(key_of new)] }] }"
    vars "$users" && is_live && use new && vars "$users, sshd: { key_files=: [] }" && is_live
}
# Back to the old key in one commit, which nothing can prove.
# shellcheck disable=SC2016 # for the node's shell
accepted_key() {
    use new && vars '' && push && grep -q 'locked out' ~/pushed && WINDLASS_IDENTITY=~/.ssh/new windlass accept &&
        node 'for _ in $(seq 90); do [ -e /etc/ssh/authorized_keys.d/root ] || break; sleep 1; done; windlass status --wait' &&
        ! log_in && use old && log_in
}
port_in_one_step() {
    git fetch && sed -i '/^  port:/d; s/^ssh:$/&\n  port: 2222/' nodes/*.yaml && git commit -qam 'Move SSH' || return
    git push >~/pushed 2>&1
    git reset --hard HEAD~ && grep -F 'listen: [22, 2222]' ~/pushed
}
new_port() {
    sed -i '/^  port:/d; s/^ssh:$/&\n  listen: [22, 2222]/' nodes/*.yaml && is_live && port=2222 &&
        sed -i 's/^  listen: .22.*/  port: 2222/' nodes/*.yaml && is_live
}
admin_with() { vars "base: { users: [{ name: ops, sudo: true, ssh_keys: [$(key_of "$1"), $(grep ^ssh keys/worker.pub)] }] }"; }
new_user() {
    admin_with old && is_live && user=ops && sed -i '/^  user:/d; s/^ssh:$/&\n  user: ops\n  sudo: true/' nodes/*.yaml && is_live
}
wrong_key() { admin_with new && loses_key; }
nothing_is_left() {
    ! node 'tc qdisc; ip link; journalctl -u windlass' | grep -E 'clsact|wl-in|gave no result' && node true
}

trap 'ssh -S ~/live -O exit "root@$NODE" 2>/dev/null' EXIT
set_up >$log 2>&1 || { cat $log && exit 1; }
failed=0
for name; do
    use old
    began=$SECONDS
    if "$name" >$log 2>&1; then echo "ok $name, $((SECONDS - began)) s"; else echo "FAILED $name" && tail -n 40 $log && failed=1; fi
done
exit $failed
