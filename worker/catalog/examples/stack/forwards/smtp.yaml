# For a mail server of your own. It sees the VPSs' addresses, so it must not relay for the network `home`.
listen: 25
on: { role: xinetd }
to: { node: homelab, port: 25 }
by: xinetd
