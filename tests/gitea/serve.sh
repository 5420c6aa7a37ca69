#!/bin/sh
# serve.sh FOLDER PORT: runs a new Gitea on loopback. Each account's token is in FOLDER/NAME.token.
set -eu
umask 077
mkdir -p "$1/custom/conf"
cd "$1"
export GITEA_WORK_DIR="$PWD" GITEA_CUSTOM="$PWD/custom" HOME="$PWD"
cat >custom/conf/app.ini <<END
; The lab needs root.
I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = $2
ROOT_URL = http://127.0.0.1:$2/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
SQLITE_TIMEOUT = 20000
[security]
INSTALL_LOCK = true
[service]
DISABLE_REGISTRATION = true
[webhook]
ALLOWED_HOST_LIST = loopback
[cron.update_checker]
ENABLED = false
[log]
LEVEL = Warn
END
gitea migrate

account() {
    gitea admin user create --username "$1" --email "$1@example.org" --random-password --must-change-password=false >/dev/null
    gitea admin user generate-access-token --username "$1" --scopes "$2" --raw | tail -n 1 >"$1.token"
}
account ops all
account visitor write:issue,read:repository
account windlass write:issue,write:repository,read:user
exec gitea web
