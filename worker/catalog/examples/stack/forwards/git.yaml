# ssh://git@git.example.org:2222/srv/git/project.git. With GRE, fail2ban on homelab sees the client's address.
listen: 2222
on: { role: edge }
to: { node: homelab, port: 22 }
by: gre
