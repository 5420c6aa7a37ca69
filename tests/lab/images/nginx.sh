#!/bin/bash
# Builds the root file system of an image with Debian 12's nginx, for `docker import`, and prints the path of the tar.
# Like the official unprivileged image, it runs as the user nginx, and serves port 8080 from /etc/nginx/conf.d/default.conf.
set -euo pipefail
# shellcheck source=tests/lab/images/recipe.sh
. "$(dirname "$(readlink -f "$0")")/recipe.sh"

begin nginx
unpack nginx
take /usr/sbin/nginx /etc/nginx/mime.types
add_user nginx 101 /var/lib/nginx
mkdir "$root/etc/nginx/conf.d"
cat >"$root/etc/nginx/nginx.conf" <<'END'
daemon off;
pid /tmp/nginx.pid;
error_log stderr notice;
events {}
http {
    include mime.types;
    access_log /dev/stdout;
    include conf.d/*.conf;
}
END
cat >"$root/etc/nginx/conf.d/default.conf" <<'END'
server {
    listen 8080;
    return 200 "nginx has no site yet\n";
}
END
finish
