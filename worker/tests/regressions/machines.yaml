# Mistakes

- name: only the worker in allow_users
  edit: { cluster.yaml components.sshd.vars.allow_users: [root] }
  after: [login admin1 no, login guest no, login oncall no]
  turn: homelab
  finds: [login-lost admin1, login-lost guest, login-lost oncall]

- name: a former user let in again
  edit: { cluster.yaml components.sshd.vars.allow_users: [] }
  after: [login former yes]
  turn: homelab
  finds: [login-gained former]

- name: a truncated SSH key
  edit:
    cluster.yaml components.base.vars.users:
      - { name: admin1, sudo: true, ssh_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPxe0TE9sf+0ZEKn8nb7GuqMrKEUutLebA] }
      - &guest { name: guest, ssh_keys: [&key ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPxe0TE9sf+0ZEKn8nb7GuqMrKEUutLebAZrj5YqAHdd] }
  after: [login admin1 none]
  turn: homelab
  finds: [login-lost admin1]

- name: sudo for every user
  edit: &template { components/sshd/50-windlass.conf.tera: "# A comment." }
  after: [sudo guest yes]
  turn: homelab
  finds: [sudo-gained guest]

- name: passwords for one user
  edit: *template
  after: [password guest yes]
  turn: homelab
  finds: [password-login guest]

- name: a node's users in place of the cluster's
  edit: { nodes/vps1.yaml vars.base.users: [*guest] }
  after: &without_admin [vps1 login admin1 none, vps1 sudo admin1 no]
  turn: vps1
  finds: [login-lost admin1, sudo-lost admin1]

- name: a service without a gate that crashes
  edit: *template
  after: [vps1 failed queue.service, vps1 failed never-ran.service]
  turn: vps1
  finds: [service-failed queue.service]

# Valid changes

- name: a node's users that are meant to replace the cluster's
  edit: { nodes/vps1.yaml vars.base.users=: [*guest] }
  after: *without_admin
  otherwise: [login-lost admin1, sudo-lost admin1]

- name: a new administrator
  edit:
    cluster.yaml components.base.vars.users:
      - &admin { name: admin1, sudo: true, ssh_keys: [*key] }
      - *guest
      - { name: admin2, sudo: true, ssh_keys: [*key] }
  after: [managed admin2, login admin2 yes, sudo admin2 yes]
  otherwise: [sudo-gained admin2]

- name: a user removed
  edit:
    cluster.yaml components.base.vars.users: [*admin]
    cluster.yaml components.sshd.vars.allow_users: [root, "admin*", oncall]
  after: [login guest no]
  otherwise: [login-lost guest]

- name: a former user who is named in allow_users
  edit: { cluster.yaml components.sshd.vars.allow_users: [root, "admin*", guest, oncall, former] }
  after: [login former yes]
  otherwise: [login-gained former]

- name: sudo handed over
  edit:
    cluster.yaml components.base.vars.users:
      - { name: admin1, ssh_keys: [*key] }
      - { name: guest, groups: [sudo], ssh_keys: [*key] }
  after: [sudo admin1 no, sudo guest yes]
  otherwise: [sudo-lost admin1, sudo-gained guest]
