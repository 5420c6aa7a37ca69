name: stacks
description: Runs the Compose files of stacks/ in the swarm. `windlass help applications` describes the setup.
on: { role: swarm }
after: [swarm, python-library]
wants: [galera, databases, postgresql, postgresql-databases, db-proxy, gluster, registry, registry-trust]
precedes: [haproxy]

vars:
  deadline: 2m
  job_deadline: 1h
  drain: 30s
  notice: 5s
  keep: 2
  image_wait: 2h
  builders: []
  build_memory: 0
  build_cache: 2G
  build_reserve: 1G
  log_age: 14d
  log_space: 0

var_types:
  deadline: { description: The time in which a new container must be healthy unless it is recovering its data., type: duration, unit: s, min: 5s, max: 20m }
  job_deadline:
    description: How long a job may run before it fails the roll or, if it is scheduled, raises an alert. The job is not stopped.
    type: duration
    unit: s
    min: 5s
    max: 72h
  drain: { description: The longest wait for requests under way before an instance is replaced., type: duration, unit: s, max: 2m }
  notice:
    description: The time that the edge needs to notice that an instance is down or up; a little over twice its `check_interval`.
    type: duration
    unit: s
    max: 1m
  keep: { description: How many earlier releases of each stack keep their images on the nodes., type: integer, min: 1, max: 20 }
  image_wait:
    description: How long a roll waits for an image that is missing, forbidden or too large. A registry's outage has no limit.
    type: duration
    unit: s
    max: 30d
  builders:
    description: The nodes that build images, in order of preference. Otherwise the first of a service's nodes builds.
    list: { type: text, example: vps3 }
  build_memory: { description: 'The memory for the steps of a build; with 0, three quarters of what is available.', type: size, unit: B }
  build_cache: { description: Docker's build cache is trimmed to this size after each build., type: size, unit: B }
  build_reserve: { description: 'The disk space that pulls, builds and copies of images leave free.', type: size, unit: B }
  log_age: { description: How long the logs of containers are kept., type: duration, unit: s, max: 3650d }
  log_space: { description: 'The disk space for these logs, shared equally between the stacks; with 0, a tenth of the disk.', type: size, unit: B }

secrets: [stacks.*, registries.password, offers.registries.secret]

offers:
  python_imports: [{ package: windlass_lib }]
  supported_engines: [{ engine: mariadb }, { engine: postgresql }]
  ports:
    # Nodes copy built images from each other, ask each other to pull, and ask how much memory is available.
    - { when: nodes | length > 1, port: 2378 }
    - each: [stack in definitions.stacks, service in stack.value.services, port in service.value.ports]
      when: node.name in service.value.nodes and not service.key in stack.value.stopped | default(value=[])
      port: "{{ port.published }}/{{ port.protocol }}"
      for: all
  # A node pulls and builds before its turn has brought it this setting.
  disk_reserves: [{ bytes: "{{ vars.build_reserve }}" }]
  # For consul-dns. It probes only Galera, but Consul's minority has no primary either if etcd runs on the same nodes.
  database_clients:
    - each: [stack in definitions.stacks, service in stack.value.services, port in service.value.ports]
      when: >-
        node.name in service.value.nodes and stack.value.database | default(value="")
        and (definitions.databases[stack.value.database].engine | default(value="mariadb") == "mariadb"
        or [n.name for n in nodes if "consul" in n.roles] == [n.name for n in nodes if "postgresql" in n.roles or "etcd" in n.roles])
      port: "{{ port.published }}/{{ port.protocol }}"
  # For haproxy, whose checks of these ports may rest.
  stack_ports:
    - each: [stack in definitions.stacks, service in stack.value.services, port in service.value.ports]
      when: node.name in service.value.nodes
      port: "{{ port.published }}"
  # For haproxy: an open connection would keep requests with the old container.
  switched_ports:
    - each: [stack in definitions.stacks, service in stack.value.services, port in service.value.ports]
      when: node.name in service.value.nodes and stack.value.replacement[service.key] | default(value="") == "beside"
      port: "{{ port.published }}/{{ port.protocol }}"
  trials: [{ command: /usr/local/sbin/windlass-trial }]
  # Not of a stack that could change its machine.
  application_files:
    - { prefix: /etc/windlass/stacks/sites.json }
    - each: [stack in definitions.stacks, 'start in ["stacks/" ~ stack.key ~ "/", "sources/" ~ stack.key ~ "_"]']
      when: >-
        [name for name, service in stack.value.services if service.cap_add or [n for n in service.networks if n.name == "host"]
        or [m for m in service.mounts if m.type == "bind" or m.options?.device | default(value="")]] | length == 0
      prefix: /etc/windlass/{{ start }}
      ports: "{{ [[service.nodes, service.ports] for name, service in stack.value.services if service.ports] | json }}"
  shows:
    - each: stack in definitions.stacks
      what: stack {{ stack.key }}
      value: "{{ stack.value.version }}"
      removed: >-
        {%- set_global kept = [] -%}
        {%- for name, service in stack.value.services -%}
        {%- for mount in service.mounts -%}
        {%- if mount.source | default(value="") and (mount.type != "bind" or not mount.read_only and mount.create) -%}
        {%- set_global kept = [...kept, ("folder " if mount.type == "bind" else "volume ") ~ mount.source] -%}
        {%- endif -%}
        {%- endfor -%}
        {%- endfor -%}
        {%- set left = [...kept, ...["secret " ~ name for name in stack.value.secrets]] | unique -%}
        {%- if left %}not deleted: {{ left | join(sep=", ") }}{% endif -%}
    - each: &services [stack in definitions.stacks, service in stack.value.services]
      when: service.value.image is not ending_with(pat=":" ~ stack.value.version)
      what: service {{ service.key }} of stack {{ stack.key }}
      value: "{{ service.value.image }}"
    - each: [stack in definitions.stacks, 'name in stack.value.stopped | default(value=[])']
      what: stop of service {{ name }} of stack {{ stack.key }}
      removed: it starts again
  cautions:
    - each: [stack in definitions.stacks, service in stack.value.services, 'folder in ["services", "secrets", "files"]']
      when: service.value.nodes[0] == node.name and stack.value.replacement[service.key] | default(value="beside") != "beside"
      path: /etc/windlass/stacks/{{ stack.key }}/{{ folder }}/{{ service.key }}.{{ "txt" if folder == "files" else "json" }}
      text: >-
        {%- set reason = stack.value.replacement[service.key] -%}
        {%- set is_on_each = service.value.kind == "published" or service.value.global -%}
        {%- set count = service.value.nodes | length if is_on_each else service.value.replicas -%}
        {%- set reasons = {"volume": "writes to a volume", "server": "is a database or cache", "owner": "has `order: stop-first`",
        "udp": "publishes a UDP port", "host_network": "has `network_mode: host`"} -%}
        {{ service.key }} of the stack {{ stack.key }} {{ reasons[reason] }}, so it stops first
        {%- if count > 1 %}, one container at a time.{% else %} and is down while it is replaced.{% endif -%}
        {%- if reason == "volume" %} If two containers can share its files, set `deploy.update_config.order` to `start-first`.{% endif -%}

packages: [python3, iptables, iproute2, rsync, socat]
units: [windlass-stacks, windlass-stacks-images.socket, windlass-stacks-addresses]

files:
  - { path: /usr/local/sbin/windlass-stacks, source: windlass-stacks, mode: "0755" }
  - { path: /usr/local/sbin/windlass-trial, source: windlass-trial, mode: "0755" }
  - { path: /usr/local/lib/windlass/windlass_stacks, source: windlass_stacks/ }
  - { path: /etc/systemd/system/windlass-stacks-addresses.service, source: windlass-stacks-addresses.service }
  - { path: /etc/systemd/system/windlass-stacks-images.socket, template: images.socket.tera }
  - { path: /etc/systemd/system/windlass-stacks-images@.service, source: images.service }
  # In a new swarm, the first node needs the others' sockets while their own actions are still deferred.
  - path: /etc/systemd/system/docker.service.d/windlass-stacks.conf
    content: |
      [Unit]
      Wants=windlass-stacks-images.socket
      [Service]
      # After a power cut, the repair of the swarm may delete the ended containers next.
      ExecStartPost=-/usr/bin/timeout 300 /usr/local/sbin/windlass-stacks save-ended
      # Docker deletes Swarm's containers when it stops.
      ExecStop=-/usr/local/sbin/windlass-stacks stop-and-save
      TimeoutStopSec=5min
  - { path: /etc/systemd/system/windlass-stacks.service, source: windlass-stacks.service }
  - { path: /etc/windlass/stacks/node.json, template: node.json.tera }
  - { path: /etc/windlass/stacks/sites.json, template: sites.json.tera }
  - { path: /etc/windlass/stacks/logins.json, template: logins.json.tera, secret: true }
  - each: stack in definitions.stacks
    path: /etc/windlass/stacks/{{ stack.key }}/stack.json
    template: stack.json.tera
  - each: *services
    path: /etc/windlass/stacks/{{ stack.key }}/services/{{ service.key }}.json
    template: service.json.tera
  - each: *services
    when: service.value.files | length > 0
    path: /etc/windlass/stacks/{{ stack.key }}/files/{{ service.key }}.txt
    template: files.txt.tera
  - each: &builds [stack in definitions.stacks, build in stack.value.builds]
    path: /etc/windlass/stacks/{{ stack.key }}/builds/{{ build.key }}.json
    content: |
      {{ {...build.value, "data": ""} | json(pretty=true) }}
  # Windlass sends the node the tree that such a file names.
  - each: *builds
    when: >-
      build.value?.git?.url | default(value="") is starting_with(pat="tree://") and (node.name in vars.builders
      or [name for name, service in stack.value.services if service.image == build.value.image and node.name in service.nodes] | length > 0)
    path: /etc/windlass/sources/{{ stack.key }}_{{ build.key }}
    content: |
      {{ build.value.git.url | replace(from="tree://", to="") }}
  # Sources may contain keys, and nobody can read a diff of Base64.
  - each: *builds
    path: /etc/windlass/stacks/{{ stack.key }}/builds/{{ build.key }}.base64
    # Outside of such a block, the agent would take each stretch for a key, and search all output for it.
    content: |
      -----BEGIN PUBLIC DATA-----
      {{ build.value.data }}
      -----END PUBLIC DATA-----
    secret: true
  # Apart, so that a preview can show the differences of the rest.
  - each: *services
    path: /etc/windlass/stacks/{{ stack.key }}/secrets/{{ service.key }}.json
    template: secrets.json.tera
    secret: true
  - each: *services
    when: &scheduled >-
      service.value.kind == "scheduled" and node.name in service.value.nodes
      and not service.key in stack.value.stopped | default(value=[])
    path: /etc/systemd/system/windlass-job-{{ stack.key }}_{{ service.key }}.timer
    content: |
      [Timer]
      OnCalendar={{ service.value.schedule }}
      AccuracySec=1s
      [Install]
      WantedBy=timers.target
  - each: *services
    when: *scheduled
    path: /etc/systemd/system/windlass-job-{{ stack.key }}_{{ service.key }}.service
    content: |
      [Service]
      Type=oneshot
      ExecStart=/usr/local/sbin/windlass-stacks job --timer {{ stack.key }} {{ service.key }}

checks:
  - label: the program and the stacks can be read
    run: windlass-stacks check
    on: node

apply:
  # Health checks start the program often. Python ignores bytecode whose source has another hash.
  - label: compile the program
    when: /usr/local/lib/windlass/windlass_stacks/**
    run: python3 -m compileall -f -q --invalidation-mode checked-hash /usr/local/lib/windlass/windlass_stacks
  # An older copy leaves these units running without files. Only a reload lets systemd load them again, and it asks for none.
  - { when: [/etc/systemd/system/windlass-stacks-*, /etc/systemd/system/*/windlass-stacks.conf], run: systemctl daemon-reload }
  - when: /etc/systemd/system/windlass-stacks.service
    start: windlass-stacks
  - when:
      - /etc/systemd/system/windlass-stacks-addresses.service
      - /usr/local/lib/windlass/windlass_lib/**
      - /usr/local/lib/windlass/windlass_stacks/**
    restart: windlass-stacks-addresses
  - when: /etc/systemd/system/windlass-stacks-images*
    restart: windlass-stacks-images.socket
  # The program ends each wait itself, and lets a download or a recovery run while it advances.
  - label: pull images and run migrations
    when: &deployed
      - /etc/windlass/stacks/*/**
      - /etc/windlass/stacks/node.json
      - /etc/windlass/stacks/logins.json
      - /usr/local/lib/windlass/windlass_stacks/**
    once: first
    run: windlass-stacks prepare
    finding: &finding '(?m)^error: (?<message>.+)'
    timeout: 7d
  - label: replace containers
    when: *deployed
    run: |
      windlass-stacks switch
      [ -z "${WINDLASS_STEP-}" ] || { sh timers.sh; windlass-stacks require-started; }
    finding: *finding
    timeout: 7d
  - label: schedule jobs
    when: /etc/systemd/system/windlass-job-*
    run: sh timers.sh
  - label: finish the stacks
    when: *deployed
    once: true
    run: windlass-stacks prune
    finding: *finding
    timeout: 7d

gates:
  - each: stack in definitions.stacks
    when: '[name for name, service in stack.value.services if service.kind == "published" and node.name in service.nodes] | length > 0'
    label: the instance of {{ stack.key }} is healthy
    # The resident process confirms this much sooner. The program itself reports what is wrong.
    command: >-
      echo --local {{ stack.key }} | socat -t 5 - UNIX:/run/windlass-stacks.status 2>/dev/null | grep -q '^0 '
      || windlass-stacks status --local {{ stack.key }}
  # A gate of its own, because the one above does not count in a roll that repairs its stack.
  - when: definitions.stacks | length > 0
    label: no new container has crashed
    command: |
      [ -n "${WINDLASS_ROLL_SECONDS-}" ] || exit 0
      find /run/windlass-stacks.crashes -newermt "$WINDLASS_ROLL_SECONDS seconds ago" 2>/dev/null | grep -q . || exit 0
      exec windlass-stacks judge-release "$WINDLASS_ROLL_SECONDS"

watch:
  - each: stack in definitions.stacks
    when: '[name for name, service in stack.value.services if node.name in service.nodes] | length > 0'
    application: "{{ stack.key }}"
    label: the stack {{ stack.key }} is healthy
    command: |
      reply=$(echo {{ stack.key }} | socat -t 20 - UNIX:/run/windlass-stacks.status 2>/dev/null) || reply=''
      [ -n "$reply" ] || exec windlass-stacks status {{ stack.key }}
      printf '%s\n' "${reply#* }"
      exit "${reply%% *}"
    advice: windlass run stacks logs {{ stack.key }}
  # Without a reply, the value is unknown.
  - each: stack in definitions.stacks
    when: '[name for name, service in stack.value.services if node.name in service.nodes] | length > 0'
    value: data of {{ stack.key }} outside volumes
    summary: true
    command: |
      reply=$(echo --unsaved {{ stack.key }} | socat -t 25 - UNIX:/run/windlass-stacks.status 2>/dev/null) || reply=''
      [ -z "$reply" ] || { printf '%s\n' "${reply#* }"; exit "${reply%% *}"; }
    impact: >-
      The service restarts without these files, backups lack them, and upgrades do not reboot the node.
      If they are disposable, run `windlass run stacks accept {{ stack.key }}`.
    advice: windlass run stacks move {{ stack.key }}
  # Also on a node that the stack has left.
  - each: stack in definitions.stacks
    value: saved data of {{ stack.key }}
    summary: true
    command: |
      [ -d /var/lib/docker/windlass-saved/{{ stack.key }} ] || exit 75
      reply=$(echo --saved {{ stack.key }} | socat -t 25 - UNIX:/run/windlass-stacks.status 2>/dev/null) || reply=''
      [ -z "$reply" ] || { printf '%s\n' "${reply#* }"; exit "${reply%% *}"; }
    impact: The service has restarted without these files, which were in no volume. They are saved on the node.
    advice: windlass run stacks recover {{ stack.key }}
  - value: unmounted image volumes
    command: if cat /var/lib/windlass-stacks/unmounted 2>/dev/null; then exit 1; else exit 75; fi
    impact: The data in these folders is lost when its container restarts.
    advice: windlass help applications

tasks:
  logs:
    description: Show the output of a stack on all nodes. After `--` it takes the options of `windlass app logs`, with times in ISO 8601, or `--build TAG` for a build.
    args: &selection
      stack: &stack { type: text, pattern: '[A-Za-z0-9][A-Za-z0-9_.-]*', example: shop, required: true }
      service: &service { type: text, pattern: '[A-Za-z0-9][A-Za-z0-9_.-]*', example: web }
    run: windlass-stacks logs "$@" "$stack" "$service"
  exec:
    description: Run the command after `--`, or a shell, in a container.
    args: *selection
    terminal: true
    run: exec windlass-stacks exec "$stack" "$service" "$@"
  top:
    description: Show the processor time, memory and restarts of the containers on all nodes.
    args: { stack: *service }
    run: windlass-stacks top "$stack"
  run:
    description: Run the command after `--`, or a shell, in a new container of a service.
    args:
      stack: *stack
      service: *service
      detach: { description: Leave it running. Its output goes to the logs., type: boolean }
    terminal: true
    run: exec windlass-stacks run "$stack" "$service" "$detach" "$@"
  locate-run:
    description: Succeed on a node that can start a new container of a service, for `windlass app run`.
    args: *selection
    run: windlass-stacks locate-run "$stack" "$service"
  end-run:
    description: Stop a detached run.
    args: { stack: *stack, id: { type: text, pattern: '[0-9a-f]{8}', example: 3f9c01ab, required: true } }
    run: windlass-stacks end-run "$stack" "$id"
  sql:
    description: Open the client of a stack's own PostgreSQL, MariaDB or MySQL.
    args: &database { stack: *stack, service: *service, database: { type: text, example: shop } }
    terminal: true
    run: PYTHONPATH=/usr/local/lib/windlass exec python3 -BPsm windlass_stacks.database.client sql "$stack" "$service" "$database" "$@"
  queries:
    description: Show the blocked and the most expensive queries of that database.
    args: *database
    run: PYTHONPATH=/usr/local/lib/windlass exec python3 -BPsm windlass_stacks.database.client queries "$stack" "$service" "$database"
  dump:
    description: Send a dump of that database to `windlass db dump`.
    args: *database
    verbatim: true
    run: PYTHONPATH=/usr/local/lib/windlass exec python3 -BPsm windlass_stacks.database.client dump "$stack" "$service" "$database"
  connect:
    description: Relay a connection to that database, for `windlass db tunnel`.
    args: *database
    run: PYTHONPATH=/usr/local/lib/windlass exec python3 -BPsm windlass_stacks.database.client connect "$stack" "$service" "$database"
  restart:
    description: Replace the containers, one node at a time.
    args: *selection
    on_each: true
    run: windlass-stacks restart "$stack" "$service"
  stop:
    description: Stop the containers on all nodes, until `restart` or the next change to any stack. `windlass app stop` lasts.
    args: *selection
    confirm: The stack is down afterwards.
    run: windlass-stacks stop "$stack" "$service"
  job:
    description: Run a scheduled job now.
    args: { stack: *stack, service: *stack }
    run: windlass-stacks job "$stack" "$service"
  migrate:
    description: Run the jobs that precede a release again, also those that a rollback has skipped.
    args: { stack: *stack }
    on_each: true
    confirm: The migrations of the deployed release run against the present data.
    run: windlass-stacks migrate "$stack"
  digests:
    description: Show each image's deployed digest, and the one that its tag has in the registry now.
    args: { stack: *stack }
    run: windlass-stacks digests "$stack"
  accept:
    description: Allow the changes to a stack's storage or passwords that were last refused, or else declare its data outside volumes disposable.
    args: { stack: *stack }
    prepare: windlass-stacks refused "$stack"
    confirm: These changes are no longer refused. Named volumes and folders stay on the nodes; unnamed volumes and the files in containers are deleted.
    run: windlass-stacks accept "$stack"
  move:
    description: Copy a stack's data to the node or storage for which a roll was refused, and repeat that roll. Old volumes stay.
    args:
      stack: *stack
      share:
        description: Move these volumes, separated by commas, to the shared folder before you push their `x-shared`.
        type: text
        pattern: '[A-Za-z0-9_.,-]+'
        example: uploads
    input:
      plan: exec windlass-stacks move-plan "$stack" --share="$share"
      run: exec windlass-stacks move-input
    prepare: exec windlass-stacks move-step
    confirm: The services now stop, until the last changes are copied and they start on the other storage.
    run: exec windlass-stacks move-step
  recover:
    description: Put the data that was saved from a stack's ended containers into the volume that the service has now.
    args:
      stack: *stack
      copy: { description: "The copy to use, if there are several of a database.", type: text, pattern: '[A-Za-z0-9_.-]+', example: web-3f9c01ab52de-1 }
    input:
      plan: exec windlass-stacks recover-plan "$stack" --copy="$copy"
      run: "true"
    prepare: exec windlass-stacks recover-step
    confirm: The services that use these volumes now stop, until the data is copied.
    run: exec windlass-stacks recover-step
  move-database:
    description: Copy a stack's own PostgreSQL into the cluster's after a roll was refused, and repeat that roll. The old volume stays.
    args:
      stack: *stack
      from: { description: "The database to copy, if the container has several.", type: text, example: wiki }
      replace: { description: Replace the data in the cluster's database. It is kept under another name., type: boolean }
      sort: { description: Whose sort order counts if the container's and the cluster's database differ., choice: [source, target] }
    input:
      plan: exec windlass-stacks database-plan "$stack" --source="$from" --replace="$replace" --sort="$sort"
      run: exec windlass-stacks database-input "$stack" --source="$from"
    prepare: exec windlass-stacks database-step "$stack"
    confirm: The stack now stops, until its database is copied and the roll has started it again.
    run: exec windlass-stacks database-step "$stack"
  moved:
    description: Let the stack start on another node or on a new machine, after you copied its data there.
    args: { stack: *stack }
    confirm: The services start with whatever their volumes hold there.
    run: windlass-stacks moved "$stack"
  leftovers:
    description: List unused images, caches and volumes for `windlass clean`, or remove those named after `--`.
    on_each: true
    confirm: What is named is deleted, unless it is an only copy or a rollback needs it.
    run: PYTHONPATH=/usr/local/lib/windlass python3 -BPsm windlass_stacks.leftovers "$@"

# Volumes, images and saved data stay.
remove:
  - label: save data outside volumes
    run: |
      reply=$(echo --leave - | socat -t 600 - UNIX:/run/windlass-stacks.status 2>/dev/null) || reply=''
      [ -z "$reply" ] || { printf '%s\n' "${reply#* }"; exit "${reply%% *}"; }
    timeout: 11m
  - label: remove the bytecode
    run: rm -rf /usr/local/lib/windlass/windlass_stacks/__pycache__ /usr/local/lib/windlass/windlass_stacks/*/__pycache__
  - { label: remove the sources of builds, run: rm -rf /var/lib/windlass-sources }
  - stop: windlass-stacks-images.socket
  - stop: windlass-stacks-addresses
  - { label: remove the logs, run: rm -rf /var/lib/docker/windlass-logs }
  - stop: windlass-stacks
  - label: unschedule jobs
    run: sh timers.sh
  - label: remove this node's services
    run: sh remove.sh {{ node.name }}
