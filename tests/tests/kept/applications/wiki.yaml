services:
  db:
    image: 127.0.0.1:5001/postgres:TAG
    command: /start
    user: postgres
    environment: { POSTGRES_USER: wiki, POSTGRES_PASSWORD: wiki }
    volumes: ["data:/var/lib/postgresql/data"]
volumes: { data: {} }
