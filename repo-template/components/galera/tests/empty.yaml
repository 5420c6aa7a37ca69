name: a fresh installation is empty
given:
  files: { /var/lib/mysql/mysql/user.frm: x }
  programs: { my_print_defaults: "true", systemctl: echo inactive }
expect: [{ state: none }]
