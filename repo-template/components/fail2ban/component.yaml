name: fail2ban
description: Bans addresses that keep failing at sshd, the VPNs or services of your choice. Never a node, never the worker.
on: { role: fail2ban }
after: [base]
wants: [firewall, sshd]

vars:
  tries: 5
  within: 10m
  ban: 1h
  never: []
  jails: []

var_types:
  tries: &tries { description: The number of failures that leads to a ban., type: integer, min: 1, max: 10000 }
  within: &within { description: The time in which those failures must occur., type: duration, unit: s, min: 1s }
  ban: &ban { description: How long a ban lasts., type: duration, unit: s, min: 1s }
  never: { description: Addresses and networks that are never banned. The nodes and the worker need no entry., list: network }
  jails:
    description: Further services to protect. Each needs `filter` or `failure`.
    unique: name
    list:
      example: { name: postfix, ports: 25, filter: postfix }
      keys:
        name: { description: The jail's name., type: text, pattern: '[a-z0-9][a-z0-9_-]{0,19}', example: postfix, required: true }
        ports: { description: The ports that a ban closes., list: ports, required: true }
        filter: { description: 'A filter in /etc/fail2ban/filter.d, without `.conf`.', type: text, pattern: '[A-Za-z0-9][A-Za-z0-9_.-]*', example: postfix }
        failure: { description: 'Instead of `filter`: regular expressions for a failure, one a line, with `<ADDR>` for the client.', type: lines }
        unit:
          description: The systemd units whose journal is read.
          list: { type: text, pattern: '[A-Za-z0-9_][A-Za-z0-9_.@:-]*', example: gitea }
        log: { description: 'Instead of `unit`: a log file.', type: text, pattern: '/[A-Za-z0-9_./*@+-]+', example: /var/log/gitea/gitea.log }
        tries: *tries
        within: *within
        ban: *ban

offers:
  jails:
    - each: jail in vars.jails
      name: "{{ jail.name }}"
      ports: "{{ jail.ports | join(sep=' ') }}"
      filter: "{{ jail.filter | default(value='') }}"
      failure: "{{ jail.failure | default(value='') }}"
      unit: "{{ jail.unit | default(value=[]) | join(sep=' ') }}"
      log: "{{ jail.log | default(value='') }}"
      tries: "{{ jail.tries | default(value='') }}"
      within: "{{ jail.within | default(value='') }}"
      ban: "{{ jail.ban | default(value='') }}"
    - name: sshd
      ports: "{{ [node.vars.sshd.port] | join(sep=' ') if node.vars?.sshd?.port else node.ssh.listen | join(sep=' ') }}"
      filter: windlass-sshd
      # Any user may log under sshd's name, and a process that has ended has no unit any more.
      journal: _UID=0 SYSLOG_IDENTIFIER=sshd + _UID=0 SYSLOG_IDENTIFIER=sshd-session
      success: 'Accepted publickey for {{ node.ssh.user | replace(from=".", to="[.]") | replace(from="$", to="[$]") }} from <ADDR> port '

packages: [fail2ban, python3, python3-systemd, iptables, ipset]
units: [fail2ban]

files:
  - { path: /etc/fail2ban/jail.d/windlass.local, template: jails.tera }
  - { path: /etc/fail2ban/action.d/windlass.conf, source: action.conf }
  - { path: /etc/fail2ban/filter.d/windlass-sshd.conf, source: sshd.conf }
  - each: jail in offers.jails
    when: jail.node == node.name and jail.failure and jail.name != "sshd"
    path: /etc/fail2ban/filter.d/windlass-{{ jail.name }}.conf
    template: filter.tera
  - { path: /etc/windlass/fail2ban/ports, template: ports.tera }
  - { path: /etc/windlass/fail2ban/successes.json, template: successes.tera }
  - { path: /usr/local/sbin/windlass-bans, source: windlass-bans, mode: "0755" }
  - { path: /usr/local/sbin/windlass-spared, source: windlass-spared, mode: "0755" }
  - { path: /etc/systemd/system/fail2ban.service.d/windlass.conf, source: unit.conf }
  # Whatever flushes the packet filter has the firewall reloaded, and that restores the bans too.
  - path: /etc/systemd/system/windlass-firewall.service.d/fail2ban.conf
    content: |
      [Service]
      ExecReload=-/usr/local/sbin/windlass-bans restore

checks:
  # `fail2ban-client -t` accepts a pattern that does not compile.
  - label: fail2ban starts with every jail
    run: sh trial.sh
    on: node
    timeout: 2m
    finding: '^broken: (?<message>.+)'

takeover:
  - label: existing fail2ban settings
    run: sh takeover.sh
    given: |
      {{ vars.never | join(sep=" ") }}{% for other in nodes %}{% for network, address in other.addresses %} {{ address }}{% endfor %}{% endfor %}

apply:
  # After a reload a broken jail is silently gone. Bans come back from the database.
  - label: restart fail2ban
    run: |
      # This reloads the units once. Enabling the SysV script too would reload them twice more.
      SYSTEMCTL_SKIP_SYSV=1 systemctl enable --quiet fail2ban
      systemctl restart fail2ban
    verify: until windlass-bans check sshd; do sleep 1; done
    timeout: 2m
  - { label: switch sshd's own penalties off, run: sh penalties.sh off }

gates: &jails
  - each: jail in offers.jails
    when: jail.node == node.name
    label: "the jail {{ jail.name }} works"
    command: windlass-bans check {{ jail.name | shell_quote }} {{ jail.unit | default(value="") | shell_quote }}
watch: *jails

remove:
  - stop: fail2ban
  - { label: lift the bans, run: sh remove.sh }
  - { label: restore sshd's own penalties, run: sh penalties.sh restore }
