#!/bin/sh
# Starts fail2ban with the candidate files in the check's own namespaces, and asks for every jail.
set -u
dir=$(mktemp -d)
cp -R /etc/fail2ban "$dir/etc"
mkdir -p "$dir/etc/fail2ban.d"
printf '[Definition]\ndbfile = None\nlogtarget = %s/log\n' "$dir" >"$dir/etc/fail2ban.d/zz-trial.local"
client() { fail2ban-client -c "$dir/etc" -s "$dir/socket" -p "$dir/pid" "$@"; }

problems() {
    windlass-bans load >"$dir/said" 2>&1 || head -n 1 "$dir/said"
    windlass-spared --check >/dev/null 2>&1 || echo 'a pattern of "success" does not compile, or lacks <ADDR>'
    client start >"$dir/said" 2>&1 || grep -q ERROR "$dir/said" || echo 'fail2ban does not start'
    cat "$dir/said" "$dir/log" 2>/dev/null | sed -n 's/.* ERROR  *//p'
    running=$(client status 2>/dev/null | sed -n 's/.*Jail list:[[:space:]]*//p')
    [ -n "$running" ] || return 0
    cut -d ' ' -f 1 /etc/windlass/fail2ban/ports | uniq | while read -r jail; do
        case ", $running," in *", $jail,"*) ;; *) echo "the jail $jail does not start" ;; esac
    done
}

problems >"$dir/problems"
awk '!seen[$0]++ { print "broken: " $0 } END { exit NR > 0 }' "$dir/problems"
