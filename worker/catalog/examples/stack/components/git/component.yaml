name: git
description: Bare repositories in /srv/git, for the user git.
on: { role: git }
after: [base]

vars:
  repositories: [project]

packages: [git]

files:
  - path: /etc/windlass/git/repositories
    content: "{% for name in vars.repositories %}{{ name }}\n{% endfor %}"

apply:
  - label: create the missing repositories
    run: |
      install -d -o git -g git /srv/git
      cd /srv/git
      xargs -a /etc/windlass/git/repositories -I NAME runuser -u git -- git init --quiet --bare --initial-branch main NAME.git
