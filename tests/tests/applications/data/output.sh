#!/bin/bash
# Output that the owner asked for arrives unaltered, and logs stay masked.
# shellcheck disable=SC2016 # the containers expand the variables, and `${key}` is a placeholder
# shellcheck source=tests/tests/applications/data/owner.sh
. "$(dirname "$0")/owner.sh"

shows() { said=$("$@" 2>&1) || fail "$* failed: ${said:0:2000}"; }
lacks() {
    local words
    for words; do [[ $said != *"$words"* ]] || fail "the output has '$words'"; done
}
finds() { shows windlass app logs shop "${@:2}" && [[ $said == *"$1"* ]]; }
set_key() { printf %s "$1" | windlass secret set key; }
# say_part SERVICE LABEL BYTES PART: the output of say.sh becomes that of the service's container on vps2.
say_part() { on vps2 "windlass-stacks exec shop $1 sh -c 'sh /say.sh ${*:2} >/proc/1/fd/1 2>/proc/1/fd/2'" </dev/null; }
is_logged() { on vps2 "docker logs \$(docker ps -qf label=windlass.service=$1) 2>&1 | grep -aqF '$2'" </dev/null; }
# say SERVICE LABEL BYTES: each part follows once Docker has stored the previous one. A terminal has only one stream.
say() {
    say_part "$@" start
    if [ "$1" != terminal ]; then
        eventually is_logged "$1" "$2"
        say_part "$@" between
        eventually is_logged "$1" "between $2"
    fi
    say_part "$@" end
}
# lost COMMAND: the bytes that a reader misses if it pauses until fill.sh has ended. The number arrives only if the relay
# takes the rest of the output. Otherwise the pause times out, long after Docker has discarded that rest.
lost() {
    local pause="timeout 30 sh -c 'until [ -s printed ]; do sleep 0.1; done'"
    on vps2 "received=\$($1 sh /fill.sh 2>printed | { head -c 1; $pause || true; cat; } | wc -c); echo \$((\$(cat printed) - received))" </dev/null
}

set_up 'deadline: 60s'
image postgres postgres:15 'USER postgres' 'CMD ["/start"]' 'VOLUME /var/lib/postgresql/data'
image postgres app:1 'USER postgres'
on vps1 'tar c images' | on vps2 'tar x'
set_key first-k3y-välue-tail
stack shop <<'END'
x-app: &app
  image: REGISTRY/app:1
  init: true
  command: sleep 9999
  environment: { KEY: "${key}" }
  volumes: ["./say.sh:/say.sh:ro", "./fill.sh:/fill.sh:ro"]
services:
  pg:
    image: REGISTRY/postgres:15
    x-node: vps1
    environment: { POSTGRES_USER: shop, POSTGRES_PASSWORD: "${password}" }
    volumes: ["pg:/var/lib/postgresql/data"]
  plain: { <<: *app, x-node: vps2 }
  private: { <<: *app, x-node: vps2, logging: { driver: local } }
  terminal: { <<: *app, x-node: vps2, tty: true }
volumes: { pg: {} }
x-secrets: [password]
END
cat >stacks/shop/say.sh <<'END'
# LABEL BYTES [PART]: Docker cuts the line so many bytes into the secret, and standard error gets a line between the parts.
for part in ${3:-start between end}; do
    case $part in
    start) printf "%$((16384 - $2 - ${#1} - 1))s%s %s" '' "$1" "$KEY" ;;
    between) echo "between $1" >&2 ;;
    end) printf ' \033[31mОшибка\033[0m:\tdisk full\n' ;;
    esac
done
END
cat >stacks/shop/fill.sh <<'END'
# Prints until its output is full, and then ends with the number of bytes on standard error.
busybox timeout -s KILL 5 sh -c 'n=0; while printf %4000s .; do echo $((n += 4000)) >>/tmp/printed.$0; done' $$ 2>/dev/null
busybox tail -n 1 /tmp/printed.$$ >&2
END
roll

