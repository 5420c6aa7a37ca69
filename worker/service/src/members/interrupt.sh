#!/bin/sh
# COMPONENT: ends the command that the component's step is running, as its timeout would.
file=/run/windlass-$1.step
read -r supervisor <"$file" || exit 0
read -r _ name _ _ group _ <"/proc/$supervisor/stat" || exit 0
[ "$name" = '(windlass-limit)' ] || exit 0
echo interrupted >"$file"
kill -s TERM -- "-$group"
