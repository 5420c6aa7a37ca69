# shellcheck shell=bash
# The manual's restore, of everything that the writers of healing.sh have stored.

is_after() { ((EPOCHSECONDS > $1)); }

# Prints a second that is later than all that has happened, and earlier than all that follows.
quiet_second() {
    local second=$((EPOCHSECONDS + 1))
    eventually 10 is_after "$second"
    date --utc --date "@$second" +%FT%T
}

deleted_data_is_restored() {
    local before
    run_scheduled backup-store pull
    before=$(quiet_second)
    on vps2 'mariadb -e "DELETE FROM shop.orders" && find /srv/shared/shop/receipts -type f -delete'
    if has_all vps2 "mariadb -NBe 'SELECT reference FROM shop.orders'" 2>/dev/null; then fail 'no row was deleted'; fi
    if has_all vps2 "grep -rh '' /srv/shared/shop/receipts" 2>/dev/null; then fail 'no file was deleted'; fi

    run_scheduled backups logs
    run_scheduled backup-store pull
    contains 'It shrank' windlass run backup-store list
    windlass run backups restore shop "$before" --yes
    windlass run backups restore volume/shop_receipts "$before" --yes
    eventually 300 works
    nothing_is_lost
    windlass run backup-store accept volume/shop_receipts --yes
    eventually 300 healthy
}
