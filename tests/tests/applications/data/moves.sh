#!/bin/bash
# `windlass run stacks move` takes data between nodes and GlusterFS, while a client keeps writing.
# shellcheck source=tests/tests/applications/data/owner.sh
. "$(dirname "$0")/owner.sh"

move() { windlass run stacks move wiki --yes; }
inside() { windlass run stacks exec wiki web -- sh -c "$1" </dev/null 2>/dev/null; }
listing() { inside 'cd /a/odd; busybox stat -c "%N %a %u:%g %h %s %Y" *; busybox stat -c "%a %u" /a; busybox md5sum big; cat /b/file'; }
written() { on vps1 'wc -l <acknowledged'; }
grows() { [ "$(written)" -gt "$1" ]; }

is_whole() {
    eventually grows "$(written)"
    on vps1 'cat acknowledged' >../acknowledged
    inside 'ls /a/rows' | sort >../rows
    is '' comm -23 <(sort ../acknowledged) ../rows
    is "$files" listing
    awk 'last && $1 - last > 3 { gap = $1 - last } { last = $1 } END { print NR " writes; the last pause took " gap + 0 " s" }' ../acknowledged
}

windlass component add gluster >/dev/null
sed -i 's/\[swarm/&, gluster/' nodes/vps[12].yaml
set_up 'deadline: 10s'
image nginx plain:1 'WORKDIR /'
on vps1 'tar c images' | on vps2 'tar x'
stack wiki <<'END'
x-node: vps1
services:
  web:
    image: REGISTRY/plain:1
    command: [busybox, nc, -ll, -p, "8000", -e, sh, -c, "read row && echo >/a/rows/$$row && echo $$row"]
    stop_signal: SIGKILL
    ports: ["9001:8000"]
    volumes: ["pages:/a", "./uploads:/b"]
  tidy: { image: "REGISTRY/plain:1", command: "ls /a", x-schedule: "@daily", volumes: ["pages:/a"] }
volumes: { pages: {} }
END
roll
on vps1 'bash -e' <<'END'
echo upload >/var/lib/windlass-stacks/data/wiki/uploads/file
cd /var/lib/docker/volumes/wiki_pages/_data
mkdir rows odd; cd odd
head -c 30M /dev/urandom >big; ln big link; ln -s /nowhere dangling; truncate -s 20M sparse; echo >$'a \n*\xff'
chown -hR 101:102 ..; chmod 2750 .. big; python3 -c 'import os; os.setxattr("big", "user.note", b"kept")'
END
on vps1 'touch acknowledged; cat >client; systemd-run --quiet bash /root/client' <<'END'
nodes=$(docker node ls -q | xargs docker node inspect -f '{{.Status.Addr}}')
while sleep 0.3; do
    for node in $nodes; do nc -w 1 "$node" 9001 <<<"$EPOCHREALTIME" >>/root/acknowledged; done
done
END
files=$(listing)
fails move
names 'no data of wiki is waiting'

step "the plan and the refusal name the command, which stops nothing before its question"
on vps1 'windlass-stacks run wiki web true busybox sleep 9999'
before=$(containers vps1)
edit wiki s/vps1/vps2/
fails roll
names 'To move it'
said=$(windlass plan --retry 2>&1) || true
names 'push, then run'
fails windlass run stacks move wiki </dev/null
names comparing 'wiki_tidy, wiki_web' 'on vps1 is running, and will be ENDED' 'not run'
is "$before" containers vps1

step "after Ctrl-C in the final copy, the stack runs on its old data"
set -m
move >../output 2>&1 </dev/null &
set +m
eventually grep -q 'last changes' ../output
kill -INT -- "-$!"
if wait $!; then fail 'the move ignored Ctrl-C'; fi
grep 'starting web again' ../output
is '' containers vps1 wiki_run
is_whole

step "if the roll does not use the copy, the stack returns to its old data, and the copy is void"
edit wiki s/vps2/vps1/
commit
fails move
names 'is verified' 'starting web again'
is_whole
edit wiki s/vps1/vps2/
edit wiki 's|command: \[busybox|entrypoint: [sh, -c, "echo late >/a/late; false"]\n    &|'
fails roll
names 'To move it'

step "a rollback does not serve the old data, and the command brings the new data back"
fails move
names 'former files are in' 'The data returns to the volume wiki_pages on vps1'
is_whole
is late inside 'cat /a/late'

step "a volume is shared before its commit, and a failed roll leaves the stack on the copy"
edit wiki '/entrypoint/d; s/vps2/vps1/'
roll
windlass run stacks move wiki share=pages --yes
is_whole
# No alert while its commit is due.
on vps1 'windlass-stacks status wiki'
edit wiki 's/pages: {}/pages: { x-shared: true }/; s|command: \[busybox|entrypoint: [sh, -c, "echo later >/a/late; false"]\n    &|'
fails roll
names 'exited with status 1'
is_whole
is later on vps2 'cat /srv/shared/wiki/pages/late'

step "after a revert, the command copies it back"
edit wiki '/entrypoint/d; s/{ x-shared: true }/{}/'
commit
move
is_whole
is later on vps1 'cat /var/lib/docker/volumes/wiki_pages/_data/late'
on vps1 'windlass-stacks status wiki'

step "the uploads in two nodes' containers are merged, and x-node chooses among their databases"
stack blog <<'END'
x-app: &app { image: "REGISTRY/plain:1", command: [busybox, nc, -ll, -p, "8000", -e, "true"], stop_signal: SIGKILL }
services:
  web: { <<: *app, ports: ["9002:8000"] }
  api: { <<: *app, ports: ["9003:8000"] }
END
roll
is - on vps2 'windlass-stacks status wiki'
for node in $NODES; do
    on "$node" "docker exec $(containers "$node" blog_web) sh -c 'mkdir /uploads; echo >/uploads/$node'"
    on "$node" "docker exec $(containers "$node" blog_api) sh -c 'mkdir /db; echo $node >/db/ibdata1'"
done
edit blog 's|9002:8000"]|&, volumes: ["uploads:/uploads"]|; s|9003:8000"]|&, volumes: ["db:/db"], x-node: vps2|
    $ a volumes: { db: {}, uploads: { x-shared: true } }'
fails roll
names 'uploads in /uploads' 'a database in /db'
windlass run stacks move blog --yes
is $'vps1\nvps2' on vps2 'windlass-stacks exec blog web ls /uploads'
is vps2 on vps2 'windlass-stacks exec blog api cat /db/ibdata1'
is vps1 on vps1 'cat /var/lib/windlass-stacks/data/blog/api-*/ibdata1'
rm -r stacks/blog

step "a worker rolls the move to GlusterFS, for two nodes"
commit
git remote remove origin
windlass worker install --yes --no-acme
edit wiki '/x-node/d; s|./uploads|uploads|; s/pages: {}/pages: { x-shared: true }, uploads: { x-shared: true }/'
commit
git push
move
is_whole
on vps1 'test -s /var/lib/docker/volumes/wiki_pages/_data/odd/big'

step "and back to one node, from the worker's machine"
edit wiki 's/x-shared: true//g; 1i x-node: vps2'
commit
git push
on vps1 'windlass run stacks move wiki --yes'
is_whole
is "b'kept'" on vps2 "python3 -c 'import os; print(os.getxattr(\"/var/lib/docker/volumes/wiki_pages/_data/odd/big\", \"user.note\"))'"
windlass run stacks job wiki tidy
