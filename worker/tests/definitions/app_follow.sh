# shellcheck shell=bash disable=SC2154
# The cases of app.sh in which workers follow an application. The cluster has no nodes, so every roll is refused.

eventually() {
    local deadline=$((SECONDS + 90))
    until "$@"; do
        ((SECONDS < deadline)) || { tail -n 15 ./*.log last && return 1; }
        sleep 0.5
    done
}

# start_worker NAME [KEYS OF THE REPOSITORY] [ITS URL]
start_worker() {
    trap 'jobs -p | xargs -r kill; wait' EXIT
    echo "{ state: $1, age_identities: [$HOME/key], clusters: [{ name: example, poll: ${POLL:-1s}, repository: { url: '${3:-$PWD/origin}', ${2:-} } }] }" >"$1.yaml"
    "$program" worker --config "$1.yaml" 2>"$1.log" &
}

publish_cluster() {
    rm -r cluster/nodes
    commit cluster
    new_remote origin
    git -C cluster push -qu origin main
}

push_cluster() { commit cluster && git -C cluster pull -q --rebase && git -C cluster push -q; }
releases() { [ "$(git -C origin rev-list --count --grep "^Windlass-Follow: ${2:-shop} " main)" = "$1" ] && git -C cluster pull -q; }
alerts() { WINDLASS_CONFIG=$PWD/one.yaml env -C / "$program" status >last 2>&1 || true; said "$1"; }
edit_application() { echo "$RANDOM" >>"$1/page" && commit "$1"; }

follow_a_branch_with_two_workers() {
    for name in shop wiki; do dockerfile $name && commit $name; done
    refused 'push the application first' add shop --follow
    git clone -q "file://$PWD/shop" checkout
    add checkout --name shop --follow
    compose "file://$PWD/shop" 'x-follow: { branch: main }'
    windlass app add "file://$PWD/wiki" --host wiki.example.org --follow
    publish_cluster
    start_worker one
    start_worker two
    eventually grep -q 'is ready' two.log
    edit_application shop
    eventually releases 1
    [ "$(trees)" = "$(git -C shop rev-parse 'HEAD^{tree}')" ]
    has_tree origin "$(trees)"

    git -C cluster revert --no-commit HEAD
    push_cluster
    start_worker three
    printf '#!/bin/sh\necho protected branch; exit 1\n' | install -D /dev/stdin origin/hooks/pre-receive
    edit_application wiki
    eventually alerts 'cannot push the release of wiki'
    rm origin/hooks/pre-receive
    eventually releases 1 wiki
    releases 1
}

follow_no_version_in_debug_mode() {
    django 'DEBUG = False'
    add "file://$PWD/shop" --follow
    publish_cluster
    start_worker one
    django 'DEBUG = True'
    eventually alerts 'newest version of shop cannot be released'
    releases 0
    django 'DEBUG = False  # again'
    eventually releases 1
}

follow_only_the_image() {
    git config --global protocol.file.allow always
    for name in shop theme private; do dockerfile $name && commit $name; done
    git -C shop submodule -q add ../theme
    echo old >shop/settings.conf
    echo 'services: { web: { build: ., ports: [3000], volumes: ["./settings.conf:/settings.conf:ro"] } }' >shop/compose.yaml
    commit shop
    add "file://$PWD/shop#main" --follow --file compose.yaml
    grep -q compose_blob cluster/stacks/shop/compose.yaml || sed -i 's/^x-source: {/& compose_blob: old,/' cluster/stacks/shop/compose.yaml
    publish_cluster
    start_worker one
    echo new >shop/settings.conf
    sed -i 's/build:/privileged: true, &/' shop/compose.yaml
    echo '*' >outside
    ln -s "$PWD/outside" shop/.dockerignore
    echo '* text eol=crlf' >shop/.gitattributes
    commit shop
    eventually releases 1
    lacks privileged
    has stacks/shop/settings.conf old
    [ "$(git -C origin show "$(trees):settings.conf")" = new ]
    git -C origin cat-file -e "$(trees):theme/Dockerfile"
    eventually alerts 'Compose file in the repository of shop has changed'

    git -C shop submodule -q add ../private
    commit shop
    eventually alerts 'newest version of shop cannot be released'
    releases 1
    sed -i 's/branch: main/branch: gone/' cluster/stacks/shop/compose.yaml
    push_cluster
    eventually alerts 'branch that shop follows does not exist'
}

follow_a_private_image() {
    printf 'sha256:%064d\n' 1 >digest
    trap 'jobs -p | xargs -r kill' EXIT
    python3 "$root/worker/tests/definitions/app_registry.py" >port 2>registry.log &
    eventually test -s port
    REGISTRY_PASSWORD=hunter add "127.0.0.1:$(<port)/team/shop:1" --port 80 --migrate migrate --registry-user me --follow
    publish_cluster
    start_worker one
    eventually releases 1
    printf 'sha256:%064d\n' 2 >digest
    eventually releases 2
    compose "shop:1@$(<digest)"
    # Digests 2 and 3 differ only for another platform.
    printf 'sha256:%064d\n' 3 >digest
    eventually grep -qs "$(<digest).*\],\".*0002\"" -r one/example.git/windlass
    releases 2
    cat one.log >>printed
}

follow_nothing_where_signatures_are_required() {
    dockerfile shop
    commit shop
    add "file://$PWD/shop" --follow
    publish_cluster
    echo "you $(cat ~/host1.pub)" >signers
    start_worker one 'signed_by: signers'
    eventually alerts 'the worker has no signing key'
}
