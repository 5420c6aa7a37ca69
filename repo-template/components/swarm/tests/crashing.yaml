name: a Docker that crashes at each start is out
given:
  files: { /var/lib/docker/swarm/docker-state.json: "{}", /var/lib/windlass-swarm/id: a }
  programs:
    systemctl: case $2 in *=NRestarts) echo 7 ;; *) echo activating ;; esac
    journalctl: "echo 'panic: tocommit(9) is out of range'"
    openssl: exit 1
expect: [{ state: "out id=a members=unreadable:damaged-swarm-data" }]
