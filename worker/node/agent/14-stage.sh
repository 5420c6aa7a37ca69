
# ---- Taking a release in --------------------------------------------------------------------------------

verb_stage() { # verb_stage TOKEN
	case $1 in '' | .* | *[!A-Za-z0-9._-]*) end refused "not a token: $1" ;; esac
	guard
	token=$1 at=$root/attempts/$1 in=$root/incoming
	refuse_beside_another "$1"
	get "$at/phase"
	case $got in '' | staged) ;; *) end ok "already $got" ;; esac
	discard "$in"
	mkdir -p "$in" "$root/releases" "$root/attempts"
	try "cannot unpack the release" tar -C "$in" -xzf - --no-same-owner --no-same-permissions
	verify
	read_turn "$in/turn"
	list_secrets || unwritable
	trim_progress
	install_packages "$in/turn"
	fetch_files
	dress
	install_recover
	printf '%s\n' "$fence" >"$in/fence" && printf 'staged\n' >"$in/phase" || unwritable
	try "cannot write to disk" sync -f "$in"
	shelve
	put "$root/attempt" "$token" || unwritable
	say "staged $target over $base"
	tidy
	trim_journal
	printf 'phase\tstaged\n'
	end ok
}

verify() { # nothing counts before every file is what the manifest says, and nothing else is there
	[ -f "$in/manifest" ] && [ -f "$in/turn" ] && [ -f "$in/release.json" ] && [ -d "$in/files" ] ||
		end failed "the upload was interrupted: parts of the release are missing"
	# Both print an "f" for each file.
	uploaded=$(find "$in" ! -type f ! -type d -printf x -o -type f -path "$in/files/*" -printf f)
	listed=$(awk -F "$tab" -v sums="$scratch/sums" '{ printf "f"; print $1 "  ." $6 >sums }' "$in/manifest") ||
		end failed "cannot read the manifest"
	[ "$uploaded" = "$listed" ] || end failed "the upload does not match its manifest"
	[ -s "$in/manifest" ] || return 0
	(cd "$in/files" && sha256sum --quiet --strict -c "$scratch/sums") >"$scratch/err" 2>&1 ||
		end failed "a file arrived damaged: $(last_words)"
}

dress() { # owners and modes, one call for each combination
	try "cannot read the manifest" awk -F "$tab" -v OFS="$tab" -v files="$in/files" -v to="$scratch/look-" '
		!(($2, $3) in list) { list[$2, $3] = to NR; print $2, $3, to NR }
		{ print files $6 >(list[$2, $3]) }
	' "$in/manifest" >"$scratch/looks"
	while IFS=$tab read -r mode owner list; do
		try "owner $owner" each "$list" chown "$owner"
		try "mode $mode" each "$list" chmod "$mode"
	done <"$scratch/looks"
}

shelve() { # moves what has arrived to where it counts
	pointed current
	if [ "$got" != "$target" ]; then
		discard "$root/releases/$target.old"
		mkdir "$in/release"
		mv "$in/manifest" "$in/release.json" "$in/files" "$in/secrets" "$in/release/"
		[ ! -f "$root/releases/$target/fence" ] || save "$in/release/fence" <"$root/releases/$target/fence"
		[ ! -d "$root/releases/$target" ] || mv "$root/releases/$target" "$root/releases/$target.old"
		try "cannot store the release" mv "$in/release" "$root/releases/$target"
		discard "$root/releases/$target.old"
	else
		# What it says of itself may be new (the node's name), and counts from the confirmation on.
		rm -rf "$in/manifest" "$in/files"
		try "cannot store the release" mv -f "$in/secrets" "$root/releases/$target/"
	fi
	discard "$at"
	try "cannot store the attempt" mv "$in" "$at"
}

install_recover() { # at boot: go back if the machine went down before the release was confirmed
	[ "$root/agent" -ef "$self" ] || { ln -sfn "$self" "$root/agent.new" && mv -fT "$root/agent.new" "$root/agent"; }
	# Every start of a service starts what sysinit.target wants and lacks, also in a turn: hence the condition.
	install_unit windlass-recover-files.service sysinit.target "# Written by Windlass. No service may start with files that were not confirmed.
[Unit]
Description=Put back the files of the last confirmed Windlass release
DefaultDependencies=no
ConditionPathExists=!$in_use
ConditionPathExists=$root/agent
After=local-fs.target
Wants=network-pre.target
Before=sysinit.target network-pre.target windlass-firewall.service shutdown.target
Conflicts=shutdown.target
[Service]
Type=oneshot
RemainAfterExit=yes
TimeoutStartSec=5min
Environment=WINDLASS_ROOT=$root
ExecStart=/bin/sh $root/agent boot-files"
	install_unit windlass-recover.service multi-user.target "# Written by Windlass. No service waits for it, so that it may restart any.
[Unit]
Description=Go back to the last confirmed Windlass release
RequiresMountsFor=$root
[Service]
Type=simple
Environment=WINDLASS_ROOT=$root
ExecStart=/bin/sh $root/agent boot-steps
KillMode=process"
	[ -s "$scratch/enable" ] || return 0
	xargs systemctl enable -q <"$scratch/enable" 2>"$scratch/err" && sync -f "$unit_dir" 2>>"$scratch/err" ||
		end failed "cannot enable windlass-recover.service: $(last_words)"
}

install_unit() { # install_unit NAME WANTED-BY TEXT: unless it is there and enabled; adds it to $scratch/enable
	text="$3
[Install]
WantedBy=$2"
	[ ! -L "$unit_dir/$2.wants/$1" ] || [ "$(cat "$unit_dir/$1" 2>/dev/null)" != "$text" ] || return 0
	(umask 022 && put "$unit_dir/$1" "$text") 2>"$scratch/err" || end failed "cannot install $1: $(last_words)"
	printf '%s\n' "$1" >>"$scratch/enable"
}

tidy() { # tidy [PATH…]: removes these, and the releases and turns that nothing refers to
	get "$root/confirmed"
	last=$got
	kept=" $token $last "
	pointed current
	releases=" $got $base $target "
	pointed previous
	releases="$releases$got "
	for path in "$root"/attempts/* "$root"/releases/*; do
		case "$kept$releases" in *" ${path##*/} "*) ;; *) set -- "$@" "$path" ;; esac
	done
	discard "$@"
	[ ! -d "$root/fetched" ] || find "$root/fetched" -type f -links 1 -delete
	# Another version may have staged, and is then the one that a boot calls.
	for path in "$root"/agent-*; do [ "$path" = "$self" ] || [ "$path" -ef "$root/agent" ] || rm -f "$path"; done
}

trim_journal() {
	[ "$(wc -l <"$root/journal")" -lt 20000 ] || { tail -n 10000 "$root/journal" >"$root/journal.new" && mv -f "$root/journal.new" "$root/journal"; }
}
