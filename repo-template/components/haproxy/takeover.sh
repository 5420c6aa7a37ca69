#!/bin/sh
# takeover.sh: what this machine serves on the web, and would serve no more once HAProxy is as the definitions say. On stdin, a line each:
# "listen ADDRESS PORT" for where it listens then, "host NAME" for each host of a site, with "tls" behind it where its certificate is
# there. Changes nothing.
set -u
given=$(cat)
wanted() { printf '%s\n' "$given" | awk -v kind="$1" '$1 == kind { $1 = ""; print substr($0, 2) }'; }

# "port address program pid" of all that listens.
listening() {
    ss -Hltnp | awk '{
        port = $4; sub(/.*:/, "", port)
        address = $4; sub(/:[0-9]*$/, "", address); sub(/%.*/, "", address)
        program = $6; sub(/^users:\(\("/, "", program); sub(/".*/, "", program)
        pid = $6; sub(/.*pid=/, "", pid); sub(/,.*/, "", pid)
        print port, address, program == "" ? "(a program)" : program, pid + 0 }' | sort -u
}

ours() { grep -qs 'haproxy\.service' "/proc/$1/cgroup"; }

all=$(listening)
wanted listen | while read -r address port; do
    printf '%s\n' "$all" | while read -r taken at program pid; do
        if [ "$taken" != "$port" ] || { [ "$program" = haproxy ] && ours "$pid"; }; then continue; fi
        case "$address $at" in
        '* '* | *' 0.0.0.0' | *' *' | *' [::]' | "$at $at" | "$at [$at]")
            echo "blocks: $program has port $port ($at), which HAProxy takes: give it another one, and name that in its site"
            ;;
        esac
    done
done | sort -u

# The files that the running HAProxy was started with.
files=$(for pid in $(pgrep -x haproxy); do
    ours "$pid" || continue
    tr '\0' '\n' <"/proc/$pid/cmdline" | awk 'taken { print; taken = 0 } $0 == "-f" { taken = 1 }'
done | sort -u | while read -r path; do
    if [ -d "$path" ]; then find "$path" -maxdepth 1 -name '*.cfg'; else echo "$path"; fi
done)

