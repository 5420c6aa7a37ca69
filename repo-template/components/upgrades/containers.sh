# shellcheck shell=bash disable=SC2016,SC2034 # part of windlass-upgrade
# A container that restarts comes back without the files that it wrote outside its volumes. While such files are data,
# this node gets only the updates that leave its containers running.

# Prints nothing if Docker may stop. Status 2 means that the verb is unknown.
obstacle_to_restart() {
    local said status=0
    command -v windlass-stacks >/dev/null && systemctl --quiet is-active docker.service || return 0
    said=$(windlass-stacks may-restart 2>&1) || status=$?
    [ "$status" != 2 ] || said='this needs a newer version of stacks: run `windlass component update` first'
    [ "$status" = 0 ] || tail -n 1 <<<"${said:-the containers cannot be searched}"
}

refuse_losing_data() {
    local obstacle
    obstacle=$(obstacle_to_restart)
    [ -z "$obstacle" ] || die "nothing was changed: $obstacle"
}

# The packages of these running units, and those that serve PostgreSQL.
packages_of() { # UNIT...
    local unit package
    for unit; do
        ! systemctl --quiet is-active "$unit" || dpkg-query --search "*/systemd/system/$unit" 2>/dev/null | sed 's/: .*//; s/, /\n/g' || true
    done
    for package in $(dpkg-query --show --showformat='${Package}\n' etcd-server patroni 'postgresql-*' 2>/dev/null || true); do
        ! serves_postgresql "$package" || echo "$package"
    done
}

# Writes apt preferences that keep Docker and the databases as they are, and leaves them out of `stop_first`. Many
# applications exit without their database, but none needs the edge. Unlike `apt-mark hold`, nothing outlasts the run.
spare_containers() { # FILE
    local unit spared=(containerd.service) edge='' sources
    for unit in $stop_first; do
        if [ "$unit" = haproxy.service ]; then edge=$unit; else spared+=("$unit"); fi
    done
    sources=$(packages_of "${spared[@]}" | xargs -r dpkg-query --show --showformat='${source:Package} ')
    {
        dpkg-query --show --showformat='${db:Status-Status} ${source:Package} ${binary:Package} ${Version}\n' |
            awk -v sources=" $sources" '$1 == "installed" && index(sources, " " $2 " ") {
                print "Package: " $3 "\nPin: version " $4 "\nPin-Priority: 1001\n"
            }'
        cat /etc/apt/preferences 2>/dev/null || true
    } >"$1"
    stop_first=$edge may_reboot=false
}
