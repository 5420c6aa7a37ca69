# shellcheck shell=bash disable=SC2154 # official.sh sets the variables
# Debian has the extensions and the packages for their build already, so the image's tools only verify them.
debian ca-certificates,apache2,libapache2-mod-php,composer,php-laravel-framework,php-pgsql,php-mysql,php-zip,php-bcmath,php-redis,nodejs,git,unzip,libpq-dev,libzip-dev
program /usr/local/bin/docker-php-ext-install <<'END'
for name; do php -m | grep -qx "$name"; done
END
ln -s docker-php-ext-install "$root/usr/local/bin/docker-php-ext-enable"
program /usr/local/bin/pecl <<<'shift; exec docker-php-ext-install "$@"'
program /usr/local/bin/apache2-foreground <<<'. /etc/apache2/envvars; exec apache2 -DFOREGROUND'
inside 'cp /usr/lib/php/8.4/php.ini-production /etc/php/8.4/apache2/
    rm -f /var/log/apache2/*
    install -d -m 1777 /run/apache2 /run/lock /run/lock/apache2 /var/log/apache2
    ln -s /dev/stderr /var/log/apache2/error.log
    ln -s /dev/stdout /var/log/apache2/other_vhosts_access.log'

install -d -m 1777 "$root/composer" "$root/composer/laravel"
echo '{"repositories": [{"type": "path", "url": "/composer/laravel"}, {"packagist.org": false}]}' >"$root/composer/config.json"
echo '{"name": "laravel/framework", "version": "10.48.0", "autoload": {"files": ["load.php"]}}' >"$root/composer/laravel/composer.json"
echo '<?php require "/usr/share/php/Illuminate/autoload.php";' >"$root/composer/laravel/load.php"
cp "$applications/laravel/composer.json" "$root/lock"
inside 'COMPOSER_HOME=/composer composer update --no-interaction --no-install --no-scripts --no-audit; rm -rf /composer/cache'
