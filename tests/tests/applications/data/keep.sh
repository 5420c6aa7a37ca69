# shellcheck shell=bash
# The second half of storage.sh: data that containers wrote outside of any volume.

move() { windlass run stacks move "$1" --yes; }
# database PATH: a script that writes a file with SQLite's header.
database() { printf %s "printf \"SQLite format 3\\\\0\" >$1; busybox truncate -s 4096 $1"; }
written() { on vps1 'wc -l <acknowledged'; }
grows() { [ "$(written)" -gt "$1" ]; }

is_whole() {
    eventually grows "$(written)"
    on vps1 'cat acknowledged' | sort >../acknowledged
    is '' comm -23 ../acknowledged <(inside shop web 'ls /rails/storage/ab' | sort)
    is $'101:102:750\n101:102:640' inside shop web 'stat -c %u:%g:%a /rails/storage /rails/storage/production.sqlite3'
    is /etc inside shop web 'busybox readlink /rails/storage/link'
}

step "caches refuse nothing"
rm -rf stacks/*
roll
stack shop <<'END'
x-node: vps1
services:
  web:
    image: REGISTRY/plain:1
    command: [busybox, nc, -ll, -p, "8000", -e, sh, -c, "read row && echo >/rails/storage/ab/$$row && echo $$row"]
    stop_signal: SIGKILL
    ports: ["9001:8000"]
    environment: { RELEASE: one }
END
stack blog <<'END'
x-node: vps1
services:
  web:
    image: REGISTRY/plain:1
    # It stands for the code's folder.
    working_dir: /etc/nginx
    stop_signal: SIGKILL
    environment: { RELEASE: one }
  worker: { image: "REGISTRY/plain:1", stop_signal: SIGKILL, deploy: { replicas: 2 }, environment: { RELEASE: one } }
END
roll
inside shop web "mkdir -p /app/static/media /app/tmp; echo >/app/static/media/a.png; $(database /app/tmp/a.db); ln -s /var/lib /app/uploads"
windlass run stacks restart shop

step "a database and uploads refuse a release, a restart and a stop"
inside shop web "mkdir -p /rails/storage/ab /app/media; echo >/app/media/a.png; cd /rails/storage; $(database production.sqlite3)
    chown -R 101:102 .; chmod 750 .; chmod 640 production.sqlite3; ln -s /etc link"
on vps1 'touch acknowledged; cat >client; systemd-run --quiet bash /root/client' <<'END'
while sleep 0.2; do nc -w 1 127.0.0.1 9001 <<<"$EPOCHREALTIME" >>/root/acknowledged; done
END
before=$(containers vps1 shop)
edit shop s/one/two/
fails roll
names web-storage:/rails/storage app-media:/app/media 'stacks move shop' 'stacks accept shop'
fails windlass run stacks stop shop --yes
names 'a database in /rails/storage'
fails windlass run stacks restart shop
names 'a database in /rails/storage'

step "a new volume is refused even after consent"
accept shop
edit shop 's|^  web:|&\n    volumes: ["web-storage:/rails/storage"]\n    entrypoint: [sh, -c, "echo >/rails/storage/late; false"]|
    $ a volumes: { web-storage: {} }'
fails roll
names 'does not have that data yet'
is "$before" containers vps1 shop

step "a copy that fails half-way loses nothing"
on vps1 'printf "#!/bin/sh\ncase \$* in *windlass-move) head -c 2000 | /bin/tar \"\$@\"; exit 2; esac; exec /bin/tar \"\$@\"" | install /dev/stdin /usr/local/bin/tar'
fails move shop
names 'still in its containers'
on vps1 'rm /usr/local/bin/tar'
fails windlass run stacks restart shop
names 'a move was interrupted'
fails roll
names 'a move was interrupted'

step "after a rollback, the former release runs with the copy"
fails move shop
names 'exited with status 1'
is RELEASE=one inside shop web 'test -e /rails/storage/late && env | grep RELEASE'
is_whole

step "the correction is rolled out, and the consent for the other folder lasts"
edit shop /entrypoint:/d
roll
inside shop web 'mkdir -p /app/media; echo >/app/media/a.png'
windlass run stacks restart shop
is_whole

step "a database among the code gets another folder, and the uploads of replicas are merged"
inside blog web "$(database db.sqlite3); echo row >db.sqlite3-wal; chown 101:102 db.sqlite3*"
workers=$(containers vps1 blog_worker)
for id in $workers; do on vps1 "docker exec $id sh -c 'mkdir /uploads; echo >/uploads/$id'"; done
edit blog s/one/two/
fails roll
names web-data:/data 'open /data/db.sqlite3'
edit blog 's|^  web:|&\n    volumes: ["web-data:/data"]\n    command: "false"|; s|deploy: { replicas: 2 }|volumes: ["./uploads:/uploads"]|
    $ a volumes: { web-data: {} }'
inside blog web 'mkdir /attachments; echo >/attachments/disposable'
fails roll
# This consent covers only the folder that got no volume.
accept blog
fails roll
names 'volume at /data does not have' 'volume at /uploads does not have'
fails move blog
names 'blog is DOWN: web stays stopped'
fails windlass run stacks restart blog web
names 'without its data'
edit blog /command:/d
roll
is $'101:102\n101:102\nrow' inside blog web 'stat -c %u:%g /data /data/db.sqlite3; cat /data/db.sqlite3-wal'
is "$workers" inside blog worker 'ls /uploads'
