# shellcheck shell=bash disable=SC2154 # official.sh sets the variables
# It needs npm on this machine.
debian ca-certificates,nodejs
cp "$root/usr/bin/node" "$root/usr/local/bin/"
npm install --global --silent --prefix "$root/usr/local" npm@10 >&2
add_user node 1000 /home/node
cp "$applications/express/package.json" "$root/lock"
npm install --silent --omit-lockfile-registry-resolved=false --prefix "$root/lock" --cache "$root/home/node/.npm" >&2
rm -rf "$root/lock/node_modules" "$root/home/node/.npm/_logs"
echo offline=true >"$root/home/node/.npmrc"
chown -R 1000:1000 "$root/home/node"
