name: stacks
description: Runs the Compose files of stacks/ in the swarm. `windlass help applications` describes the setup.
on: { role: swarm }
after: [swarm]
wants: [galera, databases, db-proxy, gluster, registry, registry-trust]
precedes: [haproxy]

vars:
  deadline: 2m
  job_deadline: 1h
  drain: 30s
  notice: 5s
  keep: 2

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

secrets: [stacks.*, registries.password, offers.registries.secret]

offers:
  ports:
    - each: [stack in definitions.stacks, service in stack.value.services, port in service.value.ports]
      when: node.name in service.value.nodes
      port: "{{ port.published }}/{{ port.protocol }}"
      for: all
  # For consul-dns.
  database_clients:
    - each: [stack in definitions.stacks, service in stack.value.services, port in service.value.ports]
      when: node.name in service.value.nodes and stack.value.database | default(value="")
      port: "{{ port.published }}/{{ port.protocol }}"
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
  cautions:
    - each: [stack in definitions.stacks, service in stack.value.services, 'folder in ["services", "secrets", "files"]']
      when: service.value.kind in ["published", "internal"] and service.value.nodes == [node.name]
      path: /etc/windlass/stacks/{{ stack.key }}/{{ folder }}/{{ service.key }}.{{ "txt" if folder == "files" else "json" }}
      text: "{{ service.key }} of the stack {{ stack.key }} runs only on {{ node.name }}, so it is down while it is replaced."

packages: [python3, iptables, iproute2]
units: [windlass-stacks, windlass-stacks-addresses]

