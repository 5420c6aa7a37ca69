
# ---- Trying a release out -------------------------------------------------------------------------------

verb_check() {
	guard
	load "$1"
	grep -q "^check$tab" "$at/turn" || end ok
	unshare -m -n --propagation private sh "$self" inside "$token" "$scratch" 2>"$scratch/err" 9>&- ||
		end failed "cannot check the release in separate namespaces: $(last_words)"
	end ok
}

# Runs inside the namespaces. Writes go to a tmpfs, so that a program that is started for trial can neither
# change the machine's files nor reach its daemons through sockets in /run.
verb_inside() { # verb_inside TOKEN SCRATCH: the caller's, because nothing in /run can be removed from here
	scratch=$2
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
	cover "$scratch/over" || exit 1
	bring "$root/releases/$target/files" "$scratch/plain" && bring "$root/releases/$target/files" "$scratch/zone-files" &&
		swap || exit 1
	each "$scratch/remove" rm -f
	each "$scratch/zones" sed -i 's/@WINDLASS_SERIAL@/1/g'
	ip link set lo up 2>/dev/null
	run_checks
	exit 0
}

cover() { # cover LIST: what is written below these directories from now on lands in /tmp
	sorted=$(sort -u "$1") || return 1
	above=/tmp/ layers=''
	set --
	for dir in $sorted; do
		case $dir in "$above"* | /tmp/*) continue ;; esac
		[ -d "$dir" ] || continue
		above=$dir
		set -- "$@" "$dir"
		layers="$layers /tmp/.windlass/$#/upper /tmp/.windlass/$#/work"
	done
	(umask 022 && with_paths "$layers" mkdir -p) && looks=$(stat -c %u:%g:%a "$@") || return 1
	count=0
	for attributes in $looks; do
		count=$((count + 1))
		layer=/tmp/.windlass/$count
		[ "$attributes" = 0:0:755 ] || { chown --reference="$1" "$layer/upper" && chmod --reference="$1" "$layer/upper"; } || return 1
		cd "$1" && mount -t overlay overlay -o "lowerdir=.,upperdir=$layer/upper,workdir=$layer/work" "$1" && cd / || return 1
		shift
	done
}

run_checks() { # one process namespace each: nothing that a check starts outlives it
	connection
	arrived=${got##* }
	while IFS=$tab read -r key number limit _; do
		[ "$key" = check ] || continue
		script=$at/script/check-$number
		mkdir "/tmp/check-$number" && cd "/tmp/check-$number" || exit 1
		[ ! -d "$script.d" ] || cp -R "$script.d/." .
		answer_exit "check$tab$number" cat run_check
	done <"$at/turn"
}

run_check() {
	timeout -k 2 "$limit" env -i PATH="$PWD:$PATH" HOME=/root LC_ALL=C.UTF-8 WINDLASS_SSH_PORT="$arrived" \
		WINDLASS_NODE_NETNS=/tmp/.windlass/net unshare -p -f --mount-proc --kill-child sh -eu "$script" </dev/null 2>&1
}
