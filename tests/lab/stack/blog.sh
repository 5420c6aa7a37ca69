# shellcheck shell=bash
# WordPress, as its administrator uses it.

install_wordpress() {
    contains 'Success!' fetch vps1 blog '/wp-admin/install.php?step=2' --max-time 180 -d weblog_title=Lab -d user_name=owner \
        -d admin_password=correct-horse -d admin_password2=correct-horse -d pw_weak=1 -d admin_email=owner@example.org
}

log_in() { fetch "$1" blog /wp-login.php --cookie-jar "$OWNER/cookies" -d log=owner -d pwd=correct-horse; }

# as_administrator VPS PAGE [OPTION...]: without a valid login, the response is an empty redirect.
as_administrator() { fetch "$1" blog "/wp-admin/$2" --max-time 90 --cookie "$OWNER/cookies" "${@:3}"; }

# upload_plugin VPS VPS: gets the form from the first, and sends it to the second.
upload_plugin() {
    local nonce
    mkdir -p "$OWNER/teapot"
    echo '<?php // Plugin Name: Teapot' >"$OWNER/teapot/teapot.php"
    python3 -m zipfile --create "$OWNER/teapot.zip" "$OWNER/teapot"
    nonce=$(as_administrator "$1" 'plugin-install.php?tab=upload' | sed -n 's/.*name="_wpnonce" value="\([^"]*\)".*/\1/p')
    contains 'successfully' as_administrator "$2" 'update.php?action=upload-plugin&overwrite=update-plugin' \
        -F "_wpnonce=$nonce" -F "pluginzip=@$OWNER/teapot.zip"
}

has_login_and_plugin() { contains Teapot as_administrator "$1" plugins.php; }

blog_container() { on "$1" 'docker ps --quiet --filter label=windlass.stack=blog'; }

# copy_wordpress_to IMAGE: from a VPS, because no machine at home runs Docker.
copy_wordpress_to() {
    age -d -i "$OWNER/.config/windlass/age.key" secrets/registry_ci.age |
        on vps1 "export DOCKER_CONFIG=/root/ci && docker login --username ci --password-stdin $REGISTRY &&
            docker tag \$(docker inspect --format '{{.Image}}' $(blog_container vps1 </dev/null)) $1 && docker push --quiet $1"
}
