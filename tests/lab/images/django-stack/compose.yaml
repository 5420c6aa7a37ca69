# The Django site as its maker would publish it. Tests put their registry's address in place of the word in capitals.
x-database: notes
x-secrets: [notes_key]
x-app: &app
  image: REGISTRY/django:1
  environment:
    ALLOWED_HOSTS: notes.example.org,127.0.0.1
    DATABASE_URL: mysql://notes:${notes_db}@db/notes
    REDIS_URL: redis://redis:6379/0
    SECRET_KEY: ${notes_key}
  volumes: [media:/app/media]
services:
  redis:
    image: REGISTRY/redis:7
    volumes: [queue:/data]
    healthcheck: { test: [CMD, redis-cli, ping], interval: 2s, start_period: 30s }
  migrate:
    <<: *app
    command: python manage.py migrate
  web:
    <<: *app
    healthcheck: { test: [CMD, wget, -qO-, "http://127.0.0.1:8000/health"], interval: 2s, start_period: 60s }
    stop_grace_period: 25s
    # Two containers can share the uploads.
    deploy: { update_config: { order: start-first } }
    depends_on: &ready
      migrate: { condition: service_completed_successfully }
      redis: { condition: service_healthy }
  worker:
    <<: *app
    command: python manage.py worker
    depends_on: *ready
  nginx:
    image: REGISTRY/nginx:1.22
    ports: ["9001:8080"]
    stop_signal: SIGQUIT
    volumes:
      - ./nginx.conf:/etc/nginx/conf.d/default.conf:ro
      - media:/srv/media:ro
    depends_on: { web: { condition: service_healthy } }
volumes:
  media:
  queue:
