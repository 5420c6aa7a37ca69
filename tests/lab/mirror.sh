#!/bin/bash
# A Debian mirror in a folder, for machines of the lab, which do not reach the internet.
#   mirror.sh index FOLDER SUITE                       lists the packages in FOLDER/pool/SUITE
#   mirror.sh fetch FOLDER SUITE STATUS ARGUMENT...    first downloads what `apt-get ARGUMENT...` needs on a machine
#                                                      with this status file of dpkg
set -euo pipefail
# shellcheck source=tests/lab/base/apt.sh
. "$(dirname "$0")/base/apt.sh"
verb=$1 folder=$2 suite=$3
lists=main/binary-$(dpkg --print-architecture)
mkdir -p "$folder/pool/$suite" "$folder/dists/$suite/$lists"
cd "$folder"

if [ "$verb" = fetch ]; then
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    mkdir "$work/lists" "$work/none"
    debian_sources "$suite" >"$work/sources.list"
    cp "$4" "$work/status"
    apt=(apt-get -qq --no-install-recommends -o APT::Sandbox::User=root -o Acquire::Languages=none
        -o Dir::State="$work" -o Dir::State::status="$work/status" -o Dir::Cache="$work"
        -o Dir::Cache::archives="$folder/pool/$suite" -o Dir::Etc::sourcelist="$work/sources.list"
        -o Dir::Etc::sourceparts="$work/none" -o Dir::Etc::preferencesparts="$work/none")
    "${apt[@]}" update --error-on=any
    "${apt[@]}" --download-only "${@:5}"
fi

digest() { sha256sum <"$1" | cut -d ' ' -f 1; }
shopt -s nullglob
for package in "pool/$suite"/*%*.deb; do mv "$package" "${package//%/}"; done
for package in "pool/$suite"/*.deb; do
    dpkg-deb --field "$package"
    printf 'Filename: %s\nSize: %s\nSHA256: %s\n\n' "$package" "$(stat -c %s "$package")" "$(digest "$package")"
done >"dists/$suite/$lists/Packages"
cd "dists/$suite"
printf 'Suite: %s\nCodename: %s\nComponents: main\nDate: %s\nSHA256:\n %s %s %s\n' "$suite" "$suite" "$(date -Ru)" \
    "$(digest "$lists/Packages")" "$(stat -c %s "$lists/Packages")" "$lists/Packages" >Release
