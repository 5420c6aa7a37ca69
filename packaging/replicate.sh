#!/bin/bash
# Keeps the bare repositories of several workers equal. It runs in one of them.
#   (no argument)  as Git's `proc-receive` hook: a push succeeds only once most workers have it
#   --catch-up     completes missed and interrupted pushes, and lists diverged refs in the file `diverged`
#   --repair       also merges diverged refs, and leaves a branch with conflicts to the owner, whose remote is $2
#   --enable       configures Git to use this hook, if there are peers
#   --joining      marks a new repository, which counts for no majority until it has caught up
#
# A lock would not do: a push that dies after it has moved one replica conflicts with the next push that misses
# this replica. So a ref moves only after a majority has voted for its value, in a round of Paxos. Each replica
# stores its vote on each ref as a tag object, and every write is a compare-and-swap of that vote:
#   promised   the last round that began here; earlier rounds can no longer write
#   accepted   the round that proposed `value`
#   published  where a round last put the ref. If it is elsewhere, something other than this hook has moved it.
set -u
export LC_ALL=C GIT_SSH_COMMAND="ssh -F $PWD/ssh_config"
export GIT_{AUTHOR,COMMITTER}_NAME=Windlass GIT_{AUTHOR,COMMITTER}_EMAIL=windlass@localhost

readonly NONE=0000000000000000000000000000000000000000 SOURCES=refs/heads/windlass-sources
readonly PRIVATE=refs/replication JOINING=refs/replication/joining
readonly INTERRUPTED=1 NO_MAJORITY=2 DIVERGED=3 OUTDATED=4
# shellcheck disable=SC2016 # Expanded on the peer.
readonly GIT_THERE='$([ "$(id -u)" = 0 ] || echo sudo -n) env WINDLASS_REPLICA=1 git \
    -c transfer.hideRefs=!refs/replication -c uploadpack.allowAnySHA1InWant=true'

mode=${1:-} remote=${2:-origin}
# This replica is named `.`.
read -ra replicas <<<". $(git config windlass.peers)"
reachable=("${replicas[@]}") unreachable=''
# By "REPLICA REF".
declare -A listed
# By replica, for the ref of the current round.
declare -A tip vote promised accepted value published

say() { printf 'windlass: %s\n' "$@" >&2; }
empty_blob() { git hash-object -w --stdin </dev/null; }

# contains NEWER OLDER
contains() {
    [[ $1 == "$2" || $2 == "$NONE" ]] || git merge-base --is-ancestor "$2" "$1" 2>/dev/null
}

