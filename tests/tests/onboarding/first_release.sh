#!/bin/bash
# first_release.sh HUB NODE: applications that were added with wrong guesses serve after the commands that their pushes print.
# It runs on the owner's computer, which has the address HUB.
set -Eeuo pipefail
trap 'echo "failed in line $LINENO (called from ${BASH_LINENO[*]}): $BASH_COMMAND" >&2' ERR
trap 'jobs -p | xargs -r kill' EXIT
hub=$1 node=$2
lab=$(realpath "$(dirname "$0")/../../lab")

commit() { git -C "$1" add --all && git -C "$1" commit --quiet --message Edit; }
visit() { curl -fsS -m 30 -H "Host: $1.example.org" "http://$node$2"; }
# The last push's output matches, however it is wrapped.
said() { sed 's/^remote://' ~/said | tr -s '\n ' ' ' | grep -E -- "$1" >/dev/null; }
push() { git push 2>&1 | tee ~/said; }

# corrects CAUSE COMMAND: the push fails before the deadline, and its report has this cause and this command, which is then run.
corrects() {
    local began=$SECONDS command
    push
    said "$1"
    command=$(grep -A 1 'Fix the cause, and push:' ~/said | grep -o 'windlass app .*[^ ]')
    [ "$command" = "$2" ]
    ((SECONDS - began < ${patience:-110}))
    $command
}

# write NAME DOCKERFILE_LINES: an application whose server.js is on standard input.
write() {
    git init --quiet -b main ~/"$1"
    cat >~/"$1/server.js"
    printf 'FROM node:18\nCOPY server.js /app/\n%b\nCMD ["/usr/bin/node", "/app/server.js"]\n' "$2" >~/"$1/Dockerfile"
    echo 'process.on("SIGTERM", () => process.exit());' >>~/"$1/server.js"
    commit ~/"$1"
}

start_hub() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=Hub -addext "subjectAltName=IP:$hub" \
        -keyout hub.key -out hub.pem 2>/dev/null
    "$lab/images/hub.py" "$hub" 5000 hub.pem hub.key node:18 node.tar '{}' \
        postgres:17 postgres.tar '{"Cmd": ["/start"], "User": "postgres"}' >hub.log 2>&1 &
    ssh -o StrictHostKeyChecking=accept-new "root@$node" 'cat >/etc/ssl/certs/hub.pem' <hub.pem
}

create_cluster() {
    windlass init cluster --domain example.org --no-https --accept-host-key --node "root@$node"
    cd cluster
    grep -q '^components:' cluster.yaml || echo 'components:' >>cluster.yaml
    sed -i "s/min_healthy_time: 10s/min_healthy_time: 1s/
        /^components:/a\\  swarm: { vars: { settings: { registry-mirrors: ['https://$hub:5000'] } } }" cluster.yaml
    commit .
}

# A cluster's first push rolls nothing back, so each correction meets the containers that failed.
a_variable_a_volume_and_loopback() {
    write notes '' <<'END'
const { API_KEY, HOST = "127.0.0.1" } = process.env, fs = require("fs");
if (!API_KEY) throw new Error("API_KEY is not set");
fs.writeFileSync("/data/note", "kept");
fs.mkdirSync("/home/node/db", { recursive: true });
fs.writeFileSync("/home/node/db/notes.db", "SQLite format 3\0".padEnd(512, "\0"));
require("http").createServer((_, response) => response.end(fs.readFileSync("/data/note"))).listen(3000, HOST);
END
    windlass app add ../notes --host notes.example.org --no-guess --port 3000 --volume data:/data
    sed -i '/^x-app:/a\  user: node' stacks/notes/compose.yaml
    commit .
    env -u WINDLASS_ACME_DIRECTORY windlass worker install --yes --no-acme
    API_KEY=hunter2 patience=600 corrects 'asks for the variable API_KEY' 'windlass app env notes --secret API_KEY'
    corrects 'cannot write to its volume at /data' 'windlass app set notes --volume ./data:/data'
    corrects 'listens only on 127.0.0.1:3000' 'windlass app env notes HOST=0.0.0.0'
    push
    [ "$(visit notes /)" = kept ]
    said 'warning: notes: web has written a database in /home/node/db.*--volume ./web-db:/home/node/db'
}

a_host_a_path_and_no_tables() {
    write shop '' <<'END'
const answer = (request, response) => response.writeHead(request.url == "/healthz" ? 200 : 404).end(request.url);
require("net").connect(5432, "db", () => require("http").createServer(answer).listen(3000));
END
    windlass app add ../shop --host shop.example.org --no-guess --port 3000
    corrects 'Rolled back.*asks for the host db' 'windlass app set shop --database postgres'
    corrects 'answers / with 404, but /healthz with 200' 'windlass app set shop --health /healthz'
    push
    [ "$(visit shop /healthz)" = /healthz ]
    said 'warning: shop: its new database has no tables.*--migrate'
}

a_gate_explains_a_changed_site() {
    windlass app set shop --health /missing
    corrects 'answers /missing with 404' 'windlass app set shop --health /healthz'
}

# The slow starter looks the same until it opens its port, but its image declares that port.
another_port_and_a_slow_starter() {
    write wiki 'EXPOSE 8080' <<<'require("http").createServer((_, response) => response.end("wiki")).listen(8080);'
    write slow 'EXPOSE 3000' <<'END'
const serve = port => require("http").createServer((_, response) => response.end("slow")).listen(port);
serve(2112);
setTimeout(() => serve(3000), 25000);
END
    windlass app add ../wiki --host wiki.example.org --no-guess --port 3000
    corrects 'listens on port 8080 instead of 3000' 'windlass app set wiki --port 8080'
    windlass app add ../slow --host slow.example.org --no-guess
    push
    said 'slow: web listens on port 2112 instead of 3000. Unless it is still starting'
    [ "$(visit wiki /) $(visit slow /)" = 'wiki slow' ]
    if said warning:; then false; fi
}

ssh-add -q ~/.ssh/servers
git config --global user.name You
git config --global user.email you@example.org
for step in start_hub create_cluster a_variable_a_volume_and_loopback a_host_a_path_and_no_tables a_gate_explains_a_changed_site \
    another_port_and_a_slow_starter; do
    echo "$SECONDS s: $step" | tee -a ~/printed
    $step
done
