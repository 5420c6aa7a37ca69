# shellcheck shell=bash
# The cases of `windlass backup enable`. app.sh runs them.

enable_backups() { : >last && windlass backup enable "$@"; }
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
