# shellcheck shell=bash disable=SC2016,SC2154
# The cases of app.sh in which the checkout is behind its remote. The clone `other` releases in the worker's place.

share_cluster() {
    dockerfile shop
    # On one line, so that every edit conflicts with a release.
    printf 'services:\n  web: { build: ., environment: { TITLE: Old }, volumes: ["./site.conf:/site.conf:ro"] }\n' >shop/compose.yaml
    edit_shop one
    add shop
    new_remote origin
    git -C cluster push -qu origin main
    git clone -q origin other
}

other_clone_releases() {
    git -C other pull -q
    echo next >>shop/page
    git -C shop commit -qam 'Fix #1: !reset "${A}"'
    "$program" -C other app release shop ./shop "$@"
}

# The release is pushed between the next command's commit and its push.
race() {
    other_clone_releases
    printf '#!/bin/sh\nrm "$0"; unset GIT_INDEX_FILE; git -C ../other push -q\n' | install /dev/stdin cluster/.git/hooks/post-commit
}

has_version() { compose "#$(git -C shop rev-parse "$1")" " commit: $(git -C shop rev-parse "$1")"; }
is_current() { git -C cluster merge-base --is-ancestor "$(head_of origin)" HEAD; }
is_pushed() { [ "$(head_of cluster)" = "$(head_of origin)" ]; }

pull_before_each_command() {
    share_cluster
    for command in 'app list' 'app add wiki:1 --host wiki.example.org --port 80 --volume pages:/pages' 'app release wiki 2' \
        'app env shop A=1' 'backup enable' 'notify add ntfy --no-test' 'notify remove ntfy' 'app remove wiki'; do
        other_clone_releases --push
        # shellcheck disable=SC2086 # One argument for each word.
        windlass $command <<<hunter
        is_current
    done
    has_version HEAD
    [ -z "$(git -C cluster rev-list --merges HEAD)" ]
    [ "$(git -C cluster worktree list | wc -l)" = 1 ]
    git -C cluster push -q
}

pull_before_a_rollback() {
    share_cluster
    for _ in 2 3 4; do other_clone_releases --push; done
    app rollback --to "$(git -C other rev-parse HEAD~)" --push
    has_version HEAD~
    other_clone_releases --push
    app rollback --to HEAD --push
    has_version HEAD~2
}

pull_when_another_push_is_quicker() {
    share_cluster
    race
    MAILER=hunter app env TITLE=Sale --secret MAILER --push
    is_pushed
    has_version HEAD
    compose 'TITLE: Sale'
    lacks '!reset'
    secret shop_mailer hunter
    race
    app rollback --to HEAD~2 --push
    is_pushed
    has_version HEAD~2
    said "replaces the version $(head_of shop | cut -c -7)"
    race
    app remove --yes --push
    is_pushed
    [ -z "$(git -C cluster ls-files stacks/shop)" ]
}

pull_as_a_rejected_push_advises() {
    share_cluster
    app env TITLE=Sale
    other_clone_releases --push
    for _ in unfetched fetched; do
        if git -C cluster push 2>last; then false; fi
        said 'run `windlass pull`'
        git -C cluster fetch -q
    done
    windlass pull
    git -C cluster push 2>last
    if said 'windlass pull'; then false; fi
    has_version HEAD
    compose 'TITLE: Sale'
}

pull_keeps_uncommitted_edits_and_published_commits() {
    share_cluster
    other_clone_releases --push
    sed -i s/Old/Mine/ cluster/stacks/shop/compose.yaml
    refused 'commit your changes first' app env A=1
    : >last
    windlass app list
    said 'warning: this checkout lacks commits of origin/main'
    commit cluster
    new_remote backup
    git -C cluster push -q backup main
    echo '# Staged' >>cluster/sites/www.yaml
    git -C cluster add sites
    app env A=1 --push
    has_version HEAD
    compose 'TITLE: Mine'
    git -C cluster push -q backup main
    [ "$(git -C cluster status --short)" = 'M  sites/www.yaml' ]
    commit cluster
}

pull_refuses_conflicts_between_people_and_a_rewritten_branch() {
    share_cluster
    for clone in cluster other; do echo "# $clone" >>$clone/sites/www.yaml && commit $clone; done
    git -C other push -q
    refused 'git rebase origin/main' app env A=1
    git -C cluster reset -q --hard origin/main
    git -C other push -qf origin HEAD~:main
    windlass app list
    said 'would bring back commits'
    git -C other commit -q --amend -m Rewritten
    git -C other push -qf
    refused 'another history' app env A=1
}

pull_offline_or_on_another_branch() {
    share_cluster
    other_clone_releases --push
    mv origin away
    refused 'cannot fetch from origin' app env A=1 --push
    refused 'cannot fetch from origin' app rollback
    app env A=1
    said 'this checkout may be outdated'
    mv away origin
    git -C cluster switch -qc topic
    app env A=2
    said 'There is no origin/topic yet'
    has_version HEAD~
}
