name: registry-trust
description: Makes Docker trust the cluster's own registry and mirror. It comes with the component registry.
on: { roles: [swarm, registry] }
after: [base]
precedes: [swarm, stacks]

# Only its public half is used here, so the key stays on the registry's node.
secrets: [{ name: registry_tls, make: x509 }]

packages: [openssl]

files:
  - path: /etc/windlass/registry-trust/certificate.pem
    content: "{{ keys.registry_tls }}\n"
  - path: /etc/windlass/registry-trust/addresses
    content: |
      {% for offer in offers.registries -%}
      {% if offer.component == "registry" -%}
      {{ offer.address }}
      {% endif -%}
      {% endfor -%}

# Docker reads /etc/docker/certs.d at every pull, so it needs no restart.
apply:
  - label: trust the registry
    run: sh trust.sh

remove:
  - label: stop trusting the registry
    run: sh trust.sh
