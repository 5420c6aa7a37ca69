#!/bin/sh
# Windlass: pushes the applications' sources that the stacks name, to the branch windlass-sources.
#   REMOTE URL            as Git's pre-push hook, for the commits that are pushed; also explains a rejection
#   REMOTE                for HEAD
#   --purge REMOTE FILE   removes the releases that have this file, and keeps them from returning
# A commit of the branch has:
#   TREE/      each tree as a folder, so that a forge runs none of the application's workflows
#   .current/  the newest trees again, because Git sends only differences between files of the same path
#   .running   the trees that the nodes ran when a worker last pushed
#   .purged    the blob and path of each purged file
# shellcheck disable=SC2046,SC2086 # Lists of ids are split into words.
set -eu
export LC_ALL=C
branch=windlass-sources stacks=':/*compose.y*ml' kept_releases=20 most_commits=30
mode=head tips='' may_be_new=''

say() { printf 'windlass: %s\n' "$@" >&2; }
fail() { say "$@" && exit 1; }
exists() { git cat-file -e "$1" 2>/dev/null; }
# among WORD WORD...
among() { word=$1 && shift && case " $* " in *" $word "*) ;; *) return 1 ;; esac; }
unique() { awk 'NF && !seen[$0]++'; }

# What the stacks need

# named FILES COMMIT...
named() {
    files=$1 && shift
    [ $# = 0 ] || git grep --no-color -hoE 'tree://[0-9a-f]{40}' "$@" -- "$files" | sed 's,.*/,,' | unique
}

# The unpushed commits that change a stack's sources; the options limit them.
releases() { git log --no-show-signature --format=%H "$@" $tips --not "--remotes=$remote" -- "$stacks"; }

# A revert may return to them. A checkout may still have unpushed ones with credentials, which 0.7.0 listed in this file.
replaced_before_the_push() {
    for tree in $superseded; do
        grep -qs "$tree" "$(git rev-parse --git-common-dir)/windlass-exposed" || echo "$tree"
    done
}

# Of each stack on any branch, because a pull request may be merged later.
recent_releases() {
    commits="$tips $(echo "$heads" | grep -v "refs/heads/$branch\$" | cut -f 1)"
    named "$stacks" $commits
    git -c core.quotePath=false grep --no-color --full-name -lF tree:// $commits -- "$stacks" | cut -d : -f 2- | unique |
        while read -r file; do
            file=":(top,literal)$file"
            named "$file" $(git log --no-show-signature --format=%H -G tree:// --max-count=$kept_releases $commits -- "$file")
        done
}

explain_missing() {
    found=$(git grep --no-color --no-line-number --no-column --full-name -oE "tree://$1(#[0-9a-f]{40})?" $tips -- "$stacks" | head -n 1)
    stack=$(basename "$(dirname "${found%:tree://*}")")
    case $found in *'#'*) version=${found##*#} ;; *) version=FOLDER ;; esac
    say "the sources of $stack are no longer stored, so the nodes cannot build this version." \
        "Store them again with: windlass app release $stack $version --push"
}

# What the branch has

has_all() {
    commit=$1 && shift
    for tree; do exists "$commit:$tree" || return 1; done
}

# stored OPTION...: the trees in the branch's history.
stored() {
    for commit in ${parent:+$(git rev-list "$@" "$parent")}; do git ls-tree --full-tree --name-only "$commit"; done |
        grep -xE '[0-9a-f]{40}' | unique
}

# versions FILE COMMIT...: its blobs in their history, the newest first. 0.5.0's hook leaves these files out.
versions() {
    file=$1 && shift
    [ $# = 0 ] || git rev-list --topo-order "$@" | sed "s/\$/:$file/" | git cat-file --batch-check='%(objectname)' |
        sed 's/.* missing$/none/' | unique
}

contents() { grep -vx none | while read -r blob; do git cat-file blob "$blob"; done; }
# files_of TREE [PATH]
files_of() { git -c core.quotePath=true --literal-pathspecs ls-tree -r --full-tree "$@" | cut -d ' ' -f 3-; }
is_purged() { [ -s "$purged" ] && files_of "$1" | grep -xFf "$purged" >/dev/null; }

usable() {
    for tree; do
        if exists "$tree" && ! is_purged "$tree"; then echo "$tree"; fi
    done | unique
}

# Writing the branch

# branch_tree TREE...
branch_tree() {
    current=$(usable $needed | awk '{ printf "040000 tree %s\t%d\n", $0, NR }' | git mktree)
    {
        for tree; do printf '040000 tree %s\t%s\n' "$tree" "$tree"; done
        printf '040000 tree %s\t.current\n' "$current"
        [ -z "$running" ] || printf '100644 blob %s\t.running\n' "$(echo "$running" | git hash-object -w --stdin)"
        [ ! -s "$purged" ] || printf '100644 blob %s\t.purged\n' "$(git hash-object -w --stdin <"$purged")"
    } | git mktree
}

commit() { git commit-tree $sign -m "Store the applications' sources" "$@"; }

# push COMMIT [OPTION]. Searching large files for deltas takes minutes, and a sparse walk would resend a moved tree.
push() { git -c core.bigFileThreshold=2m -c pack.useSparse=false push --no-verify ${2:-} "$remote" "$1:refs/heads/$branch"; }

# Pushes a new root with what may still be needed. It arrives as a second parent, so that Git sends no file again.
restart_branch() {
    lacking=$(for id in $(echo "$heads" | cut -f 1); do exists "$id" || echo "$id"; done)
    [ -z "$lacking$depth" ] || git fetch --quiet --no-tags ${depth:+--unshallow} "$remote" $lacking $parent || return 1
    all=$(stored)
    # Another push may have stored its sources, and not yet moved its branch.
    earlier=$(for tree in $(recent_releases) $(stored --max-count=5); do if among "$tree" $all; then echo "$tree"; fi; done)
    root=$(commit "$(branch_tree $(usable $wanted $earlier))") || return 1
    pushed=$root
    [ -z "$(tip_of $branch)" ] || pushed=$(commit -p "$parent" -p "$root" "$root^{tree}") || return 1
    push "$pushed"
}

is_restarted() { exists "$parent^2" && ! exists "$parent^2^" && git diff-tree --quiet "$parent" "$parent^2"; }

# replace_history OLD NEW
replace_history() {
    refusal=$(push "$2" "--force-with-lease=refs/heads/$branch:$1" 2>&1) && return
    advice="Allow force pushes to $branch, and have all workers running."
    [ $mode != purge ] || fail "$refusal" "the file is still in the branch's history. $advice Then repeat this command."
    say "older sources stay until a later release can rewrite their branch. $advice"
    return 1
}

# The history ends one release after the restart, because mirrors have the root by then, and fetch no file again.
push_release() {
    tree=$(branch_tree $wanted) || return 1
    if [ -n "$(tip_of $branch)" ] && is_restarted; then
        next=$(commit -p "$parent^2" "$tree") || return 1
        replace_history "$parent" "$next" && return
    fi
    if [ -n "$parent" ] && [ "$(git rev-list --count "$parent")" -ge $most_commits ]; then
        restart_branch
    else
        next=$(commit ${parent:+-p "$parent"} "$tree") && push "$next"
    fi
}

add_purged() {
    found=$(for tree in $(stored); do files_of "$tree" -- "$1"; done | unique)
    if [ -z "$found" ]; then
        cut -f 2- "$purged" | grep -xF -e "$1" >/dev/null && return
        fail "no stored release has $1; give its path from the top of the application's repository"
    fi
    deployed=$(tip_of "$(git branch --show-current)")
    [ -n "$deployed" ] || fail "check out the branch that the worker watches"
    exists "$deployed" || fail "run \`windlass pull\` first"
    in_use=$(for tree in $(usable $(named "$stacks" "$deployed")); do files_of "$tree" -- "$1"; done)
    found=$(printf '%s\n' "$found" | grep -vxF -e "$in_use") || fail "the current release has $1: first push a release without it"
    [ -z "$in_use" ] || say "the current release also has $1, and that version of it stays"
    printf '%s\n' "$found" | sort -u -o "$purged" - "$purged"
}

# A worker's scratch clone has the ref, and other clones pass on what a worker has written.
read_notes() {
    running=$(git ls-tree --full-tree --name-only refs/windlass/running 2>/dev/null) ||
        running=$(versions .running $parent | grep -vx none | head -n 1 | contents)
    versions .purged $parent $(fetched '*') | contents | sort -u >"$purged"
}

check_needed() {
    for tree in $needed; do
        if ! exists "$tree"; then
            explain_missing "$tree"
        elif is_purged "$tree" && [ -n "$(releases -S "$tree" --max-count=1)" ]; then
            fail "the sources $tree have a purged file, and are never stored again: release a version without it"
        fi
    done
}

# Whether a commit of the branch is older than a purge, or was written by a hook that knows of none.
may_have_purged() {
    [ -s "$purged" ] && [ "$(versions .purged "$parent")" != "$(git hash-object --stdin <"$purged")" ]
}

# These refs have kept `git gc` from deleting unpushed trees.
finish() {
    for tree in $(git for-each-ref --format='%(objectname)' refs/windlass/trees); do
        if exists "$tracking:$tree" || is_purged "$tree" || { among "$tree" $superseded && ! among "$tree" $wanted; }; then
            git update-ref -d "refs/windlass/trees/$tree"
        fi
    done
    [ $mode != purge ] || say "$purge is purged from $branch at $remote"
    exit 0
}

# The remote

tip_of() { echo "$heads" | awk -v ref="refs/heads/$1" '$2 == ref { print $1 }'; }
fetched() { git for-each-ref --sort=-committerdate --format='%(objectname)' "refs/remotes/$1/$branch"; }

is_own() {
    if chosen=$(git config --bool "remote.$remote.windlassSources"); then
        [ "$chosen" = true ]
    else
        among "$remote" origin windlass || [ "$(git remote)" = "$remote" ]
    fi
}

# The decision stays with Git, because a hook cannot see --force.
explain_rejection() {
    say "$remote has commits that you lack, such as the worker's releases." \
        "run \`windlass pull\` in the cluster's checkout, and push again."
}

read_push() {
    while read -r _ commit ref old; do
        [ "$ref" != "refs/heads/$branch" ] || exit 0
        case $commit in *[!0]*) tips="$tips $commit" ;; esac
        case $old in *[!0]*) exists "$old" || explain_rejection ;; *) may_be_new=1 ;; esac
    done
    if [ -z "$tips" ]; then
        tips=$(git rev-parse --quiet --verify "refs/remotes/$remote/$(git branch --show-current)") || exit 0
        # Git does not list a rejected branch whose newer commits are fetched already.
        git merge-base --is-ancestor "$tips" HEAD || explain_rejection
    fi
}

case $#:${1:-} in
3:--purge) mode=purge remote=$2 purge=$3 tips=HEAD ;;
1:[!-]*) remote=$1 tips=HEAD ;;
2:[!-]*)
    mode=hook remote=$1
    [ "$remote" != "$(git remote get-url --push origin 2>/dev/null)" ] || remote=origin
    read_push
    ;;
