name: stopped members are started, and none bootstraps a second broker
given:
  files:
    /etc/rabbitmq/windlass-env.conf: NODENAME=rabbit@10.8.0.1
    /var/lib/rabbitmq/mnesia/windlass-id: a
    /var/lib/rabbitmq/mnesia/rabbit@10.8.0.1/schema.DAT: x
  programs: { systemctl: echo inactive }
  machines: { vps1: out id=a, vps2: none, vps3: out id=a }
expect:
  - state: out id=a
  - steps: [vps1 starts, vps3 starts]
