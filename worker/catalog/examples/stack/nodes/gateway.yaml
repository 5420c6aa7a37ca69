# Dials each VPS. The home router needs a route to 10.84.0.0/16 through this machine.
roles: [interconnect, monitored]
addresses: { home: 192.168.50.10 }
ssh:
  network: home
  host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAPljnYDlD0sU1vuMeCQDWJk4RVt1I0g0GH+1H6d/qb3]
