#!/bin/sh
# Prints the members as this node's proxy sees them. Succeeds if it can use the member $1, or without $1 any member.
set -eu
echo 'show stat' | socat - UNIX:/run/windlass-db-proxy/stats | awk -F , -v wanted="${1:-}" '
    $1 == "one" && $2 != "FRONTEND" && $2 != "BACKEND" {
        seen = seen (seen ? ", " : "") $2 " is " ($18 ~ /^NOLB/ ? "draining" : $18 ~ /^UP/ ? "up" : "down")
        if ($18 ~ /^UP/ && (wanted == "" || wanted == $2)) usable = 1
    }
    END { print seen ? seen : "the proxy does not answer"; exit !usable }'
