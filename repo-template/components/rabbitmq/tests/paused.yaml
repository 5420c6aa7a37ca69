name: a member that has paused as a minority is out
given:
  files:
    /etc/rabbitmq/windlass-env.conf: NODENAME=rabbit@10.8.0.1
    /var/lib/rabbitmq/mnesia/windlass-id: a
    /var/lib/rabbitmq/mnesia/rabbit@10.8.0.1/schema.DAT: x
  programs: { systemctl: echo active, erl_call: "echo '{ok, false}'" }
expect: [{ state: out id=a }]
