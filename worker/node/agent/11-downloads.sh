
# ---- Files with a URL: the release says where, and the manifest gets the digest of what came --------------

fetch_files() {
	awk -F "$tab" '$4 ~ /fetch/ { print $1, $6 }' "$in/manifest" >"$scratch/fetch"
	while read -r digest path; do
		[ -f "$root/fetched/$digest" ] || fetch "$in/files$path" "$root/fetched/$digest"
		try "cannot keep $path" ln -f "$root/fetched/$digest" "$in/files$path"
		sum=$(sha256sum <"$in/files$path") && path=$path awk -F "$tab" -v OFS="$tab" -v sum="${sum%% *}" \
			'$6 == ENVIRON["path"] { $1 = sum } { print }' "$in/manifest" >"$scratch/manifest" &&
			cat "$scratch/manifest" >"$in/manifest" || unwritable
	done <"$scratch/fetch"
}

fetch() { # fetch WHERE-FROM FILE
	url=$(sed -n 's/^url //p' "$1") want=$(sed -n 's/^sha256 //p' "$1") inside=$(sed -n 's/^inside //p' "$1")
	download=$root/fetched/download
	mkdir -p "$root/fetched" || unwritable
	try "cannot fetch $url" curl -q -fsSgL --proto =http,https --connect-timeout 20 --max-time 1200 --max-filesize 2G \
		-o "$download" -- "$url" </dev/null 9>&-
	sum=$(sha256sum <"$download")
	[ "${sum%% *}" = "$want" ] || {
		rm -f "$download"
		end failed "$url has the sha256 ${sum%% *}, and the component expects $want"
	}
	if [ -n "$inside" ]; then
		unpacked >"$download.inside" 2>"$scratch/err" && [ -s "$download.inside" ] ||
			end failed "cannot extract $inside from $url: $(last_words)"
		mv -f "$download.inside" "$download"
	fi
	sync "$download" && mv -f "$download" "$2" || unwritable
}

unpacked() {
	case $(head -c 2 "$download" | tr -cd 'PK!<') in
	PK) unzip -p "$download" "$inside" ;;
	'!<') dpkg-deb --fsys-tarfile "$download" | tar -xOf - "./${inside#./}" ;;
	*) tar -xOf "$download" "$inside" || tar -xOf "$download" "./$inside" ;;
	esac </dev/null
}
