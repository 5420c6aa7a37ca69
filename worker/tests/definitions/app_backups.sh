# shellcheck shell=bash disable=SC2016
# The cases of `windlass backup enable`, and of the backups that the first data brings. app.sh runs them.

enable_backups() { : >last && windlass backup enable "$@"; }
kit() { windlass backup kit "$1" --age-identity ~/key; }
rebuild() { "${program:?}" -C "$1" rebuild "${@:2}" 2>&1 | tee -a printed last; }
has_no_gap() { ! said 'backup of'; }

backup_on_one_node_and_then_off_site() {
    local before
    add acme/shop:1 --port 80 --database --volume uploads:/uploads
    enable_backups
    said 'The only backup of galera and stack/shop is on the same machine'
    windlass drill --plan
    said 'The only copy and all backups of shop_uploads are on vps1.'
    has nodes/vps1.yaml 'galera, backup-store]   # rented in May'
    enable_backups --offsite /mnt/disk
    said 'unless the off-site path'
    cp cluster/secrets/backup_offsite.age password
    printf '# S3\r\nexport KEY="hunter 1"\r\n' >login
    enable_backups --offsite s3:s3.example.org/b --credentials login
    has_no_gap
    before=$(state)
    enable_backups --offsite s3:s3.example.org/b --credentials login --age-identity ~/key
    said 'enabled already'
    [ "$(state)" = "$before" ]
    enable_backups --credentials - <<<KEY=hunter2
    secret offsite_login KEY=hunter2
    refused 'give --credentials again' enable_backups --offsite b2:other
    cmp password cluster/secrets/backup_offsite.age
}

backup_kit_opens_the_copy_and_is_asked_for_until_written() {
    local password
    add acme/shop:1 --port 80 --volume uploads:/uploads
    enable_backups
    said 'Nothing is kept off-site'
    refused 'no off-site copy yet' kit kit.env
    enable_backups --offsite b2:b --credentials - <<<KEY=hunter
    said 'your age key, and the recovery kit'
    said 'Also keep this Git repository elsewhere'
    said 'windlass backup kit'
    refused 'give --age-identity' windlass backup kit kit.env
    refused 'outside the repository' kit cluster/kit.env
    refused 'choose another name' kit ~/key
    kit kit.env
    kit kit.env
    password=$(age -d -i ~/key cluster/secrets/backup_offsite.age)
    [ "$(stat -c %a kit.env)" = 600 ]
    diff <(grep -v '^#' kit.env) <(printf '%s\n' "RESTIC_REPOSITORY='b2:b'" "RESTIC_PASSWORD='$password'" KEY=hunter)
    if grep -F -- "$password" printed; then false; fi
    enable_backups --offsite b2:b
    if said 'windlass backup kit'; then false; fi
    enable_backups --credentials - <<<KEY=hunter2
    said 'windlass backup kit'
    for change in 'set offsite_login' 'renew backup_offsite'; do
        kit "$change.env"
        windlass secret "${change% *}" "${change#* }" <<<KEY=hunter3
        said 'kit is outdated now'
        commit cluster
        enable_backups
        said 'windlass backup kit'
    done
}

backup_rebuild_explains_what_an_empty_computer_lacks() {
    refused 'give --kit' rebuild new
    refused 'give the password' rebuild new --offsite "$PWD/copy"
    refused 'as in vps1=' rebuild new --public-address 192.0.2.9
    refused 'line 1 is not' rebuild new --kit - <<<hunter
    refused 'give the address' rebuild new --kit - <<<RESTIC_PASSWORD=hunter
    printf '%s\n' "RESTIC_REPOSITORY=$PWD/copy" RESTIC_PASSWORD=hunter >kit.env
    refused 'is not empty' rebuild . --kit kit.env
    # Also without restic.
    refused 'error: cannot r' rebuild new --kit kit.env
    [ ! -e new ]
    refused 'the nodes are vps1' rebuild cluster --public-address vps9=192.0.2.9
}

backup_store_is_apart_from_the_data() {
    add acme/shop:1 --port 80 --volume uploads:/uploads
    node 2
    sed -i 's/^order: .*/order: [vps1, vps2]/' cluster/cluster.yaml
    commit cluster
    enable_backups
    said 'Enabled backups to vps2.'
    has_no_gap
    enable_backups --store vps1
    said 'vps2 remains a store'
    has_no_gap
}

backup_needs_no_copy_of_system_paths() {
    put compose.yaml <<<'services: { web: { image: "nginx:1", ports: ["80:80"], volumes: [/run/app:/a, "/srv/pages:/b:ro"] } }'
    add compose.yaml --name shop
    enable_backups
    has_no_gap
}

backup_completes_a_manual_start() {
    add acme/shop:1 --port 80
    windlass component add backups
    refused 'commit or stash' enable_backups
    commit cluster
    enable_backups
    has secrets/backups.vps1.age AGE
}

