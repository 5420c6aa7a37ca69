#!/bin/bash
# replicas.sh STORY, in an empty folder: pushes to the bare repositories a, b and c, which replicate to each other.
# $OUTDATED names the replicas that have 0.5.0's hook.
set -eEu
here=$(dirname "$(realpath "$0")")
script=$here/../../../packaging/replicate.sh
ROOT=$(pwd -P)
export ROOT PATH=$ROOT/bin:$PATH GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_NOSYSTEM=1
export GIT_{AUTHOR,COMMITTER}_NAME=You GIT_{AUTHOR,COMMITTER}_EMAIL=you@example.org
trap 'echo "FAILED: line $LINENO of ${FUNCNAME[*]:-}, called at ${BASH_LINENO[*]}" >&2' ERR

fail() { echo "FAILED: $*, called at ${BASH_LINENO[*]}" >&2 && exit 1; }
tip() { git -C "$1" rev-parse --quiet --verify "${2:-main}" || echo none; }
has() { git -C "$1" merge-base --is-ancestor "$2" main || fail "$1 lacks $2"; }
push() { git -C work push --quiet "$ROOT/$1" "${@:2}"; }
only_down() { rm -f ./*.down && for name; do touch "$name.down"; done; }
pull() { git -C work fetch --quiet "$ROOT/$1" main && tip "$1"; }
repair() { (cd "$1" && bash -c "$(cat "$script")" replicate --repair); }
catch_up() { for name; do (cd "$name" && "$(find hooks -name update -o -name proc-receive)" --catch-up); done; }

# refused WORDS REPLICA ARGUMENT...
refused() {
    if push "${@:2}" 2>said; then fail "accepted: ${*:2}"; fi
    grep -qF -- "$1" said || fail "not \"$1\": $(cat said)"
}

# all_at ID [REF]
all_at() {
    for name in a b c; do [ "$(tip $name "${2:-}")" = "$1" ] || fail "the replicas differ: $name is not at $1"; done
}

# commit PARENT FILE: prints a commit that gives the file a new text.
commit() {
    git -C work read-tree "${1:---empty}"
    git -C work update-index --add --cacheinfo "100644,$(git -C work hash-object -w --stdin <<<"$EPOCHREALTIME"),$2"
    git -C work commit-tree ${1:+-p "$1"} -m "$2" "$(git -C work write-tree)"
}

upgrade() {
    install -D "$script" "$1/hooks/proc-receive"
    (cd "$1" && hooks/proc-receive --enable)
}

create() {
    git init --quiet --bare --template= --initial-branch=main "$1"
    git -C "$1" config windlass.peers "$(tr -d "$1" <<<'a b c')"
    git -C "$1" config receive.advertisePushOptions true
    git -C "$1" config receive.autoGc false
    if [[ ${OUTDATED:-} == *$1* ]]; then
        install -D "$here/replicate-0.5.0.sh" "$1/hooks/update"
    else
        upgrade "$1"
        (cd "$1" && hooks/proc-receive --joining)
    fi
}

begin() {
    install -D "$here/replicas_ssh.sh" bin/ssh
    declare -f until_lines meet die stall >on_write.sh
    git init --quiet --template= work
    for name in a b c; do create $name; done
    catch_up c
    base=$(commit '' base)
    push a "$base:refs/heads/main"
    all_at "$base"
}

# until_lines FILE COUNT
until_lines() {
    [ "$2" != 0 ] || return 0
    for _ in {1..1500}; do
        if [ -e "$ROOT/$1" ] && [ "$(wc -l <"$ROOT/$1")" -ge "$2" ]; then return; fi
        sleep 0.02
    done
    touch "$ROOT/timed-out"
}

# Holds the first writes of a and b until both have read the replicas.
meet() { until_lines writes.a.b 1 && until_lines writes.b.a 1; }

# Kills the push with all its processes, once b has had $TO_B writes and c has had $TO_C.
die() {
    local -A allowed=([b]=$TO_B [c]=$TO_C)
    [ "$3" -gt "${allowed[$2]}" ] || return 0
    until_lines written.a.b "$TO_B"
    until_lines written.a.c "$TO_C"
    kill -KILL 0
}

# Holds write number $HELD until the file `resume` has a line.
stall() { [ "$3" != "$HELD" ] || until_lines resume 1; }

# killed_push TO_B TO_C REFSPEC
killed_push() {
    rm -f writes.* written.*
    if ON_WRITE=die TO_B=$1 TO_C=$2 setsid --fork --wait git -C work push --quiet "$ROOT/a" "$3" 2>/dev/null; then
        fail "the push was not killed"
    fi
    find a -name '*.lock' -exec touch -d '5 minutes ago' {} +
}

crossing() {
    begin
    for _ in 1 2 3; do
        rm -f writes.* won
        for name in a b; do
            id=$(commit "$base" $name)
            if ON_WRITE=meet push $name "$id:main" 2>"said.$name"; then echo "$id" >>won; fi &
        done
        wait
        catch_up a b c
        base=$(tip a)
        all_at "$base"
        [ "$(cat won)" = "$base" ] || fail "not exactly one push succeeded: $(cat said.?)"
        grep -q 'windlass pull' said.?
    done
}

racing() {
    begin
    for name in a b c; do
        git clone --quiet $name "clone.$name"
        (
            cd "clone.$name"
            for number in 1 2; do
                touch "$name$number" && git add . && git commit --quiet --message "$name$number"
                until git push --quiet 2>/dev/null; do git pull --quiet --rebase; done
                git rev-parse HEAD >>../won
            done
        ) &
    done
    catch_up a b c
    wait
    catch_up a
    all_at "$(tip a)"
    [ "$(wc -l <won)" = 6 ]
    while read -r id; do has a "$id"; done <won
}

# After each kill, the next push misses a replica that the killed push has written to, and the following misses another.
killed() {
    begin
    for row in '0 0 a' '1 0 a' '1 1 a' '1 1 b' '2 1 a' '2 1 b' '2 2 a' '3 2 b'; do
        read -r to_b to_c lost <<<"$row"
        killed_push "$to_b" "$to_c" "$(commit "$base" killed):main"
        visible="$(tip a) $(tip b)"
        if [ -n "$(find a -name '*.lock')" ]; then only_down b c && catch_up a 2>/dev/null; fi
        for step in "$lost c" "c $lost"; do
            read -r down through <<<"$step"
            only_down "$down"
            for attempt in first second none; do
                [ $attempt != none ] || fail "$row: refused after a pull: $(cat said)"
                base=$(commit "$(tip "$through")" next)
                if push "$through" "$base:main" 2>said; then break; fi
            done
            visible+=" $base"
        done
        only_down
        catch_up c
        all_at "$base"
        for id in $visible; do has a "$id"; done
    done
}

overtaken() {
    begin
    for step in 1 2; do
        rm -f writes.* resume won
        slow=$(commit "$base" slow) base=$(commit "$base" quick)
        if ON_WRITE=stall HELD=$step push a "$slow:main" 2>said; then touch won; fi &
        until_lines writes.a.b $step && until_lines writes.a.c $step
        only_down a
        push b "$base:main"
        only_down
        echo >resume
        wait
        [ ! -e won ]
        all_at "$base"
    done
}

forced() {
    begin
    for row in '1 1' '2 1' '3 2'; do
        read -r to_b to_c <<<"$row"
        push a "+$(commit "$base" dropped):main"
        killed_push "$to_b" "$to_c" "+$base:main"
        only_down c
        catch_up a
        kept=$(commit "$(tip b)" kept)
        push b "$kept:main"
        refused 'needs all workers' a "+$base:main"
        only_down
        catch_up c
        all_at "$kept"
    done
    push c "+$base:main"
    catch_up a
    all_at "$base"
}

several_refs() {
    begin
    printf '#!/bin/sh\n{ cat; printenv GIT_PUSH_OPTION_0; } >>received\n' >hook
    for name in a b; do install hook $name/hooks/post-receive; done
    next=$(commit "$base" next) sources=$(commit '' sources)
    git -C work tag --message One v1 "$next"
    only_down c
    rm connections
    push a --atomic -o no-wait "$next:main" "$sources:refs/heads/windlass-sources" "$next:refs/heads/topic" v1
    [ "$(grep -c 'a c' connections)" = 1 ] || fail "waited for the dead peer more than once"
    grep -qx "$base $next refs/heads/main" a/received
    grep -qx no-wait a/received
    grep -m 1 refs/heads b/received | grep -q windlass-sources
    only_down
    push a "$(commit "$next" later):main"
    all_at "$sources" windlass-sources
    refused 'cannot write' a "$next:refs/heads/topic/below"
    refused 'cannot be deleted' a :main
    push b :topic
    push b "$next:refs/heads/topic/below"
    catch_up c
    all_at none topic
    all_at "$(tip work v1)" v1
    git clone --quiet --mirror a mirror
    [ -z "$(git -C mirror for-each-ref refs/replication)" ]
    git -C a fsck --no-dangling
}

replaced() {
    begin
    next=$(commit "$base" next)
    only_down b c
    refused 'more than half' a "$next:main"
    only_down c
    push a "$next:main"
    rm -rf b && create b
    only_down a
    catch_up b c
    refused 'more than half' c "$(commit "$base" other):main"
    only_down
    touch -d '5 minutes ago' b/refs/heads/main.lock b/HEAD.lock
    catch_up b
    all_at "$next"
    only_down a
    push b "$(commit "$next" last):main"
}

upgraded() {
    OUTDATED=abc begin
    for name in a b c; do upgrade $name; done
    for through in c a; do
        base=$(commit "$base" next)
        push $through "$(commit "$base" dropped):main"
        catch_up a
        push $through "+$base:main"
        catch_up a b c
        all_at "$base"
    done
}

# place REPLICA ID [REF]: moves one replica alone.
place() { git -C "$1" fetch --quiet --no-tags "$ROOT/work" "+$2:${3:-main}"; }

rewound_by_hand() {
    begin
    push a "$(commit "$base" dropped):main"
    for name in a b c; do place $name "$base"; done
    catch_up a b c
    all_at "$base"
}

repaired() {
    OUTDATED=abc begin
    for name in a b c; do
        place $name "$(commit "$base" $name)"
        place $name "$(tip $name)" refs/tags/v1
    done
    tips="$(tip a) $(tip b) $(tip c)"
    repair a
    base=$(pull b)
    all_at "$base"
    for id in $tips; do has a "$id"; done
    [ "$(git -C c ls-tree --name-only main | xargs)" = 'a b base c' ]
    [ "$(git -C c tag | wc -l)" = 3 ]

    for name in a b c; do upgrade $name; done
    rare=$(commit "$base" conflict) common=$(commit "$base" conflict)
    place a "$rare" && place b "$common" && place c "$common"
    catch_up a b
    grep -q refs/heads/main b/diverged
    refused 'windlass worker repair' b "$(commit "$common" next):main"
    if repair a 2>said; then fail 'a conflict was decided unasked'; fi
    [ "$(tip a) $(tip b) $(tip c)" = "$rare $common $common" ]
    git clone --quiet "$ROOT/b" owner
    sed -n 's/^    git //p' said | while read -ra words; do
        git -C owner "${words[@]}" </dev/null || { echo both >owner/conflict && git -C owner commit --quiet --all --no-edit; }
    done
    repair a
    base=$(pull b)
    all_at "$(git -C owner rev-parse HEAD)"
    has c "$rare"
    [ "$(git -C c show main:conflict)" = both ]
    [ -z "$(git -C c branch --list '*diverged*')" ]
    catch_up b
    [ ! -e b/diverged ]
    base=$(commit "$base" next)
    push c "$base:main"
    all_at "$base"
}

# release TEXT: commits a stack whose sources have this page, and the file `.env` if TEXT is `leak`.
release() {
    local tree name=page
    [ "$1" != leak ] || name=.env
    tree=$(printf '100644 blob %s\t%s\n' "$(git -C work hash-object -w --stdin <<<"$1")" $name | git -C work mktree)
    install -D /dev/stdin work/stacks/shop/compose.yaml <<<"tree://$tree"
    git -C work add stacks && git -C work commit --quiet --message "$1"
    sources origin
    git -C work push --quiet origin main
}

sources() { (cd work && sh "$here/../../../worker/operations/src/setup/push_sources.sh" "$@"); }
has_leak() { git -C "$1" cat-file -e "$(git hash-object --stdin <<<leak)"; }

purged() {
    begin
    git -C work checkout --quiet --force -B main "$base"
    git -C work remote add origin "$ROOT/a"
    release leak
    release fixed
    only_down c
    if sources --purge origin .env 2>said; then fail "purged without a replica"; fi
    grep -q 'needs all workers' said
    release meanwhile
    only_down
    catch_up c
    has_leak c
    sources --purge origin .env
    release later
    catch_up c b a
    all_at "$(tip work origin/windlass-sources)" windlass-sources
    for name in a b c; do
        find $name -exec touch -d '2 hours ago' {} +
        (cd $name && sh "$here/../../../worker/service/src/daemon/repack.sh")
        if has_leak $name; then fail "$name has kept the file"; fi
        git -C $name fsck --no-dangling
    done
    release last
    all_at "$(tip work)"
}

"$1"
[ ! -e timed-out ] || fail "a write that the story waits for never came"
