services:
  proxy:
    image: caddy:2
    command: caddy reverse-proxy --from board.example.com --to web:8000
    ports: ["80:80", "443:443"]
    depends_on: [web]
  web:
    build: .
    env_file: .env
    volumes: ["media:/srv/media"]
    depends_on: [redis]
  worker:
    build: .
    image: board_worker
    command: python worker.py
    env_file: .env
    depends_on: [redis]
  redis:
    image: redis:7
    ports: ["6379:6379"]
volumes:
  media:
