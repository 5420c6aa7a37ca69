#!/bin/sh
# agent.sh: what Windlass runs on this machine, as root, over SSH. Read it before you trust it.
#
# The worker copies this file to /var/lib/windlass/agent-<sha256 of its text> and calls
#
#     sh /var/lib/windlass/agent-… VERB [--fence N --holder WHO --cluster NAME [--was OLD-NAME]] [ARGUMENTS]
#
# What it does: it takes in a set of files (a "release"), tries them out without touching anything, puts
# them in place, runs the commands that make services notice, and puts everything back as it was unless the
# worker comes back over a new connection and confirms. It opens no port and leaves no process behind.
#
#   status / glance         says what is here, with or without reading every file; changes nothing
#   inspect                 says which files of others lie where those of a list would go, and runs questions that came
#                           with it; changes nothing
#   claim                   notes the fence, so that everyone with a smaller one is refused from now on; says who
#                           held it before, and what is here
#   stage TOKEN             takes a tar.gz from stdin, verifies every file, installs missing packages, fetches
#                           the files that name a URL and verifies them too
#   check TOKEN             runs the checks in private mount, network and process namespaces in which the
#                           new files are at their final paths; the machine itself does not notice
#   drain / undrain TOKEN   runs the commands that take this machine out of service and back in
#   activate TOKEN SECONDS  keeps copies, arms the dead-man, renames the new files into place, runs the
#                           forward steps; a step that fails makes everything go back at once
#   extend TOKEN SECONDS    gives the dead-man SECONDS more
#   confirm TOKEN           keeps the new release and disarms the dead-man
#   rollback TOKEN REASON   puts back what was there before; may be repeated
#   run SECONDS             runs the shell text on stdin (a probe) and says how it ended
#   state NAME UNIT…        runs the shell text on stdin, and says what this machine is in the system NAME
#   note NAME DIGEST        stores what the machines remember of that system, if the stored note has this digest
#   job                     takes a tar.gz from stdin: one step of a member between rolls, such as joining
#   task-put ID             takes a tar.gz from stdin: a task of the confirmed release, with its arguments
#   task ID                 runs it. Input and output are the task's, so this answer alone has no last line
#   task-end ID             stops it if it still runs; else says its exit status
#   logs UNIT LINES         the last lines of a unit's journal since the turn began, without those about requests
#   listening               the TCP ports on which something listens, without who listens; changes nothing
#   read                    the stored files whose paths come on stdin, without secret ones
#   read-secret             the secret ones alone: a worker that lost its disk takes certificates back with it
#   forget                  removes what Windlass keeps here, but none of the files it manages
#   deadman TOKEN UNIT      called by the dead-man's timer: goes back
#   recover                 goes back from what was interrupted, or is stuck; for a person
#   boot-files, boot-steps  the same at boot, in two parts: the files before any service starts, the steps afterwards
#
# Every answer is lines of "key TAB value"; its last line is "end TAB ok|refused|failed|fenced|busy TAB words".
#   ok       done, or done already            refused  nothing was changed, and why
#   failed   it did not work; "phase" tells whether everything went back (rolled-back) or not (stuck)
#   fenced   a newer roll is at work here     busy     another call is at work here
# What programs print passes through `scrub`, which puts <secret> in the place of the releases' secrets.
#
# What it keeps, in /var/lib/windlass (readable by root only):
#   releases/DIGEST/        manifest, files/, release.json; secrets: what `scrub` replaces; fence: of the turn that
#                           confirmed it                        current, previous   links into releases/
#   attempts/TOKEN/         turn (what to do), script/, log, phase, reason, armed (the timer's unit);
#                           deadline: that unit, and the uptime until which it waits, in hundredths of a second
#                           cause: why going back began; a reason that begins with "cancelled: " blames no release
#                           failed-at: when the activation failed
#                           changed: the paths that change, for the steps, as $WINDLASS_CHANGED
#                           keep.tar: the files as they were. By hand: tar -C / -xpf keep.tar
#                           units, links: which units ran, and all links that enable or mask units, as they were;
#                           relinked: the links that the forward steps changed; links.back: all before going back
#                           kernel, ipv6: the kernel's settings, and IPv6 addresses and routes, as they were
#                           came: the connection that activated; met: the worker came back over another one
#                           reserve: space for going back on a disk that has become full meanwhile
#   attempt                 the latest token                    confirmed  the token of the last one confirmed
#   fence                   highest number seen, and its holder: smaller numbers are refused
#   serials/PATH            the SOA serial of a zone file, digest of its text without and with it
#   fetched/DIGEST          downloads that a release here has
#   components/NAME/        note; due-apply, due-once: what a turn left for later; awaited-gates: which sites judge
#                           that; log: of the last job
#   tasks/COMPONENT.TASK/   of a task with a timer: last (time, exit status, last line), success, installed
#   rolling/                of tasks that run node by node, such as upgrades: see rolling-task.sh in the sources
#   adopted/PATH            files that were not ours and were replaced on request
#   dirs                    directories that this agent made, to be removed when they are empty
#   held                    links by which installed packages enable their units: not before a release is activated
#   installing              packages are being installed, or that was interrupted
#   cluster, lock, journal
#   rolled-back                 releases that went back here    failed   the whole rolls, as the turn names them
# Outside of it: windlass-recover-files.service, windlass-recover.service, /run/windlass*, and in each directory for a
# moment `.windlass-new/`.
#
# How a power cut or kill -9 is survived: `phase` is written to disk before what it names is begun:
#   staged: nothing has changed · activating, activated: goes back unless confirmed · confirmed
#   rolling-back: goes on going back · rolled-back · stuck: going back failed; see `log`, mend, `rollback`
#
# Starting programs is most of what a call costs, so the shell's own tests come first wherever there may be nothing to do.
#
# Needs: sh, coreutils, findutils, grep, sed, awk, tar, gzip, util-linux, systemd; apt and dpkg for packages;
# curl and unzip for files with a URL.

# shellcheck disable=SC2015,SC2016,SC2094 # every `a && b || c` here means just that
# shellcheck disable=SC3013 # dash has `-ef`
set -u
umask 077
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive
# After apt, needrestart would restart services that are no part of the turn.
export NEEDRESTART_SUSPEND=1
# A lost connection must not stop a change half way.
trap '' HUP PIPE

root=${WINDLASS_ROOT:-/var/lib/windlass}
self=$0
tab='	'
unit_dir=/etc/systemd/system
in_use=/run/windlass-in-use
policy=/usr/sbin/policy-rc.d
beside='s,\([^/]*\)$,.windlass-new/\1,S'
whole='--numeric-owner --acls --xattrs --xattrs-include=*'
fence='' holder='' cluster='' was='' token='' at='' phase=none base=- target=- combination='' failed='' spared=''
log_mark=0 quoted='' will_retry='' invitation='' script='' code=0 failed_script='' failed_code='' waits=''
unset WINDLASS_ROLLBACK
progress_file=/run/windlass-progress

# ---- Answers and small state -------------------------------------------------------------------------

end() { # end WORD SENTENCE: the answer's last line
	ending=$1
	shift
	[ -z "$*" ] || set -- "$(printf '%s' "$*" | scrub | tr '\n\t' '  ')"
	printf 'end\t%s\t%s\n' "$ending" "$*"
	[ "$ending" = ok ]
	exit
}

