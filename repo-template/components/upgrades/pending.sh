# shellcheck shell=bash disable=SC2154 # part of windlass-upgrade
# Which updates are pending, and whether the node needs a reboot.

reboot_stamp=/run/windlass-upgrade-reboot-since

# What apt-get would install with these arguments, as lines of "PACKAGE VERSION [security]".
planned() {
    apt-get --simulate "$@" | awk '$1 == "Inst" {
        package = $2
        sub(/^[^(]*\(/, "")
        sub(/\).*/, "")
        print package, $1 (tolower($0) ~ /-security/ ? " security" : "")
    }'
}

# Also those that an upgrade keeps back. Health checks call it every minute, so apt runs only after a change.
pending_updates() (
    flock 9
    inputs=$(find /var/lib/dpkg/status /var/lib/apt/lists /etc/apt -type f -printf '%p %s %C@\n' | sha256sum)
    if [ "$inputs" != "$(cat "$state/pending.inputs" 2>/dev/null)" ]; then
        planned --ignore-hold full-upgrade >"$state/pending" || exit
        echo "$inputs" >"$state/pending.inputs"
    fi
    cat "$state/pending"
) 9>"$state/lock"

security_updates() { pending_updates | awk '$3 == "security" { print $1 }'; }

# Prints nothing if no reboot is needed. Debian writes /run/reboot-required for a kernel only with unattended-upgrades.
reboot_reason() {
    local booted replaced
    booted=$(awk '$1 == "btime" { print $2 }' /proc/stat)
    if [ -n "$(find /boot -maxdepth 1 -type f -name 'vmlinu[xz]-*' -newerct "@$booted" 2>/dev/null)" ]; then
        echo "a new kernel"
    elif [ -e /run/reboot-required ]; then
        grep -s -m 1 . /run/reboot-required.pkgs || echo /run/reboot-required
    else
        replaced=$(grep -hsE -m 1 ' r-xp .* /(usr/)?(lib|s?bin)[^ ]* \(deleted\)$' /proc/[0-9]*/maps || true)
        sed -nE '1s,.*/([^ ]*) .*,a new \1,p' <<<"$replaced"
    fi
}

report_security_updates() {
    local packages
    [ -n "$(find /var/lib/apt/lists -maxdepth 1 -name '*_Packages*')" ] || { echo "not checked yet" && return; }
    packages=$(security_updates)
    [ -n "$packages" ] || { echo 0 && return; }
    awk 'NR <= 5 { names = names (NR > 1 ? ", " : "") $0 } END { print NR ": " names (NR > 5 ? ", ..." : "") }' <<<"$packages"
    return 1
}

report_reboot() {
    local reason
    reason=$(reboot_reason)
    [ -n "$reason" ] || { echo 0 && return; }
    [ -e "$reboot_stamp" ] || touch "$reboot_stamp"
    echo "1: for $reason"
    return 1
}

# is_overdue STAMP PENDING: the stamp is as old as something has been pending.
is_overdue() {
    [ -n "$2" ] || { rm -f "$1" && return 1; }
    [ -e "$1" ] || touch "$1"
    [ $(($(date +%s) - $(stat -c %Y "$1"))) -ge "$overdue_seconds" ]
}

report_overdue() {
    local packages stamp=$state/security-since
    packages=$(security_updates)
    ! is_overdue "$stamp" "$packages" || die "security updates have been pending since $(date -r "$stamp" +%F)"
    # Every health check runs report_reboot too, and reading all processes' maps once is enough.
    stamp=$reboot_stamp
    [ -e "$stamp" ] || return 0
    ! is_overdue "$stamp" "$(reboot_reason)" || die "a reboot has been pending since $(date -r "$stamp" +%F)"
}
