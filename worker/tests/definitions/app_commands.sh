# shellcheck shell=bash disable=SC2016
# The cases of app.sh for everyday work on an application that exists.

app() { : >last && windlass app "$1" shop "${@:2}"; }
in_shop() { (cd shop && "${program:?}" "$@") 2>&1 | tee -a printed last; }
head_of() { git -C "$1" rev-parse HEAD; }
edit_shop() { echo "$1" | tee shop/page >shop/site.conf && commit shop; }

everyday_rollback_of_an_image() {
    echo 'services: { web: { image: "acme/shop:${TAG}", ports: ["80:80"] }, cache: { image: "redis:7" } }' | put shop/compose.yaml
    echo TAG=1 >shop/.env
    add shop
    release 2
    release 3
    release 8 --service cache
    app env TITLE=Sale
    # Git does not tell which of these versions have served.
    refused 'give it as --to' app rollback
    app releases
    said 'no release yet'
    refused 'no application wiki' windlass app releases wiki
    app rollback --to HEAD~3
    has stacks/shop/.env TAG=2
    app rollback --to HEAD~5
    has stacks/shop/.env TAG=1
    compose 'TITLE: Sale' redis:8
    refused 'no commit of the cluster' app rollback --to nothing
    app rollback --to HEAD~2
    said 'version 3'
}

everyday_rollback_of_a_copy() {
    dockerfile shop
    add shop
    touch shop/new
    release ./shop
    app rollback --to HEAD~
    files compose.yaml app/Dockerfile
}

everyday_rollback_keeps_the_owner_s_files() {
    dockerfile shop
    echo 'services: { web: { build: ., volumes: ["./conf:/conf:ro"] } }' >shop/compose.yaml
    for file in released mine both; do echo one | put shop/conf/$file; done
    commit shop
    add shop
    echo two | tee shop/conf/{released,both,added}
    commit shop
    release ./shop
    echo deny | tee cluster/stacks/shop/conf/{mine,both,new}
    commit cluster
    app rollback --to HEAD~2
    files compose.yaml conf/{released,mine,both,new}
    [ "$(cat cluster/stacks/shop/conf/{released,mine,both} | xargs)" = 'one deny deny' ]
    said 'Restored files: conf/added and conf/released.'
    said 'keep your later edits: conf/both.'
}

everyday_commits_from_the_own_checkout() {
    dockerfile shop
    echo notes >shop/.dockerignore
    echo 'services: { web: { build: ., volumes: ["./site.conf:/site.conf:ro"] } }' >shop/compose.yaml
    edit_shop one
    add shop
    first=$(head_of cluster)
    edit_shop two
    GIT_COMMITTER_DATE=2026-03-04T05:06:07+01:00 git -C shop commit -q --amend -m $'fix: !reset "${A}" tree://a } # é \e[2J'
    refused 'give -C' in_shop app release
    in_shop -C ../cluster app release
    said 'git -C ../cluster push'
    compose " commit: $(head_of shop)" 2026-03-04T04:06:07Z
    in_shop app list
    said "shop shop.example.org $(head_of shop | cut -c -7)"
    said 'fix: !reset "${A}" tree://a } # é'
    if grep $'\e' last; then false; fi
    touch shop/notes
    commit shop
    in_shop app release
    said already
    echo draft >shop/page
    in_shop app release shop
    lacks subject
    new_remote origin
    app rollback --to HEAD~
    app rollback --to "$first" --push
    git -C origin diff --exit-code "$first" main -- ':!*compose.yaml'
    compose " commit: $(git -C shop rev-parse HEAD~2)" "#$(git -C shop rev-parse HEAD~2)"
}

everyday_variables() {
    dockerfile shop
    echo 'ARG TITLE' >>shop/Dockerfile
    add shop -e TITLE=Old -e COLOUR=red --migrate true
    MAILER=hunter1 app env 'TITLE=5 $ off' SMTP_PASSWORD=hunter2 --secret MAILER --unset COLOUR
    lacks Old
    lacks COLOUR
    [ "$(grep -c environment cluster/stacks/shop/compose.yaml)" = 1 ]
    secret shop_mailer hunter1
    secret shop_smtp_password hunter2
    app env
    said 'MAILER migrate, web ${shop_mailer}'
    app env 'TITLE=5 $ off'
    said 'Nothing has changed'
    refused 'is not set' app env --unset COLOUR
    refused 'takes no value' app env --secret A=hunter
    refused 'write VARIABLE=VALUE' app env hunter
    refused 'no service' app env --service other
}

everyday_variables_with_references_and_credentials() {
    add acme/shop:1 --port 80 --database -e PAYMENTS=sk_live_hunter1
    app env 'DATABASE_URL=mysql+pymysql://shop:${shop_db}@db/shop' 'PRICE=pa$$w${HOME}$x'
    said 'DATABASE_URL contains the secret shop_db'
    said 'PRICE has a `${…}` that names no secret'
    compose 'mysql+pymysql://shop:${shop_db}@db/shop' 'pa$$$$w$${HOME}$$x'
    app env
    said 'PRICE web pa$$w${HOME}$x'
    app env ALERTS=https://chat.example.org/T01/hunter4Zk3m9Qp1 FEED=https://hunter@example.org/ NEXT_PUBLIC_ID=4Zk3m9Qp1Lx7w HOME_PAGE=https://example.org/about-us
    said 'Encrypted in secrets/: shop_alerts and shop_feed.'
    secret shop_payments sk_live_hunter1
    compose 4Zk3m9Qp1Lx7w about-us
    refused 'give the whole value with --secret' app env 'URL=https://a:hunter@example.org/${shop_db}'
}

