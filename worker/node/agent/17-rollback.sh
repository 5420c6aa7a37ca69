
# ---- Going back -----------------------------------------------------------------------------------------

is_blameless() { # is_blameless REASON: someone stopped the roll, or the worker died. That says nothing against the release
	case $1 in 'cancelled: '*) ;; *) return 1 ;; esac
}

put_reason() { # put_reason FILE REASON: without secrets, and as blameless as it was
	prefix=''
	! is_blameless "$2" || prefix='cancelled: '
	put "$1" "$prefix$(printf %s "${2#"$prefix"}" | scrub)"
}

begin_going_back() { # begin_going_back REASON: sets $cause. The first reason stands, whoever goes on after an interruption
	rm -f "$at/reserve"
	if [ ! -s "$at/cause" ]; then
		cause=$1
		# An older agent began it.
		case $phase in rolling-back | stuck) [ ! -s "$at/reason" ] || cause=$(cat "$at/reason") ;; esac
		put_reason "$at/cause" "$cause" || return 1
	fi
	cause=$(cat "$at/cause") && put "$at/reason" "$cause" && set_phase rolling-back
}

undo() { # files, kernel settings, steps and units; says in $failed what failed first
	mark_log
	if put_back 2>>"$at/log" && note_going; then
		restore_kernel && lasting='' || lasting=$(cut -d : -f 1 "$scratch/settings" | paste -s -d ' ')
		spare
		steps backward
		spared=''
		mark_log
		restore_units >>"$at/log" 2>&1 || fail "units are not as before: $(told_verbs)"
		[ -z "$lasting" ] || fail "only a reboot restores the kernel settings $lasting"
	else
		fail 'putting the files back'
	fi
	# Only on a worker's own node, and not after a reboot: unloads packet filter rules that still lock the owner out.
	[ ! -f /run/windlass-access.sh ] || limited 2 120 sh /run/windlass-access.sh reopen "${at##*/}" >/dev/null </dev/null
	[ -z "$failed" ]
}

go_back() { # go_back REASON: as it was before this turn. Every part of it may be repeated
	failed='' quoted=''
	export WINDLASS_ROLLBACK=1
	begin_going_back "$1" || {
		failed="cannot write to $root"
		return 1
	}
	undo || {
		[ -z "$will_retry" ] || [ "$(uptime_seconds)" -ge "$give_up" ] || return 1
		put "$at/reason" "$cause; rollback failed: $(printf %s "$failed" | scrub)"
		set_phase stuck
		return 1
	}
	[ ! -f "$at/release.old" ] || save "$root/releases/$target/release.json" <"$at/release.old"
	restore_fence
	point current "$base" && get "$at/previous" && point previous "${got:--}" && rm -f "$root/confirmed"
	if ! is_blameless "$cause"; then
		note rolled-back "$target"
		[ -z "$combination" ] || note failed "$combination"
	fi
	sync -f "$root"
	set_phase rolled-back || return 1
	disarm
	[ ! -e "$at/drained" ] || { steps undrain && rm -f "$at/drained"; }
	failed=''
}

note_going() { # what the steps do to links is undone, whenever they were killed
	[ -f "$at/units" ] || return 0
	[ -e "$at/relinked" ] || note_relinked || return 1
	[ -e "$at/links.back" ] || links | save "$at/links.back" || return 1
	[ ! -f "$at/held" ] || [ -f "$root/held" ] || save "$root/held" <"$at/held"
}

note() { # note LIST DIGEST: the newest hundred, the latest last: every `status` tells them all
	{
		grep -vx "$2" "$root/$1" 2>/dev/null
		printf '%s\n' "$2"
	} | tail -n 100 >"$root/$1.new" && mv -f "$root/$1.new" "$root/$1"
}

clear_name() { # what was confirmed after all counts as failed no more
	for list in rolled-back failed; do
		[ -f "$root/$list" ] || continue
		grep -vx -e "$target" -e "${combination:-$target}" "$root/$list" >"$root/$list.new"
		mv -f "$root/$list.new" "$root/$list"
	done
}

