#!/bin/sh
# authorized-keys.sh list: prints each authorized key of each account as "key ACCOUNT FILE LINE FINGERPRINT COMMENT STATE KEY",
# and "other SETTING" for each way to log in that no such file shows. Tabs separate the fields. STATE is `blocked` if
# sshd's list of revoked keys has the key, and otherwise `open`.
# authorized-keys.sh disconnect FINGERPRINT...: ends the sessions of these keys.
# authorized-keys.sh remove USER FINGERPRINT...: deletes these keys from the files that no release manages, and ends
# their sessions. The workers' keys stay, and so does the last other key of USER, as whom Windlass logs in.
set -euf
export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"
tab=$(printf '\t')

settings_of() { sshd -T -C "user=$1,host=windlass,addr=192.0.2.1" </dev/null; }

is_blocked() { # is_blocked LIST KEY
    [ -f "$1" ] && [ -n "$2" ] || return 1
    if [ "$(head -c 6 "$1")" = SSHKRL ]; then
        printf '%s\n' "$2" | ssh-keygen -Q -f "$1" /dev/stdin 2>/dev/null | grep -q 'REVOKED$'
    else
        grep -v '^[[:space:]]*#' "$1" | grep -qF "${2#* }"
    fi
}

keys_in() { # keys_in ACCOUNT FILE REVOKED_LIST
    [ -f "$2" ] || return 0
    grep -anvE '^[[:space:]]*(#|$)' "$2" | while IFS= read -r line; do
        printf '%s\n' "${line#*:}" | ssh-keygen -lf - 2>/dev/null | tr '\t\r' '  ' | while read -r _ fingerprint comment; do
            comment=${comment% (*)}
            key=$(printf '%s\n' "$line" | tr -s '\t ' ' ' | grep -aoE '(ssh|ecdsa|sk)-[a-z0-9@.-]+ AAAA[A-Za-z0-9+/=]+' | sed -n 1p)
            if is_blocked "$3" "$key"; then state=blocked; else state=open; fi
            printf 'key\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n' "$1" "$2" "${line%%:*}" "$fingerprint" "${comment#no comment}" $state "$key"
        done
    done
}

list_keys() {
    getent passwd | while IFS=: read -r user _ uid _ _ home _; do
        own=$(settings_of "$user") || true
        revoked=$(printf '%s\n' "$own" | sed -n 's/^revokedkeys //p')
        # sshd's defaults count again when the component is removed.
        patterns="$(printf '%s\n' "$own" | sed -n 's/^authorizedkeysfile //p') .ssh/authorized_keys .ssh/authorized_keys2"
        for pattern in $patterns; do
            case $pattern in /* | %h*) ;; *) pattern=%h/${pattern#\~/} ;; esac
            printf '%s\n' "$pattern" | sed "s|%u|$user|g; s|%U|$uid|g; s|%h|$home|g"
        done | sort -u | while IFS= read -r pattern; do
            # OpenSSH 10 expands wildcards.
            set +f
            IFS=''
            for file in $pattern; do (IFS=" $tab" && keys_in "$user" "$file" "$revoked"); done
        done
    done
}

# Prints "FILE LINE", the last line of a file first.
lines_to_delete() { # lines_to_delete USER FINGERPRINTS
    list_keys | awk -F '\t' -v OFS='\t' -v user="$1" -v revoked=" $2 " '
        $6 ~ /^windlass-worker@/ { next }
        index(revoked, " " $5 " ") { found[$3 OFS $4] = $3; if ($2 == user) own[$3] = 1; next }
        $2 == user && $7 != "blocked" { has_other = 1 }
        END { for (line in found) if (has_other || !(found[line] in own)) print line }' |
        while IFS=$tab read -r file line; do
            # A roll replaces these files, and would take an edit for drift.
            [ -e "/var/lib/windlass/current/files$file" ] || printf '%s\t%s\n' "$(readlink -f "$file")" "$line"
        done | sort -t "$tab" -u -k 1,1 -k 2,2nr
}

# With the rights of the folder's owner, who could otherwise redirect root's write.
delete_line() { # delete_line FILE LINE
    setpriv --reuid "$(stat -c %u "${1%/*}/")" --regid "$(stat -c %g "$1")" --clear-groups sed -i "$2d" "$1" && sync "$1"
}

# The journal names each login's process and connection. Only if both still belong together is it that session.
end_sessions() { # end_sessions FINGERPRINTS
    journalctl --quiet --boot --output=short-unix --grep='^Accepted publickey ' _UID=0 SYSLOG_IDENTIFIER=sshd SYSLOG_IDENTIFIER=sshd-session |
        awk -v revoked=" $1 " 'index(revoked, " " $14 " ") { gsub(/[^0-9]/, "", $3); print $3, $9, $11 }' |
        while read -r pid address port; do
            [ -d "/proc/$pid" ] || continue
            ss -Htnp dst "[$address]:$port" | grep -F "pid=$pid," | grep -oE 'pid=[0-9]+' | cut -d = -f 2 | xargs -r kill || true
        done
}

[ -d /run/sshd ] || mkdir -m 755 /run/sshd
settings=$(settings_of -)
case $1 in
list)
    list_keys
    printf '%s\n' "$settings" | awk '$1 ~ /^(authorizedkeyscommand|trustedusercakeys)$/ && $2 != "none" ||
        $1 ~ /^(password|kbdinteractive)authentication$/ && $2 == "yes" { print "other\t" $1 }'
    ;;
disconnect)
    shift
    end_sessions "$*"
    ;;
remove)
    user=$2
    shift 2
    # A file that cannot be edited must not block every roll. `list` still shows it.
    lines_to_delete "$user" "$*" | while IFS=$tab read -r file line; do delete_line "$file" "$line" || true; done
    end_sessions "$*"
    ;;
esac
