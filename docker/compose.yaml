# The worker and its broker in containers. Copy this folder, follow docs/worker.md, then: docker compose up --detach
services:
  rabbitmq:
    # No management plugin: nothing here needs it.
    # The minor version is fixed, because an upgrade must not skip one: see docs/worker.md.
    image: docker.io/library/rabbitmq:4.3
    restart: unless-stopped
    # The broker's data belongs to a node of this name.
    hostname: rabbitmq
    stop_grace_period: 2m
    healthcheck:
      # As root it could create .erlang.cookie first, and the broker could not read that file.
      test: [CMD, gosu, rabbitmq, rabbitmq-diagnostics, --quiet, check_port_connectivity]
      interval: 15s
      timeout: 15s
      retries: 4
      start_period: 1m
    mem_limit: 768m
    networks: [broker]
    volumes:
      - broker:/var/lib/rabbitmq
      - ./rabbitmq.conf:/etc/rabbitmq/conf.d/50-windlass.conf:ro
    secrets:
      - broker-password

  worker:
    image: windlass:latest
    build:
      context: ..
      dockerfile: docker/Dockerfile
    restart: unless-stopped
    depends_on:
      # Only the first start waits. The worker itself waits for a broker that goes down later.
      rabbitmq: { condition: service_healthy }
    # A stop finishes the node's active turn or takes it back; if it is cut short, the next start
    # does.
    stop_grace_period: 15m
    ports:
      # Most of the API has no authentication of its own, so only this machine reaches it.
      # docs/worker.md says how to let hooks in.
      - "127.0.0.1:8320:8320"
    read_only: true
    tmpfs:
      - /tmp:mode=1777,size=512m
    cap_drop: [ALL]
    security_opt:
      - no-new-privileges:true
      # The checks' sandbox needs these three; docs/worker.md says why, and what happens without
      # them.
      - seccomp=./seccomp.json
      - apparmor=unconfined
      - systempaths=unconfined
    mem_limit: 1g
    networks: [default, broker]
    pids_limit: 512
    volumes:
      - state:/var/lib/windlass-worker
      - ./worker.yaml:/etc/windlass/worker.yaml:ro
      - ./certificates:/etc/windlass/certificates:ro
      - ./cluster-secrets:/etc/windlass/secrets:ro
    secrets:
      - ssh-key
      - hook-secret
      - broker-password

networks:
  # The broker has no connection to the outside, and only the worker reaches it; so it needs no TLS.
  broker:
    internal: true

volumes:
  broker:
  state:

secrets:
  ssh-key:
    file: ./secrets/ssh-key
  hook-secret:
    file: ./secrets/hook-secret
  broker-password:
    file: ./secrets/broker-password
