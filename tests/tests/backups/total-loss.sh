# shellcheck shell=bash
# A site with a followed application loses all its machines, and its owner's computer. rebuild.sh has the helpers.
# These are the commands of docs/disaster-recovery.md.

kept=$(realpath ..)
offsite=$kept/offsite
blog_page() { on vps1 'windlass-stacks exec blog web /usr/bin/python3 -c "print(open(\"/page\").read())"' </dev/null | xargs; }
blog_shows() { same "$(blog_page)" "$1"; }
migrations() { sql vps1 'SELECT COUNT(*) FROM shop.migrations'; }

serve_offsite() {
    server=${vps1%.*}.2
    export no_proxy=$server NO_PROXY=$server
    setpriv --pdeathsig KILL "${project:?}/tests/tests/backups/restic-server.py" "$server" "$offsite" owner:hunter &
    trap '[ $? = 0 ] || on vps1 "journalctl -u windlass -n 60 -o cat" </dev/null || true' EXIT
}

# use_empty_computer NAME: it has the age key, the recovery kit and a new SSH key.
use_empty_computer() {
    export HOME=$kept/$1 WINDLASS_IDENTITY=$kept/new-key
    install -D -m 600 "$WINDLASS_AGE_IDENTITY" "$HOME/.config/windlass/age.key"
    cp "$kept/recovery-kit.env" "$HOME"
    unset WINDLASS_{AGE_IDENTITY,CERTIFICATES,SECRETS,STATE} XDG_{CONFIG,STATE}_HOME
    cd "$HOME" || return
}

# sleeper REGISTRY INSTRUCTION: prints a Dockerfile.
sleeper() { printf '%s\n' "FROM $1/shop:1" "$2" 'CMD ["/usr/bin/python3", "-c", "import time; time.sleep(9999)"]'; }

# Its own repository is on vps1 too, so only the stored sources outlast that machine.
define_blog() {
    git init -qb main ../blog
    sleeper "$(registry)" 'COPY page /page' >../blog/Dockerfile
    echo first >../blog/page
    git -C ../blog add . && git -C ../blog commit -qm Begin
    tar -C .. -c blog | on vps1 'tar -xC /srv'
    git fetch -q ../blog
    mkdir -p stacks/blog registries
    echo "{ address: '$(registry)', user: windlass, password: registry, builds: [blog] }" >registries/own.yaml
    cat >stacks/blog/compose.yaml <<YAML
x-source: { repository: "file:///srv/blog" }
x-follow: main
services:
  web:
    build: "tree://$(git rev-parse 'FETCH_HEAD^{tree}')#$(git rev-parse FETCH_HEAD)"
    stop_grace_period: 1s
YAML
}

