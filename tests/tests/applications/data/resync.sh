#!/bin/bash
# The commands that alerts advise for a broken member or a new machine keep its files and volumes. A member that was cut off catches up.
# shellcheck source=tests/tests/applications/data/owner.sh
. "$(dirname "$0")/owner.sh"
# shellcheck source=tests/tests/applications/data/trials.sh
. "$(dirname "$0")/trials.sh"

resync() { windlass resync "$1" vps3 --confirm vps3; }
has_page() { [ "$(on vps3 'windlass-stacks exec wiki web sh -c "cat /a/file"')" = page ]; }
runs() { [ "$(on vps3 'windlass-stacks exec wiki web sh -c "cat /version"')" = "app:$1" ]; }

windlass component add gluster >/dev/null
sed -i 's/\[swarm/&, gluster/' nodes/vps?.yaml
set_up 'deadline: 20s'
releases_are_tried
faulty_registries
stack wiki <<'END'
services:
  web: { image: "REGISTRY/app:1", x-node: vps3, volumes: ["pages:/a"] }
volumes: { pages: {} }
END
roll
on vps3 'echo page >/var/lib/docker/volumes/wiki_pages/_data/file; echo everywhere >/srv/shared/file'

step "a machine with restored volumes"
on vps3 "rmdir /var/lib/windlass-stacks/data-is-here/wiki; docker kill $(containers vps3 wiki)"
eventually on vps3 'windlass-stacks status wiki | grep "stacks moved wiki"'
windlass run stacks moved wiki --yes
eventually has_page

step "a node that rolls back without the swarm's leader gets its former container when it rejoins"
edit wiki s/app:1/app:2/
mkdir components/cut
cat >components/cut/component.yaml <<'END'
name: cut
on: { nodes: [vps3] }
after: [stacks]
files: [{ path: /etc/cut, content: cut }]
apply:
  - run: |
      [ -z "${WINDLASS_ROLLBACK-}" ] || exit 0
      iptables -t raw -I PREROUTING -p tcp -m multiport --ports 2377 -j DROP
      exit 1
END
fails roll
on vps3 'docker ps --format "{{.Image}}" | grep app:2'
fails windlass status
names 'stacks' vps3
on vps3 'iptables -t raw -D PREROUTING 1'
eventually on vps3 'docker node ls'
git reset --quiet --hard HEAD~
windlass roll --yes
eventually runs 1
edit wiki s/app:1/app:3/
roll
runs 3
has_page

step "a member of the swarm"
said=$(windlass run swarm erase-preview)
names 'kept as /var/lib/docker/swarm.DATE'
on vps3 'systemctl stop docker.socket docker'
resync swarm
on vps3 'ls /var/lib/docker/swarm.*/raft/wal*'
eventually has_page

step "a brick stays in place while its disk has no room for a second copy"
said=$(windlass run gluster erase-preview)
names 'kept in /srv/brick/shared.DATE'
small='mount -t tmpfs -o size=20m small /srv/brick; mkdir /srv/brick/shared; head -c 12M /dev/zero >/srv/brick/shared/large'
said=$(on vps3 "unshare --mount sh -ec '$small; WINDLASS_STEP=join sh -s restart 2>&1 || ls /srv/brick/shared/*'" <components/gluster/member.sh)
names 'too little for a new one' /srv/brick/shared/large

step "a brick with a file that the others lack"
on vps3 'systemctl stop glusterd; echo alone >/srv/brick/shared/unhealed'
resync gluster
is $'everywhere\nalone' on vps3 'cd /srv/brick/shared.*; cat file unhealed'
for node in $NODES; do eventually on "$node" 'grep everywhere /srv/brick/shared/file'; done
