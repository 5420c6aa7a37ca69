#!/bin/bash
# Builds what `windlass_tests::vm` boots and prints its directory; does nothing if it is there already.
#   build.sh [--path]      --path only prints where it is, or would be
# In it: root.img (a small Debian 12), its vmlinuz and initrd, key and host_key.pub for SSH, and the program `qemu`.
# qemu is unpacked and not installed: Debian 12's would remove a qemu-utils from backports.
# The directory's name is the digest of this recipe.
set -euo pipefail

here=$(dirname "$(readlink -f "$0")")
cache=${WINDLASS_LAB_CACHE:-/var/cache/windlass-lab}
# shellcheck source=tests/lab/base/apt.sh
. "$here/../base/apt.sh"

image=$cache/vm-$(cat "$here/build.sh" "$here/prepare.sh" "$here/../base/apt.sh" | sha256sum | cut -c1-12)
if [ "${1:-}" = --path ] || [ -d "$image" ]; then echo "$image"; exit 0; fi
if [ "$(id -u)" != 0 ]; then echo "building the virtual machine needs root" >&2; exit 1; fi
if [ "$(dpkg --print-architecture)" != amd64 ]; then echo "the virtual machine is built on amd64 only" >&2; exit 1; fi
# A build that is killed leaves no mount behind.
if [ -z "${WINDLASS_LAB_PRIVATE:-}" ]; then exec env WINDLASS_LAB_PRIVATE=1 unshare --mount --propagation private "$0"; fi

mkdir -p "$cache"
exec 9>"$cache/vm.lock"
flock 9
if [ -d "$image" ]; then echo "$image"; exit 0; fi
echo "virtual machine: building $image (once; about two minutes)" >&2
rm -rf "$cache"/vm-*.building
out=$image.building
trap 'rm -rf "$out"' EXIT
mkdir "$out"

mapfile -t options < <(apt_options)
bootstrap() { # bootstrap DIRECTORY OPTION...
    mmdebstrap --quiet --mode=root "${options[@]}" "${@:2}" --dpkgopt='force-unsafe-io' \
        --dpkgopt='path-exclude=/usr/share/man/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
        --dpkgopt='path-exclude=/usr/share/doc/*' bookworm "$1" - < <(debian_sources bookworm) >&2
}

bootstrap "$out/qemu-root" --variant=extract --include=qemu-system-x86
# The mirror's address and its credentials are the host's business.
rm -rf "$out/qemu-root/etc/apt"
cat >"$out/qemu" <<'QEMU'
#!/bin/sh
root=${0%/*}/qemu-root
export QEMU_MODULE_DIR="$root/usr/lib/x86_64-linux-gnu/qemu"
exec "$root/lib/x86_64-linux-gnu/ld-linux-x86-64.so.2" --library-path "$root/lib/x86_64-linux-gnu:$root/usr/lib/x86_64-linux-gnu" \
    "$root/usr/bin/qemu-system-x86_64" -L "$root/usr/share/qemu" -L "$root/usr/share/seabios" "$@"
QEMU
chmod 755 "$out/qemu"

packages=linux-image-cloud-amd64,tiny-initramfs,kmod,systemd-sysv,dbus,openssh-server
packages+=,iproute2,iputils-ping,iptables,procps,wireguard-tools
packages+=,ca-certificates,conntrack,curl,fail2ban,ipset,python3-systemd,socat,sudo
bootstrap "$out/root" --variant=minbase --include="$packages" --customize-hook="$here/prepare.sh \"\$1\" $out"
# Without dpkg's options from above: a power cut must meet the dpkg of a real machine.
rm -rf "$out"/root/etc/dpkg/dpkg.cfg.d/99mmdebstrap "$out"/root/etc/apt/{sources.list,auth.conf*,apt.conf.d/99mmdebstrap}
mke2fs -q -t ext4 -E lazy_itable_init=0 -d "$out/root" "$out/root.img" 1G >&2
rm -rf "$out/root"
mv "$out" "$image"
echo "$image"
