# shellcheck shell=sh disable=SC2154 # the line above sets task
cd "${WINDLASS_ROOT:-/var/lib/windlass}/rolling" 2>/dev/null || exit 0
if grep -qsxF "$task" run/task && ! grep -qxE 'closed|idle|done' run/phase && [ -n "$(find run/holder -mmin +15)" ]; then
	echo "it was interrupted; run it again to finish it"
	exit 1
fi
! cat "$task.failed" 2>/dev/null
