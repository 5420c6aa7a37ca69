#!/bin/sh
# Prints the directory of MariaDB's data. Fails where that is not certain: a node that is taken for empty is overwritten.
set -eu
default=/var/lib/mysql
unknown() { echo "the data directory of MariaDB is not known: $*" >&2; exit 1; }
unit() { systemctl show --property="$1" --value mariadb; }
same() { [ "$(realpath -m "$1")" = "$(realpath -m "$2")" ]; }

# last PATTERN: of the options on stdin, the value of the last with such a name.
last() { sed -nE "s/^--(loose[-_])?($1)=//Ip" | tail -n 1; }
# MariaDB takes abbreviations.
datadir='data(d(ir?)?)?'

# The server does not read root's own option file.
options() { HOME=/nonexistent my_print_defaults "$@" --mysqld || unknown "my_print_defaults fails"; }

# What the unit may add to the command line, a word on each line.
arguments() {
    {
        unit ExecStart
        unit Environment
        unit EnvironmentFiles | while read -r file _; do grep -sv '^[[:space:]]*[#;]' "$file"; done
        systemctl show-environment
    } | sed 's/MYSQLD_OPTS=\$\{0,1\}/ /g' | tr -s " \t\"'" '\n' |
        awk '$0 == "--datadir" || $0 == "-h" { getline; $0 = "--datadir=" $0 } { sub(/^-h/, "--datadir="); print }'
}

# Whether it runs in the default directory, and no option could name another. Every health check comes here.
is_plain() {
    pid=$({ printf '%s\n' "$configured" && systemctl show-environment &&
        systemctl show --property=MainPID,ExecStart,Environment,EnvironmentFiles mariadb; } | awk -v usual="--datadir=$default" '
        function judge(text) {
            if (text != usual && tolower(text) ~ /--(loose[-_])?(wsrep[-_])?data|defaults|(^|[^a-z])-h/) is_odd = 1
        }
        { judge($0) }
        sub(/^EnvironmentFiles=/, "") && NF { while ((getline line <$1) > 0) judge(line) }
        sub(/^MainPID=/, "") { pid = $0 }
        END { if (!is_odd) print pid }')
    # shellcheck disable=SC3013 # dash has `-ef`
    [ "/proc/${pid:-0}/cwd" -ef "$default" ]
}

command -v my_print_defaults >/dev/null || { echo "$default"; exit; }
configured=$(options)
if is_plain; then echo "$default" && exit; fi
data=$(printf '%s\n' "$configured" | last "$datadir")
data=${data:-$default}
case $data in /*) ;; *) unknown "write datadir = $data as an absolute path" ;; esac
[ "$data" = "$default" ] || [ -d "$data" ] || unknown "$data does not exist; is its disk mounted?"

saved=$(printf '%s\n' "$configured" | last 'wsrep[-_]data[-_]home[-_]dir')
same "${saved:-$data}" "$data" || unknown "wsrep_data_home_dir is $saved, datadir is $data; remove wsrep_data_home_dir"

# The unit recovers the position after a crash without these arguments, so they must not lead elsewhere.
added=$(arguments || true)
# shellcheck disable=SC2046 # a word each
passed=$(options $(printf '%s\n' "$added" | grep -E '^--(no-defaults|defaults-)' || true))
passed=$(printf '%s\n' "$passed" "$added" | last "$datadir")
same "${passed:-$default}" "$data" ||
    unknown "the unit mariadb starts it in ${passed:-$default}, its option files name $data; set datadir in /etc/mysql/mariadb.conf.d only"

if [ "$(unit ActiveState)" = active ] && running=$(readlink "/proc/$(unit MainPID)/cwd"); then
    same "$running" "$data" || unknown "it runs in $running, its option files name $data"
fi
echo "$data"
