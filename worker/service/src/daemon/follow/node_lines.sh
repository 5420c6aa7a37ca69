#!/bin/sh
# Waits up to ten seconds for more than $1 lines of progress, then prints their number and the new ones as
# "KIND TAB WORDS". The first reading leaves out the steps that began more than $2 seconds ago.
file=/run/windlass-progress
read -r now _ </proc/uptime
count_lines() { count=$(wc -l 2>/dev/null <"$file") || count=0; }
count_lines
if [ "$count" = "$1" ]; then
    # The kernel wakes tail, which ends with its reader.
    timeout 10 tail -F -n "+$((count + 1))" "$file" 2>/dev/null | read -r _ || true
    count_lines
fi
echo "$count"
[ "$count" != "$1" ] && [ "$count" != 0 ] || exit 0
awk -F '\t' -v seen="$1" -v count="$count" -v since="$((${now%.*} - $2))" '
    BEGIN { is_recent = seen > 0; if (count < seen) seen = 0 }
    NR > count { exit }
    $1 == "@" && $2 >= since { is_recent = 1 }
    NR > seen && is_recent && NF { print ($1 == "@" ? $3 FS $4 : "line" FS $0) }
' "$file" | tail -n 50
