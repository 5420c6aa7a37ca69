name: a node whose join was interrupted is no member, although it has a brick
given:
  files:
    /var/lib/glusterd/vols/shared/info: "volume-id=a\nbrick-0=10.8.0.1:-srv-brick-shared\n"
    /var/lib/glusterd/windlass-joining: ""
    /srv/brick/shared/.glusterfs/health_check: ""
  programs: { systemctl: echo inactive }
expect: [{ state: none }]
