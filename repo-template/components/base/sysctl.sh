#!/bin/sh
# Loads the kernel settings, and gives those that are no longer listed the value that they had before.
set -eu
file=/etc/sysctl.d/60-windlass.conf
# Lines "name = value". A value is noted before it is changed.
earlier=/var/lib/windlass-sysctl

listed=
if [ -e "$file" ]; then listed=$(sysctl --dry-run --ignore --load "$file" | cut -d ' ' -f 1); fi
touch "$earlier"
{
    while read -r name _ value; do
        if printf '%s\n' "$listed" | grep -qxF "$name"; then
            printf '%s = %s\n' "$name" "$value"
        else
            sysctl --quiet --ignore --write "$name=$value" || echo "$name keeps its value until the next boot" >&2
        fi
    done <"$earlier"
    for name in $listed; do
        # Docker or a tunnel may have come to need forwarding since.
        case $name in *.ip_forward | *.forwarding) continue ;; esac
        grep -qF "$name = " "$earlier" || sysctl --ignore "$name" 2>/dev/null || true
    done
} >"$earlier.new"
sync "$earlier.new"
mv "$earlier.new" "$earlier"
[ -e "$file" ] || exit 0
# sysctl fails for a missing name even after a `-`, and containers' interfaces come and go.
grep '^-' "$file" | sysctl --quiet --ignore --load=- || true
grep -v '^-' "$file" | sysctl --load=-
