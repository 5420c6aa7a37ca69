#!/bin/sh
# Stops and disables the instances whose file is gone.
set -eu
{
    systemctl list-units --all --plain --no-legend 'windlass-xinetd@*'
    ls /etc/systemd/system/multi-user.target.wants
} | sed -n 's/^windlass-xinetd@\([0-9]*\)\.service.*/\1/p' | sort -u | while read -r port; do
    if [ -e "/etc/windlass/xinetd/$port.conf" ]; then continue; fi
    unit=windlass-xinetd@$port.service
    # `systemctl disable` needs the unit's file, which goes with the component.
    rm -f "/etc/systemd/system/multi-user.target.wants/$unit"
    if systemctl list-units --plain --no-legend "$unit" | grep -q .; then systemctl stop "$unit"; fi
done
