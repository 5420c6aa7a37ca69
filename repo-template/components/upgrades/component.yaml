name: upgrades
description: Installs Debian's updates and reboots, one node at a time. `windlass help node-upgrades` explains it.
on: all
after: [base]

vars:
  at: Sun 04:00
  reboot: true
  overdue: 14d
  stop_first: [haproxy.service, docker.socket, docker.service, windlass-patroni.service, windlass-etcd.service, mariadb.service]

var_types:
  at:
    description: When the worker upgrades the node, as in systemd's `OnCalendar`. Empty for only on demand.
    type: text
    empty: true
  reboot: { description: Whether an upgrade reboots a node that needs it., type: boolean }
  overdue: { description: 'A security update, or a reboot, that is pending for longer raises an alert.', type: duration, unit: s }
  stop_first:
    description: Units that are stopped in this order before a reboot, and before packages with running services are upgraded.
    list: { type: text, pattern: '[A-Za-z0-9][A-Za-z0-9@_.:-]*\.(service|socket|timer)', example: shop.service }

files:
  - { path: /usr/local/sbin/windlass-upgrade, source: windlass-upgrade, mode: "0755" }
  - { path: /usr/local/lib/windlass-upgrade/containers.sh, source: containers.sh }
  - { path: /usr/local/lib/windlass-upgrade/pending.sh, source: pending.sh }
  - { path: /usr/local/lib/windlass-upgrade/postgresql.sh, source: postgresql.sh }
  - { path: /usr/local/lib/windlass-upgrade/release.sh, source: release.sh }
  - { path: /usr/local/lib/windlass-upgrade/services.sh, source: services.sh }
  - { path: /usr/local/lib/windlass-upgrade/sources.sh, source: sources.sh }
  - path: /etc/windlass/upgrades.conf
    content: |
      may_reboot={{ vars.reboot }}
      overdue_seconds={{ vars.overdue }}
      stop_first='{{ vars.stop_first | join(sep=" ") }}'
  - path: /etc/apt/apt.conf.d/99zz-windlass-upgrades
    content: |
      // Written by Windlass (component upgrades), which installs updates one node at a time instead.
      APT::Periodic::Unattended-Upgrade "0";
      Unattended-Upgrade::InstallOnShutdown "false";
      Unattended-Upgrade::Automatic-Reboot "false";
  - path: /etc/needrestart/conf.d/zz-windlass.conf
    content: |
      # Written by Windlass (component upgrades): list outdated services, restart none.
      $nrconf{restart} = 'l';
  - path: /etc/systemd/system/windlass-upgrade-backends.service
    content: |
      [Unit]
      Description=Delay HAProxy after a planned reboot until its backends are up
      ConditionPathExists=/var/lib/windlass-upgrade/backends
      Before=haproxy.service

      [Service]
      Type=oneshot
      ExecStart=/usr/local/sbin/windlass-upgrade await-backends
      TimeoutStartSec=4min

      [Install]
      WantedBy=multi-user.target

apply:
  - when: /etc/systemd/system/windlass-upgrade-backends.service
    run: systemctl enable --quiet windlass-upgrade-backends

remove:
  - label: disable windlass-upgrade-backends
    run: rm -f /etc/systemd/system/multi-user.target.wants/windlass-upgrade-backends.service

watch:
  - { value: security updates, command: windlass-upgrade security-updates, alert: false }
  - { value: reboot required, unit: boolean, command: windlass-upgrade reboot-required, alert: false }
  - label: no security update or reboot is overdue
    command: windlass-upgrade overdue
    impact: The node may run software with known vulnerabilities.
    advice: windlass run upgrades now

tasks:
  check:
    description: Refreshes the package lists, and lists the pending updates.
    run: windlass-upgrade check
    on_each: true
    at: "*-*-* 00/6:37"
    timeout: 15m
  now:
    description: Installs all updates, and reboots where needed, one node at a time.
    run: windlass-upgrade now
    turn: true
    at: "{{ vars.at }}"
    timeout: 2h
  reboot:
    description: Reboots one node at a time.
    run: windlass-upgrade reboot
    turn: true
    confirm: This reboots the nodes, one at a time.
    timeout: 30m
  release:
    description: Upgrades from Debian 12 to Debian 13, one node at a time.
    args:
      to: { choice: [trixie], required: true, description: The code name of the new release. }
      will_reindex: { type: boolean, default: false, description: Accepts that the sort order of PostgreSQL databases may change. }
    run: windlass-upgrade release bookworm "$to"
    turn: true
    confirm: A release upgrade cannot be undone. Read `windlass help node-upgrades` and verify your backups first.
    timeout: 4h
