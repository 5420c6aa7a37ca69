# shellcheck shell=bash disable=SC2154 # official.sh sets the variables
debian ca-certificates,nginx
add_user nginx 101 /nonexistent
