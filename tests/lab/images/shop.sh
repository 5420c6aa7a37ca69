#!/bin/sh
# On a machine of the lab, beside shop.py: makes shop.tar, a root file system with the machine's own Python and BusyBox.
set -eu
root=$(mktemp -d -p .)
libraries=$(ldd /usr/bin/python3 /usr/lib/python3.*/lib-dynload/_ssl* | grep -o '/[^ :]*\.so[^ :]* ' | sort -u)
# shellcheck disable=SC2086 # one word for each library
tar --create --dereference --exclude='config-3*' /usr/bin/python3 /usr/lib/python3.* /usr/lib/python3/dist-packages/pymysql $libraries 2>/dev/null |
    tar --extract --directory "$root"
mkdir -p "$root/bin" "$root/etc" "$root/tmp"
cp shop.py "$root"
echo "root:x:0:0::/:/bin/sh" >"$root/etc/passwd"
cp /bin/busybox "$root/bin"
for name in sh cat echo env ls nc sleep wget; do ln -s busybox "$root/bin/$name"; done
chmod 755 "$root"
tar --create --file shop.tar --directory "$root" .
rm -r "$root"
