
# ---- What is here ---------------------------------------------------------------------------------------

tell_addresses() { # those of the interfaces, and those that lead out; `route get` sends nothing
	printf 'address show\nroute get 192.0.2.1\nroute get 2001:db8::1\n' | ip -oneline -force -batch - 2>/dev/null |
		sed -n -e "s/.* inet6\{0,1\} \([0-9a-f.:]*\).*/address$tab\1/p" -e "s/.* src \([0-9a-f.:]*\).*/outbound$tab\1/p"
}

tell_release() { # tell_release DIGEST: most of the answer, so it is left out if the worker has a text with this digest
	if [ -n "$1" ] && [ "$(sha256sum <"$root/current/release.json")" = "$1  -" ]; then
		printf 'current\t-\n'
	else
		printf 'current\t%s\n' "$(gzip -1 <"$root/current/release.json" | base64 -w 0)"
	fi
}

verb_status() { # verb_status [glance|''] [DIGEST]
	read -r boot </proc/sys/kernel/random/boot_id
	printf 'boot\t%s\nclock\t%s\n' "$boot" "$(date +%s)"
	tell_addresses
	get "$root/cluster"
	[ -z "$got" ] || printf 'cluster\t%s\n' "$got"
	get "$root/fence"
	[ -z "$got" ] || printf 'fence\t%s\n' "$got"
	pointed previous
	[ "$got" = - ] || printf 'previous\t%s\n' "$got"
	get "$root/attempt"
	latest=$got
	get "$root/attempts/$latest/phase"
	case $got in staged | rolled-back)
		get "$root/confirmed"
		[ "$got" = "$latest" ] || tell_turn standing "$got"
		;;
	esac
	tell_turn attempt "$latest"
	[ ! -f "$root/rolled-back" ] || sed "s/^/rolled-back$tab/" "$root/rolled-back"
	[ ! -f "$root/failed" ] || sed "s/^/failed$tab/" "$root/failed"
	pointed current
	if [ "$got" != - ]; then
		tell_release "${2-}"
		case ${1:-$phase} in glance | activating | activated | rolling-back) ;; *) drift "$got" ;; esac
	fi
	tell_components
	! in_rolling_task || printf 'rolling-task\t%s\n' "$got"
	end ok
}

tell_turn() { # tell_turn KEY TOKEN: and loads it
	[ -n "$2" ] && [ -f "$root/attempts/$2/phase" ] || return 0
	load "$2"
	get "$at/fence"
	printf '%s\t%s\t%s\t%s\t%s\t%s\t%s\n' "$1" "$token" "$got" "$base" "$target" "$phase" \
		"$([ ! -f "$at/reason" ] || base64 -w 0 "$at/reason")"
}

verb_claim() { # under the lock: nothing happens between what was noted before and what is told
	guard
	printf 'before\t%s\t%s\n' "$highest" "$by"
	verb_status
}

probe() { limited 2 "$1" sh -eu "$scratch/script" </dev/null 2>&1; }

verb_run() { # verb_run SECONDS
	# A file, because a probe may read its own text.
	cat >"$scratch/script"
	answer_exit exit true probe "$1"
	end ok
}

# The kernel lists the sockets that listen first, and a busy machine has very many others.
verb_listening() {
	[ -r /proc/net/tcp ] || end failed "cannot read /proc/net/tcp"
	for table in tcp tcp6; do
		awk 'NR > 1 { if ($4 != "0A") exit; sub(/.*:/, "", $2); print $2 }' "/proc/net/$table" 2>/dev/null
	done | sort -u | while read -r port; do
		printf 'port\t%d\n' "0x$port"
	done
	end ok
}

verb_read() { # verb_read '!p'|p: secret files are left out (!p), or nothing else is taken (p)
	sort -u >"$scratch/paths"
	expected "$root/current/manifest" >"$scratch/want" || end failed "cannot read the manifest of the current release"
	sed -n "/${tab}[^$tab]*secret[^$tab]*\$/$1" "$scratch/want" | grep -v "fetch\$" |
		join -t "$tab" -o 0 "$scratch/paths" - | sed 's,^,.,' >"$scratch/list"
	[ ! -s "$scratch/list" ] ||
		printf 'tar\t%s\n' "$(tar -C "$root/current/files" -czf - --no-recursion -T "$scratch/list" | base64 -w 0)"
	end ok
}
