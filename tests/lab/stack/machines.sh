# shellcheck shell=bash
# What a machine has before Windlass meets it.

prepare_machine() {
    on "$1" sh <"$STACK/../gre-stand-in.sh"
    echo "nameserver $WORLD" >"$(root_of "$1")/etc/resolv.conf"
    # For the stand-in of Docker Hub.
    cp "$OWNER/acme-root.pem" "$(root_of "$1")/etc/ssl/certs"
}

enter_host_key() {
    local key
    key=$(cut -d ' ' -f 1,2 "$(root_of "$1")/etc/ssh/ssh_host_ed25519_key.pub")
    sed -i "s|host_keys: .*|host_keys: [$key]|" "nodes/$1.yaml"
}

# The provider installs the worker's key beside the owner's.
prepare_replacement() {
    prepare_machine "$1"
    cp "$(root_of control)/root/.ssh/authorized_keys" "$(root_of "$1")/root/.ssh"
    enter_host_key "$1"
}

# Installs or upgrades. Most of a debug build is symbols.
upgrade_worker() {
    strip -o "$OWNER/worker" "${WINDLASS_WORKER_PROGRAM:-$OWNER/bin/windlass}"
    windlass worker install control --yes --program "$OWNER/worker" --acme-resolver "$WORLD"
}
