name: a node whose option files cannot be read is not taken for an empty one
given:
  programs: { my_print_defaults: exit 2, systemctl: echo inactive }
expect: [{ state: silent }]
