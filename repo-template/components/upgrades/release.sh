# shellcheck shell=bash disable=SC2154 # part of windlass-upgrade
# The upgrade to Debian's next release. It can be repeated after a failure at any step.

unfinished=$state/release-unfinished

# shellcheck disable=SC1091
codename() { (. /etc/os-release && echo "${VERSION_CODENAME:-}"); }

# An ordinary upgrade would install half of a release, unattended. The version of base-files begins with the release's.
refuse_other_release() {
    local versions
    [ ! -e "$unfinished" ] || die "a release upgrade is unfinished: repeat it with --node"
    versions=$(apt-cache policy base-files | sed -nE 's/^ *(Installed|Candidate): ([0-9]+).*/\2/p' | uniq | wc -l)
    [ "$versions" -le 1 ] || die "apt's sources offer another release than $(codename): correct them, or run the task release"
}

# GlusterFS 11 computes another checksum for a volume of version 10, so its peers reject it and its brick stays down.
refuse_gluster_pool() {
    [ -z "$(ls -A /var/lib/glusterd/peers 2>/dev/null)" ] ||
        die "nothing was changed, because its GlusterFS peers would reject the upgraded node: see \`windlass help node-upgrades\`"
}

switch_sources() { # FROM TO
    local files
    files=$(find /etc/apt/sources.list* -xtype f \( -name '*.list' -o -name '*.sources' \))
    tar -chPf "$state/sources.tar" --files-from=- <<<"$files"
    save_old_sources "$1" <<<"$files"
    xargs -r -d '\n' sed -i --follow-symlinks -E \
        "/^\\s*(deb|Suites:)/I { :next; s/(\\s)$1(\\s|-|\$)/\\1$2\\2/; t next }" <<<"$files"
}

# Changes nothing but apt's lists and cache. Arguments: further packages.
download_release() {
    local plan lost
    refresh || return
    plan=$(apt-get --simulate full-upgrade "$@") || return
    grep -q '^Inst base-files ' <<<"$plan" || { echo "apt's sources do not offer the new release" && return 1; }
    lost=$(awk '$1 == "Remv" { print $2 }' <<<"$plan" | with_running_service | xargs)
    [ -z "$lost" ] || { echo "the upgrade would remove running services: $lost" && return 1; }
    sort_orders_stay "$plan" || return
    apt_get --download-only full-upgrade "$@"
}

# Outside the cluster, so that the member applies no replicated write to system tables of the old version.
upgrade_mariadb() {
    local socket=/run/mysqld/upgrade.sock server status=0
    install -d -o mysql /run/mysqld
    mariadbd --user=mysql --wsrep-on=OFF --skip-networking --event-scheduler=DISABLED --skip-slave-start --socket="$socket" &
    server=$!
    until mariadb-admin --socket="$socket" ping >/dev/null 2>&1; do
        kill -0 "$server" 2>/dev/null || die "the new MariaDB does not start"
        sleep 1
    done
    mariadb-upgrade --socket="$socket" --skip-write-binlog --silent || status=$?
    kill "$server"
    wait "$server"
    [ "$status" = 0 ] || die "mariadb-upgrade failed"
}

upgrade_release() { # FROM TO
    local further=()
    # Debian 13 has Docker's client in a package of its own.
    [ "$(dpkg-query --show --showformat='${db:Status-Want}' docker.io 2>/dev/null)" != install ] || further=(docker-cli)
    if [ -e "$unfinished" ]; then
        refresh
    else
        [ "$(codename)" != "$2" ] || { echo "it runs $2 already" && return; }
        [ "$(codename)" = "$1" ] || die "the node runs $(codename), not $1"
        [ -z "$(apt-mark showhold)" ] || die "packages are on hold: $(apt-mark showhold | xargs)"
        refuse_gluster_pool
        refuse_losing_data
        switch_sources "$1" "$2"
        if ! download_release "${further[@]}"; then
            tar -xPf "$state/sources.tar"
            apt_get update >/dev/null || true
            exit 1
        fi
        touch "$unfinished"
    fi
    finish_interrupted
    stop_services
    apt_get full-upgrade "${further[@]}"
    if grep -qsx mariadb.service "$state/stopped"; then upgrade_mariadb; fi
    keep_postgresql_updated "$1"
    apt-get clean || true
    rm "$unfinished"
    request_reboot "upgraded to $(codename)"
}
