#!/bin/bash
# Data outside volumes raises an alert, postpones restarts, is saved when its container ends, and returns into a volume.
# shellcheck source=tests/tests/applications/data/owner.sh
. "$(dirname "$0")/owner.sh"

saved=/var/lib/docker/windlass-saved
# inside NODE STACK SCRIPT
inside() { on "$1" "windlass-stacks exec $2 web sh -c '$3'"; }
recover() { windlass run stacks recover "$@" --yes; }
alerts() { said=$(windlass status 2>&1 | tr -s ' \n' ' ') || true; [[ $said == *"$1"* ]]; }
runs_anew() { now=$(containers "$1" "$2") && [ -n "$now" ] && [ "$now" != "$3" ]; }

# sql FILE STATEMENT: on a database of the blog. Like a server that is killed, it leaves its last rows in the journal.
sql() {
    on vps2 "python3 - \$(docker inspect -f '{{.GraphDriver.Data.MergedDir}}' $(containers vps2 blog))$1 '$2'" <<'SCRIPT'
import os, sqlite3, sys
path = sys.argv[1]
if path.endswith("/data/db.sqlite3"):
    path = "/var/lib/docker/volumes/blog_web-data/_data/db.sqlite3"
database = sqlite3.connect(path, isolation_level=None)
database.executescript("PRAGMA journal_mode = WAL; CREATE TABLE IF NOT EXISTS posts (day)")
print(*(row[0] for row in database.execute(sys.argv[2])), flush=True)
os._exit(0)
SCRIPT
}

windlass component add upgrades >/dev/null
sed -i "s/at: Sun 04:00/at: ''/; s|\*-\*-\* 00/6:37|2199-01-01|" components/upgrades/component.yaml
set_up 'deadline: 20s'
faulty_registries
stack blog <<'END'
x-node: vps2
services:
  web: { image: "REGISTRY/app:1", working_dir: /, stop_signal: SIGKILL }
END
stack album <<'END'
x-node: vps2
services:
  web: { image: "REGISTRY/app:1", stop_signal: SIGKILL, volumes: [] }
END
stack thumbs <<'END'
x-node: vps2
services:
  web: { image: "REGISTRY/app:1", stop_signal: SIGKILL, depends_on: { prepare: { condition: service_completed_successfully } } }
  prepare: { image: "REGISTRY/app:1", command: [sh, -c, "mkdir /uploads; echo >/uploads/of-a-job"] }
END
roll

step "caches and jobs raise no alert"
inside vps2 album 'mkdir -p /tmp/uploads /app/media/cache; echo >/tmp/uploads/a; echo >/app/media/cache/a'
windlass status

step "data raises an alert, which ends when it is accepted"
inside vps2 thumbs 'mkdir -p /srv/jane/uploads; echo >/srv/jane/uploads/a'
eventually alerts 'data of thumbs outside volumes: /srv/... of web'
names 'windlass run stacks move thumbs'
fails windlass run stacks move thumbs --yes
names 'give it the volume' :/srv/jane/uploads
windlass run stacks accept thumbs --yes
windlass status

step "an upgrade installs what needs no restart"
sql /db.sqlite3 'INSERT INTO posts VALUES ("monday")'
inside vps2 album 'echo first >/app/media/a'
eventually alerts '/ of web'
eventually alerts '/app/media of web'
before=$(containers vps2)
on vps2 'bash -e' <<'END'
mkdir -p /srv/mirror tree/DEBIAN
package() {
    printf '%s\n' "Package: $1" "Version: $2" 'Architecture: all' 'Maintainer: root' 'Description: test' >tree/DEBIAN/control
    file=/srv/mirror/$1.deb
    dpkg-deb --build tree "$file"
    sum=$(sha256sum <"$file")
    printf '%s\n' "$(cat tree/DEBIAN/control)" "Filename: ./$1.deb" "Size: $(stat -c %s "$file")" "SHA256: ${sum%% *}" '' >>/srv/mirror/Packages
}
package widget 1
dpkg --install /srv/mirror/widget.deb
rm /srv/mirror/Packages
package widget 2
package containerd 99
package docker.io 99
rm -f /etc/apt/sources.list.d/*
echo 'deb [trusted=yes] file:/srv/mirror ./' >/etc/apt/sources.list
touch /run/reboot-required
END
said=$(windlass run upgrades now --node vps2 2>&1) || fail "$said"
names 'packages upgraded: 1; kept back:' docker.io containerd 'restarts are postponed' 'windlass run stacks move blog'
is 2 on vps2 "dpkg-query -W -f '\${Version}' widget"
is "$before" containers vps2
on vps2 'rm /run/reboot-required; : >/srv/mirror/Packages; apt-get update'

step "a removal saves the files, and clean does not offer them"
mv stacks/album ..
roll
is first on vps2 "cat $saved/album/*/files/a"
said=$(windlass clean)
names 'only copy: web of album had uploads in /app/media'
fails windlass clean "$(on vps2 "echo $saved/album/*")" --yes

step "they return with the application"
mv ../album stacks
roll
eventually alerts 'saved data of album: /app/media of web'
names 'windlass run stacks recover album'
fails recover album
names 'app-media:/app/media'
edit album 's|volumes: \[|&"app-media:/app/media"|; $ a volumes: { app-media: {} }'
roll
inside vps2 album 'echo second >/app/media/b'
recover album
is $'first\nsecond' inside vps2 album 'cat /app/media/a /app/media/b'

step "a restart of Docker and a crash save the database, and nothing that is accepted"
before=$(containers vps2 blog)
on vps2 "systemctl restart docker && ls $saved/blog/*/files/db.sqlite3-wal"
eventually on vps2 'docker node ls'
eventually runs_anew vps2 blog "$before"
sql /db.sqlite3 'INSERT INTO posts VALUES ("tuesday")'
before=$(containers vps2 blog)
on vps2 "docker kill $before"
eventually runs_anew vps2 blog "$before"
eventually alerts 'saved data of blog'
eventually on vps2 "[ ! -e $saved/thumbs ]"

step "the copy that lived longest returns, unless the owner chooses another"
edit blog 's|SIGKILL|&, volumes: ["web-data:/data"]|; $ a volumes: { web-data: {} }'
roll
sql /data/db.sqlite3 'INSERT INTO posts VALUES ("wednesday")'
said=$(recover blog 2>&1) || fail "$said"
echo "$said"
names REPLACES "copy=web-$before-1" '_data.before-'
is monday sql /data/db.sqlite3 'SELECT day FROM posts'
windlass status
recover blog "copy=web-$before-1"
is tuesday sql /data/db.sqlite3 'SELECT day FROM posts'
windlass clean "$saved/blog/web-$before-1" --yes

step "the pause of a restore saves the files"
inside vps2 album 'mkdir /attachments; echo paused >/attachments/c'
id=$(on vps1 "docker service inspect -f '{{.ID}}' \$(docker service ls -qf name=album)")
on vps1 "windlass-stacks pause $id && windlass-stacks resume $id"
is paused on vps2 "cat $saved/album/*/files/c"

step "a reboot is refused, and a node that loses the component saves its files"
inside vps2 blog 'mkdir /attachments; echo last >/attachments/a'
fails windlass run upgrades reboot --node vps2 --yes
names 'nothing was changed' 'windlass run stacks move blog'
rm -r components/stacks stacks
sed -i '/^components:/d; /^policy:/a\  limits: { files: 100% }' cluster.yaml
roll
is last on vps2 "cat $saved/blog/*/files/a"
