
# ---- Secrets stay on this node -----------------------------------------------------------------------------

# The worker names the secrets that it knows. These are for the others: encoded by a filter, private keys, and those of
# a release that came without a list. Keys change between digits, small and capital letters more often than names do.
key_finder='
function changes(run) { return gsub(/[a-z][A-Z]/, "&", run) + gsub(/[A-Za-z][0-9]/, "&", run) + gsub(/[0-9][A-Za-z]/, "&", run) }
function consider(word,    runs, count, i, is_key) {
	if (length(word) < 12) return
	is_key = word ~ /=$/ && length(word) % 4 == 0 && changes(word) >= 2
	count = split(word, runs, /[^A-Za-z0-9]+/)
	for (i = 1; i <= count; i++) {
		if (length(runs[i]) < 8 || changes(runs[i]) < (runs[i] ~ /^([A-Z][a-z][a-z]+)+$/ ? 6 : 3)) continue
		is_key = 1
		if (length(runs[i]) >= 12) print runs[i]
	}
	if (is_key) print word
}
FNR == 1 { block = "" }
/^-----BEGIN [A-Z0-9 ]*-----\r?$/ { block = /CERTIFICATE|PUBLIC/ ? "public" : "private"; next }
/^-----END / { block = ""; next }
block == "public" { next }
block == "private" { if (length($1) >= 8) print $1; next }
{
	for (rest = $0; match(rest, /:\/\/[^:\/@ ]*:[^\/@ ]+@/); rest = substr(rest, RSTART + RLENGTH)) {
		value = substr(rest, RSTART + 3, RLENGTH - 4)
		print substr(value, index(value, ":") + 1)
	}
	if (match(tolower($0), /(password|passwd|secret|token)["\047]? *[=:] *["\047]?/)) {
		value = substr($0, RSTART + RLENGTH)
		sub(/["\047 \t\r,;&].*/, "", value)
		if (length(value) >= 8 && value !~ /^[\/$]/) print value
	}
	for (rest = $0; match(rest, /[A-Za-z0-9+\/_%-]+=*/); ) {
		value = substr(rest, RSTART, RLENGTH)
		rest = substr(rest, RSTART + RLENGTH)
		consider(value)
	}
}'

key_like_words() { # key_like_words RELEASE-DIR: of its secret files
	sed -n "s,.*${tab}secret\(\,serial\)\{0\,1\}${tab}[^$tab]*$tab/,./,p" "$1/manifest" |
		(cd "$1/files" && xargs -r -d '\n' awk "$key_finder")
}

list_secrets() { # of what has arrived; the same release may have been here before, with a list
	[ ! -f "$in/secrets" ] || grep -q "${tab}secret" "$in/manifest" || return 0
	{
		cat "$in/secrets" "$root/releases/$target/secrets" 2>/dev/null
		key_like_words "$in"
	} | sort -u >"$in/secrets.new" && mv -f "$in/secrets.new" "$in/secrets"
}

known_secrets() { # of every release here: going back prints those of the old one
	set --
	for release in "$root"/releases/* "$root/incoming"; do
		if [ -f "$release/secrets" ]; then
			[ ! -s "$release/secrets" ] || set -- "$@" "$release/secrets"
		elif [ -f "$release/manifest" ]; then
			key_like_words "$release"
		fi
	done 2>/dev/null
	# Unlike cat, grep ends the half line that a stage may have left when it broke off.
	[ $# = 0 ] || grep -ahs '' "$@"
	[ -z "$invitation" ] || { awk "$key_finder" "$invitation" && cat "$invitation"; }
}

# Reads secrets, a line with a tab, and the text. It looks each place of the text up by its first four bytes, so that the
# keys of a thousand certificates cost little more than reading them; `grep -F` takes longer to prepare for as many.
scrubber='
!in_text {
	if ($0 == "\t") in_text = 1
	else if (length($0) >= 4) {
		secret[$0]
		start = substr($0, 1, 4)
		if (!((start, length($0)) in sized)) sizes[start] = sizes[start] " " length($0)
		sized[start, length($0)]
		any = 1
	}
	next
}
{
	if (lines++) printf "\n"
	last = length($0) < left ? length($0) : left
	shown = 1
	for (i = 1; any && i <= last; i++) {
		if (!(substr($0, i, 4) in sizes)) continue
		for (n = split(sizes[substr($0, i, 4)], size, " "); n > 0; n--) {
			found = substr($0, i, size[n])
			if (!(found in secret) || i + length(found) <= shown) continue
			if (i >= shown) printf "%s<secret>", substr($0, shown, i - shown)
			shown = i + length(found)
		}
	}
	if (shown <= last) printf "%s", substr($0, shown, last - shown + 1)
	left -= length($0) + 1
	if (left < 0) exit
}'

scrub() ( # scrub [BYTES]: so many bytes of stdin without secrets; one that begins within them is replaced as a whole
	bytes=${1:-262144}
	# No secret is longer than 64 KiB. The dot keeps newlines at the end. The shell drops NUL bytes.
	{ text=$(head -c "$((bytes + 65536))"; echo .); } 2>/dev/null
	[ "$text" != . ] || exit 0
	{
		known_secrets
		printf '\n\t\n%s\n' "${text%.}"
	} 2>/dev/null | awk -v left="$bytes" "$scrubber" ||
		printf '(not shown: awk failed, so secrets cannot be left out)'
)

scrub_end() { # scrub_end BYTES: the end of stdin. A line that was cut is left out: half a secret would not be found
	{ echo && cat; } | tail -c 262144 | sed 1d | scrub | tail -c "$1"
}
