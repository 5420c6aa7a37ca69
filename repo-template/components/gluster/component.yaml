name: gluster
description: One GlusterFS volume with a copy on every node, mounted at /srv/shared. `windlass help gluster` says how to set it up.
on: { role: gluster }
after: [base, firewall]

vars:
  network: mesh
  ping_timeout: 10s
  log_level: INFO

var_types:
  network:
    description: The private network of the bricks; only IPv4. GlusterFS encrypts nothing there.
    type: network_name
  ping_timeout:
    description: How long access to the volume hangs when a node fails.
    type: duration
    unit: s
    min: 3s
    max: 15m
  log_level: { description: What glusterd logs., choice: [DEBUG, INFO, WARNING, ERROR] }

offers:
  ports: [{ port: [24007, "49152:49251"], on: "{{ vars.network }}" }]
  unauthenticated: [{ port: 24007 }]
  shared_folders: [{ path: /srv/shared }]

packages: [glusterfs-server, glusterfs-client, e2fsprogs, procps]
units: [glusterd, windlass-shared, windlass-gluster-repair]

files:
  - path: /etc/windlass/gluster/glusterd.vol
    template: glusterd.vol.tera
  - path: /etc/systemd/system/glusterd.service.d/windlass.conf
    template: glusterd.conf.tera
  # Every request postpones the ping timeout, so under load only TCP notices a silent node. Its timeout also ends the
  # locks of that node's client, and the growing pauses between attempts to reconnect.
  - path: /etc/windlass/gluster/options
    content: |
      network.ping-timeout {{ vars.ping_timeout }}
      {%- for side in ["client", "server"] %}
      {{ side }}.tcp-user-timeout {{ vars.ping_timeout + 3 }}
      {{ side }}.keepalive-time 5
      {{ side }}.keepalive-interval 1
      {%- endfor %}
      cluster.quorum-type auto
      cluster.self-heal-daemon on
      cluster.heal-timeout 10
      cluster.shd-max-threads 4
  - path: /etc/systemd/system/windlass-shared.service
    template: windlass-shared.service.tera
  - path: /etc/systemd/system/windlass-gluster-repair.service
    source: windlass-gluster-repair.service
  - path: /usr/local/sbin/windlass-gluster
    source: windlass-gluster
    mode: "0755"

takeover:
  - label: the GlusterFS and the files that are there
    run: sh takeover.sh

members:
  state: sh state.sh {{ node.addresses[vars.network] | default(value="") }}
  address: '{{ node.addresses[vars.network] | default(value="") }}'
  bootstrap:
    - label: create the volume
      run: sh member.sh bootstrap {{ node.addresses[vars.network] | default(value="") }}
      timeout: 5m
  invite: sh member.sh invite "$WINDLASS_ADDRESS" >&2
  join: sh member.sh join {{ node.addresses[vars.network] | default(value="") }}
  forget: sh member.sh forget "$WINDLASS_ADDRESS"
  settle: 60s
  parallel: true
  parallel_bootstrap: true

# This and the restart fail when healing stalls, long before their timeouts.
drain:
  - { label: wait until the volume is healed, run: sh member.sh drain, timeout: 7d }

apply:
  # The client is not restarted, because running containers would lose their files. Its unit takes effect at the next boot.
  - when:
      - /etc/windlass/gluster/options
      - /etc/systemd/system/windlass-shared.service
      - /etc/systemd/system/windlass-gluster-repair.service
      - /usr/local/sbin/windlass-gluster
    alone: true
    label: set the volume's options
    run: sh member.sh reload
    timeout: 3m
  - label: restart glusterd and the brick
    run: sh member.sh restart
    timeout: 7d

gates:
  - closed: { tcp: 24007 }

watch:
  - { label: /srv/shared is mounted, command: windlass-gluster mounted }
  - { label: all bricks are online, command: windlass-gluster watch online }
  - { label: no files wait for healing, command: windlass-gluster watch healed }

tasks:
  erase-preview:
    description: Report whether a resync would keep a copy of this member's data.
    on_each: true
    run: sh member.sh erase_preview

# The files stay in /srv/brick/shared.
remove:
  - { label: unmount the volume and stop glusterd, run: sh member.sh remove, timeout: 5m }
