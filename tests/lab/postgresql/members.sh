# shellcheck shell=bash
# Changes of members, without Docker or a worker. Writers on the nodes use the proxy in place of the site,
# so `play members primary_killed` works too.
# shellcheck source=tests/lab/postgresql/faults.sh
. "$SCRIPTS/faults.sh"

deploy() { windlass secret make >/dev/null && git add --all && git commit --quiet --allow-empty --message "$1" && windlass roll --yes; }

login() {
    echo "host=198.19.33.1 user=notes password=$(jq -r .notes "$(root_of "$1")/etc/windlass/databases/postgresql/passwords/notes.json")"
}

visit() { on "$1" "psql -qX '$(login "$1")' -c ''"; }

start_writers() {
    start_node_writers proxy-writer notes_note "$(login "$(primary)")"
    tail --pid=$$ -qF -n +1 "$DIR"/nodes/*/root/var/tmp/proxy-writer >"$WRITES" 2>/dev/null &
    writers=$!
}

stop_writers() {
    local log
    kill "$writers"
    for log in "$DIR"/nodes/*/root/var/tmp/proxy-writer; do
        on "$(basename "${log%/root/*}")" 'systemctl --quiet disable --now proxy-writer; cat /var/tmp/proxy-writer; rm /var/tmp/proxy-writer'
    done >"$WRITES"
    progress "the longest pause was $(sort "$WRITES" | awk '$3 == 201 { if (last) printf "%.1f\n", $1 - last; last = $1 }' | sort -n | tail -n 1) s"
}

# etcd_has NODE...
etcd_has() { diff <(printf '%s false\n' "$@") <(on "$1" 'windlass-etcdctl member list' | awk -F ', ' '{ print $3, $6 }' | sort); }

# It has no mesh yet. Debian's own units must not take the ports at boot.
one_node() {
    git config --global user.name You
    git config --global user.email you@example.org
    windlass init --domain example.org --node "root@$(public vps1)" --no-https --accept-host-key
    windlass component add postgresql
    sed -i '/^roles:/s/web/postgresql/' nodes/vps1.yaml
    rm -rf sites
    sed -i 's/min_healthy_time: 10s/min_healthy_time: 1s/' cluster.yaml
    install -D -m 644 /dev/stdin databases/notes.yaml <<<'{ engine: postgresql, password: notes_db }'
    cp nodes/vps1.yaml ../vps1-in-mesh.yaml
    sed -i 's/, wireguard//; s/, mesh: [0-9.]*//' nodes/vps1.yaml
    deploy 'Add PostgreSQL'
    windlass run databases sql notes -- -c "CREATE TABLE notes_note AS SELECT 'old ' || generate_series(1, 100000) AS text"
    lab stop vps1
    lab start vps1
    settled
    on vps1 '! systemctl list-units --no-legend --state=active,activating,failed etcd.service "postgresql@*" patroni.service | grep .'
}

# keeping_data SUBJECT: deploys under load.
keeping_data() {
    deploy "$1"
    settled
    writes_resume "$EPOCHREALTIME" 30
    stop_writers
    no_write_lost
    contains 100000 sql notes "SELECT count(*) FROM notes_note WHERE text LIKE 'old %'"
}

grown() {
    local node
    start_writers
    contains 127.0.0.1 mesh vps1
    cp ../vps1-in-mesh.yaml nodes/vps1.yaml
    git commit --quiet --all --message 'Add a mesh'
    for node in vps2 vps3; do windlass node add "root@$(public $node)" --same-roles --accept-host-key; done
    keeping_data 'Grow to three nodes'
    etcd_has vps1 vps2 vps3
}

secret_renewed() {
    local url with_old='curl -fsSk --http1.1 --tls-max 1.2 --cert /root/node.crt --key /root/node.key'
    on vps2 'cp /etc/windlass/etcd/node.* /root'
    for _ in 1 2; do
        on vps2 "$with_old -o /dev/null https://$(mesh vps1):2379/version"
        start_writers
        windlass secret renew etcd
        keeping_data 'Renew the secret'
    done
    for url in "$(mesh vps1)":{2379/version,2380/version,8008/patroni}; do refused '(35)' "$with_old https://$url"; done
}

# The exit status is 1 while another service is still down.
override() {
    local component
    for component in etcd postgresql; do windlass bootstrap $component "$1" --confirm $component || [ $? = 1 ]; done
}

# The primary becomes a witness, and then leaves together with its successor.
shrunk() {
    local first
    first=$(primary)
    start_writers
    sed -i '/^roles:/s/postgresql/etcd/' "nodes/$first.yaml"
    keeping_data 'Keep a witness'
    etcd_has vps1 vps2 vps3
    start_writers
    sed -Ei '/^roles:/s/(etcd|postgresql), |, (etcd|postgresql)//' "nodes/$first.yaml" "nodes/$(primary).yaml"
    keeping_data 'Shrink to one node'
    etcd_has "$(members)"
}

roll_fails() { ! deploy "$1"; }

rename_refused() {
    local member file
    member=$(members)
    for file in $(git ls-files nodes secrets keys | grep -w "$member"); do git mv "$file" "${file/$member/renamed}"; done
    sed -i "s/\b$member\b/renamed/g" cluster.yaml
    contains "$member cannot be renamed" roll_fails 'Rename the only member'
    git revert --no-edit HEAD
    start_writers
    keeping_data 'Keep the name'
}
