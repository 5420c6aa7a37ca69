#!/bin/sh
# access.sh before|after TOKEN: on a worker's own node, repeats the owner's last SSH login, and prints what worked as
# "before|after USER STEP yes|no". On other nodes it prints only "end".
# access.sh reopen TOKEN: after a rollback, restores the packet filter if it still locks the owner out.
#
# The client runs in a network namespace that has the owner's address. It offers the owner's public key, which sshd
# accepts or refuses without a signature, and completes the login with another key. It connects twice:
# - to a private sshd in that namespace, which reads the configuration as the next restart would;
# - to the real sshd. tc makes that one connection arrive on the owner's interface, and takes its replies off the
#   interface after routing and all packet filters. The owner's own connections are not touched.
set +e -fu
export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"
exec 2>/dev/null
umask 077
phase=$1 token=$2
state=/var/lib/windlass/access
worker_key=/etc/windlass/ssh-key
# Ours among the interface's filters.
priority=22022
key_pattern='(ssh|ecdsa|sk)-[!-~]+[[:blank:]]+AAAA[A-Za-z0-9+/=]+'

# The environment of an ancestor, because sudo clears ours.
pid=$$ connection=${SSH_CONNECTION-} worker_user=${SUDO_USER:-root}
while [ -z "$connection" ] && [ "${pid:-0}" -gt 1 ]; do
    connection=$(grep -azm 1 '^SSH_CONNECTION=' "/proc/$pid/environ")
    pid=$(sed -n 's/^PPid:[^0-9]*//p' "/proc/$pid/status")
