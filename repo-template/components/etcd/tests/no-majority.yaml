name: members without a majority are started, and none bootstraps a second cluster
given:
  files: { /var/lib/windlass-etcd/id: "a\n", /var/lib/windlass-etcd/member/wal/0.wal: x }
  programs: { systemctl: exit 0, windlass-etcdctl: exit 1 }
  machines: { vps1: out id=a, vps2: none, vps3: out id=a }
expect:
  - state: out id=a
  - steps: [vps1 starts, vps3 starts]