say() { # say SENTENCE: a line in the journal
	printf '%s %s %s\n' "$(date -u +%Y-%m-%dT%H:%M:%SZ)" "${token:--}" "$*" >>"$root/journal"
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

# ---- Secrets stay on this node -----------------------------------------------------------------------------

# The worker names the secrets that it knows. These are for the others: encoded by a filter, private keys, and those of
# a release that came without a list. Keys change between digits, small and capital letters more often than names do.
key_finder='
function changes(run) { return gsub(/[a-z][A-Z]/, "&", run) + gsub(/[A-Za-z][0-9]/, "&", run) + gsub(/[0-9][A-Za-z]/, "&", run) }
function consider(word,    runs, count, i, is_key) {
	if (length(word) < 12) return
	is_key = word ~ /=$/ && length(word) % 4 == 0 && changes(word) >= 2
	count = split(word, runs, /[^A-Za-z0-9]+/)
	for (i = 1; i <= count; i++) {
		if (length(runs[i]) < 8 || changes(runs[i]) < (runs[i] ~ /^([A-Z][a-z][a-z]+)+$/ ? 6 : 3)) continue
		is_key = 1
		if (length(runs[i]) >= 12) print runs[i]
	}
	if (is_key) print word
}
FNR == 1 { block = "" }
/^-----BEGIN [A-Z0-9 ]*-----\r?$/ { block = /CERTIFICATE|PUBLIC/ ? "public" : "private"; next }
/^-----END / { block = ""; next }
block == "public" { next }
block == "private" { if (length($1) >= 8) print $1; next }
{
	for (rest = $0; match(rest, /:\/\/[^:\/@ ]*:[^\/@ ]+@/); rest = substr(rest, RSTART + RLENGTH)) {
		value = substr(rest, RSTART + 3, RLENGTH - 4)
		print substr(value, index(value, ":") + 1)
	}
	if (match(tolower($0), /(password|passwd|secret|token)["\047]? *[=:] *["\047]?/)) {
		value = substr($0, RSTART + RLENGTH)
		sub(/["\047 \t\r,;&].*/, "", value)
		if (length(value) >= 8 && value !~ /^[\/$]/) print value
	}
	for (rest = $0; match(rest, /[A-Za-z0-9+\/_%-]+=*/); ) {
		value = substr(rest, RSTART, RLENGTH)
		rest = substr(rest, RSTART + RLENGTH)
		consider(value)
	}
}'

key_like_words() { # key_like_words RELEASE-DIR: of its secret files
	sed -n "s,.*${tab}secret\(\,serial\)\{0\,1\}${tab}[^$tab]*$tab/,./,p" "$1/manifest" |
		(cd "$1/files" && xargs -r -d '\n' awk "$key_finder")
}

list_secrets() { # of what has arrived; the same release may have been here before, with a list
	[ ! -f "$in/secrets" ] || grep -q "${tab}secret" "$in/manifest" || return 0
	{
		cat "$in/secrets" "$root/releases/$target/secrets" 2>/dev/null
		key_like_words "$in"
	} | sort -u >"$in/secrets.new" && mv -f "$in/secrets.new" "$in/secrets"
}

known_secrets() { # of every release here: going back prints those of the old one
	set --
	for release in "$root"/releases/* "$root/incoming"; do
		if [ -f "$release/secrets" ]; then
			[ ! -s "$release/secrets" ] || set -- "$@" "$release/secrets"
		elif [ -f "$release/manifest" ]; then
			key_like_words "$release"
		fi
	done 2>/dev/null
	# Unlike cat, grep ends the half line that a stage may have left when it broke off.
	[ $# = 0 ] || grep -ahs '' "$@"
	[ -z "$invitation" ] || { awk "$key_finder" "$invitation" && cat "$invitation"; }
}

# Reads secrets, a line with a tab, and the text. It looks each place of the text up by its first four bytes, so that the
# keys of a thousand certificates cost little more than reading them; `grep -F` takes longer to prepare for as many.
scrubber='
!in_text {
	if ($0 == "\t") in_text = 1
	else if (length($0) >= 4) {
		secret[$0]
		start = substr($0, 1, 4)
		if (!((start, length($0)) in sized)) sizes[start] = sizes[start] " " length($0)
		sized[start, length($0)]
		any = 1
	}
	next
}
{
	if (lines++) printf "\n"
	last = length($0) < left ? length($0) : left
	shown = 1
	for (i = 1; any && i <= last; i++) {
		if (!(substr($0, i, 4) in sizes)) continue
		for (n = split(sizes[substr($0, i, 4)], size, " "); n > 0; n--) {
			found = substr($0, i, size[n])
			if (!(found in secret) || i + length(found) <= shown) continue
			if (i >= shown) printf "%s<secret>", substr($0, shown, i - shown)
			shown = i + length(found)
		}
	}
	if (shown <= last) printf "%s", substr($0, shown, last - shown + 1)
	left -= length($0) + 1
	if (left < 0) exit
}'

scrub() ( # scrub [BYTES]: so many bytes of stdin without secrets; one that begins within them is replaced as a whole
	bytes=${1:-262144}
	# No secret is longer than 64 KiB. The dot keeps newlines at the end. The shell drops NUL bytes.
	{ text=$(head -c "$((bytes + 65536))"; echo .); } 2>/dev/null
	[ "$text" != . ] || exit 0
	{
		known_secrets
		printf '\n\t\n%s\n' "${text%.}"
	} 2>/dev/null | awk -v left="$bytes" "$scrubber" ||
		printf '(not shown: awk failed, so secrets cannot be left out)'
)

scrub_end() { # scrub_end BYTES: the end of stdin. A line that was cut is left out: half a secret would not be found
	{ echo && cat; } | tail -c 262144 | sed 1d | scrub | tail -c "$1"
}

# ---- Who may act --------------------------------------------------------------------------------------

lock() { # lock [SECONDS [--shared]]: one call at a time, unless all share; children are not given the lock
	{ [ -d "$root" ] || mkdir -p "$root"; } 2>"$scratch/err" && true 2>>"$scratch/err" >>"$root/lock" ||
		end failed "cannot write to $root: $(last_words)"
	exec 9>>"$root/lock"
	flock ${1:+-w "$1"} ${2:+"$2"} 9 || end busy "another call has been running on this node for ${1-} seconds"
	true >"$in_use"
	restore_policy
}

in_rolling_task() { # sets $got to its name. One that nobody has driven for 15 minutes keeps no roll out
	get "$root/rolling/run/phase"
	case $got in '' | closed) return 1 ;; esac
	get "$root/rolling/run/task"
	[ -n "$(find "$root/rolling/run/holder" -mmin -15)" ] || systemctl -q is-active windlass-rolling-task
}

guard() { # the lock, the cluster and the fence, in this order, before anything else
	case $fence in '' | *[!0-9]*) end refused "a fence is needed" ;; esac
	lock "${WINDLASS_LOCK_WAIT:-60}"
	get "$root/cluster"
	of=$got
	case $of in
	'' | "$cluster" | "$was") ;;
	*) end refused "this node belongs to cluster $of, not to $cluster; \`windlass explain WL409\` explains how to move a machine" ;;
	esac
	highest=0 by=''
	[ ! -f "$root/fence" ] || IFS=$tab read -r highest by <"$root/fence"
	[ "$fence" -ge "$highest" ] || end fenced "fence $fence is behind $highest, held by $by"
	if [ "$fence" -gt "$highest" ]; then
		# Only a new roll is kept out: one that has begun must be able to go back.
		[ $((fence / 1000)) = $((highest / 1000)) ] || ! in_rolling_task || end refused "the rolling task $got is in progress"
		put "$root/fence" "$fence$tab$holder" || unwritable
	elif [ "$holder" != "$by" ]; then
		end fenced "fence $fence is held by $by"
	fi
	# Last: who is behind renames nothing.
	[ "$of" = "$cluster" ] || put "$root/cluster" "$cluster" || unwritable
}

load() { # load TOKEN: sets at, phase, base, target
	case $1 in '' | .* | *[!A-Za-z0-9._-]*) end refused "not a token: $1" ;; esac
	token=$1 at=$root/attempts/$1
	[ -f "$at/phase" ] || end refused "there is no attempt $1 on this node"
	get "$at/phase"
	phase=$got
	read_turn "$at/turn"
}

read_turn() {
	while IFS=$tab read -r key value _; do
		case $key in
		base) base=$value ;;
		target) target=$value ;;
		combination) combination=$value ;;
		install | remove | step) return ;;
		esac
	done <"$1"
}

connection() { # the SSH connection that this call came over, also through sudo; empty where it came over none
	pid=$$ got=${SSH_CONNECTION-}
	while [ -z "$got" ] && [ "$pid" -gt 1 ]; do
		got=$(tr '\0' '\n' <"/proc/$pid/environ" | sed -n 's/^SSH_CONNECTION=//p')
		pid=$(sed -n 's/^PPid:[^0-9]*//p' "/proc/$pid/status")
	done
}

refuse_same_connection() { # that one still stands says nothing: a firewall may let it live and refuse every new one
	connection
	came=$got
	get "$at/came"
	[ -z "$came" ] || [ "$came" != "$got" ] ||
		end refused "this is the connection that activated; only a new one shows that the node can be reached"
}

refuse_beside_another() { # one attempt at a time
	get "$root/attempt"
	other=$got
	[ -n "$other" ] && [ "$other" != "$1" ] || return 0
	get "$root/attempts/$other/phase"
	case $got in
	activating | activated | rolling-back | stuck) end refused "attempt $other is $got on this node" ;;
	esac
}

# ---- Looking at files: one stat and one sha256sum for all of them ---------------------------------------

look() { # look LIST: what is there, unsorted, as files in $scratch
	each "$1" stat -c "%n$tab%F$tab%04a$tab%U:%G$tab%s$tab%d-%i-%.9Z" >"$scratch/stat" 2>/dev/null
	true >"$scratch/large"
	awk -F "$tab" -v large="$scratch/large" '
		$2 ~ /^regular/ { if ($5 > 8388608) print $6, $1 >large; else print $1 }
	' "$scratch/stat" | xargs -r sha256sum >"$scratch/sums" 2>/dev/null
	[ ! -s "$scratch/large" ] || large_sums <"$scratch/large" >>"$scratch/sums"
}

# Every health check would spend a second on a downloaded program. A write changes the ctime, which cannot be set back.
large_sums() (
	while read -r version path; do
		known=/run/windlass-sum-$version
		if ! read -r sum _ 2>/dev/null <"$known"; then
			sum=$(sha256sum 2>/dev/null <"$path") || continue
			rm -f "${known%-*}"-*
			(umask 077 && echo "$sum" >"$known")
		fi
		printf '%s  %s\n' "${sum%% *}" "$path"
	done
)

wanted() { # wanted MANIFEST: lines "path sha256 mode owner flags", serials as they were bound
	[ -f "$1" ] || return 0
	# Only records are opened: some awks end at a directory.
	{ ! exists "$root"/serials/* "$root"/serials/.[!.]* || find "$root/serials" -xtype f -printf '/%P\n'; } |
		root=$root awk -F "$tab" -v OFS="$tab" '
			!listed { noted[$0]; next }
			$4 ~ /serial/ && $6 in noted {
				record = ENVIRON["root"] "/serials" $6
				if ((getline line <record) > 0) {
					split(line, field)
					$1 = field[3]
				}
				close(record)
			}
			{ print $6, $1, $2, $3, $4 }
		' - listed=1 "$1"
}

expected() { # expected MANIFEST: the same, sorted
	wanted "$1" >"$scratch/bound" && sort "$scratch/bound"
}

drift() { # drift DIGEST: lines "drift path kind" for files that are not as this release says
	wanted "$root/releases/$1/manifest" >"$scratch/want" || end failed "cannot read the manifest of release $1"
	cut -f 1 "$scratch/want" >"$scratch/paths"
	look "$scratch/paths"
	# Two digests that are digits and one "e" would be compared as numbers, if they were not made strings.
	awk -F "$tab" -v OFS="$tab" '
		FILENAME == ARGV[1] { kind[$1] = $2; looks[$1] = $3 " " $4; next }
		FILENAME == ARGV[2] { sum[substr($0, 67)] = substr($0, 1, 64); next }
		!($1 in kind) { print "drift", $1, "missing"; next }
		kind[$1] !~ /^regular/ || (sum[$1] "") != ($2 "") { print "drift", $1, "modified"; next }
		looks[$1] != ($3 " " $4) { print "drift", $1, "attributes" }
	' "$scratch/stat" "$scratch/sums" "$scratch/want" || end failed "cannot compare release $1 with this node"
}

lists() { # the paths that this turn changes, as files in $scratch
	for list in change remove dirs zones zone-files plain adopt; do true >"$scratch/$list"; done
	wanted "$root/releases/$target/manifest" >"$scratch/want.target"
	set -- $?
	sort -t "$tab" -k 2 "$at/turn" | awk -F "$tab" -v to="$scratch/" '
		function add(list, text) { if (!added[list, text]++) print text >(to list) }
		FILENAME == ARGV[1] { if ($5 ~ /serial/) zone[$1]; next }
		$1 == "adopt" { printf "%s ", $2 >(to "adopt") }
		$1 == "remove" { add("change", $2); add("remove", $2) }
		$1 == "install" {
			add("change", $2)
			add(($2 in zone) ? "zone-files" : "plain", "." $2)
			if ($2 in zone) add("zones", $2)
			sub("/[^/]*$", "", $2)
			add("dirs", $2)
		}
	' "$scratch/want.target" - && [ "$1" = 0 ]
}

refuse_foreign() { # nothing that was changed by hand or is not ours is overwritten, unless adopted
	wanted "$root/releases/$base/manifest" >"$scratch/want.base" ||
		end failed "cannot read the manifest of release $base"
	get "$scratch/adopt"
	adopt=" $got "
	find_foreign
	[ -s "$scratch/refused" ] || return 0
	cat "$scratch/refused"
	end refused "files on the node differ from the last release, or are unmanaged: $(cut -f 2 "$scratch/refused" | head -n 5 | tr '\n' ' ')"
}

find_foreign() { # compares $scratch/change with what want.base and want.target say of it: refused and adopted, in $scratch
	look "$scratch/change"
	true >"$scratch/foreign"
	true >"$scratch/adopted"
	true >"$scratch/refused"
	awk -F "$tab" -v OFS="$tab" '
		function of(list, none) { return ((list, $1) in fact) ? fact[list, $1] : none }
		FILENAME == ARGV[1] { fact["base", $1] = $2 OFS $3 OFS $4; next }
		FILENAME == ARGV[2] { fact["target", $1] = $2; next }
		FILENAME == ARGV[3] { fact["stat", $1] = $2 OFS $3 OFS $4; next }
		FILENAME == ARGV[4] { fact["sum", substr($0, 67)] = substr($0, 1, 64); next }
		{ print $1, of("base", "-\t-\t-"), of("target", "-"), of("stat", "-\t-\t-"), of("sum", "-") }
	' "$scratch/want.base" "$scratch/want.target" "$scratch/stat" "$scratch/sums" "$scratch/change" >"$scratch/facts" ||
		end failed "cannot compare the files with this node"
	while IFS=$tab read -r path sha mode owner sha_new kind mode_now owner_now sha_now; do
		case $kind in
		-) [ "$sha" = - ] || [ "$sha_new" = - ] || suspect missing ;;
		regular*)
			[ "$sha $mode $owner" = "$sha_now $mode_now $owner_now" ] || [ "$sha_new" = "$sha_now" ] ||
				suspect "$([ "$sha" = - ] && echo 'not ours' || echo 'changed by hand')"
			;;
		symbolic*) suspect 'a symbolic link' ;;
		*) printf 'drift\t%s\t%s is in its place\n' "$path" "$kind" >>"$scratch/refused" ;;
		esac
	done <"$scratch/facts"
	excuse_conffiles
}

suspect() { # the file named by $path is not as expected: adopted, perhaps a package's, or refused
	case $adopt in
	*" $path "*) [ "$1" = missing ] || printf '%s\n' "$path" >>"$scratch/adopted" ;;
	*) if [ "$1" = 'not ours' ]; then
		printf '%s\n' "$path" >>"$scratch/foreign"
	else
		printf 'drift\t%s\t%s\n' "$path" "$1" >>"$scratch/refused"
	fi ;;
	esac
}

excuse_conffiles() { # a package's own configuration that nobody has edited may be replaced
	[ -s "$scratch/foreign" ] || return 0
	{
			dpkg-query -W -f '${Conffiles}\n' | sed -n 's/^ \(\/[^ ]*\) \([0-9a-f]\{32\}\).*/\2  \1/p'
		cat /var/lib/ucf/hashfile
	} 2>/dev/null | sort -u >"$scratch/conffiles"
	xargs md5sum <"$scratch/foreign" 2>/dev/null | sort | comm -12 - "$scratch/conffiles" | cut -c 35- | sort >"$scratch/pristine"
	sort -u "$scratch/foreign" | comm -23 - "$scratch/pristine" |
		sed "s/.*/drift$tab&${tab}not ours/" >>"$scratch/refused"
}

# ---- SOA serials: they change with the zone's text only, and only ever grow (RFC 1982) --------------------

recorded() { # recorded PATH: sets serial and canonical of a zone file
	serial=0 canonical=-
	[ -f "$root/serials$1" ] && IFS=$tab read -r serial canonical _ <"$root/serials$1"
}

# Zones that people keep have serials of any length, in places of their own, beside other numbers that look like one.
# Says line, bytes before it, and number; nothing where the first SOA record has no number that is a serial.
soa_reader='
function word(text, before) {
	if (owner) { owner = 0; return }
	if (field == 0) {
		if (toupper(text) ~ /^(IN|CH|HS|[0-9][0-9SMHDW]*)$/) return
		field = toupper(text) == "SOA" ? 1 : -1
	} else if (field > 0 && ++field == 4) {
		if (text ~ /^[0-9]+$/ && length(text) <= 10) {
			sub(/^0+/, "", text)
			print NR, before, text == "" ? 0 : text
		}
		exit
	}
}
{
	if (depth == 0) {
		if ($0 ~ /^\$/) next
		field = 0
		owner = $0 ~ /^[^ \t\r;()]/
	}
	for (i = 1; i <= length($0); i++) {
		c = substr($0, i, 1)
		if (c == ";") break
		if (c == "(") depth++
		else if (c == ")") { if (depth > 0) depth-- }
		else if (c !~ /[ \t\r]/) {
			begin = i
			quoted = 0
			for (; i <= length($0); i++) {
				c = substr($0, i, 1)
				if (c == "\\") i++
				else if (c == "\"") quoted = !quoted
				else if (!quoted && c ~ /[ \t\r;()]/) break
			}
			if (quoted) exit
			word(substr($0, begin, i - begin), begin - 1)
			i--
		}
	}
}'

soa() { # soa FILE: sets number, its SOA's serial, and line and before, its place; all 0 where there is none
	[ -f "$1" ] && awk "$soa_reader" "$1" >"$scratch/soa" 2>/dev/null && read -r line before number <"$scratch/soa" &&
		[ "$number" -le 4294967295 ] || line=0 before=0 number=0
}

replace_serial() { # replace_serial FILE: its SOA's serial becomes $serial; whether it can be read there afterwards
	soa "$1"
	[ "$line" -gt 0 ] && sed -i "${line}s/^\(.\{$before\}\)[0-9]*/\1$serial/" "$1" && soa "$1" && [ "$number" = "$serial" ]
}

ahead() { # ahead OTHER: whether this serial comes after $serial
	gap=$((($1 - serial) & 4294967295))
	[ "$1" -gt 0 ] && { [ "$serial" = 0 ] || { [ "$gap" -gt 0 ] && [ "$gap" -lt 2147483648 ]; }; }
}

raise_serial() { # raise_serial OTHER…: sets $serial above itself, these and today's
	for other in "$@" "$(date -u +%Y%m%d)00"; do
		! ahead "$other" || serial=$other
	done
	serial=$(((serial + 1) & 4294967295))
	[ "$serial" != 0 ] || serial=1
}

record() { # record DIR PATH TEXT-DIGEST: notes $serial and the digest of the file it was put into
	sum=$(sha256sum <"$at/bound$2")
	mkdir -p "$1${2%/*}" && put "$1$2" "$serial$tab$3$tab${sum%% *}"
}

bind_new() { # zone files of the target with their serials, in $at/bound; noted in $at/serials
	discard "$at/bound" "$at/serials"
	[ -s "$scratch/zones" ] || return 0
	mkdir -p "$at/bound" "$at/serials"
	(cd "$root/releases/$target/files" && each "$scratch/zone-files" cp -p --parents -t "$at/bound") || return 1
	while read -r path; do
		sha=$(grep "$tab$path\$" "$root/releases/$target/manifest" | cut -f 1)
		recorded "$path"
		soa "$path"
		# What the zone's other servers hold: this machine may be new.
		held=$(awk -F "$tab" -v path="$path" '$1 == "serial" && $2 == path { print $3 }' "$at/turn")
		[ "$canonical" = "$sha" ] && ! ahead "$number" && ! ahead "${held:-0}" || raise_serial "$number" "${held:-0}"
		sed -i "s/@WINDLASS_SERIAL@/$serial/g" "$at/bound$path" && record "$at/serials" "$path" "$sha" || return 1
	done <"$scratch/zones"
}

bind_old() { # the zones' old texts with a higher serial: with the old one, secondaries would keep the bad data
	rm -rf "$at/bound"
	mkdir -p "$at/bound"
	true >"$scratch/old"
	while read -r path; do
		sha=$(grep "$tab$path\$" "$root/releases/$base/manifest" 2>/dev/null | cut -f 1)
		mkdir -p "$at/bound${path%/*}"
		if [ -n "$sha" ]; then
			cp -p "$root/releases/$base/files$path" "$at/bound$path" || return 1
		elif tar -C "$at/bound" -xpf "$at/keep.tar" "./${path#/}" 2>/dev/null && [ ! -L "$at/bound$path" ]; then
			sha=adopted
		else
			continue
		fi
		recorded "$path"
		soa "$at/bound$path"
		[ "$canonical" = "$sha" ] && ! ahead "$number" || raise_serial "$number"
		if [ "$sha" != adopted ]; then
			sed -i "s/@WINDLASS_SERIAL@/$serial/g" "$at/bound$path" || return 1
		elif ! replace_serial "$at/bound$path"; then
			# As it was, from the copy: better an old serial than another number changed.
			say "no serial can be read in $path: put back as it was"
			continue
		fi
		record "$root/serials" "$path" "$sha" || return 1
		printf '.%s\n' "$path" >>"$scratch/old"
	done <"$scratch/zones"
}

# ---- Putting files in place ------------------------------------------------------------------------------

# Everywhere with the time of now: BIND loads a zone again only when its file is younger than what it has.
bring() { # bring DIR LIST: lays files of DIR beside their final places, with owner and mode
	[ -s "$2" ] || return 0
	discard "$scratch/broken"
	{ tar -C "$1" -cf - --no-recursion -T "$2" || true >"$scratch/broken"; } |
		(umask 022 && tar -C / -xmpf - --numeric-owner --transform "$beside") && [ ! -e "$scratch/broken" ]
}

swap() { # renames what was brought over what is there: each file is the old or the new one, never half
	while read -r dir; do
		[ -d "$dir/.windlass-new" ] || continue
		find "$dir/.windlass-new" -mindepth 1 -exec mv -f -t "$dir/" {} + && rmdir "$dir/.windlass-new" || return 1
	done <"$scratch/dirs"
}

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

keep() { # copies of every file about to change, before anything does
	while read -r path; do
		if [ -e "$path" ] || [ -L "$path" ]; then printf '.%s\n' "$path"; else printf '%s\n' "$path" >&3; fi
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

# ---- Units: what ran, and what is enabled, is noted before anything changes ------------------------------

links() { # every link that enables, masks or names a unit: "path target", sorted
	find /etc/systemd/system /run/systemd/system /etc/rc?.d -type l -printf '%p\t%l\n' 2>/dev/null | sort
}

changed_links() { # changed_links BEFORE: paths of the links that are not as they were then
	differing=$(links | comm -3 "$1" -)
	[ -z "$differing" ] || printf '%s\n' "$differing" | sed "s/^$tab//; s/$tab.*//" | sort -u
}

put_link() { # put_link PATH TARGET: never over a file
	[ -e "$1" ] && [ ! -L "$1" ] || (umask 022 && mkdir -p "${1%/*}" && ln -sfn "$2" "$1")
}

states() { # states LIST: for each of these units "load active enabled invocation job"
	xargs -r -d '\n' systemctl show -p Id -p LoadState -p ActiveState -p UnitFileState -p InvocationID -p Job -- <"$1" 2>/dev/null |
		awk -F = -v OFS="$tab" '
			function of(key) { return value[key] == "" ? "-" : value[key] }
			function tell() {
				if ("Id" in value) print of("LoadState"), of("ActiveState"), of("UnitFileState"), of("InvocationID"), of("Job")
				split("", value)
			}
			$0 == "" { tell(); next }
			{ value[$1] = $2 }
			END { tell() }
		'
}

note_units() { # before a step runs. Taking the node out of service may stop units, so that note stands
	[ ! -e "$at/drained" ] || [ ! -e "$at/units" ] || return 0
	discard "$at/units" "$at/relinked" "$at/links.back"
	links >"$at/links" && sed -n "s/^unit$tab//p" "$at/turn" >"$scratch/named" || return 1
	cut -f 1 "$scratch/named" >"$scratch/units"
	states "$scratch/units" | paste "$scratch/named" - >"$at/units.new" && mv -f "$at/units.new" "$at/units"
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
	cut -f 1 "$at/units" >"$scratch/units"
	states "$scratch/units" | paste "$at/units" - | awk -F "$tab" -v OFS="$tab" '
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

# ---- Steps, and going back -------------------------------------------------------------------------------

mark_log() { # what is logged from here on belongs to what is done next
	[ -s "$at/log" ] && log_mark=$(stat -c %s "$at/log" 2>/dev/null) || log_mark=0
	script=''
}

fail() { # fail WORDS: sets $failed, and $quoted to the bytes of the log since the mark. The first failure stands
	say "failed: $1"
	[ -z "$failed" ] || return 0
	failed=$1 quoted=$log_mark failed_script=$script failed_code=$code
	mark_log
	quoted=$quoted-$log_mark
}

steps() { # steps KIND: runs the turn's commands of this kind in order; says in $failed what failed
	failed='' quoted=''
	while IFS=$tab read -r key kind number limit label; do
		[ "$key" = step ] && [ "$kind" = "$1" ] || continue
		case " $spared" in *" $number "*) continue ;; esac
		say "$kind $number: $label"
		progress action "$label"
		mark_log
		script=$at/script/$kind-$number
		# `timeout` holds the lock as long as the step runs, even if this shell is killed; the step does not.
		WINDLASS_CHANGED=$at/changed WINDLASS_PROGRESS=$progress_file WINDLASS_WAIT=$scratch/wait-$kind-$number \
			timeout -k 5 "$limit" sh -c 'exec 9>&-; exec sh -eu "$1"' step "$script" \
			</dev/null >>"$at/log" 2>&1
		code=$?
		if [ "$code $kind" = '75 forward' ] &&
			{ [ -e "$scratch/wait-$kind-$number" ] || [ "$(head -n 1 "$script")" = '# windlass: once first' ]; }; then
			waits=yes
			fail "$label: not yet"
			return 1
		fi
		case $code in
		0) continue ;;
		124) fail "$label: not done within $limit seconds" ;;
		*) fail "$label: exit status $code" ;;
		esac
		# Going back, each service gets its chance.
		[ "$kind" = backward ] || return 1
	done <"$at/turn"
	[ -z "$failed" ]
}

