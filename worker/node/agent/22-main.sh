
# ---- Leaving the cluster, and the choice of the verb ----------------------------------------------------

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
	case $verb in glance | extend | listening | inside) ;; *) make_scratch ;; esac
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
	stage | check | confirm | asked | run) "verb_$verb" "${1-}" ;;
	drain | undrain) verb_drain "$verb" "${1-}" ;;
	activate | extend | rollback | deadman | logs | note | inside) "verb_$verb" "${1-}" "${2-}" ;;
	*) end refused "there is no verb $verb" ;;
	esac
}

main "$@"