# A joining replica may replace one whose votes are lost.
is_majority() {
    local replica count=0
    for replica; do [[ ${listed[$replica $JOINING]:-} ]] || count=$((count + 1)); done
    ((count * 2 > ${#replicas[@]} || $# == ${#replicas[@]}))
}

# Reading the replicas

# list_refs REPLICA: also fetches their objects. A last line tells an empty replica from an unreachable one.
list_refs() {
    local refs ids id ref
    if [[ $1 == . ]]; then
        refs=$(git for-each-ref --format='%(objectname) %(refname)') || return
    else
        refs=$(git ls-remote --refs --upload-pack="$GIT_THERE upload-pack" "$1:$PWD") || return
        ids=$(cut -f 1 <<<"$refs")
        git rev-list --quiet --objects --stdin --not --all <<<"$ids" ||
            git fetch --quiet --no-tags --no-write-fetch-head --no-auto-gc --stdin \
                --upload-pack="$GIT_THERE upload-pack" "$1:$PWD" <<<"$ids" || return
    fi
    while read -r id ref; do [[ -z $id ]] || echo "$id $1 $ref"; done <<<"$refs"
    echo "yes $1 answered"
}

# An unreachable peer is not tried again, so that it costs a push only one timeout.
list_replicas() {
    local replica id key
    listed=()
    while read -r id key; do listed[$key]=$id; done < <(
        for replica in "${reachable[@]}"; do list_refs "$replica" 2>/dev/null & done
        wait
    )
    reachable=() unreachable=''
    for replica in "${replicas[@]}"; do
        if [[ ${listed[$replica answered]:-} ]]; then reachable+=("$replica"); else unreachable+=" $replica"; fi
    done
}

# The sources come first, because a worker deploys a commit as soon as it sees it.
known_refs() {
    local key
    echo $SOURCES
    for key in "${!listed[@]}"; do
        case ${key#* } in
        "$PRIVATE"/votes/*) git cat-file tag "${listed[$key]}" | sed -n 's/^tag //p' ;;
        refs/heads/* | refs/tags/* | refs/notes/*) echo "${key#* }" ;;
        esac
    done | sort -u | grep -vxF $SOURCES
}

read_votes() {
    local replica text
    # Votes outlive their refs, so by name those of `a` and `a/b` would collide.
    vote_ref=$PRIVATE/votes/$(git hash-object --stdin <<<"$ref")
    for replica in "${reachable[@]}"; do
        tip[$replica]=${listed[$replica $ref]:-$NONE}
        vote[$replica]=${listed[$replica $vote_ref]:-$NONE}
        text="0 0 $NONE $NONE"
        [[ ${vote[$replica]} == "$NONE" ]] || text=$(git cat-file tag "${vote[$replica]}") || return
        read -r "promised[$replica]" "accepted[$replica]" "value[$replica]" "published[$replica]" _ <<<"${text##*$'\n'}"
        # Git may have been killed between moving the ref and the vote.
        [[ ${tip[$replica]} != "${value[$replica]}" ]] || published[$replica]=${tip[$replica]}
    done
}

# Choosing a value

is_settled() {
    local replica
    for replica in "${reachable[@]}"; do
        [[ ${tip[$replica]} == "${tip[.]}" && ${value[$replica]} == "${tip[.]}" ]] || return
    done
}

# Prints what the ref must contain: the latest proposal, and the tips that no round has published.
candidates() {
    local replica latest=. moved=() alike=0
    for replica in "${voters[@]}"; do
        ((${accepted[$replica]} <= ${accepted[$latest]})) || latest=$replica
        [[ ${tip[$replica]} != "${published[$replica]}" ]] || continue
        moved+=("${tip[$replica]}")
        [[ ${tip[$replica]} != "${tip[.]}" ]] || alike=$((alike + 1))
    done
    # Someone who has moved the ref alike on all replicas means it, even if that drops commits.
    if ((alike == ${#replicas[@]})); then echo "${tip[.]}"; else echo "${value[$latest]}" "${moved[@]}"; fi
}

# current_value CANDIDATE...: prints the candidate that contains all others.
current_value() {
    local id newest=$NONE
    for id; do if contains "$id" "$newest"; then newest=$id; fi; done
    for id; do contains "$newest" "$id" || return; done
    echo "$newest"
}

most_replicated_first() {
    local id replica count
    for id; do
        count=0
        for replica in "${voters[@]}"; do if contains "${tip[$replica]}" "$id"; then count=$((count + 1)); fi; done
        echo "$count $id"
    done | sort -rn | uniq | cut -d ' ' -f 2
}

# merged_value CANDIDATE...: a merge rewinds no worker's branch, and every clone can pull it.
merged_value() {
    local id side tree merged=$NONE resolved=${listed[. $ref-diverged-resolved]:-$NONE}
    if [[ $resolved != "$NONE" && $(current_value "$resolved" "$@") == "$resolved" ]]; then
        echo "$resolved"
        return
    fi
    for id in $(most_replicated_first "$@"); do
        if contains "$merged" "$id"; then continue; fi
        if contains "$id" "$merged"; then
            merged=$id
        elif [[ $ref == refs/tags/* ]]; then
            git update-ref "$ref-${id:0:8}" "$id" || return
            say "$ref: its other value is now $ref-${id:0:8}"
        else
            say "$ref: merging ${id:0:8} into ${merged:0:8}"
            if ! tree=$(git merge-tree --write-tree "$merged" "$id" 2>/dev/null); then
                if [[ $ref == refs/heads/* && $ref != "$SOURCES" ]]; then
                    for side; do [[ $side == "$NONE" ]] || git update-ref "$ref-diverged-${side:0:8}" "$side"; done
                    return 1
                fi
                tree="$merged^{tree}"
                # Sources are found anywhere in their branch's history.
                [[ $ref == "$SOURCES" ]] ||
                    say "they conflict, so the files of ${merged:0:8} stay. After a pull, this shows the changes left out: git diff ${merged:0:8}...${id:0:8}"
            fi
            merged=$(git commit-tree -p "$merged" -p "$id" -m "Merge the workers' diverged repositories" "$tree") || return
        fi
    done
    echo "$merged"
}

# Voting

# write_vote REPLICA TIP: fails if its vote or its ref has changed since they were read.
write_vote() {
    local id object=${value[$1]} options='' updates
    # The tag carries a proposal's objects only until the ref has them, so that a rewritten branch frees them.
    [[ $object != "$NONE" && $object != "$2" ]] || object=$(empty_blob)
    id=$(printf 'object %s\ntype %s\ntag %s\ntagger Windlass <windlass@localhost> 0 +0000\n\n%s\n' \
        "$object" "$(git cat-file -t "$object")" "$ref" \
        "$round ${accepted[$1]} ${value[$1]} ${published[$1]} $nonce" | git mktag) || return
    if [[ $1 == . ]]; then
        printf 'update %s %s %s\n' "$ref" "$2" "${tip[.]}" "$vote_ref" "$id" "${vote[.]}" |
            grep -v "$NONE $NONE" | git update-ref --stdin || return
    else
        updates=("--force-with-lease=$vote_ref:${vote[$1]#"$NONE"}" "$id:$vote_ref")
        [[ $2${tip[$1]} == "$NONE$NONE" ]] || updates+=("--force-with-lease=$ref:${tip[$1]#"$NONE"}" "${2#"$NONE"}:$ref")
        # Only a ref that moves wakes the peer's worker.
        [[ $2 != "${tip[$1]}" ]] || options='-c core.hooksPath=/dev/null'
        git push --quiet --atomic --receive-pack="$GIT_THERE $options receive-pack" "$1:$PWD" "${updates[@]}" || return
    fi
    echo "$id"
}

# write_votes [TIP]: a replica that fails leaves the round, which needs this replica and a majority.
write_votes() {
    local replica status printed remaining=()
    while read -r replica status printed; do
        if [[ $status == 0 ]]; then
            vote[$replica]=${printed##* }
            remaining+=("$replica")
        else
            last_error="${replica/#./this worker}: $printed"
        fi
    done < <(
        for replica in "${voters[@]}"; do
            {
                printed=$(write_vote "$replica" "${1:-${tip[$replica]}}" 2>&1)
                echo "$replica $? ${printed//$'\n'/ }"
            } &
        done
        wait
    )
    voters=("${remaining[@]}")
    [[ " ${voters[*]} " == *" . "* ]] && is_majority "${voters[@]}"
}

run_round() {
    local voters=("${reachable[@]}") round=1 nonce replica ids chosen outcome=0
    is_majority "${voters[@]}" || return $NO_MAJORITY
    read_votes || return $INTERRUPTED
    if [[ -z $new ]] && is_settled; then return 0; fi

    # Two rounds with the same number must not take each other's votes for their own.
    read -r nonce </proc/sys/kernel/random/uuid
    for replica in "${voters[@]}"; do ((${promised[$replica]} < round)) || round=$((${promised[$replica]} + 1)); done
    write_votes || return $INTERRUPTED

    read -ra ids < <(candidates)
    if ! chosen=$(current_value "${ids[@]}"); then
        [[ $mode == --repair ]] || return $DIVERGED
        chosen=$(merged_value "${ids[@]}") || return $DIVERGED
    fi
    if [[ -z $new || $chosen == "$new" ]]; then
        :
    elif [[ $chosen == "$old" ]] || { contains "$chosen" "$old" && contains "$new" "$chosen"; }; then
        chosen=$new
    # Another round may have completed this push, and a later push may already build on it.
    elif ! { contains "$new" "$old" && contains "$chosen" "$new"; }; then
        # The round goes on, so that a pull from this replica gets the newer commits.
        outcome=$OUTDATED
    fi

    for replica in "${voters[@]}"; do accepted[$replica]=$round value[$replica]=$chosen; done
    write_votes || return $INTERRUPTED
    for replica in "${voters[@]}"; do published[$replica]=$chosen; done
    write_votes "$chosen" || return $INTERRUPTED
    return $outcome
}

# agree REF [OLD NEW]: brings the reachable replicas to one value, which is NEW if the push still fits.
agree() {
    local ref=$1 old=${2:-} new=${3:-} vote_ref attempt began outcome last_error=''
    for attempt in {1..8}; do
        began=${EPOCHREALTIME/./}
        ((attempt == 1)) || list_replicas
        run_round
        outcome=$?
        ((outcome == INTERRUPTED)) || return $outcome
        # A rival needs about as long as this round took, unless this one waited for a timeout.
        timeout 10 sleep "$(((${EPOCHREALTIME/./} - began) * (100 + RANDOM % (attempt * 200)) / 100))e-6"
    done
    say "$last_error"
    return $INTERRUPTED
}

explain() {
    case $1 in
    "$NO_MAJORITY") echo "a change needs more than half of the workers, not counting new ones that have yet to catch up; start these, or finish their \`windlass worker install\`:$unreachable" ;;
    "$DIVERGED") echo "the workers' repositories have diverged: run \`windlass worker repair\`" ;;
    "$OUTDATED") echo "another push came first: run \`windlass pull\`, and push again" ;;
    "$INTERRUPTED") echo "the workers did not confirm the change, which may still take effect: try again in two minutes" ;;
    esac
}

# Receiving a push

# Prints Git's packets up to the next flush, one on each line.
read_packets() {
    local size
    while read -rN 4 size && [[ $size != 0000 ]]; do
        head -c $((16#$size - 4)) | tr -d '\0\n'
        echo
    done
}

packet() { printf '%04x%s' $((${#1} + 4)) "$1"; }

# objection REF OLD NEW: Git leaves its own checks to this hook, and a vote cannot be withdrawn.
objection() {
    local setting=receive.denyNonFastForwards
    [[ $3 != "$NONE" ]] || setting=receive.denyDeletes
    if [[ $3 == "$NONE" && $1 == "$(git symbolic-ref HEAD)" ]]; then
        echo "the watched branch cannot be deleted"
    elif ! printf 'start\nupdate %s %s\nprepare\nabort\n' "$1" "$3" | git -c core.filesRefLockTimeout=5000 update-ref --stdin >/dev/null; then
        echo "Git cannot write this ref"
    elif contains "$3" "$2"; then
        return
    elif [[ $1 == refs/heads/* && $(git config --bool $setting) == true ]]; then
        echo "$setting is set"
    elif [[ $unreachable ]]; then
        # The dropped commits may hold a secret, and an unreachable worker would keep them.
        echo "rewriting or deleting $1 needs all workers; unreachable:$unreachable"
    fi
}

# push_ref REF OLD NEW
push_ref() {
    if ! contains "$3" "$2"; then
        # A tip that no round has published would otherwise return after an interrupted rewrite.
        agree "$1" || return
        list_replicas
    fi
    agree "$@"
}

receive() {
    local commands old new ref reason behind=''
    read_packets >/dev/null
    packet version=1
    printf 0000
    commands=$(read_packets)
    if [[ ${WINDLASS_REPLICA:-} ]]; then
        while read -r _ _ ref; do packet "ok $ref" && packet "option fall-through"; done <<<"$commands"
    else
        list_replicas </dev/null
        grep -q " $SOURCES\$" <<<"$commands" || agree $SOURCES </dev/null
        while read -r old new ref; do
            reason=$(objection "$ref" "$old" "$new")
            [[ $reason ]] || push_ref "$ref" "$old" "$new" </dev/null || reason=$(explain $?)
            if [[ $reason ]]; then packet "ng $ref $reason"; else packet "ok $ref" && behind=$unreachable; fi
        done < <(grep " $SOURCES\$" <<<"$commands"; grep -v " $SOURCES\$" <<<"$commands")
        [[ -z $behind ]] || say "unreachable, and updated later:$behind"
    fi
    printf 0000
}

# Maintenance

# Git holds these files for an instant, but leaves them behind when it is killed.
remove_stale_locks() {
    find . -path ./objects -prune -o -type f \( -name '*.lock' -o -name packed-refs.new \) -mmin +1 -exec rm -f {} +
}

settle_all() {
    local ref outcome failed=0 diverged=''
    list_replicas
    for ref in $(known_refs); do
        agree "$ref" && continue
        outcome=$? failed=1
        ((outcome != NO_MAJORITY)) || { say "$(explain $outcome)" && return 1; }
        [[ $mode == --repair && $outcome == "$DIVERGED" ]] || say "$ref: $(explain $outcome)"
        ((outcome != DIVERGED)) || diverged+=" $ref"
    done
    if [[ $diverged ]]; then echo "diverged:$diverged" >diverged; else rm -f diverged; fi
    return $failed
}

# A round succeeds without some peers, so only a new listing shows that all have everything.
is_all_settled() {
    local ref vote_ref
    list_replicas
    is_majority "${reachable[@]}" || return
    for ref in $(known_refs); do read_votes && is_settled || return; done
}

# The owner merges the sides in a checkout, because choosing one would deploy without the other's changes.
explain_conflicts() {
    local ref side sides refs=()
    [[ ! -e diverged ]] || read -ra refs < <(cut -d : -f 2 diverged)
    for ref in "${refs[@]}"; do
        sides=$(git for-each-ref --format='%(refname:lstrip=2)' "$ref-diverged-[0-9a-f]*")
        [[ $sides ]] || { say "$ref: it could not be merged" && continue; }
        say "the workers' commits on ${ref#refs/heads/} conflict, so it stays as it is. Merge them in your checkout, and commit each resolution:"
        printf '    git fetch %s\n' "$remote" >&2
        for side in $sides; do printf '    git merge %q\n' "$remote/$side" >&2; done
        printf '    git push %s %q\n    windlass worker repair\n' "$remote" "HEAD:$ref-diverged-resolved" >&2
    done
}

# A deletion needs all workers. Without them these branches stay, which does no harm.
delete_merged_sides() {
    local id side
    [[ -z $unreachable ]] || return 0
    while read -r id side; do
        if [[ $side =~ ^(.*)-diverged-(resolved|[0-9a-f]{8})$ && ${listed[. ${BASH_REMATCH[1]}]:-} ]] &&
            git merge-base --is-ancestor "$id" "${BASH_REMATCH[1]}"; then
            push_ref "$side" "$id" "$NONE" </dev/null
        fi
    done < <(git for-each-ref --format='%(objectname) %(refname)' refs/heads)
}

admit_joining() {
    local replica
    [[ ${!listed[*]} == *"$JOINING"* ]] && is_all_settled || return
    git update-ref -d $JOINING
    for replica in "${reachable[@]:1}"; do
        [[ -z ${listed[$replica $JOINING]:-} ]] ||
            git push --quiet --receive-pack="$GIT_THERE -c core.hooksPath=/dev/null receive-pack" "$replica:$PWD" ":$JOINING"
    done
}

enable_hook() {
    local kind
    if ((${#replicas[@]} > 1)); then
        git config --replace-all transfer.hideRefs $PRIVATE "^$PRIVATE\$" || return
        for kind in heads tags notes; do git config --replace-all receive.procReceiveRefs refs/$kind refs/$kind || return; done
    else
        git config --unset-all receive.procReceiveRefs
        git for-each-ref --format='delete %(refname)' $PRIVATE | git update-ref --stdin
        rm -f diverged
    fi
    # A repository from 0.5.0 has this hook, which would replicate each push a second time.
    rm -f hooks/update
}

case $mode in
'') receive ;;
--enable) enable_hook ;;
--joining) git update-ref $JOINING "$(empty_blob)" ;;
--catch-up)
    ((${#replicas[@]} > 1)) || exit 0
    remove_stale_locks
    # Unreachable workers and diverged refs have their own alerts, so the unit does not fail.
    if settle_all; then admit_joining || true; fi
    ;;
--repair)
    remove_stale_locks
    # The second pass replicates the tags that the first has renamed, and the sides of a conflict.
    settle_all || [[ -e diverged ]] || exit 1
    settle_all || { explain_conflicts && exit 1; }
    is_all_settled || { say "$(explain $INTERRUPTED)" && exit 1; }
    delete_merged_sides
    [[ -z $unreachable ]] || say "unreachable, and not compared:$unreachable"
    echo "The repositories of the reachable workers agree. Update your checkout with: windlass pull"
    ;;
*) say "unknown option $mode" && exit 2 ;;
esac
