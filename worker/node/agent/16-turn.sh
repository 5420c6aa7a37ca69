
# ---- A turn: drain, activate, extend, confirm -----------------------------------------------------------

verb_drain() {
	guard
	load "$2"
	[ "$1" = undrain ] || { note_units && cat /proc/sys/kernel/random/boot_id >"$at/drained"; } || unwritable
	steps "$1" || {
		tell_log
		end failed "$failed"
	}
	[ "$1" = drain ] || rm -f "$at/drained"
	end ok
}

verb_activate() { # verb_activate TOKEN SECONDS
	guard
	load "$1"
	case $phase in
	staged) ;;
	activated | confirmed)
		printf 'phase\t%s\n' "$phase"
		end ok "already $phase"
		;;
	activating) failed_back "the activation was interrupted" ;;
	*) refuse_phase ;;
	esac
	refuse_beside_another "$token"
	pointed current
	[ "$got" = "$base" ] || end refused "this node runs release $got, but the turn was planned over $base"
	pointed previous
	printf '%s\n' "$got" >"$at/previous"
	connection
	printf '%s\n' "$got" >"$at/came"
	lists || end failed "cannot read the manifest of release $target"
	refuse_foreign
	prepare
	set_deadline "$2" || end failed "cannot arm the rollback timer: systemd-run failed"
	set_phase activating || unwritable
	mark_log
	change_files 2>>"$at/log" || {
		fail 'putting the files in place'
		failed_back "$failed: $(quoted_log | tail -n 1)"
	}
	steps forward || failed_back "$failed"
	note_relinked || failed_back "cannot write to $root"
	# The worker's time to come back begins now, however long the steps took.
	set_deadline "$2" || failed_back "cannot arm the rollback timer"
	set_phase activated || failed_back "cannot write to $root"
	printf 'phase\tactivated\n'
	end ok
}

prepare() { # all that may fail for want of space or rights, before anything has changed
	drop_brought
	true >"$scratch/err"
	{ note_kernel && note_units; } 2>>"$scratch/err" &
	prepare_files 2>>"$scratch/err"
	prepared=$?
	wait $! && [ "$prepared" = 0 ] && to_disk 2>>"$scratch/err" && return 0
	why=$(last_words)
	drop_brought
	end failed "nothing was changed: $why"
}

prepare_files() {
	cp "$scratch/change" "$at/changed" && keep && bind_new && bring "$root/releases/$target/files" "$scratch/plain" || return 1
	bring "$at/bound" "$scratch/zone-files" && reserve
}

reserve() { # the old files once more, in whole blocks, and something for notes
	size=$(($(stat -c %s "$at/keep.tar") + 4096 * copies + 1048576))
	fallocate -l "$size" "$at/reserve" || head -c "$size" /dev/zero >"$at/reserve"
}

change_files() {
	[ ! -s "$at/new-dirs" ] || cat "$at/new-dirs" >>"$root/dirs" || return 1
	[ ! -d "$at/serials" ] || cp -R "$at/serials/." "$root/serials/" || return 1
	sync -f "$root" && replace_files "$scratch/remove" || return 1
	[ ! -s "$scratch/remove" ] || drop_empty_dirs
	release_links && to_disk
}

refuse_phase() {
	get "$at/reason"
	printf 'phase\t%s\n' "$phase"
	end refused "$phase: $got"
}

verb_extend() { # verb_extend TOKEN SECONDS
	guard
	load "$1"
	[ "$phase" = activated ] || [ "$phase" = confirmed ] || refuse_phase
	if [ "$phase" = activated ]; then
		refuse_same_connection
		set_deadline "$2" && true >"$at/met" || end failed "cannot arm the rollback timer"
	fi
	printf 'phase\t%s\n' "$phase"
	end ok
}

rename_release() { # the release says what this turn calls it; what it said before is kept for going back
	own=$root/releases/$target/release.json
	[ -f "$at/release.old" ] || save "$at/release.old" <"$own" || return 1
	save "$own" <"$at/release.json"
}

note_fence() { # it tells which node has the newest release. A turn may confirm the release that is in force already
	get "$root/releases/$target/fence"
	[ "$target" != "$base" ] || [ -f "$at/fence.old" ] || put "$at/fence.old" "$got" || return 1
	get "$at/fence"
	put "$root/releases/$target/fence" "$got"
}

restore_fence() {
	[ -f "$at/fence.old" ] || return 0
	get "$at/fence.old"
	if [ -n "$got" ]; then put "$root/releases/$target/fence" "$got"; else rm -f "$root/releases/$target/fence"; fi
}

verb_confirm() {
	guard
	load "$1"
	case $phase in
	confirmed) ;;
	activated)
		refuse_same_connection
		rm -f "$at/reserve" "$at/cause" "$root/held"
		[ ! -f "$at/release.json" ] || rename_release || unwritable
		note_fence || unwritable
		put "$root/confirmed" "$token" && point previous "$base" && point current "$target" && sync -f "$root" &&
			set_phase confirmed || unwritable
		# A rollback days later must not undo what others have set since.
		{ changed_settings && cp "$scratch/settings" "$at/kernel" || discard "$at/kernel"; } &
		clear_name
		disarm
		tidy "$at/bound" "$at/serials"
		wait
		;;
	*) refuse_phase ;;
	esac
	printf 'phase\tconfirmed\n'
	end ok
}
