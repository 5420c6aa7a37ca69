name: a node that was killed tells the position that InnoDB recovers
given:
  definitions:
    nodes/vps1.yaml:
      roles: [edge, galera]
      addresses: { public: 10.0.0.1 }
      vars: { galera: { network: public } }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
  files:
    /var/lib/mysql/grastate.dat: "uuid: a\nseqno: -1\n"
  programs: { systemctl: echo failed, runuser: "echo --wsrep_start_position=a:1202" }
expect: [{ state: out id=a position=1202 }]
