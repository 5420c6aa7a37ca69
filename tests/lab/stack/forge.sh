# shellcheck shell=bash
# A pull request at the test's forge, which listens on the host's loopback address.

worker_yaml=$(root_of control)/etc/windlass/worker.yaml

releases() { for node in "${NODES[@]}"; do on "$node" 'cat /var/lib/windlass/attempt'; done; }

# move_to_forge FOLDER PORT
move_to_forge() {
    local root access='token_file: /srv/forge/token, ca_file: /srv/forge/ca.pem' url=https://127.0.0.1:$2
    root=$(root_of control)
    git -C "$1/work" pull --quiet "$PWD" main
    git -C "$1/work" push --quiet origin main
    install -D -m 644 -t "$root/srv/forge" "$1/token" "$1/ca.pem"
    on control 'chown windlass /srv/forge/token && chmod 600 /srv/forge/token'
    in_background forge socat "UNIX-LISTEN:$root/srv/forge/socket,fork,unlink-early" \
        "EXEC:nsenter --net=$DIR/host socat - TCP\\:127.0.0.1\\:$2"
    on control "systemd-run --quiet --collect --unit forge socat TCP-LISTEN:$2,bind=127.0.0.1,fork UNIX:/srv/forge/socket"
    # The sandbox of a preview lowers a limit of its own user namespace, and nspawn mounts these files read-only.
    on control 'test -w /proc/sys/user/max_user_namespaces ||
        { mount --bind /proc/sys/user /proc/sys/user && mount -o remount,bind,rw /proc/sys/user; }'
    sed -i.bare '/^clusters:/d; /^ /d' "$worker_yaml"
    cat >>"$worker_yaml" <<END
clusters:
  - name: example
    repository: { url: "$url/ops/cluster.git", $access }
    forge: { kind: gitea, url: "$url", project: ops/cluster, poll: 5s, $access }
END
    on control 'systemctl restart windlass'
    releases >"$OWNER/releases"
}

leave_forge() {
    mv "$worker_yaml.bare" "$worker_yaml"
    on control 'systemctl restart windlass && systemctl stop forge'
}

# propose CLONE: changes an image, a site and a firewall rule.
propose() {
    sed -i 's|wordpress:6|wordpress:7|' "$1/stacks/blog/compose.yaml"
    sed -i 's|wiki.example.org|&, docs.example.org|' "$1/sites/wiki.yaml"
    echo 'vars: { firewall: { open: [587] } }' >>"$1/nodes/vps1.yaml"
}

# preview_is_correct COMMENT: it lists these effects and no others, has no secret, and has changed no node.
preview_is_correct() {
    diff - <(sed -n '/<details>/q; /^...diff$/,$p' "$1" | grep '^[-+~!] ' | tr -s ' ') <<END
~ stack blog 6 → 7
- cert wiki for wiki.example.org
+ site https://docs.example.org/
+ CNAME docs.example.org wiki.site.cluster.example.org
+ port 587/tcp from everywhere, on vps1
+ cert wiki for docs.example.org and wiki.example.org
END
    if grep -qFf <(age -d -i "$OWNER/.config/windlass/age.key" secrets/shop_db.age) "$1"; then fail 'it has a password'; fi
    releases | diff "$OWNER/releases" -
}
