#!/bin/sh
# compare.sh ADDRESS ADDRESS: prints how two members relate: same, diverged, apart (two clusters) or unreachable.
# Reads go through the leader, so neither lag nor concurrent writes look like a difference.
set -eu
one=$1 other=$2

ask() { # ADDRESS ARGUMENT…
    endpoint=https://$1:2379
    shift
    windlass-etcdctl --endpoints="$endpoint" --dial-timeout=2s --command-timeout=2s "$@" 2>/dev/null
}
conclude() { echo "$1" && exit; }
revision_in() { printf '%s\n' "$1" | sed -n 's/^"Revision" : //p'; }
keys_in() { printf '%s\n' "$1" | grep -vE '^"(MemberID|Revision|RaftTerm)" : '; }
revision_at() { answer=$(ask "$1" get health --write-out=fields) && revision_in "$answer"; }

conclude_different() {
    ours=$(ask "$one" member list) || conclude unreachable
    theirs=$(ask "$other" member list) || conclude unreachable
    if [ "$ours" = "$theirs" ]; then conclude diverged; else conclude apart; fi
}

first=$(ask "$one" get '' --from-key --write-out=fields) || conclude unreachable
revision=$(revision_in "$first")
if ! second=$(ask "$other" get '' --from-key --rev="$revision" --write-out=fields); then
    reached=$(revision_at "$other") || conclude unreachable
    [ "$reached" -lt "$revision" ] || conclude unreachable
    conclude_different
fi
[ "$(keys_in "$first")" = "$(keys_in "$second")" ] || conclude_different
if [ "$(revision_in "$second")" -gt "$revision" ]; then
    reached=$(revision_at "$one") || conclude unreachable
    [ "$reached" -ge "$(revision_in "$second")" ] || conclude_different
fi
conclude same
