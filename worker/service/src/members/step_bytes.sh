#!/bin/sh
# SECONDS UNIT…: prints how many bytes were read and written by the units' processes, and by those that began in
# the last SECONDS, such as a step and its containers. Other services are left out, and so is sshd, which collects the
# counts of all calls.
test -r /proc/self/io || exit 1
read -r now _ </proc/uptime
since=$(((${now%.*} - $1) * 100))
shift
grep -asH '' /proc/[0-9]*/stat /proc/[0-9]*/cgroup /proc/[0-9]*/io | awk -v since="$since" -v units="$*" '
    BEGIN { split(units, unit, " ") }
    { split($1, path, "[/:]"); pid = path[3] }
    path[4] == "stat" && $2 !~ /^[(]sshd/ { sub(/.*[)] /, ""); if ($20 + 0 >= since + 0) counts[pid] = 1 }
    path[4] == "cgroup" {
        if (/[.]service/ && !/[/]ssh[^/]*[.]service/) delete counts[pid]
        for (each in unit) if (index($0 "/", "/" unit[each] "/") || index($0, "/" unit[each] ".service")) counts[pid] = 1
    }
    path[4] == "io" && (pid in counts) && path[5] ~ /^(wchar|read_bytes|write_bytes)$/ { bytes += $2 }
    END { printf "%.0f\n", bytes }
'
