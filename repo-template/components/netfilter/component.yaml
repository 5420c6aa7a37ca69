name: netfilter
description: Keeps the firewall's chains loaded, and removes them when the firewall is removed.
on: all
after: [base]

vars:
  services: [nftables, netfilter-persistent, firewalld]

var_types:
  services:
    description: Services that flush or reload the packet filter when they start or stop. The firewall is restored after them.
    list:
      type: text
      pattern: '[A-Za-z0-9_][A-Za-z0-9_.@:-]*'
      example: nftables
      refuse: [{ pattern: '\.service$', hint: write the name without `.service` }]

files:
  - each: service in vars.services
    path: /etc/systemd/system/{{ service }}.service.d/windlass.conf
    template: after.conf.tera

apply:
  - run: systemctl daemon-reload
  - when: /usr/local/sbin/windlass-firewall
    label: remove the chains of a firewall that is gone
    run: &clear |
      # Going back to a release whose firewall works in other chains: it does not know of these, and would leave them closed.
      if grep -qs WINDLASS-PUBLIC /usr/local/sbin/windlass-firewall; then exit 0; fi
      for filter in 'iptables -w 10' 'ip6tables -w 10'; do
          while $filter -t mangle -D PREROUTING -j WINDLASS-PUBLIC 2>/dev/null; do :; done
          for chain in WINDLASS-PUBLIC WINDLASS-IN WINDLASS-PRIVATE WINDLASS-PROXIES WINDLASS-SOURCES WINDLASS-THROUGH; do
              $filter -t mangle -F "$chain" 2>/dev/null || true
              $filter -t mangle -X "$chain" 2>/dev/null || true
          done
      done

remove:
  - run: *clear
    label: remove the chains of a firewall that is gone
