# shellcheck shell=bash
# Runs in tests/lab/stack/desk.sh: deploys the whole stack, and keeps a profile in the folder $1/first-push.
profile=$1/first-push

# With a broker, only the web UI has the times of a roll's steps.
roll_steps() {
    local page
    grep -o '/clusters/example/reports/[0-9]*' "$profile/worker.log" | while read -r page; do
        echo "$page"
        api "$page" | sed -n '/<h3 id="turn-\|<li><time>/s/<[^>]*>//gp'
    done
}

# Since the machines booted.
processor_seconds() {
    grep -rs --include cpu.stat ^usage_usec /sys/fs/cgroup/{,unified/}"windlass-lab-$LAB"-* |
        awk '$2 >= 1e6 { gsub(/.*windlass-lab-[0-9]+-|\/cpu.stat.*/, "", $1); printf "%5d %s\n", $2 / 1e6, $1 }' | sort -rn
}

# A gap in the profile must not cost the measurement.
keep_profile() {
    set +e
    processor_seconds >"$profile/processor.log"
    on "$WORKER" 'journalctl --unit windlass --output cat' >"$profile/worker.log"
    roll_steps >"$profile/steps.log"
    for node in "${NODES[@]}"; do on "$node" 'journalctl --output short-unix' >"$profile/$node.log"; done
}

mkdir -p "$profile"
trap keep_profile EXIT
deploy | tee "$profile/milestones.log"