put_back() {
	lists || return 1
	drop_brought
	bind_old || return 1
	# shellcheck disable=SC2086 # a list of options
	(umask 022 && tar -C / -xmpf "$at/keep.tar" $whole --transform "$beside") || return 1
	bring "$at/bound" "$scratch/old" || return 1
	sed 's,/[^/]*$,,' "$scratch/change" | sort -u >"$scratch/dirs"
	to_disk
	replace_files "$at/absent" || return 1
	drop_empty_dirs
	to_disk
}

failed_back() { # failed_back WHAT: the end of an activation that did not work
	what=$1 first_quoted=$quoted first_script=$failed_script first_code=$failed_code
	# A step may have any label.
	! is_blameless "$what" || what="failed: $what"
	why=$what
	# For `windlass status` without a worker, which has only what the nodes store.
	explained=$({ [ -z "$quoted" ] || quoted_log; } 2>/dev/null | tail -n 1 | grep -a '^error: .*; cause: ' | without_requests | scrub 900)
	[ -z "$explained" ] || ! grep -qs '^# windlass: finding ' "$failed_script" || why="${what%: exit status *}: ${explained#error: }"
	[ -z "$waits" ] ||
		why="cancelled: waits: $1: $(quoted_log | without_requests | scrub_end 16384 | grep -a . | tail -n 1 | cut -c -300)"
	# `logs` ends here, so that it does not quote the start of the old release.
	timeout 3 journalctl --sync 2>/dev/null
	date +%s.%6N 2>/dev/null >"$at/failed-at"
	if go_back "$why"; then
		quoted=$first_quoted failed_script=$first_script failed_code=$first_code
	else
		what="$what; rollback failed: $failed" waits=''
	fi
	tell_log
	printf 'phase\t%s\n' "$phase"
	end failed "$what"
}

verb_rollback() { # verb_rollback TOKEN REASON
	guard
	load "$1"
	case $phase in
	rolled-back) ;;
	staged)
		retire "$2"
		# It had no turn, or its drain failed: the roll went back all the same.
		is_blameless "$2" || [ -z "$combination" ] || note failed "$combination"
		;;
	confirmed)
		refuse_beside_another "$token"
		get "$root/confirmed"
		[ "$got" = "$token" ] || end refused "attempt $got was confirmed after $token"
		# From now on it is what must be gone on with, also where another was staged since.
		put "$root/attempt" "$token" || unwritable
		back_or_stuck "$2"
		;;
	*) back_or_stuck "$2" ;;
	esac
	printf 'phase\trolled-back\n'
	end ok
}

retire() { # retire REASON: a turn that has changed nothing
	leave_no_trace
	put_reason "$at/reason" "$1" && set_phase rolled-back || {
		make_room
		put_reason "$at/reason" "$1" && set_phase rolled-back
	} || unwritable
	disarm
}

make_room() { # a full disk must not keep a turn that has changed nothing from being over
	rm -rf "$at/keep.tar" "$at/bound"
	pointed previous
	[ "$target" = "$base" ] || [ "$target" = "$got" ] || rm -rf "$root/releases/$target"
}

leave_no_trace() { # of a turn that has changed nothing
	lists
	drop_brought
	export WINDLASS_ROLLBACK=1
	[ ! -e "$at/drained" ] || { steps undrain && rm -f "$at/drained"; }
}

back_or_stuck() {
	go_back "$1" && return 0
	tell_log
	printf 'phase\t%s\n' "$phase"
	end failed "rollback: $failed"
}

verb_deadman() { # verb_deadman TOKEN UNIT: a timer that was replaced by a later one counts no more
	lock
	load "$1"
	read_timer
	case $phase in
	activating | activated)
		[ "$timer" = "$2" ] || end ok "another timer is armed"
		[ "$deadline" -le "$now" ] || ! arm $((deadline - now)) || end ok "the deadline was extended"
		# The release let the worker in: that it did not come again is not the release's fault.
		if [ -e "$at/met" ]; then
			back_or_stuck "cancelled: the worker reconnected, then stopped responding"
		else
			back_or_stuck "the release was not confirmed in time"
		fi
		;;
	rolling-back) back_or_stuck "the rollback was interrupted" ;;
	staged) retire "the release was not confirmed in time" ;;
	esac
	end ok "$phase"
}
