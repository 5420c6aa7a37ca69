#!/bin/bash
# Storage that the component of 0.3.0 deployed is left only with consent.
# shellcheck source=tests/tests/applications/data/owner.sh
. "$(dirname "$0")/owner.sh"

inside() { on vps1 "windlass-stacks exec $1 $2 sh -c '$3'"; }
accept() { windlass run stacks accept "$1" --yes; }

step "0.3.0 deploys"
mv components/stacks ../stacks-today
tar -xzf "$project/worker/catalog/releases/05-0.3.0.tar.gz" -C components stacks
set_up 'deadline: 20s'
image nginx plain:1 'CMD ["sleep", "9999"]'
image nginx keeper:1 'CMD ["sleep", "9999"]' 'VOLUME /srv/state'
stack wiki <<'END'
services:
  web:
    image: REGISTRY/plain:1
    stop_signal: SIGKILL
    environment: { SPACE: '{{ index .Service.Labels "com.docker.stack.namespace" }}' }
    volumes: ["pages:/a", "./uploads:/b"]
  filter: { image: "REGISTRY/plain:1", stop_signal: SIGKILL, volumes: ["/etc/filter:/conf"] }
volumes: { pages: {} }
END
stack notes <<'END'
services:
  db:
    image: REGISTRY/keeper:1
    # Like Redis, it saves its latest data when it is stopped.
    command: [sh, -c, "trap 'echo saved >>/srv/state/file; exit' TERM; sleep 9999 & wait"]
    volumes: ["./above:/srv"]
END
roll
inside wiki web 'echo page >/a/file'
inside notes db 'echo note >/srv/state/file; chown -R 101:102 /srv/state; chmod 700 /srv/state'
before=$(containers vps1)

step "the component's update replaces nothing, and reports the unmounted volume"
rm -r components/stacks
mv ../stacks-today components/stacks
roll
is "$before" containers vps1
fails windlass status
names '/srv/state of notes_db'
fails windlass run stacks restart notes
names NAME:/srv/state
fails windlass run stacks stop notes --yes
names 'unnamed volume'
fails accept wiki
names 'no change to wiki'

step "each kind of loss is refused before anything changes"
edit wiki s/pages/texts/
mkdir stacks/wiki/uploads
echo note >stacks/wiki/uploads/README.md
edit notes 's|"./above:/srv"|&, "state:/srv/state"|; $ a volumes: { state: {} }'
stack fresh <<<'services: { app: { image: "REGISTRY/keeper:1", stop_signal: SIGKILL } }'
fails roll
names 'unnamed volume' 'stacks move notes' 'name: wiki_pages' 'no files in Git' NAME:/srv/state
is "$before" containers vps1

step "consent covers no other change, and stopping a stack hides none"
fails windlass run stacks move notes --yes
names 'would be refused again'
accept wiki
edit fresh 's|SIGKILL|&, volumes: [/srv/state]|'
edit wiki s/texts/articles/
windlass run stacks stop wiki --yes
fails roll
names 'web would start without its data in the volume wiki_pages'
is '' containers vps1 wiki

step "an accepted change is rolled back without consent, and the copy of an unnamed volume stays in use"
accept wiki
edit wiki 's|^  web:|&\n    command: "false"|'
fails roll
names 'stacks move notes'
fails windlass run stacks move notes --yes
names 'exited with status 1'
is page inside wiki web 'cat /a/file'
is $'note\nsaved' inside notes db 'head -n 2 /srv/state/file'

step "it is rolled out, which uses the consent up"
edit wiki /command:/d
roll
is '' inside wiki web 'ls /a'
is page on vps1 'cat /var/lib/docker/volumes/wiki_pages/_data/file'
is wiki inside wiki web 'env | sed -n s/^SPACE=//p'
is $'note\nsaved' inside notes db 'head -n 2 /srv/state/file'
is $'101:102:700\n101:102:644' inside notes db 'stat -c %u:%g:%a /srv/state /srv/state/file'
is '' on vps1 'docker config ls -qf label=windlass.record=accepted'
windlass status

step "a renamed stack keeps its data with the printed edit"
inside wiki web 'echo article >/a/file'
mv stacks/wiki stacks/docs
fails roll
names 'docs: web would start without' 'name: wiki_articles'
edit docs 's/articles: {}/articles: { name: wiki_articles }/'
roll
is article inside docs web 'cat /a/file'

# shellcheck source=tests/tests/applications/data/keep.sh
. "$(dirname "$0")/keep.sh"
