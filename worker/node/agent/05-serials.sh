
# ---- SOA serials: they change with the zone's text only, and only ever grow (RFC 1982) --------------------

recorded() { # recorded PATH: sets serial and canonical of a zone file
	serial=0 canonical=-
	[ -f "$root/serials$1" ] && IFS=$tab read -r serial canonical _ <"$root/serials$1"
}

# Zones that people keep have serials of any length, in places of their own, beside other numbers that look like one.
# Says line, bytes before it, and number; nothing where the first SOA record has no number that is a serial.
soa_reader='
function word(text, before) {
	if (owner) { owner = 0; return }
	if (field == 0) {
		if (toupper(text) ~ /^(IN|CH|HS|[0-9][0-9SMHDW]*)$/) return
		field = toupper(text) == "SOA" ? 1 : -1
	} else if (field > 0 && ++field == 4) {
		if (text ~ /^[0-9]+$/ && length(text) <= 10) {
			sub(/^0+/, "", text)
			print NR, before, text == "" ? 0 : text
		}
		exit
	}
}
{
	if (depth == 0) {
		if ($0 ~ /^\$/) next
		field = 0
		owner = $0 ~ /^[^ \t\r;()]/
	}
	for (i = 1; i <= length($0); i++) {
		c = substr($0, i, 1)
		if (c == ";") break
		if (c == "(") depth++
		else if (c == ")") { if (depth > 0) depth-- }
		else if (c !~ /[ \t\r]/) {
			begin = i
			quoted = 0
			for (; i <= length($0); i++) {
				c = substr($0, i, 1)
				if (c == "\\") i++
				else if (c == "\"") quoted = !quoted
				else if (!quoted && c ~ /[ \t\r;()]/) break
			}
			if (quoted) exit
			word(substr($0, begin, i - begin), begin - 1)
			i--
		}
	}
}'

soa() { # soa FILE: sets number, its SOA's serial, and line and before, its place; all 0 where there is none
	[ -f "$1" ] && awk "$soa_reader" "$1" >"$scratch/soa" 2>/dev/null && read -r line before number <"$scratch/soa" &&
		[ "$number" -le 4294967295 ] || line=0 before=0 number=0
}

replace_serial() { # replace_serial FILE: its SOA's serial becomes $serial; whether it can be read there afterwards
	soa "$1"
	[ "$line" -gt 0 ] && sed -i "${line}s/^\(.\{$before\}\)[0-9]*/\1$serial/" "$1" && soa "$1" && [ "$number" = "$serial" ]
}

ahead() { # ahead OTHER: whether this serial comes after $serial
	gap=$((($1 - serial) & 4294967295))
	[ "$1" -gt 0 ] && { [ "$serial" = 0 ] || { [ "$gap" -gt 0 ] && [ "$gap" -lt 2147483648 ]; }; }
}

raise_serial() { # raise_serial OTHER…: sets $serial above itself, these and today's
	for other in "$@" "$(date -u +%Y%m%d)00"; do
		! ahead "$other" || serial=$other
	done
	serial=$(((serial + 1) & 4294967295))
	[ "$serial" != 0 ] || serial=1
}

record() { # record DIR PATH TEXT-DIGEST: notes $serial and the digest of the file it was put into
	sum=$(sha256sum <"$at/bound$2")
	mkdir -p "$1${2%/*}" && put "$1$2" "$serial$tab$3$tab${sum%% *}"
}

bind_new() { # zone files of the target with their serials, in $at/bound; noted in $at/serials
	discard "$at/bound" "$at/serials"
	[ -s "$scratch/zones" ] || return 0
	mkdir -p "$at/bound" "$at/serials"
	(cd "$root/releases/$target/files" && each "$scratch/zone-files" cp -p --parents -t "$at/bound") || return 1
	while read -r path; do
		sha=$(grep "$tab$path\$" "$root/releases/$target/manifest" | cut -f 1)
		recorded "$path"
		soa "$path"
		# What the zone's other servers hold: this machine may be new.
		held=$(awk -F "$tab" -v path="$path" '$1 == "serial" && $2 == path { print $3 }' "$at/turn")
		[ "$canonical" = "$sha" ] && ! ahead "$number" && ! ahead "${held:-0}" || raise_serial "$number" "${held:-0}"
		sed -i "s/@WINDLASS_SERIAL@/$serial/g" "$at/bound$path" && record "$at/serials" "$path" "$sha" || return 1
	done <"$scratch/zones"
}

bind_old() { # the zones' old texts with a higher serial: with the old one, secondaries would keep the bad data
	rm -rf "$at/bound"
	mkdir -p "$at/bound"
	true >"$scratch/old"
	while read -r path; do
		sha=$(grep "$tab$path\$" "$root/releases/$base/manifest" 2>/dev/null | cut -f 1)
		mkdir -p "$at/bound${path%/*}"
		if [ -n "$sha" ]; then
			cp -p "$root/releases/$base/files$path" "$at/bound$path" || return 1
		elif tar -C "$at/bound" -xpf "$at/keep.tar" "./${path#/}" 2>/dev/null && [ ! -L "$at/bound$path" ]; then
			sha=adopted
		else
			continue
		fi
		recorded "$path"
		soa "$at/bound$path"
		[ "$canonical" = "$sha" ] && ! ahead "$number" || raise_serial "$number"
		if [ "$sha" != adopted ]; then
			sed -i "s/@WINDLASS_SERIAL@/$serial/g" "$at/bound$path" || return 1
		elif ! replace_serial "$at/bound$path"; then
			# As it was, from the copy: better an old serial than another number changed.
			say "no serial can be read in $path: put back as it was"
			continue
		fi
		record "$root/serials" "$path" "$sha" || return 1
		printf '.%s\n' "$path" >>"$scratch/old"
	done <"$scratch/zones"
}
