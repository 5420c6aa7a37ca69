
# ---- Answers and small state -------------------------------------------------------------------------

end() { # end WORD SENTENCE: the answer's last line
	ending=$1
	shift
	[ -z "$*" ] || set -- "$(printf '%s' "$*" | scrub | tr '\n\t' '  ')"
	printf 'end\t%s\t%s\n' "$ending" "$*"
	[ "$ending" = ok ]
	exit
}

make_scratch() { # sets $scratch, a directory that lasts as long as this call
	[ -z "$scratch" ] || return 0
	scratch=$(mktemp -d /run/windlass.XXXXXX) || end failed "cannot write to /run"
	trap 'rm -rf "$scratch"' EXIT
}

read_uptime() { # sets $now, in hundredths of a second
	read -r now _ </proc/uptime
	now=$((${now%.*} * 100 + 1${now#*.} - 100))
}

say() { # say SENTENCE: a line in the journal. A time stamp serves until its second ends
	read_uptime
	if [ "$now" -ge "$stamp_ends" ]; then
		stamp=$(date -u '+%Y-%m-%dT%H:%M:%SZ %N')
		stamp_ends=$((now + 200 - 1${stamp#* } / 10000000))
	fi
	printf '%s %s %s\n' "${stamp% *}" "${token:--}" "$*" >>"$root/journal"
}

progress() { # progress line|action|phase WORDS: for whoever follows the roll. Actions add plain lines, through $WINDLASS_PROGRESS
	read -r progress_time _ </proc/uptime
	printf '@\t%s\t%s\t%s\n' "${progress_time%.*}" "$1" "$2" 2>/dev/null >>"$progress_file" || true
}

trim_progress() { [ -z "$(find "$progress_file" -size +256k 2>/dev/null)" ] || true >"$progress_file"; }

try() { # try WORDS COMMAND…: runs it, and ends with its last words when it fails
	words=$1
	shift
	"$@" 2>"$scratch/err" || end failed "$words: $(last_words)"
}

unwritable() { # the shell's own words do not tell a full disk from a read-only one
	make_scratch
	dd status=none if=/dev/zero of="$root/probe" bs=4096 count=1 2>"$scratch/err"
	rm -f "$root/probe"
	end failed "cannot write to $root: $(last_words)"
}

last_words() {
	tail -n 3 "$scratch/err" 2>/dev/null | tr '\n' ' '
}

put() { # put FILE WORDS: a power cut leaves the old text or the new one
	printf '%s\n' "$2" >"$1.new" && sync "$1.new" && mv -f "$1.new" "$1" && sync "${1%/*}"
}

save() { # save FILE: what comes on stdin, in the same way
	cat >"$1.new" && sync "$1.new" && mv -f "$1.new" "$1"
}

get() { # get FILE: its first line, empty where there is none
	got=''
	[ ! -f "$1" ] || read -r got <"$1" || true
}

exists() { # exists PATH…: any of them
	while [ $# -gt 0 ]; do
		[ ! -e "$1" ] && [ ! -L "$1" ] || return 0
		shift
	done
	return 1
}

discard() { ! exists "$@" || rm -rf "$@"; }

each() { # each LIST COMMAND…: with the list's lines as further arguments. Only a long list is worth starting xargs
	[ -s "$1" ] || return 0
	each_list=$1 each_words=''
	shift
	while [ ${#each_words} -lt 2000 ] && read -r each_word; do each_words="$each_words $each_word"; done <"$each_list"
	# shellcheck disable=SC2086 # paths have neither spaces nor patterns
	if [ -n "$each_word" ]; then xargs -r -a "$each_list" "$@"; else "$@" $each_words; fi </dev/null
}

with_paths() { # with_paths PATHS COMMAND…: as `each`, for paths between spaces or newlines
	[ -n "$1" ] || return 0
	each_words=$1
	shift
	# shellcheck disable=SC2086 # paths have neither spaces nor patterns
	if [ ${#each_words} -lt 60000 ]; then "$@" $each_words </dev/null; else printf '%s\n' "$each_words" | xargs "$@"; fi
}

point() { # point LINK DIGEST: a link into releases/, or none for "-"
	if [ "$2" = - ]; then
		rm -f "$root/$1"
	else
		ln -sfn "releases/$2" "$root/$1.new" && mv -fT "$root/$1.new" "$root/$1"
	fi
}

pointed() { # pointed LINK: sets $got to the digest it leads to, "-" where there is none
	got=-
	[ -L "$root/$1" ] || return 0
	for got in "$root"/releases/* ''; do [ ! "$got" -ef "$root/$1" ] || break; done
	[ -n "$got" ] || got=$(readlink "$root/$1")
	got=${got##*/}
}

set_phase() {
	put "$at/phase" "$1" || return 1
	phase=$1
	progress phase "$1"
	say "$1"
}

answer_exit() { # answer_exit KEY REST COMMAND…: the line "KEY status output". The command REST gets what is too long to show
	answer_key=$1 answer_rest=$2
	shift 2
	output=$({
		"$@" 4>&-
		set -- $?
		case $1 in 124 | 137) set -- timeout ;; esac
		printf '%s\t%s\t' "$answer_key" "$1" >&4
	} | { scrub 65536 && "$answer_rest" >/dev/null; echo .; })
	if [ "$output" = . ]; then printf %s -; else printf %s "${output%.}" | base64 -w 0; fi
	echo
} 4>&1
