
# ---- Putting files in place ------------------------------------------------------------------------------

# Everywhere with the time of now: BIND loads a zone again only when its file is younger than what it has.
bring() { # bring DIR LIST: lays files of DIR beside their final places, with owner and mode
	[ -s "$2" ] || return 0
	discard "$scratch/broken"
	{ tar -C "$1" -cf - --no-recursion -T "$2" || true >"$scratch/broken"; } |
		(umask 022 && tar -C / -xmpf - --numeric-owner --transform "$beside") && [ ! -e "$scratch/broken" ]
}

swap() { # renames what was brought over what is there: each file is the old or the new one, never half
	emptied=''
	while read -r dir; do
		new=$dir/.windlass-new
		[ -d "$new" ] || continue
		move_up "$new"/* && move_up "$new"/.[!.]* && move_up "$new"/..?* || return 1
		emptied="$emptied $new"
	done <"$scratch/dirs"
	# Not rmdir: through a link, one directory may be listed twice.
	with_paths "$emptied" rm -df
}

# Programs share this lock while they load their modules (windlass_lib/loading.py), so none gets old and new ones.
replace_files() { # replace_files LIST: swaps, and removes the files of LIST. A program that hangs only delays it
	flock -w 10 7
	swap && each "$1" rm -f
} 7<"$root"

move_up() { ! exists "$1" || with_paths "$*" mv -f -t "$dir/"; }

drop_brought() { # what an activation left that never began to change anything
	while read -r dir; do discard "$dir/.windlass-new"; done <"$scratch/dirs"
	[ ! -s "$at/new-dirs" ] || sort -ru "$at/new-dirs" | xargs -r rmdir 2>/dev/null
	return 0
}

to_disk() { # one sync of each file system, not one of each file
	while read -r dir; do [ ! -d "$dir/" ] || printf '%s/\n' "$dir"; done <"$scratch/dirs" >"$scratch/synced" &&
		each "$scratch/synced" sync -f "$root"
}

drop_empty_dirs() { # those that this agent made
	[ ! -s "$root/dirs" ] || sort -ru "$root/dirs" | xargs -r rmdir 2>/dev/null
	return 0
}

keep() { # copies of every file about to change, before anything does; sets $copies to their number
	copies=0
	while read -r path; do
		if exists "$path"; then copies=$((copies + 1)) && printf '.%s\n' "$path"; else printf '%s\n' "$path" >&3; fi
	done <"$scratch/change" >"$scratch/present" 3>"$at/absent"
	# shellcheck disable=SC2086 # a list of options
	tar -C / -cf "$at/keep.tar" $whole --hard-dereference --no-recursion -T "$scratch/present" || return 1
	while read -r dir; do
		while [ -n "$dir" ] && [ ! -e "$dir" ]; do
			printf '%s\n' "$dir"
			dir=${dir%/*}
		done
	done <"$scratch/dirs" >"$at/new-dirs"
	[ -s "$scratch/adopted" ] || return 0
	mkdir -p "$root/adopted" && cd / && sed 's,^,.,' "$scratch/adopted" | xargs cp -a --parents -t "$root/adopted"
}