*) fail "give REMOTE, or --purge REMOTE FILE" ;;
esac
tracking=refs/remotes/$remote/$branch
needed=$(named "$stacks" $tips)
unpushed=$(releases -G tree:// --max-count=50)
[ -n "$needed$unpushed" ] || [ $mode = purge ] || exit 0
if [ $mode = hook ]; then
    if ! is_own; then
        git config "remote.$remote.windlassSources" >/dev/null ||
            say "this remote gets no application's sources. If the cluster deploys from it, run: git config remote.NAME.windlassSources true"
        exit 0
    fi
    if [ -z "$may_be_new$unpushed" ] && has_all "$tracking" $needed; then exit 0; fi
fi

superseded=$(named "$stacks" $unpushed)
depth='' sign=''
[ "$(git rev-parse --is-shallow-repository)" = false ] || depth=--depth=100
[ "$(git config --bool commit.gpgSign)" != true ] || sign=-S
if ! git var GIT_COMMITTER_IDENT >/dev/null 2>&1; then
    export GIT_AUTHOR_NAME=Windlass GIT_COMMITTER_NAME=Windlass EMAIL=windlass@localhost
fi
purged=$(mktemp)
trap 'rm -f "$purged"' EXIT

# Another release may move the branch meanwhile.
for _ in 1 2 3; do
    heads=$(git ls-remote --heads "$remote")
    parent=$(tip_of $branch)
    if [ -n "$parent" ]; then
        if [ -n "$depth" ] || ! exists "$parent"; then git fetch --quiet $depth "$remote" "refs/heads/$branch"; fi
        exists "$parent" || continue
    elif [ -z "$heads" ] && git ls-remote --get-url "$remote" | grep -qE '^(https?://|(ssh://)?(git|gitea|forgejo)@)'; then
        # A forge makes the first branch that it gets the default one.
        say "this repository is new, so run \`git push\` once more, for the applications' sources"
        exit 0
    elif [ -z "$depth" ] && { [ -z "$heads" ] || ! exists "$tracking"; }; then
        # A new remote also gets the earlier sources, but a deleted branch does not get them back.
        parent=$(fetched '*' | head -n 1)
    fi
    read_notes
    if [ $mode = purge ]; then add_purged "$purge"; else check_needed; fi
    wanted=$(usable $needed $(replaced_before_the_push) $running)
    if [ -n "$parent" ] && may_have_purged; then
        restart_branch || continue
        [ "$pushed" = "$root" ] || replace_history "$pushed" "$root" || true
    elif [ -n "$wanted" ] && { [ -z "$(tip_of $branch)" ] || ! has_all "$parent" $wanted; }; then
        say "pushing the applications' sources"
        push_release || continue
    fi
    finish
done
exit 1
