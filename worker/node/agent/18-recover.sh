
# ---- After an interruption or a boot --------------------------------------------------------------------

is_unfinished() { # loads the latest turn: whether it must go back, and in $why the reason
	get "$root/attempt"
	[ -n "$got" ] && [ -f "$root/attempts/$got/phase" ] || end ok "there is nothing to do"
	load "$got"
	get "$at/armed"
	case $phase in
	activated)
		systemctl -q is-active "${got:-none}.timer" && end ok "the rollback timer is armed"
		why="the node went down before the release was confirmed"
		;;
	activating) why="the activation was interrupted" ;;
	rolling-back | stuck) why="the rollback was interrupted" ;;
	*) return 1 ;;
	esac
}

verb_recover() {
	lock
	if is_unfinished; then back_or_stuck "$why"; elif [ "$phase" = staged ]; then leave_no_trace; fi
	end ok "$phase"
}

verb_boot_files() { # every service waits for this, so it waits for none
	lock 60
	# An interrupted installation had enabled these, and the boot was planned before their links were taken away.
	[ ! -s "$scratch/new-links" ] || sed -n "s,^[^$tab]*\.wants/\([^$tab]*\).*,\1,p" "$scratch/new-links" |
		xargs -r -d '\n' systemctl --no-block stop --
	is_unfinished || end ok "$phase"
	begin_going_back "$why" && put_back 2>>"$at/log" || end failed "cannot put the files back; windlass-recover.service tries again"
	! grep -q /systemd/ "$scratch/change" || systemctl daemon-reload
	end ok "$phase"
}

verb_boot_steps() {
	# A step cannot reload a service that is still starting.
	timeout 120 systemctl is-system-running --wait >/dev/null
	# What a service needs may come late: an address, another machine. But a member gets no job until this ends.
	give_up=$(($(uptime_seconds) + 300))
	for pause in ${WINDLASS_BOOT_PAUSES:-5 10 20 40 80} ''; do
		lock
		is_unfinished || break
		will_retry=$pause
		if [ -z "$pause" ]; then back_or_stuck "$why"; else go_back "$why"; fi && break
		[ "$phase" != stuck ] || end failed "$(cat "$at/reason")"
		say "trying again in $pause seconds"
		exec 9>&-
		sleep "$pause"
	done
	# A worker may have come since the boot, and taken the node out of service for its turn.
	[ "$phase" != staged ] || grep -qsxFf /proc/sys/kernel/random/boot_id "$at/drained" || leave_no_trace
	end ok "$phase"
}
