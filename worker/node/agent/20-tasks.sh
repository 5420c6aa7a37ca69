
# ---- Tasks: what `windlass run` starts ---------------------------------------------------------------------

task_dir() { # task_dir ID: sets in
	case $1 in '' | *[!a-z0-9]*) end refused "not the id of a task: $1" ;; esac
	in=/run/windlass-task-$1
}

verb_task_put() { # stdin: script, release, limit, argument/NAME, word/NUMBER; where they apply: disruptive, abandoned, raw, verbatim, terminal, record
	task_dir "$1"
	mkdir "$scratch/in"
	try "cannot unpack the task" tar -C "$scratch/in" -xzf - --no-same-owner --no-same-permissions
	pointed current
	[ "$got" = "$(cat "$scratch/in/release")" ] || end refused "it has another release by now; try again"
	if [ -e "$scratch/in/disruptive" ]; then
		get "$root/attempt"
		get "$root/attempts/$got/phase"
		case $got in activating | activated | rolling-back) true ;; *) roll_is_near && { in_rolling_task || ! grep -qsxFf "$root/attempt" "$scratch/in/abandoned"; } ;; esac &&
			end refused "it is in a roll; try again when that has ended"
	fi
	rm -rf "$in"
	try "cannot store the task" mv "$scratch/in" "$in"
	end ok
}

# Values are read from files, so no shell parses them. The dot keeps newlines at their ends.
task_starter='
_in=$1 _supervisor=$2
# The folder is gone if the task was stopped before its start.
echo $$ 2>/dev/null >"$_in/pid" || exit
_limit=$(cat "$_in/limit")
set --
for _file in "$_in"/argument/* "$_in"/word/*; do
	[ -f "$_file" ] || continue
	_value=$(cat "$_file" && echo .)
	case $_file in */word/*) set -- "$@" "${_value%.}" ;; *) export "${_file##*/}=${_value%.}" ;; esac
done
set -- sh -eu "$_in/script" "$@"
# A task without a limit may leave its process group, to finish what must not be interrupted.
[ "$_limit" = 0 ] && _kill=5 || { _kill=10 && set -- perl -e "$_supervisor" 4 "$@"; }
# Also without a limit: `timeout` makes the process group that task-end stops.
[ -e "$_in/terminal" ] || exec timeout -k "$_kill" "$_limit" "$@"
[ "$_limit" = 0 ] || exec timeout --foreground "$_limit" "$@"
exec "$@"'

start_task() { # only the task gets standard error: this shell would add "Terminated" when it is stopped
	(exec sh -c "$task_starter" task "$in" "$supervisor" 2>&4 3>&- 4>&- 8>&-)
	set -- $?
	echo "$1" >"$in/exit"
	[ "$1" != 137 ] || echo 'windlass: the task was killed' >&4
} 4>&2 2>/dev/null

# Unlike `scrub`, it passes each line on at once, and all other bytes as they are.
scrub_stream() { stdbuf -oL sed -f "$scratch/scrub.sed"; }

verb_task() { # verb_task ID
	task_dir "$1"
	# The task gets these signals as any command does. This shell outlives Ctrl-C to note the exit status.
	trap - HUP PIPE
	trap : INT QUIT
	# A task with a terminal is verbatim too, and one with a record never is.
	if [ -e "$in/verbatim" ]; then
		start_task
		return
	fi
	[ ! -e "$in/record" ] || lock_record || return
	known_secrets | awk 'length($0) >= 4 { print length($0), $0 }' | sort -k 1,1nr -k 2 | uniq | cut -d ' ' -f 2- |
		sed 's,[]\\/.*^$[],\\&,g; s,.*,s/&/<secret>/g,' >"$scratch/scrub.sed"
	{ start_task 2>&1 >&3 | scrub_stream >&2 3>&-; } 3>&1 | if [ -e "$in/raw" ]; then cat; else scrub_stream; fi
	[ ! -e "$in/record" ] || record_task
}

lock_record() { # a task never runs beside its timer's run
	at=$root/tasks/$(cat "$in/record")
	mkdir -p "$at" && exec 8>>"$at/lock" || return 1
	flock -n 8 && return 0
	echo "windlass: the task is already running on this node" >&2
	echo 1 >"$in/exit"
	return 1
}

record_task() { # as its timer does; not if it was interrupted
	get "$in/exit"
	[ -n "$got" ] && [ ! -e "$in/stopped" ] || return 0
	put "$at/last" "$(date +%s) $got started by \`windlass run\`"
	case $got in 0 | 75) touch "$at/success" ;; esac
}

verb_task_end() { # verb_task_end ID
	task_dir "$1"
	get "$in/exit"
	if [ -n "$got" ]; then
		printf 'exit\t%s\n' "$got"
	elif [ -f "$in/pid" ]; then
		true >"$in/stopped"
		get "$in/pid"
		stop_task "$got" 2>/dev/null
	fi
	rm -rf "$in"
	end ok
}

stop_task() { # stop_task PID: with its process group, if it has one
	kill -s TERM -- "-$1" || kill -s TERM "$1" || return 0
	give_up=$(($(uptime_seconds) + 6))
	while kill -s 0 -- "-$1" || kill -s 0 "$1"; do
		[ "$(uptime_seconds)" -lt "$give_up" ] || {
			kill -s KILL -- "-$1" "$1"
			return 0
		}
		sleep 0.1
	done
}
