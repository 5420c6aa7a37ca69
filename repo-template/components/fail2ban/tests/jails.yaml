name: sshd's jail follows its ports, no node is banned, and a pattern stays text
given:
  node: homelab
  definitions:
    nodes/homelab.yaml:
      roles: [fail2ban]
      addresses: { public: 10.0.0.3 }
      vars:
        fail2ban:
          never: [198.51.100.0/24]
          jails: [{ name: git, ports: [3000, 3000/udp], unit: gitea, failure: '^100% wrong from <ADDR>', ban: 1d }]
      ssh:
        network: public
        port: 2200
        host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f]
expect:
  - file: /etc/windlass/fail2ban/ports
    contains: [git tcp 3000, git udp 3000, sshd tcp 2200]
  - file: /etc/fail2ban/jail.d/windlass.local
    contains:
      - ignoreip = 198.51.100.0/24 127.0.0.0/8 ::1
      - 10.0.0.2
      - journalmatch = _SYSTEMD_UNIT=gitea.service
      - bantime = 86400
  - file: /etc/fail2ban/filter.d/windlass-git.conf
    contains: ['^\s*\S+ \S+: (?:100%% wrong from <ADDR>)']
