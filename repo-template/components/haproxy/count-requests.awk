# Written by Windlass (component haproxy). Changes made here are drift.
#
# Turns `show sess all` and lines of `option httplog` into sums. A request is a stranger's text, so only plain words of
# its path are printed, and every table has a limit.

BEGIN {
    periods = split(bounds, BOUND, " ") - 1
    DURATIONS = split("10 25 50 100 250 500 1000 2500 5000 10000", DURATION, " ")
    split("GET HEAD POST PUT PATCH DELETE OPTIONS PROPFIND REPORT", words, " ")
    for (i in words) METHOD[words[i]]
    split(sites, words, ",")
    for (i in words) WANTED[words[i]]
    OTHER = "- other"
    DEPTH = 5
    # Failures may take twice as much, so that a flood of harmless paths cannot hide them.
    MOST_CHILDREN = 50
    MOST_PATHS = 3000
    MOST_VISITORS = 20000
    # The agent passes on 64 KiB.
    MOST_BYTES = 60000
    LONG_WAIT = 5
    period = 1
    end = BOUND[periods + 1]
}

!in_log {
    if ($0 == "LOG") in_log = 1
    else read_session()
    next
}

$1 == "COMPLETE" { is_complete = 1; next }
$1 == "NEXT" { if ($2 > end) end = $2; next }

most_lines && ++lines > most_lines { is_complete = 1; exit }

# TIME PROCESS CLIENT DATE FRONTEND BACKEND/SERVER TIMERS STATUS BYTES COOKIE COOKIE TERMINATION CONNECTIONS … "REQUEST"
substr($6, 1, 5) == "site-" && split($7, timer, "/") == 5 && (quote = index($0, " \"")) {
    slash = index($6, "/")
    site = substr($6, 6, slash - 6)
    if (sites != "" && !(site in WANTED)) next
    while (period < periods && $1 + 0 >= BOUND[period + 1]) period++
    while (period > 1 && $1 + 0 < BOUND[period]) period--

    # A client that leaves before the answer gets a made-up status. After a long wait, it has given up. A stream
    # that the client resets ends in the phase D, even without an answer.
    has_left = $12 ~ /^[Cc][^DL]/ || $12 ~ /^CD/ && timer[4] < 0
    has_failed = has_left ? $12 ~ /^C[QCHD]/ && timer[5] + 0 >= 1000 * LONG_WAIT : $8 >= 500 || $8 < 100
    has_succeeded = !has_left && !has_failed && $8 < 400
    split(substr($0, quote + 2), request, " ")
    room = has_failed ? 2 : $8 != 404
    row = period " " site " " (by_instance ? substr($6, slash + 1) : "-") " " route(site, request[1], request[2], room)

    requests[row]++
    succeeded[row] += has_succeeded
    failed[row] += has_failed
    # Until the answer's head, so that downloads and WebSockets do not look slow.
    time = timer[4] >= 0 ? timer[2] + timer[3] + timer[4] : timer[5] + 0
    if (time < 0) time = 0
    millis[row] += time
    for (i = 1; i <= DURATIONS && time > DURATION[i]; i++) continue
    durations[row, i]++
    if (has_failed || has_succeeded) count_visitor(row, $3, has_failed)
}

END {
    if (!is_complete) exit 1
    choose_visitors()
    for (least = 2; size() > MOST_BYTES && merge_below(least); least *= 2) continue
    for (key in waiting) print "waiting", key, waiting[key]
    for (row in requests) text[row + 0] = text[row + 0] line(row) "\n"
    for (period = 1; period <= periods; period++) {
        printed += length(text[period])
        if (period > 1 && printed > MOST_BYTES) { end = BOUND[period]; break }
        printf "%s", text[period]
    }
    print "end", end
}

# A session whose request has arrived whole, and whose answer has not begun.
function read_session(    i) {
    for (i = 1; i <= NF; i++) {
        if ($i ~ /^backend=/) backend = substr($i, 9)
        else if ($i ~ /^server=/) server = substr($i, 8)
        else if ($i ~ /^age=/) is_old = $i ~ /[mhd]/ || substr($i, 5) + 0 >= LONG_WAIT
    }
    if (is_old && backend ~ /^site-/ && / status=-1 req\.st=MSG_(DONE|ENDING)/) waiting[substr(backend, 6) " " server]++
}

