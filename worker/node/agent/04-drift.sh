
# ---- Looking at files: one stat and one sha256sum for all of them ---------------------------------------

look() { # look LIST: what is there, unsorted, as files in $scratch
	each "$1" stat -c "%n$tab%F$tab%04a$tab%U:%G$tab%s$tab%d-%i-%.9Z" >"$scratch/stat" 2>/dev/null
	true >"$scratch/large"
	small=$(awk -F "$tab" -v large="$scratch/large" '
		$2 ~ /^regular/ { if ($5 > 8388608) print $6, $1 >large; else print $1 }
	' "$scratch/stat")
	with_paths "$small" sha256sum >"$scratch/sums" 2>/dev/null
	[ ! -s "$scratch/large" ] || large_sums <"$scratch/large" >>"$scratch/sums"
}

# Every health check would spend a second on a downloaded program. A write changes the ctime, which cannot be set back.
large_sums() (
	while read -r version path; do
		known=/run/windlass-sum-$version
		if ! read -r sum _ 2>/dev/null <"$known"; then
			sum=$(sha256sum 2>/dev/null <"$path") || continue
			rm -f "${known%-*}"-*
			(umask 077 && echo "$sum" >"$known")
		fi
		printf '%s  %s\n' "${sum%% *}" "$path"
	done
)

wanted() { # wanted MANIFEST [LIST]: lines "path sha256 mode owner flags", serials as they were bound; their paths in LIST
	[ -f "$1" ] || return 0
	# Only records are opened: some awks end at a directory.
	{ ! exists "$root"/serials/* "$root"/serials/.[!.]* || find "$root/serials" -xtype f -printf '/%P\n'; } |
		root=$root awk -F "$tab" -v OFS="$tab" -v paths="${2:-/dev/null}" '
			!listed { noted[$0]; next }
			$4 ~ /serial/ && $6 in noted {
				record = ENVIRON["root"] "/serials" $6
				if ((getline line <record) > 0) {
					split(line, field)
					$1 = field[3]
				}
				close(record)
			}
			{ print $6, $1, $2, $3, $4; print $6 >paths }
		' - listed=1 "$1"
}

expected() { # expected MANIFEST: the same, sorted
	wanted "$1" >"$scratch/bound" && sort "$scratch/bound"
}

drift() { # drift DIGEST: lines "drift path kind" for files that are not as this release says
	wanted "$root/releases/$1/manifest" "$scratch/paths" >"$scratch/want" || end failed "cannot read the manifest of release $1"
	look "$scratch/paths"
	# Two digests that are digits and one "e" would be compared as numbers, if they were not made strings.
	awk -F "$tab" -v OFS="$tab" '
		FILENAME == ARGV[1] { kind[$1] = $2; looks[$1] = $3 " " $4; next }
		FILENAME == ARGV[2] { sum[substr($0, 67)] = substr($0, 1, 64); next }
		!($1 in kind) { print "drift", $1, "missing"; next }
		kind[$1] !~ /^regular/ || (sum[$1] "") != ($2 "") { print "drift", $1, "modified"; next }
		looks[$1] != ($3 " " $4) { print "drift", $1, "attributes" }
	' "$scratch/stat" "$scratch/sums" "$scratch/want" || end failed "cannot compare release $1 with this node"
}

lists() { # the paths that this turn changes, as files in $scratch
	for list in change remove dirs zones zone-files plain adopt; do true >"$scratch/$list"; done
	wanted "$root/releases/$target/manifest" >"$scratch/want.target"
	set -- $?
	sort -t "$tab" -k 2 "$at/turn" | awk -F "$tab" -v to="$scratch/" '
		function add(list, text) { if (!added[list, text]++) print text >(to list) }
		FILENAME == ARGV[1] { if ($5 ~ /serial/) zone[$1]; next }
		$1 == "adopt" { printf "%s ", $2 >(to "adopt") }
		$1 == "remove" { add("change", $2); add("remove", $2) }
		$1 == "install" {
			add("change", $2)
			add(($2 in zone) ? "zone-files" : "plain", "." $2)
			if ($2 in zone) add("zones", $2)
			sub("/[^/]*$", "", $2)
			add("dirs", $2)
		}
	' "$scratch/want.target" - && [ "$1" = 0 ]
}

refuse_foreign() { # nothing that was changed by hand or is not ours is overwritten, unless adopted
	wanted "$root/releases/$base/manifest" >"$scratch/want.base" ||
		end failed "cannot read the manifest of release $base"
	get "$scratch/adopt"
	adopt=" $got "
	find_foreign
	[ -s "$scratch/refused" ] || return 0
	cat "$scratch/refused"
	end refused "files on the node differ from the last release, or are unmanaged: $(cut -f 2 "$scratch/refused" | head -n 5 | tr '\n' ' ')"
}

find_foreign() { # compares $scratch/change with what want.base and want.target say of it: refused and adopted, in $scratch
	look "$scratch/change"
	true >"$scratch/foreign"
	true >"$scratch/adopted"
	true >"$scratch/refused"
	awk -F "$tab" -v OFS="$tab" '
		function of(list, none) { return ((list, $1) in fact) ? fact[list, $1] : none }
		FILENAME == ARGV[1] { fact["base", $1] = $2 OFS $3 OFS $4; next }
		FILENAME == ARGV[2] { fact["target", $1] = $2; next }
		FILENAME == ARGV[3] { fact["stat", $1] = $2 OFS $3 OFS $4; next }
		FILENAME == ARGV[4] { fact["sum", substr($0, 67)] = substr($0, 1, 64); next }
		{ print $1, of("base", "-\t-\t-"), of("target", "-"), of("stat", "-\t-\t-"), of("sum", "-") }
	' "$scratch/want.base" "$scratch/want.target" "$scratch/stat" "$scratch/sums" "$scratch/change" >"$scratch/facts" ||
		end failed "cannot compare the files with this node"
	while IFS=$tab read -r path sha mode owner sha_new kind mode_now owner_now sha_now; do
		case $kind in
		-) [ "$sha" = - ] || [ "$sha_new" = - ] || suspect missing ;;
		regular*)
			[ "$sha $mode $owner" = "$sha_now $mode_now $owner_now" ] || [ "$sha_new" = "$sha_now" ] ||
				suspect "$([ "$sha" = - ] && echo 'not ours' || echo 'changed by hand')"
			;;
		symbolic*) suspect 'a symbolic link' ;;
		*) printf 'drift\t%s\t%s is in its place\n' "$path" "$kind" >>"$scratch/refused" ;;
		esac
	done <"$scratch/facts"
	excuse_conffiles
}

suspect() { # the file named by $path is not as expected: adopted, perhaps a package's, or refused
	case $adopt in
	*" $path "*) [ "$1" = missing ] || printf '%s\n' "$path" >>"$scratch/adopted" ;;
	*) if [ "$1" = 'not ours' ]; then
		printf '%s\n' "$path" >>"$scratch/foreign"
	else
		printf 'drift\t%s\t%s\n' "$path" "$1" >>"$scratch/refused"
	fi ;;
	esac
}

excuse_conffiles() { # a package's own configuration that nobody has edited may be replaced
	[ -s "$scratch/foreign" ] || return 0
	{
			dpkg-query -W -f '${Conffiles}\n' | sed -n 's/^ \(\/[^ ]*\) \([0-9a-f]\{32\}\).*/\2  \1/p'
		cat /var/lib/ucf/hashfile
	} 2>/dev/null | sort -u >"$scratch/conffiles"
	xargs md5sum <"$scratch/foreign" 2>/dev/null | sort | comm -12 - "$scratch/conffiles" | cut -c 35- | sort >"$scratch/pristine"
	sort -u "$scratch/foreign" | comm -23 - "$scratch/pristine" |
		sed "s/.*/drift$tab&${tab}not ours/" >>"$scratch/refused"
}
