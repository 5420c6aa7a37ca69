
# ---- Kernel settings: they outlast the file that set them ------------------------------------------------

# All of them, because one can change others, and steps set them too. Left out: secrets, and what the kernel itself changes.
kernel_settings() { # lines "path:value"
	find /proc/sys -xdev -name binfmt_misc -prune -o -type f -perm -600 -writable ! -name '*_key' ! -name '*_secret' \
		! -name '*_pid' ! -name '*_next_id' ! -name tainted ! -name stat_refresh ! -name 'perf_event_max_*' ! -name mtu \
		-exec grep -sH -m 1 '' {} + 2>/dev/null
}

note_kernel() {
	kernel_settings >"$at/kernel"
	printf 'address show scope global -temporary\nroute show table all\n' | ip -6 -o -batch - >"$at/ipv6" 2>/dev/null
	return 0
}

changed_settings() { # with their earlier values, in $scratch/settings; whether there are any
	cut -d : -f 1 "$at/kernel" 2>/dev/null | xargs -r -d '\n' grep -sH -m 1 '' | awk -F : -v noted="$at/kernel" '
		{ now[$1] = $0 }
		END { while ((getline <noted) > 0) if ($1 in now && now[$1] != $0) print }
	' >"$scratch/settings"
	[ -s "$scratch/settings" ]
}

restore_ipv6() { # switching IPv6 off deletes addresses and routes, and forwarding deletes advertised routes
	awk '
		{ gsub(/\\| linkdown| nhid [0-9]+/, ""); for (i = 1; i <= NF; i++) if ($i ~ /^[0-9]+sec$/) $i += 0 }
		$3 == "inet6" {
			print "address add", $4, ($5 == "peer" ? "peer " $6 : ""), "dev", $2, "nodad", (/ noprefixroute/ ? "noprefixroute" : ""),
				substr($0, index($0, "valid_lft"))
			next
		}
		/ proto kernel/ { next }
		/ via / { through_gateways = through_gateways "route add " $0 "\n"; next }
		{ print "route add", $0 }
		END { printf "%s", through_gateways }
	' "$at/ipv6" | while read -r line; do
		# What is still there is refused.
		echo "$line" | ip -6 -batch - 2>/dev/null
	done
}

restore_kernel() { # fails with those in $scratch/settings that the kernel does not take back
	[ -s "$at/kernel" ] || return 0
	# A value for `all` interfaces overwrites those of each, which the next round corrects.
	for _ in 1 2 3; do
		changed_settings || break
		! grep -qE '/ipv6/conf/.*/(disable_ipv6|forwarding):' "$scratch/settings" || true >"$at/ipv6.lost"
		while IFS=: read -r path value; do printf '%s\n' "$value" 2>/dev/null >"$path"; done <"$scratch/settings"
	done
	[ ! -e "$at/ipv6.lost" ] || restore_ipv6
	[ ! -s "$scratch/settings" ] || ! changed_settings
}
