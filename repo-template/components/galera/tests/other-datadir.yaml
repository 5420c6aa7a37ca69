name: a database outside /var/lib/mysql is found
given:
  files: { /var/lib/mysql/mysql/user.frm: x, /srv/mysql/shop/orders.frm: x, /etc/machine-id: m }
  programs:
    my_print_defaults: printf '%s\n' --datadir=/var/lib/mysql --loose-datadir=/srv/mysql
    systemctl: echo inactive
expect: [{ state: out id=m position=0 }]
