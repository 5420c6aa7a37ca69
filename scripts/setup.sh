#!/bin/bash
# Installs what building and testing Windlass needs on Debian 12; only what is missing.
#   setup.sh         everything that `make test-all` runs
#   setup.sh test [GROUP...]   what most tests need, and these groups: `needs` in tests/suites.yaml
#   setup.sh demo    what `make demo` needs of that: little, because a newcomer waits for it (QUEUE=amqp: RabbitMQ too)
#   setup.sh lab     what the lab's machines need
#   setup.sh bench   what `make bench` needs: also Python environments for the tools that it compares
#   setup.sh image   what `make image` needs on top: podman, which builds and runs images without a daemon
#   setup.sh dist    what `make dist` needs, with `setup.sh packers`
#   setup.sh package what `make package` needs of Debian; `setup.sh packers`: cargo-deb and cargo-cyclonedx, which are compiled
#   setup.sh lint    what `make lint` needs on top: cargo-deny, which is compiled
#   setup.sh docs    what `make docs` needs: mdBook, which is compiled unless it is in PATH
set -euo pipefail

# They run for seconds: not worth the minutes that optimizing them takes.
# cargo_tool NAME [VERSION]
cargo_tool() {
    local cargo
    cargo=$(dirname "$0")/cargo.sh
    if "$cargo" "$1" --version 2>/dev/null | grep -F " ${2:-}" >/dev/null; then return; fi
    echo "setup: compiling cargo-$1 (once; a minute or two)"
    "$cargo" install --locked --debug "cargo-$1${2:+@$2}"
}

everything="build check lab outside authority broker mariadb postgresql restic secrets archives delay clock mail page monitoring package scripts python newer-pebble ntfy rabbitmq4"
wanted=${1:-all}
case $wanted in
all) groups=$everything ;;
test)
    groups="build check secrets archives outside ${*:2}"
    for name in "${@:2}"; do
        [[ " $everything " == *" $name "* ]] || { echo "setup: there is no group $name; there are: $everything" >&2; exit 2; }
    done
    # Its root directory is made with the lab's mmdebstrap.
    if [[ " $groups " == *" rabbitmq4 "* ]]; then groups+=" lab"; fi
    ;;
demo) groups="build libraries check lab outside authority" ;;
lab) groups="build lab" ;;
bench) groups="build check secrets lab outside authority broker mariadb python load" ;;
image) groups="$everything image" ;;
dist) groups="build dist" ;;
package) groups="build lab dist package" ;;
packers) cargo_tool deb 3.8.0; cargo_tool cyclonedx 0.5.10; exit ;;
lint) cargo_tool deny; exit ;;
docs) command -v mdbook >/dev/null || "$(dirname "$0")/cargo.sh" install --locked --debug mdbook@0.5.4; exit ;;
*) echo "usage: setup.sh [test [GROUP...]|demo|lab|bench|image|dist|package|packers|lint|docs]" >&2; exit 2 ;;
esac
if [ "$wanted" = demo ] && [ "${QUEUE:-}" = amqp ]; then groups+=" broker"; fi
if [ "$wanted" = demo ] && [ "${STACK:-}" = 1 ]; then groups+=" secrets"; fi

