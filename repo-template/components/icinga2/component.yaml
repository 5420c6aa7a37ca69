name: icinga2
description: Icinga 2, with checks generated from the definitions. `windlass help icinga2` says how to set it up.
on: { role: monitor }
after: [base, firewall, icinga2-agent]

vars:
  port: 5667
  interval: 1m
  attempts: 5
  downtime: 1h
  notify: ""
  notify_secret: ""
  skip: []
  config: ""

var_types:
  port: { description: Where the monitor receives the nodes' reports., type: port }
  interval: { description: The time between two runs of a check., type: duration, unit: s, min: 5s, max: 1h }
  attempts: { description: How often in a row a check must fail before Icinga notifies., type: integer, min: 1, max: 100 }
  downtime: { description: When the downtime of a turn ends if the node does not end it., type: duration, unit: s, min: 1m, max: 1d }
  notify:
    description: A shell command for each problem and recovery. It gets `$TYPE`, `$NODE`, `$CHECK`, `$STATE`, `$OUTPUT` and `$SECRET_FILE`.
    type: lines
    empty: true
    example: 'echo "$NODE $CHECK is $STATE" | curl -fsS -K "$SECRET_FILE" --data-binary @-'
  notify_secret: { description: "The name of a secret, which `notify` finds in the file `$SECRET_FILE`.", type: text, empty: true, example: alert_target }
  skip:
    description: Checks to leave out, as `NODE/CHECK`. A `*` stands for any text.
    list: { type: text, pattern: '[^/]+/.+', example: "*/*public6" }
  config: { description: Further objects and apply rules in Icinga's language., type: lines, empty: true }

secrets: [offers.notify_logins.secret]

offers:
  notify_logins: [{ when: vars.notify_secret, secret: "{{ vars.notify_secret }}" }]
  ports: [{ port: "{{ vars.port }}", for: all }]
  monitors: [{ port: "{{ vars.port }}", interval: "{{ vars.interval }}" }]

packages: [icinga2, monitoring-plugins-basic, bind9-dnsutils, ca-certificates, curl, iputils-ping, openssl, python3]
units: [icinga2, windlass-icinga-receiver.socket]

files:
  - { path: /etc/windlass/icinga2/icinga2.conf, template: icinga2.conf.tera }
  - { path: /etc/windlass/icinga2/rules.conf, source: rules.conf }
  - { path: /etc/windlass/icinga2/hosts.conf, template: hosts.conf.tera }
  - { path: /etc/windlass/icinga2/local.conf, content: "{{ vars.config }}\n", mode: "0640", owner: "root:nagios" }
  - path: /etc/windlass/icinga2/notify.sh
    content: |
      export SECRET_FILE=/etc/windlass/icinga2/notify.secret
      {{ vars.notify }}
    mode: "0640"
    owner: root:nagios
  - path: /etc/windlass/icinga2/notify.secret
    when: vars.notify_secret
    content: "{{ secrets[vars.notify_secret] }}"
    secret: true
    mode: "0640"
    owner: root:nagios
  - path: /etc/windlass/icinga2/records.json
    content: |
      { {%- for zone in zones %}
      {{ zone.name | json }}: [
      {%- for record in zone.records %}
        {{ [record.name, record.type, record.values] | json }}{{ "" if loop.last else "," }}
      {%- endfor %}
      ]{{ "" if loop.last else "," }}{% endfor %} }
  - { path: /usr/local/sbin/windlass-icinga, source: windlass-icinga, mode: "0755" }
  - { path: /usr/local/lib/windlass/allow-ping, source: allow-ping, mode: "0755" }
  - { path: /usr/local/lib/windlass/check-windlass, source: check-windlass, mode: "0755" }
  - { path: /usr/local/lib/windlass/check-closed, source: check-closed, mode: "0755" }
  - { path: /usr/local/lib/windlass/check-report, source: check-report, mode: "0755" }
  - { path: /etc/systemd/system/icinga2.service.d/windlass.conf, source: icinga2.service.conf }
  - { path: /etc/systemd/system/windlass-icinga-receiver@.service, template: receiver.service.tera }
  - path: /etc/systemd/system/windlass-icinga-receiver.socket
    content: |
      [Unit]
      Description=Reports of the nodes for Icinga

      [Socket]
      ListenStream={{ vars.port }}
      Accept=yes
      MaxConnectionsPerSource=4
      # Otherwise one node could stop the socket for all.
      TriggerLimitBurst=0

      [Install]
      WantedBy=sockets.target

checks:
  # Icinga switches to the user nagios, which the worker's sandbox forbids.
  - label: icinga2 daemon --validate
    run: >-
      sh prepare.sh && icinga2 daemon --validate --log-level critical
      --define DataDir=/var/lib/icinga2/windlass --config /etc/windlass/icinga2/icinga2.conf
    on: node
    timeout: 2m
    finding: 'Error: (?<message>.+)\nLocation: in (?<file>/[^:]+): (?<line>\d+)'
  - { label: the syntax of `notify`, run: sh -n /etc/windlass/icinga2/notify.sh }

takeover:
  - label: the Icinga that is there
    run: |
      if systemctl is-active --quiet icinga2; then
          echo 'ends icinga2: its checks in /etc/icinga2 stop. Copy those that you need into the variable config'
      fi

apply:
  - { label: prepare Icinga's API, when: /etc/windlass/icinga2/icinga2.conf, run: sh prepare.sh }
  # A reload returns before the new configuration is in effect. States and downtimes survive a restart.
  - when: [/etc/windlass/icinga2/*.conf, /etc/systemd/system/icinga2.service.d/windlass.conf]
    restart: icinga2
    timeout: 3m
  - { when: /etc/systemd/system/windlass-icinga-receiver*, restart: windlass-icinga-receiver.socket }

gates: &running
  - { label: Icinga runs checks, command: "windlass-icinga alive {{ vars.interval }}" }
watch: *running

tasks:
  problems: { description: Lists the checks that are not OK., run: windlass-icinga problems }
  checks: { description: Lists all checks with their last results., run: windlass-icinga checks }
  test-notification:
    description: Runs `notify` as Icinga would, and fails if it does.
    run: |
      if [ "$(grep -c . /etc/windlass/icinga2/notify.sh)" = 1 ]; then
          echo 'nobody is notified: set components.icinga2.vars.notify in cluster.yaml'
          exit 1
      fi
      cd /
      timeout 60 setpriv --reuid nagios --regid nagios --init-groups --reset-env \
          env TYPE=CUSTOM NODE={{ node.name }} CHECK=test STATE=OK OUTPUT='A test of the notifications.' sh /etc/windlass/icinga2/notify.sh

remove:
  - stop: windlass-icinga-receiver.socket
  - stop: icinga2
