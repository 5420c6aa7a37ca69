#!/bin/sh
# may-log-in.sh CONFIG USER [trial]: the file is valid, it leaves USER a way in by key, and nobody one by password.
# `sshd -t` alone is content with a file that lets nobody in, and with one whose settings never count. In a trial CONFIG
# names files to include.
set -u
config=$1 user=$2 trial=${3-}
if [ "$trial" = trial ] && ! command -v sshd >/dev/null; then
    echo "sshd is not installed here, so only the nodes check its files: run \`apt-get install openssh-server\`"
    exit 0
fi
# In a sandbox sshd's own directory is missing.
mkdir -p /run/sshd
keys=$(mktemp -d) || exit 1
trap 'rm -rf "$keys"' EXIT
if [ "$trial" = trial ]; then
    echo "Include $config" >"$keys/config"
    config=$keys/config
fi
set --
if [ "$trial" = trial ] || ! [ -r /etc/ssh/ssh_host_ed25519_key ]; then
    ssh-keygen -q -t ed25519 -N '' -f "$keys/host" || exit 1
    set -- -h "$keys/host"
fi
sshd -t "$@" -f "$config" || exit 1
settings=$(sshd -T "$@" -f "$config" -C "user=$user,host=windlass,addr=192.0.2.1") || exit 1
has() { printf '%s\n' "$settings" | grep -qix "$1"; }

if ! has 'pubkeyauthentication yes'; then
    echo "$user could not log in: public keys are switched off"
    exit 1
fi
if [ "$user" = root ] && has 'permitrootlogin no'; then
    echo "root could not log in: PermitRootLogin is no"
    exit 1
fi
# A router has translated the port that the worker dialled.
arrived=${WINDLASS_SSH_PORT-}
if [ -n "$arrived" ] && [ "$arrived" != "${DIALLED:-$arrived}" ] && ! has "listenaddress .*:$arrived"; then
    echo "the worker dials port $DIALLED and arrives at port $arrived, where sshd would not listen:" \
        "write \`ssh: { port: $DIALLED, listen: $arrived }\` in the node's file"
    exit 1
fi
# Patterns, perhaps with a host behind an @, which only a real login could judge.
set -f
allowed=$(printf '%s\n' "$settings" | awk '$1 == "allowusers" { print $2 }')
found=${allowed:+no}
for pattern in $allowed; do
    # shellcheck disable=SC2254 # it is a pattern
    case $user in ${pattern%%@*}) found=yes ;; esac
done
if [ "$found" = no ]; then
    echo "$user could not log in: AllowUsers has only $(printf '%s\n' "$allowed" | paste -sd ' ')"
    exit 1
fi
if printf '%s\n' "$settings" | grep -qixE "denyusers $user"; then
    echo "$user could not log in: DenyUsers names it"
    exit 1
fi
# Asked for a user whom no Match block names: what such a block allows to some is somebody's decision.
set +f
everyone=$(sshd -T "$@" -f "$config" -C 'user=-,host=windlass,addr=192.0.2.1') || exit 1
for setting in PasswordAuthentication KbdInteractiveAuthentication; do
    printf '%s\n' "$everyone" | grep -qix "$setting yes" || continue
    # Images and cloud-init say so in files of their own.
    for file in "$config" /etc/ssh/sshd_config.d/*.conf; do
        case $file in */00-windlass.conf) break ;; esac
        grep -qiE "^[[:space:]]*${setting}[[:space:]=]+\"?yes" "$file" || continue
        echo "passwords are still accepted: $file says $setting yes, and sshd reads it before ours"
        exit 1
    done
    echo "passwords are still accepted: $config must begin with: Include /etc/ssh/sshd_config.d/*.conf"
    exit 1
done
