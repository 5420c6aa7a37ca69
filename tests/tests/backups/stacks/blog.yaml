services:
  db:
    image: 127.0.0.1:5001/mariadb:10.11
    environment: { MARIADB_ROOT_PASSWORD_FILE: /password, MARIADB_DATABASE: blog }
    configs: [password]
    volumes: ["data:/var/lib/mysql"]
  limited:
    image: 127.0.0.1:5001/mariadb:10.11
    user: mysql
    environment: { MYSQL_RANDOM_ROOT_PASSWORD: "1", MYSQL_DATABASE: my_app, MYSQL_USER: app, MYSQL_PASSWORD: app }
    volumes: ["limited:/var/lib/mysql"]
  # Its environment has no login at all.
  locked:
    image: 127.0.0.1:5001/mariadb:10.11
    command: --log-bin=binlog --lower-case-table-names=1
    environment: { MARIADB_RANDOM_ROOT_PASSWORD: "1" }
    healthcheck: { test: mariadb-admin --host=127.0.0.1 ping, interval: 2s, start_period: 5m }
    configs: [{ source: account, target: /docker-entrypoint-initdb.d/account.sql }]
    volumes: ["locked:/var/lib/mysql"]
  web:
    image: 127.0.0.1:5001/mariadb:10.11
    entrypoint: sleep 9999
    stop_grace_period: 1s
    volumes: ["/etc/blog:/etc/blog"]
  # Stands for a database that an application embeds. It writes each number to its log first.
  index:
    image: 127.0.0.1:5001/mariadb:10.11
    entrypoint: [sh, -c, 'cd /db; : >>MANIFEST-000004; while n=$$((n + 1)); do printf %09d $$n 1<>z-log; printf %09d $$n 1<>a-table; sleep 0.01; done']
    healthcheck: { test: "true", interval: 2s }
    stop_signal: SIGKILL
    volumes: ["index:/db"]
configs:
  password: { content: "it's secret" }
  account: { content: "CREATE DATABASE my_app; GRANT ALL ON my_app.* TO app IDENTIFIED BY 'app';" }
volumes: { data: {}, limited: {}, locked: {}, index: {} }
