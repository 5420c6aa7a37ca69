name: a manager with damaged raft data is out, neither empty nor silent
given:
  files: { /var/lib/docker/swarm/docker-state.json: "{}", /var/lib/windlass-swarm/id: a }
  programs: { systemctl: echo active, openssl: exit 1, docker: "echo 'error|false|||irreparable WAL error'" }
expect: [{ state: "out id=a members=unreadable:damaged-swarm-data" }]
