name: base
description: Packages, users and kernel settings for every machine.
on: all

vars:
  users: []
  sysctl:
    net.ipv4.tcp_syncookies: 1
    # TCP doubles its pauses up to two minutes, so services would miss a returned node for that long. They reconnect instead.
    net.ipv4.tcp_retries2: 7
    net.ipv4.tcp_syn_retries: 4
    net.ipv4.conf.all.accept_redirects: 0
    net.ipv4.conf.all.send_redirects: 0
    # An interface's own value is enough to allow redirects. The `-` ignores an interface that has just gone.
    -net.ipv4.conf.*.accept_redirects: 0
    -net.ipv4.conf.*.send_redirects: 0
    -net.ipv6.conf.*.accept_redirects: 0

var_types:
  users:
    description: People. Their keys work with the component sshd. A person who is taken off the list loses keys, sudo and groups; the account stays.
    unique: name
    list:
      keys:
        name:
          description: The login name.
          type: text
          required: true
          pattern: '[A-Za-z0-9_][A-Za-z0-9_.@-]{0,31}'
          example: mia
          refuse: [{ pattern: '^(ALL|[0-9]+)$', hint: 'choose another name, because sudo or useradd would not take it for one' }]
        groups:
          description: Further groups; missing ones are created.
          list: { type: text, pattern: '[A-Za-z0-9_][A-Za-z0-9_.@-]{0,31}', example: adm }
        shell: { description: 'The login shell. Without the key, a new user gets /bin/bash and an existing one keeps theirs.', type: text, pattern: '/[!-~]+', example: /bin/sh }
        ssh_keys:
          description: Lines of authorized_keys.
          list:
            type: text
            pattern: '#.*|(.* )?(ssh|ecdsa|sk)-[!-~]+[ \t]+[A-Za-z0-9+/]+=*([ \t].*)?'
            example: ssh-ed25519 AAAA mia@home
            hint: write a list, with one public key in each item
        sudo:
          description: Allows every command as root, without a password.
          type: boolean
          default: false
          hint: '`sudo: true` allows every command as root. For single commands, add a file in /etc/sudoers.d to `files` of a component'
        operator:
          description: Also accepts the keys for each node's `ssh.user`, which Windlass's commands and pushes to the worker need. It gives root.
          type: boolean
          default: false
      hint: to take away a person's keys and sudo, delete the whole entry
  sysctl:
    description: Kernel settings. One that is taken off the list gets its earlier value back, except IP forwarding.
    pattern: '-?[A-Za-z0-9_][A-Za-z0-9_./*:@+-]*'
    example: { vm.swappiness: 10 }
    map:
      type: text
      example: 1
      hint: 'a name is written whole, with its dots, and several numbers as one text: `net.ipv4.tcp_rmem: 4096 131072 6291456`'
      refuse: [{ pattern: '^(?i-u:true|false|yes|no)$', hint: the kernel takes `1` and `0` }]

# For everyone; add what you cannot live without.
packages: [ca-certificates, curl, iproute2, procps, sudo]

files:
  - path: /etc/windlass/users
    template: users.tera
  - path: /usr/local/sbin/windlass-users
    source: windlass-users
    mode: "0755"
  - each: user in vars.users
    when: user.name != node.ssh.user
    path: /etc/ssh/authorized_keys.d/{{ user.name }}
    content: |
      {% for key in user.ssh_keys | default(value=[]) -%}
      {{ key }}
      {% endfor -%}
  - when: "[user for user in vars.users if user.operator or user.name == node.ssh.user] | length > 0"
    path: /etc/ssh/authorized_keys.d/{{ node.ssh.user }}
    content: |
      {% for user in vars.users %}{% if user.operator or user.name == node.ssh.user -%}
      {% for key in user.ssh_keys | default(value=[]) -%}
      {{ key }}
      {% endfor -%}
      {% endif %}{% endfor -%}
  - each: user in vars.users
    when: user.sudo | default(value=false)
    # sudo skips files with a dot in their name.
    path: /etc/sudoers.d/windlass-{{ user.name | replace(from=".", to="+") }}
    content: |
      {{ user.name }} ALL=(ALL:ALL) NOPASSWD: ALL
    mode: "0440"
  - path: /etc/sysctl.d/60-windlass.conf
    template: sysctl.conf.tera

checks:
  # The dry run finds names that this kernel does not know; values are only known once they are set, see apply.
  # A check has a network namespace of its own, in which the kernel hides names such as net.core.default_qdisc.
  - label: sysctl --dry-run --load /etc/sysctl.d/60-windlass.conf
    run: sed 's/^-.*//' /etc/sysctl.d/60-windlass.conf | ${WINDLASS_NODE_NETNS:+nsenter --net=$WINDLASS_NODE_NETNS} sysctl --dry-run --load=-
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
    label: load the kernel settings
    run: sh sysctl.sh

tasks:
  leftovers:
    description: List apt's cache, old kernels and the agent's copies for `windlass clean`, or remove those named after `--`.
    on_each: true
    confirm: What is named is deleted, unless it is an only copy or a rollback needs it.
    run: sh leftovers.sh "$@"

remove:
  - { label: restore the kernel settings, run: sh sysctl.sh }
  - label: restore login shells after a failed first roll
    run: |
      [ -n "${WINDLASS_ROLLBACK:-}" ] && [ -e /var/lib/windlass-users ] || exit 0
      while read -r kind name shell; do
          if [ "$kind" = shell ] && id -u "$name" >/dev/null 2>&1; then usermod --shell "$shell" "$name"; fi
      done </var/lib/windlass-users
