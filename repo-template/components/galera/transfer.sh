#!/bin/sh
# Written by Windlass (component galera). It comes before MariaDB's script in the PATH, and negotiates compression.
# The joiner asks for it in the path of its address. A donor without this file ignores that, and a joiner without it
# could not decompress.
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
exec /usr/bin/wsrep_sst_mariabackup "$@"
