#!/bin/sh
# trial.sh SSH-PORT…: loads the candidate rules for real, in the check's own network namespace, and looks at
# what came of them. `iptables-restore --test` takes an empty file and a chain that nobody declared.
set -u
ports=$*
bad=0

# Without real root the kernel takes only some hundred rules in one transaction, so every 100th rule ends one.
# The file `lines` gets the original number of each line.
lines=$(mktemp)
trap 'rm -f "$lines"' EXIT
in_batches() {
    awk -v lines="$lines" '
        function emit(text) { print text; print NR >lines }
        /^[*]/ { table = $0 }
        { emit($0) }
        /^-A / && ++rules % 100 == 0 { emit("COMMIT"); emit(table) }' "$1"
}

try() {
    command=$1 file=$2
    batches=$(in_batches "$file")
    if ! error=$(printf '%s\n' "$batches" | "$command-restore" --noflush 2>&1); then
        line=$(printf '%s\n' "$error" | sed -n 's/.*line:\{0,1\} \([0-9][0-9]*\).*/\1/p' | head -n 1)
        line=$(sed -n "${line:-1}p" "$lines")
        printf '%s\n' "$error" | sed -n "s|^[^:]*: *|$file:${line:-1}: |p" | head -n 1
        bad=1
        return
    fi
    # As text, because every call of iptables takes its time: an empty file has no such rule either.
    rules=$("$command" -t mangle -S WINDLASS-IN 2>/dev/null)
    for port in $ports; do
        case "$rules
" in
            *"
-A WINDLASS-IN -p tcp -m tcp --dport $port -j ACCEPT
"*) ;;
            *)
                echo "$file:1: the worker's SSH access, port $port, is not accepted"
                bad=1
                ;;
        esac
    done
}

try iptables /etc/windlass/firewall.v4
if [ -e /proc/net/if_inet6 ]; then try ip6tables /etc/windlass/firewall.v6; fi
exit "$bad"