# Adds the packages $3... to the missing ones, if the group $1 is wanted and they are not installed;
# $2 is the reason.
missing=()
group() {
    local reason=$2 absent
    if [[ " $groups " != *" $1 "* ]]; then return; fi
    shift 2
    mapfile -t absent < <(comm -23 <(printf '%s\n' "$@" | sort) \
        <(dpkg-query -W -f '${Package} ${Status}\n' "$@" 2>/dev/null |
            awk '$4 == "installed" { print $1 }' | sort))
    if [ ${#absent[@]} -gt 0 ]; then
        echo "setup: installing ${absent[*]} ($reason)"
        missing+=("${absent[@]}")
    fi
}
group build "to build" gcc make pkg-config git
group libraries "so that the demo need not compile it" zlib1g-dev
group check "to check configurations as the worker does" \
    bubblewrap haproxy bind9 bind9-utils iptables openssh-server procps
group secrets "to decrypt the secrets of a repository" age
group lab "to boot the lab's machines" mmdebstrap systemd-container iproute2 nftables util-linux openssh-client
group archives "to unpack what earlier releases stored" xz-utils
group broker "to test against a message broker" rabbitmq-server
group mariadb "to test backups against Galera" mariadb-server-core mariadb-client galera-4 tzdata percona-toolkit
group postgresql "to test against PostgreSQL" postgresql pgbackrest restic python3-psycopg2
group restic "to test off-site backups" restic
group authority "to test against a certificate authority" pebble
group outside "to look at the lab from outside" curl bind9-dnsutils socat openssl jq
group delay "to delay the lab's network" python3
group clock "to let clocks jump" faketime
group mail "to test against a mail server" python3-aiosmtpd
group page "to look at the page of a preview" chromium-headless-shell
group monitoring "to check metrics, alert rules and dashboards" prometheus
group scripts "to check the scripts" shellcheck python3-venv python3-yaml rsync
group python "to install from PyPI" python3-venv
group load "to load the edge with requests" wrk
group dist "to build and sign the release files" mmdebstrap debian-archive-keyring bubblewrap apt-utils gpg gpg-agent xz-utils
group package "to build the package and a repository for its trial" dpkg-dev
group image "to build the image and to read the compose file" podman runc docker-compose

# newer GROUP PACKAGE SUITE [NAME]: a program that is missing in Debian 12, or too old.
newer_programs=()
newer() {
    if [[ " $groups " == *" $1 "* ]] && [ ! -x "/usr/local/lib/windlass-tests/${4:-$2}" ]; then newer_programs+=("$2/$3/${4:-$2}"); fi
}
# Pebble 2.4 supports neither renewal information (RFC 9773) nor profiles.
newer newer-pebble pebble forky
newer ntfy ntfy trixie
# Only ntfy 2.16 and later can replace a scheduled message.
newer ntfy ntfy forky ntfy-forky
rabbitmq4=$(dirname "$0")/../tests/broker/rabbitmq4.sh
if [[ " $groups " != *" rabbitmq4 "* ]] || [ -d "$("$rabbitmq4" --path)" ]; then rabbitmq4=; fi
if [ ${#missing[@]} = 0 ] && [ ${#newer_programs[@]} = 0 ] && [ -z "$rabbitmq4" ]; then exit 0; fi

as_root=()
if [ "$(id -u)" != 0 ]; then
    if ! command -v sudo >/dev/null; then
        echo "setup: neither root nor sudo: install them as root and run this again" >&2
        exit 1
    fi
    as_root=(sudo)
fi

install_missing() {
    # Only the programs are needed, not their daemons: HAProxy, BIND, sshd and RabbitMQ must not
    # start on this machine.
    policy=/usr/sbin/policy-rc.d
    if [ ! -e "$policy" ]; then
        printf '#!/bin/sh\nexit 101\n' | "${as_root[@]}" tee "$policy" >/dev/null
        "${as_root[@]}" chmod 755 "$policy"
        trap '"${as_root[@]}" rm -f "$policy"' EXIT
    fi
    # Not quiet: apt shows how much it downloads and how far it is.
    "${as_root[@]}" apt-get update
    "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive \
        apt-get install --yes --no-install-recommends -o Dpkg::Use-Pty=0 "${missing[@]}"

    # The daemons must not start at the next boot either; services that existed before stay as they
    # are.
    local package services
    for package in "${missing[@]}"; do
        case $package in
        haproxy) services=(haproxy) ;;
        bind9) services=(named) ;;
        openssh-server) services=(ssh) ;;
        postgresql) services=(postgresql) ;;
        prometheus) services=(prometheus) ;;
        rabbitmq-server) services=(rabbitmq-server epmd.socket epmd) ;;
        *) continue ;;
        esac
        "${as_root[@]}" systemctl --quiet disable "${services[@]}" 2>/dev/null || true
    done
}

if [ ${#missing[@]} -gt 0 ]; then install_missing; fi
# After apt-get update, so that it finds the machine's own mirror.
for program in "${newer_programs[@]}"; do
    IFS=/ read -ra words <<<"$program"
    "${as_root[@]}" "$(dirname "$0")/newer-program.sh" "${words[@]}"
done
if [ -n "$rabbitmq4" ]; then "${as_root[@]}" "$rabbitmq4"; fi
