# shellcheck shell=sh
# A node's side of a rolling task: VERB RUN HOLDER [ARGUMENTS], sent through the agent's `run`. Every verb may be repeated.
# The worker puts agent/01-timeouts.sh before it.
# Exit status 75 is a refusal. Otherwise the output is the node's record, as lines of "key value", or "none".
#
# All state is on the nodes, so any worker can resume a run, also after its own machine has rebooted. Each node stores the
# commands of its own turn, so no node can tell a worker what to run on another.
#
# In /var/lib/windlass/rolling:
#   run/          id, task, release; only: the node of --node; holder: who drives it, touched as a heartbeat
#                 phase: idle (no turn here), or waiting, running, rebooting, ran, undraining, done; at last closed
#                 running/, undraining/: the steps of these phases; units, active: the components' units, those that ran
#                 boot, log, result (the task's last line), failure; reported: TASK.failed is about this run
#   TASK.ended    touched when a run ends; the schedule counts from it
#   TASK.failed   why the last run failed, until this node's next good turn
root=${WINDLASS_ROOT:-/var/lib/windlass}
unit=windlass-rolling-task
lease_seconds=45
# A run may start, or go on after an interruption, so much later than planned.
window_seconds=3600
verb=$1 id=$2 holder=$3
shift 3

refuse() { echo "$*" && exit 75; }
get() { head -n 1 "run/$1" 2>/dev/null || true; }
put() { printf '%s\n' "$2" >"run/$1.new" && sync "run/$1.new" && mv -f "run/$1.new" "run/$1" && sync run; }
age() { echo $(($(date +%s) - $(stat -c %Y "$1" 2>/dev/null || echo 0))); }
is_open() { [ -e run/phase ] && [ "$(get phase)" != closed ]; }
is_driven() { silence=$(age run/holder) && [ "${silence#-}" -lt "$lease_seconds" ]; }
is_same_boot() { [ "$(get boot)" = "$(cat /proc/sys/kernel/random/boot_id)" ]; }
fail() { [ -s run/failure ] || put failure "$1"; }

# The unit's script: FOLDER-OF-STEPS NEXT-PHASE. It needs no connection, so sshd and the network may restart.
# shellcheck disable=SC2016
steps='
next=$2 supervisor=$(cat supervisor.pl)
for step in "$PWD/$1"/*.sh; do
	[ -f "$step" ] || continue
	read -r kind limit label <"${step%.sh}.about"
	printf "== %s\n" "$label" >>log
	before=$(wc -c <log)
	(cd / && exec timeout -k 10 "$limit" perl -e "$supervisor" 5 sh -eu "$step") >>log 2>&1
	status=$?
	line=$(tail -c "+$((before + 1))" log | tr -d "\r" | grep -a . | tail -n 1)
	[ "$kind" != task ] || printf "%s\n" "$line" >result
	case "$kind $status" in
	*" 0" | "task 75") continue ;;
	"task 194") next=rebooting && continue ;;
	*" 124") why="not done within $limit seconds" ;;
	*) why="exit status $status${line:+: $line}" ;;
	esac
	[ -s failure ] || printf "%s: %s\n" "$label" "$why" >failure || exit
	break
done
echo "$next" >phase.new && sync -f . && mv -f phase.new phase && sync . || exit
# The unit stays active until the shutdown, which keeps steps of members away.
[ "$next" != rebooting ] || { systemctl reboot >>log 2>&1 && sleep 600; }
'

launch() { # launch PHASE NEXT-PHASE
	printf %s "$steps" >run/steps.sh
	printf %s "${supervisor:?}" >run/supervisor.pl
	put boot "$(cat /proc/sys/kernel/random/boot_id)"
	put phase "$1"
	systemd-run --quiet --collect --unit="$unit" --working-directory="$PWD/run" --property=UMask=0077 \
		--setenv=HOME=/root --setenv=LC_ALL=C --setenv=DEBIAN_FRONTEND=noninteractive --setenv=NEEDRESTART_SUSPEND=1 \
		--setenv=WINDLASS_CHANGED=/dev/null --setenv=WINDLASS_TASK="$(get task)" sh steps.sh "$1" "$2"
}

settle() { # records what the unit could not: that the node has rebooted, or that the unit was killed
	case $(get phase) in running | rebooting | undraining) ;; *) return 0 ;; esac
	case $(systemctl is-active "$unit") in inactive | failed) ;; *) return 0 ;; esac
	case $(get phase) in
	running) fail 'the task was interrupted' && put phase ran ;;
	undraining) fail 'undrain was interrupted' && put phase 'done' ;;
	rebooting) is_same_boot || put phase ran ;;
	esac
}

is_in_roll() {
	attempt=$root/attempts/$(cat "$root/attempt" 2>/dev/null || true)/phase
	case $(cat "$attempt" 2>/dev/null) in
	activating | activated | rolling-back | stuck) ;;
	staged) [ "$(age "$attempt")" -lt 900 ] ;;
	*) return 1 ;;
	esac
}

open() { # the caller has defined write_files
	[ "$(get id)" != "$id" ] || return 0
	if is_open || systemctl -q is-active "$unit"; then refuse "the rolling task $(get task) is in progress"; fi
	# Such as a restore, which must not lose its database half way.
	for other in /run/windlass-task-*/disruptive; do
		if pid=$(cat "${other%/*}/pid" 2>/dev/null) && kill -0 "$pid" 2>/dev/null; then
			refuse "the task $(cat "$other") is in progress"
		fi
	done
	# Under the agent's lock, either a roll finds this run, or this run finds the roll.
	exec 9>>"$root/lock"
	if ! flock -w 10 9 || is_in_roll; then refuse "a roll is in progress or stuck"; fi
	rm -rf new
	mkdir -p new/running new/undraining
	(cd new && write_files)
	echo "$id" >new/id
	echo "$holder" >new/holder
	sync -f new
	[ ! -e run/log ] || mv -f run/log previous.log
	rm -rf run
	mv new run
}