run_a_site() {
    serve_offsite
    # All secrets are in Git.
    unset WINDLASS_SECRETS
    define stacks db-proxy gluster registry
    sed -i /^secondaries/d zones/*.yaml
    # As `windlass init` writes it.
    sed -i "s|public: ${vps1%.*}.0/24|public: [$vps1/32, ${homelab:?}/32]|" cluster.yaml
    roles vps1 'edge, dns-primary, swarm, gluster, galera, registry'
    roles homelab backup-store
    echo 'vars: { backups: { folders: { registry: /var/lib/docker-registry } } }' >>nodes/vps1.yaml
    define_shop vps1
    sed -i '/^  agent:/d; /^  report:/d' stacks/shop/compose.yaml
    open_shop
    order vps1 a
    windlass status || true
    says 'Nothing is kept off-site'

    define_blog
    windlass component pin
    [ ! -e components/stacks ]
    commit 'Add the blog'
    git remote remove origin
    # Most of a debug build is symbols.
    strip -o "$WINDLASS_WORKER_PROGRAM" "$PROGRAM"
    windlass worker install vps1 --yes --acme-resolver "$vps1:53"
    on vps1 'chown -R windlass /srv/blog'
    keep_a_copy_off_site
    release_on_the_nodes
    a_stale_checkout_catches_up_from_the_store
    a_living_cluster_is_refused
}

keep_a_copy_off_site() {
    echo "RESTIC_REPOSITORY=rest:http://owner:hunter@$server:8000/" >../login
    windlass backup enable --offsite "rest:http://$server:8000/" --credentials ../login
    says 'Write the recovery kit'
    echo 'vars: { backup-offsite: { copy_at: 2099-01-01, git_at: 2099-01-01 } }' >>nodes/homelab.yaml
    commit 'Copy only when asked'
    git push
    eventually blog_shows first
    windlass status || true
    says 'The off-site password would be lost'
    cp -a . ../stale
    windlass backup kit ../recovery-kit.env
    windlass backup now
    says git/cluster 'copied 6 snapshots'
    migrations >../migrations
}

# After the daily copy, so only the copy of the repository has these commits.
release_on_the_nodes() {
    on vps1 "cd /srv/blog && echo second >page &&
        HOME=/ setpriv --reuid=windlass --regid=windlass --clear-groups git -c user.name=You -c user.email=you@example.org commit -qam Edit"
    eventually blog_shows second
    # The last commit is not rolled out: its certificate would be lost anyway, and its wiki does not build.
    on vps1 'systemctl stop windlass'
    windlass pull
    rm -r certificates
    sed -i 's/{ certificate: wildcard }/true/' sites/shop.yaml
    mkdir stacks/wiki
    sed -i 's/\[blog\]/[blog, wiki]/' registries/own.yaml
    echo 'services: { web: { build: . } }' >stacks/wiki/compose.yaml
    sleeper "$(registry)" 'RUN ["/usr/bin/python3", "-c", "raise SystemExit(1)"]' >stacks/wiki/Dockerfile
    commit 'Add the wiki'
    git push -o no-wait
    windlass run backup-store pull git/cluster
    windlass run backup-offsite copy-git
    says 'copied git/cluster'
}

a_stale_checkout_catches_up_from_the_store() (
    cd ../stale || return
    git remote set-url origin /nowhere
    fails windlass rebuild --yes
    says 'Release blog' 'nothing to rebuild'
)

a_living_cluster_is_refused() (
    use_empty_computer impatient
    fails windlass -C my-cluster rebuild --kit recovery-kit.env --public-address "vps1=${vps1_new:?}" --accept-host-key --yes
    says 'Add the wiki' 'the old vps1 still runs'
    same "$(git -C my-cluster status --short; git -C my-cluster log -1 --format=%s)" 'Add the wiki'
)

rebuild_the_site() {
    local old=$vps1 copies
    copies=$(ls "$offsite/snapshots")
    vps1=$vps1_new homelab=${homelab_new:?}
    serve_offsite
    use_empty_computer new
    for node in vps1 homelab; do eventually on $node true; done
    rebuild=(-C "$HOME/my-cluster" rebuild --kit "$HOME/recovery-kit.env" --public-address "vps1=$vps1" --public-address "homelab=$homelab"
        --accept-host-key --yes -- --acme-resolver "$vps1:53")

    "$PROGRAM" "${rebuild[@]}" </dev/null >"${said:?}" 2>&1 &
    keep_trying 300 0.2 grep -qE 'Change these records now|^error' "$said" || true
    kill $! || true
    if wait $!; then false; fi
    cat "$said"
    says 'Restored the repository' 'Change these records now' "$old" "$vps1"
    cd my-cluster || return
    fails git grep -wF "$old"

    # The wiki keeps neither the data nor the certificate from the shop.
    fails windlass "${rebuild[@]}"
    says 'The certificates need these records' 'failed to build on vps1' 'Restored shop' 'The rebuild is unfinished'
    on vps1 'journalctl -t windlass-stacks -o cat | grep -F "shop: web waits for the restore"' </dev/null
    # Its migration has run only on the restored data.
    same "$(sed -n 's/.*\(Restored shop\|shop: running migrate\).*/\1/p' "$said" | xargs)" 'Restored shop shop: running migrate'
    fails windlass run backup-offsite copy
    says 'nothing is copied until'
    eventually visit vps1 /
    order vps1 b
    sed -i /^RUN/d stacks/wiki/Dockerfile
    commit 'Repair the wiki'
    windlass "${rebuild[@]}"
    same "$(ls "$offsite/snapshots")" "$copies"
    everything_is_back
    for copy in $copies; do test -e "$offsite/snapshots/$copy"; done
}

everything_is_back() {
    on vps1 'windlass-stacks status wiki'
    same "$(visit vps1 /)" '1 on vps1'
    has_orders vps1 'a b'
    blog_shows second
    [ "$(migrations)" -gt "$(cat "$kept/migrations")" ]
    same "$(git ls-remote --heads origin | cut -f 2 | xargs)" 'refs/heads/main refs/heads/windlass-sources'
    on homelab 'windlass-backups losses'
    windlass backup now
    says 'copied 6 snapshots'
    # The blog's own repository is gone.
    windlass status || true
    fails says 'off-site password'
    fails windlass rebuild --yes
    says 'nothing to rebuild'
}
