#!/bin/sh
# Signs copies of the zone files for named, and refuses a change of keys that validating resolvers would not follow.
#
#   trial                     signs and verifies every zone, and keeps nothing
#   permit [RESOLVER…]        exit status 75 while a change of keys must wait
#   sign [RESOLVER…]          brings the signed copies up to date
#   refresh [RESOLVER…]       the same between rolls: also records the DS records, and has named load the copies
#   show [RESOLVER…]          for people
#   validate ADDRESS ZONE…    validates a server's answers as a resolver does
#   force ZONE                the next change of keys does not wait
#
# A zone's folder below $states has:
#   signing    a line for each key that signs: the digest of its DS record, and since when
#   parent     a line for each set of DS records that resolvers may have: its digests, its TTL, and until when ("-": current)
#   signed     when the copy was made, and a digest of what it was made from
set -eu
list=/etc/bind/dnssec.zones secrets=/etc/bind/dnssec sources=/etc/bind/zones
copies=/var/lib/bind/signed states=/var/lib/windlass-dnssec
day=86400 later=75
verb=$1
shift
resolvers=$*
now=$(date +%s)
umask 077
work=$(mktemp -d -p /dev/shm 2>/dev/null || mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 1' HUP INT TERM

fail() { # fail MESSAGE [STATUS]
	if [ "$verb" = trial ]; then echo "$list:$line: $1"; else echo "ERROR $1"; fi
	exit "${2:-1}"
}

moment() { date -u -d "@$1" '+%F %R UTC'; }

# Sets the variables of a zone. $keys is empty for a zone that the list lacks.
choose() {
	zone=$1 name=$(echo "$1" | tr / +)
	source=$sources/$name.db copy=$copies/$name.db state=$states/$name
	{ [ ! -e $list ] || awk -v zone="$zone" '$1 "" == zone { $1 = NR; print }' $list; } >"$work/entry"
	read -r line life keys <"$work/entry" || true
}

listed() { [ ! -e $list ] || awk '!/^[#!]/ && NF { print $1 }' $list; }

# Also those that have left the list and still have a copy.
known() {
	listed
	for folder in "$states"/*/; do
		[ ! -d "$folder" ] || basename "$folder" | tr + /
	done
}

# Runs a function for each zone. One that fails does not keep the others from being renewed.
each() {
	status=0
	for one in $2; do
		set +e
		(set -e; choose "$one"; "$1")
		result=$?
		set -e
		[ "$result" = 0 ] || [ "$status" = 1 ] || status=$result
	done
	return "$status"
}

# ---- Keys: a secret is the private number of a P-256 key (algorithm 13), as BIND's `PrivateKey:` has it.

public_key() { # public_key FILE
	[ "$(base64 -d "$1" 2>/dev/null | wc -c)" = 32 ] || return 1
	# RFC 5915 around the number; openssl computes the rest.
	{ printf '\060\061\002\001\001\004\040' && base64 -d "$1" && printf '\240\012\006\010\052\206\110\316\075\003\001\007'; } >"$work/der" || return 1
	openssl ec -inform DER -in "$work/der" -pubout -outform DER -out "$work/public" 2>/dev/null || return 1
	# A number outside the curve's range has no such point.
	[ "$(wc -c <"$work/public")" = 91 ] || return 1
	tail -c 64 "$work/public" | base64 -w 0
}

# Makes BIND's key files in $work/keys, and $work/own with a line for each key: secret, tag, SHA-256 and SHA-384 digest, public key.
unpack_keys() {
	rm -rf "$work/keys"
	mkdir "$work/keys"
	: >"$work/own"
	for key in $keys; do
		public=$(public_key "$secrets/$key") ||
			fail "the secret $key of $zone is not 32 random bytes in base64, as \`openssl rand -base64 32\` prints them"
		# Placeholders for missing secrets are all the same.
		if grep -qF " $public" "$work/own"; then continue; fi
		echo "$zone. 3600 IN DNSKEY 257 3 13 $public" >"$work/dnskey"
		dnssec-dsfromkey -a SHA-256 -a SHA-384 -f "$work/dnskey" "$zone" >"$work/ds"
		tag=$(awk '{ print $4; exit }' "$work/ds")
		base=$work/keys/K$(echo "$zone" | sed 's,/,%2F,g').+013+$(printf %05d "$tag")
		[ ! -e "$base.key" ] || fail "the secret $key has the key tag of another key of $zone: make it again"
		mv "$work/dnskey" "$base.key"
		{ printf 'Private-key-format: v1.3\nAlgorithm: 13 (ECDSAP256SHA256)\nPrivateKey: ' && base64 -d "$secrets/$key" | base64; } >"$base.private"
		echo "$key $tag $(awk '$6 == 2 { a = $7 } $6 == 4 { b = $7 } END { print a, b }' "$work/ds") $public" >>"$work/own"
	done
}

# ---- Signing

flat() { named-compilezone -q -i none -k ignore -n ignore -s full -o - "$zone" "$1"; }
serial_of() { awk '$4 == "SOA" { print $7; exit }' "$1"; }
ahead() { # ahead ONE OTHER, by RFC 1982
	gap=$((($1 - $2) & 4294967295))
	[ "$gap" -gt 0 ] && [ "$gap" -lt 2147483648 ]
}

# A roll gives a zone file a serial above YYYYMMDD00, so that number is free for the day's signatures.
next_serial() {
	serial=$(serial_of "$work/flat")
	[ -e "$copy" ] || return 0
	last=$(serial_of "$copy")
	ahead "$serial" "$last" || serial=$(date -u +%Y%m%d)00
	ahead "$serial" "$last" || serial=$((last % 4294967295 + 1))
}

make_copy() { # from $work/flat and $serial, as $work/copy
	awk -v serial="$serial" '$4 == "SOA" { $7 = serial } { print }' "$work/flat" >"$work/copy"
	[ -n "$keys" ] || return 0
	ttl=$(awk '$4 == "SOA" { print $2; exit }' "$work/copy")
	awk -v ttl="$ttl" '{ $2 = ttl; print }' "$work"/keys/*.key | cat "$work/copy" - >"$work/unsigned"
	# NSEC3 as in RFC 9276, so that the zone's names cannot simply be listed.
	if ! dnssec-signzone -q -z -3 - -H 0 -s now-$day -e "now+$life" -O full -K "$work/keys" -d "$work/keys" -o "$zone" \
		-f "$work/copy" "$work/unsigned" "$work"/keys/*.key >"$work/log" 2>&1 ||
		! dnssec-verify -q -z -o "$zone" "$work/copy" >"$work/log" 2>&1; then
		fail "$zone cannot be signed: $(tail -n 2 "$work/log" | tr '\n' ' ')"
	fi
}

trial() {
	grep -qF "\"$copy\"" /etc/bind/named.conf ||
		fail "named would not serve the signed $zone: run \`windlass component update bind-primary\`"
	unpack_keys
	flat "$source" >"$work/flat" || fail "$zone cannot be signed, because named-compilezone refuses it"
	serial=1
	make_copy
}

is_fresh() {
	[ -e "$copy" ] && [ -e "$state/signed" ] || return 1
	read -r at made_from <"$state/signed"
	[ "$made_from" = "$inputs" ] && [ $((now - at)) -lt $day ] || return 1
	# Signatures from the future are replaced only by a clock that is known to be right.
	[ "$at" -le $((now + 3600)) ] || [ "$(timedatectl show -p NTPSynchronized --value 2>/dev/null)" != yes ]
}

sign() {
	permit
	if [ -z "$line" ]; then
		rm -rf "$copy" "$state"
		return
	fi
	inputs=$({ echo "$life" && cat "$source" "$work/own"; } | sha256sum | cut -d ' ' -f 1)
	if is_fresh; then return; fi
	flat "$source" >"$work/flat" || fail "$zone cannot be signed, because named-compilezone refuses it"
	next_serial
	make_copy
	mkdir -p "$state"
	install -d -m 755 $copies
	install -m 644 "$work/copy" "$copy.new"
	sync "$copy.new"
	mv "$copy.new" "$copy"
	touch "$state/signing"
	awk -v now="$now" 'FILENAME == ARGV[1] { since[$1] = $2; next } { print $3, ($3 in since ? since[$3] : now) }' \
		"$state/signing" "$work/own" >"$work/signing"
	cmp -s "$work/signing" "$state/signing" || rm -f "$state/forced"
	keep signing
	echo "$now $inputs" >"$work/signed"
	keep signed
	echo "$zone has serial $serial${keys:+, signed until $(moment $((now + life)))}"
}

keep() { # keep NAME: from $work to the zone's folder
	cp "$work/$1" "$state/$1.new"
	sync "$state/$1.new"
	mv "$state/$1.new" "$state/$1"
}

# ---- The parent's DS records

# Prints their digests and TTL, or nothing if there are none. Only a resolver's answer counts, and a denial only from a
# zone above: the zone's own servers deny its DS records too, and so does a forwarder that takes the name for local.
query_parent() {
	for resolver in ${resolvers:-$(awk '$1 == "nameserver" { print $2 }' /etc/resolv.conf 2>/dev/null)}; do
		dig +dnssec +cdflag +nosplit +time=3 +tries=2 "@$resolver" -q "$zone." -t DS >"$work/answer" 2>&1 || continue
		grep -Eq 'status: (NOERROR|NXDOMAIN)' "$work/answer" || continue
		grep -Eq '^;; flags:[a-z ]* ra[ ;]' "$work/answer" || continue
		awk -v zone="$zone." '{ owner = tolower($1) }
			$4 == "DS" && owner == zone { counts = 1 }
			$4 == "SOA" && (owner == "." || substr(zone, length(zone) - length(owner)) == "." owner) { counts = 1 }
			END { exit !counts }' "$work/answer" || continue
		# A cache counts the TTL down; the signature has the original.
		awk -v zone="$zone." 'tolower($1) != zone { next } $4 == "DS" { print toupper($8), $2 } $4 == "RRSIG" && $5 == "DS" { print "-", $8 }' "$work/answer" |
			sort | awk '$1 != "-" { set = set "," $1 } $2 > ttl { ttl = $2 } END { if (set != "") print set ",", ttl + 0 }'
		return 0
	done
	return 1
}

# Updates `parent`, as $work/parent. A set that has gone may be cached for its TTL from now.
observe_parent() {
	current=$(query_parent) || return 1
	{ [ ! -e "$state/parent" ] || cat "$state/parent"; } | awk -v now="$now" -v set="${current% *}" -v ttl="${current#* }" '
		$1 == set { if ($2 > ttl + 0) ttl = $2; next }
		$3 == "-" { $3 = sprintf("%.0f", now + $2) }
		$3 + 0 > now { print }
		END { if (set != "") print set, ttl, "-" }' >"$work/parent"
	[ ! -d "$state" ] || keep parent
}

keys_in() { # keys_in SET: the SHA-256 digests of the zone's keys that this set of DS records names
	awk -v set="$1" 'index(set, "," $3 ",") || index(set, "," $4 ",") { print $3 }' "$work/own"
}

# Prints why the keys in $work/own do not suffice yet for some resolver; nothing if they do.
obstacle() {
	sort -k 3 "$work/parent" | while read -r set _ until; do
		[ -z "$(keys_in "$set")" ] || continue
		if [ "$until" != - ]; then
			echo "resolvers may cache the former DS records of $zone until $(moment "$until")"
		elif [ -z "$keys" ]; then
			echo "the parent of $zone still has a DS record: remove it at the registrar"
		else
			echo "no DS record in the parent of $zone matches its keys ($keys): list the key that matches too"
		fi
	done
	[ -s "$state/signing" ] || return 0
	longest=$(awk '$2 ~ /^[0-9]+$/ && $2 > ttl { ttl = $2 } END { print ttl + 0 }' "$copy" 2>/dev/null || echo 3600)
	while read -r set _; do
		keys_in "$set" >"$work/named"
		[ -s "$work/named" ] || continue
		since=$(grep -Ff "$work/named" "$state/signing" | sort -n -k 2 | awk '{ print $2; exit }')
		if [ -z "$since" ]; then
			echo "the new key of $zone has not signed yet: list the old key beside it first"
		elif [ $((since + longest)) -gt "$now" ]; then
			echo "resolvers may cache records of $zone without the new key's signature until $(moment $((since + longest)))"
		fi
	done <"$work/parent"
}

permit() {
	unpack_keys
	# A rollback must not get stuck, and a zone without a file is no longer served here.
	if [ "${WINDLASS_ROLLBACK:-}" = 1 ] || [ ! -e "$source" ]; then return; fi
	if [ -z "$(find "$state/forced" -mmin -1440 2>/dev/null)" ]; then permit_keys; fi
	if [ -z "$line" ] && [ -e "$copy" ]; then
		flat "$source" >"$work/flat"
		ahead "$(serial_of "$work/flat")" "$(serial_of "$copy")" ||
			fail "signing has raised the serial of $zone above that of its file, which the secondaries would ignore: write \`keys: []\` instead"
	fi
}

permit_keys() {
	if [ -s "$state/signing" ]; then
		# Only losing a key can do harm.
		cut -d ' ' -f 3 "$work/own" >"$work/digests"
		cut -d ' ' -f 1 "$state/signing" | grep -qvxFf "$work/digests" || return 0
		observe_parent || fail "no resolver answers for the DS records of $zone: check /etc/resolv.conf, or the variable \`resolvers\` of dnssec" $later
	else
		# bind-primary has refused a zone that is new here if its DS records are unknown.
		{ [ -n "$keys" ] && observe_parent; } || return 0
	fi
	reason=$(obstacle | sed -n 1p)
	[ -z "$reason" ] || fail "$reason" $later
}

# ---- What is served

served() { dig +norec +short +time=2 +tries=1 @127.0.0.1 -q "$zone." -t SOA | awk '{ print $3 }'; }

refresh() {
	sign
	[ -n "$line" ] || return 0
	tries=0
	until [ "$(served)" = "$(serial_of "$copy")" ]; do
		[ "$tries" != 0 ] || rndc reload "$zone" >/dev/null || true
		[ $((tries += 1)) -le 50 ] || fail "named does not load the new signatures of $zone"
		sleep 0.2
	done
	# Without a line to the outside there is nothing to record.
	observe_parent || return 0
	[ -z "$current" ] || [ -n "$(keys_in "${current% *}")" ] || fail "no DS record in the parent of $zone matches its keys, so validating resolvers refuse the zone"
}

validate() {
	unpack_keys
	end=$(dig +norec +dnssec +noall +answer +time=2 +tries=1 "@$server" -q "$zone." -t SOA | awk '$4 == "RRSIG" { print $9 }' | sort | sed -n 1p)
	[ -n "$end" ] || fail "$server does not serve $zone with signatures"
	[ "$end" -gt "$(date -u -d "@$((now + 7 * day))" +%Y%m%d%H%M%S)" ] || fail "the signatures of $zone at $server expire within a week"
	while read -r key tag digest _; do
		echo "trust-anchors { \"$zone.\" static-ds $tag 13 2 \"$digest\"; };" >"$work/anchor"
		# A record, and the proof that there is none.
		for type in SOA NULL; do
			delv -a "$work/anchor" "+root=$zone." "@$server" -q "$zone." -t $type >"$work/log" 2>&1 </dev/null || true
			grep -q 'fully validated' "$work/log" || fail "$zone at $server does not validate with the key $key: $(sed -n 1p "$work/log")"
		done
	done <"$work/own"
}

show() {
	unpack_keys
	if observe_parent; then answered=yes; else answered=; fi
	while read -r key tag digest long public; do
		case $answered:$current in
		:*) parent='no resolver answers for the parent' ;;
		*",$digest,"* | *",$long,"*) parent='the parent has this DS record' ;;
		*) parent='the parent does not have this DS record' ;;
		esac
		printf '; %s, key %s: %s\n%s. IN DS %s 13 2 %s\n%s. IN DNSKEY 257 3 13 %s\n' "$zone" "$key" "$parent" "$zone" "$tag" "$digest" "$zone" "$public"
	done <"$work/own"
	[ -n "$keys" ] || echo "; $zone is not signed"
	[ -n "$answered" ] || return 0
	while read -r _ _ until; do
		[ "$until" = - ] || echo "; resolvers may cache former DS records of $zone until $(moment "$until")"
	done <"$work/parent"
}

case $verb in
trial)
	awk '/^! / { print FILENAME ":" NR ": " substr($0, 3); bad = 1 } END { exit bad }' $list
	# Each of these prints "not found" where it is missing, which a check on the worker reports as such.
	{ dnssec-signzone -V && openssl version; } >"$work/log" 2>&1 || { cat "$work/log" && exit 127; }
	each trial "$(listed)"
	;;
validate)
	server=$1
	shift
	each validate "$*"
	;;
force)
	choose "$1"
	[ -d "$state" ] || { echo "$zone is not signed here" && exit $later; }
	touch "$state/forced"
	echo "the next change of the keys of $zone will not wait"
	;;
permit | sign | refresh | show)
	exec 9>/run/windlass-dnssec.lock
	flock 9
	zones=$(known | sort -u)
	[ -n "$zones" ] || echo "; no zone has \`vars.dnssec.keys\`"
	each "$verb" "$zones"
	;;
*) fail "unknown verb $verb" ;;
esac
