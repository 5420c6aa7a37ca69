# shellcheck shell=bash
# From empty machines to running applications: the owner's one push, and the images from their CI.

REGISTRY=${LAN[homelab]}:5000

progress() { printf '%4d s  %s\n' "$SECONDS" "$*"; }

has_formed() {
    contains 3 on "$1" "mariadb -NBe \"SHOW STATUS LIKE 'wsrep_cluster_size'\"" &&
        contains 3 on "$1" 'docker node ls | grep -c Ready' &&
        contains 3 on "$1" 'consul members | grep -c alive' &&
        contains '' on "$1" 'mountpoint /srv/shared && systemctl is-active windlass-db-proxy'
}

# In MB, and with the files that are kept in memory. A shared page counts for each process, so the true figure is lower.
memory_of() {
    on "$1" 'ps -e -o rss=; df --output=used /run /dev/shm' | awk '{ kib += $1 } END { printf "%d\n", kib * 1024 / 1e6 }'
}

# upload_blob REPOSITORY FILE TYPE: prints its descriptor.
upload_blob() {
    local digest location
    digest=sha256:$(sha256sum <"$2" | cut -c 1-64)
    location=$(as_ci "-X POST -w '%header{location}' https://$REGISTRY/v2/$1/blobs/uploads/")
    as_ci "-T - 'https://$REGISTRY$location&digest=$digest'" <"$2"
    echo "{\"mediaType\": \"application/vnd.docker.$3\", \"size\": $(stat -c %s "$2"), \"digest\": \"$digest\"}"
}

as_ci() { on homelab "curl -fsS --config /root/ci --cacert /etc/windlass/registry-trust/ca.crt $1"; }

# push_image REPOSITORY TAR COMMAND TAG...: through the registry's API, because no machine at home runs Docker.
push_image() {
    local type=application/vnd.docker.distribution.manifest.v2+json layer unpacked config tag
    gzip -1 <"$2" >"$OWNER/layer"
    layer=$(upload_blob "$1" "$OWNER/layer" image.rootfs.diff.tar.gzip)
    unpacked=sha256:$(sha256sum <"$2" | cut -c 1-64)
    for tag in "${@:4}"; do
        jq -n "{ architecture: \"$(dpkg --print-architecture)\", os: \"linux\", config: { Cmd: $3, Env: [\"VERSION=$tag\"] },
            rootfs: { type: \"layers\", diff_ids: [\"$unpacked\"] } }" >"$OWNER/image.json"
        config=$(upload_blob "$1" "$OWNER/image.json" container.image.v1+json)
        jq -n "{ schemaVersion: 2, mediaType: \"$type\", config: $config, layers: [$layer] }" |
            as_ci "-T - -H 'Content-Type: $type' https://$REGISTRY/v2/$1/manifests/$tag"
    done
}

push_images() {
    local home wordpress
    home=$(root_of homelab)/root
    echo "user = \"ci:$(age -d -i "$OWNER/.config/windlass/age.key" secrets/registry_ci.age)\"" >"$home/ci"
    cp "$STACK"/../images/shop.{py,sh} "$home"
    on homelab 'cd /root && sh shop.sh'
    wordpress=$(nsenter --net="$DIR/host" env -u no_proxy "$STACK/../images/wordpress.sh")
    push_image shop "$home/shop.tar" '["/usr/bin/python3", "/shop.py"]' 1 2 crash
    push_image wordpress "$wordpress" '["/start"]' 6
}

install_wordpress() {
    contains 'Success!' fetch vps1 blog '/wp-admin/install.php?step=2' --max-time 180 -d weblog_title=Lab -d user_name=owner \
        -d admin_password=correct-horse -d admin_password2=correct-horse -d pw_weak=1 -d admin_email=owner@example.org
}

deploy_platform() {
    local vps
    contains rolled-out push 'Build everything'
    progress 'all nodes run the release'
    for vps in "${VPSS[@]}"; do eventually 1800 has_formed "$vps"; done
    progress 'Consul, Swarm, Galera and GlusterFS are up'
    for vps in "${VPSS[@]}"; do memory_of "$vps" >"$OWNER/memory-before-$vps"; done
}

deploy_applications() {
    local vps
    push_images
    progress 'the images are in the registry'
    for vps in "${VPSS[@]}"; do eventually 900 contains " on $vps" fetch "$vps" shop /; done
    eventually 300 fetch vps1 blog /
    install_wordpress
    eventually 300 works
    eventually 600 healthy
    progress 'everything works'
}

deploy() (
    trap 'on control "journalctl -u windlass -o cat -n 80" >&2' EXIT
    deploy_platform
    deploy_applications
    trap - EXIT
)
