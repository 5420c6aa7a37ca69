#!/bin/sh
# wordpress-prepare.sh UNPACKED ROOT: copies what WordPress needs from Debian's unpacked packages, and configures it.
# Lab machines pull the image through a userspace mesh, so every megabyte counts.
set -eu
unpacked=$1 root=$2

inside() { chroot "$unpacked" "$@"; }

modules=/usr/lib/apache2/modules
extensions=$(cd "$unpacked" && echo usr/lib/php/2*)
programs="/bin/busybox /bin/tar /usr/sbin/apache2 $modules/libphp8.2.so"
for name in mpm_prefork authz_core dir mime; do programs="$programs $modules/mod_$name.so"; done
php_extensions='opcache mysqlnd mysqli ctype xml'
for name in $php_extensions; do programs="$programs /$extensions/$name.so"; done

# libxml2 links 30 MB of ICU's tables, and reads them only for rare encodings.
icu=$(echo "$unpacked"/usr/lib/*/libicudata.so.72)
rm "$icu"
echo 'const char icudt72_dat[64] = {0};' | cc -shared -fPIC -x c -o "$icu" -

loader=$(cd "$unpacked" && echo lib/*/ld-linux*.so.*)
libraries=$(for program in $programs; do inside "/$loader" --list "$program"; done | grep -o '/[^ ]*' | sort -u)
trees='/usr/share/wordpress /usr/share/zoneinfo/UTC /etc/mime.types'
# Only browsers need these, for the editors.
(cd "$unpacked/usr/share/wordpress" && rm -rf wp-includes/js/dist wp-includes/js/tinymce wp-includes/js/codemirror \
    wp-content/themes/*/assets/fonts)
mkdir -p "$root"
# shellcheck disable=SC2086 # lists of paths without blanks
{
    inside /bin/busybox find $trees -type l ! -exec /bin/busybox test -e {} ';' -exec /bin/busybox rm {} ';'
    inside /bin/busybox tar -chf /needed.tar $programs $libraries $trees
}
tar -xf "$unpacked/needed.tar" -C "$root"
for name in $(inside /bin/busybox --list); do [ -e "$root/bin/$name" ] || ln -s busybox "$root/bin/$name"; done

cd "$root"
source=usr/src/wordpress
mkdir -p etc/apache2 etc/php/8.2/apache2 run usr/src
mv usr/share/wordpress $source
mkdir -p $source/wp-content/mu-plugins $source/wp-content/uploads
install -d -m 1777 tmp
install -d -m 1777 -o 33 -g 33 var/www/html var/www/html/wp-content var/www/html/wp-content/plugins var/www/html/wp-content/themes
printf '%s\n' root:x:0:0::/:/bin/sh www-data:x:33:33::/:/bin/false >etc/passwd
printf '%s\n' root:x:0: www-data:x:33: >etc/group

for name in $php_extensions; do
    if [ "$name" = opcache ]; then echo "zend_extension = $name"; else echo "extension = $name"; fi
done >etc/php/8.2/apache2/php.ini
printf '%s\n' 'display_errors = Off' 'log_errors = On' 'opcache.memory_consumption = 64' >>etc/php/8.2/apache2/php.ini

cat >etc/apache2/apache2.conf <<END
LoadModule mpm_prefork_module $modules/mod_mpm_prefork.so
LoadModule authz_core_module $modules/mod_authz_core.so
LoadModule dir_module $modules/mod_dir.so
LoadModule mime_module $modules/mod_mime.so
LoadModule php_module $modules/libphp8.2.so
ServerName wordpress
Listen 80
User www-data
Group www-data
PidFile /run/apache2.pid
DefaultRuntimeDir /run
ErrorLog /dev/stderr
StartServers 2
MinSpareServers 2
MaxRequestWorkers 16
KeepAlive Off
TypesConfig /etc/mime.types
DocumentRoot /var/www/html
DirectoryIndex index.php
<FilesMatch "\\.php\$">
    SetHandler application/x-httpd-php
</FilesMatch>
END

cat >$source/wp-config.php <<'END'
<?php
foreach (['HOST', 'NAME', 'USER', 'PASSWORD'] as $setting) {
    define("DB_$setting", getenv("WORDPRESS_DB_$setting"));
}
foreach (['AUTH', 'SECURE_AUTH', 'LOGGED_IN', 'NONCE'] as $purpose) {
    foreach (["{$purpose}_KEY", "{$purpose}_SALT"] as $name) {
        define($name, getenv("WORDPRESS_$name") ?: sha1($name . file_get_contents('/etc/wordpress-seed')));
    }
}
$table_prefix = 'wp_';
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('DISABLE_WP_CRON', true);
if (($_SERVER['HTTP_X_FORWARDED_PROTO'] ?? '') === 'https') {
    $_SERVER['HTTPS'] = 'on';
}
eval(getenv('WORDPRESS_CONFIG_EXTRA') ?: '');
require_once ABSPATH . 'wp-settings.php';
END

cat >$source/wp-content/mu-plugins/offline.php <<'END'
<?php
// WP_HTTP_BLOCK_EXTERNAL still lets WordPress request its own public name.
add_filter('pre_http_request', fn () => new WP_Error('offline', 'The lab makes no requests.'));
add_filter('pre_wp_mail', '__return_false');
END
chown -R 33:33 $source
