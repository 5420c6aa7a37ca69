name: a host name is in the certificate, and the mirror logs in upstream
given:
  node: homelab
  definitions:
    nodes/homelab.yaml:
      roles: [dns-primary, registry]
      addresses: { public: 10.0.0.3 }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIN4ioMAnham3bEQudLc1+/41aHuzR+NPcYyTUJ2gYQbk] }
      vars:
        registry:
          network: public
          hostname: images.example.org
          mirror: { enabled: true, user: ann }
          keep_images: ["tools/backup:2"]
expect:
  - file: /etc/windlass/registry/tls/names
    contains: ["IP:10.0.0.3, DNS:images.example.org"]
  - file: /etc/windlass/registry/mirror.yml
    contains: ['addr: "10.0.0.3:5001"', 'remoteurl: "https://registry-1.docker.io"', 'username: "ann"', "password: "]
  - file: /etc/windlass/registry/gc.json
    contains: ['"keep_images": ["tools/backup:2"]']