# What they say of hosts: "name HOST", "list FILE" for hosts in a file, "open WORDS" for what takes hosts that nobody has named,
# "crt PATH" and "crt-list PATH" for certificates.
read_files() {
    awk '
        function done_with() {
            if (web && fallback != "") print "open", title, "sends other hosts to", fallback
            if (web && kind == "listen" && serves) print "open", title, "takes every host"
            web = serves = 0
            fallback = ""
        }
        function hosts(from,    i, how) { # the values behind a fetch of the host
            how = $from ~ /hdr_(beg|end|reg|sub|dir|len)\(/ ? "open" : "name"
            for (i = from + 1; i <= NF && $i != "}"; i++) {
                if ($i == "-m") how = $(++i) ~ /^(str|dom|found)$/ ? "name" : "open"
                else if ($i == "-f") print "list", $(++i)
                else if ($i == "-u") i++
                else if ($i !~ /^-/) print how, (how == "open" ? title " takes hosts like " : "") $i
            }
            return i
        }
        { sub(/(^|[ \t])#.*/, ""); gsub(/"/, "") }
        /^[a-z]/ { done_with(); kind = $1; title = $1 " " $2 }
        $1 == "bind" && /:(80|443)([ ,]|$)/ { web = 1 }
        $1 == "crt-base" { base = $2 "/" }
        $1 == "default_backend" { fallback = $2 }
        $1 == "server" { serves = 1 }
        { for (i = 1; i < NF; i++) if ($i == "crt" || $i == "crt-list") print $i, ($(i + 1) ~ /^\// ? "" : base) $(i + 1), base }
        $1 == "acl" || /\{ / {
            for (i = 2; i <= NF; i++)
                if (tolower($i) ~ /hdr(_[a-z]+)?\(host|ssl_sni|ssl_fc_sni|^var\([a-z]+\.[a-z_]*host/) i = hosts(i)
        }
        $1 == "use_backend" && tolower($2) ~ /%\[.*(hdr\(host|ssl_sni|ssl_fc_sni|var\([a-z]+\.[a-z_]*host)/ {
            if (match($2, /map(_[a-z]+)*\([^,)]*/)) {
                file = substr($2, RSTART, RLENGTH)
                sub(/.*\(/, "", file)
                print "list", file
            } else print "open", title, "chooses by the name of the host"
        }
        END { done_with() }' "$@" | sort -u
}

certificates() {
    while read -r kind path base; do
        case $kind in
        crt) if [ -d "$path" ]; then find "$path" -type f; else echo "$path"; fi ;;
        crt-list) awk -v base="$base" '!/^#/ && NF { print ($1 ~ /^\// ? "" : base) $1 }' "$path" ;;
        esac
    done | sort -u | while read -r file; do
        openssl x509 -in "$file" -noout -ext subjectAltName 2>/dev/null | grep -oE 'DNS:[^, ]+' | sed 's/^DNS://'
    done
}

if [ -n "$files" ]; then
    # shellcheck disable=SC2086 # paths of configurations have no blanks
    said=$(read_files $files)
    certified=$(printf '%s\n' "$said" | certificates | sort -u)
    {
        wanted host | sed 's/^/wanted /'
        printf '%s\n' "$certified" | sed 's/^/certified /'
        printf '%s\n' "$said" | sed -n 's/^list //p' | while read -r file; do
            awk '!/^#/ && NF { print "name", $1 }' "$file"
        done
        printf '%s\n' "$said"
    } | awk '
        { host = tolower($2); sub(/[\/:].*/, "", host); sub(/\.$/, "", host) }
        $1 == "wanted" { known[host] = 1; tls[host] = $3 }
        $1 == "certified" { certified[host] = 1 }
        $1 == "name" && host ~ /^[a-z0-9-]+(\.[a-z0-9-]+)+$/ && host !~ /^[0-9.]+$/ { named[host] = 1 }
        $1 == "open" { $1 = ""; open = open (open == "" ? "" : ";") $0 }
        END {
            # What no condition names may be asked for by the names of its certificates.
            if (open != "") for (host in certified) if (host !~ /^\*/) named[host] = 1
            for (host in named) {
                above = host; sub(/^[^.]*/, "*", above)
                if (host in known || above in known) continue
                print "ends site " host ": HAProxy serves it here, and no site has this host"
            }
            if (open != "") print "ends hosts without a site:" substr(open, 1, 300) "; from now on they get 404"
            for (host in known) {
                above = host; sub(/^[^.]*/, "*", above)
                if (tls[host] == "" && (host in certified || above in certified)) {
                    print "ends https of " host ": it has a certificate here, and none in the repository or at the worker yet." \
                        " Give it the one that is here (windlass cert import, or certificates/)"
                }
            }
        }' | sort
    printf '%s\n' "$all" | while read -r port address program pid; do
        if [ "$program" != haproxy ] || ! ours "$pid"; then continue; fi
        case $port in 80 | 443) continue ;; esac
        wanted listen | grep -q " $port\$" || echo "ends port $port: HAProxy listens there ($address), and no forward does"
    done
fi

# It proves names through port 80, which HAProxy answers then.
certbot=$(grep -lsE '^authenticator *= *(standalone|webroot|nginx|apache)' /etc/letsencrypt/renewal/*.conf | sed 's|.*/||; s|[.]conf$||' | paste -sd ' ')
if [ -n "$certbot" ]; then
    echo "ends renewals by certbot: it asks through port 80 for $certbot. Have the worker order them, and switch it off"
fi
for tool in acme.sh dehydrated lego getssl; do
    if grep -qsrwF "$tool" /etc/cron.d /etc/crontab /etc/cron.daily /etc/cron.weekly /var/spool/cron/crontabs; then
        echo "ends renewals by $tool: a crontab runs it. Have the worker order its certificates, and take it out"
    fi
done
exit 0
