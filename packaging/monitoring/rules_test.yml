# `promtool test rules rules_test.yml`: each alert fires when it should, and not before or after.
rule_files: [rules.yml]
evaluation_interval: 1m

tests:
  - name: a stuck node is one alert for all workers, and outlasts their restart
    interval: 1m
    input_series:
      - { series: 'windlass_concerns{instance="a", cluster="example", kind="stuck"}', values: 0x4 1x4 stale _x4 1x4 0x9 }
      - { series: 'windlass_concerns{instance="b", cluster="example", kind="stuck"}', values: 0x4 1x4 stale _x4 1x4 0x9 }
    alert_rule_test:
      - { alertname: WindlassNodeStuck, eval_time: 4m, exp_alerts: [] }
      - alertname: WindlassNodeStuck
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, cluster: example }
            exp_annotations:
              summary: A node of example is stuck between two releases.
              description: Nothing is rolled until a person acts. `windlass status` says what to do.
      - alertname: WindlassNodeStuck
        eval_time: 13m
        exp_alerts:
          - exp_labels: { severity: critical, cluster: example }
            exp_annotations:
              summary: A node of example is stuck between two releases.
              description: Nothing is rolled until a person acts. `windlass status` says what to do.
      - { alertname: WindlassNodeStuck, eval_time: 22m, exp_alerts: [] }

  - name: each trouble has its own patience
    interval: 1m
    input_series:
      - { series: 'windlass_sites_down{cluster="example"}', values: 1 0x8 1x70 }
      - { series: 'windlass_concerns{instance="a", cluster="example", kind="members"}', values: 1x80 }
      - { series: 'windlass_concerns{instance="a", cluster="example", kind="refused"}', values: 1x80 }
    alert_rule_test:
      - { alertname: WindlassSiteDown, eval_time: 3m, exp_alerts: [] }
      - alertname: WindlassSiteDown
        eval_time: 13m
        exp_alerts:
          - exp_labels: { severity: critical, cluster: example }
            exp_annotations:
              summary: A site of example does not answer.
              description: The worker's page names the site and its nodes.
      - { alertname: WindlassMembersNeedAttention, eval_time: 14m, exp_alerts: [] }
      - alertname: WindlassMembersNeedAttention
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: example }
            exp_annotations:
              summary: The members of a component of example need attention.
              description: The worker's page names the component and what it lacks.
      - { alertname: WindlassCommitRefused, eval_time: 59m, exp_alerts: [] }
      - alertname: WindlassCommitRefused
        eval_time: 1h
        exp_alerts:
          - exp_labels: { severity: warning, cluster: example }
            exp_annotations:
              summary: The newest commit of example is refused.
              description: No node was touched. `windlass status` shows the findings.
      - { alertname: WindlassNodeStuck, eval_time: 1h, exp_alerts: [] }

  - name: a quarantine that is not corrected within an hour
    interval: 1m
    input_series:
      - { series: 'windlass_quarantined_bundles{cluster="example"}', values: 1x65 stale }
    alert_rule_test:
      - { alertname: WindlassCommitQuarantined, eval_time: 59m, exp_alerts: [] }
      - alertname: WindlassCommitQuarantined
        eval_time: 1h
        exp_alerts:
          - exp_labels: { severity: warning, cluster: example }
            exp_annotations:
              summary: A commit of example was rolled back and is quarantined.
              description: Push a fix, or run `windlass retry example`.
      - { alertname: WindlassCommitQuarantined, eval_time: 67m, exp_alerts: [] }

  - name: the worker that asked the nodes last is believed
    interval: 1m
    input_series:
      - { series: 'windlass_node_info{instance="a", cluster="example", node="vps1", state="away", commit="0123456"}', values: 1x30 }
      - { series: 'windlass_node_info{instance="a", cluster="example", node="vps2", state="current", commit="0123456"}', values: 1x30 }
      - { series: 'windlass_node_info{instance="b", cluster="example", node="vps1", state="current", commit="0123456"}', values: 1x30 }
      - { series: 'windlass_node_info{instance="b", cluster="example", node="vps2", state="drifted", commit="0123456"}', values: 1x30 }
      - { series: 'windlass_survey_timestamp_seconds{instance="a", cluster="example"}', values: 20x30 }
      - { series: 'windlass_survey_timestamp_seconds{instance="b", cluster="example"}', values: 10x19 1200x10 }
    alert_rule_test:
      - { alertname: WindlassNodeNotCurrent, eval_time: 14m, exp_alerts: [] }
      - alertname: WindlassNodeNotCurrent
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: example, node: vps1, state: away }
            exp_annotations:
              summary: "vps1 of example is not current: away."
              description: "`windlass status` shows what it runs."
      - { alertname: WindlassNodeNotCurrent, eval_time: 21m, exp_alerts: [] }

  - name: a node may be behind during a roll
    interval: 1m
    input_series:
      - { series: 'windlass_node_info{instance="a", cluster="example", node="vps1", state="behind", commit="0123456"}', values: 1x40 }
      - { series: 'windlass_survey_timestamp_seconds{instance="a", cluster="example"}', values: 0+60x40 }
      - { series: 'windlass_roll_active{instance="b", cluster="example"}', values: 1x19 0x20 }
    alert_rule_test:
      - { alertname: WindlassNodeNotCurrent, eval_time: 19m, exp_alerts: [] }
      - alertname: WindlassNodeNotCurrent
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: example, node: vps1, state: behind }
            exp_annotations:
              summary: "vps1 of example is not current: behind."
              description: "`windlass status` shows what it runs."

  - name: one worker that compares is enough
    interval: 1m
    input_series:
      - { series: 'windlass_compared_timestamp_seconds{instance="a", cluster="example"}', values: 0x60 }
      - { series: 'windlass_compared_timestamp_seconds{instance="a", cluster="other"}', values: 0x60 }
      - { series: 'windlass_compared_timestamp_seconds{instance="b", cluster="other"}', values: 0+60x60 }
    alert_rule_test:
      - { alertname: WindlassNotComparing, eval_time: 45m, exp_alerts: [] }
      - alertname: WindlassNotComparing
        eval_time: 46m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: example }
            exp_annotations:
              summary: No worker compares the nodes of example with the repository.
              description: Drift goes unnoticed. The worker's log shows why; often the repository is unreachable.

  - name: a certificate that is overdue, and then ends
    interval: 1m
    input_series:
      - { series: 'windlass_certificate_findings{instance="a", cluster="example", certificate="blog"}', values: 1x70 }
      - { series: 'windlass_certificate_findings{instance="b", cluster="example", certificate="blog"}', values: 1x70 }
      - { series: 'windlass_certificate_findings{instance="a", cluster="example", certificate="shop"}', values: 1x70 }
      - { series: 'windlass_certificate_findings{instance="b", cluster="example", certificate="shop"}', values: 0x70 }
      - { series: 'windlass_certificate_served_expiry_timestamp_seconds{cluster="example", certificate="blog", node="vps1"}', values: 87000x70 }
      - { series: 'windlass_certificate_served_expiry_timestamp_seconds{cluster="example", certificate="blog", node="vps2"}', values: 7776000x70 }
    alert_rule_test:
      - { alertname: WindlassCertificateNeedsAttention, eval_time: 59m, exp_alerts: [] }
      - alertname: WindlassCertificateNeedsAttention
        eval_time: 1h
        exp_alerts:
          - exp_labels: { severity: warning, cluster: example, certificate: blog }
            exp_annotations:
              summary: Certificate blog of example is overdue, or a node lacks it.
              description: "`windlass cert show blog` says why."
      - { alertname: WindlassCertificateExpires, eval_time: 15m, exp_alerts: [] }
      - alertname: WindlassCertificateExpires
        eval_time: 16m
        exp_alerts:
          - exp_labels: { severity: critical, cluster: example, certificate: blog, node: vps1 }
            exp_annotations:
              summary: "vps1 serves a certificate blog with less than a day left."
              description: "`windlass cert show blog` says why it was not replaced."

  - name: one worker stops, then the other
    interval: 1m
    input_series:
      - { series: 'up{job="windlass", instance="a"}', values: 0x40 }
      - { series: 'up{job="windlass", instance="b"}', values: 1x19 0x20 }
      - { series: 'up{job="node", instance="c"}', values: 1x40 }
    alert_rule_test:
      - { alertname: WindlassWorkerDown, eval_time: 9m, exp_alerts: [] }
      - alertname: WindlassWorkerDown
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: windlass, instance: a }
            exp_annotations:
              summary: The worker a does not answer.
              description: The other workers continue. Read `journalctl -u windlass` there.
      - { alertname: WindlassNoWorker, eval_time: 29m, exp_alerts: [] }
      - alertname: WindlassNoWorker
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: No Windlass worker answers.
              description: Nothing is rolled and no certificate is renewed. Read `journalctl -u windlass`.
      - { alertname: WindlassWorkerDown, eval_time: 30m, exp_alerts: [] }

  - name: a reconnect is no alert
    interval: 1m
    input_series:
      - { series: 'windlass_broker_connected{instance="a"}', values: 0x2 1 0x10 }
    alert_rule_test:
      - { alertname: WindlassBrokerAway, eval_time: 6m, exp_alerts: [] }
      - alertname: WindlassBrokerAway
        eval_time: 9m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: The worker a has no session with RabbitMQ.
              description: Its events wait in the outbox. Its log shows why it cannot connect.

  - name: dead events of both kinds of queue
    interval: 1m
    input_series:
      - { series: 'windlass_queue_messages{queue="dead.moved", state="ready"}', values: 0 1 0 }
      - { series: 'windlass_queue_messages{queue="windlass.v1.dead.moved", state="ready"}', values: 0 0 1 }
      - { series: 'windlass_queue_messages{queue="shared.dead.compare", state="ready"}', values: 1 1 1 }
    alert_rule_test:
      - { alertname: WindlassDeadEvents, eval_time: 0m, exp_alerts: [] }
      - alertname: WindlassDeadEvents
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, queue: dead.moved }
            exp_annotations:
              summary: Events failed too often and are in dead.moved.
              description: "`windlass event dead list` shows why."
      - alertname: WindlassDeadEvents
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, queue: windlass.v1.dead.moved }
            exp_annotations:
              summary: Events failed too often and are in windlass.v1.dead.moved.
              description: "`windlass event dead list` shows why."

  - name: an event may wait behind a roll
    interval: 1m
    input_series:
      - { series: 'windlass_queue_oldest_event_timestamp_seconds{queue="cluster.example"}', values: 0x40 }
      - { series: 'windlass_queue_oldest_event_timestamp_seconds{queue="dead.moved"}', values: 0x40 }
      - { series: 'windlass_roll_active{cluster="example"}', values: 1x29 0x10 }
    alert_rule_test:
      - { alertname: WindlassEventsWait, eval_time: 29m, exp_alerts: [] }
      - alertname: WindlassEventsWait
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, queue: cluster.example }
            exp_annotations:
              summary: An event has been in cluster.example for more than 15 minutes.
              description: "`windlass event list` shows it with its last error."

  - name: a target that fails and never accepts
    interval: 1m
    input_series:
      - { series: 'windlass_notifications_total{target="mail", result="failed"}', values: 0+1x30 }
      - { series: 'windlass_notifications_total{target="mail", result="sent"}', values: 7x30 }
      - { series: 'windlass_notifications_total{target="chat", result="failed"}', values: 0 1x29 }
      - { series: 'windlass_notifications_total{target="chat", result="sent"}', values: 0 0 1x28 }
    alert_rule_test:
      - { alertname: WindlassNotificationsFail, eval_time: 15m, exp_alerts: [] }
      - alertname: WindlassNotificationsFail
        eval_time: 16m
        exp_alerts:
          - exp_labels: { severity: warning, target: mail }
            exp_annotations:
              summary: Notifications do not reach mail.
              description: "`windlass notify test` shows the target's answer."
