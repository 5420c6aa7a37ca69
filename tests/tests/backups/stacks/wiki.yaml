x-secrets: [wiki_db]
services:
  db:
    image: 127.0.0.1:5001/unknown:1
    stop_signal: SIGINT
    environment: { POSTGRES_USER: wiki, POSTGRES_PASSWORD: "${wiki_db}" }
    volumes: ["data:/var/lib/postgresql/data", "exports:/var/lib/postgresql/exports"]
  # The layout of version 18: the data folder is only a part of the volume.
  search:
    image: 127.0.0.1:5001/postgres:18
    stop_signal: SIGINT
    environment: { POSTGRES_PASSWORD_FILE: /password }
    configs: [password]
    volumes: ["index:/var/lib/postgresql"]
  web:
    image: 127.0.0.1:5001/unknown:1
    command: sleep 9999
    user: root
    stop_grace_period: 1s
    volumes: ["pages:/pages", "uploads:/uploads", "./state:/state", "/usr/share:/share:ro"]
  stats:
    image: 127.0.0.1:5001/bitnami/postgresql:15
    stop_signal: SIGINT
    environment: { POSTGRESQL_USERNAME: app, POSTGRESQL_PASSWORD: counting }
    volumes: ["numbers:/bitnami/postgresql"]
configs: { password: { content: searching } }
volumes: { data: {}, exports: {}, index: {}, pages: {}, uploads: { x-shared: true }, numbers: { x-shared: true } }
