# shellcheck shell=bash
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
    said 'unless .dockerignore lists them: api/live.vars'
    files compose.yaml api/live.vars parent/other/Dockerfile
    api=$(trees | head -1)
    [ "$(git -C cluster ls-tree --name-only "$api:api" | xargs)" = '.dockerignore Dockerfile live.vars' ]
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
