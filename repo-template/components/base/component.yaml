name: base
description: What every machine has; packages, people and kernel settings.
on: all

vars:
  # People: { name: mia, groups: [adm], shell: /bin/bash, ssh_keys: ["ssh-ed25519 AAAA…"], sudo: true }
  # `sudo` is true (every command, without a password) or false.
  # Their keys work with the component sshd. Who is taken off the list loses keys and sudo; the account stays.
  users: []
  # Kernel settings: key: value
  sysctl:
    net.ipv4.tcp_syncookies: 1
    net.ipv4.conf.all.accept_redirects: 0
    net.ipv4.conf.all.send_redirects: 0

# For everyone; add what you cannot live without.
packages: [ca-certificates, curl, iproute2, procps, sudo]

files:
  - path: /etc/windlass/users
    template: users.tera
  - path: /usr/local/sbin/windlass-users
    source: windlass-users
    mode: "0755"
  - each: user in vars.users
    path: /etc/ssh/authorized_keys.d/{{ user.name }}
    content: |
      {% for key in user.ssh_keys | default(value=[]) -%}
      {{ key }}
      {% endfor -%}
  - each: user in vars.users
    when: user.sudo | default(value=false)
    path: /etc/sudoers.d/windlass-{{ user.name }}
    content: |
      {{ user.name }} ALL=(ALL:ALL) NOPASSWD: ALL
    mode: "0440"
  - path: /etc/sysctl.d/60-windlass.conf
    template: sysctl.conf.tera

checks:
  # The dry run finds names that this kernel does not know; values are only known once they are set, see apply.
  # A check has a network namespace of its own, in which the kernel hides names such as net.core.default_qdisc.
  - label: sysctl --dry-run --load /etc/sysctl.d/60-windlass.conf
    run: ${WINDLASS_NODE_NETNS:+nsenter --net=$WINDLASS_NODE_NETNS} sysctl --dry-run --load /etc/sysctl.d/60-windlass.conf
    on: node
    fail_on: 'cannot stat|invalid syntax|permission denied'
    finding: '(?<message>.*(?:cannot stat|invalid syntax|permission denied).*)'
  - label: visudo
    run: |
      for file in /etc/sudoers.d/windlass-*; do
          if [ -e "$file" ]; then visudo --check --quiet --file="$file" || { echo "$file:1: not valid for sudo"; exit 1; }; fi
      done
    on: node
    finding: '(?<file>/etc/sudoers\.d/[^:]+):(?<line>\d+): (?<message>.+)'

apply:
  - when: [/etc/windlass/users, /usr/local/sbin/windlass-users]
    run: /usr/local/sbin/windlass-users
  - when: /etc/sysctl.d/60-windlass.conf
    run: sysctl --load /etc/sysctl.d/60-windlass.conf
