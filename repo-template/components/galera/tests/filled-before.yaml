name: a database that somebody filled before is not taken for an empty one
given:
  files: { /var/lib/mysql/mysql/user.frm: x, /var/lib/mysql/shop/orders.frm: x, /etc/machine-id: m }
  programs: { my_print_defaults: "true", systemctl: echo active }
expect: [{ state: out id=m position=0 }]
