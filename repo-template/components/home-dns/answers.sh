#!/bin/sh
# answers.sh ADDRESS…: whether the resolver at each address answers every site's name with exactly its proxies' addresses.
set -eu
names=/etc/unbound/windlass/names
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

awk '{ for (i = 3; i <= NF; i++) print $1 ".", ($i ~ /:/ ? "AAAA" : "A"), $i }' $names | sort -u >"$work/wanted"
cut -d ' ' -f 1,2 "$work/wanted" | uniq >"$work/questions"
for address; do
	if ! dig +time=2 +tries=1 "@$address" home-dns.windlass.invalid TXT >/dev/null; then
		echo "no resolver answers at $address"
		exit 1
	fi
	dig +noall +answer +time=2 +tries=1 "@$address" -f "$work/questions" | awk '!/^;/ && NF { print $1, $4, $5 }' | sort -u >"$work/got"
	cmp -s "$work/wanted" "$work/got" && continue
	comm -23 "$work/wanted" "$work/got" | sed -n '1,5s/^/missing: /p'
	comm -13 "$work/wanted" "$work/got" | sed -n '1,5s/^/unexpected: /p'
	exit 1
done
