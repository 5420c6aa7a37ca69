name: sshd
description: Logins by key only.
on: all
after: [base]

vars:
  allow_users: []
  key_files: [.ssh/authorized_keys2]
  port: null
  revoked_keys: []

var_types:
  allow_users:
    description: "The users that may log in, as in sshd's `AllowUsers`; the worker's user must be among them. Empty: every user with a key."
    list: { type: text, pattern: '[A-Za-z0-9_.*?$!-]+(@[A-Za-z0-9_.*?:/,!-]+)?', example: mia }
  key_files:
    description: "Further files with authorized keys, as in sshd's `AuthorizedKeysFile`, besides `.ssh/authorized_keys`, those of `base` and the workers' file."
    list: { type: text, pattern: '[A-Za-z0-9_./%@+~*-]+', example: /etc/ssh/keys/%u }
  port: { description: "Leave it unset: sshd's port is `ssh.listen` in the node's file. A port here wins.", type: port }
  revoked_keys:
    description: "Fingerprints of keys that a roll deletes from every account's unmanaged key files, also on new machines. `windlass revoke` adds them, and sshd refuses those for as long as they are here."
    list: { type: text, pattern: 'SHA256:[A-Za-z0-9+/]{43}', example: 'SHA256:47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU' }

offers:
  ports: [{ each: port in node.ssh.listen, when: not vars.port, port: "{{ port }}", for: everyone }]

packages: [openssh-server]
units: [ssh]

files:
  # Images and cloud-init switch passwords on, in files that stand before ours. All else is as an owner's own files say.
  - path: /etc/ssh/sshd_config.d/00-windlass.conf
    source: 00-windlass.conf
  - path: /etc/ssh/sshd_config.d/50-windlass.conf
    template: 50-windlass.conf.tera
  - path: /etc/ssh/sshd_config.d/60-jump-windlass.conf
    when: "[n for n in nodes if node.name in n.ssh.jumps] | length > 0"
    template: 60-jump-windlass.conf.tera
  - path: /etc/windlass/revoked-keys
    when: vars.revoked_keys
    content: |
      {{ vars.revoked_keys | join(sep=" ") }}
  - path: /etc/windlass/revocations
    when: revocations
    content: |
      {% for key in revocations -%}
      {{ key.time }} {{ key.fingerprint }} {% if key.fingerprint in vars.revoked_keys %}blocked{% else %}admitted{% endif %}
      {% endfor -%}

checks:
  # On the worker only our own files are known. They are asked with a host key made for the occasion.
  - label: sshd accepts the file, admits the worker and refuses passwords
    run: sh may-log-in.sh '/etc/ssh/sshd_config.d/*-windlass.conf' {{ node.ssh.user }} trial
    on: worker
    finding: '(?:(?<file>/etc/ssh/[^:\s]+):? line (?<line>\d+): )?(?<message>.+)'
  - label: sshd accepts its full configuration, admits the worker and refuses passwords
    run: DIALLED={{ node.ssh.port }} sh may-log-in.sh /etc/ssh/sshd_config {{ node.ssh.user }}
    on: node
    finding: '(?:(?<file>/etc/ssh/[^:\s]+):? line (?<line>\d+): )?(?<message>.+)'
  - label: sshd forwards the worker to the nodes behind this one
    when: "[n for n in nodes if node.name in n.ssh.jumps] | length > 0"
    run: |
      sh may-forward.sh {{ node.ssh.user }}
      {%- for n in nodes %}{% if node.name in n.ssh.jumps %} {{ n.name }} {{ n.ssh.address | shell_quote }} {{ n.ssh.port }}{% endif %}{% endfor %}
    on: node
    finding: '(?<message>the worker could not reach .+)'

takeover:
  - label: key files in use
    run: sh takeover.sh
    given: |
      .ssh/authorized_keys /etc/ssh/authorized_keys.d/%u /etc/ssh/authorized_keys.d/%u+workers {{ vars.key_files | join(sep=" ") }}

apply:
  - when: /etc/ssh/sshd_config.d/50-windlass.conf
    label: keep the workers' keys
    run: sh worker-keys.sh {{ node.ssh.user }}
  - when: /etc/ssh/sshd_config.d/**
    label: reload ssh
    run: sh reload.sh start
  - when: /etc/windlass/revocations
    label: update sshd's list of revoked keys
    run: if [ -e /etc/windlass/revocations ]; then sh block-keys.sh {{ node.ssh.user }} </etc/windlass/revocations; fi
  - each: key in vars.revoked_keys
    when: /etc/windlass/revoked-keys
    label: delete the SSH key {{ key }}
    run: sh authorized-keys.sh remove {{ node.ssh.user }} {{ key }}

remove:
  - run: sh reload.sh
