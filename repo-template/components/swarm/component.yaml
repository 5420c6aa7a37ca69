name: swarm
description: Docker, and one swarm in which every node is a manager. `windlass help swarm` says how to set it up.
on: { role: swarm }
after: [base, firewall, container-firewall]

vars:
  network: mesh
  overlay_pool: 10.85.0.0/16
  bridge_pool: 172.17.0.0/16
  log_size: 10M
  open_files: 1048576
  insecure_registries: []
  settings: {}

var_types:
  network:
    description: The private network of the swarm; only IPv4. A swarm of one node needs no address there.
    type: network_name
  overlay_pool:
    description: Each overlay network gets a /24 of this. It is read when the swarm is bootstrapped.
    type: text
    pattern: &pool '((25[0-5]|2[0-4][0-9]|1?[0-9]?[0-9])\.){3}0/([89]|1[0-9]|2[0-2])'
    hint: &pool_hint write an IPv4 network with a prefix length from 8 to 22
  bridge_pool:
    description: docker0, docker_gwbridge and other bridges each get a /24 of this. Existing networks keep their addresses.
    type: text
    pattern: *pool
    hint: *pool_hint
  log_size: { description: Each container keeps three log files of this size., type: size, unit: K, min: 64K }
  open_files:
    description: The limit of open files (`nofile`) for new containers, unless `ulimits` or `default-ulimits` set one.
    type: integer
    min: 1024
    max: 1073741816
  insecure_registries:
    description: Registries that Docker may reach without verified TLS.
    list: { either: [endpoint, network, hostname], example: 'registry.example.org:5000' }
  settings:
    description: Further keys of `daemon.json`. `labels` and `registry-mirrors` are joined with those of the component.
    example: { max-concurrent-downloads: 2 }
    keys:
      labels:
        description: Engine labels.
        list:
          type: text
          pattern: '[^=]+=.*'
          example: disk=ssd
          refuse: [{ pattern: '^windlass\.node=', hint: the component sets this label to the name of the node }]
      registry-mirrors:
        description: Mirrors of Docker Hub.
        list: { type: text, pattern: 'https?://[!-~]+', example: 'https://mirror.example.org' }
    map: any
    refuse:
      - { pattern: '^(data-root|graph)$', hint: 'mount the disk at /var/lib/docker instead, because a node whose directory changes loses sight of its swarm' }
      - { pattern: '^live-restore$', hint: 'remove it, because Docker does not start with it in a swarm' }
      - { pattern: '^(hosts|containerd)$', hint: "remove it, because Debian's unit passes it on the command line" }
      - { pattern: '^default-address-pools$', hint: set `bridge_pool` instead }
      - { pattern: '^insecure-registries$', hint: set `insecure_registries` instead }

offers:
  ports:
    - { when: vars.network in node.addresses, port: [2377, 7946, 7946/udp, 4789/udp], on: "{{ vars.network }}" }
  unauthenticated: [{ port: 4789 }]
  # For container-firewall.
  bridge_pools: [{ range: "{{ vars.bridge_pool }}" }]
  cautions:
    - when: '[n for n in nodes if "swarm" in n.roles] | length == 1'
      path: /etc/windlass/swarm/startup-settings
      text: Docker restarts on the only node of the swarm, so its containers are down meanwhile
    - path: /etc/systemd/system/docker.service.d/windlass.conf
      text: Docker restarts. If the only node of a swarm gets another address, it starts a new swarm, without services that were created manually

# Where the kernel has AppArmor, Docker starts no container without its parser.
packages: [docker.io, "docker-cli | docker.io", apparmor, curl, iproute2, openssl]
units: [docker]

files:
  - path: /etc/docker/daemon.json
    template: daemon.json.tera
  # The part of daemon.json that Docker reads only at its start. Nothing reads this file: its change causes the restart.
  - path: /etc/windlass/swarm/startup-settings
    template: startup-settings.tera
  - path: /etc/windlass/swarm/cluster
    template: cluster.tera
  - path: /usr/local/sbin/windlass-docker-ready
    source: windlass-docker-ready
    mode: "0755"
  - path: /etc/systemd/system/docker.service.d/windlass.conf
    template: docker.conf.tera

checks:
  - label: dockerd reads its settings
    run: sh validate.sh
    on: node
    finding: '(?<message>unable to configure the Docker daemon.*)'

takeover:
  - label: the Docker that is there
    run: sh takeover.sh

members:
  state: sh state.sh
  address: '{{ node.addresses[vars.network] | default(value="127.0.0.1") }}'
  bootstrap:
    - { label: bootstrap the swarm, run: sh open-files.sh && sh member.sh bootstrap, timeout: 10m }
  invite: sh member.sh invite
  join: sh member.sh join
  forget: sh member.sh forget
  settle: 60s
  # A new swarm is empty, and --force-new-cluster can drop the last change.
  reapply: true
  parallel: true
  parallel_bootstrap: true

apply:
  - when: [/etc/docker/daemon.json, /etc/windlass/swarm/cluster]
    alone: true
    label: reload docker
    run: sh open-files.sh && sh reload.sh
  - label: restart docker
    run: sh open-files.sh && sh member.sh restart
    timeout: 8m

gates:
  - closed: { tcp: 2377 }
  - closed: { tcp: 7946 }

tasks:
  erase-preview:
    description: Report whether a resync would keep a copy of this member's data.
    on_each: true
    run: sh member.sh erase_preview

# Images and volumes stay.
remove:
  - { label: leave the swarm and stop docker, run: sh member.sh remove, timeout: 5m }
