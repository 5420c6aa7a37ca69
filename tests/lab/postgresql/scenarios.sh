# shellcheck shell=bash
# The steps of each test, as FILE:FUNCTION. WINDLASS_CASES selects some of them, with commas.

steps() {
    local step cases=${WINDLASS_CASES:-}
    trap 'diagnose >&2' EXIT
    for step; do
        if [[ -z $cases || ,$cases, == *",${step#*:},"* ]]; then play "${step%:*}" "${step#*:}"; fi
    done
    trap - EXIT
    progress passed
}

three_nodes() {
    steps site:{defined,first_push,grow} status:status_shown databases:password_rotated \
        faults:{strangers_refused,memory_within_budget,primary_killed,primary_frozen,primary_partitioned,power_cut} \
        restores:dropped_table status:stopped_member_alerts_once faults:only_nodes_find_primary
}

one_node() {
    steps site:{defined,first_push} databases:{users_and_removal,rotation_rolled_back} \
        moving:{container_moved,dumps_loaded} databases:engine_change_refused restores:{dead_store,rebuilt}
}

membership() {
    steps members:one_node outside:logical_slots members:grown outside:silent_resolver \
        advice:{harmless_commands,resynced,etcd_repaired,stale_standby_refused,overridden} members:secret_renewed \
        patroni:{patroni_killed,patroni_hung,primary_rebooted,switched_over,settings_changed,standby_far_behind} \
        members:{shrunk,rename_refused}
}

versions() {
    steps versions:installed members:one_node versions:{filled,obstacles_refused,conversion_killed,upgraded,downgraded} \
        members:grown versions:{primary_lost,interrupted_after_switch,downgraded_elsewhere,backed_up,cleaned_up}
}
