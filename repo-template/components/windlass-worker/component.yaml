name: windlass-worker
description: Opens the worker's port for ACME challenges, and watches its service. `windlass worker install` adds it.
on: { role: windlass-worker }

vars:
  machine: null

var_types:
  machine:
    description: The worker's machine, if it is no node.
    keys:
      address: { description: Its address or host name., either: [address, hostname], required: true }
      port: { description: Its SSH port., type: port, required: true }
      user: { description: The login; any but root needs sudo., type: text, required: true }
      host_keys: { description: Its public host keys., list: text, required: true }

offers:
  ports: [{ port: 8402, for: all }]
  # The API and the metrics need no token. Webhooks are signed, and a preview's address is its secret.
  unauthenticated: [{ port: 8320, public_paths: /hooks /previews /healthz /readyz }]

# Not in `units`: a rollback must never stop the worker that carries it out.
watch:
  - label: the worker runs
    # A rebuild installs the worker last.
    command: |
      systemctl is-active --quiet windlass ||
          { [ ! -e /etc/systemd/system/windlass.service ] && [ -n "$(find /var/lib/windlass-rebuild -mmin -360 2>/dev/null)" ]; }
    impact: This node deploys no pushes and renews no certificates.
    advice: windlass worker install
  # windlass-catch-up.service writes this file.
  - label: the workers' repositories agree
    when: '[n for n in nodes if "windlass-worker" in n.roles] | length > 1'
    command: "! grep -s . /srv/windlass/cluster.git/diverged"
    impact: Pushes to a diverged branch are refused, including the releases of followed applications.
    advice: windlass worker repair
