
# ---- Members of a system: between rolls -------------------------------------------------------------------

component() { # component NAME: sets at
	case $1 in '' | *[!a-z0-9-]*) end refused "not a component: $1" ;; esac
	name=$1 at=$root/components/$1
}

tell_components() {
	for path in "$root"/components/*/note "$root"/components/*/due-*; do
		[ -f "$path" ] || continue
		name=${path%/*}
		case $path in
		*/note) printf 'note\t%s\t%s\n' "${name##*/}" "$(base64 -w 0 "$path")" ;;
		*) printf 'due\t%s\t%s\n' "${name##*/}" "${path##*/due-}" ;;
		esac
	done
}

lock_component() { # lock_component KIND: only what restarts no member may overlap with other components' calls
	case $1 in
	note) set -- --shared ;;
	bootstrap | join | invite | forget) if grep -qx WINDLASS_PARALLEL=yes "$in/variables"; then set -- --shared; else set --; fi ;;
	*) set -- ;;
	esac
	# Two calls must not both clean up after a killed installation.
	[ ! -e "$root/policy-rc.d.ours" ] || set --
	lock 5 "$@"
	exec 7>>"/run/windlass-$name.writer"
	flock -w 5 7 || end busy "a step of $name is in progress"
}

alone() { # `state` may open the data, so it runs neither twice at once nor beside a job
	exec 8>>"/run/windlass-$name.lock"
	flock -w 10 8 || end busy "a step of $name is in progress"
}

ask() { # ask SCRIPT: sets said, or fails
	limited 2 30 sh -eu "$1" </dev/null >"$scratch/said" 2>"$scratch/err" 7>&- 8>&- 9>&-
	code=$?
	# Most answers are one short line.
	{ IFS= read -r said && ! IFS= read -r more && [ -z "$more" ] && [ ${#said} -lt 4096 ]; } <"$scratch/said" ||
		said=$(tail -c 4096 "$scratch/said" | grep -a . | tail -n 1)
	# The worker compares ids and names, so an answer stays as it is. Any other line is only shown.
	printf '%s\n' "$said" | grep -qaxE '\s*(none|out|in)(\s+(id=\S+|position=[0-9]+|members=\S*))*\s*' ||
		said=$(grep -a . "$scratch/said" | tail -n 1 | scrub 4096)
	[ "$code" != 124 ] || echo "no answer within 30 seconds" >"$scratch/err"
	[ "$code" = 0 ] || [ -s "$scratch/err" ] || echo "exit status $code" >"$scratch/err"
	[ "$code" = 0 ]
}

stopped() { # stopped UNIT…: when each one stopped that ran in this boot and has not failed
	for unit; do
		[ "$(systemctl show -p ActiveState --value -- "$unit")" != inactive ] ||
			systemctl show -p InactiveEnterTimestampMonotonic --value -- "$unit"
	done | grep -vx 0
}

roll_is_near() { # a release was staged lately and has not had its turn; one that was refused stays so for ever
	! in_rolling_task || return 0
	get "$root/attempt"
	path=$root/attempts/$got/phase
	get "$path"
	[ "$got" = staged ] && [ -n "$(find "$path" -mmin -15)" ]
}

verb_state() { # verb_state NAME UNIT…
	component "${1-}"
	shift
	cat >"$scratch/state"
	alone
	if ask "$scratch/state"; then
		printf 'said\t%s\n' "$(printf %s "$said" | base64 -w 0)"
	else
		printf 'silent\t%s\n' "$(last_words | scrub 300 | base64 -w 0)"
	fi
	runs=yes inactive=''
	for activity in $(systemctl is-active -- "$@"); do
		case $activity in active | activating | reloading) ;; inactive) runs='' inactive=yes ;; *) runs='' ;; esac
	done
	[ -z "$runs" ] || printf 'runs\tyes\n'
	! roll_is_near || printf 'roll\tyes\n'
	true >>"/run/windlass-$name.stopped"
	[ -z "$inactive" ] || ! stopped "$@" | grep -qvxFf "/run/windlass-$name.stopped" || printf 'by-hand\tyes\n'
	end ok
}

refuse_other_note() { # refuse_other_note DIGEST
	sum=-
	[ ! -f "$at/note" ] || sum=$(sha256sum <"$at/note")
	[ "${sum%% *}" = "$1" ] || end refused "the membership record of $name has changed since it was read"
}

keep_note() { # from stdin
	mkdir -p "$at" && save "$at/note" && sync "$at" "$root/components" "$root" || unwritable
}

