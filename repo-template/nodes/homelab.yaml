# At home. The address is the one that the worker and the secondaries reach it at.
# Behind a router, add the address that the machine itself has: `listen: { public: 192.168.1.50 }`.
# Where the worker cannot reach it and a VPS can, add `jump: vps1` to `ssh`.
roles: [dns-primary]
addresses:
  public: 203.0.113.50
ssh:
  network: public
  user: root
  # Replace it by what `ssh-keyscan -t ed25519 203.0.113.50` says, after comparing it with
  # /etc/ssh/ssh_host_ed25519_key.pub on the machine.
  host_keys:
    - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIN4ioMAnham3bEQudLc1+/41aHuzR+NPcYyTUJ2gYQbk
