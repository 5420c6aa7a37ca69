#!/bin/sh
# Runs beside a start. Mnesia, RabbitMQ's database, looks for the other members only once. If the mesh is not
# connected at that moment, it goes on waiting for their tables even after they have become reachable.
set -eu
address=${1:?}

while sleep 10 && [ "$(systemctl is-active rabbitmq-server)" = activating ]; do
    HOME=/var/lib/rabbitmq erl_call -address "$address:25672" -R -timeout 60 -e >/dev/null 2>&1 <<'ERLANG' || true
case mnesia:system_info(is_running) == yes andalso mnesia:wait_for_tables([rabbit_durable_queue], 5000) of
    {timeout, _} -> mnesia:change_config(extra_db_nodes, mnesia:system_info(db_nodes));
    _ -> ok
end.
ERLANG
done
