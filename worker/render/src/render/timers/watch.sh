# shellcheck shell=sh disable=SC2154 # the lines above set record, timer and late
fail() {
	printf '%s\n' "$1"
	exit 1
}
moment() { date -u -d "@$1" '+%F %T UTC'; }
systemctl is-active --quiet -- "$timer" || fail "$timer is not running"
if [ -f "$record/last" ] && read -r ended status line <"$record/last"; then
	case $status in 0 | 75) ;; *) fail "failed at $(moment "$ended") with status $status${line:+: $line}" ;; esac
fi
since=$(stat -c %Y "$record/installed" "$record/success" 2>/dev/null | sort -n | tail -n 1)
[ "$late" = 0 ] || [ $(($(date +%s) - ${since:-0})) -le "$late" ] || fail "late: no success since $(moment "${since:-0}")"
