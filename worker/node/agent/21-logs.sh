
# ---- Logs -----------------------------------------------------------------------------------------------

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
