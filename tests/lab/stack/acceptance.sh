# shellcheck shell=bash
# What must be true of the deployed stack, beyond `works`.

MEMORY_LIMIT_MB=1000
SCREEN_LINES=24
# One round of the health checks and of Icinga.
IDLE_SECONDS=60

the_second_roll_is_empty() { contains unchanged push 'Change nothing'; }

# A quorum queue's log has an entry for each message.
the_turns_went_through_rabbitmq() {
    contains windlass.v1.cluster.example on control 'rabbitmqctl -q list_consumers --vhost windlass queue_name'
    on control 'grep -rqaF windlass.roll.turn.v1 /var/lib/rabbitmq/mnesia'
}

rows_and_files_reach_every_vps() {
    local name=order-$EPOCHSECONDS vps
    fetch vps2 shop "/orders/$name" --data item=tea >/dev/null
    for vps in "${VPSS[@]}"; do
        contains "$name" on "$vps" "mariadb -e 'SET wsrep_sync_wait = 1; SELECT reference FROM shop.orders'"
        contains "$name" on "$vps" "cat /srv/brick/shared/shop/receipts/$name"
    done
}

# The release builds the shop, and takes WordPress from the registry at home.
a_login_and_a_plugin_outlast_a_release() {
    local vps before number image
    log_in vps1
    upload_plugin vps2 vps3
    for vps in "${VPSS[@]}"; do has_login_and_plugin "$vps"; done
    before=$(for vps in "${VPSS[@]}"; do blog_container "$vps"; done)
    number=$(git rev-list --count HEAD)
    image=$REGISTRY/copy$number/wordpress:6
    contains '' copy_wordpress_to "$image"
    sed -i "s|image: .*|image: $image|" stacks/blog/compose.yaml
    set_release "$number"
    git commit --quiet --all --message 'Release both applications'
    timeout 900 git push
    contains rolled-out outcome_of "$(git rev-parse HEAD)"
    for vps in "${VPSS[@]}"; do
        contains "Release $number on $vps" fetch "$vps" shop /
        if blog_container "$vps" | grep -qxF "$before"; then fail "$vps still runs the old WordPress"; fi
        has_login_and_plugin "$vps"
    done
}

status_fits_a_screen() {
    local start printed lines
    # Just after a push, the worker has no current health check, and the command probes the nodes instead.
    eventually 300 contains 'Checked ' windlass status
    start=$(date +%s%3N)
    printed=$(windlass status 2>&1) || fail "$printed"
    lines=$(wc -l <<<"$printed")
    printf '%s\nwindlass status: %d ms, %d lines\n' "$printed" $(($(date +%s%3N) - start)) "$lines"
    ((lines <= SCREEN_LINES))
}

git_takes_a_push_and_sees_the_client() {
    local clone
    clone=$(mktemp -d -p "$OWNER")
    git_outside push --quiet --force "$(git_url vps1)" HEAD:main
    git_outside clone --quiet "$(git_url vps3)" "$clone"
    cmp cluster.yaml "$clone/cluster.yaml"
    contains "for git from $STRANGER" on homelab 'journalctl -u ssh -o cat'
    contains 'Currently banned' on homelab 'fail2ban-client status sshd'
}

http_is_redirected() {
    contains '302 https://blog.example.org/' outside curl -sS -H 'Host: blog.example.org' \
        -w '%{http_code} %{redirect_url}' "http://$(public vps1)/"
}

# Of all TCP ports on which something listens.
only_the_public_ports_are_open() {
    local port open
    open=$(for port in $(on vps1 'ss -Hltn' | awk '{ sub(/.*:/, "", $4); print $4 }' | sort -u); do
        { outside socat -u /dev/null "TCP:$(public vps1):$port,connect-timeout=3" 2>/dev/null && echo "$port"; } &
    done | sort -n | xargs)
    [ "$open" = '22 25 53 80 443 40655' ] || fail "open: $open"
}

backups_can_be_restored() {
    local name list
    run_scheduled backups checksums
    run_scheduled backups logs
    run_scheduled backup-store pull
    run_scheduled backup-store drill
    list=$(windlass run backup-store list)
    for name in galera/vps{1,2,3} volume/{shop_receipts,blog_content} folder/homelab_git; do contains "$name" echo "$list"; done
}

icinga_has_no_problem() { eventually 300 windlass run icinga2 problems; }

# memory_of VPS: in MB, without and with containers, including the files that are kept in memory. A shared page counts for
# each process, so the true figures are lower.
memory_of() {
    on "$1" 'ps -e -o rss=,pidns= --sort pid; df --output=used /run /dev/shm' |
        awk 'NR == 1 { node = $2 } NF == 1 || $2 == node { own += $1 } { all += $1 }
            END { printf "%d %d\n", own * 1024 / 1e6, all * 1024 / 1e6 }'
}

traffic_of() { on "$1" 'cat /sys/class/net/host0/statistics/[rt]x_bytes' | paste -sd +; }

# What the node has written since it was empty. The packages are in the lab's image.
disk_of() { { du -sx -B 1MB "/var/lib/windlass-lab/$LAB/$1" 2>/dev/null || true; } | cut -f 1; }

a_vps_is_small() {
    local vps without with status=0
    local -A bytes
    for vps in "${VPSS[@]}"; do bytes[$vps]=$(($(traffic_of "$vps"))); done
    sleep "$IDLE_SECONDS"
    for vps in "${VPSS[@]}"; do bytes[$vps]=$(($(traffic_of "$vps") - ${bytes[$vps]})); done
    for vps in "${VPSS[@]}"; do
        read -r without with < <(memory_of "$vps")
        ((without <= MEMORY_LIMIT_MB)) || status=1
        echo "$vps: memory $without MB without applications, $with MB with them;" \
            "disk $(disk_of "$vps") MB; idle traffic $((${bytes[$vps]} / IDLE_SECONDS)) B/s, in and out"
    done
    return "$status"
}

# Each check has its own shell, because a condition would switch `set -e` off in it.
accept() {
    local check status=0
    for check in the_second_roll_is_empty the_turns_went_through_rabbitmq rows_and_files_reach_every_vps \
        git_takes_a_push_and_sees_the_client http_is_redirected only_the_public_ports_are_open \
        a_login_and_a_plugin_outlast_a_release backups_can_be_restored a_vps_is_small status_fits_a_screen \
        icinga_has_no_problem healthy; do
        [[ ,${WINDLASS_CASES:-$check}, == *,$check,* ]] || continue
        if "$STACK/desk.sh" "$LAB" ". \"\$STACK/acceptance.sh\"; $check"; then
            progress "ok: $check"
        else
            progress "FAILED: $check"
            status=1
        fi
    done
    return "$status"
}
