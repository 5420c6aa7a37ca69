# shellcheck shell=bash disable=SC2034 # part of windlass-upgrade
# Refreshes apt's package lists.

# apt does not wait for the lock of the lists, which its own timer may hold.
refresh() {
    local printed deadline=$((SECONDS + 300))
    until printed=$(apt_get update --error-on=any); do
        if [[ $printed != *"E: Could not get lock"* ]] || ((SECONDS > deadline)); then
            sleep 15 && apt_get update --error-on=any
            return
        fi
        sleep 2
    done
    echo "$printed"
}

# Of the sources in apt's output on stdin, those that failed, as "URI SUITE".
failed_sources() {
    sed -nE -e 's/^Err:[0-9]+ ([^ ]+) ([^ /]+).*/\1 \2/p' -e "s/^E: (The r|R)epository '([^ ]+) ([^ /]+)[^']*'.*/\2 \3/p" \
        -e 's,^E: Release file for ([^ ]+)/dists/([^ /]+)/.*,\1 \2,p' |
        sed -E 's,//[^/ ]*@,//,' | sort -u
}

# has_essential_sources CODENAME: whether apt's output on stdin shows the release and its security updates as refreshed.
has_essential_sources() {
    local printed failed refreshed release="($1|(old)*stable)"
    printed=$(cat)
    failed=$(failed_sources <<<"$printed")
    # By its suite alone, because apt shows a list of mirrors under two addresses.
    ! grep -qE " $release-security$" <<<"$failed" || return
    refreshed=$(sed -nE 's/^(Hit|Get):[0-9]+ ([^ ]+) ([^ /]+) (In)?Release.*/\2 \3/p' <<<"$printed" |
        sed -E 's,//[^/ ]*@,//,' | grep -vxFf <(echo "$failed"))
    grep -qE " $release$" <<<"$refreshed" && grep -qE " $release-security$" <<<"$refreshed"
}

# One dead source, such as removed backports, must not stop the security updates. Sets $broken_sources.
refresh_essential() {
    local printed
    broken_sources=''
    if ! printed=$(refresh); then
        broken_sources=$(failed_sources <<<"$printed" | paste -sd , | sed 's/,/, /g')
        if [ -z "$broken_sources" ] || ! has_essential_sources "$(codename)" <<<"$printed"; then die "$printed"; fi
    fi
    echo "$printed"
}
