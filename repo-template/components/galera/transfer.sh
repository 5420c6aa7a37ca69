# shellcheck shell=bash
# Negotiates the compression of a state transfer. Bash reads this file ($BASH_ENV) before MariaDB's own script,
# because no setting reaches the other member, and MariaDB 11 would pass over a wrapper in the PATH.
# The joiner asks in the path of its address. A donor without this file ignores that, and a joiner without it could
# not decompress.
role='' option=''
for word; do
    shift
    case "$role $option $word" in
    ' --role '*) role=$word ;;
    'joiner --address '*:*) word=$word/gzip ;;
    'joiner --address '*) word=$word:4444/gzip ;;
    'donor --address '*/gzip/*) export WINDLASS_COMPRESSOR='gzip --fast' ;;
    esac
    set -- "$@" "$word"
    option=$word
done

# Keeps the files that the joiner's script deletes with `find ... -exec rm -rf {} +`. Every full transfer passes here,
# also one that Galera begins unasked, as when an abandoned member boots. If keeping fails, nothing is deleted.
if [ "$role" = joiner ]; then
    find() {
        if [[ "$*" == *' -exec rm -rf {} +' ]]; then
            command find "${@:1:$#-5}" -print0 |
                /usr/local/sbin/windlass-galera keep "${WSREP_SST_OPT_DATA:?}" "$(cat "${MAGIC_FILE:-/dev/null}")" >&2 || exit
        fi
        command find "$@"
    }
fi
unset role option word
