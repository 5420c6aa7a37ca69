# shellcheck shell=bash
# Databases, users and passwords from Git.

# password_of DATABASE USER
password_of() { jq -er --arg user "$2" '.[$user]' "$(root_of vps1)/etc/windlass/databases/postgresql/passwords/$1.json"; }

# as USER PASSWORD DATABASE STATEMENT: through the proxy.
as() { on vps1 "PGPASSWORD='$2' psql -qAtX -v ON_ERROR_STOP=1 -h 198.19.33.1 -U $1 $3" <<<"$4"; }

failing() { ! "$@"; }

password_rotated() {
    local old
    old=$(password_of notes notes)
    start_writers
    windlass secret renew notes_db
    deploy 'Change the password'
    stop_writers
    no_write_lost
    no_write_failed
    contains 'password authentication failed' failing as notes "$old" notes 'SELECT 1'
}

# The gate fails after the containers have got the new password.
rotation_rolled_back() {
    local query="SELECT cardinality(verifiers) FROM windlass.users WHERE name = 'notes'"
    start_writers
    windlass secret renew notes_db
    install -D -m 644 /dev/stdin components/broken/component.yaml <<'END'
name: broken
on: { role: swarm }
after: [stacks]
files: [{ path: /etc/broken, content: broken }]
gates: [{ command: "false", deadline: 3s }]
END
    contains rolled-back push 'Change the password, and fail'
    git revert --no-edit HEAD
    deploy 'Keep the old password'
    contains 2 sql postgres "$query"
    windlass run postgresql-databases revoke --yes
    contains 1 sql postgres "$query"
    visit vps1 /health
    stop_writers
    no_write_lost
    no_write_failed
}

users_and_removal() {
    local reader
    cat >databases/sales.yaml <<'END'
engine: postgresql
password: sales_db
locale: en-US
extensions: [pg_trgm]
users: [{ name: reports, password: reports_db }]
END
    deploy 'Add a database'
    reader=$(password_of sales reports)
    windlass run databases sql sales -- -c "CREATE TABLE IF NOT EXISTS orders AS SELECT 'kept' || similarity('a', 'a')"
    contains kept1 as reports "$reader" sales 'TABLE orders'
    contains 'permission denied' failing as reports "$reader" sales 'DELETE FROM orders'
    contains 'permission denied' failing as reports "$reader" notes 'SELECT 1'
    rm databases/sales.yaml
    deploy 'Remove the database'
    contains 'not permitted to log in' failing as reports "$reader" sales 'SELECT 1'
    contains kept1 sql sales 'TABLE orders'
}

# It needs the MariaDB database shop, which `dumps_loaded` has set up.
engine_change_refused() {
    start_writers
    sed -i /^engine:/d databases/notes.yaml
    contains 'its data stays in postgresql' failing deploy 'Change the engine'
    git revert --no-edit HEAD
    sed -i '/^x-database\|DATABASE_URL/{s/notes/shop/g; s/postgresql:/mysql:/}' stacks/notes/compose.yaml
    contains 'its data is in postgresql' failing deploy 'Use a database of the other engine'
    git revert --no-edit HEAD
    deploy 'Keep the engine'
    stop_writers
    no_write_lost
    no_write_failed
}
