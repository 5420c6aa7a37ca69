#!/bin/sh
# Writes until it is stopped. /run/orders gets each acknowledged order, with the seconds of its start and its end.
id=0
while id=$((id + 1)); do
    began=$(date +%s)
    if mariadb shop -e "INSERT INTO visits VALUES (); INSERT INTO orders (id) VALUES ($id)"; then
        echo "$id $began $(date +%s)" >>/run/orders
    fi
    sleep 0.2
done
