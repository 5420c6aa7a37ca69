name: a node whose brick is missing has no data, whatever glusterd remembers
given:
  files: { /var/lib/glusterd/vols/shared/info: "volume-id=a\nbrick-0=10.8.0.1:-srv-brick-shared\n" }
  programs: { systemctl: echo active }
expect: [{ state: none }]
