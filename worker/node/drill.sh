# shellcheck shell=sh
# A node's side of `windlass drill`: VERB RUN SECONDS LEAD, sent through the agent's `run` with its own text in $script.
#
# The rules are in effect only while the unit windlass-drill runs. systemd limits its time, and removes them however it
# ends. Nothing is on disk, so a reboot ends the isolation too.
#
# In /run/windlass-drill: drill.sh, for the units; complete: the run whose isolation lasted its whole time.
dir=/run/windlass-drill
lease=${WINDLASS_ROOT:-/var/lib/windlass}/rolling
unit=windlass-drill
chain=WINDLASS-DRILL
verb=$1 id=$2 seconds=$3 lead=$4
limit=$((seconds + lead + 10))
filters=iptables
[ ! -e /proc/net/if_inet6 ] || filters='iptables ip6tables'

fail() { echo "$*" && exit 1; }
now() { read -r uptime _ </proc/uptime && echo "${uptime%.*}"; }

# The first and the last hook that a packet passes, whether it is the node's own, a container's or forwarded.
each_hook() { # each_hook FUNCTION
	for filter in $filters; do
		table=raw hook=PREROUTING interface=-i && "$1" || return
		table=mangle hook=POSTROUTING interface=-o && "$1" || return
	done
}
rule() { "$filter" -w 5 -t "$table" "$@"; }
attach() { rule -I "$hook" -j "$chain"; }
is_attached() { rule -C "$hook" -j "$chain"; }

remove() { # never fails, so that one hook does not keep the others closed
	rule -F "$chain" || true
	while rule -D "$hook" -j "$chain"; do :; done
	rule -X "$chain" || true
} 2>/dev/null

is_removed() {
	rules=$(rule -S) || return
	case $rules in *"$chain"*) return 1 ;; esac
}

own_connection() { # sudo removes the variable, but a parent has it
	pid=$$
	while [ "${pid:-0}" -gt 1 ]; do
		if tr '\0' '\n' <"/proc/$pid/environ" | sed -n 's/^SSH_CONNECTION=//p' | grep .; then return; fi
		pid=$(sed -n 's/^PPid:[[:space:]]*//p' "/proc/$pid/status")
	done
} 2>/dev/null

exceptions() {
	echo "$interface lo"
	echo "$interface docker+"
	# The node must keep its addresses and routes: DHCP, multicast listeners and neighbour discovery.
	if [ "$filter" = iptables ]; then
		echo '-p udp --sport 67:68 --dport 67:68'
	else
		echo '-p udp --sport 546:547 --dport 546:547'
		printf -- '-p ipv6-icmp --icmpv6-type %s\n' 130 131 133 134 135 136 143
	fi
	# The one connection over which Ctrl-C ends the drill.
	own_connection | while read -r client client_port _ port; do
		case "$filter $client" in 'iptables '*:* | 'ip6tables '*.* | *%*) continue ;; esac
		echo "-p tcp -s $client --sport $client_port --dport $port"
		echo "-p tcp -d $client --dport $client_port --sport $port"
	done
}

fill() {
	{
		printf '*%s\n:%s - [0:0]\n' "$table" "$chain"
		exceptions | sed "s/.*/-A $chain & -j RETURN/"
		printf -- '-A %s -j DROP\nCOMMIT\n' "$chain"
	} | "$filter-restore" --noflush --wait 5 || return
	# Where the kernel can, it lets the rules expire: someone may save them meanwhile, and load them at the next boot.
	rule -I "$chain" -m time --datestart "$(date -u -d "$((limit + 60)) seconds" +%FT%T)" -j RETURN 2>/dev/null || true
}

holds_lease() { [ "$(cat "$lease/run/id")" = "$id" ] && [ "$(cat "$lease/run/phase")" = idle ]; }

case $verb in
inspect)
	command -v iptables >/dev/null || fail 'it needs the package iptables'
	! systemctl -q is-active "$unit" || fail 'a drill is in progress'
	if [ -n "$(ls /sys/class/iscsi_session 2>/dev/null)" ] || findmnt -no FSTYPE,SOURCE / | grep -qE '^nfs|/dev/[nr]bd'; then
		fail 'it would lose a disk that is attached over the network'
	fi
	cat /proc/sys/kernel/random/boot_id
	;;
hold) # on every node
	mkdir -p "$dir"
	printf %s "${script:?}" >"$dir/new" && mv -f "$dir/new" "$dir/drill.sh"
	systemd-run --quiet --collect --unit="$unit-lease-$id" --setenv=WINDLASS_ROOT="${lease%/*}" \
		sh -eu "$dir/drill.sh" keep-lease "$id" "$seconds" "$lead"
	;;
keep-lease) # renews the lease of rolling-task.sh during the isolation, and returns it if the command is gone after that
	end=$(($(now) + limit))
	exec 8>>"$lease/lock"
	while flock 8 && holds_lease; do
		if [ "$(now)" -lt "$end" ]; then
			touch "$lease/run/holder"
		elif [ -z "$(find "$lease/run/holder" -newermt '40 seconds ago')" ]; then
			echo closed >"$lease/run/phase"
		fi
		flock -u 8
		sleep 5
	done
	;;
prepare) # rehearses the removal, with chains that no packet passes
	each_hook remove
	filled=yes
	each_hook fill || filled=
	each_hook remove
	[ -n "$filled" ] || fail 'iptables refuses the rules'
	each_hook is_removed || fail 'iptables does not remove the rules'
	each_hook fill
	;;
start)
	holds_lease || fail 'its lease has expired'
	systemd-run --quiet --collect --unit="$unit" --property=RuntimeMaxSec="$limit" --property=KillSignal=SIGKILL \
		--property=OOMScoreAdjust=-1000 --property=TimeoutStopSec=10min \
		--property=ExecStopPost="/bin/sh $dir/drill.sh reconnect $id 0 0" \
		sh -eu "$dir/drill.sh" isolate "$id" "$seconds" "$lead"
	;;
isolate)
	armed=$(systemctl show -p MainPID -p RuntimeMaxUSec -p ExecStopPost "$unit")
	[ "$(echo "$armed" | grep -cE "^(MainPID=$$\$|RuntimeMaxUSec=[1-9]|ExecStopPost=.* reconnect )")" = 3 ] ||
		fail 'the timer is not armed'
	# Lets the response to `start` leave through a tunnel.
	sleep "$lead"
	each_hook attach
	end=$(($(now) + seconds))
	echo "isolated for $seconds seconds"
	while [ "$(now)" -le "$end" ]; do
		sleep 1
		each_hook is_attached || fail 'another program has removed the rules'
	done
	echo "$id" >"$dir/complete"
	;;
reconnect)
	until each_hook remove && each_hook is_removed; do sleep 1; done
	echo reconnected
	;;
stop)
	systemctl stop "$unit" 2>/dev/null || true
	each_hook remove
	each_hook is_removed
	;;
state)
	# In this order, because the unit may end in between.
	state=ended
	! systemctl -q is-active "$unit" || state=isolated
	! grep -qsx "$id" "$dir/complete" || state=complete
	echo "$state"
	;;
esac
