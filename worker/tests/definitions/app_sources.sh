# shellcheck shell=bash disable=SC2154,SC2317
# The cases of app.sh in which the cluster's repository stores an application's commit.

trees() { grep -oE 'tree://[0-9a-f]+' "${1:-cluster}/stacks/shop/compose.yaml" | cut -c 8-; }
new_remote() { git init -q --bare -b main "$1" && git -C "${2:-cluster}" remote add "$1" "$PWD/$1"; }
has_tree() { git -C "$1" rev-list --objects windlass-sources | grep "^$2" >/dev/null; }

stored_bytes_modes_and_links() {
    dockerfile shop
    printf '\xef\xbb\xbfa\r\n' | install /dev/stdin shop/start
    head -c 2M /dev/zero >shop/film
    ln -s /var/uploads shop/uploads
    commit shop
    echo TOKEN=hunter >shop/.env
    add shop
    said 'pinned to the commit'
    files compose.yaml
    first=$(git -C shop rev-parse 'HEAD^{tree}')
    [ "$(trees)" = "$first" ]
    git -C cluster gc -q --prune=now
    new_remote origin
    git -C cluster push -q origin main
    has_tree origin "$first"

    echo draft >shop/notes
    git -C shop add notes
    release ./shop
    said 'with uncommitted edits: notes'
    [ "$(git -C cluster ls-tree --name-only "$(trees)" | xargs)" = 'Dockerfile film notes start uploads' ]
    draft=$(trees)
    release main --push
    [ "$(trees)" = "$first" ]
    has_tree origin "$draft"
    refused 'has no branch' release other
    truncate -s 501M shop/film
    refused 'exceed 500 MiB' release ./shop
}

stored_from_a_url_with_a_submodule() {
    dockerfile theme
    dockerfile shop
    echo 'services: { web: { build: .., volumes: ["./site.conf:/site.conf:ro"] } }' | put shop/deploy/compose.yaml
    echo one >shop/deploy/site.conf
    commit theme
    commit shop
    git -C shop submodule -q add ../theme
    commit shop
    git clone -q shop plain
    refused 'git submodule update --init' add plain
    add "file://$PWD/shop" --file deploy/compose.yaml
    git -C cluster cat-file -e "$(trees):theme/Dockerfile"
    echo two >shop/deploy/site.conf
    commit shop
    release main
    has stacks/shop/site.conf two
    compose "$(git -C shop rev-parse HEAD)"
    echo hunter >private
    ln -sf "$PWD/private" shop/deploy/site.conf
    commit shop
    refused 'leads out of the repository' release main
    refused 'leads out of the repository' add "file://$PWD/shop" --file deploy/compose.yaml --name other
}

