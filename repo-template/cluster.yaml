# The cluster as a whole. `windlass help keys-cluster` explains every key.
name: example
domain: example.org
backups: with-first-data

# Name -> addresses. A node's address in a network must lie inside it.
# The ones here are for documentation (RFC 5737, RFC 3849): put your providers' in.
networks:
  public: [192.0.2.0/24, 198.51.100.0/24, 203.0.113.0/24]
  public6: 2001:db8::/32

# Every node once, in the order of their turns. Any order works: secondaries fetch a zone as soon as
# its primary has it. With the hidden primary first, a new record is there before its site is proven.
order: [homelab, vps1, vps2, vps3]

# Sites are published at the addresses of these nodes.
edge: { role: edge, network: public, network6: public6 }

policy:
  serial: [1]             # One node first, then one after the other.
  min_healthy_time: 10s   # How long everything must hold before the next node's turn.
  soak_turns: canary      # Only the first and last turn wait that long, unless a quorum is at stake.
  healthy_deadline: 2m
  progress_deadline: 10m
  # How long a node waits for the worker's new connection before it goes back by itself.
  reconnect_deadline: 30s
  on_failure: rollback-all
  unreachable: skip
  drift: refuse
  on_regression: refuse   # Roll back a turn that breaks or exposes something: `windlass help regressions`.
  # Never begin while fewer edge nodes than this are up.
  quorum: { edge: 2 }
  # freeze:
  #   - { weekly: "fri 16:00 - mon 08:00", timezone: Europe/London, reason: "nobody is there to look" }

# Values of components, for the whole cluster. Those of one node stand in its file, below `vars`.
components:
  haproxy:
    vars:
      maintenance_text: We are working on it. Please try again in a minute.
