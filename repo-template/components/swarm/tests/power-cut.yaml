name: stopped managers are started, and nobody bootstraps a second swarm
given:
  files: { /var/lib/docker/swarm/docker-state.json: "{}" }
  programs: { systemctl: echo inactive, openssl: "echo '    organizationName = a'" }
  machines: { vps1: out id=a, vps2: none, vps3: out id=a }
expect:
  - state: out id=a
  - steps: [vps1 starts, vps3 starts]