read_timer() { # sets timer, its unit; now and deadline, in hundredths of a second. That of an older agent has the deadline 0
	get "$at/armed"
	timer=$got
	read -r now _ </proc/uptime
	now=$((${now%.*} * 100 + 1${now#*.} - 100))
	get "$at/deadline"
	case $got in "$timer "[1-9]*) deadline=${got#* } ;; *) deadline=0 ;; esac
}

arm() { # arm HUNDREDTHS: a timer of systemd's, so that it outlives us; the new one stands before the old one falls
	read_timer
	unit=windlass-deadman-$token-$now
	systemd-run -q --collect --unit="$unit" --on-active="${1}0ms" --timer-property=AccuracySec=100ms \
		--setenv=WINDLASS_ROOT="$root" sh "$self" deadman "$token" "$unit" 9>&- || return 1
	put "$at/armed" "$unit" && echo "$unit $((now + $1))" >"$at/deadline" || return 1
	[ -z "$timer" ] || systemctl stop "$timer.timer" 2>/dev/null
	return 0
}

# A timer that fires before the deadline arms another one. The file needs no sync, because a reboot rolls back anyway.
set_deadline() { # set_deadline SECONDS
	read_timer
	if [ "$deadline" -gt "$now" ] && [ "$deadline" -le $((now + $1 * 100)) ] && systemctl -q is-active "$timer.timer"; then
		echo "$timer $((now + $1 * 100))" >"$at/deadline"
	else
		arm $(($1 * 100))
	fi
}

disarm() {
	get "$at/armed"
	[ -z "$got" ] || systemctl stop "$got.timer" 2>/dev/null
	rm -f "$at/armed"
}

uptime_seconds() { cut -d . -f 1 /proc/uptime; }

is_blameless() { # is_blameless REASON: someone stopped the roll, or the worker died. That says nothing against the release
	case $1 in 'cancelled: '*) ;; *) return 1 ;; esac
}

put_reason() { # put_reason FILE REASON: without secrets, and as blameless as it was
	prefix=''
	! is_blameless "$2" || prefix='cancelled: '
	put "$1" "$prefix$(printf %s "${2#"$prefix"}" | scrub)"
}

begin_going_back() { # begin_going_back REASON: sets $cause. The first reason stands, whoever goes on after an interruption
	rm -f "$at/reserve"
	if [ ! -s "$at/cause" ]; then
		cause=$1
		# An older agent began it.
		case $phase in rolling-back | stuck) [ ! -s "$at/reason" ] || cause=$(cat "$at/reason") ;; esac
		put_reason "$at/cause" "$cause" || return 1
	fi
	cause=$(cat "$at/cause") && put "$at/reason" "$cause" && set_phase rolling-back
}

undo() { # files, kernel settings, steps and units; says in $failed what failed first
	mark_log
	if put_back 2>>"$at/log" && note_going; then
		restore_kernel && lasting='' || lasting=$(cut -d : -f 1 "$scratch/settings" | paste -s -d ' ')
		spare
		steps backward
		spared=''
		mark_log
		restore_units >>"$at/log" 2>&1 || fail "units are not as before: $(told_verbs)"
		[ -z "$lasting" ] || fail "only a reboot restores the kernel settings $lasting"
	else
		fail 'putting the files back'
	fi
	# Only on a worker's own node, and not after a reboot: unloads packet filter rules that still lock the owner out.
	[ ! -f /run/windlass-access.sh ] || timeout 120 sh /run/windlass-access.sh reopen "${at##*/}" >/dev/null </dev/null
	[ -z "$failed" ]
}

go_back() { # go_back REASON: as it was before this attempt. Every part of it may be repeated
	failed='' quoted=''
	export WINDLASS_ROLLBACK=1
	begin_going_back "$1" || {
		failed="cannot write to $root"
		return 1
	}
	undo || {
		[ -z "$will_retry" ] || [ "$(uptime_seconds)" -ge "$give_up" ] || return 1
		put "$at/reason" "$cause; rollback failed: $(printf %s "$failed" | scrub)"
		set_phase stuck
		return 1
	}
	[ ! -f "$at/release.old" ] || save "$root/releases/$target/release.json" <"$at/release.old"
	restore_fence
	point current "$base" && get "$at/previous" && point previous "${got:--}" && rm -f "$root/confirmed"
	if ! is_blameless "$cause"; then
		note rolled-back "$target"
		[ -z "$combination" ] || note failed "$combination"
	fi
	sync -f "$root"
	set_phase rolled-back || return 1
	disarm
	[ ! -e "$at/drained" ] || { steps undrain && rm -f "$at/drained"; }
	failed=''
}

note_going() { # what the steps do to links is undone, whenever they were killed
	[ -f "$at/units" ] || return 0
	[ -e "$at/relinked" ] || changed_links "$at/links" | save "$at/relinked" || return 1
	[ -e "$at/links.back" ] || links | save "$at/links.back" || return 1
	[ ! -f "$at/held" ] || [ -f "$root/held" ] || save "$root/held" <"$at/held"
}

note() { # note LIST DIGEST: the newest hundred, the latest last: every `status` tells them all
	{
		grep -vx "$2" "$root/$1" 2>/dev/null
		printf '%s\n' "$2"
	} | tail -n 100 >"$root/$1.new" && mv -f "$root/$1.new" "$root/$1"
}

clear_name() { # what was confirmed after all counts as failed no more
	for list in rolled-back failed; do
		[ -f "$root/$list" ] || continue
		grep -vx -e "$target" -e "${combination:-$target}" "$root/$list" >"$root/$list.new"
		mv -f "$root/$list.new" "$root/$list"
	done
}

put_back() {
	lists || return 1
	drop_brought
	bind_old || return 1
	# shellcheck disable=SC2086 # a list of options
	(umask 022 && tar -C / -xmpf "$at/keep.tar" $whole --transform "$beside") || return 1
	bring "$at/bound" "$scratch/old" || return 1
	sed 's,/[^/]*$,,' "$scratch/change" | sort -u >"$scratch/dirs"
	to_disk
	swap || return 1
	xargs -r rm -f <"$at/absent" || return 1
	drop_empty_dirs
	to_disk
}

failed_back() { # failed_back WHAT: the end of an activation that did not work
	what=$1 first_quoted=$quoted first_script=$failed_script first_code=$failed_code
	# A step may have any label.
	! is_blameless "$what" || what="failed: $what"
	why=$what
	# For `windlass status` without a worker, which has only what the nodes store.
	explained=$({ [ -z "$quoted" ] || quoted_log; } 2>/dev/null | tail -n 1 | grep -a '^error: .*; cause: ' | without_requests | scrub 900)
	[ -z "$explained" ] || ! grep -qs '^# windlass: finding ' "$failed_script" || why="${what%: exit status *}: ${explained#error: }"
	[ -z "$waits" ] ||
		why="cancelled: waits: $1: $(quoted_log | without_requests | scrub_end 16384 | grep -a . | tail -n 1 | cut -c -300)"
	# `logs` ends here, so that it does not quote the start of the old release.
	timeout 3 journalctl --sync 2>/dev/null
	date +%s.%6N 2>/dev/null >"$at/failed-at"
	if go_back "$why"; then
		quoted=$first_quoted failed_script=$first_script failed_code=$first_code
	else
		what="$what; rollback failed: $failed" waits=''
	fi
	tell_log
	printf 'phase\t%s\n' "$phase"
	end failed "$what"
}

# ---- Packages ---------------------------------------------------------------------------------------------

restore_policy() { # also after an installation that was killed
	[ -e "$root/policy-rc.d.ours" ] || return 0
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

install_packages() { # install_packages TURN
	[ -e "$root/installing" ] || grep -qE "^(package|either)$tab" "$1" || return 0
	sed -n "s/^package$tab//p" "$1" >"$scratch/packages"
	sed -n "s/^either$tab//p" "$1" >"$scratch/either"
	while read -r names; do
		# shellcheck disable=SC2086 # a list of names
		choose_package $names </dev/null
		printf '%s\n' "$got" >>"$scratch/packages"
	done <"$scratch/either"
	sort -u -o "$scratch/packages" "$scratch/packages"
	xargs -r dpkg-query -W -f '${db:Status-Abbrev}\t${Package}\n' <"$scratch/packages" 2>/dev/null |
		sed -n "s/^.i $tab//p" | sort -u | comm -23 "$scratch/packages" - >"$scratch/missing"
	[ ! -e "$root/installing" ] || finish_installation
	[ -s "$scratch/missing" ] || return 0
	missing=$(xargs <"$scratch/missing")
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
	timeout -k 10 900 dpkg --force-confdef --force-confold --configure -a </dev/null 9>&- >"$scratch/apt" 2>&1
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
	until timeout -k 10 "$apt_limit" apt-get -q "$@" </dev/null 9>&- >"$scratch/apt" 2>&1; do
		apt_lock=$(grep '^E: Could not get lock' "$scratch/apt") || return 1
		[ -n "${apt_deadline:-}" ] || { say "waiting for apt: $apt_lock"; progress line "waits for another apt to finish"; }
		[ "$(date +%s)" -lt "${apt_deadline:=$(($(date +%s) + 900))}" ] || return 1
		sleep 2 9>&-
	done
}

# ---- Files with a URL: the release says where, and the manifest gets the digest of what came --------------

fetch_files() {
	awk -F "$tab" '$4 ~ /fetch/ { print $1, $6 }' "$in/manifest" >"$scratch/fetch"
	while read -r digest path; do
		[ -f "$root/fetched/$digest" ] || fetch "$in/files$path" "$root/fetched/$digest"
		try "cannot keep $path" ln -f "$root/fetched/$digest" "$in/files$path"
		sum=$(sha256sum <"$in/files$path") && path=$path awk -F "$tab" -v OFS="$tab" -v sum="${sum%% *}" \
			'$6 == ENVIRON["path"] { $1 = sum } { print }' "$in/manifest" >"$scratch/manifest" &&
			cat "$scratch/manifest" >"$in/manifest" || unwritable
	done <"$scratch/fetch"
}

fetch() { # fetch WHERE-FROM FILE
	url=$(sed -n 's/^url //p' "$1") want=$(sed -n 's/^sha256 //p' "$1") inside=$(sed -n 's/^inside //p' "$1")
	download=$root/fetched/download
	mkdir -p "$root/fetched" || unwritable
	try "cannot fetch $url" curl -q -fsSgL --proto =http,https --connect-timeout 20 --max-time 1200 --max-filesize 2G \
		-o "$download" -- "$url" </dev/null 9>&-
	sum=$(sha256sum <"$download")
	[ "${sum%% *}" = "$want" ] || {
		rm -f "$download"
		end failed "$url has the sha256 ${sum%% *}, and the component expects $want"
	}
	if [ -n "$inside" ]; then
		unpacked >"$download.inside" 2>"$scratch/err" && [ -s "$download.inside" ] ||
			end failed "cannot extract $inside from $url: $(last_words)"
		mv -f "$download.inside" "$download"
	fi
	sync "$download" && mv -f "$download" "$2" || unwritable
}

unpacked() {
	case $(head -c 2 "$download" | tr -cd 'PK!<') in
	PK) unzip -p "$download" "$inside" ;;
	'!<') dpkg-deb --fsys-tarfile "$download" | tar -xOf - "./${inside#./}" ;;
	*) tar -xOf "$download" "$inside" || tar -xOf "$download" "./$inside" ;;
	esac </dev/null
}

