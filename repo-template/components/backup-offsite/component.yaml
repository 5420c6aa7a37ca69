name: backup-offsite
description: Copies the store's newest snapshots to an encrypted restic repository. `windlass help backups` says how to begin.
on: { role: backup-store }
after: [backup-store]

vars:
  repository: ""
  credentials: ""
  copy_at: "06:05"
  git_at: "*:3/15"
  keep: { daily: 14, weekly: 8, monthly: 12 }
  prune: true

var_types:
  repository:
    description: The restic repository; required. The first copy creates it.
    type: text
    empty: true
    example: s3:s3.example.org/backups
    refuse: [{ pattern: '://[^/@]*:[^/@]*@', hint: 'leave the password out here, and set RESTIC_REPOSITORY in the secret of `credentials`' }]
  credentials: { description: "The name of a secret with restic's environment, one NAME=VALUE a line.", type: text, empty: true, example: offsite_login }
  copy_at: { description: "When the copy is made, as in systemd's `OnCalendar`.", type: text }
  git_at: { description: "When the Git repository alone is copied, if it has new commits.", type: text }
  keep:
    description: For how many days, weeks and months a copy stays.
    keys:
      daily: { type: integer, min: 0, default: 14 }
      weekly: { type: integer, min: 0, default: 8 }
      monthly: { type: integer, min: 0, default: 12 }
  prune: { description: Whether old copies are deleted. Turn it off for an append-only repository., type: boolean }

secrets:
  - name: backup_offsite
    make: password
    renew:
      # Last, so that a slow repository holds up no other secret.
      order: 1
      before: add-password
      after: drop-passwords
      note: All other off-site passwords and YOUR RECOVERY KIT STOP WORKING. Write a new kit with `windlass backup kit FILE`.
  - offers.offsite_logins.secret

offers:
  offsite_logins: [{ when: vars.credentials, secret: "{{ vars.credentials }}" }]

packages: [restic, ca-certificates]

files:
  - path: /etc/windlass/backups/offsite.json
    content: |
      {% if not vars.repository %}{{ throw(message="set `components.backup-offsite.vars.repository` in cluster.yaml") }}{% endif -%}
      {{ vars | json }}
  - { path: /etc/windlass/backups/offsite.password, content: "{{ secrets.backup_offsite }}", secret: true }
  - { path: /etc/windlass/backups/offsite.env, when: vars.credentials, content: "{{ secrets[vars.credentials] }}", secret: true }

apply:
  - when: /etc/windlass/backups/offsite.password
    label: let the new password open the off-site copy
    run: windlass-backups add-password
    timeout: 10m

tasks:
  copy:
    description: Copy the newest snapshots, check a sample of the repository, and delete expired copies.
    at: "{{ vars.copy_at }}"
    run: windlass-backups copy
  copy-git:
    description: Copy the newest snapshot of the Git repository, if it has new commits.
    when: '[n for n in nodes if "windlass-worker" in n.roles]'
    at: "{{ vars.git_at }}"
    run: windlass-backups copy-git
  fetch:
    description: Bring the snapshots of a copy back into the store.
    args: { copy: { type: text, pattern: 'latest|[0-9a-f]+', default: latest } }
    run: windlass-backups fetch "$copy"
  add-password:
    description: Add the password on standard input to the repository, and prove that it opens the copies.
    on_each: true
    run: windlass-backups add-given-password
  drop-passwords:
    description: Remove all passwords of the repository except the current one. All copies stay readable with that.
    on_each: true
    confirm: A recovery kit with an earlier password stops working.
    run: windlass-backups drop-passwords
  restic:
    description: Run restic on the repository, with the words after `--`.
    verbatim: true
    run: windlass-backups restic "$@"