everyday_variables_that_other_services_share() {
    put shop/compose.yaml <<'END'
services:
    web:
        image: acme/shop:1
        ports: ["80:80"]
        env_file: [own.env, all.env]
        environment: &shared
            - MODE=a
    cache: { image: "redis:7", env_file: all.env, environment: *shared }
END
    echo LANG=de >shop/own.env
    echo TZ=UTC >shop/all.env
    add shop
    refused 'other services also read TZ' app env --unset TZ
    app env MODE=b --unset LANG
    app env
    said 'VALUE MODE cache a MODE web b TZ'
}

everyday_removal() {
    add example:shop --database --generate TOKEN
    refused 'give --yes' app remove --push
    app remove
    [ "$(git -C cluster show --name-only --format= -- ':!stacks/shop')" = sites/shop.yaml ]
    refused 'no application' app remove
    git -C cluster revert --no-edit HEAD
    app env
}

everyday_roles() {
    refused 'no node vps9' windlass component add registry --on vps1,vps9
    refused 'several roles' windlass component add openvpn --on vps1
    refused 'no role selects' windlass component add upgrades --on vps1
    windlass component add backup-store backups fail2ban --on vps1
    has nodes/vps1.yaml 'web, backup-store, fail2ban]'
    said 'Generated: secrets/'
    commit cluster
    windlass secret make
}

sync_keeps_what_was_adapted() {
    dockerfile shop
    printf '%s\n' compose.yaml licence worker.env >shop/.dockerignore
    put shop/compose.yaml <<'END'
x-common: &common
  MODE: a
services:
  web:
    build: .
    ports: ["3000:3000"]
    environment: [TITLE=Old, COLOUR=red, DB_PASSWORD=hunter1]
  old: { image: "acme/old:1", environment: *common }
  stats: { image: "acme/stats:1", environment: *common }
END
    commit shop
    add "file://$PWD/shop" --file compose.yaml --generate TOKEN
    app env COLOUR=blue
    echo '# Mine' >>cluster/stacks/shop/compose.yaml
    commit cluster
    sed -i 's/Old, COLOUR=red/New, COLOUR=green, SMTP_PASSWORD=hunter2/; /old:/d; s/MODE: a/API_TOKEN: hunter3/' shop/compose.yaml
    cat >>shop/compose.yaml <<'END'
  worker: { build: ., command: work, volumes: [".:/app", "./site.conf:/site.conf:ro"], env_file: worker.env, secrets: [licence] }
  search: { build: ./search }
  cache: { image: "redis:7", ports: ["6379:6379"] }
secrets: { licence: { file: licence } }
x-follow: other
END
    dockerfile shop/search
    echo QUEUE=hunter4 >shop/worker.env
    echo hunter5 >shop/licence
    edit_shop one
    release main
    said 'windlass app sync shop main'
    refused 'give --yes' app sync main
    said '- services.web.environment.TITLE: Old + services.web.environment.TITLE: New'
    said 'services.web.environment.COLOUR has changed in both'
    app sync main --yes
    compose '# Mine' 9001:3000 'COLOUR: blue' '*common' "$(head_of shop):search" "$(git -C shop rev-parse HEAD:compose.yaml)"
    for gone in acme/old 6379 :/app x-follow; do lacks "$gone"; done
    files compose.yaml site.conf worker.env windlass.env
    secret shop_smtp_password hunter2
    secret shop_licence hunter5
    app env
    said 'TOKEN web, worker ${shop_token}'
    app sync
    said 'Nothing has changed'
    app rollback --to HEAD~2
    compose worker "compose_commit: $(head_of shop)"
    [ "$(trees | sort -u | wc -l)" = 2 ]

    echo hunter >private
    ln -sf "$PWD/private" shop/site.conf
    echo '# Edit' >>shop/compose.yaml
    commit shop
    refused 'leads out of the repository' app sync --yes
}

sync_of_images_without_a_recorded_base() {
    printf 'services:\n  web:\n    image: acme/shop:1\n    ports: ["80:80"]\n' | put shop/compose.yaml
    add shop
    commit shop
    echo '    volumes: ["/srv:/password:ro"]' >>shop/compose.yaml
    refused 'give its path' app sync ./shop
    refused 'uncommitted edits' app sync shop/compose.yaml
    commit shop
    refused 'give --base' app sync shop/compose.yaml
    app sync shop/compose.yaml --base HEAD~ --yes
    said /srv:/password
    release 2
    compose acme/shop:2
    echo '    command: [serve, --password, hunter]' >>shop/compose.yaml
    commit shop
    refused 'command: (hidden, with ${shop_web_password})' app sync ./shop
    echo '    privileged: true' >>shop/compose.yaml
    commit shop
    refused privileged app sync ./shop --yes
}
