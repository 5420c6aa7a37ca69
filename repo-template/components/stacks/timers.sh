#!/bin/sh
# Starts the timers of scheduled jobs, and stops those whose files are gone.
set -eu
units=/etc/systemd/system
for link in "$units"/timers.target.wants/windlass-job-*.timer; do
    if [ -L "$link" ] && [ ! -e "$link" ]; then
        systemctl stop "${link##*/}" || true
        rm "$link"
    fi
done
systemctl daemon-reload
systemctl reset-failed 'windlass-job-*'
for timer in "$units"/windlass-job-*.timer; do
    [ -e "$timer" ] || continue
    systemctl enable --quiet "${timer##*/}"
    systemctl restart "${timer##*/}"
done