# `room` is the share of the limits that the request may fill with a new path.
function route(site, method, target, room,    segment, count, i, path, child, at) {
    if (!(method in METHOD)) return OTHER
    if (at = index(target, "?")) target = substr(target, 1, at - 1)
    # HTTP/2 logs whole URLs.
    if (substr(target, 1, 1) != "/" && !sub(/^https?:\/\/[^\/]*/, "", target)) return OTHER
    count = split(target, segment, "/")
    path = site " " method " "
    for (i = 2; i <= count && i <= DEPTH + 1; i++) {
        if (segment[i] == "") continue
        child = path "/" segment[i]
        if (!(child in paths)) {
            if (!room && is_word(segment[i])) return OTHER
            if (!is_word(segment[i]) || children[path] >= room * MOST_CHILDREN) child = path "/*"
            if (!(child in paths)) {
                if (path_count >= room * MOST_PATHS) return OTHER
                paths[child]
                path_count++
                children[path]++
            }
        }
        path = child
    }
    path = substr(path, length(site) + 2)
    return path ~ / $/ ? path "/" : path
}

# Anything else may be an id or a token. Capitals count only at the start of a word, and a digit only as in `v2`.
function is_word(segment) {
    return length(segment) <= 24 && segment ~ /^[._]?([a-z]|[A-Z][a-z][a-z])([a-z]|[._-][a-z]|[A-Z][a-z][a-z])*[0-9]?$/ &&
        segment !~ /[a-z][a-z][a-z][a-z][a-z][a-z][a-z][a-z][a-z][a-z][a-z][a-z][a-z][a-z][a-z][a-z]/
}

function count_visitor(row, client, has_failed,    key) {
    sub(/:[0-9]+$/, "", client)
    key = row SUBSEP client
    if (!(key in answers)) {
        if (visitor_count >= (1 + has_failed) * MOST_VISITORS) return
        visitor_count++
    }
    answers[key]++
    if (has_failed) failures[key]++
}

# Each row names the visitor with the most failures, or else with the most answers.
function choose_visitors(    key, part, row, own) {
    for (key in answers) {
        split(key, part, SUBSEP)
        row = part[1]
        own = key in failures ? failures[key] : 0
        if (own > visitor_failed[row] || own == visitor_failed[row] + 0 && answers[key] - own > visitor_succeeded[row]) {
            visitor[row] = part[2]
            visitor_failed[row] = own
            visitor_succeeded[row] = answers[key] - own
        }
    }
}

# Tells a few visitors apart. Millions of addresses share each number.
function pseudonym(address,    i, sum) {
    for (i = 1; i <= length(address); i++) sum = (sum * 31 + index("0123456789abcdef.:", substr(address, i, 1))) % 997
    return sum + 0
}

# Large numbers are printed with %.0f, because %d of older awks ends at 2^31.
function line(row,    i, spread) {
    for (i = 1; i <= DURATIONS + 1; i++) spread = spread (i > 1 ? "," : "") ((row, i) in durations ? durations[row, i] : 0)
    return sprintf("row %s %.0f %.0f %.0f 0 %.0f %s %d %.0f %.0f", row, requests[row], succeeded[row], failed[row],
        millis[row], spread, pseudonym(visitor[row]), visitor_succeeded[row], visitor_failed[row])
}

function size(    row, bytes) {
    for (row in requests) bytes += length(line(row)) + 1
    return bytes
}

# Adds the minor rows to their site's `other`. Returns whether there was a route left.
function merge_below(least,    row, part, minor, other, i, has_routes) {
    for (row in requests) {
        split(row, part, " ")
        other = part[1] " " part[2] " " part[3] " " OTHER
        if (row == other) continue
        has_routes = 1
        if (requests[row] + 100 * failed[row] < least) minor[row] = other
    }
    for (row in minor) {
        other = minor[row]
        requests[other] += requests[row]
        succeeded[other] += succeeded[row]
        failed[other] += failed[row]
        millis[other] += millis[row]
        for (i = 1; i <= DURATIONS + 1; i++) if ((row, i) in durations) durations[other, i] += durations[row, i]
        delete requests[row]
    }
    return has_routes
}
