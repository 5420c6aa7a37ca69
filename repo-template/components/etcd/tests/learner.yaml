name: a learner does not count as a member
given:
  files: { /var/lib/windlass-etcd/id: "a\n", /var/lib/windlass-etcd/member/wal/0.wal: x }
  programs:
    systemctl: exit 0
    windlass-etcdctl: |
      echo '1, started, vps1, https://10.8.0.1:2380, https://10.8.0.1:2379, false'
      echo '2, started, vps2, https://10.8.0.2:2380, https://10.8.0.2:2379, false'
      echo '3, unstarted, , https://10.8.0.3:2380, , true'
expect: [{ state: "in id=a members=10.8.0.1,10.8.0.2" }]
