# shellcheck shell=bash
# A resolver and a subscriber that do not respond, in the lab of members.sh.
# shellcheck source=tests/lab/postgresql/advice.sh
. "$SCRIPTS/advice.sh"

# Neither etcd nor Patroni looks up a name, at a start or with new certificates.
silent_resolver() {
    local node
    node=$(primary)
    on "$node" 'set -e; cp /etc/hosts /etc/resolv.conf /root; : >/run/queries
        echo 127.0.0.1 localhost >/etc/hosts; echo nameserver 127.0.0.1 >/etc/resolv.conf
        systemd-run --quiet --unit resolver socat -u UDP-RECV:53,bind=127.0.0.1 OPEN:/run/queries,append'
    eventually 30 on "$node" "timeout 1 python3 -c 'import socket; socket.getfqdn(\"$(mesh "$node")\")'; test -s /run/queries"
    on "$node" ': >/run/queries; systemctl restart windlass-patroni; rm /etc/windlass/etcd/issued; systemctl restart windlass-etcd'
    settled
    on "$node" 'windlass-postgresql reload && windlass-patronictl list && windlass-etcdctl endpoint health'
    on "$node" 'systemctl stop resolver; cp /root/hosts /root/resolv.conf /etc; cat -v /run/queries; test ! -s /run/queries'
}

has_slots() { [ "$(sql notes "SELECT count(*) FROM pg_replication_slots WHERE slot_name = '$2'")" = "$1" ]; }
create_slot() { sql notes "SELECT pg_create_logical_replication_slot('$1', 'test_decoding')"; }

# On one node, whose data moves to a small disk meanwhile.
logical_slots() {
    with_vars 'settings: { wal_level: logical }'
    create_slot idle
    # Patroni drops this one, which shows that it has seen both.
    sql notes "INSERT INTO notes_note VALUES ('unread'); SELECT pg_create_physical_replication_slot('unknown')"
    on vps1 "systemctl stop windlass-patroni && mv $PG_HOME /root/home && mkdir $PG_HOME &&
        mount -t tmpfs -o size=700m small $PG_HOME && cp -a /root/home/. $PG_HOME && rm -r /root/home && systemctl start windlass-patroni"
    eventually 60 has_slots 0 unknown
    contains unread sql notes "SELECT data FROM pg_logical_slot_peek_changes('idle', NULL, NULL)"
    contains 'drop-slot' is_refused 'settings: {}'
    git revert --no-edit HEAD

    sql notes "DO 'BEGIN FOR i IN 1..22 LOOP INSERT INTO notes_note VALUES (''unread''); PERFORM pg_switch_wal(); END LOOP; END'"
    contains 'idle logical slot idle' fails windlass status
    create_slot recent
    with_full_disk vps1 eventually 60 has_slots 0 idle
    eventually 30 contains 'drop-slot idle --node vps1' fails on vps1 'windlass-postgresql watch-slots'
    windlass run postgresql drop-slot idle --node vps1 --yes
    on vps1 'windlass-postgresql watch-slots'
    has_slots 1 recent
    windlass run postgresql drop-slot recent --yes
    has_slots 0 recent
    on vps1 "systemctl stop windlass-patroni && cp -a $PG_HOME /root/home && umount $PG_HOME && mv -T /root/home $PG_HOME &&
        systemctl start windlass-patroni"
    settled
    # Without slots, `wal_level` may return to its default. The release that was refused above is in quarantine, so this one differs.
    with_vars 'live: { work_mem: 6MB }'
    all_show wal_level replica
}