# ---- Members of a system: between rolls -------------------------------------------------------------------

component() { # component NAME: sets at
	case $1 in '' | *[!a-z0-9-]*) end refused "not a component: $1" ;; esac
	name=$1 at=$root/components/$1
}

tell_components() {
	for path in "$root"/components/*/note "$root"/components/*/due-*; do
		[ -f "$path" ] || continue
		name=${path%/*}
		case $path in
		*/note) printf 'note\t%s\t%s\n' "${name##*/}" "$(base64 -w 0 "$path")" ;;
		*) printf 'due\t%s\t%s\n' "${name##*/}" "${path##*/due-}" ;;
		esac
	done
}

lock_component() { # lock_component KIND: only what restarts no member may overlap with other components' calls
	case $1 in
	note) set -- --shared ;;
	bootstrap | join | invite | forget) if grep -qx WINDLASS_PARALLEL=yes "$in/variables"; then set -- --shared; else set --; fi ;;
	*) set -- ;;
	esac
	# Two calls must not both clean up after a killed installation.
	[ ! -e "$root/policy-rc.d.ours" ] || set --
	lock 5 "$@"
	exec 7>>"/run/windlass-$name.writer"
	flock -w 5 7 || end busy "a step of $name is in progress"
}

alone() { # `state` may open the data, so it runs neither twice at once nor beside a job
	exec 8>>"/run/windlass-$name.lock"
	flock -w 10 8 || end busy "a step of $name is in progress"
}