renew() {
	if [ "$(get holder)" != "$holder" ]; then
		! is_driven || refuse "$(get holder) drives the rolling task $(get task)"
	fi
	if [ "$(get phase)" = waiting ] && [ "$(age run/holder)" -gt "$window_seconds" ]; then
		fail 'the run was interrupted for more than an hour'
	fi
	if [ "$(get holder)" = "$holder" ]; then touch run/holder; else put holder "$holder"; fi
}

start() {
	[ "$(get phase)" = waiting ] || return 0
	if [ "$(readlink "$root/current")" != "releases/$(get release)" ] || is_in_roll; then
		fail 'a roll has changed the node meanwhile'
		return
	fi
	while read -r name; do
		if systemctl -q is-active -- "$name"; then echo "$name"; fi
	done <run/units >run/active
	launch running ran
}

close() { # close HOW-THE-RUN-ENDED
	task=$(get task)
	if [ "$(get phase)" = 'done' ] && [ ! -s run/failure ] && [ ! -e run/reported ]; then rm -f "$task.failed"; fi
	case "$1 $(get phase)" in 'withdrawn '* | 'ended idle') ;; *) touch "$task.ended" ;; esac
	put phase closed
	# They hold the arguments.
	systemctl -q is-active "$unit" || rm -rf run/running run/undraining
}

is_due() { # is_due TASK CALENDAR
	now=$(date +%s) since=$(age "$1.ended")
	[ "$since" -lt "$window_seconds" ] || since=$window_seconds
	# Names of time zones are ambiguous. Outside UTC a second line has the time in UTC.
	next=$(systemd-analyze calendar --base-time="@$((now - since))" -- "$2" |
		sed -nE 's/^ *(Next elapse|\(in UTC\)): (.* UTC)$/\2/p' | tail -n 1)
	[ -n "$next" ] && [ "$(date -d "$next" +%s)" -le "$now" ]
}

mkdir -p "$root/rolling"
cd "$root/rolling" || exit
exec 8>>lock
flock -w 20 8
settle
case $verb in
read) ;;
open) open ;;
due) is_due "$@" || refuse 'not due' ;;
report)
	printf 'failed at %s: %s\n' "$(date -u '+%F %T UTC')" "$2" >"$1.failed"
	! is_open || touch run/reported
	;;
*)
	if is_open && [ "$(get id)" = "$id" ]; then
		renew
		case $verb in
		start) start ;;
		undrain) [ "$(get phase)" != ran ] || launch undraining 'done' ;;
		close) close "$1" ;;
		esac
	fi
	;;
esac
[ -e run/phase ] || { echo none && exit; }
# The phase first: the unit writes it last.
(cd run && grep -asH -m 1 . phase id task only result failure | sed 's/:/ /')
! is_driven || echo 'driven yes'
[ ! -L /run/systemd/units/invocation:windlass.service ] || echo 'worker yes'
echo "boot $(cat /proc/sys/kernel/random/boot_id)"
