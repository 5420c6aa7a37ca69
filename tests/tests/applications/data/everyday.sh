# shellcheck shell=bash
# The owner's everyday commands on two nodes. It continues databases.sh, whose stack `shop` has two databases on vps2.

# shows COMMAND...: succeeds, and keeps the output for `names`.
shows() { said=$("$@" 2>&1) || fail "$* failed: $said"; }
lacks() { [[ $said != *"$1"* ]] || fail "the output has '$1': ${said:0:2000}"; }
finds() { shows windlass app logs diary "${@:2}" && [[ $said == *"$1"* ]]; }
# say NODE SERVICE COMMAND: the command's output becomes that of the service's container.
say() { on "$1" "windlass-stacks exec diary $2 sh -c 'exec >/proc/1/fd/1; $3'" </dev/null; }
visit() { on "$1" "curl -so /dev/null -w '%{http_code}' -H 'Host: diary.example.org' 127.0.0.1/"; }
count() { for node in $NODES; do containers "$node" "$1"; done | wc -l; }
deploy() { windlass app "$@" && roll; }

step "logs outlive a release, are merged by time, and mark the new version"
on vps2 'docker rm -f next-pg next-maria' >/dev/null
image postgres app:2 'USER postgres'
on vps1 'tar c images' | on vps2 'tar x'
sed -i 's/notice: 1s,/& log_space: 200M,/' cluster.yaml
mkdir -p sites
printf 'hosts: [diary.example.org]\non: { stack: diary }\nhealth: { path: /up }\n' >sites/diary.yaml
stack diary <<'END'
x-app: &app
  image: REGISTRY/app:1
  init: true
  environment: { TITLE: "it's {{ a }} $$diary", KEY: "${password}" }
  volumes: ["./motto:/motto:ro"]
services:
  web:
    <<: *app
    command: sh -c 'echo up >/tmp/up; echo page >/tmp/index.html; echo web starts; exec busybox httpd -vvf -p 8000 -h /tmp'
    ports: ["9003:8000"]
  worker: &worker
    <<: *app
    command: sh -c 'echo worker starts; exec sleep 9999'
    mem_limit: 40m
  private:
    <<: *worker
    logging: { driver: local }
  nightly:
    <<: *app
    command: echo swept the floor
    x-schedule: "@yearly"
END
echo 'carpe diem' >stacks/diary/motto
roll
# shellcheck disable=SC2016 # the container expands it
say vps2 web 'echo "first <Error> of 100% with $KEY" | busybox cut -c1-26; echo "key $KEY"'
say vps1 web 'echo second error'
say vps2 web 'echo third error'
windlass run stacks job diary nightly
between=$(date -u +%FT%T.%NZ)
edit diary s/app:1/app:2/
roll
say vps1 web 'echo fourth error'
windlass run stacks job diary nightly
shows windlass app logs diary --grep ERROR
[[ $said == *'web@vps2 | first'*'web@vps1 | second'*'web@vps2 | third'*'version 2 replaces 1'*fourth* ]] || fail "$said"
shows windlass app logs diary --grep '<error> of 100%' --grep "key \${password}" --until "$between"
names 'first <Error>' "key \${password}"
lacks second
shows windlass app logs diary --grep '.*' --grep error --since "$between"
names fourth
lacks third
shows windlass app logs diary nightly
[ "$(grep -c swept <<<"$said")" = 2 ] || fail "$said"
shows windlass app logs diary private
names 'worker starts'
shows windlass app logs diary web
names url:/up
shows windlass app logs diary web --hide-probes --since 1h
names 'third error'
lacks url:/up
fails windlass app logs diary wbe
names "no service 'wbe'"

step "a node that cannot be read is named"
on vps2 'systemctl stop windlass-stacks-images.socket'
shows windlass app logs diary --grep error
names 'the lines of vps2 are missing' second
shows windlass app logs diary --grep error --node vps2
names third
lacks second
on vps2 'systemctl start windlass-stacks-images.socket'

step "--follow continues with the next container"
eval "exec env $PROGRAM app logs diary web --follow --grep news" >../followed 2>&1 &
follower=$!
eventually grep -q 'No line matches' ../followed
windlass app restart diary web
say vps2 web 'echo the news'
eventually grep -q 'web@vps2 | the news' ../followed
kill "$follower"

step "a flood loses only its own oldest lines, and that is reported"
say vps1 web 'busybox yes flood-of-a-line-that-is-long-enough-to-fill-the-share-soon-0123456789012345678901234567890123456789 | busybox head -n 1200000; echo flood over'
eventually finds 'flood over' web --grep 'flood over'
eventually on vps1 "[ \$(du -sm /var/lib/docker/windlass-logs/diary | cut -f1) -le 135 ]"
shows windlass app logs diary --since 1h --grep 'worker starts' --grep 'third error'
names 'worker starts' 'third error' 'lines of web@vps1 from' 'were dropped'
shows windlass app logs shop --grep 'ready to accept'
names pg@vps2

