# shellcheck shell=bash disable=SC2154 # official.sh sets the variables
# The stand-in for PHP has Debian's Composer, which is no single file. Written Dockerfiles copy this one to /usr/local/bin.
program /usr/bin/composer <<<'exec php /usr/bin/composer "$@"'
