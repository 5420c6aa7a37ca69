# Every test belongs to exactly one suite. tests/README.md explains how they are run.
#
#   tests          `BINARY` or `BINARY PREFIX`, as cargo-nextest prints them. The longest match decides.
#   inputs         prefixes of paths. A change to such a file makes the suite due.
#   whole_product  every file of the program, its starter and its package is an input too.
#   default        it is part of `make test`, and so runs after every change.
#   needs          groups of scripts/setup.sh.
#   image          the lab's base image, or `vm` for the virtual machine's. Its ignored tests boot machines, or need root otherwise.
#   variable       it is skipped unless this environment variable is set.
#   debian_12      `also`: it runs again on Debian 12, as the suite NAME-12. `only`: its machines have Debian 12 instead of 13.
#   always_in_ci   CI runs it for every change.
#   on_demand      it is never due, and CI leaves it out. It runs by name, and in `make test-all`.

# `make test-release` runs these in order, with the optimised program. Each component of the starter needs a suite that shows it with the real programs.
release:
  minutes: 150
  suites:
    # `make test`: the unit tests, the real checkers, the surface of earlier releases.
    - suite: test
    # The long searches, and the tables of definitions that the program must accept or refuse.
    - suite: searches
    # From empty machines to an application that is released on push, rolled back, and survives the loss of its node.
    - { suite: tutorial, components: [dns-failover, rabbitmq] }
    # `make demo`: checked first, rolled back on failure, guarded against lockouts, and a component of the owner's.
    - suite: demo
    # The README's commands on an empty Debian 13, then an application and a second machine.
    - { suite: quick-start, components: [wireguard] }
    # Sites, zones and databases on six machines, through the loss of a VPS and a restore.
    - suite: whole-stack
      components: [
        backup-store, backups, base, bind-primary, bind-secondary, consul, consul-dns, container-firewall, databases, db-proxy, fail2ban,
        firewall, galera, gluster, haproxy, hello, home-dns, icinga2, icinga2-agent, netfilter, openvpn, python-library, registry,
        registry-trust, sshd, stacks, swarm, tinc, windlass-worker, xinetd,
        ]
    # The Django site under write load: PostgreSQL grows to three nodes, loses its primary and all power, and gets a table back.
    - { suite: postgresql-site, components: [etcd, postgresql, postgresql-databases] }
    # What earlier releases stored.
    - suite: stored-state
    - { suite: backups-store, components: [backup-offsite] }
    - { suite: dnssec, components: [dnssec] }
    - { suite: forwards-nat, components: [nat] }
    - { suite: real-kernel-gre, components: [gre] }
    - { suite: upgrades, components: [upgrades] }

# Every file below these must be an input of some suite.
guarded: [repo-template/, tests/tests/, worker/]

