# shellcheck shell=sh
# Each function makes one request, and prints its index and the result in one line.

# The result is the exit status and the reason; `dialling` where there was no error.
dial() { # INDEX SECONDS ADDRESS PORT
    # shellcheck disable=SC2016 # bash expands them
    said=$(LC_ALL=C timeout "$2" bash -c 'echo dialling; exec 3<>"/dev/tcp/$1/$2"' bash "$3" "$4" 2>&1) && code=0 || code=$?
    echo "$1 $code ${said##*: }"
}

page() { # INDEX SECONDS ADDRESS:PORT URL
    command -v curl >/dev/null || { echo "$1 failed"; return; }
    echo "$1 page $(curl -q -gsk -o /dev/null -A windlass --noproxy '*' --connect-to "::$3" -m "$2" -w '%{http_code}' "$4" || true)"
}

records() { # INDEX SECONDS ADDRESS NAME TYPE
    if dig +norecurse +tries=1 +time="$2" "@$3" -q "$4" -t "$5" 2>&1 | grep -q 'flags:.* aa.*ANSWER: [1-9]'; then echo "$1 records"; else echo "$1 failed"; fi
}