verb_note() { # verb_note NAME DIGEST
	component "$1"
	# A note that broke off must not take the place of a whole one.
	cat >"$scratch/note" && [ "$(tail -n 1 "$scratch/note")" = '}' ] || end failed "the upload was interrupted"
	lock_component note
	refuse_other_note "$2"
	keep_note <"$scratch/note"
	end ok
}

of_job() { # of_job KEY: its values, a line each
	while IFS=$tab read -r job_key job_value; do
		[ "$job_key" != "$1" ] || printf '%s\n' "$job_value"
	done <"$in/job"
}

verb_job() { # stdin: job, variables, input, script/; state and said, if it must still say that; note, for afterwards
	in=$scratch/in
	mkdir "$in"
	try "cannot unpack the job" tar -C "$in" -xzf - --no-same-owner --no-same-permissions
	component "$(of_job component)"
	lock_component "$(of_job kind)"
	alone
	get "$root/attempt"
	get "$root/attempts/$got/phase"
	case $got in activating | activated | rolling-back) end refused "a turn is in progress" ;; esac
	! systemctl -q is-active windlass-rolling-task || end refused "a turn is in progress"
	pointed current
	[ "$got" = "$(of_job release)" ] || end refused "this node now runs a different release"
	refuse_other_note "$(of_job note)"
	case $(of_job kind) in apply | once) [ -e "$at/due-$(of_job kind)" ] || end refused "it is done already" ;; esac
	[ "$(of_job kind)" != apply ] || ! roll_is_near || end refused "a roll is in progress"
	[ ! -f "$in/state" ] || { ask "$in/state" && [ "$said" = "$(cat "$in/said")" ]; } ||
		end refused "the state of this member has changed"
	mkdir -p "$at" && true >"$at/log" || unwritable
	if job_steps; then
		[ ! -f "$in/note" ] || keep_note <"$in/note"
		for due in $(of_job clears); do discard "$at/due-$due"; done
	fi
	if [ "$(of_job kind)" = remove ] || { [ -n "$failed" ] && [ -n "$(of_job stops)" ] && ! is_in; }; then
		surely_stop >>"$at/log" 2>&1
	fi
	# shellcheck disable=SC2046 # names of units have no spaces
	stopped $(of_job unit) >"/run/windlass-$name.stopped"
	[ -z "$failed" ] || {
		[ ! -s "$in/input" ] || invitation=$in/input
		tell_log
		end failed "$failed"
	}
	[ ! -f "$scratch/printed" ] || printf 'printed\t%s\n' "$(head -c 65536 "$scratch/printed" | base64 -w 0)"
	end ok
}

is_in() {
	[ -f "$in/state" ] && ask "$in/state" && [ "${said%% *}" = in ]
}

step_starter='
exec 7>&- 8>&- 9>&-
echo $PPID >"$3"
while IFS= read -r own; do export "$own"; done <"$1/variables"
exec sh -eu "$1/script/$2"'

job_steps() {
	trim_progress
	printed=$at/log
	# It names the running command's supervisor. A worker that interrupts the command writes "interrupted" there.
	step_file=/run/windlass-$name.step
	# An invitation may be a secret, and stays off the disk.
	[ "$(of_job kind)" != invite ] || printed=$scratch/printed
	of_job step >"$scratch/steps"
	true >"$scratch/changed"
	while IFS=$tab read -r number limit label; do
		say "$name: $label"
		progress action "$name: $label"
		mark_log
		script=$in/script/$number
		WINDLASS_CHANGED=$scratch/changed WINDLASS_PROGRESS=$progress_file limited 5 "$limit" \
			sh -c "$step_starter" step "$in" "$number" "$step_file" <"$in/input" >>"$printed" 2>>"$at/log"
		code=$?
		get "$step_file"
		true >"$step_file"
		[ "$code" = 0 ] || [ "$got" != interrupted ] || {
			fail "$label: interrupted for a newer commit, because it made no progress"
			return 1
		}
		case $code in
		0) continue ;;
		75)
			case $(of_job kind) in apply | once) waits=yes ;; esac
			fail "$label: not yet"
			;;
		124) fail "$label: not done within $limit seconds" ;;
		*) fail "$label: exit status $code" ;;
		esac
		return 1
	done <"$scratch/steps"
}

surely_stop() { # a service that waits for others may not heed SIGTERM
	of_job unit | xargs -r timeout 60 systemctl stop -- && return 0
	of_job unit | xargs -r systemctl kill --signal=KILL --
	of_job unit | xargs -r timeout 60 systemctl stop --
}
