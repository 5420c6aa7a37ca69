name: glusterd listens only in its network
given:
  definitions:
    nodes/vps1.yaml:
      roles: [edge, gluster]
      addresses: { public: 10.0.0.1 }
      ssh: { network: public, host_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f] }
      vars: { gluster: { network: public, ping_timeout: 1m } }
expect:
  - { file: /etc/windlass/gluster/glusterd.vol, contains: [option transport.socket.bind-address 10.0.0.1] }
  - { file: /etc/windlass/gluster/options, contains: [network.ping-timeout 60] }
