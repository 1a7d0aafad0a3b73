# Alerts for Pinfold. They need rules.yml. Each has an entry in docs/operating/runbooks.md.
#
# runbook_url is relative to the source tree; docs/operating/monitoring.md shows how to point it at
# your copy of the manual.
groups:
  - name: pinfold-objective-alerts
    interval: 30s
    rules:
      - alert: PinLatencyHighP95
        expr: slo:p95_pin_e2e_seconds{window="5m"} > 60 and on (job) slo:pin_e2e_observations >= 20
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Pins take longer than 60 seconds.
          description: 'The p95 from request to confirmed pin is {{ $value | humanizeDuration }}.'
          runbook_url: docs/operating/runbooks.md#pinlatencyhighp95

      - alert: AssignLatencyHighP95
        expr: |
          slo:p95_assign_to_pinned_seconds{window="5m"} > 30 and on (job) slo:assign_to_pinned_observations >= 20
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Nodes take longer than 30 seconds to pin an assigned copy.
          description: 'The p95 from assignment to confirmed copy is {{ $value | humanizeDuration }}.'
          runbook_url: docs/operating/runbooks.md#assignlatencyhighp95

      - alert: GlobalDriftTooHigh
        expr: slo:global_drift_ratio{window="5m"} > 0.005
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: More than 0.5% of copies are missing or surplus.
          description: '{{ $value | humanizePercentage }} of copies differ from their desired state.'
          runbook_url: docs/operating/runbooks.md#globaldrifttoohigh

      - alert: HotPartition
        expr: |
          slo:hot_bucket_ratio{window="5m"} > 3
          and slo:bucket_events > on (job, window) group_left slo:bucket_events_chance_limit
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: One prefix receives more than 3 times the mean event rate.
          description: 'Prefix {{ $labels.mh_prefix }} receives {{ $value | printf "%.1f" }} times the mean event rate.'
          runbook_url: docs/operating/runbooks.md#hotpartition

  - name: pinfold-error-budget-alerts
    interval: 30s
    rules:
      - alert: PinfoldBudgetBurnFast
        expr: |
          slo:burn_rate{window="1h"} > 14.4
          and on (job, slo) slo:burn_rate{window="5m"} > 14.4
          and on (job, slo) slo:breached_now == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: At this rate a full error budget lasts about 2 days or less.
          description: 'Objective {{ $labels.slo }} burns its budget at {{ $value | printf "%.1f" }} times the sustainable rate.'
          runbook_url: docs/operating/runbooks.md#pinfoldbudgetburnfast

      - alert: PinfoldBudgetBurnMedium
        expr: slo:burn_rate{window="6h"} > 6 and on (job, slo) slo:burn_rate{window="30m"} > 6
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: At this rate a full error budget lasts less than 5 days.
          description: 'Objective {{ $labels.slo }} burns its budget at {{ $value | printf "%.1f" }} times the sustainable rate.'
          runbook_url: docs/operating/runbooks.md#pinfoldbudgetburnmedium

      - alert: PinfoldBudgetBurnSlow
        expr: slo:burn_rate{window="3d"} > 1 and on (job, slo) slo:burn_rate{window="6h"} > 1
        for: 1h
        labels: {severity: info}
        annotations:
          summary: At this rate a full error budget lasts less than 30 days.
          description: 'Objective {{ $labels.slo }} burns its budget at {{ $value | printf "%.1f" }} times the sustainable rate.'
          runbook_url: docs/operating/runbooks.md#pinfoldbudgetburnslow

  # The items of `pinfold status`, except those that have an alert of their own below.
  - name: pinfold-attention-alerts
    interval: 30s
    rules:
      - alert: PinfoldAttentionCritical
        expr: max by (job, code) (attention_affected{job=~"pinfold.*", severity="critical", code!="store_read_only"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Content is lost or unavailable.
          description: '`pinfold status` reports {{ $labels.code }}, with a count of {{ $value }}.'
          runbook_url: docs/operating/runbooks.md#pinfoldattentioncritical

      - alert: PinfoldAttentionWarning
        expr: |
          max by (job, code) (attention_affected{job=~"pinfold.*", severity="warning",
            code!~"nodes_down|nodes_full|pins_damaged|copies_held_back|backup_old",
            code!~"clock_in_doubt|restore_mode|billing_paused|database_nodes_down"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Something needs an operator's attention.
          description: '`pinfold status` reports {{ $labels.code }}, with a count of {{ $value }}.'
          runbook_url: docs/operating/runbooks.md#pinfoldattentionwarning

  # The label peer is the peer ID. The descriptions use the node's name if it has one.
  - name: pinfold-node-alerts
    interval: 30s
    rules:
      - alert: PinfoldNodeDown
        expr: max by (job, peer) (peer_up{job=~"pinfold.*"}) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A Kubo node does not answer.
          description: >-
            Node {{ with printf "peer_name_info{job=%q, peer=%q}" $labels.job $labels.peer | query -}}
            {{ . | first | label "name" }}{{ else }}{{ $labels.peer }}{{ end }}
            does not answer.
          runbook_url: docs/operating/runbooks.md#pinfoldnodedown

      # 1 GiB is the default of planner.keep_free. Both gauges are 0 until a node has been measured.
      - alert: PinfoldNodeFull
        expr: |
          min by (job, peer) (
            peer_free_bytes{job=~"pinfold.*"} < clamp_min(0.1 * (peer_free_bytes + peer_used_bytes), 2 ^ 30)
            and peer_free_bytes + peer_used_bytes > 0)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A Kubo node has less than 10% or 1 GiB of its repository free.
          description: >-
            Node {{ with printf "peer_name_info{job=%q, peer=%q}" $labels.job $labels.peer | query -}}
            {{ . | first | label "name" }}{{ else }}{{ $labels.peer }}{{ end }}
            has {{ $value | humanize1024 }}B free.
          runbook_url: docs/operating/runbooks.md#pinfoldnodefull

      - alert: PinfoldDiskFull
        expr: max by (job, peer) (peer_disk_full{job=~"pinfold.*"}) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: A Kubo node cannot write for lack of space.
          description: >-
            The disk of node {{ with printf "peer_name_info{job=%q, peer=%q}" $labels.job $labels.peer | query -}}
            {{ . | first | label "name" }}{{ else }}{{ $labels.peer }}{{ end }}
            is full.
          runbook_url: docs/operating/runbooks.md#pinfolddiskfull

      # Damage that was repaired also tells of a failing disk.
      - alert: PinfoldBlocksDamaged
        expr: max by (job, peer) (increase(scrub_damaged_total{job=~"pinfold.*"}[6h])) > 0
        labels: {severity: warning}
        annotations:
          summary: A scrub has found missing or corrupt blocks.
          description: >-
            Copies on node {{ with printf "peer_name_info{job=%q, peer=%q}" $labels.job $labels.peer | query -}}
            {{ . | first | label "name" }}{{ else }}{{ $labels.peer }}{{ end }}
            were found damaged in the last 6 hours.
          runbook_url: docs/operating/runbooks.md#pinfoldblocksdamaged

      - alert: PinfoldCopiesDamaged
        expr: max by (job, peer) (peer_damaged_copies{job=~"pinfold.*"}) > 0
        for: 1h
        labels: {severity: critical}
        annotations:
          summary: Damaged copies are neither repaired nor replaced.
          description: >-
            Node {{ with printf "peer_name_info{job=%q, peer=%q}" $labels.job $labels.peer | query -}}
            {{ . | first | label "name" }}{{ else }}{{ $labels.peer }}{{ end }}
            has {{ $value }} damaged copies.
          runbook_url: docs/operating/runbooks.md#pinfoldcopiesdamaged

      - alert: PinfoldCopiesMissing
        expr: |
          sum by (job) (cluster_pin_drifted{job=~"pinfold.*", reason="missing"}
            unless on (job, instance) cluster_pin_count_stale == 1) > 0
        for: 12h
        labels: {severity: info}
        annotations:
          summary: Copies have been missing for 12 hours.
          description: '{{ $value }} copies are missing.'
          runbook_url: docs/operating/runbooks.md#pinfoldcopiesmissing

      - alert: PinfoldUnpinsHeldBack
        expr: sum by (job) (cluster_unpins_held_back{job=~"pinfold.*"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The mass-unpin guard is holding back removals.
          description: '{{ $value }} surplus copies were kept because removing them exceeds the safety limit.'
          runbook_url: docs/operating/runbooks.md#pinfoldunpinsheldback

  - name: pinfold-server-alerts
    interval: 30s
    rules:
      # The ratio is taken per operation, so that many good reads cannot hide failing writes.
      - alert: PinfoldStoreErrors
        expr: |
          sum by (job, status) (rate(store_operations_total{job=~"pinfold.*", status!="ok"}[5m]))
          and on (job, status) (
            sum by (job, operation, status) (rate(store_operations_total{job=~"pinfold.*", status!="ok"}[5m]))
            / on (job, operation) group_left
            sum by (job, operation) (rate(store_operations_total{job=~"pinfold.*"}[5m]))
            > 0.01)
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: Store operations keep failing.
          description: '{{ $value | printf "%.2f" }} store operations per second end with status {{ $labels.status }}.'
          runbook_url: docs/operating/runbooks.md#pinfoldstoreerrors

      - alert: PinfoldStoreReadOnly
        expr: store_read_only{job=~"pinfold.*"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The store refuses writes.
          description: 'The disk of {{ $labels.instance }} is full, or its store is damaged.'
          runbook_url: docs/operating/runbooks.md#pinfoldstorereadonly

      # The time is 0 until the first backup, so a new installation has a day for it.
      - alert: PinfoldBackupOld
        expr: time() - store_last_backup_timestamp_seconds{job=~"pinfold.*"} > 26 * 3600
        for: 24h
        labels: {severity: warning}
        annotations:
          summary: The store has no recent backup.
          description: 'The store of {{ $labels.instance }} was not backed up in the last two days.'
          runbook_url: docs/operating/runbooks.md#pinfoldbackupold

      - alert: PinfoldClockInDoubt
        expr: max by (job, instance) (work_held{job=~"pinfold.*", reason="clock"}) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Expiry, retention or billing waits for the time to be confirmed.
          description: 'Correct the clock of {{ $labels.instance }}, or run `pinfold clock confirm` if it is right.'
          runbook_url: docs/operating/runbooks.md#pinfoldclockindoubt

      - alert: PinfoldRestoreUnfinished
        expr: max by (job, work) (work_held{job=~"pinfold.*", reason="restore", work=~"unpin|billing"}) == 1
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: Work still waits after a restore.
          description: 'This work waits for an operator: {{ $labels.work }}.'
          runbook_url: docs/operating/runbooks.md#pinfoldrestoreunfinished

      - alert: PinfoldInvoicesBlocked
        expr: max by (job, reason) (billing_invoices_blocked{job=~"pinfold.*"}) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Invoices cannot be issued or collected.
          description: '{{ $value }} invoices are blocked: {{ $labels.reason }}.'
          runbook_url: docs/operating/runbooks.md#pinfoldinvoicesblocked

      - alert: PinfoldSecretsFailing
        expr: sum by (job, instance, operation) (increase(secrets_failures_total{job=~"pinfold.*"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: A server cannot reload its secrets or renew its Vault token.
          description: '{{ $labels.operation }} has failed on {{ $labels.instance }}.'
          runbook_url: docs/operating/runbooks.md#pinfoldsecretsfailing

      - alert: PinfoldClusterNodeDown
        expr: max by (job) (cql_nodes{job=~"pinfold.*", state="down"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A ScyllaDB or Cassandra node is unreachable.
          description: 'Pinfold cannot connect to {{ $value }} database nodes.'
          runbook_url: docs/operating/runbooks.md#pinfoldclusternodedown

      # Standbys exist only with `pinfold up`, where cluster_servers is 0.
      - alert: PinfoldServerDown
        expr: up{job=~"pinfold.*", role!="worker"} == 0 and on (job) max by (job) (cluster_servers) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: One server of a cluster is down.
          description: 'Prometheus cannot scrape the server {{ $labels.instance }}.'
          runbook_url: docs/operating/runbooks.md#pinfoldserverdown

      - alert: PinfoldServerCutOff
        expr: cluster_shards_owned{job=~"pinfold.*"} == 0 and cluster_servers > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: A server of a cluster cannot reach the database.
          description: 'The server {{ $labels.instance }} refuses all requests.'
          runbook_url: docs/operating/runbooks.md#pinfoldservercutoff

      # A dead server has its own alert.
      - alert: PinfoldShardsUncovered
        expr: |
          sum by (job) (cluster_shards_owned{job=~"pinfold.*"}) != 64
          and count by (job) (cluster_shards_owned) == count by (job) (up{role!="worker"})
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The totals of copies and drift are wrong.
          description: 'The scraped servers own {{ $value }} shards instead of 64.'
          runbook_url: docs/operating/runbooks.md#pinfoldshardsuncovered

      - alert: PinfoldWorkerDown
        expr: up{job=~"pinfold.*", role="worker"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A worker is down.
          description: 'Prometheus cannot scrape the worker {{ $labels.instance }}.'
          runbook_url: docs/operating/runbooks.md#pinfoldworkerdown

      - alert: PinfoldWorkerDisconnected
        expr: worker_connected{job=~"pinfold.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A worker reaches no server.
          description: 'The worker {{ $labels.instance }} receives no assignments.'
          runbook_url: docs/operating/runbooks.md#pinfoldworkerdisconnected

      # The average also catches a connection that fails again soon after each recovery.
      - alert: PinfoldNatsDown
        expr: avg_over_time(nats_up{job=~"pinfold.*"}[5m]) < 0.5 and nats_configured == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A process cannot use NATS.
          description: '{{ $labels.instance }} sends its bus messages over gRPC.'
          runbook_url: docs/operating/runbooks.md#pinfoldnatsdown

      - alert: PinfoldDeadLetters
        expr: max by (job) (nats_dead_letters{job=~"pinfold.*"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Bus messages were refused.
          description: '{{ $value }} messages are in the dead-letter stream.'
          runbook_url: docs/operating/runbooks.md#pinfolddeadletters

      # A standby server does not listen, so one failing target is not an outage.
      - alert: PinfoldDown
        expr: max by (job) (up{job=~"pinfold.*", role!="worker"}) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Prometheus cannot scrape any Pinfold server.
          description: 'All servers of job {{ $labels.job }} are down.'
          runbook_url: docs/operating/runbooks.md#pinfolddown

      - alert: PinfoldNotServing
        expr: job:server_serving:max == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Every server refuses all requests.
          description: 'No server of job {{ $labels.job }} gets an answer from the database.'
          runbook_url: docs/operating/runbooks.md#pinfoldnotserving

      - alert: PinfoldMetricsAbsent
        expr: |
          absent(up{job=~"pinfold.*", role!="worker"})
          or (max by (job) (up{job=~"pinfold.*", role!="worker"}) == 1 unless on (job) slo:persistent_drift_ratio)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The objectives are not being evaluated.
          description: 'No scrape job matches pinfold.*, a target is not Pinfold, or rules.yml is not loaded.'
          runbook_url: docs/operating/runbooks.md#pinfoldmetricsabsent
