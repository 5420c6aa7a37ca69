
# ---- Packages ---------------------------------------------------------------------------------------------

restore_policy() { # also after an installation that was killed
	[ -e "$root/policy-rc.d.ours" ] || return 0
	make_scratch
	hold_links
	if [ -e "$root/policy-rc.d.kept" ]; then cp -p "$root/policy-rc.d.kept" "$policy"; else rm -f "$policy"; fi
	# With all that the packages' scripts wrote.
	sync -f /etc /usr /var "$root"
	rm -f "$root/policy-rc.d.ours" "$root/policy-rc.d.kept"
}

hold_services() { # nothing starts before its configuration is there
	links | save "$root/links" && rm -f "$root/policy-rc.d.kept" || return 1
	[ ! -e "$policy" ] || { cp -p "$policy" "$root/policy-rc.d.kept" && sync "$root/policy-rc.d.kept"; } || return 1
	put "$root/policy-rc.d.ours" '' || return 1
	printf '#!/bin/sh\n# Windlass is installing packages.\nexit 101\n' >"$policy" && chmod 755 "$policy"
}

hold_links() { # nor does it after a reboot: what enables it comes with the release
	links | join -t "$tab" -v 2 "$root/links" - >"$scratch/new-links"
	cat "$scratch/new-links" >>"$root/held" && sync "$root/held" "$root"
	cut -f 1 "$scratch/new-links" | xargs -r -d '\n' rm -f
	rm -f "$root/links"
}

release_links() {
	[ -f "$root/held" ] || return 0
	save "$at/held" <"$root/held" || return 1
	while IFS=$tab read -r path to; do
		[ -L "$path" ] || put_link "$path" "$to"
		[ -e "$path" ] || rm -f "$path"
	done <"$at/held"
}

is_installed() {
	dpkg-query -W -f '${db:Status-Abbrev}\n' "$1" 2>/dev/null | grep -q '^.i '
}

with_candidate() { # with_candidate PACKAGE…: sets $got to the first that apt can install
	for got; do
		apt-cache policy "$got" 2>/dev/null | grep -xF -A 2 "$got:" | grep -q 'Candidate: [^(]' && return 0
	done
	return 1
}

choose_package() { # choose_package PACKAGE…: sets $got. That a later one is installed does not show that it is the right one
	got=$1
	! is_installed "$1" || return 0
	# Asking apt takes a second or more, so its answer holds until the next boot or upgrade.
	choice=/run/windlass-package-$(echo "$*" | cat - /etc/os-release | sha256sum | cut -c -16)
	get "$choice"
	[ -z "$got" ] || ! is_installed "$got" || return 0
	if [ -z "$(find /var/lib/apt/lists -maxdepth 1 -name '*_Packages*')" ] || ! with_candidate "$@"; then
		apt_update -o Acquire::Retries=0
		with_candidate "$@" || apt_failed "apt has none of these packages: $*"
	fi
	printf '%s\n' "$got" >"$choice"
}

find_missing() { # find_missing TURN: sets $missing to its packages that are not installed, a line each
	needed='' missing=''
	sed -nE "s/^(package|either)$tab//p" "$1" >"$scratch/packages"
	while read -r got; do
		# shellcheck disable=SC2086 # a list of names
		case $got in *' '*) choose_package $got </dev/null ;; esac
		needed="$needed $got"
	done <"$scratch/packages"
	[ -n "$needed" ] || return 0
	# shellcheck disable=SC2086 # a list of names
	installed=$(dpkg-query -W -f '<${db:Status-Abbrev}${Package}>' $needed 2>/dev/null)
	for package in $needed; do
		case $installed in *'<'?"i $package>"*) ;; *) missing=$missing$package$newline ;; esac
	done
}

install_packages() { # install_packages TURN
	find_missing "$1"
	[ ! -e "$root/installing" ] || finish_installation
	[ -n "$missing" ] || return 0
	missing=$(printf %s "$missing" | sort -u | xargs)
	say "installing $missing"
	progress line "installs $missing"
	# This waits for another apt before services are held, which would hold that one's too.
	apt_install "$missing" --download-only || { apt_update; apt_install "$missing" --download-only; } ||
		apt_failed "installing $missing"
	# What somebody else has left half done is theirs to finish.
	ours=yes
	[ -e "$root/installing" ] || dpkg_is_settled || ours=''
	put "$root/installing" "$token" || unwritable
	hold_services || end failed "cannot write $policy"
	apt_install "$missing"
	code=$?
	restore_policy
	[ -n "$ours" ] && ! dpkg_is_settled || rm -f "$root/installing"
	[ "$code" = 0 ] || apt_failed "installing $missing"
}

apt_failed() { # apt_failed WORDS: a failed update is often why a package is unknown
	printf 'log\t%s\n' "$(tail -n 20 "$scratch/apt" | scrub_end 16384 | base64 -w 0)"
	errors=$(grep '^E:' "$scratch/apt" | tail -n 2)
	end failed "$1${errors:+: $errors}${update_error:+; apt-get update: $update_error}"
}

dpkg_is_settled() { # dpkg's journal is empty, and no package is half way
	[ -z "$(find /var/lib/dpkg/updates -name '[0-9]*')" ] && ! dpkg-query -W -f '${db:Status-Abbrev}\n' | grep -qE '^.([HUFWt]|.R)'
}

finish_installation() { # one of ours that was interrupted. If this fails, apt says why when a package is missing
	say "finishing an interrupted installation"
	hold_services || end failed "cannot write $policy"
	limited 10 900 dpkg --force-confdef --force-confold --configure -a </dev/null 9>&- >"$scratch/apt" 2>&1
	# What was not unpacked yet, or only half.
	dpkg_is_settled || apt_install '' --fix-broken --no-remove
	restore_policy
	! dpkg_is_settled || rm -f "$root/installing"
}

apt_install() { # apt_install PACKAGES [OPTION…]
	packages=$1
	shift
	# shellcheck disable=SC2086 # a list of names
	apt_get 900 -y --no-install-recommends -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold \
		"$@" install $packages
}

apt_update() { # apt_update [OPTION…]: one broken source fails it, while the others may have all that is needed
	apt_get 300 "$@" update
	update_error=$(grep -E -m 1 '^(E:|W: Failed)' "$scratch/apt")
}

# After a first boot, cloud-init and apt-daily hold apt's locks. apt itself can wait only for that of dpkg.
apt_get() { # apt_get SECONDS ARGUMENT…
	apt_limit=$1
	shift
	until limited 10 "$apt_limit" apt-get -q "$@" </dev/null 9>&- >"$scratch/apt" 2>&1; do
		apt_lock=$(grep '^E: Could not get lock' "$scratch/apt") || return 1
		[ -n "${apt_deadline:-}" ] || { say "waiting for apt: $apt_lock"; progress line "waits for another apt to finish"; }
		[ "$(date +%s)" -lt "${apt_deadline:=$(($(date +%s) + 900))}" ] || return 1
		sleep 2 9>&-
	done
}
