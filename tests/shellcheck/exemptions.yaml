# False alarms. A directive in the script would change its release, and so cause a roll on every cluster that updates.
# An entry names a file of a component, the finding's code, and a part of the rendered line.
- { file: backups/component.yaml, code: SC2016, text: run `windlass, why: &message The backticks are part of a message. }
- { file: gre/component.yaml, code: SC2016, text: run `windlass, why: *message }
- { file: nat/component.yaml, code: SC2016, text: run `windlass, why: *message }
- { file: nat/component.yaml, code: SC2016, text: needs `net.ipv6, why: *message }

- { file: firewall/component.yaml, code: SC2010, text: ls /sys/class/net, why: &interfaces Names of interfaces have no blanks. }
- { file: firewall/component.yaml, code: SC2012, text: ls /sys/class/net, why: *interfaces }
- { file: firewall/component.yaml, code: SC2046, text: ls /sys/class/net, why: *interfaces }
- { file: openvpn/component.yaml, code: SC2013, text: for dev in, why: *interfaces }

- { file: haproxy/component.yaml, code: SC2102, text: "TCP:[", why: &ipv6 As a glob it matches only a file named like a socat address. }
- { file: nat/component.yaml, code: SC2102, text: "UDP:[", why: *ipv6 }
- { file: xinetd/component.yaml, code: SC2102, text: "TCP:[", why: *ipv6 }

- { file: gre/component.yaml, code: SC1010, text: -M do, why: It is an argument of ping. }
- { file: haproxy/component.yaml, code: SC2046, text: $(ls paths.map, why: A missing file must give no argument. }
- { file: haproxy/reload.sh.tera, code: SC2013, text: for port in, why: Each line is one word. }
- { file: haproxy/reload.sh.tera, code: SC2046, text: set -- $(state), why: It splits three numbers. }
- { file: xinetd/windlass-xinetd@.service, code: SC2086, text: $MAINPID, why: It is a number. }

- { file: firewall/component.yaml, code: unrendered, text: "443", why: One constant argument for a cluster without certificates. }

- { file: bind-primary/component.yaml, code: SC2043, text: for address in, why: A node may have only one address. }
