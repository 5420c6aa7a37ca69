# shellcheck shell=bash disable=SC2154 # part of windlass-upgrade
# A member of the component postgresql keeps its major version through a release upgrade, because no other version
# reads its files or replicates from it.

postgresql_data=/var/lib/postgresql/windlass/data

# Prints nothing on other nodes. A removed member keeps its data, but not the command.
postgresql_major() {
    ! command -v windlass-postgresql >/dev/null || cat "$postgresql_data/PG_VERSION" 2>/dev/null || true
}

# The units of these components are in no package, so dpkg cannot tell.
serves_postgresql() { # PACKAGE
    local major
    case $1 in
    etcd-server) systemctl --quiet is-active windlass-etcd ;;
    patroni | postgresql-*)
        major=$(postgresql_major)
        [[ -n $major && ($1 == patroni || $1- == *-"$major"-*) ]]
        ;;
    *) return 1 ;;
    esac
}

local_sql() { # DATABASE STATEMENT
    (cd / && PGDATABASE=$1 runuser -u postgres -- psql -XAtq -h /run/postgresql -p 5432 -c "$2")
}

# The databases that sort by rules of these libraries: `c` for glibc, `i` for ICU. Orders such as C.UTF-8, which never
# change, have no version.
databases_sorted_by() { # PROVIDERS
    local databases database harmless='^$'
    # Debian 12 and 13 have the same rules for this locale, and the primary rebuilds its indexes without stopping anything.
    [ ! -e /usr/local/lib/windlass/windlass_postgresql/collations.py ] || harmless='^en_US[.]utf-?8$'
    databases=$(local_sql postgres 'SELECT datname FROM pg_database WHERE datallowconn ORDER BY 1') || return
    while IFS= read -r database; do
        local_sql "$database" "
            SELECT datname FROM pg_database WHERE datname = current_database() AND (
                datcollversion IS NOT NULL AND datlocprovider::text ~ '[$1]'
                AND (datlocprovider = 'i' OR datcollate !~* '$harmless') OR EXISTS (
                    SELECT FROM pg_depend JOIN pg_collation c ON refclassid = c.tableoid AND refobjid = c.oid
                    WHERE collversion IS NOT NULL AND collprovider::text ~ '[$1]'
                    AND (collprovider = 'i' OR collcollate !~* '$harmless')))" || return
    done <<<"$databases"
}

# An index that was built in another sort order misses rows, and admits duplicates.
sort_orders_stay() { # APT'S PLAN
    local major affected providers=c
    major=$(postgresql_major)
    [ -n "$major" ] && [ "${will_reindex:-}" != true ] || return 0
    # The server keeps its ICU, unless a source has a build for the new release.
    ! grep -q "^Inst postgresql-$major " <<<"$1" || providers=ci
    if ! affected=$(databases_sorted_by "$providers"); then
        echo "nothing was changed, because PostgreSQL must run here so that its sort orders can be checked"
        return 1
    fi
    [ -n "$affected" ] || return 0
    echo "nothing was changed, because the sort order may change in these databases: ${affected//$'\n'/, }." \
        "Stop their applications, and upgrade all members with \`windlass run upgrades release trixie will_reindex=yes\`: see \`windlass help node-upgrades\`"
    return 1
}

# Of the sources in the files named on stdin, those of the release and its security updates. Backports leave the mirrors early.
save_old_sources() { # RELEASE
    local suite="$1(-security)?" file
    : >"$state/old.list"
    : >"$state/old.sources"
    while IFS= read -r file; do
        case $file in
        *.list) sed -nE "/^\\s*deb\\s[^#]*\\s$suite\\s[^#]*main/p" <(cat "$file" && echo) >>"$state/old.list" ;;
        *.sources)
            awk -v RS= -F '\n' -v suite="^$suite\$" '{
                kept = others = ""
                for (i = 1; i <= NF; i++) {
                    if (tolower($i) !~ /^suites:/) { others = others $i "\n"; continue }
                    count = split($i, words, " ")
                    for (j = 2; j <= count; j++) if (words[j] ~ suite) kept = kept " " words[j]
                }
                if (kept != "" && tolower(others) ~ /components:[^\n]*main/) print others "Suites:" kept "\n"
            }' "$file" >>"$state/old.sources"
            ;;
        esac
    done
}

# Only the old release has security updates for this server. At priority 100, it replaces no package of the new one.
keep_postgresql_updated() { # OLD RELEASE
    local major format
    major=$(postgresql_major)
    [ -n "$major" ] || return 0
    "/usr/lib/postgresql/$major/bin/postgres" --version || die "PostgreSQL $major no longer runs: install postgresql-$major again"
    apt-mark manual "postgresql-$major"
    printf '%s\n' 'Package: *' "Pin: release n=$1*" 'Pin-Priority: 100' >"/etc/apt/preferences.d/postgresql-$major"
    for format in list sources; do
        [ ! -s "$state/old.$format" ] || cp "$state/old.$format" "/etc/apt/sources.list.d/postgresql-$major.$format"
    done
}