ask() { # ask SCRIPT: sets said, or fails
	timeout -k 2 30 sh -eu "$1" </dev/null >"$scratch/said" 2>"$scratch/err" 7>&- 8>&- 9>&-
	code=$?
	said=$(tail -c 4096 "$scratch/said" | grep -a . | tail -n 1)
	# The worker compares ids and names, so an answer stays as it is. Any other line is only shown.
	printf '%s\n' "$said" | grep -qaxE '\s*(none|out|in)(\s+(id=\S+|position=[0-9]+|members=\S*))*\s*' ||
		said=$(grep -a . "$scratch/said" | tail -n 1 | scrub 4096)
	[ "$code" != 124 ] || echo "no answer within 30 seconds" >"$scratch/err"
	[ "$code" = 0 ] || [ -s "$scratch/err" ] || echo "exit status $code" >"$scratch/err"
	[ "$code" = 0 ]
}

stopped() { # stopped UNIT…: when each one stopped that ran in this boot and has not failed
	for unit; do
		[ "$(systemctl show -p ActiveState --value -- "$unit")" != inactive ] ||
			systemctl show -p InactiveEnterTimestampMonotonic --value -- "$unit"
	done | grep -vx 0
}

roll_is_near() { # a release was staged lately and has not had its turn; one that was refused stays so for ever
	! in_rolling_task || return 0
	get "$root/attempt"
	path=$root/attempts/$got/phase
	get "$path"
	[ "$got" = staged ] && [ -n "$(find "$path" -mmin -15)" ]
}

