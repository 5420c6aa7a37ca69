
# ---- Who may act --------------------------------------------------------------------------------------

lock() { # lock [SECONDS [--shared]]: one call at a time, unless all share; children are not given the lock
	if ! true 2>/dev/null >>"$root/lock"; then
		refusal=$({ mkdir -p "$root" && true >>"$root/lock"; } 2>&1) || end failed "cannot write to $root: $refusal"
	fi
	exec 9>>"$root/lock"
	flock ${1:+-w "$1"} ${2:+"$2"} 9 || end busy "another call has been running on this node for ${1-} seconds"
	true >"$in_use"
	restore_policy
}

in_rolling_task() { # sets $got to its name. One that nobody has driven for 15 minutes keeps no roll out
	get "$root/rolling/run/phase"
	case $got in '' | closed) return 1 ;; esac
	get "$root/rolling/run/task"
	[ -n "$(find "$root/rolling/run/holder" -mmin -15)" ] || systemctl -q is-active windlass-rolling-task
}

guard() { # the lock, the cluster and the fence, in this order, before anything else
	case $fence in '' | *[!0-9]*) end refused "a fence is needed" ;; esac
	lock "${WINDLASS_LOCK_WAIT:-60}"
	get "$root/cluster"
	of=$got
	case $of in
	'' | "$cluster" | "$was") ;;
	*) end refused "this node belongs to cluster $of, not to $cluster; \`windlass explain WL409\` explains how to move a machine" ;;
	esac
	highest=0 by=''
	[ ! -f "$root/fence" ] || IFS=$tab read -r highest by <"$root/fence"
	[ "$fence" -ge "$highest" ] || end fenced "fence $fence is behind $highest, held by $by"
	if [ "$fence" -gt "$highest" ]; then
		# Only a new roll is kept out: one that has begun must be able to go back.
		[ $((fence / 1000)) = $((highest / 1000)) ] || ! in_rolling_task || end refused "the rolling task $got is in progress"
		put "$root/fence" "$fence$tab$holder" || unwritable
	elif [ "$holder" != "$by" ]; then
		end fenced "fence $fence is held by $by"
	fi
	# Last: who is behind renames nothing.
	[ "$of" = "$cluster" ] || put "$root/cluster" "$cluster" || unwritable
}

load() { # load TOKEN: sets at, phase, base, target
	case $1 in '' | .* | *[!A-Za-z0-9._-]*) end refused "not a token: $1" ;; esac
	token=$1 at=$root/attempts/$1
	[ -f "$at/phase" ] || end refused "there is no attempt $1 on this node"
	get "$at/phase"
	phase=$got
	read_turn "$at/turn"
}

read_turn() {
	while IFS=$tab read -r key value _; do
		case $key in
		base) base=$value ;;
		target) target=$value ;;
		combination) combination=$value ;;
		install | remove | step) return ;;
		esac
	done <"$1"
}

connection() { # the SSH connection that this call came over, also through sudo; empty where it came over none
	pid=$$ got=${SSH_CONNECTION-}
	while [ -z "$got" ] && [ "$pid" -gt 1 ]; do
		got=$(tr '\0' '\n' <"/proc/$pid/environ" | sed -n 's/^SSH_CONNECTION=//p')
		pid=$(sed -n 's/^PPid:[^0-9]*//p' "/proc/$pid/status")
	done
}

refuse_same_connection() { # that one still stands says nothing: a firewall may let it live and refuse every new one
	connection
	came=$got
	get "$at/came"
	[ -z "$came" ] || [ "$came" != "$got" ] ||
		end refused "this is the connection that activated; only a new one shows that the node can be reached"
}

refuse_beside_another() { # one turn at a time
	get "$root/attempt"
	other=$got
	[ -n "$other" ] && [ "$other" != "$1" ] || return 0
	get "$root/attempts/$other/phase"
	case $got in
	activating | activated | rolling-back | stuck) end refused "attempt $other is $got on this node" ;;
	esac
}
