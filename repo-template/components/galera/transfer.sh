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
unset role option word