verb_state() { # verb_state NAME UNIT…
	component "${1-}"
	shift
	cat >"$scratch/state"
	alone
	if ask "$scratch/state"; then
		printf 'said\t%s\n' "$(printf %s "$said" | base64 -w 0)"
	else
		printf 'silent\t%s\n' "$(last_words | scrub 300 | base64 -w 0)"
	fi
	runs=yes inactive=''
	for activity in $(systemctl is-active -- "$@"); do
		case $activity in active | activating | reloading) ;; inactive) runs='' inactive=yes ;; *) runs='' ;; esac
	done
	[ -z "$runs" ] || printf 'runs\tyes\n'
	! roll_is_near || printf 'roll\tyes\n'
	true >>"/run/windlass-$name.stopped"
	[ -z "$inactive" ] || ! stopped "$@" | grep -qvxFf "/run/windlass-$name.stopped" || printf 'by-hand\tyes\n'
	end ok
}

refuse_other_note() { # refuse_other_note DIGEST
	sum=-
	[ ! -f "$at/note" ] || sum=$(sha256sum <"$at/note")
	[ "${sum%% *}" = "$1" ] || end refused "the membership record of $name has changed since it was read"
}

keep_note() { # from stdin
	mkdir -p "$at" && save "$at/note" && sync "$at" "$root/components" "$root" || unwritable
}

verb_note() { # verb_note NAME DIGEST
	component "$1"
	# A note that broke off must not take the place of a whole one.
	cat >"$scratch/note" && [ "$(tail -n 1 "$scratch/note")" = '}' ] || end failed "the upload was interrupted"
	lock_component note
	refuse_other_note "$2"
	keep_note <"$scratch/note"
	end ok
}

of_job() { # of_job KEY
	sed -n "s/^$1$tab//p" "$in/job"
}

verb_job() { # stdin: job, variables, input, script/; state and said, if it must still say that; note, for afterwards
	in=$scratch/in
	mkdir "$in"
	try "cannot unpack the job" tar -C "$in" -xzf - --no-same-owner --no-same-permissions
	component "$(of_job component)"
	lock_component "$(of_job kind)"
	alone
	get "$root/attempt"
	get "$root/attempts/$got/phase"
	case $got in activating | activated | rolling-back) end refused "a turn is in progress" ;; esac
	! systemctl -q is-active windlass-rolling-task || end refused "a turn is in progress"
	pointed current
	[ "$got" = "$(of_job release)" ] || end refused "this node now runs a different release"
	refuse_other_note "$(of_job note)"
	case $(of_job kind) in apply | once) [ -e "$at/due-$(of_job kind)" ] || end refused "it is done already" ;; esac
	[ "$(of_job kind)" != apply ] || ! roll_is_near || end refused "a roll is in progress"
	[ ! -f "$in/state" ] || { ask "$in/state" && [ "$said" = "$(cat "$in/said")" ]; } ||
		end refused "the state of this member has changed"
	mkdir -p "$at" && true >"$at/log" || unwritable
	if job_steps; then
		[ ! -f "$in/note" ] || keep_note <"$in/note"
		of_job clears | sed "s,^,$at/due-," | xargs -r rm -f
	fi
	if [ "$(of_job kind)" = remove ] || { [ -n "$failed" ] && [ -n "$(of_job stops)" ] && ! is_in; }; then
		surely_stop >>"$at/log" 2>&1
	fi
	# shellcheck disable=SC2046 # names of units have no spaces
	stopped $(of_job unit) >"/run/windlass-$name.stopped"
	[ -z "$failed" ] || {
		[ ! -s "$in/input" ] || invitation=$in/input
		tell_log
		end failed "$failed"
	}
	[ ! -f "$scratch/printed" ] || printf 'printed\t%s\n' "$(head -c 65536 "$scratch/printed" | base64 -w 0)"
	end ok
}

is_in() {
	[ -f "$in/state" ] && ask "$in/state" && [ "${said%% *}" = in ]
}

job_steps() {
	trim_progress
	printed=$at/log
	# An invitation may be a secret, and stays off the disk.
	[ "$(of_job kind)" != invite ] || printed=$scratch/printed
	grep "^step$tab" "$in/job" >"$scratch/steps"
	true >"$scratch/changed"
	while IFS=$tab read -r _ number limit label; do
		say "$name: $label"
		progress action "$name: $label"
		mark_log
		script=$in/script/$number
		WINDLASS_CHANGED=$scratch/changed WINDLASS_PROGRESS=$progress_file timeout -k 5 "$limit" \
			sh -c 'exec 7>&- 8>&- 9>&-; while IFS= read -r own; do export "$own"; done <"$1/variables"; exec sh -eu "$1/script/$2"' \
			step "$in" "$number" <"$in/input" >>"$printed" 2>>"$at/log"
		code=$?
		case $code in
		0) continue ;;
		75)
			case $(of_job kind) in apply | once) waits=yes ;; esac
			fail "$label: not yet"
			;;
		124) fail "$label: not done within $limit seconds" ;;
		*) fail "$label: exit status $code" ;;
		esac
		return 1
	done <"$scratch/steps"
}

surely_stop() { # a service that waits for others may not heed SIGTERM
	of_job unit | xargs -r timeout 60 systemctl stop -- && return 0
	of_job unit | xargs -r systemctl kill --signal=KILL --
	of_job unit | xargs -r timeout 60 systemctl stop --
}

# ---- Tasks: what `windlass run` starts ---------------------------------------------------------------------

task_dir() { # task_dir ID: sets in
	case $1 in '' | *[!a-z0-9]*) end refused "not the id of a task: $1" ;; esac
	in=/run/windlass-task-$1
}

verb_task_put() { # stdin: script, release, limit, argument/NAME, word/NUMBER; where they apply: disruptive, abandoned, raw, terminal, record
	task_dir "$1"
	mkdir "$scratch/in"
	try "cannot unpack the task" tar -C "$scratch/in" -xzf - --no-same-owner --no-same-permissions
	pointed current
	[ "$got" = "$(cat "$scratch/in/release")" ] || end refused "it has another release by now; try again"
	if [ -e "$scratch/in/disruptive" ]; then
		get "$root/attempt"
		get "$root/attempts/$got/phase"
		case $got in activating | activated | rolling-back) true ;; *) roll_is_near && { in_rolling_task || ! grep -qsxFf "$root/attempt" "$scratch/in/abandoned"; } ;; esac &&
			end refused "it is in a roll; try again when that has ended"
	fi
	rm -rf "$in"
	try "cannot store the task" mv "$scratch/in" "$in"
	end ok
}

# Values are read from files, so no shell parses them. The dot keeps newlines at their ends.
task_starter='
_in=$1
# The folder is gone if the task was stopped before its start.
echo $$ 2>/dev/null >"$_in/pid" || exit
_limit=$(cat "$_in/limit")
set --
for _file in "$_in"/argument/* "$_in"/word/*; do
	[ -f "$_file" ] || continue
	_value=$(cat "$_file" && echo .)
	case $_file in */word/*) set -- "$@" "${_value%.}" ;; *) export "${_file##*/}=${_value%.}" ;; esac
done
set -- sh -eu "$_in/script" "$@"
# Also without a limit: `timeout` makes the process group that task-end stops.
[ -e "$_in/terminal" ] || exec timeout -k 5 "$_limit" "$@"
[ "$_limit" = 0 ] || exec timeout --foreground "$_limit" "$@"
exec "$@"'

start_task() { # only the task gets standard error: this shell would add "Terminated" when it is stopped
	(exec sh -c "$task_starter" task "$in" 2>&4 3>&- 4>&- 8>&-)
	set -- $?
	echo "$1" >"$in/exit"
	[ "$1" != 137 ] || echo 'windlass: the task was killed' >&4
} 4>&2 2>/dev/null

# Unlike `scrub`, it passes each line on at once, and all other bytes as they are.
scrub_stream() { stdbuf -oL sed -f "$scratch/scrub.sed"; }

verb_task() { # verb_task ID
	task_dir "$1"
	# The task gets these signals as any command does. This shell outlives Ctrl-C to note the exit status.
	trap - HUP PIPE
	trap : INT QUIT
	if [ -e "$in/terminal" ]; then
		start_task
		return
	fi
	[ ! -e "$in/record" ] || lock_record || return
	known_secrets | awk 'length($0) >= 4 { print length($0), $0 }' | sort -k 1,1nr -k 2 | uniq | cut -d ' ' -f 2- |
		sed 's,[]\\/.*^$[],\\&,g; s,.*,s/&/<secret>/g,' >"$scratch/scrub.sed"
	{ start_task 2>&1 >&3 | scrub_stream >&2 3>&-; } 3>&1 | if [ -e "$in/raw" ]; then cat; else scrub_stream; fi
	[ ! -e "$in/record" ] || record_task
}

lock_record() { # a task never runs beside its timer's run
	at=$root/tasks/$(cat "$in/record")
	mkdir -p "$at" && exec 8>>"$at/lock" || return 1
	flock -n 8 && return 0
	echo "windlass: the task is already running on this node" >&2
	echo 1 >"$in/exit"
	return 1
}

record_task() { # as its timer does; not if it was interrupted
	get "$in/exit"
	[ -n "$got" ] && [ ! -e "$in/stopped" ] || return 0
	put "$at/last" "$(date +%s) $got started by \`windlass run\`"
	case $got in 0 | 75) touch "$at/success" ;; esac
}

