# shellcheck shell=sh disable=SC2154 # the lines above set _record, _limit and _task
set -u
umask 077
export LC_ALL=C HOME=/root DEBIAN_FRONTEND=noninteractive
mkdir -p "$_record"
exec 9>>"$_record/lock"
flock -n 9 || exit 0
printf '%s\n' "$_task" >"$_record/script"
{
	timeout -k 5 "$_limit" sh -eu "$_record/script" 2>&1 9>&-
	echo $? >"$_record/status"
} | tee -p "$_record/output"
read -r _status <"$_record/status"
printf '%s %s %s\n' "$(date +%s)" "$_status" "$(grep -a . "$_record/output" | tail -n 1)" >"$_record/last.new"
mv -f "$_record/last.new" "$_record/last"
rm -f "$_record/output"
case $_status in 0 | 75) touch "$_record/success" ;; *) exit "$_status" ;; esac