stored_database_image_outlasts_releases() {
    dockerfile shop
    printf 'FROM postgres:17\nCOPY init.sql /\n' >shop/db.Dockerfile
    touch shop/init.sql
    printf 'services:\n  web: { build: . }\n  db: { build: { dockerfile: db.Dockerfile } }\n' >shop/compose.yaml
    commit shop
    add shop
    for step in server.js:1 init.sql:2; do
        echo new >"shop/${step%:*}"
        commit shop
        release ./shop
        [ "$(grep -c "#$(git -C shop rev-parse HEAD)" cluster/stacks/shop/compose.yaml)" = "${step#*:}" ]
    done
}

stored_folders_of_one_repository() {
    dockerfile shop/api
    dockerfile shop/front
    dockerfile other
    echo dump.sql | tee shop/api/.dockerignore >shop/api/dump.sql
    echo MAILER=hunter >shop/api/live.vars
    printf '%s\n' services: '  api: { build: ./api, env_file: api/live.vars }' '  web: { build: ./front }' '  other: { build: ../other }' >shop/compose.yaml
    commit shop
    commit other
    add shop
    said 'may hold credentials: api/live.vars'
    files compose.yaml api/live.vars parent/other/Dockerfile
    echo live.vars >>shop/api/.dockerignore
    commit shop
    release ./shop
    new_remote origin
    git -C cluster push -q origin main
    api=$(trees | head -1)
    [ "$(git -C cluster ls-tree --name-only "$api:api" | xargs)" = '.dockerignore Dockerfile' ]
    touch shop/{api,front}/new
    commit shop
    release ./shop/front
    compose "$api" "$(git -C shop rev-parse HEAD):front"
    git -C shop mv api server
    commit shop
    refused 'give --service' release ./shop/server
    release ./shop/server --service api
    compose :server
}

stored_after_a_copy() {
    dockerfile shop
    echo TITLE=Shop >shop/.env.production
    commit shop
    printf 'a\r\n' >shop/page
    ln -s /nowhere shop/link
    git -C shop add page link
    add shop
    said 'copied, because they have uncommitted edits'
    said 'cannot keep: link'
    said 'executable bit of: page'
    files compose.yaml app/{Dockerfile,page,.env.production}
    commit shop
    release main
    files compose.yaml
    [ "$(trees)" = "$(git -C shop rev-parse 'HEAD^{tree}')" ]
}

stored_sources_follow_clones_and_new_remotes() {
    dockerfile shop
    commit shop
    ln -s /bin/true cluster/.git/hooks/pre-push
    add shop
    said 'sh .git/windlass-sources origin'
    new_remote origin
    (cd cluster && sh .git/windlass-sources origin && git push -qu origin main)
    first=$(trees)
    git clone -q --depth=1 "file://$PWD/origin" job
    touch shop/new
    commit shop
    "${program:?}" -C job app release shop ./shop --push
    git -C cluster pull -q
    new_remote rebuilt
    (cd cluster && sh .git/windlass-sources rebuilt)
    has_tree rebuilt "$first"
    has_tree rebuilt "$(trees job)"
}

published_shop() {
    dockerfile shop
    commit shop
    add shop
    new_remote origin
    git -C cluster push -qu origin main
}

# name_tree STACK TEXT: a release without the program, which is quicker. Prints its tree.
name_tree() {
    local tree file=cluster/stacks/$1/compose.yaml
    tree=$(printf '100644 blob %s\tpage\n' "$(git -C cluster hash-object -w --stdin <<<"$2")" | git -C cluster mktree)
    [ -f "$file" ] || echo "services: { web: { build: 'tree://' } }" | put "$file"
    sed -i -E "s,tree://[0-9a-f#]*,tree://$tree," "$file"
    commit cluster
    echo "$tree"
}

lacks_tree() { ! has_tree "$@"; }

stored_sources_go_only_to_own_remotes() {
    published_shop
    new_remote other
    git -C cluster push --dry-run other main 2>last
    said 'git config remote.NAME.windlassSources true'
    git -C cluster push -q "$PWD/other" main
    [ "$(git -C other branch --format='%(refname:short)')" = main ]
    git -C cluster config remote.other.windlassSources true
    git -C cluster push -q other main:topic
    has_tree other "$(trees)"
}

stored_releases_are_bounded() {
    published_shop
    first=$(trees) first_commit=$(git -C cluster rev-parse HEAD)
    echo draft >shop/notes
    git -C shop add notes
    release ./shop --push
    draft_commit=$(git -C cluster rev-parse HEAD)
    commit shop
    rare=$(name_tree rare one)
    name_tree rare two
    running=$(name_tree shop running)
    git -C cluster update-ref refs/windlass/running "$(printf '040000 tree %s\t%s\n' "$running" "$running" | git -C cluster mktree)"
    git -C cluster push -q
    git -C cluster update-ref -d refs/windlass/running
    git -C cluster switch -qc proposal
    proposed=$(name_tree wiki proposed)
    git -C cluster push -q origin proposal
    git -C cluster switch -q main
    for number in {1..26}; do
        all[number]=$(name_tree shop "$number")
        git -C cluster push -q
    done
    touch shop/new
    commit shop
    git clone -q --depth=1 "file://$PWD/origin" job
    "$program" -C job app release shop ./shop --push
    git -C cluster pull -q
    git -C origin config receive.denyNonFastForwards true
    name_tree shop refused
    git -C cluster push -q 2>last
    said 'Allow force pushes'
    has_tree origin "$first"
    git -C origin config receive.denyNonFastForwards false
    name_tree shop last
    git -C cluster push -q
    [ "$(git -C origin rev-list --count windlass-sources)" = 2 ]
    for tree in "$(trees)" "$(trees job)" "$rare" "$running" "$proposed" "${all[@]: -19}"; do has_tree origin "$tree"; done
    for tree in "$first" "${all[7]}"; do lacks_tree origin "$tree"; done

    rm -rf cluster
    git clone -q "file://$PWD/origin" cluster
    windlass pull
    refused 'they had uncommitted edits' windlass app rollback shop --to "$draft_commit"
    git -C cluster checkout -q "$first_commit" stacks/shop
    commit cluster
    git -C cluster push 2>last
    read -ra advised < <(sed -n 's/.*again with: windlass //p' last)
    windlass "${advised[@]}"
    has_tree origin "$first"
}

stored_sources_are_fetched_again_for_a_rollback() {
    published_shop
    first=$(trees)
    touch shop/new
    commit shop
    release main --push
    git -C origin branch -D windlass-sources
    windlass app env shop A=1 --push
    has_tree origin "$(trees)"
    lacks_tree origin "$first"
    rm -rf cluster
    git clone -q "file://$PWD/origin" cluster
    mv shop away
    refused 'windlass app release shop FOLDER' windlass app rollback shop --to HEAD~2
    mv away shop
    windlass app rollback shop --to HEAD~2 --push
    said 'Fetched the sources'
    [ "$(trees)" = "$first" ]
    has_tree origin "$first"
}

stored_credentials_are_purged_for_good() {
    published_shop
    clean=$(trees)
    echo API_TOKEN=hunter2hunter2 >shop/.env
    echo '/.env windlass-public' >shop/.gitattributes
    commit shop
    cp "$root/worker/tests/definitions/push_sources-0.5.0.sh" old-hook
    release main
    (cd cluster && sh ../old-hook origin && git push -q --no-verify)
    leaked=$(trees) leaking=$(git -C cluster rev-parse HEAD)
    cp -r cluster ~/older
    purge() { (cd cluster && sh .git/windlass-sources --purge origin "$1") 2>>last; }
    if purge .env; then false; fi
    said 'first push a release without it'
    rm shop/.env
    touch shop/new
    commit shop
    release main --push
    if purge env; then false; fi
    said 'no stored release has env'
    git -C origin config receive.denyNonFastForwards true
    if purge .env; then false; fi
    said 'Allow force pushes'
    git -C origin config receive.denyNonFastForwards false
    purge .env
    purge .env
    lacks_tree origin "$leaked"
    has_tree origin "$clean"

    git -C ~/older push -q origin main:refs/heads/topic
    "$program" -C ~/older app env shop A=1 --push
    if "$program" -C ~/older app rollback shop --to "$leaking" --push 2>last; then false; fi
    said 'have a purged file'
    lacks_tree origin "$leaked"
    (cd ~/older && sh "$OLDPWD/old-hook" origin)
    has_tree origin "$leaked"
    windlass app env shop A=2 --push
    has_tree origin "$clean"
}

follow_no_credentials() {
    dockerfile shop
    echo TITLE=Shop >shop/.env
    echo MAILER=hunter >shop/live
    echo 'services: { web: { build: ., env_file: live } }' >shop/compose.yaml
    commit shop
    add "file://$PWD/shop" --follow --file compose.yaml
    publish_cluster
    start_worker one
    echo API_TOKEN=hunter1hunter1 >shop/.env.test
    touch shop/new
    commit shop
    eventually releases 1
    echo API_TOKEN=hunter2hunter2 >>shop/.env
    commit shop
    eventually alerts 'commit of shop may contain credentials'
    releases 1
    echo .env >shop/.dockerignore
    commit shop
    eventually releases 2
    cat one.log last >>printed
}

refusal_of_credentials_in_notification_targets() {
    local url=url=https://example.org
    for setting in $url/hooks/hunter2 $url/hooks/TOKEN "$url/?token=hunter" url=https://me:hunter@example.org; do
        refused '--secret url' windlass notify add webhook "$setting" --no-test
    done
    refused '--secret url' windlass notify add apprise $url/notify/hunter2 --no-test
    refused '--secret token' windlass notify add ntfy "$url/?auth=hunter" --no-test
    for header in 'Authorization=Bearer hunter' x-api-key=hunter 'X-Who=Basic hunter' X-Id=hunter0hunter1; do
        refused "--secret headers.${header%%=*}" windlass notify add webhook $url "headers.$header" --no-test
    done
    windlass notify add webhook "$url:8443/api/v2/alerts?format=json" headers.X-Source=Production --no-test
    echo 'Bearer hunter' | windlass notify add webhook --name other $url --secret headers.Authorization --no-test
    has notify.yaml Production header_files
}

follow_keeps_a_replaced_head_in_the_mirror() {
    publish_cluster
    start_worker one
    is_kept() { git -C one/example.git rev-parse --quiet --verify "refs/windlass/kept/$1" 2>/dev/null; }
    is_freed() { ! is_kept "$1"; }
    replace_head() {
        git -C cluster commit -q --amend -m "$1"
        git -C cluster push -qf
        eventually is_kept "$(git -C cluster rev-parse HEAD)"
    }
    first=$(git -C cluster rev-parse HEAD)
    eventually is_kept "$first"
    replace_head Second
    git -C one/example.git -c gc.packRefs=false gc -q --prune=now
    git -C one/example.git cat-file -e "$first"
    replace_head Third
    eventually is_freed "$first"
}
