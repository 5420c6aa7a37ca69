name: a node whose unit names another directory is not taken for an empty one
given:
  files: { /srv/mysql/shop/orders.frm: x }
  programs:
    my_print_defaults: "true"
    systemctl: case $2 in *=Environment) echo '"MYSQLD_OPTS=--datadir=/srv/mysql --skip-name-resolve"' ;; *) echo inactive ;; esac
expect: [{ state: silent }]
