#!/bin/sh
# /start of the WordPress image. Like the official image, it fills /var/www/html in each new container, keeps the plugins and
# themes that are there, and invents the keys and salts that the environment lacks.
set -eu
cd /var/www/html
if [ ! -e index.php ]; then
    find ./wp-content -mindepth 2 -maxdepth 2 -type d >/tmp/installed
    tar --create --directory /usr/src/wordpress --exclude-from /tmp/installed . | tar --extract
    head -c 32 /dev/urandom | sha256sum >/etc/wordpress-seed
fi
rm -f /run/apache2.pid
exec /usr/sbin/apache2 -f /etc/apache2/apache2.conf -D FOREGROUND