suites:
  # make test

  - name: quick
    default: true
    needs: [broker, scripts]
    tests:
      - windlass-model
      - windlass-render
      - windlass-engine
      - windlass-report
      - windlass-adapters
      - windlass-service
      - windlass-operations
      - windlass-cli
      - "windlass::integration components_doc::"
      - "windlass::integration regressions::"
      - "windlass::integration template::"
      - windlass-tests
      - "windlass-tests::e2e architecture::"
      - windlass-tests::bin/suites
      - "windlass-tests::e2e cli::"
      - "windlass-tests::e2e components::"
      - "windlass-tests::e2e forge::held::"
      - "windlass-tests::e2e forge::quirks::"
      - "windlass-tests::e2e forge::rights::"
      - "windlass-tests::e2e kept::databases::"
      - "windlass-tests::e2e members::lifecycle::"
      - "windlass-tests::e2e queue::conforms::rabbitmq_3::rabbitmq_keeps_"
      - "windlass-tests::e2e queue::conforms::the_workers_own_"
      - "windlass-tests::e2e queue::conforms::two_with_one_table_"
      - "windlass-tests::e2e setup::only_"
      - "windlass-tests::e2e setup::tests_"
      - "windlass-tests::e2e setup::without_root_"
      - "windlass-tests::e2e setup::without_nextest_the_"
      - "windlass-tests::e2e setup::a_run_"
      - "windlass-tests::e2e systems::reload::"
      - "windlass::integration daemon::routes::"
      - "windlass::integration definitions::together::all_components_"
      - "windlass::integration digests::"
      - "windlass::integration manual::"
      - "windlass::integration schemas::"
      - "windlass::integration starter_checks::"
      - "windlass::integration surface::"
    inputs:
      - repo-template/components/python-library/
      - CHANGELOG.md
      - SECURITY.md
      - docs/
      - repo-template/.gitattributes
      - repo-template/README.md
      - repo-template/docs/
      - tests/tests/architecture
      - tests/components/
      - tests/manual/
      - tests/shellcheck/
      - tests/tests/components.rs
      - tests/tests/main.rs
      - worker/tests/components_doc.rs
      - worker/tests/digests.rs
      - worker/tests/regressions
      - worker/tests/snapshots/
      - worker/tests/template
      - worker/tests/main.rs
      - worker/tests/manual.rs
      - worker/tests/schemas.rs
      - worker/tests/starter_checks.rs
      - worker/tests/surface/
      - worker/model/src/backoff.rs
      - worker/model/src/codes/
      - worker/model/src/collect.rs
      - worker/model/src/finding.rs
      - worker/model/src/ids.rs
      - worker/model/src/percent.rs
      - worker/model/src/shell.rs
      - worker/report/src/schema.rs
      - worker/model/src/snapshot
      - worker/model/src/yaml
      - worker/catalog/
      - worker/operations/src/copies/
      - worker/service/src/json_output.rs
      - worker/src/
      - worker/service/src/schema.rs
      - worker/build.rs
      - worker/Cargo.toml
      - worker/model/Cargo.toml
      - worker/model/src/lib.rs
      - worker/render/Cargo.toml
      - worker/render/src/lib.rs
      - worker/engine/Cargo.toml
      - worker/engine/src/lib.rs
      - worker/report/Cargo.toml
      - worker/report/src/lib.rs
      - worker/import/Cargo.toml
      - worker/adapters/Cargo.toml
      - worker/adapters/src/lib.rs
      - worker/service/Cargo.toml
      - worker/service/src/lib.rs
      - worker/operations/Cargo.toml
      - worker/operations/src/lib.rs
      - worker/cli/Cargo.toml

  - name: smoke
    default: true
    image: core
    tests:
      - "windlass-tests::e2e bad_input::a_service_that_does_not_come_back_"
    inputs: []

  - name: recorded-forges
    default: true
    variable: WINDLASS_RECORDED_ANSWERS
    tests:
      - "windlass-tests::e2e forge::recorded::"
    inputs: []

  # Without machines

  - name: searches
    always_in_ci: true
    needs: [restic, scripts]
    tests:
      - "windlass-adapters check::runner::tests::hostile::a_fork_bomb_"
      - "windlass::integration regressions::harmful_"
      - "windlass::integration regressions::names"
      - "windlass::integration regressions::ports"
      - "windlass::integration regressions::published_"
      - "windlass::integration regressions::warnings_"
      - "windlass::integration template::a_role_whose_"
      - "windlass::integration template::refusals::a_value_of_"
      - "windlass::integration template::refusals::where_"
      - "windlass-engine members::search::"
      - "windlass-engine releases::simulation::tests::ten_thousand_"
      - "windlass-engine roll::tests::exhaustive::"
      - "windlass-engine roll::tests::random::"
      - "windlass-engine traffic::simulation::"
      - "windlass-model acme::tests::due::failures_"
      - "windlass-model yaml::tests::hostile_"
      - "windlass-render render::fuzz_tests::"
      - "windlass-report preview::tests::before::five_megabytes_"
      - "windlass-report preview::tests::hostile::no_text_"
      - "windlass-report preview::tests::hostile::the_limit_"
      - "windlass-report report::mutation_tests::"
      - "windlass-report report::node_addresses::tests::a_long_line_"
      - "windlass-service deploy::tests::corrected::a_correction_of_any_"
      - "windlass-service deploy::tests::corrected::an_earlier_"
      - "windlass-service deploy::tests::corrected::the_revert_"
      - "windlass-service inbound::forge_webhooks::tests::signed_nonsense_"
      - "windlass-service inbound::git_hook::tests::signed_nonsense_"
      - "windlass-service roll::tests::faults::a_worker_killed_at_any_"
      - "windlass-service roll::tests::turns::a_roll_that_gives_way_"
      - "windlass-service roll::tests::turns::a_worker_killed_at_any_"
      - "windlass-service roll::tests::turns::a_worker_that_wakes_at_any_"
      - "windlass-service roll::tests::turns::any_fault_"
      - "windlass-tests::e2e cli::examples::"
      - "windlass-tests::e2e cli::formats::"
      - "windlass-tests::e2e cli::keys::"
      - "windlass-tests::e2e cli::terminal::"
      - "windlass-tests::e2e components::the_slow_"
      - "windlass-tests::e2e forge::clients::"
      - "windlass-tests::e2e forge::quirks::an_item_after_"
      - "windlass-tests::e2e forge::setting_up::"
      - "windlass-tests::e2e secrets::"
      - "windlass-tests::e2e worker_install::replicas::"
      - "windlass::integration definitions::"
      - "windlass::integration starter_checks::a_rich_rule_"
      - "windlass::integration starter_checks::rules_of_ufw_"
      - "windlass::integration starter_checks::the_zone_for_"
    inputs:
      - repo-template/components/
      - tests/components/backup_
      - tests/tests/cli
      - tests/tests/components.rs
      - tests/tests/forge/
      - tests/tests/secrets.rs
      - tests/tests/worker_install/replica
      - packaging/replicate.sh
      - worker/operations/src/setup/push_sources.sh
      - worker/adapters/src/check/
      - worker/adapters/src/forge/
      - worker/catalog/
      - worker/tests/regressions
      - worker/tests/template
      - worker/engine/src/
      - worker/model/src/
      - worker/operations/src/copies/
      - worker/render/src/
      - worker/report/src/preview/
      - worker/report/src/report/
      - worker/service/src/deploy/
      - worker/service/src/inbound/
      - worker/service/src/roll/
      - worker/tests/definitions/
      - worker/tests/starter_checks.rs

  - name: daemon
    image: core
    needs: [broker, mail, monitoring, ntfy]
    tests:
      - "windlass-tests::e2e components::the_manuals_prometheus_"
      - "windlass-tests::e2e forge::"
      - "windlass-tests::e2e lab::"
      - "windlass-tests::e2e setup::"
      - "windlass-tests::e2e suites::"
      - "windlass-tests::e2e worker_install::following::"
      - "windlass::integration daemon::"
    inputs:
      - Makefile
      - docs/access.md
      - docs/monitoring.md
      - packaging/monitoring/
      - repo-template/hooks/
      - scripts/
      - tests/lab/
      - tests/manual/prometheus_samples.py
      - tests/src/bin/suites/
      - tests/src/forge/
      - tests/src/lab/
      - tests/tests/forge
      - tests/tests/lab.rs
      - tests/tests/setup.rs
      - tests/tests/suites.rs
      - tests/tests/worker_install/following.
      - worker/adapters/src/forge/
      - worker/adapters/src/git/
      - worker/adapters/src/queue/amqp/broadcast.rs
      - worker/adapters/src/tls_client.rs
      - worker/cli/src/wait.rs
      - worker/engine/src/follower/
      - worker/operations/src/notify
      - worker/report/src/health/serving.rs
      - worker/service/src/config/
      - worker/service/src/daemon/
      - worker/service/src/deploy/review_gate.rs
      - worker/service/src/inbound/
      - worker/service/src/notify/
      - worker/service/src/overview/deployment.rs
      - worker/service/src/periodic.rs
      - worker/service/src/preview/
      - worker/service/src/pull_request/
      - worker/service/src/roll/progress.rs
      - worker/service/src/telemetry.rs
      - worker/service/src/web/
      - worker/service/src/worker_state.rs
      - worker/tests/daemon/

  - name: previews
    needs: [page]
    tests:
      - "windlass::integration endless::"
      - "windlass::integration preview_page::"
      - "windlass::integration untrusted::"
    inputs:
      - worker/render/src/check/
      - worker/engine/src/effects
      - worker/report/src/preview/
      - worker/adapters/src/check/
      - worker/service/src/pipeline/
      - worker/service/src/preview/
      - worker/service/src/web/previews/
      - worker/tests/endless.rs
      - worker/tests/preview_page.rs
      - worker/tests/untrusted/

  - name: queue
    needs: [broker, rabbitmq4]
    tests:
      - "windlass-tests::e2e queue::"
      - "windlass-tests::e2e broker::"
    inputs:
      - Cargo.lock
      - docker/compose.yaml
      - docker/rabbitmq.conf
      - tests/broker/
      - tests/src/broker/
      - tests/tests/broker.rs
      - tests/tests/queue
      - worker/adapters/src/queue/
      - worker/adapters/src/store/

  # The engine

  - name: agent
    image: core
    tests:
      - "windlass-tests::e2e agent::"
    inputs:
      - tests/tests/agent
      - worker/engine/src/observed.rs
      - worker/model/src/release
      - worker/model/src/stored/
      - worker/node/
      - worker/service/src/members/interrupt.sh
      - worker/service/src/members/step_bytes.sh
      - worker/adapters/src/node/
      - worker/adapters/src/ports
      - worker/adapters/src/secrets/registry.rs

  - name: rolls
    image: core
    tests:
      - "windlass-tests::e2e bad_input::"
      - "windlass-tests::e2e bootstrap::"
      - "windlass-tests::e2e cli::outcomes::"
      - "windlass-tests::e2e cli::rollback::"
      - "windlass-tests::e2e cli::the_life_of_"
      - "windlass-tests::e2e machines::first::"
      - "windlass-tests::e2e machines::once::"
      - "windlass-tests::e2e machines::placement::"
      - "windlass-tests::e2e machines::remote::"
    inputs:
      - tests/tests/bad_input.rs
      - tests/tests/bootstrap.rs
      - tests/tests/cli
      - tests/tests/machines/first.rs
      - tests/tests/machines/once.rs
      - tests/tests/machines/placement.rs
      - tests/tests/machines/remote.rs
      - worker/adapters/src/node/
      - worker/adapters/src/probe/
      - worker/cli/src/
      - worker/engine/src/members/
      - worker/engine/src/outcome.rs
      - worker/engine/src/plan/
      - worker/engine/src/probe/
      - worker/engine/src/roll/
      - worker/engine/src/stored/
      - worker/model/src/gate
      - worker/model/src/reason/
      - worker/model/src/stored/
      - worker/node/
      - worker/operations/src/
      - worker/render/src/gates/
      - worker/report/src/report/
      - worker/service/src/daemon/waiting_roll.rs
      - worker/service/src/members/
      - worker/service/src/roll/

  - name: crash
    image: core
    needs: [clock]
    tests:
      - "windlass-tests::e2e clock::"
      - "windlass-tests::e2e crash::"
      - "windlass-tests::e2e crash_worker::"
      - "windlass-tests::e2e installed::"
    inputs:
      - packaging/windlass.
      - tests/tests/clock.rs
      - tests/tests/crash.rs
      - tests/tests/crash_worker.rs
      - tests/tests/installed.rs
      - worker/cli/src/worker_checkout.rs
      - worker/engine/src/roll/
      - worker/node/
      - worker/service/src/daemon/run.rs
      - worker/service/src/daemon/shutdown.rs
      - worker/service/src/daemon/systemd.rs
      - worker/service/src/deploy/
      - worker/service/src/roll/

  - name: regressions
    image: core
    needs: [broker]
    tests:
      - "windlass-tests::e2e regressions::"
    inputs:
      - tests/tests/regressions
      - worker/adapters/src/probe/behaviour.rs
      - worker/adapters/src/probe/http
      - worker/engine/src/acceptance.rs
      - worker/engine/src/probe/
      - worker/engine/src/regression/
      - worker/engine/src/stored/plan.rs
      - worker/service/src/deploy/acceptance.rs
      - worker/service/src/roll/baseline.rs
      - worker/service/src/roll/comparison.rs

  - name: maintenance
    image: core
    tests: ["windlass-tests::e2e regressions::rolls::maintenance_"]
    inputs:
      - repo-template/components/haproxy/haproxy.cfg.tera
      - tests/tests/regressions
      - worker/engine/src/roll/edited_lines.rs
      - worker/render/src/gates/site_probes.rs

  - name: worker-install
    image: core
    tests:
      - "windlass-tests::e2e worker_install::"
    inputs:
      - docs/ci.md
      - packaging/install.sh
      - packaging/windlass.
      - repo-template/components/windlass-worker/
      - tests/tests/worker_install
      - worker/cli/src/remote_worker/
      - worker/operations/src/remote_worker/
      - worker/operations/src/setup/
      - worker/adapters/src/node/shell.rs

  - name: worker-failover
    image: core
    tests:
      - "windlass-tests::e2e worker_install::three_workers::"
    inputs:
      - packaging/install.sh
      - packaging/replicate.sh
      - repo-template/components/rabbitmq/
      - tests/tests/worker_install/fixture.rs
      - tests/tests/worker_install/three_workers.rs
      - worker/cli/src/remote_worker/
      - worker/operations/src/remote_worker/

  - name: machines
    image: core
    tests:
      - "windlass-tests::e2e machines::"
    inputs:
      - tests/tests/machines
      - worker/model/src/model/
      - worker/engine/src/plan/
      - worker/engine/src/probe/
      - worker/engine/src/stored/
      - worker/model/src/stored/
      - worker/service/src/deploy/moved_nodes.rs
      - worker/service/src/deploy/zone_serials.rs
      - worker/adapters/src/node/

  - name: tasks
    image: core
    tests:
      - "windlass-tests::e2e failover_drill::"
      - "windlass-tests::e2e machines::tasks::"
      - "windlass-tests::e2e upgrades::schedule::"
      - "windlass-tests::e2e upgrades::turns::"
    inputs:
      - docs/clustered-components.md
      - tests/tests/failover_drill.rs
      - tests/tests/machines/tasks.rs
      - tests/tests/upgrades
      - worker/adapters/src/node/
      - worker/cli/src/drill.rs
      - worker/cli/src/task.rs
      - worker/engine/src/plan/rolling_task/
      - worker/model/src/release/
      - worker/model/src/stored/
      - worker/node/
      - worker/operations/src/drill/
      - worker/operations/src/task/
      - worker/render/src/render/rolling_task
      - worker/render/src/render/tasks.rs
      - worker/render/src/render/timers
      - worker/report/src/health/drill/
      - worker/service/src/daemon/rolling_tasks.rs
      - worker/service/src/health/nodes.rs
      - worker/service/src/roll/rolling_task/
      - worker/service/src/web/ui/grid.rs

  - name: upgrades
    image: stack
    debian_12: only
    tests:
      - "windlass-tests::e2e upgrades::packages::"
    inputs:
      - repo-template/components/upgrades/
      - tests/lab/mirror.sh
      - tests/tests/upgrades/packages.rs

  - name: upgrades-load
    image: stack
    debian_12: only
    on_demand: true
    needs: [authority]
    tests:
      - "windlass-tests::e2e upgrades::load::"
    inputs:
      - repo-template/components/upgrades/
      - tests/tests/upgrades/load.rs

  - name: upgrades-release
    image: members
    debian_12: only
    on_demand: true
    tests:
      - "windlass-tests::e2e upgrades::release::"
    inputs:
      - repo-template/components/upgrades/
      - tests/tests/upgrades/release.rs

  - name: upgrades-postgresql
    image: stack
    debian_12: only
    on_demand: true
    tests:
      - "windlass-tests::e2e upgrades::postgresql::"
    inputs:
      - repo-template/components/upgrades/
      - tests/tests/upgrades/postgresql.rs
      - tests/tests/upgrades/postgresql.txt

  - name: real-kernel
    image: vm
    debian_12: only
    on_demand: true
    tests:
      - "windlass-tests::e2e real_kernel::"
    inputs:
      - tests/lab/vm/
      - tests/src/vm.rs
      - tests/tests/real_kernel.rs
      - worker/node/

  - name: real-kernel-gre
    image: vm
    debian_12: only
    on_demand: true
    tests:
      - "windlass-tests::e2e real_kernel_gre::"
    inputs:
      - repo-template/components/gre/
      - tests/lab/vm/
      - tests/src/vm.rs
      - tests/tests/real_kernel_gre.rs

  - name: forwards-nat
    image: stack
    tests:
      - "windlass-tests::e2e forwards::nat::"
    inputs:
      - repo-template/components/firewall/
      - repo-template/components/nat/
      - tests/tests/forwards/fixture.rs
      - tests/tests/forwards/nat.rs

  - name: forwards-and-bans
    image: stack
    tests:
      - "windlass-tests::e2e forwards::gre::"
      - "windlass-tests::e2e forwards::xinetd::"
      - "windlass-tests::e2e systems::fail2ban::"
      - "windlass-tests::e2e systems::request_log::"
    inputs:
      - repo-template/components/fail2ban/
      - repo-template/components/firewall/
      - repo-template/components/gre/
      - repo-template/components/tinc/
      - repo-template/components/xinetd/
      - tests/lab/gre-stand-in.sh
      - tests/tests/forwards
      - tests/tests/systems/fail2ban.rs
      - tests/tests/systems/request_log.rs
      - repo-template/components/haproxy/component.yaml
      - repo-template/components/haproxy/count-requests.sh
      - repo-template/components/haproxy/dropped-logs.lua
      - repo-template/components/haproxy/unit.conf

  - name: stored-state
    image: stack
    debian_12: only
    needs: [broker]
    tests:
      - "windlass-tests::e2e kept::"
    inputs:
      - repo-template/components/backup
      - repo-template/components/stacks/
      - tests/compat/
      - tests/lab/webhook.py
      - tests/tests/kept
      - worker/engine/src/regression/baseline.rs
      - worker/engine/src/stored/
      - worker/model/src/release
      - worker/model/src/stored/
      - worker/node/
      - worker/adapters/src/queue/
      - worker/adapters/src/store/

  - name: recorder
    image: stack
    debian_12: only
    needs: [authority, broker]
    tests:
      - "windlass-tests::e2e kept::applications::the_applications_of_a_release_are_recorded"
      - "windlass-tests::e2e kept::followed::a_followed_application_of_a_release_is_recorded"
      - "windlass-tests::e2e kept::recorder::"
    inputs:
      - docs/clustered-components.md
      - tests/tests/kept

  - name: demo
    image: core
    needs: [authority]
    tests:
      - "windlass-tests::e2e story::demo::"
    inputs:
      - tests/demo/
      - tests/src/cluster/
      - tests/src/demo/
      - tests/tests/story/demo.rs

  - name: story
    image: core
    needs: [authority, broker, page]
    tests:
      - "windlass-tests::e2e web_ui::"
      - "windlass-tests::e2e story::"
      - "windlass-tests::e2e story::demo::every_step_does_so_"
    inputs:
      - Cargo.lock
      - repo-template/cluster.yaml
      - repo-template/components/base/
      - repo-template/components/hello/
      - repo-template/nodes/
      - repo-template/sites/
      - repo-template/zones/
      - tests/demo/
      - tests/src/browser.rs
      - tests/src/cluster/
      - tests/src/demo/
      - tests/tests/web_ui.rs
      - tests/tests/story
      - worker/render/src/component/
      - worker/render/src/render/
      - worker/report/src/report/alert.rs
      - worker/service/src/deploy/distributed_roll.rs
      - worker/service/src/overview/
      - worker/service/src/web/ui/

  - name: application-health
    image: core
    needs: [page]
    tests:
      - "windlass-tests::e2e application_health::"
    inputs:
      - tests/tests/application_health.rs
      - worker/cli/src/status.rs
      - worker/report/src/health/tables.rs
      - worker/service/src/daemon/health_
      - worker/service/src/daemon/status_socket.rs
      - worker/service/src/roll/application_log.rs
      - worker/service/src/overview/short_status.rs
      - worker/service/src/web/ui/grid.rs
      - worker/service/src/web/ui/logs.

  - name: incidents-sites
    image: core
    needs: [page]
    tests:
      - "windlass-tests::e2e members::incidents::of_one_node"
      - "windlass-tests::e2e members::incidents::of_addresses"
      - "windlass-tests::e2e members::incidents::whole_series_of_sites_"
    inputs:
      - tests/tests/members/incidents.rs
      - tests/tests/members/on_call.rs
      - worker/cli/src/status.rs
      - worker/report/src/health/
      - worker/report/src/report/alert.rs
      - worker/service/src/daemon/health_
      - worker/service/src/health/

  - name: incidents-members
    image: members
    needs: [page]
    tests:
      - "windlass-tests::e2e members::incidents::of_the_mesh"
      - "windlass-tests::e2e members::incidents::whole_series_of_members_"
    inputs:
      - tests/tests/members/incidents.rs
      - tests/tests/members/on_call.rs
      - worker/report/src/health/advice.rs
      - worker/report/src/health/causes.rs
      - worker/report/src/health/facts.rs
      - worker/report/src/health/tracker.rs
      - worker/report/src/report/members.rs

  - name: real-gitea
    image: core
    on_demand: true
    tests:
      - "windlass-tests::e2e forge::real_gitea::"
    inputs:
      - tests/gitea/
      - tests/tests/forge/real_gitea.rs
      - worker/service/src/deploy/unresolved.rs
      - worker/service/src/preview/
      - worker/service/src/pull_request/

  - name: workers
    image: core
    needs: [authority, broker]
    tests:
      - "windlass-tests::e2e shared::"
    inputs:
      - tests/tests/shared
      - worker/adapters/src/queue/
      - worker/engine/src/roll/turns.rs
      - worker/service/src/deploy/
      - worker/service/src/roll/turns.rs

  # Certificates

  - name: edge-programs
    image: core
    needs: [authority, newer-pebble]
    tests:
      - "windlass-adapters check::runner::tests::hostile::many_processes_"
      - "windlass-service acme::tests::"
      - "windlass-service certificates::renewer::"
      - "windlass::integration certificates::"
      - "windlass::integration definitions::import::"
      - "windlass::integration definitions::traffic::"
      - "windlass::integration definitions::visitors::"
      - "windlass::integration zones::"
      - "windlass-tests::e2e components::their_edge_"
      - "windlass-tests::e2e onboarding::cloudflare::"
    inputs:
      - tests/tests/onboarding/cloudflare.
      - worker/cli/src/doctor_
      - tests/bench/edge.py
      - tests/components/edge_
      - tests/components/trial_proxy.py
      - repo-template/components/stacks/windlass_stacks/trial/
      - repo-template/components/bind-
      - repo-template/components/haproxy/
      - worker/adapters/src/check/
      - worker/adapters/src/dns_client.rs
      - worker/adapters/src/secrets/
      - worker/cli/src/import.rs
      - worker/import/src/
      - worker/model/src/acme/
      - worker/model/src/model/
      - worker/service/src/acme/
      - worker/service/src/certificates/
      - worker/service/src/http01_tokens.rs
      - worker/tests/certificates/
      - worker/tests/definitions/
      - worker/tests/zones/

  - name: https
    image: core
    needs: [authority, broker]
    tests:
      - "windlass-tests::e2e https::"
    inputs:
      - repo-template/components/bind-
      - tests/tests/https
      - worker/adapters/src/dns_client.rs
      - worker/model/src/acme/
      - worker/service/src/acme/
      - worker/service/src/certificates/
      - worker/service/src/deploy/restore_certificates.rs

  - name: dnssec
    image: stack
    needs: [authority]
    tests:
      - "windlass-tests::e2e dnssec::"
    inputs:
      - repo-template/components/bind-
      - repo-template/components/dnssec/
      - tests/tests/dnssec

  - name: name-servers
    image: stack
    needs: [authority]
    tests:
      - "windlass-tests::e2e dnssec::keys::"
      - "windlass-tests::e2e home::hidden_primary::"
      - "windlass-tests::e2e home::split_dns::"
    inputs:
      - repo-template/components/bind-
      - repo-template/components/dnssec/
      - repo-template/components/home-dns/
      - tests/tests/dnssec
      - tests/tests/home/fixture.rs
      - tests/tests/home/hidden_primary.rs
      - tests/tests/home/split_dns.rs

  - name: https-renewal
    image: core
    needs: [authority]
    tests:
      - "windlass-tests::e2e https::by_itself::"
      - "windlass-tests::e2e https::in_place::"
      - "windlass-tests::e2e https::renewal::"
    inputs:
      - repo-template/components/haproxy/
      - tests/tests/https
      - worker/model/src/acme/
      - worker/service/src/acme/
      - worker/service/src/certificates/

  # The starter's systems

  - name: app-add
    tests:
      - "windlass::integration definitions::app::"
    inputs: [worker/operations/src/app/, worker/operations/src/pull/, worker/cli/src/pull.rs, worker/operations/src/backup/, worker/report/src/health/backup_layout.rs, worker/operations/src/setup/, worker/cli/src/app, repo-template/components/stacks/windlass_stacks/diagnosis/, worker/model/src/model/compose/, worker/tests/definitions/app, tests/lab/frameworks/]

  - name: systems
    image: core
    tests:
      - "windlass-tests::e2e systems::"
      - "windlass-tests::e2e ubuntu::"
    inputs:
      - repo-template/components/base/
      - repo-template/components/bind-
      - repo-template/components/firewall/
      - repo-template/components/haproxy/
      - repo-template/components/sshd/
      - tests/tests/systems
      - tests/tests/ubuntu
      - worker/model/src/encrypted_secrets.rs
      - worker/model/src/secrets.rs

  - name: network
    image: core
    tests:
      - "windlass-tests::e2e systems::firewall::"
      - "windlass-tests::e2e systems::firewall_before::"
      - "windlass-tests::e2e systems::firewall_private::"
      - "windlass-tests::e2e systems::mesh::"
      - "windlass-tests::e2e systems::router::"
    inputs:
      - repo-template/components/firewall/
      - repo-template/components/netfilter/
      - repo-template/components/tinc/
      - repo-template/components/wireguard/
      - tests/tests/systems

  - name: members
    image: members
    needs: [broker]
    tests:
      - "windlass-tests::e2e members::club::"
      - "windlass-tests::e2e members::fetched::"
      - "windlass-tests::e2e members::operations::plans_"
    inputs:
      - docs/clustered-components.md
      - tests/tests/members.rs
      - tests/tests/members/club.rs
      - tests/tests/members/fetched.rs
      - tests/tests/members/fixture.rs
      - tests/tests/members/lifecycle.rs
      - tests/tests/members/operations.rs
      - worker/cli/src/candidate.rs
      - worker/cli/src/silent_ports.rs
      - worker/engine/src/members/
      - worker/engine/src/plan/members.rs
      - worker/engine/src/roll/blame.rs
      - worker/node/
      - worker/report/src/report/log_excerpt.rs
      - worker/service/src/daemon/membership_monitor.rs
      - worker/service/src/daemon/rolled_commit.rs
      - worker/service/src/members/

  - name: galera
    image: members
    debian_12: also
    tests:
      - "windlass-tests::e2e members::galera::"
    inputs:
      - repo-template/components/galera/
      - tests/tests/members/fixture.rs
      - tests/tests/members/galera.rs
      - tests/tests/members/lifecycle.rs
      - tests/tests/members/steps.sh
      - worker/engine/src/members/
      - worker/service/src/members/

  - name: galera-data
    image: members
    needs: [mariadb]
    tests:
      - "windlass-tests::e2e members::galera::advice_"
      - "windlass-tests::e2e members::galera::conversions_"
      - "windlass-tests::e2e members::galera::defaults_"
      - "windlass-tests::e2e members::galera::transfers_"
    inputs:
      - repo-template/components/galera/
      - repo-template/components/python-library/
      - tests/components/galera_conversions.py
      - tests/components/mariadb_fixture.py
      - tests/tests/members/galera
      - tests/tests/members/steps.sh
      - worker/cli/src/recovery

  - name: galera-faults
    image: members
    tests:
      - "windlass-tests::e2e members::galera::whole_"
      - "windlass-tests::e2e members::operations::a_database_"
    inputs:
      - repo-template/components/galera/
      - tests/tests/members/fixture.rs
      - tests/tests/members/galera.rs
      - tests/tests/members/operations.rs
      - worker/cli/src/recovery
      - worker/engine/src/members/
      - worker/engine/src/roll/blame.rs
      - worker/node/
      - worker/report/src/report/log_excerpt.rs
      - worker/service/src/members/

  - name: main-job
    image: stack
    always_in_ci: true
    needs: [authority, python]
    tests:
      - "windlass-tests::e2e applications::main_job::"
    inputs:
      - repo-template/components/stacks/
      - tests/lab/images/
      - tests/src/applications/
      - tests/tests/applications/everyday.rs
      - tests/tests/applications/main_job.rs

  - name: applications
    image: stack
    needs: [authority]
    tests:
      - "windlass-tests::e2e applications::releases::"
    inputs:
      - repo-template/components/haproxy/count-requests.
      - worker/cli/src/traffic.rs
      - worker/engine/src/traffic/
      - worker/service/src/daemon/outages.rs
      - worker/service/src/daemon/traffic_
      - worker/service/src/overview/of_traffic.rs
      - worker/service/src/roll/traffic_soak.rs
      - worker/service/src/traffic/
      - repo-template/components/databases/
      - repo-template/components/db-proxy/
      - repo-template/components/gluster/
      - repo-template/components/stacks/
      - repo-template/components/swarm/
      - tests/lab/images/
      - tests/src/applications/
      - tests/tests/applications

  - name: applications-network
    image: stack
    needs: [authority]
    tests:
      - "windlass-tests::e2e applications::forwards::"
      - "windlass-tests::e2e applications::isolation::"
      - "windlass-tests::e2e components::their_packet_rules_"
    inputs:
      - repo-template/components/container-firewall/
      - repo-template/components/firewall/
      - repo-template/components/nat/
      - tests/packets/
      - tests/tests/applications/forwards.rs
      - tests/tests/applications/isolation.rs
      - worker/model/src/model/compose/forwards.rs

  - name: applications-data
    image: stack
    needs: [python]
    tests:
      - "windlass-tests::e2e applications::data::a_resync_keeps_files_and_volumes"
      - "windlass-tests::e2e applications::data::data_outside_volumes_outlasts_upgrades_and_removals"
      - "windlass-tests::e2e applications::data::only_a_lasting_fault_of_an_image_fails_its_roll"
      - "windlass-tests::e2e applications::data::storage_is_left_only_with_consent"
    inputs:
      - repo-template/components/gluster/
      - repo-template/components/stacks/
      - repo-template/components/swarm/
      - repo-template/components/upgrades/
      - tests/lab/images/
      - tests/tests/applications/data

  - name: applications-moves
    image: stack
    needs: [postgresql]
    tests:
      - "windlass-tests::e2e applications::data::data_moves_without_losing_a_write"
      - "windlass-tests::e2e applications::data::databases_on_another_node_get_folders_and_passwords"
      - "windlass-tests::e2e applications::data::output_is_unaltered_and_logs_stay_masked"
    inputs:
      - repo-template/components/stacks/
      - tests/lab/images/
      - tests/tests/applications/data
      - worker/cli/src/app_tasks.rs
      - worker/cli/src/task.rs
      - worker/operations/src/db/
      - worker/operations/src/task/

  - name: applications-builds
    image: stack
    needs: [python]
    tests:
      - "windlass-tests::e2e applications::data::one_node_builds_an_image_for_all"
    inputs:
      - repo-template/components/stacks/
      - tests/lab/images/
      - tests/tests/applications/data
      - worker/model/src/model/compose/build

  - name: applications-handover
    image: stack
    debian_12: also
    needs: [python]
    tests:
      - "windlass-tests::e2e applications::data::one_node_fails_no_request_during_releases"
    inputs:
      - repo-template/components/python-library/
      - repo-template/components/backups/windlass_backups/swarm.py
      - repo-template/components/haproxy/haproxy.cfg.tera
      - repo-template/components/stacks/
      - tests/lab/images/
      - tests/tests/applications/data
      - worker/engine/src/traffic/trial
      - worker/service/src/roll/trials.rs

  - name: applications-one-node
    image: stack
    needs: [authority, python]
    tests:
      - "windlass-tests::e2e applications::data::services_recover_"
      - "windlass-tests::e2e applications::one_node::"
    inputs:
      - repo-template/components/stacks/
      - tests/lab/images/
      - tests/src/applications/
      - tests/tests/applications
      - worker/report/src/report/failure.rs

  - name: backups-galera
    image: stack
    tests:
      - "windlass-tests::e2e backups::galera::"
    inputs:
      - repo-template/components/backup
      - repo-template/components/galera/galera.cnf.tera
      - tests/tests/backups

  - name: backups-commands
    image: stack
    tests:
      - "windlass-tests::e2e backups::rebuild::commands_"
    inputs:
      - repo-template/components/backup
      - worker/cli/src/backup.rs
      - worker/operations/src/backup/
      - worker/operations/src/task/chain.rs
      - tests/tests/backups

  - name: backups-restore
    image: stack
    tests:
      - "windlass-tests::e2e backups::rebuild::a_stack_on_"
    inputs:
      - repo-template/components/backup
      - repo-template/components/stacks/windlass_stacks/roll/pauses.py
      - repo-template/components/stacks/windlass_stacks/swarm/services.py
      - worker/cli/src/task.rs
      - worker/operations/src/task/
      - tests/tests/backups

  - name: revocation
    image: stack
    tests:
      - "windlass-tests::e2e backups::rebuild::a_stack_serves_"
    inputs:
      - repo-template/components/backups/windlass_backups/offsite
      - repo-template/components/sshd/authorized-keys.sh
      - repo-template/components/sshd/block-keys.sh
      - repo-template/components/wireguard/
      - worker/cli/src/revoke.rs
      - worker/model/src/model/revocations.rs
      - worker/render/src/render/secret_holders.rs
      - worker/service/src/deploy/readmission.rs
      - worker/service/src/deploy/releases/secret_values.rs
      - worker/operations/src/revoke/
      - tests/tests/backups/revoke.sh

  - name: real-s3
    image: stack
    on_demand: true
    needs: [restic]
    tests:
      - "windlass-tests::e2e backups::rebuild::minio_"
    inputs:
      - repo-template/components/backups/windlass_backups/offsite
      - worker/adapters/src/s3.rs
      - worker/operations/src/backup/kit
      - worker/operations/src/backup/offsite
      - tests/tests/backups/s3.sh

  - name: backups-tables
    image: stack
    needs: [mariadb, postgresql]
    tests:
      - "windlass-tests::e2e backups::galera::awkward_"
      - "windlass-tests::e2e backups::postgresql::"
      - "windlass-tests::e2e components::dumps_load_"
      - "windlass-tests::e2e components::their_postgresql_users_"
    inputs:
      - repo-template/components/backup
      - repo-template/components/databases/windlass_load/
      - repo-template/components/galera/galera.cnf.tera
      - repo-template/components/postgresql-databases/
      - repo-template/components/python-library/
      - repo-template/components/stacks/windlass_stacks/database/source.py
      - tests/components/backup_machine.py
      - tests/components/container_fixture.py
      - tests/components/dump
      - tests/components/galera_restores.py
      - tests/components/mariadb_fixture.py
      - tests/components/postgresql_users_
      - tests/components/wal_
      - tests/tests/backups

  - name: backups-rebuild
    image: stack
    tests:
      - "windlass-tests::e2e backups::rebuild::a_site"
      - "windlass-tests::e2e backups::rebuild::galera"
    inputs:
      - docs/move-provider.md
      - repo-template/components/backup
      - tests/tests/backups
      - worker/cli/src/rebuild.rs
      - worker/operations/src/backup/
      - worker/operations/src/rebuild/

  - name: backups-store
    image: stack
    tests:
      - "windlass-tests::e2e backups::nat::"
      - "windlass-tests::e2e backups::store::"
    inputs:
      - repo-template/components/backup
      - worker/cli/src/task.rs
      - worker/operations/src/task/
      - tests/tests/backups

  - name: backups-stacks
    image: stack
    tests:
      - "windlass-tests::e2e backups::stacks::"
    inputs:
      - repo-template/components/python-library/
      - repo-template/components/backup
      - repo-template/components/stacks/windlass_stacks/roll/pauses.py
      - repo-template/components/stacks/windlass_stacks/swarm/services.py
      - repo-template/components/stacks/windlass_stacks/roll/update_plan.py
      - tests/lab/images/mariadb
      - tests/lab/images/postgres.sh
      - tests/tests/backups

  - name: swarm
    image: stack
    debian_12: also
    tests:
      - "windlass-tests::e2e members::swarm::"
    inputs:
      - repo-template/components/firewall/
      - repo-template/components/swarm/
      - tests/tests/members/fixture.rs
      - tests/tests/members/lifecycle.rs
      - tests/tests/members/swarm.rs
      - worker/engine/src/members/
      - worker/service/src/members/

  - name: gluster
    image: stack
    debian_12: also
    tests:
      - "windlass-tests::e2e members::gluster::"
    inputs:
      - repo-template/components/gluster/
      - repo-template/components/upgrades/release.sh
      - tests/tests/members/fixture.rs
      - tests/tests/members/gluster.rs
      - tests/tests/members/lifecycle.rs
      - tests/tests/members/steps.sh
      - tests/tests/members/swarm.rs
      - worker/engine/src/members/
      - worker/service/src/members/

  - name: services
    image: stack
    tests:
      - "windlass-tests::e2e members::icinga::"
      - "windlass-tests::e2e members::registry::"
      - "windlass-tests::e2e members::restarts::"
    inputs:
      - docs/icinga2.md
      - repo-template/components/icinga2
      - repo-template/components/python-library/
      - repo-template/components/registry
      - repo-template/components/wireguard/
      - tests/tests/members/icinga.rs
      - tests/tests/members/registry
      - tests/tests/members/restarts.rs
      - worker/render/src/render/gate_values.rs

  - name: databases
    image: stack
    tests:
      - "windlass-tests::e2e members::databases::"
      - "windlass-tests::e2e members::galera::a_single_node_"
    inputs:
      - repo-template/components/etcd/
      - repo-template/components/postgresql/
      - tests/tests/members/galera.rs
      - tests/tests/members/steps.sh
      - repo-template/components/databases/
      - repo-template/components/db-proxy/
      - repo-template/components/galera/
      - repo-template/components/python-library/
      - tests/tests/members/database
      - tests/tests/members/fixture.rs

  - name: etcd-rabbitmq
    image: stack
    debian_12: also
    on_demand: true
    tests:
      - "windlass-tests::e2e members::etcd::"
      - "windlass-tests::e2e members::rabbitmq::"
    inputs:
      - repo-template/components/etcd/
      - repo-template/components/rabbitmq/
      - tests/tests/members/etcd.rs
      - tests/tests/members/lifecycle.rs
      - tests/tests/members/rabbitmq.rs

  - name: postgresql-lifecycle
    image: stack
    needs: [postgresql]
    debian_12: also
    tests:
      - "windlass-tests::e2e members::postgresql::lifecycle"
    inputs:
      - repo-template/components/python-library/
      - repo-template/components/etcd/
      - repo-template/components/postgresql
      - tests/lab/postgresql/access.sh
      - tests/lab/postgresql/client.sh
      - tests/tests/members/etcd.rs
      - tests/tests/members/lifecycle.rs
      - tests/tests/members/postgresql.rs

  - name: postgresql-members
    image: core
    on_demand: true
    tests:
      - "windlass-tests::e2e members::postgresql::faults_"
      - "windlass-tests::e2e members::postgresql::major_version_"
    inputs:
      - repo-template/components/etcd/
      - repo-template/components/postgresql
      - tests/lab/postgresql/
      - tests/tests/members/postgresql.rs

  - name: postgresql-site
    image: stack
    on_demand: true
    needs: [python]
    tests:
      - "windlass-tests::e2e postgresql::three_nodes"
    inputs:
      - repo-template/components/db-proxy/
      - repo-template/components/etcd/
      - repo-template/components/postgresql
      - tests/lab/owner.sh
      - tests/lab/postgresql/
      - tests/tests/postgresql.rs

  - name: postgresql-data
    image: stack
    needs: [python]
    tests:
      - "windlass-tests::e2e postgresql::one_node"
    inputs:
      - repo-template/components/backup
      - repo-template/components/databases/
      - repo-template/components/postgresql
      - repo-template/components/python-library/
      - repo-template/components/stacks/windlass_stacks/database/
      - tests/lab/owner.sh
      - tests/lab/postgresql/
      - tests/tests/postgresql.rs

  - name: consul
    image: members
    tests:
      - "windlass-tests::e2e members::consul::"
    inputs:
      - repo-template/components/consul
      - tests/tests/members/consul.rs
      - tests/tests/members/fixture.rs
      - tests/tests/members/lifecycle.rs
      - worker/engine/src/members/
      - worker/service/src/members/

  - name: quick-start
    image: bare
    debian_12: also
    needs: [authority, delay, package]
    tests:
      - "windlass-tests::e2e onboarding::quick_start::"
    inputs:
      - README.md
      - worker/operations/src/app/
      - worker/catalog/examples/stack/stacks/shop/app/
      - tests/tests/onboarding
      - worker/cli/src/init.rs
      - worker/operations/src/init/
      - worker/cli/src/remote_worker/
      - worker/operations/src/remote_worker/
      - worker/operations/src/setup/

  - name: tutorial
    image: bare
    on_demand: true
    needs: [authority, package, page]
    tests:
      - "windlass-tests::e2e onboarding::tutorial::"
    inputs:
      - README.md
      - docs/backups.md
      - docs/certificates.md
      - docs/guide.md
      - docs/restore.md
      - docs/secrets.md
      - packaging/replicate.sh
      - repo-template/components/backups/windlass_backups/restore/rebuild.py
      - repo-template/components/dns-failover/
      - repo-template/components/rabbitmq/
      - repo-template/components/stacks/windlass_stacks/keep/sharing.py
      - repo-template/components/stacks/windlass_stacks/roll/new_machine.py
      - tests/lab/dns-provider.sh
      - tests/lab/providers.sh
      - tests/tests/onboarding
      - worker/catalog/examples/stack/stacks/shop/app/
      - worker/cli/src/chained.rs
      - worker/cli/src/failover.rs
      - worker/engine/src/failover/
      - worker/operations/src/failover/
      - worker/operations/src/rebuild/
      - worker/operations/src/remote_worker/
      - worker/service/src/notify/claims.rs
      - worker/service/src/notify/failover.rs

  - name: faults
    image: bare
    on_demand: true
    needs: [authority, package]
    tests:
      - "windlass-tests::e2e onboarding::faults::"
    inputs:
      - repo-template/components/dns-failover/
      - repo-template/components/gluster/
      - tests/lab/delay.py
      - tests/tests/onboarding/faults
      - worker/service/src/notify/failover.rs

  - name: component-update
    image: stack
    needs: [authority]
    tests:
      - "windlass-tests::e2e onboarding::component_update::"
    inputs:
      - repo-template/components/python-library/
      - tests/tests/onboarding/component_update.
      - worker/model/src/pin.rs
      - worker/operations/src/copies/
      - worker/operations/src/pins/

  - name: clean-and-leave
    image: stack
    needs: [authority]
    tests:
      - "windlass-tests::e2e onboarding::lifetime::a_full_disk_"
    inputs:
      - docs/uninstall.md
      - repo-template/components/backups/windlass_backups/leftovers
      - repo-template/components/base/leftovers
      - repo-template/components/galera/windlass_galera/leftovers
      - repo-template/components/python-library/windlass_lib/leftovers/
      - repo-template/components/stacks/windlass_stacks/leftovers/
      - tests/tests/onboarding/lifetime.
      - worker/operations/src/task/clean/

  # The variable names the last release's program.
  - name: way-back
    image: stack
    on_demand: true
    variable: WINDLASS_EARLIER_PROGRAM
    needs: [authority]
    tests:
      - "windlass-tests::e2e onboarding::lifetime::an_upgrade_"
    inputs:
      - docs/upgrading.md
      - packaging/install.sh
      - tests/tests/onboarding/lifetime.

  - name: three-applications
    image: stack
    needs: [authority]
    tests:
      - "windlass-tests::e2e onboarding::three_applications::"
    inputs:
      - repo-template/components/stacks/windlass_stacks/builds/
      - tests/lab/applications/
      - tests/lab/images/node.sh
      - tests/tests/onboarding/three_applications.
      - worker/adapters/src/git/stored_sources.rs
      - worker/operations/src/app/
      - worker/service/src/deploy/sources.

  - name: frameworks
    image: stack
    on_demand: true
    needs: [authority]
    tests:
      - "windlass-tests::e2e onboarding::frameworks::"
    inputs:
      - tests/lab/frameworks/
      - tests/lab/images/debian.sh
      - tests/lab/images/official.sh
      - tests/lab/images/official/
      - tests/tests/onboarding/frameworks.
      - worker/operations/src/app/buildpack/
      - worker/operations/src/app/platform/

  - name: push-to-deploy
    image: stack
    on_demand: true
    needs: [authority]
    tests:
      - "windlass-tests::e2e onboarding::push_to_deploy::"
    inputs:
      - tests/gitea/serve.sh
      - repo-template/components/container-firewall/
      - repo-template/components/stacks/windlass_stacks/builds/
      - repo-template/components/stacks/windlass_stacks/diagnosis/
      - tests/tests/onboarding/first_release.
      - tests/tests/onboarding/push_to_deploy.
      - worker/adapters/src/forge/ci.rs
      - worker/adapters/src/registry.rs
      - worker/adapters/src/git/transport.rs
      - worker/model/src/model/compose/follow_rule.rs
      - worker/operations/src/app/import/follow.rs
      - worker/operations/src/app/source/follow_address.rs
      - worker/operations/src/app/commands/release/followed/
      - worker/operations/src/app/history/
      - worker/service/src/announced_pushes.rs
      - worker/service/src/app_history.rs
      - worker/engine/src/follower/
      - worker/engine/src/releases/
      - worker/service/src/daemon/app_follow/
      - worker/service/src/deploy/releases/

  - name: dns-failover
    image: core
    tests: ["windlass-tests::e2e onboarding::dns_failover::"]
    inputs:
      - repo-template/components/bind-
      - repo-template/components/db-proxy/haproxy.cfg.tera
      - repo-template/components/dns-failover/
      - repo-template/components/haproxy/haproxy.cfg.tera
      - tests/lab/dns-provider.sh
      - tests/tests/onboarding/dns_failover.
      - worker/cli/src/doctor_
      - worker/model/src/model/dns_failover.rs
      - worker/operations/src/failover/
      - worker/operations/src/setup/dns_records.rs

  - name: lockouts
    image: core
    tests: ["windlass-tests::e2e onboarding::lockouts::"]
    inputs:
      - repo-template/components/firewall/
      - repo-template/components/sshd/
      - tests/tests/onboarding/lockouts
      - worker/engine/src/regression/access
      - worker/service/src/roll/access.rs

  - name: onboarding
    image: bare
    needs: [authority, delay, package]
    tests:
      - "windlass-tests::e2e onboarding::"
    inputs:
      - packaging/install.sh
      - tests/lab/busy-apt.sh
      - tests/lab/delay.py
      - tests/lab/wait.sh
      - tests/src/lab/slow_link.rs
      - tests/tests/onboarding
      - worker/cli/src/doctor_delegation.rs
      - worker/cli/src/doctor_dns.rs
      - worker/cli/src/init.rs
      - worker/cli/src/node.rs
      - worker/operations/src/init/
      - worker/operations/src/node/
      - worker/operations/src/remote_worker/
      - worker/operations/src/setup/

  - name: openvpn
    image: stack
    tests:
      - "windlass-tests::e2e home::vpn::"
    inputs:
      - repo-template/components/openvpn/
      - tests/tests/home.rs
      - tests/tests/home/fixture.rs
      - tests/tests/home/vpn.rs

  - name: whole-stack
    image: stack
    whole_product: true
    on_demand: true
    needs: [authority]
    tests:
      - "windlass-tests::e2e whole_stack::"
    inputs: [tests/lab/stack/, tests/src/whole_stack.rs, tests/tests/healing.rs, tests/tests/whole_stack.rs]

  - name: healing
    image: stack
    whole_product: true
    on_demand: true
    needs: [authority]
    tests:
      - "windlass-tests::e2e healing::"
    inputs: [tests/lab/stack/, tests/src/demo/, tests/src/whole_stack.rs, tests/tests/healing.rs]

  - name: home-lab
    image: stack
    tests:
      - "windlass-tests::e2e home::together::"
    inputs:
      - repo-template/components/bind-
      - repo-template/components/dnssec/
      - repo-template/components/fail2ban/
      - repo-template/components/firewall/
      - repo-template/components/gre/
      - repo-template/components/haproxy/
      - repo-template/components/home-dns/
      - repo-template/components/nat/
      - repo-template/components/openvpn/
      - repo-template/components/xinetd/
      - tests/lab/gre-stand-in.sh
      - tests/tests/home/fixture.rs
      - tests/tests/home/together.rs
