# shellcheck shell=bash disable=SC2154,SC2317
# The cases of app.sh for `status --wait` in an application's checkout. They use the functions of app_follow.sh.
# The worker polls hourly, so only the command begins a release. Every roll is refused, for lack of nodes.

start_sleeping_worker() {
    POLL=1h start_worker one
    eventually alerts 'was not rolled out'
}

# waits STATUS TEXT [ARGUMENT...]: in the checkout `work`.
waits() {
    local code=0
    WINDLASS_CONFIG=$PWD/one.yaml env -C work timeout 90 "$program" status --wait "${@:3}" >last 2>&1 || code=$?
    tee -a printed <last
    [ "$code" = "$1" ] && said "$2"
}

short() { git -C work rev-parse --short=7 "${1:-HEAD}"; }
publish_work() { edit_application work && git -C work push -q origin HEAD; }

new_checkout() {
    dockerfile work && mkdir work/web && commit work
    git clone -q --bare work shop.git
    git -C work remote add origin "file://$PWD/shop.git"
    git -C work fetch -q origin
}

wait_for_that_very_commit() {
    new_checkout
    add work --name shop --follow
    said 'without -C'
    publish_cluster
    start_sleeping_worker
    edit_application work
    waits 1 "$(short) is not on the branch main, which shop follows"
    waits 2 'has no commit gone' gone
    releases 0

    git -C work push -q origin HEAD
    waits 1 "shop does not run $(short)."
    said "Release shop $(short)"
    releases 1

    # One push has both commits, because the follower looks again soon after a release.
    edit_application work && publish_work
    waits 1 "shop does not run $(short), which is newer and contains $(short HEAD~)." HEAD~
    releases 2

    git -C cluster revert --no-commit HEAD
    push_cluster
    waits 1 "shop has had $(short), and was rolled back"

    # The problem of one commit does not end the wait for its correction.
    echo TITLE=Shop >work/.env && publish_work
    waits 1 "Release shop $(short)"
    echo API_TOKEN=hunter2hunter2 >>work/.env && publish_work
    waits 1 'may contain credentials'
    rm work/.env && publish_work
    waits 1 "Release shop $(short)"

    git -C work remote set-url origin "file://$PWD/other.git"
    waits 1 'No application on the watched branch follows'
}

wait_only_for_the_stacks_that_the_commit_concerns() {
    new_checkout
    git -C work push -q origin main:staging
    add "file://$PWD/shop.git" --follow
    windlass app add "file://$PWD/shop.git#staging" --name trial --host trial.example.org --follow
    sed -i 's|^x-follow: .*|x-follow: { branch: main, paths: [web] }|' cluster/stacks/shop/compose.yaml
    publish_cluster
    start_sleeping_worker
    local first
    first=$(short)
    git -C work switch -qc staging && publish_work
    waits 1 "trial does not run $(short)." -C ../cluster
    if said 'shop does'; then false; fi

    git -C work push -q origin HEAD:main
    waits 1 "shop does not run $first; $(short) changes none of its"
    said "trial does not run $(short)."
    releases 0
    # With -C, a revision is still the cluster's.
    waits 1 'was not rolled out' -C ../cluster HEAD
    if said 'does not run'; then false; fi
}

wait_for_five_pushes_a_second_apart() {
    new_checkout
    add work --name shop --follow
    publish_cluster
    start_worker one
    eventually alerts 'was not rolled out'
    # A follower cannot tell when the first version that it sees was pushed, so the burst must come after that one.
    publish_work
    eventually releases 1
    for _ in {1..5}; do publish_work && sleep 1; done
    waits 1 "Release shop $(short)"
    releases 2 || releases 3
}