verb_task_end() { # verb_task_end ID
	task_dir "$1"
	get "$in/exit"
	if [ -n "$got" ]; then
		printf 'exit\t%s\n' "$got"
	elif [ -f "$in/pid" ]; then
		true >"$in/stopped"
		get "$in/pid"
		stop_task "$got" 2>/dev/null
	fi
	rm -rf "$in"
	end ok
}

stop_task() { # stop_task PID: with its process group, if it has one
	kill -s TERM -- "-$1" || kill -s TERM "$1" || return 0
	give_up=$(($(uptime_seconds) + 6))
	while kill -s 0 -- "-$1" || kill -s 0 "$1"; do
		[ "$(uptime_seconds)" -lt "$give_up" ] || {
			kill -s KILL -- "-$1" "$1"
			return 0
		}
		sleep 0.1
	done
}

# ---- Verbs ------------------------------------------------------------------------------------------------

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
		[ "$got" = "$latest" ] || tell_attempt standing "$got"
		;;
	esac
	tell_attempt attempt "$latest"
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
		output=$({
			timeout -k 2 "$limit" env -i PATH="$PATH" HOME=/root LC_ALL=C.UTF-8 WINDLASS_NEW="$1/new" \
				sh -eu "$1/script/$number" <"$1/script/$number.in" 2>"$scratch/err"
			code=$?
			echo "$code" >"$scratch/code"
			[ "$code" = 0 ] || tail -n 3 "$scratch/err"
		} | { scrub 65536 && cat >/dev/null; } | base64 -w 0)
		answer_exit "answer$tab$number" "$output"
	done <"$1/questions"
	exit 0
}

tell_attempt() { # tell_attempt KEY TOKEN: and loads it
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
	printf 'phase\tstaged\n'
	end ok
}

verify() { # nothing counts before every file is what the manifest says, and nothing else is there
	[ -f "$in/manifest" ] && [ -f "$in/turn" ] && [ -f "$in/release.json" ] && [ -d "$in/files" ] ||
		end failed "the upload was interrupted: parts of the release are missing"
	[ -z "$(find "$in" ! -type f ! -type d -print -quit)" ] && [ "$(find "$in/files" -type f | wc -l)" = "$(wc -l <"$in/manifest")" ] ||
		end failed "the upload does not match its manifest"
	[ -s "$in/manifest" ] || return 0
	sed "s,^\([0-9a-f]\{64\}\)$tab.*$tab/\(.*\)\$,\1  ./\2," "$in/manifest" >"$scratch/sums"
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

tidy() { # releases and attempts that nothing refers to
	get "$root/confirmed"
	last=$got
	kept=" $token $last "
	pointed current
	releases=" $got $base $target "
	pointed previous
	releases="$releases$got "
	for path in "$root"/attempts/* "$root"/releases/*; do
		case "$kept$releases" in *" ${path##*/} "*) ;; *) rm -rf "$path" ;; esac
	done
	[ ! -d "$root/fetched" ] || find "$root/fetched" -type f -links 1 -delete
	# Another version may have staged, and is then the one that a boot calls.
	for path in "$root"/agent-*; do [ "$path" = "$self" ] || [ "$path" -ef "$root/agent" ] || rm -f "$path"; done
	[ "$(wc -l <"$root/journal")" -lt 20000 ] || { tail -n 10000 "$root/journal" >"$root/journal.new" && mv -f "$root/journal.new" "$root/journal"; }
}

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

answer_exit() { # answer_exit KEY OUTPUT
	read -r code <"$scratch/code"
	case $code in 124 | 137) code=timeout ;; esac
	printf '%s\t%s\t%s\n' "$1" "$code" "${2:--}"
}

verb_drain() {
	guard
	load "$2"
	[ "$1" = undrain ] || { note_units && cat /proc/sys/kernel/random/boot_id >"$at/drained"; } || unwritable
	steps "$1" || {
		tell_log
		end failed "$failed"
	}
	[ "$1" = drain ] || rm -f "$at/drained"
	end ok
}

verb_activate() { # verb_activate TOKEN SECONDS
	guard
	load "$1"
	case $phase in
	staged) ;;
	activated | confirmed)
		printf 'phase\t%s\n' "$phase"
		end ok "already $phase"
		;;
	activating) failed_back "the activation was interrupted" ;;
	*) refuse_phase ;;
	esac
	refuse_beside_another "$token"
	pointed current
	[ "$got" = "$base" ] || end refused "this node runs release $got, but the turn was planned over $base"
	pointed previous
	printf '%s\n' "$got" >"$at/previous"
	connection
	printf '%s\n' "$got" >"$at/came"
	lists || end failed "cannot read the manifest of release $target"
	refuse_foreign
	prepare
	set_deadline "$2" || end failed "cannot arm the rollback timer: systemd-run failed"
	set_phase activating || unwritable
	mark_log
	change_files 2>>"$at/log" || {
		fail 'putting the files in place'
		failed_back "$failed: $(quoted_log | tail -n 1)"
	}
	steps forward || failed_back "$failed"
	changed_links "$at/links" | save "$at/relinked" || failed_back "cannot write to $root"
	# The worker's time to come back begins now, however long the steps took.
	set_deadline "$2" || failed_back "cannot arm the rollback timer"
	set_phase activated || failed_back "cannot write to $root"
	printf 'phase\tactivated\n'
	end ok
}

prepare() { # all that may fail for want of space or rights, before anything has changed
	drop_brought
	true >"$scratch/err"
	{ note_kernel && note_units; } 2>>"$scratch/err" &
	prepare_files 2>>"$scratch/err"
	prepared=$?
	wait $! && [ "$prepared" = 0 ] && to_disk 2>>"$scratch/err" && return 0
	why=$(last_words)
	drop_brought
	end failed "nothing was changed: $why"
}

prepare_files() {
	cp "$scratch/change" "$at/changed" && keep && bind_new && bring "$root/releases/$target/files" "$scratch/plain" || return 1
	bring "$at/bound" "$scratch/zone-files" && reserve
}

reserve() { # the old files once more, in whole blocks, and something for notes
	size=$(($(stat -c %s "$at/keep.tar") + 4096 * $(wc -l <"$scratch/present") + 1048576))
	fallocate -l "$size" "$at/reserve" || head -c "$size" /dev/zero >"$at/reserve"
}

change_files() {
	[ ! -s "$at/new-dirs" ] || cat "$at/new-dirs" >>"$root/dirs" || return 1
	[ ! -d "$at/serials" ] || cp -R "$at/serials/." "$root/serials/" || return 1
	sync -f "$root" && swap && each "$scratch/remove" rm -f || return 1
	[ ! -s "$scratch/remove" ] || drop_empty_dirs
	release_links && to_disk
}

refuse_phase() {
	get "$at/reason"
	printf 'phase\t%s\n' "$phase"
	end refused "$phase: $got"
}

verb_extend() { # verb_extend TOKEN SECONDS
	guard
	load "$1"
	[ "$phase" = activated ] || [ "$phase" = confirmed ] || refuse_phase
	if [ "$phase" = activated ]; then
		refuse_same_connection
		set_deadline "$2" && true >"$at/met" || end failed "cannot arm the rollback timer"
	fi
	printf 'phase\t%s\n' "$phase"
	end ok
}

rename_release() { # the release says what this attempt calls it; what it said before is kept for going back
	own=$root/releases/$target/release.json
	[ -f "$at/release.old" ] || save "$at/release.old" <"$own" || return 1
	save "$own" <"$at/release.json"
}

note_fence() { # it tells which node has the newest release. A turn may confirm the release that is in force already
	get "$root/releases/$target/fence"
	[ "$target" != "$base" ] || [ -f "$at/fence.old" ] || put "$at/fence.old" "$got" || return 1
	get "$at/fence"
	put "$root/releases/$target/fence" "$got"
}

restore_fence() {
	[ -f "$at/fence.old" ] || return 0
	get "$at/fence.old"
	if [ -n "$got" ]; then put "$root/releases/$target/fence" "$got"; else rm -f "$root/releases/$target/fence"; fi
}

verb_confirm() {
	guard
	load "$1"
	case $phase in
	confirmed) ;;
	activated)
		refuse_same_connection
		rm -f "$at/reserve" "$at/cause" "$root/held"
		[ ! -f "$at/release.json" ] || rename_release || unwritable
		note_fence || unwritable
		put "$root/confirmed" "$token" && point previous "$base" && point current "$target" && sync -f "$root" &&
			set_phase confirmed || unwritable
		# A rollback days later must not undo what others have set since.
		{ changed_settings && cp "$scratch/settings" "$at/kernel" || discard "$at/kernel"; } &
		clear_name
		disarm
		discard "$at/bound" "$at/serials"
		tidy
		wait
		;;
	*) refuse_phase ;;
	esac
	printf 'phase\tconfirmed\n'
	end ok
}

verb_rollback() { # verb_rollback TOKEN REASON
	guard
	load "$1"
	case $phase in
	rolled-back) ;;
	staged)
		retire "$2"
		# It had no turn, or its drain failed: the roll went back all the same.
		is_blameless "$2" || [ -z "$combination" ] || note failed "$combination"
		;;
	confirmed)
		refuse_beside_another "$token"
		get "$root/confirmed"
		[ "$got" = "$token" ] || end refused "attempt $got was confirmed after $token"
		# From now on it is what must be gone on with, also where another was staged since.
		put "$root/attempt" "$token" || unwritable
		back_or_stuck "$2"
		;;
	*) back_or_stuck "$2" ;;
	esac
	printf 'phase\trolled-back\n'
	end ok
}

retire() { # retire REASON: an attempt that has changed nothing
	leave_no_trace
	put_reason "$at/reason" "$1" && set_phase rolled-back || {
		make_room
		put_reason "$at/reason" "$1" && set_phase rolled-back
	} || unwritable
	disarm
}

make_room() { # a full disk must not keep an attempt that has changed nothing from being over
	rm -rf "$at/keep.tar" "$at/bound"
	pointed previous
	[ "$target" = "$base" ] || [ "$target" = "$got" ] || rm -rf "$root/releases/$target"
}

