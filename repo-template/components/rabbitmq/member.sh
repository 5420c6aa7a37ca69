#!/bin/sh
# The steps of a member: member.sh bootstrap | invite | join | forget | restart | password | remove
set -eu
export LC_ALL=C.UTF-8
data=/var/lib/rabbitmq/mnesia
cookie=/var/lib/rabbitmq/.erlang.cookie
joining=/run/windlass-rabbitmq.joining
password=/etc/windlass/rabbitmq/password

own_name() { sed -n 's/^NODENAME=//p' /etc/rabbitmq/windlass-env.conf; }
random() { od -An -v -N"$1" -tx1 /dev/urandom | tr -d ' \n'; }

# One earlier copy is kept. So is the data of a RabbitMQ from before Windlass, which has another node name.
clear_data() {
    systemctl stop rabbitmq-server
    if [ -f $data/windlass-id ]; then rm -rf $data.left; fi
    mkdir -p $data.left
    rm -f $data/windlass-id
    for folder in "$data"/rabbit@[0-9]*.[0-9]*.[0-9]*.[0-9]*; do
        if [ -e "$folder" ]; then mv --backup=simple -t $data.left "$folder"; fi
        rm -rf "$data.left/${folder##*/}~"
    done
}

# start_empty COOKIE
start_empty() {
    clear_data
    printf %s "$1" | install -m 0400 -o rabbitmq -g rabbitmq /dev/stdin $cookie
    # The package creates this file, so no release can own it.
    include='if [ -f /etc/rabbitmq/windlass-env.conf ]; then . /etc/rabbitmq/windlass-env.conf; fi'
    grep -qsxF "$include" /etc/rabbitmq/rabbitmq-env.conf || printf '\n%s\n' "$include" >>/etc/rabbitmq/rabbitmq-env.conf
    chmod 0644 /etc/rabbitmq/rabbitmq-env.conf
    trap 'rm -f $joining' EXIT
    touch $joining
    systemctl daemon-reload
    systemctl enable --quiet rabbitmq-server
    systemctl start rabbitmq-server
}

# The worker may be installed later, and then finds its group.
share_password() {
    groupadd --system --force windlass
    install -m 0640 -g windlass $password /etc/windlass/broker-password
}

# RabbitMQ 4 reads a password only if the command has exactly two arguments. With an option, it hangs.
give_password() { rabbitmqctl "$1" windlass <$password >/dev/null; }

set_password() {
    if cmp -s $password /etc/windlass/broker-password; then return; fi
    give_password change_password
    share_password
}

become_member() {
    share_password
    echo "$1" >$data/windlass-id
    sync -f $data
}

case $1 in
bootstrap)
    # Quorum queues do not recover without their majority, and the workers keep a copy of all that matters.
    start_empty "$(random 32)"
    rabbitmqctl --quiet delete_user guest
    rabbitmqctl --quiet add_vhost windlass
    give_password add_user
    rabbitmqctl --quiet set_permissions --vhost windlass windlass '^windlass[.]' '^windlass[.]' '^windlass[.]'
    become_member "$(random 8)"
    ;;
invite)
    printf '%s\n' "$(cat $data/windlass-id)" "$(own_name)" "$(cat $cookie)"
    ;;
join)
    read -r id
    read -r member
    secret=$(cat)
    start_empty "$secret"
    rabbitmqctl --quiet stop_app
    rabbitmqctl --quiet join_cluster "$member"
    rabbitmqctl --quiet start_app
    # Existing queues get no replica on a new node otherwise.
    rabbitmq-queues --quiet grow "$(own_name)" all
    become_member "$id"
    ;;
forget)
    leaving=rabbit@$WINDLASS_ADDRESS
    status=$(rabbitmqctl cluster_status --formatter json)
    case $status in *"\"$leaving\""*) ;; *) exit 0 ;; esac
    rabbitmq-queues --quiet shrink "$leaving"
    # Of two members, the one that stays would pause as a minority.
    rabbitmqctl --quiet eval 'application:set_env(rabbit, cluster_partition_handling, ignore).'
    trap "rabbitmqctl --quiet eval 'application:set_env(rabbit, cluster_partition_handling, pause_minority).'" EXIT
    rabbitmqctl --quiet --node "$leaving" stop_app >/dev/null 2>&1 || true
    rabbitmqctl --quiet forget_cluster_node "$leaving"
    ;;
restart)
    systemctl daemon-reload
    case ${WINDLASS_STEP:-} in
    join) clear_data ;;
    start)
        share_password
        systemctl enable --quiet rabbitmq-server
        # After a full outage, it is ready only when the others have started too.
        systemctl restart --no-block rabbitmq-server
        ;;
    *)
        if [ ! -d "$data/$(own_name)" ]; then
            echo "a member cannot change its address: take the role rabbitmq away first, and give it back afterwards" >&2
            exit 1
        fi
        systemctl restart rabbitmq-server
        set_password
        ;;
    esac
    ;;
password) set_password ;;
remove)
    systemctl disable --quiet --now rabbitmq-server epmd.socket epmd
    clear_data
    rm -f /etc/windlass/broker-password
    ;;
esac
