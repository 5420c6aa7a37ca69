
# ---- Units: what ran, and what is enabled, is noted before anything changes ------------------------------

links() { # every link that enables, masks or names a unit: "path target", sorted
	find /etc/systemd/system /run/systemd/system /etc/rc?.d -type l -printf '%p\t%l\n' 2>/dev/null | sort
}

changed_links() { # changed_links BEFORE: paths of the links that are not as they were then
	differing=$(links | comm -3 "$1" -)
	[ -z "$differing" ] || printf '%s\n' "$differing" | sed "s/^$tab//; s/$tab.*//" | sort -u
}

note_relinked() { # an empty list cannot be left half written
	relinked=$(changed_links "$at/links")
	if [ -n "$relinked" ]; then put "$at/relinked" "$relinked"; else true >"$at/relinked" && sync "$at/relinked"; fi
}

put_link() { # put_link PATH TARGET: never over a file
	[ -e "$1" ] && [ ! -L "$1" ] || (umask 022 && mkdir -p "${1%/*}" && ln -sfn "$2" "$1")
}

states() { # states LIST: its lines, which begin with a unit, each followed by "load active enabled invocation job"
	[ -s "$1" ] || return 0
	unit_list=$1
	set --
	while IFS=$tab read -r listed _; do set -- "$@" "$listed"; done <"$unit_list"
	systemctl show -p Id -p LoadState -p ActiveState -p UnitFileState -p InvocationID -p Job -- "$@" 2>/dev/null |
		awk -F = -v OFS="$tab" -v list="$unit_list" '
			function of(key) { return value[key] == "" ? "-" : value[key] }
			function tell() {
				if (("Id" in value) && (getline line <list) > 0)
					print line, of("LoadState"), of("ActiveState"), of("UnitFileState"), of("InvocationID"), of("Job")
				split("", value)
			}
			$0 == "" { tell(); next }
			{ value[$1] = $2 }
			END { tell(); while ((getline line <list) > 0) print line, "" }
		'
}

note_units() { # before a step runs. Taking the node out of service may stop units, so that note stands
	[ ! -e "$at/drained" ] || [ ! -e "$at/units" ] || return 0
	discard "$at/units" "$at/relinked" "$at/links.back"
	links >"$at/links" && sed -n "s/^unit$tab//p" "$at/turn" >"$scratch/named" || return 1
	states "$scratch/named" >"$at/units.new" && mv -f "$at/units.new" "$at/units"
}

# Sets $spared to the backward steps that are left out: those that would remove a component whose units were all in use
# before it came, and those for units that someone had turned off.
spare() {
	[ ! -f "$at/units" ] || spared=$(awk -F "$tab" '
		FILENAME == ARGV[1] {
			runs = $5 ~ /^(active|activating|reloading|refreshing)$/
			if (runs || $6 ~ /^(enabled|linked|masked|alias)/) used[$1]
			if (!runs && $6 ~ /^(disabled|masked)/) off[$1]
			next
		}
		$1 == "undo" {
			number = split($4, unit, " ")
			for (i = 1; i <= number; i++) if ($3 == "joins" ? !(unit[i] in used) : !(unit[i] in off)) next
			if (number > 0) printf "%s ", $2
		}
	' "$at/units" "$at/turn")
}

restore_links() {
	{ cat "$at/relinked" && changed_links "$at/links.back"; } | sort -u >"$scratch/relink"
	[ -s "$scratch/relink" ] || grep -q /systemd/ "$scratch/change" || return 0
	join -t "$tab" -a 1 "$scratch/relink" "$at/links" >"$scratch/links"
	while IFS=$tab read -r path to; do
		if [ -n "$to" ]; then
			put_link "$path" "$to" || return 1
		elif [ -L "$path" ]; then
			rm -f "$path"
			case $path in *.wants/* | *.requires/*) rmdir "${path%/*}" 2>/dev/null ;; esac
		fi
	done <"$scratch/links"
	systemctl daemon-reload
}

stop_orphans() { # what runs from unit files that came with the release, instances of templates too
	# With a pattern, only units that are there are asked for.
	sed -n 's,.*/systemd/system/\([^/]*\)\.\([a-z]\)\([a-z]*\)$,\1.[\2]\3,p' "$at/absent" | sed 's/@\./@*./' >"$scratch/orphans"
	xargs -r -d '\n' timeout -k 5 180 systemctl stop -- <"$scratch/orphans"
}

# What ran and was left alone by the backward steps has read the new files: what a turn reloaded is reloaded, what it
# restarted is restarted. Where a component was there before, its own backward steps have done that.
restore_units() {
	[ -f "$at/units" ] || return 0
	true >"$scratch/verbs"
	stop_orphans && restore_links || return 1
	states "$at/units" | awk -F "$tab" -v OFS="$tab" '
		NF < 13 { next }
		{ runs = $10 ~ /^(active|reloading|refreshing)$/; new = $3 == "joins" }
		# It ran without a file, so nothing can start it again.
		$9 == "not-found" && !runs { next }
		$5 == "activating" || ($5 == "active" && $4 == "masked") { if (!runs) verb[$1] = "try"; next }
		$5 ~ /^(active|reloading|refreshing)$/ {
			ran[$1]
			if (!runs || (new && $7 != $12)) verb[$1] = $1 ~ /[.]socket$/ ? "open" : "restart"
			else if (new && $1 ~ /[.]service$/ && !($1 in verb)) verb[$1] = "reload"
			next
		}
		$10 !~ /^(inactive|failed)$/ || $13 != "-" { verb[$1] = "stop" }
		END {
			for (unit in verb) {
				service = unit
				# A socket cannot be opened while its service runs.
				if (verb[unit] == "open" && sub(/socket$/, "service", service) && service in ran) again[service]
			}
			for (unit in again) verb[unit] = "restart"
			for (unit in verb) print verb[unit], unit
		}
	' | sort >"$scratch/verbs"
	[ ! -s "$scratch/verbs" ] || say "as before: $(told_verbs)"
	units_to stop stop || return 1
	units_to '[or].*' reset-failed 2>/dev/null
	if grep -q '^open' "$scratch/verbs"; then
		units_to restart stop && units_to open restart || return 1
	fi
	units_to restart restart || return 1
	units_to reload reload-or-restart || units_to reload restart || return 1
	units_to try --no-block restart || true
}

told_verbs() {
	tr '\t' ' ' <"$scratch/verbs" | paste -s -d ,
}

units_to() { # units_to VERB SYSTEMCTL-ARGUMENTS…: for the units with this verb, in one call
	sed -n "s/^$1$tab//p" "$scratch/verbs" >"$scratch/units"
	shift
	xargs -r -d '\n' timeout -k 5 180 systemctl "$@" -- <"$scratch/units"
}
