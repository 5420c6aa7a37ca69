# shellcheck shell=bash
# Roles and lag, wherever the owner looks.

# The command's output on one line, without HTML tags. An unrelated alert may make it fail.
words_of() { { "$@" || true; } | sed 's/<[^>]*>//g' | tr -s '\n ' ' '; }

# names_roles COMMAND...
names_roles() {
    local printed synchronous part
    synchronous=$(sql postgres "SELECT application_name FROM pg_stat_replication WHERE sync_state = 'sync'") || return
    printed=$(words_of "$@")
    for part in "primary on $(primary)" "synchronous standby on $synchronous" 'postgresql lag: [0-9.]+ (.i)?B on vps'; do
        [[ $printed =~ $part ]] || fail "$*: expected \"$part\", got: $printed" || return
    done
}

status_shown() {
    local plan
    settled
    eventually 180 names_roles api /
    eventually 60 names_roles windlass status
    contains 'synchronous standby' words_of windlass status --full
    words_of windlass status --format json | jq -e --arg primary "$(primary)" '.health.values |
        .["postgresql role"][$primary].text == "primary" and (.["postgresql lag"] | length == 2 and (has($primary) | not))' | grep -x true
    plan=$(windlass drill --plan)
    names_roles echo "$plan"
    [[ $plan != *'site notes'* ]] || fail "the site has a single point of failure: $plan"
}

# alerts_after LINE CHANGE
alerts_after() { alerts | tail -n "+$(($1 + 1))" | jq -c --arg change "$2" 'select(.change == $change)' | grep .; }

# The cluster counts as healthy some checks before the end of an alert is announced.
all_resolved() {
    healthy && alerts | jq -se 'map(select(.kind | test("^(roll|rolled-back|refused|)$") | not)) |
        group_by([.kind, .subject]) | all(last.change == "resolved")'
}

# The lag changes all the time under the writers.
stopped_member_alerts_once() {
    local node seen
    start_writers
    eventually 300 all_resolved
    node=$(primary)
    seen=$(alerts | wc -l)
    on "$node" 'systemctl stop windlass-patroni'
    eventually 300 alerts_after "$seen" opened
    names_roles alerts_after "$seen" opened
    on "$node" 'systemctl start windlass-patroni'
    eventually 300 alerts_after "$seen" resolved
    stop_writers
    no_write_lost
    alerts | tail -n "+$((seen + 1))" | jq -r '"\(.change) \(.subject)"' | diff - <(printf '%s postgresql\n' opened resolved)
}
