# shellcheck shell=bash disable=SC2154 # official.sh sets the variables
debian ca-certificates,python3,python3-pip,python3-venv,python-is-python3
/usr/bin/python3 -m venv "$work/pip"
"$work/pip/bin/pip" download --quiet --disable-pip-version-check --only-binary :all: --python-version 3.13 \
    --dest "$root/wheels" --requirement "$applications/django/requirements.txt" >&2
printf '%s\n' '[global]' 'no-index = true' 'find-links = /wheels' >"$root/etc/pip.conf"
