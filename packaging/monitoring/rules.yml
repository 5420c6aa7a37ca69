# Alert rules for Prometheus: `windlass help monitoring`. They expect the job's name to be
# "windlass", and fire once for a cluster however many workers share it.
groups:
  - name: windlass-clusters
    rules:
      # Concerns and sites are absent while the worker does not know them, as after a restart.
      # last_over_time keeps that from resolving the alert.
      - alert: WindlassNodeStuck
        expr: max by (cluster) (last_over_time(windlass_concerns{kind="stuck"}[15m])) > 0
        labels: { severity: critical }
        annotations:
          summary: A node of {{ $labels.cluster }} is stuck between two releases.
          description: Nothing is rolled until a person acts. `windlass status` says what to do.

      - alert: WindlassSiteDown
        expr: max by (cluster) (last_over_time(windlass_sites_down[15m])) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: A site of {{ $labels.cluster }} does not answer.
          description: The worker's page names the site and its nodes.

      - alert: WindlassMembersNeedAttention
        expr: max by (cluster) (last_over_time(windlass_concerns{kind="members"}[15m])) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The members of a component of {{ $labels.cluster }} need attention.
          description: The worker's page names the component and what it lacks.

      - alert: WindlassCommitRefused
        expr: max by (cluster) (last_over_time(windlass_concerns{kind="refused"}[15m])) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: The newest commit of {{ $labels.cluster }} is refused.
          description: No node was touched. `windlass status` shows the findings.

      - alert: WindlassCommitQuarantined
        expr: max by (cluster) (windlass_quarantined_bundles) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: A commit of {{ $labels.cluster }} was rolled back and is quarantined.
          description: Push a fix, or run `windlass retry {{ $labels.cluster }}`.

      # Of several workers, the one that asked the nodes last is right. A roll leaves nodes behind for a while.
      - alert: WindlassNodeNotCurrent
        expr: |
          max by (cluster, node, state) (
            windlass_node_info{state!~"current|well"}
            and on (instance, cluster) topk by (cluster) (1, windlass_survey_timestamp_seconds)
          ) unless on (cluster) windlass_roll_active == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.node }} of {{ $labels.cluster }} is not current: {{ $labels.state }}."
          description: "`windlass status` shows what it runs."

      # Three times `sweep` of worker.yaml, which is 10 minutes unless you set it.
      - alert: WindlassNotComparing
        expr: time() - max by (cluster) (windlass_compared_timestamp_seconds) > 3 * 600
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: No worker compares the nodes of {{ $labels.cluster }} with the repository.
          description: Drift goes unnoticed. The worker's log shows why; often the repository is unreachable.

      # The worker measures a certificate's age by its lifetime, which may be 6 days or 90.
      - alert: WindlassCertificateNeedsAttention
        expr: min by (cluster, certificate) (windlass_certificate_findings) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: Certificate {{ $labels.certificate }} of {{ $labels.cluster }} is overdue, or a node lacks it.
          description: "`windlass cert show {{ $labels.certificate }}` says why."

      - alert: WindlassCertificateExpires
        expr: max by (cluster, certificate, node) (windlass_certificate_served_expiry_timestamp_seconds) - time() < 86400
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.node }} serves a certificate {{ $labels.certificate }} with less than a day left."
          description: "`windlass cert show {{ $labels.certificate }}` says why it was not replaced."

  - name: windlass-workers
    rules:
      - alert: WindlassNoWorker
        expr: absent(up{job="windlass"} == 1)
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: No Windlass worker answers.
          description: Nothing is rolled and no certificate is renewed. Read `journalctl -u windlass`.

      - alert: WindlassWorkerDown
        expr: up{job="windlass"} == 0 and on (job) max by (job) (up) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The worker {{ $labels.instance }} does not answer.
          description: The other workers continue. Read `journalctl -u windlass` there.

      - alert: WindlassBrokerAway
        expr: windlass_broker_connected == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The worker {{ $labels.instance }} has no session with RabbitMQ.
          description: Its events wait in the outbox. Its log shows why it cannot connect.

      - alert: WindlassDeadEvents
        expr: max by (queue) (windlass_queue_messages{queue=~"(windlass[.]v1[.])?dead[.].*"}) > 0
        labels: { severity: warning }
        annotations:
          summary: Events failed too often and are in {{ $labels.queue }}.
          description: "`windlass event dead list` shows why."

      # A long roll keeps its own event, and those behind it, waiting.
      - alert: WindlassEventsWait
        expr: |
          time() - min by (queue) (
            windlass_queue_oldest_event_timestamp_seconds{queue!~"(windlass[.]v1[.])?dead[.].*"}
          ) > 900 unless on () max(windlass_roll_active) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: An event has been in {{ $labels.queue }} for more than 15 minutes.
          description: "`windlass event list` shows it with its last error."

      - alert: WindlassNotificationsFail
        expr: |
          sum by (target) (increase(windlass_notifications_total{result=~"failed|dropped"}[1h])) > 0
          unless sum by (target) (increase(windlass_notifications_total{result="sent"}[1h])) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Notifications do not reach {{ $labels.target }}.
          description: "`windlass notify test` shows the target's answer."
