# shellcheck shell=sh
# Starts the timers of tasks that have a unit file, and stops those that have lost it.
units=/etc/systemd/system
for link in "$units"/timers.target.wants/windlass-task-*.timer; do
	if [ -L "$link" ] && [ ! -e "$link" ]; then
		systemctl stop -- "${link##*/}" || true
		systemctl reset-failed -- "$(basename "$link" .timer).*" || true
		rm -f "$link"
	fi
done
systemctl daemon-reload
for file in "$units"/windlass-task-*.timer; do
	[ -e "$file" ] || continue
	timer=${file##*/}
	id=$(basename "${timer#windlass-task-}" .timer)
	if [ ! -L "$units/timers.target.wants/$timer" ]; then
		mkdir -p "/var/lib/windlass/tasks/$id"
		touch "/var/lib/windlass/tasks/$id/installed"
		systemctl enable --quiet -- "$timer"
	fi
	systemctl restart -- "$timer"
done