files:
  - { path: /usr/local/sbin/windlass-stacks, source: windlass-stacks, mode: "0755" }
  - { path: /usr/local/lib/windlass/windlass_stacks/__init__.py, source: windlass_stacks/__init__.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/address_plan.py, source: windlass_stacks/address_plan.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/addresses.py, source: windlass_stacks/addresses.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/adjustments.py, source: windlass_stacks/adjustments.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/cli.py, source: windlass_stacks/cli.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/consent.py, source: windlass_stacks/consent.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/crash_plan.py, source: windlass_stacks/crash_plan.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/crashes.py, source: windlass_stacks/crashes.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/definitions.py, source: windlass_stacks/definitions.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/deploy.py, source: windlass_stacks/deploy.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/docker.py, source: windlass_stacks/docker.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/drain.py, source: windlass_stacks/drain.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/drain_plan.py, source: windlass_stacks/drain_plan.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/errors.py, source: windlass_stacks/errors.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/guard.py, source: windlass_stacks/guard.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/health.py, source: windlass_stacks/health.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/helpers.py, source: windlass_stacks/helpers.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/image_facts.py, source: windlass_stacks/image_facts.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/images.py, source: windlass_stacks/images.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/instances.py, source: windlass_stacks/instances.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/jobs.py, source: windlass_stacks/jobs.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/lock.py, source: windlass_stacks/lock.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/log_plan.py, source: windlass_stacks/log_plan.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/logs.py, source: windlass_stacks/logs.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/manual.py, source: windlass_stacks/manual.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/password_plan.py, source: windlass_stacks/password_plan.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/passwords.py, source: windlass_stacks/passwords.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/patience.py, source: windlass_stacks/patience.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/processes.py, source: windlass_stacks/processes.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/progress.py, source: windlass_stacks/progress.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/queries.py, source: windlass_stacks/queries.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/records.py, source: windlass_stacks/records.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/references.py, source: windlass_stacks/references.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/refusals.py, source: windlass_stacks/refusals.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/retention.py, source: windlass_stacks/retention.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/roll_plan.py, source: windlass_stacks/roll_plan.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/services.py, source: windlass_stacks/services.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/spec.py, source: windlass_stacks/spec.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/status.py, source: windlass_stacks/status.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/storage_plan.py, source: windlass_stacks/storage_plan.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/update_plan.py, source: windlass_stacks/update_plan.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/updates.py, source: windlass_stacks/updates.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/verdicts.py, source: windlass_stacks/verdicts.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/volume_plan.py, source: windlass_stacks/volume_plan.py }
  - { path: /usr/local/lib/windlass/windlass_stacks/volumes.py, source: windlass_stacks/volumes.py }
  - { path: /etc/systemd/system/windlass-stacks-addresses.service, source: windlass-stacks-addresses.service }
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
  # Apart, so that a preview can show the differences of the rest.
  - each: *services
    path: /etc/windlass/stacks/{{ stack.key }}/secrets/{{ service.key }}.json
    template: secrets.json.tera
    secret: true
  - each: *services
    when: &scheduled service.value.kind == "scheduled" and node.name in service.value.nodes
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
    when: /usr/local/lib/windlass/windlass_stacks/*
    run: python3 -m compileall -f -q --invalidation-mode checked-hash /usr/local/lib/windlass/windlass_stacks
  - when: /etc/systemd/system/windlass-stacks.service
    start: windlass-stacks
  - when: [/etc/systemd/system/windlass-stacks-addresses.service, /usr/local/lib/windlass/windlass_stacks/*]
    restart: windlass-stacks-addresses
  # The program ends each wait itself, and lets a download or a recovery run while it advances.
  - label: pull images and run migrations
    when: &deployed
      - /etc/windlass/stacks/*/**
      - /etc/windlass/stacks/node.json
      - /etc/windlass/stacks/logins.json
      - /usr/local/lib/windlass/windlass_stacks/*
    once: first
    run: windlass-stacks prepare
    finding: &finding '(?m)^error: (?<message>.+)'
    timeout: 7d
  - label: replace containers
    when: *deployed
    run: windlass-stacks switch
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
    command: windlass-stacks status --local {{ stack.key }}

watch:
  - each: stack in definitions.stacks
    when: '[name for name, service in stack.value.services if node.name in service.nodes] | length > 0'
    application: "{{ stack.key }}"
    label: the stack {{ stack.key }} is healthy
    command: windlass-stacks status {{ stack.key }}
    advice: windlass run stacks logs {{ stack.key }}
  - value: unmounted image volumes
    command: if cat /var/lib/windlass-stacks/unmounted 2>/dev/null; then exit 1; else exit 75; fi
    impact: The data in these folders is lost when its container restarts.
    advice: windlass help applications

tasks:
  logs:
    description: Show the output of a stack on all nodes. After `--` it takes `--follow`, `--tail N`, or `--failed` for the last failed start or job.
    args: &selection
      stack: &stack { type: text, pattern: '[A-Za-z0-9][A-Za-z0-9_.-]*', example: shop, required: true }
      service: { type: text, pattern: '[A-Za-z0-9][A-Za-z0-9_.-]*', example: web }
    run: windlass-stacks logs "$@" "$stack" "$service"
  exec:
    description: Run the command after `--`, or a shell, in a container.
    args: *selection
    terminal: true
    run: exec windlass-stacks exec "$stack" "$service" "$@"
  restart:
    description: Replace the containers, one node at a time.
    args: *selection
    on_each: true
    run: windlass-stacks restart "$stack" "$service"
  stop:
    description: Stop the containers on all nodes, until `restart` or the next change to any stack.
    args: *selection
    confirm: The stack is down afterwards.
    run: windlass-stacks stop "$stack" "$service"
  job:
    description: Run a scheduled job now.
    args: { stack: *stack, service: *stack }
    run: windlass-stacks job "$stack" "$service"
  digests:
    description: Show each image's deployed digest, and the one that its tag has in the registry now.
    args: { stack: *stack }
    run: windlass-stacks digests "$stack"
  accept:
    description: Allow the changes to a stack's storage or passwords that were last refused.
    args: { stack: *stack }
    prepare: windlass-stacks refused "$stack"
    confirm: These changes are no longer refused. Named volumes and folders stay on the nodes; unnamed volumes are deleted.
    run: windlass-stacks accept "$stack"
  moved:
    description: Let the stack start on another node or on a new machine, after you copied its data there.
    args: { stack: *stack }
    confirm: The services start with whatever their volumes hold there.
    run: windlass-stacks moved "$stack"

# Volumes and images stay.
remove:
  - { label: remove the bytecode, run: rm -rf /usr/local/lib/windlass/windlass_stacks/__pycache__ }
  - stop: windlass-stacks-addresses
  - stop: windlass-stacks
  - label: unschedule jobs
    run: sh timers.sh
  - label: remove this node's services
    run: sh remove.sh {{ node.name }}
