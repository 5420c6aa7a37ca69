name: a node without a component that imports the library gets none of it
given:
  node: vps1
  definitions: {}
expect:
  - file: /usr/local/lib/windlass/windlass_lib/__init__.py
    absent: true
