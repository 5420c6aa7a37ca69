#!/bin/bash
# Sets up what a reader of the tutorial already has: an application at a Git host, and an ntfy server.
set -euo pipefail
lab=$(realpath "$(dirname "$0")/../../lab")
mkdir ~/host ~/notes
cd ~/host
certificate=(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)
"${certificate[@]}" -subj /CN=Root -keyout root.key -out root.pem
"${certificate[@]}" -subj /CN=Host -keyout host.pem -out leaf.pem -CA root.pem -CAkey root.key \
    -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:git.example.org,DNS:ntfy.example.org
cat leaf.pem >>host.pem
cat root.pem >>~/roots.pem
printf "add %s.example.org A $DESK\n" git ntfy | $ENTER_RECORDS
git init --quiet --bare -b main notes.git
setsid -f "$lab/git-host.py" "$DESK" ~/host </dev/null >log 2>&1
curl -fsS --cacert root.pem --retry 6 --retry-all-errors https://git.example.org/notes.git/HEAD >/dev/null

git config --global user.name Owner
git config --global user.email owner@example.org
git config --global http.sslCAInfo ~/roots.pem
cd ~/notes
git init --quiet -b main
echo 'Hello' >index.html
printf '%s\n' 'FROM python:3.13-slim' 'COPY index.html /site/' 'EXPOSE 8000' 'STOPSIGNAL SIGINT' \
    'CMD ["python", "-m", "http.server", "-d", "/site"]' >Dockerfile
git add --all
git commit --quiet --message 'Add a home page'
git remote add origin https://git.example.org/notes.git
git push --quiet --set-upstream origin main
