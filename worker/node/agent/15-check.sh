
# ---- Trying a release out -------------------------------------------------------------------------------

verb_check() {
	guard
	load "$1"
	grep -q "^check$tab" "$at/turn" || end ok
	unshare -m -n --propagation private sh "$self" inside "$token" 2>"$scratch/err" 9>&- ||
		end failed "cannot check the release in separate namespaces: $(last_words)"
	end ok
}

# Runs inside the namespaces. Writes go to a tmpfs, so that a program that is started for trial can neither
# change the machine's files nor reach its daemons through sockets in /run.
verb_inside() {
	load "$1"
	lists && mount -t tmpfs -o mode=1777 windlass /tmp && mkdir -m 700 /tmp/.windlass || exit 1
	# The caller is still in the node's network namespace, but a check cannot see its process.
	true >/tmp/.windlass/net && mount --bind "/proc/$PPID/ns/net" /tmp/.windlass/net || exit 1
	while read -r dir; do
		while [ ! -d "$dir/" ]; do dir=${dir%/*}; done
		printf '%s/\n' "$dir"
	done <"$scratch/dirs" >"$scratch/over"
	[ ! -s "$scratch/remove" ] || sed 's,[^/]*$,,' "$scratch/remove" >>"$scratch/over"
	printf '/run/\n/var/\n' >>"$scratch/over"
	above=/tmp/ count=0
	sort -u "$scratch/over" >"$scratch/sorted"
	while read -r dir; do
		case $dir in "$above"* | /tmp/*) continue ;; esac
		[ -d "$dir" ] || continue
		above=$dir count=$((count + 1))
		cover "$dir" "/tmp/.windlass/$count" || exit 1
	done <"$scratch/sorted"
	bring "$root/releases/$target/files" "$scratch/plain" && bring "$root/releases/$target/files" "$scratch/zone-files" &&
		swap || exit 1
	each "$scratch/remove" rm -f
	each "$scratch/zones" sed -i 's/@WINDLASS_SERIAL@/1/g'
	ip link set lo up 2>/dev/null
	run_checks
	exit 0
}

cover() { # cover DIR TMP: what is written below DIR from now on lands in TMP
	mkdir -p "$2/upper" "$2/work" && chown --reference="$1" "$2/upper" && chmod --reference="$1" "$2/upper" &&
		cd "$1" && mount -t overlay overlay -o "lowerdir=.,upperdir=$2/upper,workdir=$2/work" "$1" && cd /
}

run_checks() { # one process namespace each: nothing that a check starts outlives it
	connection
	arrived=${got##* }
	while IFS=$tab read -r key number limit _; do
		[ "$key" = check ] || continue
		script=$at/script/check-$number
		mkdir "/tmp/check-$number" && cd "/tmp/check-$number" || exit 1
		[ ! -d "$script.d" ] || cp -R "$script.d/." .
		output=$({
			timeout -k 2 "$limit" env -i PATH="$PWD:$PATH" HOME=/root LC_ALL=C.UTF-8 WINDLASS_SSH_PORT="$arrived" \
				WINDLASS_NODE_NETNS=/tmp/.windlass/net unshare -p -f --mount-proc --kill-child sh -eu "$script" </dev/null 2>&1
			echo $? >"$scratch/code"
		} | { scrub 65536 && cat >/dev/null; } | base64 -w 0)
		answer_exit "check$tab$number" "$output"
	done <"$at/turn"
}
