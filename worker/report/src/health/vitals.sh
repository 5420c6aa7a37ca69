# shellcheck shell=sh
# Prints the node's disks, its memory, and the state of each unit in "$@". It writes no file: the disk may be full.
disks() { df --block-size=1M --output=pcent,ipcent,avail,target "$@" 2>/dev/null | sed '1d; s/%//; s/%//; s/^/disk /'; }
disks /
# As in Debian 13. A database cannot commit without it.
disks -t tmpfs /tmp
# Only local file systems, because a dead network mount would hang; and only writable ones.
disks -t ext2 -t ext3 -t ext4 -t xfs -t btrfs -t zfs -t f2fs -t vfat | while read -r line; do
	[ ! -w "/${line#*/}" ] || printf '%s\n' "$line"
done
awk '$1 == "MemTotal:" { all = $2 } $1 == "MemAvailable:" { printf "memory %d\n", 100 - 100 * $2 / all }' /proc/meminfo
show() {
	systemctl show --property=LoadState,ActiveState,SubState,UnitFileState,Type,RemainAfterExit,TriggeredBy,ConditionResult,ConditionTimestampMonotonic -- "$@" 2>/dev/null |
		names=$* awk -v RS= '
			{ gsub(/\n/, " "); shown[NR] = $0 }
			END {
				count = split(ENVIRON["names"], name, " ")
				if (count > 1 && (NR != count || ENVIRON["names"] ~ /[*?[]/)) exit 1
				for (i = 1; i <= count; i++) print "unit", name[i], shown[i]
			}'
}
# One call for all, unless a pattern or a refused name keeps the answers from lining up with the names.
[ $# = 0 ] || show "$@" || for unit; do show "$unit" || true; done
