name: python-library
description: The Python that other components' programs share. Only nodes with such a component get its files.
on: all
# Ordered by its name, it would move those that wait for it behind others, such as Galera behind HAProxy.
precedes: [base]

# A component that imports the library names it in `after`, offers `python_imports`, and installs python3.
files:
  - path: /usr/local/lib/windlass/windlass_lib
    source: windlass_lib/
    when: '[o for o in offers.python_imports if o.node == node.name and o.package == "windlass_lib"] | length > 0'

apply:
  # Health checks load the library often. Python ignores bytecode whose source has another hash.
  - label: compile the library
    run: |
      library=/usr/local/lib/windlass/windlass_lib
      if [ -e "$library/__init__.py" ]; then
          python3 -m compileall -f -q --invalidation-mode checked-hash "$library"
      else
          rm -rf "$library"/__pycache__ "$library"/*/__pycache__
      fi

remove:
  - label: remove the bytecode
    run: rm -rf /usr/local/lib/windlass/windlass_lib/__pycache__ /usr/local/lib/windlass/windlass_lib/*/__pycache__
