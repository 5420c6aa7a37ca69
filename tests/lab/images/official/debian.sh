# shellcheck shell=bash disable=SC2154 # official.sh sets the variables
debian ca-certificates