step "a search of 1 GB takes seconds, in constant memory"
on vps1 "systemctl stop windlass-stacks-addresses; python3 - <<'END'
import os, time
os.mkdir(folder := '/var/lib/docker/windlass-logs/diary/old')
for number in range(100):
    moment = time.strftime('%Y-%m-%dT%H:%M:%S', time.gmtime(time.time() - 9000 + 60 * number))
    line = '{\"log\":\"%s\\\\n\",\"stream\":\"stdout\",\"time\":\"' + moment + '.5Z\"}\n'
    usual = line % '203.0.113.7 - - GET /items/42?page=3 HTTP/1.1 200 5120 Mozilla/5.0 (X11; Linux)'
    open(f'{folder}/c_{number}_1_1.log', 'w').write(usual * (10**7 // len(usual)) + line % f'needle {number}')
END"
began=$SECONDS
is 100 on vps1 'ulimit -d 200000; windlass-stacks logs --local --grep NEEDLE diary old | wc -l'
echo "the search took $((SECONDS - began)) s"
on vps1 'rm -r /var/lib/docker/windlass-logs/diary/old; systemctl start windlass-stacks-addresses'

step "top shows limits, and a kill for lack of memory"
worker_node=vps1
[ -n "$(containers vps1 diary_worker)" ] || worker_node=vps2
# shellcheck disable=SC2016 # the container expands it
say "$worker_node" worker 'x=$(busybox head -c 90000000 /dev/zero | busybox tr "\0" x)' || true
is_killed() { shows windlass app top diary && [[ $said == *'ran out of memory'* ]]; }
eventually is_killed
echo "$said"
names 'diary web vps1' 'diary web vps2' '40 MiB'
lacks shop
fails on "$worker_node" 'windlass-stacks status diary'
names 'cause: worker ran out of memory' 'its limit is 40 MiB'

step "scale sets replicas and nodes"
deploy scale diary worker=3 web=vps2
is 3 count diary_worker
is 1 count diary_private
is '' containers vps1 diary_web
is 200 visit vps1
deploy scale diary worker=1 web=all
is 2 count diary_web

step "a stop outlasts another release, and a one-off container runs meanwhile"
deploy stop diary
is 0 count diary_
is 503 visit vps1
shows windlass app run diary --detach -- sh -c 'echo begun; until [ -e /tmp/go ]; do sleep 1; done; echo finished; exit 3'
run=$(sed -n 's/^Started the run \([0-9a-f]*\) on vps1.*/\1/p' <<<"$said")
edit shop 's/^  page:/&\n    environment: { A: b }/'
roll
is 1 count diary_
on vps1 "docker exec diary_run_$run sh -c ': >/tmp/go'"
eventually finds "run $run ended with status 3" run
names begun finished
shows windlass app run diary --detach -- sleep 999
eval "$(sed -n 's/^End it early: *//p' <<<"$said")"
# shellcheck disable=SC2016 # the container expands them
is "it's {{ a }} \$diary carpe diem a;\$(b) piped" windlass app run diary -- sh -c 'echo "$TITLE" $(cat /motto) "$1" $(cat)' - 'a;$(b)' <<<piped
status=0
said=$(windlass app run diary -- sh -c 'echo once; exit 75' </dev/null) || status=$?
[ "$status $said" = '75 once' ] || fail "status $status: $said"
shows script -qec "$PROGRAM app run diary -- sh -c 'test -t 0 && echo a terminal'" /dev/null </dev/null
names 'a terminal'
is 0 count diary_
is stopped on vps1 'windlass-stacks status diary'
fails windlass app restart diary
names 'windlass app start diary'

step "a stopped service keeps its storage under another name too"
windlass app stop shop maria
roll
edit shop 's/^  maria:/  renamed:/; s/"maria:/"other:/; s/{ maria: {} }/{ other: {} }/; s/pg, maria,/pg,/'
fails roll
names 'shop_maria' 'windlass run stacks accept'
git checkout HEAD~ -- .
commit
windlass app start shop
roll

step "a failed start is rolled back to the stop, and the next one serves"
windlass app start diary
edit diary 's/echo web starts;/exit 1;/'
fails roll
is 0 count diary_
edit diary 's/exit 1;/echo web starts;/'
roll
is 200 visit vps1
is 200 visit vps2

step "logs outlive a restart of Docker"
on vps2 'systemctl restart docker'
eventually finds 'third error' --grep third

step "a database in a container has a shell, a dump and its queries"
eventually windlass db shell shop pg -- -c 'SELECT 1'
fails windlass db shell shop
names 'name one of'
is 201 windlass -q db shell shop pg -- -At <<<'SELECT count(*) FROM notes'
eventually windlass db shell shop maria -- -e 'DO 1'
is 201 windlass -q db shell shop maria -- -NB <<<'SELECT count(*) FROM notes'
for server in pg maria; do
    windlass db dump shop "$server" --output "../$server.sql.gz"
    shows zcat "../$server.sql.gz"
    names 'CREATE TABLE' 201
    shows windlass db queries shop "$server"
    names 'No query is blocked' 'The server keeps no totals'
done
fails windlass db dump shop pg --database absent --output ../absent.sql.gz
[ ! -e ../absent.sql.gz ] || fail "a failed dump has left a file"

step "a tunnel reaches the container that replaces it"
eval "exec env $PROGRAM db tunnel shop pg --port 0 --show-password" >../tunnel &
tunnel=$!
eventually grep -q Password ../tunnel
setting() { sed -n "s/^$1: *//p" ../tunnel; }
through() { PGPASSWORD=$1 psql -XAtw -h 127.0.0.1 -p "$(setting Port)" -U shop postgres -c 'SELECT count(*) FROM notes'; }
is 201 through "$(setting Password)"
fails through wrong
windlass app restart shop pg
is 201 through "$(setting Password)"
kill "$tunnel"
