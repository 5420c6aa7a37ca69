#!/bin/sh
# /start of the WordPress image: serves port 80 in the foreground.
set -eu
: "${WORDPRESS_DB_HOST:?}" "${WORDPRESS_DB_NAME:?}" "${WORDPRESS_DB_USER:?}" "${WORDPRESS_DB_PASSWORD:?}"

# A mounted volume hides the image's folder, and may belong to root.
chown www-data:www-data /var/lib/wordpress/wp-content/uploads
rm -f /run/apache2.pid
exec /usr/sbin/apache2 -f /etc/apache2/apache2.conf -D FOREGROUND