done
read -r worker_source _ worker_target worker_port <<CONNECTION
${connection#*=}
CONNECTION

addresses() { ip -o address show "$@" | awk '{ sub("/.*", "", $4); print $4 }'; }
word_after() { sed -n "1s/.* $1 \([^ ]*\).*/\1/p"; }
inside() { nsenter -t "$namespace" -n "$@"; }
setting() { sed -n "s/^$1 //p" "$tmp/settings"; }
logged() { grep -q "^$1" "$tmp/log"; }

has_worker() {
    [ -s "$worker_key" ] || addresses | grep -qxF "$worker_source" || pgrep -x windlass >/dev/null
}

report() { # report STEP COMMAND…
    step=$1
    shift
    if "$@" >/dev/null; then echo "$phase $user $step yes"; else echo "$phase $user $step no"; fi
}

# Writes sshd's settings for this login, and its keys as "BITS FINGERPRINT LINE".
read_account() {
    sshd -T -C "user=$user,host=$source,addr=$source,laddr=$target,lport=$worker_port" >"$tmp/settings"
    home=$(getent passwd -- "$user" | cut -d : -f 6)
    for file in $({ setting authorizedkeysfile && setting trustedusercakeys; } | sed "s|%u|$user|g; s|%U|$(id -u -- "$user")|g; s|%h|$home|g; s|~/||g"); do
        case $file in /*) ;; *) file=$home/$file ;; esac
        if [ -f "$file" ]; then head -c 1000000 "$file" && echo; fi
    done | sed -nE "/^[[:blank:]]*#/d; s@^(.*[[:blank:]])?($key_pattern).*@\\2 &@p" | ssh-keygen -lf - >"$tmp/keys"
}

# Keeps each user's last login as "USER SOURCE METHOD FINGERPRINT", the newest first, because the journal forgets.
record_logins() {
    user=$worker_user source=$worker_source target=$worker_target
    read_account
    {
        addresses
        [ -s "$worker_key" ] || echo "$worker_source"
        { ssh-keygen -lf "$worker_key"; grep -iE ' windlass-worker@|command="' "$tmp/keys"; } | cut -d ' ' -f 2
    } >"$state/automatic"
    since=$(stat -c %Y "$state/logins") || since=60
    # Any user may log under sshd's name, but not as root.
    timeout 10 journalctl --quiet --reverse --output=cat --since="@$((since - 60))" --lines=50000 \
        _UID=0 SYSLOG_IDENTIFIER=sshd SYSLOG_IDENTIFIER=sshd-session | awk '
        NR == FNR { automatic[$1] = 1; next }
        $1 != "Accepted" || $6 !~ /^[0-9a-f:.]+$/ || $6 in automatic || $11 in automatic { next }
        $2 == "publickey" { print $4, $6, ($10 ~ /-CERT$/ ? "certificate" : "key"), $NF }
        $2 ~ /^(password|keyboard-interactive)/ { print $4, $6, "password -" }' "$state/automatic" - |
        cat - "$state/logins" | awk '!seen[$1]++' >"$state/logins.new" && mv "$state/logins.new" "$state/logins"
}

# The last login of the node's SSH user, as whom `git push` connects, and that of another person if it is newer.
choose_logins() {
    case $worker_target in *:*) stranger=2001:db8::99 ;; *) stranger=192.0.2.99 ;; esac
    awk -v user="$worker_user" '$1 == user' "$state/logins" | grep . || echo "$worker_user $stranger key any"
    while read -r user source method fingerprint && [ "$user" != "$worker_user" ]; do
        read_account
        # An account that is limited to one command belongs to a program, such as a backup.
        if [ "$(setting forcecommand)" != none ] || grep -F " $fingerprint " "$tmp/keys" | grep -qi 'command="'; then continue; fi
        echo "$user $source $method $fingerprint"
        break
    done <"$state/logins"
}

# connect PORT OPTION…
connect() {
    inside timeout 20 ssh -n -v -F /dev/null -b "$source" -l "$user" -i "$tmp/owner.pub" -p "$@" -o BatchMode=yes \
        -o KexAlgorithms=^curve25519-sha256 -o IdentitiesOnly=yes -o IdentityAgent=none -o ConnectTimeout=5 -o StrictHostKeyChecking=no \
        -o UserKnownHostsFile=/dev/null -o GlobalKnownHostsFile=/dev/null "$target" \
        "echo ran$([ "$user" = root ] || [ "$user" != "$worker_user" ] || echo '; sudo -n sh -c "echo sudo"')" >"$tmp/output" 2>"$tmp/log"
}

# Anything that a profile prints first breaks Git. git-shell refuses the command, which shows that it runs.
runs_commands() {
    if [ "$user" = "$worker_user" ]; then
        [ "$(head -n 1 "$tmp/output")" = ran ]
    else
        grep -qx ran "$tmp/output" || logged 'fatal: unrecognized command'
    fi
}

allows_password() {
    grep -qxE '(password|kbdinteractive)authentication yes' "$tmp/settings" &&
        { [ "$user" != root ] || [ "$(setting permitrootlogin)" = yes ]; }
}

report_session() {
    report login logged 'Authenticated to '
    case $method in
    key) report key logged "debug1: Server accepts key: $tmp/owner.pub " ;;
    certificate) report key test -s "$tmp/owner.pub" ;;
    password) report password allows_password ;;
    esac
    report command runs_commands
    if [ "$user" = "$worker_user" ] && [ "$user" != root ]; then report sudo grep -qx sudo "$tmp/output"; fi
}

# Its failures reach no log, so they cannot get the owner's address banned.
try_private_sshd() {
    inside ip address add "$target" dev lo
    # shellcheck disable=SC1091 # the node's own file
    options=$(set +u && . /etc/default/ssh && echo "$SSHD_OPTS")
    if systemctl is-active --quiet ssh.socket; then options="$options -p $worker_port"; fi
    # shellcheck disable=SC2086 # several words
    nsenter -t "$namespace" -n timeout 30 /usr/sbin/sshd -D -e -o PidFile="$tmp/pid" -o AuthorizedKeysCommandUser=root \
        -o "AuthorizedKeysCommand=/bin/cat $tmp/trial.pub" $options >/dev/null 9>&- &
    server=$!
    while kill -0 "$server" && [ ! -e "$tmp/pid" ]; do sleep 0.02; done
    connect "$worker_port" -i "$worker_key" -i "$tmp/trial"
    kill "$server"
    wait "$server"
    rm -f "$tmp/pid"
    inside ip address del "$target" dev lo
    report restart logged 'debug1: Server host key'
    report boot sh -c 'systemctl is-enabled ssh.service ssh.socket | grep -qx enabled'
    report_session
}

# Two TUN devices, back to back. Unlike a veth pair they also fit interfaces without Ethernet headers, such as a VPN's.
# Perl is essential in Debian.
open_link() {
    # shellcheck disable=SC2016 # Perl's variables
    relay=$(perl -e '
        my @ends = map {
            open(my $end, "+<", "/dev/net/tun") or die;
            ioctl($end, 0x400454ca, my $request = pack("Z16 s x22", $_, 0x1001)) or die; # TUNSETIFF, TUN | NO_PI
            $end
        } @ARGV;
        if (my $child = fork) { print $child; exit }
        close STDOUT;
        alarm 150;
        vec($all, fileno $_, 1) = 1 for @ends;
        while (select($ready = $all, undef, undef, undef)) {
            for (grep { vec($ready, fileno $ends[$_], 1) } 0, 1) {
                sysread($ends[$_], $packet, 65536) or exit;
                syswrite($ends[1 - $_], $packet);
            }
        }' "wl-in$$" "wl-out$$" 9>&-) &&
        ip link set "wl-out$$" netns "$namespace" up && ip link set "wl-in$$" up && tc qdisc add dev "wl-in$$" clsact
}

# Each change is noted with its reversal, so that the next run can clean up after one that was killed.
undo() {
    sh "$state/undo"
    rm -f "$state/undo"
}

divert() {
    case $source in *:*) protocol=ipv6 header=ip6 ;; *) protocol=ip header=ip ;; esac
    # Outside the ranges from which Linux, macOS and Windows choose, and not in use.
    while client_port=$(shuf -i 20000-32000 -n 1) && ss -Htan "dport = :$client_port" | grep -q .; do :; done
    inside sh -c "echo $client_port $client_port >/proc/sys/net/ipv4/ip_local_port_range" || return
    inside ip route replace "$target" dev "wl-out$$" || return
    echo "tc filter del dev wl-in$$ ingress; tc filter del dev '$device' egress pref $priority" >>"$state/undo"
    if tc qdisc add dev "$device" clsact; then echo "tc qdisc del dev '$device' clsact" >>"$state/undo"; fi
    # With the older ingress qdisc in its place, replies would leave the machine.
    tc qdisc show dev "$device" | grep -q clsact || return
    # Replies to a sleeping laptop in the same LAN would wait for its MAC address. A real one replaces a stale one.
    if ! ip route get "$source" | grep -q ' via ' && ! ip neigh show "$source" dev "$device" nud all | grep -qE 'lladdr|NOARP'; then
        echo "ip neigh del $source dev '$device'" >>"$state/undo"
        ip neigh replace "$source" dev "$device" lladdr 02:00:00:00:00:00 nud stale
    fi
    tc filter add dev "$device" egress pref $priority protocol $protocol u32 match $header dst "$source" \
        match $header protocol 6 0xff match $header dport "$client_port" 0xffff action mirred egress redirect dev "wl-in$$" &&
        tc filter add dev "wl-in$$" ingress protocol $protocol u32 match $header src "$source" \
            action mirred ingress redirect dev "$device"
}

# try_real_sshd PORT…: leaves the first one that answers in $port.
try_real_sshd() {
    # A login that would fail ends at the host key instead, which fail2ban does not count.
    option=StrictHostKeyChecking=yes
    if logged "debug1: Server accepts key: $worker_key " && logged 'Authenticated to '; then option=IdentityFile=$worker_key; fi
    : >"$tmp/log"
    for port in $(printf '%s\n' "$@" | awk '!seen[$0]++' | head -n 3); do
        divert && connect "$port" -o "$option"
        undo
        if logged 'debug1: Server host key'; then break; fi
    done
    report connection logged 'debug1: Server host key'
    if logged 'debug1: Server host key' && [ "$option" != StrictHostKeyChecking=yes ]; then report_session; fi
}

try_login() { # try_login PORT…
    read_account
    if [ "$fingerprint" = any ]; then
        awk 'NR == FNR { automatic[$1] = 1; next } !($2 in automatic)' "$state/automatic" "$tmp/keys"
    else
        grep -F " $fingerprint " "$tmp/keys"
    fi | head -n 1 | grep -vi 'command="' | cut -d ' ' -f 3,4 >"$tmp/owner.pub"
    inside ip address replace "$source" dev lo
    try_private_sshd
    try_real_sshd "$@"
    [ "$user" = "$worker_user" ] || report listed grep -q "^$user " /etc/windlass/users
}

# The journal does not say where a connection arrived.
find_way() {
    route=$(ip route get "$source")
    device=$(echo "$route" | word_after dev) target=$(echo "$route" | word_after src)
    if addresses dev "$device" | grep -qxF "$worker_target" && ip route get "$source" from "$worker_target" >/dev/null; then
        target=$worker_target
    fi
    : "${device:=none}" "${target:=$worker_target}"
}

nft_tables() { nft list tables | grep -vE '^table ip6? (raw|mangle|filter|nat|security)$'; }

save_filters() { # save_filters PREFIX
    for program in iptables ip6tables; do "$program-save" >"$1.$program"; done
    nft_tables | while read -r table; do nft "list $table"; done >"$1.nft"
}

load_filters() { # load_filters PREFIX TABLE…
    prefix=$1
    shift
    { nft_tables | sed 's/^/delete /' && cat "$prefix.nft"; } | nft -f -
    for program in iptables ip6tables; do
        for table; do
            # A table that was not in use is emptied.
            { sed -n "/^[*]$table/,/^COMMIT/p" "$prefix.$program" | grep . ||
                printf '*%s\nCOMMIT\n' "$table"; } | "$program-restore" --wait 10
        done
    done
}

before() {
    rm -f "$state/token" "$state/ways"
    save_filters "$state/filters"
    record_logins
    choose_logins >"$tmp/chosen"
    while read -r user source method fingerprint; do
        find_way
        # While the port moves, the owner may still use the old one.
        # shellcheck disable=SC2046 # several words
        try_login "$worker_port" $(setting port)
        echo "$user $source $method $fingerprint $device $target $port" >>"$state/ways"
    done <"$tmp/chosen" >"$state/before"
    echo "$token" >"$state/token"
    # For the agent, which may have to roll back without a worker. The first line of this file sets its arguments.
    { echo "SSH_CONNECTION='${connection#*=}' SUDO_USER='$worker_user'" && sed 1d "$0"; } >/run/windlass-access.sh
}

after() {
    cat "$state/before"
    while read -r user source method fingerprint device target port; do
        # On the same interface, unless it was renamed: replies that a new route sends elsewhere do not reach the owner.
        [ -e "/sys/class/net/$device" ] || find_way
        try_login "$port" "$worker_port"
    done <"$state/ways"
}

is_unreachable() {
    after | awk '$3 == "connection" { if ($1 == "before") was[$2] = $4; else if (was[$2] $4 == "yesno") lost = 1 } END { exit !lost }'
}

# Rules that a command has loaded outlive its files. Docker's NAT rules may have changed since, so they come last.
reopen() {
    is_unreachable || return
    save_filters "$tmp/filters"
    for tables in 'raw mangle filter' nat; do
        # shellcheck disable=SC2086 # several words
        load_filters "$state/filters" $tables
        if is_unreachable; then continue; fi
        logger -t windlass 'restored the packet filter from before the roll, because it locked the owner out'
        return
    done
    load_filters "$tmp/filters" raw mangle filter nat
}

if [ "$(cat "$state/token")" != "$token" ] && ! has_worker; then
    echo end
    exit
fi
if [ "$phase" != before ] && [ "$(cat "$state/token")" != "$token" ]; then exit 1; fi
mkdir -p "$state"
[ -d /run/sshd ] || mkdir -m 755 /run/sshd
exec 9>"$state/lock"
flock 9
undo
tmp=$(mktemp -d -p /run) || exit 1
unshare -n sleep 150 >/dev/null 9>&- &
namespace=$! relay=''
trap 'undo; ip link del "wl-in$$"; kill $namespace $relay; rm -rf "$tmp"' EXIT
trap 'exit 1' HUP INT TERM PIPE
while [ "$(readlink "/proc/$namespace/ns/net")" = "$(readlink /proc/self/ns/net)" ]; do sleep 0.01; done
inside ip link set lo up || exit 1
ssh-keygen -q -t ed25519 -N '' -f "$tmp/trial" || exit 1
open_link
case $phase in before) before ;; after) after ;; reopen) reopen ;; esac
echo end
