#!/bin/bash
# The first node prepares databases that run on the second.
# shellcheck source=tests/tests/applications/data/owner.sh
. "$(dirname "$0")/owner.sh"

set_password() { printf %s "$1" | windlass secret set password; }

# logins PASSWORD: prints the accounts that have it, PostgreSQL's only once the job has run.
logins() {
    on vps2 'windlass-stacks exec shop pg sh /login' <<<"$1"
    on vps2 'windlass-stacks exec shop maria sh /login' <<<"$1"
}
all=$'shop\nshop@%\nroot@%\nroot@localhost'
awkward=$'it\'s "a" \\n $HOME `id` {{ x }}; -- \xc3\xa4\\'

set_up 'deadline: 60s'
image postgres postgres:15 'USER postgres' 'CMD ["/start"]' 'VOLUME /var/lib/postgresql/data'
image postgres app:1 'USER postgres'
image mariadb mariadb:10 'ENTRYPOINT ["docker-entrypoint.sh"]' 'CMD ["mariadbd"]' 'VOLUME /var/lib/mysql'
image nginx nginx:1 'USER nginx' 'CMD ["nginx", "-e", "stderr"]'
on vps1 'tar c images' | on vps2 'tar x'

step "a folder belongs to the image's user, and a job runs after the instances"
set_password first-password
stack shop <<'END'
x-client: &client
  image: REGISTRY/app:1
  stop_signal: SIGKILL
  environment: { PGHOST: pg, PGUSER: shop, PGDATABASE: postgres, PGPASSWORD: "${password}" }
services:
  pg:
    image: REGISTRY/postgres:15
    x-node: vps2
    environment: { POSTGRES_USER: shop, POSTGRES_PASSWORD: "${password}" }
    healthcheck: { test: 'PGPASSWORD="$$POSTGRES_PASSWORD" psql -h pg -U shop -l', interval: 2s }
    volumes: ["./pg:/var/lib/postgresql/data", "./pg.sh:/login:ro"]
  maria:
    image: REGISTRY/mariadb:10
    x-node: vps2
    environment: { MYSQL_USER: shop, MYSQL_PASSWORD: "${password}", MARIADB_ROOT_PASSWORD_FILE: /run/secrets/password }
    secrets: [password]
    healthcheck: { test: mariadb-admin -h 127.0.0.1 ping, interval: 2s }
    volumes: ["maria:/var/lib/mysql", "./maria.sh:/login:ro"]
  web:
    <<: *client
    entrypoint: sh -c 'psql -l && echo up >/tmp/index.html && exec busybox httpd -f -p 8000 -h /tmp'
    ports: ["9001:8000"]
  warm:
    <<: *client
    entrypoint: sh -c 'busybox wget -O- http://web:8000/ && psql -c "ALTER ROLE shop SET lab.warmed = yes"'
    restart: "no"
    depends_on: [pg, maria, web]
  page:
    image: REGISTRY/nginx:1
    x-node: vps2
  front:
    image: REGISTRY/nginx:1
    x-node: vps1
    ports: ["9002:8080"]
    volumes: ["./nginx.conf:/etc/nginx/conf.d/default.conf:ro"]
    depends_on: [page]
volumes: { maria: {} }
secrets: { password: { external: true } }
END
cat >stacks/shop/pg.sh <<'END'
PGPASSWORD=$(cat) psql -At -h pg -U shop postgres -c "SELECT user WHERE current_setting('lab.warmed') = 'yes'" || true
END
cat >stacks/shop/maria.sh <<'END'
export MYSQL_PWD="$(cat)"
for login in '-u shop -h maria' '-u root -h maria' '-u root'; do mariadb $login -NBe 'SELECT CURRENT_USER' || true; done
END
echo 'server { listen 8080; location / { proxy_pass http://page:8080; } }' >stacks/shop/nginx.conf
roll
is "$all" logins first-password
is '' on vps1 "docker images -q $registry/mariadb"

step "nginx follows a crash on the other node"
on vps2 "docker kill $(containers vps2 shop_page)"
eventually on vps1 'curl -fsm 2 127.0.0.1:9002'

step "a roll changes the passwords"
set_password "$awkward"
roll
is "$all" logins "$awkward"
is '' logins first-password
working=$(git rev-parse HEAD)

step "a rollback changes them back"
set_password third-password
edit shop 's/psql -l &&/false \&\&/'
fails roll
names 'web (app:1) exited with status 1'
is "$all" logins "$awkward"
git checkout "$working" -- .
before=$(containers vps2)

step "an account that does not exist, a moved volume and another PGDATA are refused"
edit shop 's|POSTGRES_USER: shop|POSTGRES_USER: other, PGDATA: /var/lib/postgresql/data/15|; /^  maria:/,/x-node/s/vps2/vps1/'
fails roll
names 'PGDATA: /var/lib/postgresql/data`' 'Windlass cannot change them' 'would be missing on vps1'
git checkout "$working" -- .

step "a database keeps running while its node cannot pull the new image"
image nginx mariadb:10.1 'VOLUME /var/lib/mysql'
edit shop s/mariadb:10/mariadb:10.1/
fails roll
names 'cannot be pulled on vps2'
is "$before" containers vps2
git checkout "$working" -- .

step "the manual's commands for an upgrade copy every row, and leave the old server's"
on vps2 'windlass-stacks exec shop maria sh -e' <<'END'
MYSQL_PWD=$(cat /run/secrets/password) mariadb -e 'CREATE DATABASE shop; USE shop; CREATE TABLE notes ENGINE=MyISAM SELECT seq FROM seq_1_to_201'
END
on vps2 'windlass-stacks exec shop pg sh -e' <<'END'
PGPASSWORD=$POSTGRES_PASSWORD psql -qU shop postgres -c 'CREATE TABLE notes AS SELECT generate_series(1, 201)'
END
# copied SERVICE IMAGE PATTERN CLIENT: runs the manual's two lines in a new server, and counts the rows of both servers.
copied() {
    printf '%s\n' POSTGRES_{USER=shop,DB=postgres} MARIADB_DATABASE=shop {POSTGRES,MARIADB_ROOT}"_PASSWORD=$awkward" |
        on vps2 "cat >next.env; docker run -d --name next-$1 --network shop_default --env-file next.env $registry/$2" >&2
    local lines
    lines=$(grep -A 1 "export $3" "$project/docs/storage.md" | sed "s/-h db/-h $1/")
    on vps2 "timeout 120 docker exec -i next-$1 sh -e" <<END | tail -n 3
${lines%%$'\n'*}
until $4 'SELECT 1' -h 127.0.0.1 2>/dev/null; do sleep 1; done
$lines
for host in 127.0.0.1 $1; do $4 'SELECT count(*) FROM notes' -h \$host; done
END
}
is $'copied\n201\n201' copied pg postgres:15 PGUSER 'psql -Atc'
is $'copied\n201\n201' copied maria mariadb:10 MYSQL_PWD 'mariadb shop -NBe'

# shellcheck source=tests/tests/applications/data/everyday.sh
. "$(dirname "$0")/everyday.sh"