step "commands pass every byte, also to a slow reader"
{ head -c 7000000 /dev/urandom; printf 'first-k3y-välue-tail\r\n\xff\0'; head -c 7000000 /dev/urandom; } >../bytes
for verb in exec run; do
    windlass -q app $verb shop plain -- sh -c 'cat >/tmp/bytes; cat /tmp/bytes >&2; cat /tmp/bytes' <../bytes 2>../errors >../output
    cmp ../bytes ../output || fail "app $verb altered standard output"
    cmp ../bytes ../errors || fail "app $verb altered standard error"
    is 7 eval "windlass app $verb shop plain -- sh -c 'exit 7' </dev/null; echo \$?"
    is y eval "windlass app $verb shop plain -- busybox yes </dev/null 2>/dev/null | head -n 1"
done
is 1 eval "windlass app exec shop plain -- sh -c 'echo ran; exit 75' </dev/null 2>../errors | grep -c ran"
grep -q 'the command ended with status 75' ../errors || fail "$(cat ../errors)"
is 0 lost 'windlass-stacks exec shop plain'
is 0 lost 'windlass-stacks run shop plain false'
shows script -qec "$PROGRAM app exec shop plain -- sh -c 'test -t 1 && echo \$KEY'" /dev/null </dev/null
names first-k3y-välue-tail
shows script -qec "$PROGRAM -q app exec shop plain -- sh -c 'echo \$KEY >&2' 2>../errors" /dev/null </dev/null
is first-k3y-välue-tail cat ../errors
eventually windlass db shell shop -- -c "CREATE TABLE users AS SELECT 'first-k3y-välue-tail' AS email"
is $'email\nfirst-k3y-välue-tail' windlass -q db shell shop -- --csv -c 'TABLE users' </dev/null
windlass db dump shop --output ../dump.gz
shows zcat ../dump.gz
names first-k3y-välue-tail 'dump complete'

step "the mask and the search hold across Docker's cut"
eval "exec env $PROGRAM app logs shop --follow --grep followed" >../followed 2>&1 &
follower=$!
eventually grep -q 'No line matches' ../followed
for service in plain private terminal; do
    # The twelfth byte is the first half of a character.
    for bytes in 7 12; do say $service "followed-$service-$bytes" $bytes; done
done
eventually grep -q followed-terminal-12 ../followed
kill "$follower"
are_masked() {
    for line in {plain,private,terminal}-{7,12}; do names "followed-$line \${key} Ошибка:"; done
    lacks first- -tail
}
said=$(cat ../followed)
are_masked
for text in $'оШИБКА:\tdisk' '${key} ош'; do
    shows windlass app logs shop --grep "$text"
    are_masked
done
shows windlass app logs shop
are_masked
names 'plain@vps2 | between followed-plain-7'
shows windlass app logs shop --grep first-k --grep k3y
names 'No line matches'
windlass app run shop plain --detach -- sh /say.sh detached 7
eventually finds 'ended with status 0' run
names 'detached ${key} Ошибка'

step "a failed roll's secret is masked in its report, and on a node that the roll never reached"
working=$(git rev-parse HEAD)
set_key failed-k3y-value-tail
edit shop 's|^  plain:|  job: { <<: *app, x-node: vps2, restart: "no", command: ["sh", "-c", "sh /say.sh job 7; echo job $$KEY; exit 1"] }\n&|'
said=$(roll 2>&1) && fail "the roll has succeeded"
names 'job ${key}'
lacks failed- -tail
shows windlass app logs shop job --node vps2
names 'job ${key}'
lacks failed- -tail
git checkout "$working" -- .

step "masks outlast the secret's replacement and the stack's removal"
set_key second-k3y-value
roll
rm -r stacks/shop
roll
# The agent knows the secrets of a node's last two releases.
for round in 1 2; do
    sed -i "s/deadline: [0-9]*s/deadline: 6${round}s/" cluster.yaml
    roll
done
for node in '' --node=vps2; do
    shows windlass run stacks logs shop $node -- --grep ошибка
    names 'followed-plain-7 ${key}' 'followed-terminal-12 ${key}' 'job ${key}'
    lacks k3y -tail
done
is 600 on vps2 'stat -c %a /var/lib/docker/windlass-logs/shop/.secrets/known.json'
