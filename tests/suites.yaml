# Every test belongs to exactly one suite. tests/README.md explains how they are run.
#
#   tests          `BINARY` or `BINARY PREFIX`, as cargo-nextest prints them. The longest match decides.
#   inputs         prefixes of paths. A change to such a file makes the suite due.
#   whole_product  every file of the program, its starter and its package is an input too.
#   default        it is part of `make test`, and so runs after every change.
#   needs          groups of scripts/setup.sh.
#   image          the lab's base image, or `vm` for the virtual machine's. Its ignored tests boot machines, or need root otherwise.
#   variable       it is skipped unless this environment variable is set.
#   debian_13      it also runs on Debian 13, as the suite NAME-13.
#   always_in_ci   CI runs it for every change.
#   on_demand      it is never due, and CI leaves it out. It runs by name, and in `make test-all`.

# `make test-release` runs these in order. Each component of the starter needs a suite that shows it with the real programs.
release:
  minutes: 150
  suites:
    # `make test`: one file for a site, `windlass diff`, the real checkers, the surface of earlier releases.
    - suite: test
    # A push deploys a Compose application with its database, and a bad release is rolled back.
    - suite: main-job
    # `make demo`: checked first, rolled back on failure, guarded against lockouts, and a component of the owner's.
    - suite: demo
    # The README's commands on an empty Debian 13, then an application and a second machine.
    - { suite: quick-start-13, components: [wireguard] }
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
    - { suite: dns-failover, components: [dns-failover] }
    - { suite: dnssec, components: [dnssec] }
    - { suite: forwards-nat, components: [nat] }
    - { suite: real-kernel-gre, components: [gre] }
    - { suite: upgrades, components: [upgrades] }
    - { suite: worker-failover, components: [rabbitmq] }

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
      - "windlass-core::integration components_doc::"
      - "windlass-core::integration regressions::"
      - "windlass-core::integration schemas::"
      - "windlass-core::integration template::"
      - windlass-tests
      - "windlass-tests::e2e architecture::"
      - windlass-tests::bin/suites
      - "windlass-tests::e2e cli::"
      - "windlass-tests::e2e components::"
      - "windlass-tests::e2e forge::clients::"
      - "windlass-tests::e2e forge::held::"
      - "windlass-tests::e2e forge::quirks::"
      - "windlass-tests::e2e forge::rights::"
      - "windlass-tests::e2e forge::setting_up::"
      - "windlass-tests::e2e kept::databases::"
      - "windlass-tests::e2e members::lifecycle::"
      - "windlass-tests::e2e queue::conforms::rabbitmq_3::rabbitmq_keeps_"
      - "windlass-tests::e2e queue::conforms::the_workers_own_"
      - "windlass-tests::e2e queue::conforms::two_with_one_table_"
      - "windlass-tests::e2e secrets::"
      - "windlass-tests::e2e setup::only_"
      - "windlass-tests::e2e setup::tests_"
      - "windlass-tests::e2e setup::without_root_"
      - "windlass-tests::e2e setup::without_nextest_the_"
      - "windlass-tests::e2e setup::a_run_"
      - "windlass-tests::e2e systems::reload::"
      - "windlass::integration daemon::routes::"
      - "windlass::integration definitions::"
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
      - tests/tests/secrets.rs
      - tests/components/
      - tests/shellcheck/
      - tests/tests/components.rs
      - tests/tests/main.rs
      - worker/core/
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

  - name: model-checks
    tests:
      - "windlass-engine members::search::"
      - "windlass-engine roll::tests::exhaustive::"
      - "windlass-engine roll::tests::random::"
    inputs: [worker/model/src/fence.rs, worker/engine/src/members/, worker/engine/src/roll/]

  - name: daemon
    needs: [broker, mail, monitoring]
    tests:
      - "windlass::integration daemon::"
    inputs:
      - docs/access.md
      - docs/monitoring.md
      - packaging/monitoring/
      - repo-template/hooks/
      - worker/service/src/config/
      - worker/service/src/daemon/
      - worker/adapters/src/git/
      - worker/service/src/inbound/
      - worker/service/src/notify/
      - worker/operations/src/notify.rs
      - worker/service/src/periodic.rs
      - worker/service/src/telemetry.rs
      - worker/service/src/web/
      - worker/service/src/worker_state.rs
      - worker/tests/daemon/

  - name: previews
    needs: [page]
    tests:
      - "windlass::integration endless::"
      - "windlass::integration page::"
      - "windlass::integration untrusted::"
    inputs:
      - worker/render/src/check/
      - worker/engine/src/effects
      - worker/engine/src/stored/shown.rs
      - worker/report/src/preview/
      - worker/adapters/src/check/
      - worker/service/src/pipeline/
      - worker/service/src/preview/
      - worker/service/src/web/previews/
      - worker/tests/endless.rs
      - worker/tests/page.rs
      - worker/tests/untrusted/

  - name: queue-3
    needs: [broker]
    tests:
      - "windlass-tests::e2e queue::"
      - "windlass-tests::e2e broker::"
    inputs:
      - tests/broker/
      - tests/src/broker/
      - tests/tests/broker.rs
      - tests/tests/queue
      - worker/adapters/src/queue/
      - worker/adapters/src/store/

  - name: queue-4
    needs: [broker, rabbitmq4]
    tests:
      - "windlass-tests::e2e queue::composed::"
      - "windlass-tests::e2e queue::conforms::rabbitmq_4::"
      - "windlass-tests::e2e queue::dead_letters::rabbitmq_4::"
      - "windlass-tests::e2e queue::faults::rabbitmq_4::"
      - "windlass-tests::e2e queue::outbox::rabbitmq_4::"
      - "windlass-tests::e2e queue::refusals::rabbitmq_4::"
      - "windlass-tests::e2e queue::shared_store::rabbitmq_4::"
    inputs: [Cargo.lock, docker/compose.yaml, docker/rabbitmq.conf, tests/broker/, tests/tests/queue, worker/adapters/src/queue/]

  # The engine

  - name: tools
    image: core
    tests:
      - "windlass-tests::e2e lab::"
      - "windlass-tests::e2e setup::"
      - "windlass-tests::e2e suites::"
    inputs:
      - Makefile
      - scripts/
      - tests/lab/
      - tests/src/bin/suites/
      - tests/src/lab/
      - tests/tests/lab.rs
      - tests/tests/setup.rs
      - tests/tests/suites.rs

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
    inputs:
      - tests/tests/bad_input.rs
      - tests/tests/bootstrap.rs
      - tests/tests/cli
      - worker/model/src/gate
      - worker/engine/src/outcome.rs
      - worker/engine/src/plan/
      - worker/engine/src/probe/
      - worker/engine/src/stored/
      - worker/model/src/stored/
      - worker/model/src/reason/
      - worker/report/src/report/
      - worker/engine/src/roll/
      - worker/cli/src/
      - worker/operations/src/
      - worker/adapters/src/probe/
      - worker/service/src/roll/

  - name: crash
    image: core
    needs: [clock]
    tests:
      - "windlass-tests::e2e clock::"
      - "windlass-tests::e2e crash::"
    inputs: [tests/tests/clock.rs, tests/tests/crash.rs, worker/engine/src/roll/, worker/node/, worker/service/src/roll/]

  - name: regressions-mistakes
    image: core
    tests: ["windlass-tests::e2e regressions::cases::mistakes"]
    inputs:
      - tests/tests/regressions
      - worker/adapters/src/probe/behaviour.rs
      - worker/adapters/src/probe/http
      - worker/engine/src/probe/
      - worker/engine/src/regression/check

  - name: regressions-valid
    image: core
    tests: ["windlass-tests::e2e regressions::cases::valid_changes"]
    inputs:
      - tests/tests/regressions
      - worker/adapters/src/probe/behaviour.rs
      - worker/adapters/src/probe/http
      - worker/engine/src/probe/

  - name: regressions-policy
    image: core
    tests: ["windlass-tests::e2e regressions::rolls::"]
    inputs:
      - tests/tests/regressions
      - worker/engine/src/regression/
      - worker/engine/src/probe/
      - worker/engine/src/stored/baseline.rs
      - worker/service/src/roll/baseline.rs
      - worker/service/src/roll/comparison.rs
      - worker/engine/src/acceptance.rs
      - worker/service/src/deploy/acceptance.rs

  - name: maintenance
    image: core
    tests: ["windlass-tests::e2e regressions::rolls::maintenance_"]
    inputs:
      - repo-template/components/haproxy/haproxy.cfg.tera
      - tests/tests/regressions
      - worker/engine/src/roll/edited_lines.rs
      - worker/render/src/gates/site_probes.rs

  - name: regressions-crash
    image: core
    needs: [broker]
    tests:
      - "windlass-tests::e2e regressions::rolls::crash_"
      - "windlass-tests::e2e regressions::rolls::workers_"
    inputs:
      - tests/tests/regressions
      - worker/engine/src/regression/
      - worker/engine/src/probe/
      - worker/engine/src/stored/baseline.rs
      - worker/service/src/roll/baseline.rs
      - worker/service/src/roll/comparison.rs

  - name: crash-worker
    image: core
    tests:
      - "windlass-tests::e2e crash_worker::"
      - "windlass-tests::e2e installed::"
    inputs:
      - packaging/windlass.
      - tests/tests/crash_worker.rs
      - tests/tests/installed.rs
      - worker/cli/src/worker_checkout.rs
      - worker/service/src/daemon/run.rs
      - worker/service/src/daemon/shutdown.rs
      - worker/service/src/daemon/systemd.rs
      - worker/service/src/deploy/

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

  - name: following
    image: core
    tests:
      - "windlass-tests::e2e worker_install::following::"
    inputs:
      - repo-template/hooks/
      - tests/tests/worker_install/following.
      - worker/cli/src/wait.rs
      - worker/report/src/health/serving.rs
      - worker/service/src/daemon/follow/
      - worker/service/src/overview/deployment.rs
      - worker/service/src/roll/progress.rs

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

  - name: rabbitmq
    on_demand: true
    image: core
    tests:
      - "windlass-tests::e2e members::rabbitmq::"
    inputs:
      - repo-template/components/rabbitmq/
      - tests/tests/members/rabbitmq.rs
      - tests/tests/members/lifecycle.rs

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

  - name: placement
    image: core
    tests:
      - "windlass-tests::e2e machines::once::"
      - "windlass-tests::e2e machines::placement::"
    inputs:
      - tests/tests/machines/once.rs
      - tests/tests/machines/placement.rs
      - worker/engine/src/plan/
      - worker/engine/src/probe/
      - worker/engine/src/stored/
      - worker/model/src/stored/
      - worker/service/src/roll/

  - name: remote-gates
    image: core
    tests:
      - "windlass-tests::e2e machines::remote::"
    inputs:
      - tests/tests/machines/remote.rs
      - worker/render/src/gates/
      - worker/engine/src/plan/
      - worker/engine/src/probe/
      - worker/engine/src/stored/
      - worker/model/src/stored/
      - worker/adapters/src/node/
      - worker/service/src/roll/

  - name: once-first
    image: core
    tests:
      - "windlass-tests::e2e machines::first::"
    inputs:
      - tests/tests/machines/first.rs
      - worker/engine/src/members/
      - worker/engine/src/plan/
      - worker/engine/src/probe/
      - worker/engine/src/stored/
      - worker/model/src/stored/
      - worker/node/
      - worker/service/src/daemon/waiting_roll.rs
      - worker/service/src/members/

  - name: tasks
    image: core
    tests:
      - "windlass-tests::e2e machines::tasks::"
    inputs:
      - tests/tests/machines/tasks.rs
      - worker/model/src/release/
      - worker/model/src/stored/
      - worker/render/src/render/tasks.rs
      - worker/render/src/render/timers
      - worker/node/
      - worker/cli/src/task.rs
      - worker/operations/src/task/
      - worker/adapters/src/node/
      - worker/service/src/health/nodes.rs
      - worker/service/src/web/page/grid.rs

  - name: rolling-tasks
    image: core
    tests:
      - "windlass-tests::e2e upgrades::schedule::"
      - "windlass-tests::e2e upgrades::turns::"
    inputs:
      - docs/clustered-components.md
      - tests/tests/upgrades
      - worker/engine/src/plan/rolling_task/
      - worker/engine/src/stored/rolling_task.rs
      - worker/render/src/render/rolling_task
      - worker/node/rolling-task.sh
      - worker/operations/src/task/rolling.rs
      - worker/service/src/daemon/rolling_tasks.rs
      - worker/service/src/roll/rolling_task/

  - name: failover-drill
    image: core
    tests:
      - "windlass-tests::e2e failover_drill::"
    inputs:
      - tests/tests/failover_drill.rs
      - worker/report/src/health/drill/
      - worker/node/drill.sh
      - worker/node/rolling-task.sh
      - worker/cli/src/drill.rs
      - worker/operations/src/drill/

  - name: upgrades
    image: stack
    tests:
      - "windlass-tests::e2e upgrades::packages::"
    inputs: [repo-template/components/upgrades/, tests/lab/mirror.sh, tests/tests/upgrades/packages.rs]

  - name: upgrades-load
    image: stack
    on_demand: true
    needs: [authority]
    tests:
      - "windlass-tests::e2e upgrades::load::"
    inputs: [repo-template/components/upgrades/, tests/tests/upgrades/load.rs]

  - name: upgrades-release
    image: members
    on_demand: true
    tests:
      - "windlass-tests::e2e upgrades::release::"
    inputs: [repo-template/components/upgrades/, tests/tests/upgrades/release.rs]

  - name: upgrades-postgresql
    image: stack
    on_demand: true
    tests:
      - "windlass-tests::e2e upgrades::postgresql::"
    inputs: [repo-template/components/upgrades/, tests/tests/upgrades/postgresql.rs, tests/tests/upgrades/postgresql.txt]

  - name: real-kernel
    image: vm
    on_demand: true
    tests:
      - "windlass-tests::e2e real_kernel::"
    inputs: [tests/lab/vm/, tests/src/vm.rs, tests/tests/real_kernel.rs, worker/node/]

  - name: real-kernel-gre
    image: vm
    on_demand: true
    tests:
      - "windlass-tests::e2e real_kernel_gre::"
    inputs: [repo-template/components/gre/, tests/lab/vm/, tests/src/vm.rs, tests/tests/real_kernel_gre.rs]

  - name: forwards-nat
    image: stack
    tests:
      - "windlass-tests::e2e forwards::nat::"
    inputs:
      - repo-template/components/nat/
      - repo-template/components/firewall/
      - tests/tests/forwards/fixture.rs
      - tests/tests/forwards/nat.rs

  - name: forwards-xinetd
    image: stack
    tests:
      - "windlass-tests::e2e forwards::xinetd::"
    inputs:
      - repo-template/components/xinetd/
      - repo-template/components/firewall/
      - tests/tests/forwards

  - name: forwards-gre
    image: stack
    tests:
      - "windlass-tests::e2e forwards::gre::"
    inputs:
      - repo-template/components/gre/
      - repo-template/components/firewall/
      - tests/lab/gre-stand-in.sh
      - tests/tests/forwards/fixture.rs
      - tests/tests/forwards/gre.rs

  - name: stored-state
    image: stack
    needs: [broker]
    tests:
      - "windlass-tests::e2e kept::"
    inputs:
      - repo-template/components/backup
      - repo-template/components/stacks/
      - tests/compat/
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
    needs: [authority, broker]
    tests:
      - "windlass-tests::e2e kept::applications::the_applications_of_a_release_are_recorded"
      - "windlass-tests::e2e kept::recorder::"
    inputs: [docs/clustered-components.md, tests/tests/kept]

  - name: demo
    image: core
    needs: [authority]
    tests:
      - "windlass-tests::e2e story::demo::"
    inputs: [tests/demo/, tests/src/cluster/, tests/src/demo/, tests/tests/story/demo.rs]

  - name: story
    image: core
    needs: [authority]
    tests:
      - "windlass-tests::e2e story::"
    inputs:
      - Cargo.lock
      - tests/demo/
      - tests/src/cluster/
      - tests/src/demo/
      - tests/tests/story
      - repo-template/cluster.yaml
      - repo-template/nodes/
      - repo-template/sites/
      - repo-template/zones/
      - repo-template/components/base/
      - repo-template/components/hello/
      - worker/render/src/component/
      - worker/render/src/render/

  - name: story-broker-ui
    image: core
    needs: [authority, broker, page]
    tests:
      - "windlass-tests::e2e story::demo::every_step_does_so_"
      - "windlass-tests::e2e owner_page::"
    inputs:
      - tests/src/browser.rs
      - tests/src/demo/
      - tests/tests/owner_page.rs
      - tests/tests/story
      - worker/service/src/deploy/distributed_roll.rs
      - worker/service/src/overview/
      - worker/report/src/report/alert.rs
      - worker/service/src/web/page/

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
      - worker/service/src/web/page/grid.rs
      - worker/service/src/web/page/logs.

  - name: incidents-node
    image: core
    needs: [page]
    tests:
      - "windlass-tests::e2e members::incidents::of_one_node"
    inputs:
      - tests/tests/members/incidents.rs
      - tests/tests/members/on_call.rs
      - worker/report/src/health/
      - worker/report/src/report/alert.rs
      - worker/cli/src/status.rs
      - worker/service/src/daemon/health_
      - worker/service/src/health/

  - name: incidents-sites
    image: core
    needs: [page]
    tests:
      - "windlass-tests::e2e members::incidents::of_sites"
      - "windlass-tests::e2e members::incidents::of_dns"
    inputs:
      - tests/tests/members/incidents.rs
      - tests/tests/members/on_call.rs
      - worker/report/src/health/causes.rs
      - worker/report/src/health/sites.rs
      - worker/service/src/health/visitors.rs

  - name: incidents-addresses
    image: core
    needs: [page]
    tests:
      - "windlass-tests::e2e members::incidents::of_addresses"
    inputs:
      - tests/tests/members/incidents.rs
      - worker/report/src/health/sites.rs
      - worker/report/src/health/topology.rs
      - worker/report/src/health/zones.rs
      - worker/service/src/health/visitors.rs

  - name: incidents-members
    image: members
    needs: [page]
    tests:
      - "windlass-tests::e2e members::incidents::of_members"
      - "windlass-tests::e2e members::incidents::of_the_mesh"
    inputs:
      - tests/tests/members/incidents.rs
      - tests/tests/members/on_call.rs
      - worker/report/src/health/causes.rs
      - worker/report/src/health/facts.rs

  - name: incidents-data
    image: members
    needs: [page]
    tests:
      - "windlass-tests::e2e members::incidents::of_data"
    inputs:
      - tests/tests/members/incidents.rs
      - tests/tests/members/on_call.rs
      - worker/report/src/health/advice.rs
      - worker/report/src/health/tracker.rs
      - worker/report/src/report/members.rs

  - name: forge
    image: core
    tests:
      - "windlass-tests::e2e forge::"
    inputs:
      - tests/src/forge/
      - tests/tests/forge
      - worker/service/src/deploy/review_gate.rs
      - worker/adapters/src/forge/
      - worker/service/src/preview/
      - worker/service/src/pull_request/
      - worker/adapters/src/tls_client.rs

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
      - worker/engine/src/roll/turns.rs
      - worker/service/src/deploy/
      - worker/adapters/src/queue/
      - worker/service/src/roll/turns.rs

  # Certificates

  - name: acme
    image: core
    needs: [authority, newer-pebble]
    tests:
      - "windlass-service acme::tests::"
      - "windlass-service certificates::renewer::"
      - "windlass::integration certificates::"
    inputs:
      - worker/model/src/acme/
      - worker/service/src/acme/
      - worker/service/src/certificates/
      - worker/adapters/src/dns_client.rs
      - worker/service/src/http01_tokens.rs
      - worker/adapters/src/secrets/
      - worker/tests/certificates/

  - name: https
    image: core
    needs: [authority, broker]
    tests:
      - "windlass-tests::e2e https::"
    inputs: [tests/tests/https, worker/model/src/acme/, worker/service/src/acme/, worker/service/src/certificates/]

  - name: https-wildcard
    image: core
    needs: [authority]
    tests:
      - "windlass-tests::e2e https::wildcard::"
    inputs: [repo-template/components/bind-, tests/tests/https, worker/service/src/acme/, worker/adapters/src/dns_client.rs]

  - name: dnssec
    image: stack
    needs: [authority]
    tests:
      - "windlass-tests::e2e dnssec::"
    inputs: [repo-template/components/bind-, repo-template/components/dnssec/, tests/tests/dnssec]

  - name: dnssec-keys
    image: stack
    needs: [authority]
    tests:
      - "windlass-tests::e2e dnssec::keys::"
    inputs: [repo-template/components/dnssec/, tests/tests/dnssec]

  - name: split-dns
    image: stack
    tests:
      - "windlass-tests::e2e home::hidden_primary::"
      - "windlass-tests::e2e home::split_dns::"
    inputs:
      - repo-template/components/bind-
      - repo-template/components/home-dns/
      - tests/tests/home/fixture.rs
      - tests/tests/home/hidden_primary.rs
      - tests/tests/home/split_dns.rs

  - name: https-losses
    image: core
    needs: [authority]
    tests:
      - "windlass-tests::e2e https::losses::"
    inputs: [tests/tests/https, worker/service/src/certificates/, worker/service/src/deploy/restore_certificates.rs]

  - name: https-renewal
    image: core
    needs: [authority]
    tests:
      - "windlass-tests::e2e https::by_itself::"
      - "windlass-tests::e2e https::renewal::"
    inputs:
      - tests/tests/https
      - repo-template/components/haproxy/
      - worker/model/src/acme/
      - worker/service/src/acme/
      - worker/service/src/certificates/

  - name: https-reload
    image: core
    needs: [authority]
    tests:
      - "windlass-tests::e2e https::in_place::"
    inputs: [tests/tests/https, repo-template/components/haproxy/, worker/service/src/certificates/]

  # The starter's systems

  - name: import
    image: core
    tests:
      - "windlass::integration definitions::import::"
    inputs: [worker/import/src/, worker/cli/src/import.rs, worker/tests/definitions/import/]

  - name: app-add
    tests:
      - "windlass::integration definitions::app::"
    inputs: [worker/operations/src/app/, worker/operations/src/backup/, worker/report/src/health/backup_layout.rs, worker/operations/src/setup/, worker/cli/src/app.rs, worker/model/src/model/compose/, worker/tests/definitions/app]

  - name: definitions
    image: core
    tests:
      - "windlass::integration definitions::traffic::"
      - "windlass::integration definitions::visitors::"
      - "windlass::integration zones::"
      - "windlass-tests::e2e components::their_edge_"
      - windlass-adapters check::runner::tests::hostile::many_processes_
    inputs:
      - tests/bench/edge.py
      - tests/components/edge_served.py
      - repo-template/components/bind-
      - repo-template/components/haproxy/
      - worker/model/src/model/
      - worker/adapters/src/check/
      - worker/tests/definitions/
      - worker/tests/zones/

  - name: systems
    image: core
    debian_13: true
    tests:
      - "windlass-tests::e2e systems::"
    inputs:
      - tests/tests/systems
      - repo-template/components/base/
      - repo-template/components/bind-
      - repo-template/components/haproxy/
      - repo-template/components/sshd/
      - worker/model/src/encrypted_secrets.rs
      - worker/model/src/secrets.rs

  - name: network
    image: core
    tests:
      - "windlass-tests::e2e systems::firewall::"
      - "windlass-tests::e2e systems::firewall_before::"
      - "windlass-tests::e2e systems::mesh::"
      - "windlass-tests::e2e systems::router::"
    inputs:
      - tests/tests/systems
      - repo-template/components/firewall/
      - repo-template/components/netfilter/
      - repo-template/components/tinc/
      - repo-template/components/wireguard/

  - name: ubuntu-defaults
    image: core
    tests:
      - "windlass-tests::e2e ubuntu::"
    inputs: [tests/tests/ubuntu, repo-template/components/firewall/, repo-template/components/sshd/]

  - name: firewall
    image: core
    tests:
      - "windlass-tests::e2e systems::firewall_private::"
    inputs:
      - tests/tests/systems/firewall_private.rs
      - repo-template/components/firewall/

  - name: fail2ban
    image: stack
    tests:
      - "windlass-tests::e2e systems::fail2ban::"
    inputs:
      - tests/tests/systems/fail2ban.rs
      - repo-template/components/fail2ban/
      - repo-template/components/tinc/

  - name: members
    image: members
    needs: [broker]
    tests:
      - "windlass-tests::e2e members::club::"
      - "windlass-tests::e2e members::fetched::"
    inputs:
      - docs/clustered-components.md
      - tests/tests/members.rs
      - tests/tests/members/club.rs
      - tests/tests/members/fetched.rs
      - tests/tests/members/lifecycle.rs
      - worker/engine/src/plan/members.rs
      - worker/service/src/daemon/lookout.rs
      - worker/service/src/daemon/rolled_commit.rs
      - worker/engine/src/members/
      - worker/service/src/members/
      - tests/tests/members/fixture.rs

  - name: galera
    image: members
    debian_13: true
    tests:
      - "windlass-tests::e2e members::galera::"
    inputs:
      - repo-template/components/galera/
      - tests/tests/members/galera.rs
      - tests/tests/members/lifecycle.rs
      - worker/engine/src/members/
      - worker/service/src/members/
      - tests/tests/members/fixture.rs

  - name: galera-transfers
    image: members
    debian_13: true
    tests:
      - "windlass-tests::e2e members::galera::transfers_"
    inputs:
      - repo-template/components/galera/
      - tests/tests/members/galera.rs
      - tests/tests/members/steps.sh

  - name: galera-advice
    image: members
    debian_13: true
    tests:
      - "windlass-tests::e2e members::galera::advice_"
    inputs:
      - repo-template/components/galera/
      - tests/tests/members/galera
      - worker/cli/src/recovery

  - name: galera-defaults
    image: members
    tests:
      - "windlass-tests::e2e members::galera::defaults_"
    inputs:
      - repo-template/components/galera/
      - tests/tests/members/galera

  - name: galera-conversions
    image: core
    needs: [mariadb]
    tests:
      - "windlass-tests::e2e members::galera::conversions_"
    inputs:
      - repo-template/components/python-library/
      - repo-template/components/galera/windlass_galera/
      - tests/components/galera_conversions.py
      - tests/components/mariadb_fixture.py

  - name: galera-only-member
    image: members
    tests:
      - "windlass-tests::e2e members::galera::the_only_member_"
    inputs:
      - repo-template/components/galera/
      - tests/tests/members/galera.rs

  - name: operations
    image: members
    tests:
      - "windlass-tests::e2e members::operations::"
    inputs:
      - tests/tests/members/operations.rs
      - worker/engine/src/members/resync.rs
      - worker/report/src/report/log_excerpt.rs
      - worker/engine/src/roll/blame.rs
      - worker/node/
      - worker/cli/src/candidate.rs
      - worker/cli/src/recovery
      - worker/cli/src/silent_ports.rs

  - name: restarts
    image: stack
    tests:
      - "windlass-tests::e2e members::restarts::"
    inputs: [repo-template/components/wireguard/, tests/tests/members/restarts.rs]

  - name: galera-faults
    image: members
    tests:
      - "windlass-tests::e2e members::galera::whole_"
    inputs:
      - repo-template/components/galera/
      - tests/tests/members/galera.rs
      - tests/tests/members/fixture.rs
      - worker/engine/src/members/
      - worker/service/src/members/

  - name: galera-power-cuts
    image: members
    tests:
      - "windlass-tests::e2e members::galera::whole_series_"
    inputs:
      - repo-template/components/galera/
      - tests/tests/members/galera.rs
      - worker/engine/src/members/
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
      - tests/tests/applications/main_job.rs

  - name: applications
    image: stack
    needs: [authority]
    tests:
      - "windlass-tests::e2e applications::releases::"
    inputs:
      - repo-template/components/databases/
      - repo-template/components/db-proxy/
      - repo-template/components/stacks/
      - tests/src/applications/
      - tests/tests/applications

  - name: applications-recovery
    image: stack
    needs: [authority]
    tests:
      - "windlass-tests::e2e applications::recovery::"
    inputs:
      - repo-template/components/gluster/
      - repo-template/components/stacks/
      - repo-template/components/swarm/
      - tests/lab/images/
      - tests/src/applications/
      - tests/tests/applications

  - name: applications-forwards
    image: stack
    needs: [authority]
    tests:
      - "windlass-tests::e2e applications::forwards::"
    inputs:
      - repo-template/components/firewall/rules.tera
      - repo-template/components/nat/
      - tests/tests/applications/forwards.rs
      - worker/model/src/model/compose/forwards.rs

  - name: applications-isolation
    image: stack
    needs: [authority]
    tests:
      - "windlass-tests::e2e applications::isolation::"
      - "windlass-tests::e2e components::their_packet_rules_"
    inputs:
      - repo-template/components/container-firewall/
      - repo-template/components/firewall/
      - tests/packets/
      - tests/tests/applications/isolation.rs

  - name: applications-storage
    image: stack
    tests:
      - "windlass-tests::e2e applications::data::storage_is_left_only_with_consent"
    inputs:
      - repo-template/components/stacks/
      - tests/lab/images/
      - tests/tests/applications/data

  - name: applications-moves
    image: stack
    tests:
      - "windlass-tests::e2e applications::data::data_moves_without_losing_a_write"
    inputs:
      - repo-template/components/stacks/
      - tests/lab/images/
      - tests/tests/applications/data
      - worker/cli/src/task.rs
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

  - name: applications-failures
    image: stack
    needs: [python]
    tests:
      - "windlass-tests::e2e applications::data::failures_name_their_cause_and_keep_their_logs"
    inputs:
      - repo-template/components/stacks/
      - tests/lab/images/
      - tests/tests/applications/data
      - worker/report/src/report/failure.rs

  - name: applications-pulls
    image: stack
    tests:
      - "windlass-tests::e2e applications::data::only_a_lasting_fault_of_an_image_fails_its_roll"
    inputs:
      - repo-template/components/stacks/
      - repo-template/components/swarm/
      - tests/tests/applications/data

  - name: applications-resync
    image: stack
    tests:
      - "windlass-tests::e2e applications::data::a_resync_keeps_files_and_volumes"
    inputs:
      - repo-template/components/gluster/
      - repo-template/components/swarm/
      - tests/tests/applications/data

  - name: applications-handover
    image: stack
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

  - name: applications-proxies
    image: stack
    tests:
      - "windlass-tests::e2e applications::data::proxies_and_slow_services_recover"
    inputs:
      - repo-template/components/stacks/
      - tests/lab/images/
      - tests/tests/applications/data

  - name: applications-databases
    image: stack
    tests:
      - "windlass-tests::e2e applications::data::databases_on_another_node_get_folders_and_passwords"
    inputs:
      - repo-template/components/stacks/
      - tests/lab/images/
      - tests/tests/applications/data

  - name: applications-one-node
    image: stack
    needs: [authority]
    tests:
      - "windlass-tests::e2e applications::one_node::"
    inputs:
      - repo-template/components/stacks/
      - tests/src/applications/
      - tests/tests/applications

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
      - "windlass-tests::e2e backups::rebuild::a_stack"
    inputs:
      - repo-template/components/backup
      - repo-template/components/stacks/windlass_stacks/roll/pauses.py
      - repo-template/components/stacks/windlass_stacks/swarm/services.py
      - worker/cli/src/task.rs
      - worker/operations/src/task/
      - tests/tests/backups

  - name: backups-tables
    image: stack
    needs: [mariadb]
    tests:
      - "windlass-tests::e2e backups::galera::awkward_"
    inputs:
      - repo-template/components/backup
      - repo-template/components/galera/galera.cnf.tera
      - tests/components/galera_restores.py
      - tests/components/mariadb_fixture.py
      - tests/tests/backups

  - name: dump-loads
    image: core
    needs: [mariadb, postgresql]
    tests:
      - "windlass-tests::e2e components::dumps_load_"
    inputs:
      - repo-template/components/python-library/
      - repo-template/components/databases/windlass_load/
      - repo-template/components/stacks/windlass_stacks/database/source.py
      - tests/components/dump
      - tests/components/mariadb_fixture.py

  - name: backups-postgresql
    image: stack
    needs: [postgresql]
    tests:
      - "windlass-tests::e2e backups::postgresql::"
    inputs:
      - repo-template/components/backup
      - tests/components/backup_machine.py
      - tests/components/wal_
      - tests/tests/backups

  - name: backups-rebuild
    image: stack
    tests:
      - "windlass-tests::e2e backups::rebuild::a_site"
    inputs:
      - repo-template/components/backup
      - worker/cli/src/rebuild.rs
      - worker/operations/src/rebuild/
      - tests/tests/backups

  - name: backups-rebuild-galera
    image: stack
    tests:
      - "windlass-tests::e2e backups::rebuild::galera"
    inputs:
      - repo-template/components/backup
      - worker/cli/src/rebuild.rs
      - worker/operations/src/rebuild/
      - tests/tests/backups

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
    tests:
      - "windlass-tests::e2e members::swarm::lifecycle"
    inputs:
      - repo-template/components/swarm/
      - tests/tests/members/swarm.rs
      - tests/tests/members/lifecycle.rs
      - tests/tests/members/fixture.rs
      - worker/engine/src/members/
      - worker/service/src/members/

  - name: swarm-docker
    image: stack
    tests:
      - "windlass-tests::e2e members::swarm::"
    inputs:
      - repo-template/components/swarm/
      - tests/tests/members/swarm.rs
      - repo-template/components/firewall/
      - tests/tests/members/fixture.rs
      - worker/engine/src/members/
      - worker/service/src/members/

  - name: swarm-recovery
    image: stack
    tests:
      - "windlass-tests::e2e members::swarm::recovery_"
    inputs:
      - repo-template/components/swarm/
      - tests/tests/members/swarm.rs
      - tests/tests/members/fixture.rs
      - worker/engine/src/members/
      - worker/service/src/members/

  - name: gluster
    image: stack
    debian_13: true
    tests:
      - "windlass-tests::e2e members::gluster::lifecycle"
    inputs:
      - repo-template/components/gluster/
      - tests/tests/members/gluster.rs
      - tests/tests/members/lifecycle.rs
      - tests/tests/members/fixture.rs
      - worker/engine/src/members/
      - worker/service/src/members/

  - name: gluster-healing
    image: stack
    tests:
      - "windlass-tests::e2e members::gluster::a_restart_waits_"
    inputs:
      - repo-template/components/gluster/
      - repo-template/components/upgrades/release.sh
      - tests/tests/members/gluster.rs
      - tests/tests/members/steps.sh

  - name: gluster-faults
    image: stack
    tests:
      - "windlass-tests::e2e members::gluster::"
    inputs:
      - repo-template/components/gluster/
      - tests/tests/members/gluster.rs
      - tests/tests/members/swarm.rs
      - tests/tests/members/fixture.rs
      - worker/engine/src/members/
      - worker/service/src/members/

  - name: registry
    image: stack
    tests:
      - "windlass-tests::e2e members::registry::"
    inputs:
      - repo-template/components/python-library/
      - repo-template/components/registry
      - tests/tests/members/registry

  - name: icinga
    image: stack
    tests:
      - "windlass-tests::e2e members::icinga::"
    inputs:
      - docs/icinga2.md
      - repo-template/components/icinga2
      - tests/tests/members/icinga.rs
      - worker/render/src/render/gate_values.rs

  - name: databases
    image: stack
    tests:
      - "windlass-tests::e2e members::databases::"
    inputs:
      - repo-template/components/python-library/
      - repo-template/components/databases/
      - repo-template/components/db-proxy/
      - repo-template/components/galera/
      - tests/tests/members/database
      - tests/tests/members/fixture.rs

  - name: etcd
    image: stack
    on_demand: true
    tests:
      - "windlass-tests::e2e members::etcd::"
    inputs: [repo-template/components/etcd/, tests/tests/members/etcd.rs]

  - name: postgresql-lifecycle
    image: stack
    debian_13: true
    tests:
      - "windlass-tests::e2e members::postgresql::lifecycle"
    inputs:
      - repo-template/components/python-library/
      - repo-template/components/etcd/
      - repo-template/components/postgresql
      - tests/lab/postgresql/client.sh
      - tests/tests/members/etcd.rs
      - tests/tests/members/lifecycle.rs
      - tests/tests/members/postgresql.rs

  - name: postgresql-members
    image: core
    on_demand: true
    tests:
      - "windlass-tests::e2e members::postgresql::changes_"
    inputs:
      - repo-template/components/etcd/
      - repo-template/components/postgresql
      - tests/lab/postgresql/
      - tests/tests/members/postgresql.rs

  - name: postgresql-patroni
    image: core
    on_demand: true
    tests:
      - "windlass-tests::e2e members::postgresql::patroni_"
    inputs: [repo-template/components/postgresql/, tests/lab/postgresql/, tests/tests/members/postgresql.rs]

  - name: postgresql-advice
    image: core
    on_demand: true
    tests:
      - "windlass-tests::e2e members::postgresql::advice_"
    inputs: [repo-template/components/etcd/, repo-template/components/postgresql/, tests/lab/postgresql/, tests/tests/members/postgresql.rs]

  - name: postgresql-versions
    image: core
    on_demand: true
    tests:
      - "windlass-tests::e2e members::postgresql::major_version_"
    inputs: [repo-template/components/postgresql/, tests/lab/postgresql/, tests/tests/members/postgresql.rs]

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
    needs: [postgresql, python]
    tests:
      - "windlass-tests::e2e components::their_postgresql_users_"
      - "windlass-tests::e2e postgresql::one_node"
    inputs:
      - repo-template/components/python-library/
      - repo-template/components/backup
      - repo-template/components/databases/
      - repo-template/components/postgresql
      - repo-template/components/stacks/windlass_stacks/database/
      - tests/components/postgresql_users_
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
      - tests/tests/members/lifecycle.rs
      - worker/engine/src/members/
      - worker/service/src/members/
      - tests/tests/members/fixture.rs

  - name: consul-faults
    image: members
    tests:
      - "windlass-tests::e2e members::consul::whole_"
    inputs:
      - repo-template/components/consul
      - tests/tests/members/consul.rs
      - tests/tests/members/fixture.rs
      - worker/engine/src/members/
      - worker/service/src/members/

  - name: quick-start
    image: bare
    debian_13: true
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
      - tests/tests/onboarding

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

  - name: failover
    image: stack
    needs: [authority]
    tests:
      - "windlass-tests::e2e onboarding::failover::"
    inputs:
      - packaging/replicate.sh
      - repo-template/components/backups/windlass_backups/restore/rebuild.py
      - repo-template/components/dns-failover/
      - repo-template/components/rabbitmq/
      - repo-template/components/stacks/windlass_stacks/keep/sharing.py
      - repo-template/components/stacks/windlass_stacks/roll/new_machine.py
      - tests/lab/webhook.py
      - tests/tests/onboarding/failover
      - worker/cli/src/chained.rs
      - worker/cli/src/failover.rs
      - worker/operations/src/failover/
      - worker/operations/src/rebuild/
      - worker/operations/src/remote_worker/
      - worker/service/src/notify/claims.rs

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

  - name: push-to-deploy
    image: stack
    on_demand: true
    needs: [authority]
    tests:
      - "windlass-tests::e2e onboarding::push_to_deploy::"
    inputs:
      - tests/gitea/serve.sh
      - tests/tests/onboarding/push_to_deploy.
      - worker/adapters/src/forge/ci.rs
      - worker/adapters/src/registry.rs
      - worker/operations/src/app/follow.rs
      - worker/operations/src/app/release/followed/
      - worker/service/src/announced_pushes.rs
      - worker/service/src/daemon/app_follow/

  - name: on-the-node
    image: bare
    needs: [authority, delay, package]
    tests:
      - "windlass-tests::e2e onboarding::on_the_node::"
    inputs:
      - packaging/install.sh
      - tests/lab/busy-apt.sh
      - tests/lab/delay.py
      - tests/src/lab/slow_link.rs
      - tests/tests/onboarding
      - worker/operations/src/init/
      - worker/operations/src/remote_worker/
      - worker/operations/src/setup/

  - name: dns-failover
    image: core
    tests: ["windlass-tests::e2e onboarding::dns_failover::"]
    inputs:
      - repo-template/components/bind-
      - repo-template/components/dns-failover/
      - repo-template/components/haproxy/haproxy.cfg.tera
      - tests/lab/dns-provider.sh
      - tests/tests/onboarding/dns_failover.
      - worker/cli/src/doctor_
      - worker/model/src/model/dns_failover.rs
      - worker/operations/src/failover/
      - worker/operations/src/setup/dns_records.rs

  - name: lockouts-network
    image: core
    debian_13: true
    tests: ["windlass-tests::e2e onboarding::lockouts::the_network_"]
    inputs:
      - repo-template/components/firewall/
      - tests/tests/onboarding/lockouts
      - worker/engine/src/regression/access
      - worker/service/src/roll/access.rs

  - name: lockouts-sshd
    image: core
    debian_13: true
    tests: ["windlass-tests::e2e onboarding::lockouts::sshd_"]
    inputs:
      - repo-template/components/sshd/
      - tests/tests/onboarding/lockouts
      - worker/engine/src/regression/access
      - worker/service/src/roll/access.rs

  - name: onboarding
    needs: [authority]
    image: core
    tests:
      - "windlass-tests::e2e onboarding::"
    inputs:
      - tests/tests/onboarding
      - worker/cli/src/doctor_delegation.rs
      - worker/cli/src/doctor_dns.rs
      - worker/cli/src/init.rs
      - worker/operations/src/init/
      - worker/cli/src/node.rs
      - worker/operations/src/node/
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

  - name: openvpn-changes
    image: stack
    tests:
      - "windlass-tests::e2e home::vpn::changes_"
      - "windlass-tests::e2e home::vpn::home_gets_"
    inputs:
      - repo-template/components/openvpn/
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

  - name: healing-services
    image: stack
    whole_product: true
    on_demand: true
    needs: [authority]
    tests:
      - "windlass-tests::e2e healing::each_service_"
    inputs: [tests/lab/stack/, tests/tests/healing.rs]

  - name: healing-machines
    image: stack
    whole_product: true
    on_demand: true
    needs: [authority]
    tests:
      - "windlass-tests::e2e healing::machines_and_"
    inputs: [tests/lab/stack/, tests/tests/healing.rs]

  - name: healing-series
    image: stack
    whole_product: true
    on_demand: true
    needs: [authority]
    tests:
      - "windlass-tests::e2e healing::faults_strike_"
    inputs: [tests/lab/stack/, tests/tests/healing.rs]

  - name: whole-stack-demo
    image: stack
    whole_product: true
    on_demand: true
    needs: [authority]
    tests:
      - "windlass-tests::e2e healing::the_demo_"
    inputs: [tests/lab/stack/, tests/src/demo/]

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
