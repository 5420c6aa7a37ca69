name: dnssec
description: Signs zones on the primary with keys that are secrets of the repository. `windlass help dnssec` describes the setup.
on: { role: dns-primary }
after: [base]
# named loads what this component has signed.
precedes: [bind-primary]

vars:
  resolvers: []

var_types:
  resolvers: { description: "Resolvers that are queried for the parent's DS records. Empty: those of the node's /etc/resolv.conf.", list: address }
  keys:
    description: "In a zone: the secrets that sign it. One, or two during a key rollover."
    list:
      type: text
      pattern: '[A-Za-z_][A-Za-z0-9_]{0,60}'
      example: example_org_1
      hint: write the name of a secret, not the key itself
      refuse: [{ pattern: '^(xfer|acme)_key$', hint: other machines know this secret. Make one for DNSSEC alone }]

definition_vars:
  zones:
    keys: {}

secrets: [offers.dnssec_keys.secret]

offers:
  dnssec_keys:
    - each: &keys
        - zone in [z for z in zones if z.is_primary]
        - key in zone.vars?.dnssec?.keys | default(value=[])
      secret: "{{ key }}"
  shows:
    - each: *keys
      what: DNSSEC key {{ key }} of {{ zone.name }}
      removed: the roll waits while a DS record needs it

packages: [bind9-utils, bind9-dnsutils, openssl]

files:
  - path: /etc/bind/dnssec.zones
    template: zones.tera
  # For root alone: named serves finished signatures and needs no key.
  - each: key in [k.secret for k in offers.dnssec_keys if k.node == node.name] | unique
    path: /etc/bind/dnssec/{{ key }}
    content: "{{ secrets[key] }}\n"
    secret: true

checks:
  - label: trial signing
    run: sh dnssec.sh trial
    finding: '^(?<file>/etc/bind/dnssec\.zones):(?<line>\d+): (?<message>.+)'
    timeout: 2m

apply:
  - when: [/etc/bind/dnssec.zones, /etc/bind/dnssec/*]
    once: first
    label: compare the keys with the parent's DS records
    run: sh dnssec.sh permit {{ vars.resolvers | join(sep=" ") }}
    finding: &reason '^ERROR (?<message>.+)'
  - when: [/etc/bind/dnssec.zones, /etc/bind/dnssec/*, /etc/bind/zones/*]
    label: sign the zones
    run: sh dnssec.sh sign {{ vars.resolvers | join(sep=" ") }}
    finding: *reason
    timeout: 5m

gates:
  - each: other in nodes
    when: "[z for z in zones if z.is_primary and z.vars?.dnssec?.keys and (other.name == node.name or other.name in z.secondaries)] | length > 0"
    label: "{{ other.name }} serves valid signatures that last a week"
    command: >-
      sh dnssec.sh validate {{ "127.0.0.1" if other.name == node.name else other.address }}
      {{ [z.name for z in zones if z.is_primary and z.vars?.dnssec?.keys and (other.name == node.name or other.name in z.secondaries)] | join(sep=" ") }}

tasks:
  ds:
    description: Shows each zone's DS record for the registrar, and whether the parent has it.
    run: sh dnssec.sh show {{ vars.resolvers | join(sep=" ") }}
    on_each: true
  refresh:
    description: Renews signatures that are a day old, and records the parent's DS records.
    run: sh dnssec.sh refresh {{ vars.resolvers | join(sep=" ") }}
    on_each: true
    at: hourly
    late: 1d
    timeout: 30m
  force:
    description: Lets a zone's next change of keys proceed without waiting, within a day.
    args: { zone: { type: text, pattern: '[a-z0-9_][a-z0-9_./-]*', example: example.org, required: true } }
    confirm: Validating resolvers may refuse every name of the zone until their caches expire.
    run: sh dnssec.sh force "$zone"

remove:
  - label: stop signing
    run: sh dnssec.sh sign {{ vars.resolvers | join(sep=" ") }}
    finding: *reason
