
# ---- Steps, and the rollback timer ----------------------------------------------------------------------

mark_log() { # what is logged from here on belongs to what is done next
	[ -s "$at/log" ] && log_mark=$(stat -c %s "$at/log" 2>/dev/null) || log_mark=0
	script=''
}

fail() { # fail WORDS: sets $failed, and $quoted to the bytes of the log since the mark. The first failure stands
	say "failed: $1"
	[ -z "$failed" ] || return 0
	failed=$1 quoted=$log_mark failed_script=$script failed_code=$code
	mark_log
	quoted=$quoted-$log_mark
}

steps() { # steps KIND: runs the turn's commands of this kind in order; says in $failed what failed
	failed='' quoted=''
	while IFS=$tab read -r key kind number limit label; do
		[ "$key" = step ] && [ "$kind" = "$1" ] || continue
		case " $spared" in *" $number "*) continue ;; esac
		say "$kind $number: $label"
		progress action "$label"
		mark_log
		script=$at/script/$kind-$number
		# `timeout` holds the lock as long as the step runs, even if this shell is killed; the step does not.
		WINDLASS_CHANGED=$at/changed WINDLASS_PROGRESS=$progress_file WINDLASS_WAIT=$scratch/wait-$kind-$number \
			limited 5 "$limit" sh -c 'exec 9>&-; exec sh -eu "$1"' step "$script" \
			</dev/null >>"$at/log" 2>&1
		code=$?
		if [ "$code $kind" = '75 forward' ] &&
			{ [ -e "$scratch/wait-$kind-$number" ] || [ "$(head -n 1 "$script")" = '# windlass: once first' ]; }; then
			waits=yes
			fail "$label: not yet"
			return 1
		fi
		case $code in
		0) continue ;;
		124) fail "$label: not done within $limit seconds" ;;
		*) fail "$label: exit status $code" ;;
		esac
		# Going back, each service gets its chance.
		[ "$kind" = backward ] || return 1
	done <"$at/turn"
	[ -z "$failed" ]
}

read_timer() { # sets timer, its unit; now and deadline, in hundredths of a second. That of an older agent has the deadline 0
	get "$at/armed"
	timer=$got
	read_uptime
	get "$at/deadline"
	case $got in "$timer "[1-9]*) deadline=${got#* } ;; *) deadline=0 ;; esac
}

arm() { # arm HUNDREDTHS: a timer of systemd's, so that it outlives us; the new one stands before the old one falls
	read_timer
	unit=windlass-deadman-$token-$now
	systemd-run -q --collect --unit="$unit" --on-active="${1}0ms" --timer-property=AccuracySec=100ms \
		--setenv=WINDLASS_ROOT="$root" sh "$self" deadman "$token" "$unit" 9>&- || return 1
	put "$at/armed" "$unit" && echo "$unit $((now + $1))" >"$at/deadline" || return 1
	[ -z "$timer" ] || systemctl stop "$timer.timer" 2>/dev/null
	return 0
}

# A timer that fires before the deadline arms another one. The file needs no sync, because a reboot rolls back anyway.
set_deadline() { # set_deadline SECONDS
	read_timer
	if [ "$deadline" -gt "$now" ] && [ "$deadline" -le $((now + $1 * 100)) ] && systemctl -q is-active "$timer.timer"; then
		echo "$timer $((now + $1 * 100))" >"$at/deadline"
	else
		arm $(($1 * 100))
	fi
}

disarm() {
	get "$at/armed"
	[ -z "$got" ] || systemctl stop "$got.timer" 2>/dev/null
	rm -f "$at/armed"
}

uptime_seconds() { cut -d . -f 1 /proc/uptime; }
