#!/bin/sh
# Reports whether this node is a member of the broker.
set -eu
property() { systemctl show --property="$1" --value rabbitmq-server; }

address=$(sed -n 's/^NODENAME=rabbit@//p' /etc/rabbitmq/windlass-env.conf)
data=/var/lib/rabbitmq/mnesia
if [ ! -s $data/windlass-id ] || [ ! -d "$data/rabbit@$address" ]; then
    echo none
    exit
fi
id=$(cat $data/windlass-id)

case $(property ActiveState):$(property NRestarts) in
active:*) ;;
activating:0 | deactivating:*)
    echo "rabbitmq is starting or stopping" >&2
    exit 1
    ;;
*)
    echo "out id=$id"
    exit
    ;;
esac

# erl_call takes milliseconds, rabbitmqctl a second of processor time. RabbitMQ 4 renamed the function.
answer=$(HOME=/var/lib/rabbitmq erl_call -address "$address:25672" -R -timeout 20 -e <<'ERLANG'
rabbit:is_running() andalso try rabbit_nodes:list_members() catch error:undef -> rabbit_nodes:all() end.
ERLANG
)
case $answer in
'{ok, false}') echo "out id=$id" ;;
'{ok, ['*) echo "in id=$id members=$(echo "$answer" | grep -o '@[0-9.]*' | tr -d @ | paste -sd,)" ;;
*)
    echo "rabbitmq answered: $answer" >&2
    exit 1
    ;;
esac