backup_refusals_change_and_quote_nothing() {
    refused 'no node vps9' enable_backups --store vps9
    for repository in '' backups s3: https://example.org/b; do refused 'takes a restic repository' enable_backups --offsite "$repository"; done
    for repository in rest:https://me{:hunter/2,@example.org:hunter}@example.org/b rclone::s3,secret_access_key=hunter:b; do
        refused 'omit the password' enable_backups --offsite "$repository"
    done
    for repository in / local:/tmp/b; do refused 'folder of its own' enable_backups --offsite "$repository"; done
    refused 'needs --offsite' enable_backups --credentials - <<<KEY=hunter
    refused 'cannot read' enable_backups --offsite b2:b --credentials KEY=hunter
    refused 'line 2' enable_backups --offsite b2:b --credentials - <<<$'ID=1\nhunter'
    refused 'the secret backup_offsite' enable_backups --offsite b2:b --credentials - <<<RESTIC_PASSWORD=hunter
    refused 'the credentials' enable_backups --offsite b2:b --credentials /dev/null
}

# The line that `init` writes, which the tests' own cluster.yaml lacks, as one of an earlier release does.
is_new() {
    "$program" init starter
    grep '^backups:' starter/cluster.yaml >>cluster/cluster.yaml
    commit cluster
}

awaits_backups() { has cluster.yaml with-first-data && [ ! -e cluster/components/backups ]; }

# brings_backups COMMAND...: in that command's one commit.
brings_backups() {
    local before
    awaits_backups
    before=$(git -C cluster rev-parse HEAD)
    : >last
    "$@"
    [ "$(git -C cluster rev-parse HEAD~)" = "$before" ]
    said 'first data brings backups to vps1.'
    said 'is on the same machine'
    has nodes/vps1.yaml backup-store
    has secrets/backups.vps1.age AGE
    has cluster.yaml 'disk_percent: 20'
    if has cluster.yaml with-first-data; then false; fi
}

# disk_percents NUMBER...: as the nodes get them.
disk_percents() {
    rm -rf rendered
    windlass render --out "$PWD/rendered"
    [ "$(find rendered -path '*/backups/node.json' | sort | xargs sed -n 's/.*"disk_percent": \(.*\),/\1/p' | xargs)" = "$*" ]
}

first_data_is_a_database() {
    is_new
    brings_backups add acme/shop:1 --port 80 --database
    enable_backups
    said 'enabled already'
    enable_backups --offsite /mnt/disk
    # A machine that only keeps backups may fill its disk.
    node 2
    sed -i 's/edge, web/backup-store/' cluster/nodes/vps2.yaml
    # So may one without data that the owner picks.
    node 3
    sed -i 's/^order: .*/order: [vps1, vps2, vps3]/' cluster/cluster.yaml
    commit cluster
    enable_backups --store vps3
    disk_percents 20 100 100
}

first_data_leaves_room_for_other_variables() {
    is_new
    sed -i 's/lan/mesh/g' cluster/cluster.yaml cluster/nodes/vps1.yaml
    commit cluster
    add acme/shop:1 --port 80 --volume uploads:/uploads
    echo '  haproxy: { vars: { maxconn: 900 } }' >>cluster/cluster.yaml
    commit cluster
    disk_percents 20
}

first_data_is_a_queue() {
    is_new
    brings_backups add acme/shop:1 --port 80 --redis
}

first_data_comes_with_a_setting() {
    is_new
    add acme/shop:1 --port 80
    brings_backups windlass app set shop --volume uploads:/uploads
}

first_data_comes_with_a_compose_file() {
    is_new
    shop_with 'init: true'
    add shop
    shop_with 'volumes: ["files:/files"]' 'volumes: { files: }'
    brings_backups windlass app sync shop ./shop --yes
}

first_data_brings_no_backups_back_that_were_removed() {
    is_new
    add acme/shop:1 --port 80 --volume uploads:/uploads
    git -C cluster rm -rq components/backup{s,-store} 'secrets/backups.*'
    sed -i 's/, backup-store//' cluster/nodes/vps1.yaml
    sed -i 's/, backups: { vars: { disk_percent: 20 } }//' cluster/cluster.yaml
    commit cluster
    windlass app set shop --database postgres
    [ ! -e cluster/components/backups ]
}

first_data_of_an_earlier_cluster_is_only_offered_backups() {
    add acme/shop:1 --port 80 --volume uploads:/uploads
    said 'There is no backup of stack/shop: run `windlass backup enable`.'
    [ ! -e cluster/components/backups ]
    enable_backups
    disk_percents 20
    # A store from before the limit gets none.
    sed -i 's/{ vars: { disk_percent: 20 } }/{}/' cluster/cluster.yaml
    commit cluster
    enable_backups --offsite /mnt/disk
    disk_percents 100
}

first_data_that_is_defined_manually_raises_an_alert() {
    is_new
    add acme/shop:1 --port 80
    sed -i 's/swarm/swarm, galera/' cluster/nodes/vps1.yaml
    # Nodes with example addresses are left out.
    sed -i 's/192\.0\.2\./100.64.0./' cluster/nodes/vps1.yaml cluster/cluster.yaml
    commit cluster
    # Without a network, the probes end at once.
    bwrap --dev-bind / / --unshare-net "$program" -C cluster status --format json >last || true
    said '"title": "There is no backup of galera."'
    said '"backups": { "missing": [ "galera" ], "warning": "There is no backup of galera: run `windlass backup enable`." }'
}
