name: a node that was killed tells the position that InnoDB recovers
given:
  files:
    /var/lib/mysql/grastate.dat: "uuid: a\nseqno: -1\n"
  programs: { my_print_defaults: "true", systemctl: echo failed, runuser: "echo --wsrep_start_position=a:1202" }
expect: [{ state: out id=a position=1202 }]
