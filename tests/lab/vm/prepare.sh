#!/bin/bash
# Makes a fresh Debian root directory ($1) boot under qemu, and puts its kernel and SSH keys into $2. A hook of mmdebstrap.
set -euo pipefail
root=$1 out=$2

# There is no udev, which would take most of an emulated boot: the drivers are named here.
version=$(ls "$root/lib/modules")
chroot "$root" mktirfs -o /boot/initrd -m no -M no --include-modules=virtio_pci,virtio_blk,virtio_net,virtio-rng "$version"
mv "$root/boot/initrd" "$out/initrd"
mv "$root/boot/vmlinuz-$version" "$out/vmlinuz"

# The address that qemu's own network forwards to.
cat >"$root/etc/systemd/system/address.service" <<'UNIT'
[Unit]
After=network-pre.target
Before=network.target network-online.target
Wants=network.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=ip address add 10.0.2.15/24 dev eth0
ExecStart=ip link set eth0 up
[Install]
WantedBy=multi-user.target
UNIT
systemctl --root="$root" --quiet enable address
systemctl --root="$root" --quiet disable fail2ban
systemctl --root="$root" --quiet mask serial-getty@ttyS0 getty@tty1 getty-static systemd-logind e2scrub_reap \
    apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer e2scrub_all.timer fstrim.timer

# Each of these costs emulated seconds at every login or reload of the units.
install -d "$root/etc/systemd/system-generators"
for generator in "$root"/lib/systemd/system-generators/*; do
    ln -s /dev/null "$root/etc/systemd/system-generators/${generator##*/}"
done
printf 'KexAlgorithms curve25519-sha256\nUsePAM no\n' >"$root/etc/ssh/sshd_config.d/10-vm.conf"

echo vm >"$root/etc/hostname"
echo '127.0.0.1 localhost vm' >"$root/etc/hosts"
: >"$root/etc/resolv.conf"
rm -f "$root"/etc/ssh/ssh_host_*
ssh-keygen -q -t ed25519 -N '' -C '' -f "$root/etc/ssh/ssh_host_ed25519_key"
cp "$root/etc/ssh/ssh_host_ed25519_key.pub" "$out/host_key.pub"
ssh-keygen -q -t ed25519 -N '' -C '' -f "$out/key"
install -D -m 600 "$out/key.pub" "$root/root/.ssh/authorized_keys"
