
# ---- Questions before a roll ----------------------------------------------------------------------------

verb_inspect() { # stdin: files ("path TAB sha256 TAB secret|-"), questions ("number TAB seconds"), script/
	in=$scratch/in
	mkdir "$in"
	try "cannot unpack the questions" tar -C "$in" -xzf - --no-same-owner --no-same-permissions
	adopt=' '
	true >"$scratch/want.base"
	sort "$in/files" >"$scratch/want.target"
	cut -f 1 "$scratch/want.target" | tee "$in/new" >"$scratch/change"
	find_foreign
	sed 's/^drift/found/' "$scratch/refused"
	cut -f 2 "$scratch/refused" | sort | join -t "$tab" -o 0,2.3 - "$scratch/want.target" | head -n 40 | while IFS=$tab read -r path secret; do
		[ "$secret" = - ] && [ -f "$path" ] && [ "$(stat -Lc %s "$path")" -le 65536 ] && grep -qI '' "$path" || continue
		# What others on this machine may not read is shown only if it is ours, and no line that may hold a password.
		case $(stat -Lc %a "$path") in *[4567]) ;; *) is_ours_and_plain "$path" || continue ;; esac
		printf 'text\t%s\t%s\n' "$path" "$(sed -E "/$confidential/I s/.*/(not shown: it may hold a password)/" "$path" | scrub | base64 -w 0)"
	done
	[ ! -s "$in/questions" ] || unshare -m --propagation private sh "$self" asked "$in" 2>"$scratch/err" ||
		end failed "cannot inspect this machine: $(last_words)"
	end ok
}

is_ours_and_plain() { # is_ours_and_plain PATH: the current release has it, with this mode and not as a secret
	awk -F "$tab" -v path="$1" -v mode="$(stat -c %04a "$1")" '
		$6 == path && $2 == mode && $4 !~ /secret/ { found = 1 }
		END { exit !found }' "$root/current/manifest" 2>/dev/null
}

confidential='passw|secret|token|credential|private|stats auth|api.?key'

# Runs inside a mount namespace whose file systems are read-only, but for /run and a /tmp of its own.
verb_asked() { # verb_asked DIR
	# Those of other machines are left out: they may be away, and whoever touches them waits. One that is hidden below another,
	# or gone by now, keeps no question from being asked.
	sed -E '/ - (nfs|cifs|smb|fuse|autofs|9p|ceph|gluster)/d' /proc/self/mountinfo | cut -d ' ' -f 5 |
		grep -vE '^/(proc|sys|dev|run|tmp)(/|$)' | while read -r path; do
		mount -o remount,bind,ro "$(printf %b "$path")" 2>/dev/null
	done
	mount -t tmpfs -o mode=1777 windlass /tmp || exit 1
	while IFS=$tab read -r number limit; do
		dir=$scratch/$number
		mkdir -p "$dir" && cd "$dir" || exit 1
		[ ! -d "$1/script/$number.d" ] || cp -R "$1/script/$number.d/." .
		answer_exit "answer$tab$number" cat run_question "$1"
	done <"$1/questions"
	exit 0
}

run_question() { # run_question DIR
	limited 2 "$limit" env -i PATH="$PATH" HOME=/root LC_ALL=C.UTF-8 WINDLASS_NEW="$1/new" \
		sh -eu "$1/script/$number" <"$1/script/$number.in" 2>"$scratch/err"
	code=$?
	[ "$code" = 0 ] || tail -n 3 "$scratch/err"
	return "$code"
}
