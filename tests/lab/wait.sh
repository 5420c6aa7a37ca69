# shellcheck shell=dash
# The loop behind each script's `eventually`, which sets its time limit and reports a failure. Nodes run it too.

# keep_trying SECONDS PAUSE COMMAND...: fails if the command still fails after that time. `set -e` does not apply within it.
keep_trying() {
    local deadline="$(($(date +%s) + $1))" between_tries="$2"
    shift 2
    until "$@"; do
        [ "$(date +%s)" -lt "$deadline" ] || return 1
        sleep "$between_tries"
    done
}