leave_no_trace() { # of an attempt that has changed nothing
	lists
	drop_brought
	export WINDLASS_ROLLBACK=1
	[ ! -e "$at/drained" ] || { steps undrain && rm -f "$at/drained"; }
}

back_or_stuck() {
	go_back "$1" && return 0
	tell_log
	printf 'phase\t%s\n' "$phase"
	end failed "rollback: $failed"
}

verb_deadman() { # verb_deadman TOKEN UNIT: a timer that was replaced by a later one counts no more
	lock
	load "$1"
	read_timer
	case $phase in
	activating | activated)
		[ "$timer" = "$2" ] || end ok "another timer is armed"
		[ "$deadline" -le "$now" ] || ! arm $((deadline - now)) || end ok "the deadline was extended"
		# The release let the worker in: that it did not come again is not the release's fault.
		if [ -e "$at/met" ]; then
			back_or_stuck "cancelled: the worker reconnected, then stopped responding"
		else
			back_or_stuck "the release was not confirmed in time"
		fi
		;;
	rolling-back) back_or_stuck "the rollback was interrupted" ;;
	staged) retire "the release was not confirmed in time" ;;
	esac
	end ok "$phase"
}

is_unfinished() { # loads the latest attempt: whether it must go back, and in $why the reason
	get "$root/attempt"
	[ -n "$got" ] && [ -f "$root/attempts/$got/phase" ] || end ok "there is nothing to do"
	load "$got"
	get "$at/armed"
	case $phase in
	activated)
		systemctl -q is-active "${got:-none}.timer" && end ok "the rollback timer is armed"
		why="the node went down before the release was confirmed"
		;;
	activating) why="the activation was interrupted" ;;
	rolling-back | stuck) why="the rollback was interrupted" ;;
	*) return 1 ;;
	esac
}

verb_recover() {
	lock
	if is_unfinished; then back_or_stuck "$why"; elif [ "$phase" = staged ]; then leave_no_trace; fi
	end ok "$phase"
}

verb_boot_files() { # every service waits for this, so it waits for none
	lock 60
	# An interrupted installation had enabled these, and the boot was planned before their links were taken away.
	[ ! -s "$scratch/new-links" ] || sed -n "s,^[^$tab]*\.wants/\([^$tab]*\).*,\1,p" "$scratch/new-links" |
		xargs -r -d '\n' systemctl --no-block stop --
	is_unfinished || end ok "$phase"
	begin_going_back "$why" && put_back 2>>"$at/log" || end failed "cannot put the files back; windlass-recover.service tries again"
	! grep -q /systemd/ "$scratch/change" || systemctl daemon-reload
	end ok "$phase"
}

verb_boot_steps() {
	# A step cannot reload a service that is still starting.
	timeout 120 systemctl is-system-running --wait >/dev/null
	# What a service needs may come late: an address, another machine. But a member gets no job until this ends.
	give_up=$(($(uptime_seconds) + 300))
	for pause in ${WINDLASS_BOOT_PAUSES:-5 10 20 40 80} ''; do
		lock
		is_unfinished || break
		will_retry=$pause
		if [ -z "$pause" ]; then back_or_stuck "$why"; else go_back "$why"; fi && break
		[ "$phase" != stuck ] || end failed "$(cat "$at/reason")"
		say "trying again in $pause seconds"
		exec 9>&-
		sleep "$pause"
	done
	# A worker may have come since the boot, and taken the node out of service for its turn.
	[ "$phase" != staged ] || grep -qsxFf /proc/sys/kernel/random/boot_id "$at/drained" || leave_no_trace
	end ok "$phase"
}

verb_run() { # verb_run SECONDS
	cat >"$scratch/script"
	output=$({
		timeout -k 2 "$1" sh -eu "$scratch/script" </dev/null 2>&1
		echo $? >"$scratch/code"
	} | scrub 65536 | base64 -w 0)
	answer_exit exit "$output"
	end ok
}

# Explanations of a failure are read by others, so no line about a visitor's request leaves this node: neither who came
# nor what was asked for. Told by what access logs have in common: their time, a method with its target, a client's
# address, or the fields that name these.
methods='GET|HEAD|POST|PUT|DELETE|PATCH|OPTIONS|CONNECT|TRACE|PROPFIND|REPORT'
address='(([0-9]{1,3}\.){3}[0-9]{1,3}|([0-9a-f]{1,4}:){3,7}[0-9a-f:.]+|[0-9a-f:]*::[0-9a-f:.]*)'
asked='(url|uri|path)"? *[:=] *"?(/|https?:)'
answered='(status|code)[a-z_]*"? *[:=] *"?[1-5][0-9][0-9]([^0-9]|$)'
visitor='client|(remote|peer|source|src|user|real|forwarded)[-_ ]?(ip|addr|address|host|for)|[^a-z_]ip'

without_requests() {
	grep -avE "(^|[^A-Za-z])($methods)[]\"' :=,|]+(/|\*|[a-z]+://|[A-Za-z0-9.-]+:[0-9])|HTTP/[0-9.]+\" [0-9-]" |
		grep -aviE -e '\[[0-9]{1,2}/[a-z]{3}/[0-9]{4}[: ][0-9]{2}:[0-9]{2}:[0-9]{2}' \
			-e "method[\"' ]*[:=][\"' ]*($methods)([^a-z]|\$)" \
			-e "($visitor)[\"']*[]\"' :=@[(]+(0x[0-9a-f]+ )?$address" \
			-e "from ([^ ]*\[$address|$address port [0-9])" \
			-e "^(20[^ ]+ [^ ]+ [^ ]+: )?${address}[: ,].* [1-5][0-9][0-9]([ ,]|\$)" \
			-e '"(req|(http)?_?request(_?(uri|url|path|line|method|host|id))?|[a-z_]*user_?agent|referr?er)" *:' \
			-e "$asked.*$answered" -e "$answered.*$asked"
}

quoted_log() { # what the step printed that failed
	tail -c "+$((${quoted%-*} + 1))" "$at/log" | head -c "$((${quoted#*-} - ${quoted%-*}))"
}

tell_log() {
	[ -n "$quoted" ] || return 0
	printf 'log\t%s\n' "$(quoted_log 2>/dev/null | without_requests | scrub_end 16384 | base64 -w 0)"
	[ -z "$waits" ] || printf 'waits\tyes\n'
	[ -n "$failed_script" ] || return 0
	# The worker applies the step's `finding` to the log.
	printf 'status\t%s\ndirectives\t%s\n' "$failed_code" "$(sed -n '/^# windlass: /!q; p' "$failed_script" | base64 -w 0)"
}

# What programs write to their standard output is filed as `info`, and may be a stack trace. Those that know syslog say
# themselves what is a warning.
verb_logs() { # verb_logs UNIT LINES
	get "$root/attempt"
	at=$root/attempts/$got since=0
	[ -z "$got" ] || since=$(stat -c %.Y "$at/came" 2>/dev/null || stat -c %.Y "$at/fence" 2>/dev/null || echo 0)
	get "$at/failed-at"
	printf 'log\t%s\n' "$(journalctl -q -u "$1" -n 20000 --since "@$since" ${got:+--until "@$got"} --no-pager -o short-iso \
		_TRANSPORT=stdout + _TRANSPORT=journal + \
		_TRANSPORT=syslog PRIORITY=0 PRIORITY=1 PRIORITY=2 PRIORITY=3 PRIORITY=4 2>/dev/null |
		without_requests | count_equal | tail -n "$2" | scrub_end 65536 | base64 -w 0)"
	end ok
}

count_equal() { # lines that differ in time and process only: the last of them, with their number
	awk '
		$0 in seen { next } # logged to two places
		{
			seen[$0]
			text = $0
			sub(/^[^ ]+ [^ ]+ /, "", text)
			sub(/^[^ ]*\[[0-9]+\]: /, "", text)
			line[NR] = $0
			same[NR] = text
			last[text] = NR
			count[text]++
		}
		END {
			for (i = 1; i <= NR; i++)
				if (last[same[i]] == i) print line[i] (count[same[i]] > 1 ? " (" count[same[i]] " times)" : "")
		}
	'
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

verb_forget() {
	guard
	refuse_beside_another ''
	for unit in windlass-recover-files.service windlass-recover.service; do
		systemctl disable -q --now "$unit" 2>/dev/null
		rm -f "$unit_dir/$unit"
	done
	find "$root" -mindepth 1 -maxdepth 1 ! -name lock -exec rm -rf {} +
	end ok
}

main() {
	verb=${1-}
	[ $# = 0 ] || shift
	while [ $# -gt 1 ]; do
		case $1 in
		--fence) fence=$2 ;;
		--holder) holder=$2 ;;
		--cluster) cluster=$2 ;;
		--was) was=$2 ;;
		*) break ;;
		esac
		shift 2
	done
	scratch=$(mktemp -d /run/windlass.XXXXXX) || end failed "cannot write to /run"
	trap 'rm -rf "$scratch"' EXIT
	case $verb in
	inspect | listening | claim | forget | recover | job) "verb_$verb" ;;
	status) verb_status '' "${1-}" ;;
	glance) verb_status glance "${1-}" ;;
	boot-files) verb_boot_files ;;
	boot-steps) verb_boot_steps ;;
	state) verb_state "$@" ;;
	task) verb_task "${1-}" ;;
	task-put) verb_task_put "${1-}" ;;
	task-end) verb_task_end "${1-}" ;;
	read) verb_read '!p' ;;
	read-secret) verb_read p ;;
	stage | check | confirm | inside | asked | run) "verb_$verb" "${1-}" ;;
	drain | undrain) verb_drain "$verb" "${1-}" ;;
	activate | extend | rollback | deadman | logs | note) "verb_$verb" "${1-}" "${2-}" ;;
	*) end refused "there is no verb $verb" ;;
	esac
}

main "$@"
