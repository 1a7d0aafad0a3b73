# promtool cases for several servers, remote workers and NATS.
rule_files:
  - ../../deploy/prometheus/rules.yml
  - ../../deploy/prometheus/alerts.yml
evaluation_interval: 1m
group_eval_order:
  - pinfold-totals
  - pinfold-objectives
  - pinfold-error-budgets
  - pinfold-objective-alerts
  - pinfold-error-budget-alerts
  - pinfold-node-alerts
  - pinfold-server-alerts
tests:
  - name: drift on one server is a share of all copies, also after that server has gone
    interval: 1m
    input_series:
      - series: 'cluster_pin_desired{job="pinfold", instance="a"}'
        values: 1000x24 2000x10
      - series: 'cluster_pin_desired{job="pinfold", instance="b"}'
        values: 1000x24 stale
      - series: 'cluster_pin_drifted{job="pinfold", instance="a", reason="missing"}'
        values: 0x24 9x10
      - series: 'cluster_pin_drifted{job="pinfold", instance="b", reason="missing"}'
        values: 9x24 stale
    promql_expr_test:
      - expr: sum(slo:global_drift_ratio{window="30m"} < bool 0.005)
        eval_time: 24m
        exp_samples: [{labels: '{}', value: 1}]
      - expr: sum(slo:persistent_drift_ratio)
        eval_time: 24m
        exp_samples: [{labels: '{}', value: 0.0045}]
      - expr: sum(slo:persistent_drift_ratio)
        eval_time: 30m
        exp_samples: [{labels: '{}', value: 0.0045}]
      - expr: sum(max_over_time(slo:persistent_drift_ratio[30m]))
        eval_time: 30m
        exp_samples: [{labels: '{}', value: 0.0045}]
      - expr: sum(job:cluster_pin_desired:sum)
        eval_time: 24m
        exp_samples: [{labels: '{}', value: 2000}]
      - expr: sum(job:cluster_pin_desired:sum)
        eval_time: 30m
        exp_samples: [{labels: '{}', value: 2000}]

  - name: one server of two is down
    interval: 1m
    input_series:
      - series: 'up{job="pinfold", instance="a"}'
        values: 1x30
      - series: 'up{job="pinfold", instance="b"}'
        values: 1x5 0x15 1x10
      - series: 'cluster_servers{job="pinfold", instance="a"}'
        values: 2x5 1x15 2x10
      - series: 'cluster_shards_owned{job="pinfold", instance="a"}'
        values: 32x5 64x15 32x10
      - series: 'cluster_shards_owned{job="pinfold", instance="b"}'
        values: 32x5 stale _x15 32x10
    alert_rule_test:
      - {alertname: PinfoldServerDown, eval_time: 7m, exp_alerts: []}
      - alertname: PinfoldServerDown
        eval_time: 9m
        exp_alerts:
          - exp_labels: {job: pinfold, instance: b, severity: warning}
            exp_annotations:
              summary: One server of a cluster is down.
              description: Prometheus cannot scrape the server b.
              runbook_url: docs/operating/runbooks.md#pinfoldserverdown
      - {alertname: PinfoldDown, eval_time: 9m, exp_alerts: []}
      - {alertname: PinfoldShardsUncovered, eval_time: 20m, exp_alerts: []}
      - {alertname: PinfoldServerDown, eval_time: 24m, exp_alerts: []}

  - name: one server loses the database
    interval: 1m
    input_series:
      - series: 'cluster_servers{job="pinfold", instance="b"}'
        values: 2x10
      - series: 'cluster_shards_owned{job="pinfold", instance="b"}'
        values: 32x3 0x7
    alert_rule_test:
      - {alertname: PinfoldServerCutOff, eval_time: 5m, exp_alerts: []}
      - alertname: PinfoldServerCutOff
        eval_time: 7m
        exp_alerts:
          - exp_labels: {job: pinfold, instance: b, severity: warning}
            exp_annotations:
              summary: A server of a cluster cannot reach the database.
              description: The server b refuses all requests.
              runbook_url: docs/operating/runbooks.md#pinfoldservercutoff

  - name: a standby is no dead server
    interval: 1m
    input_series:
      - series: 'up{job="pinfold", instance="a"}'
        values: 1x10
      - series: 'up{job="pinfold", instance="standby"}'
        values: 0x10
      - series: 'cluster_servers{job="pinfold", instance="a"}'
        values: 0x10
    alert_rule_test:
      - {alertname: PinfoldServerDown, eval_time: 9m, exp_alerts: []}

  - name: a server is missing from the scrape configuration
    interval: 1m
    input_series:
      - series: 'up{job="pinfold", instance="a"}'
        values: 1x15
      - series: 'cluster_shards_owned{job="pinfold", instance="a"}'
        values: 32x15
    alert_rule_test:
      - {alertname: PinfoldShardsUncovered, eval_time: 9m, exp_alerts: []}
      - alertname: PinfoldShardsUncovered
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: pinfold, severity: warning}
            exp_annotations:
              summary: The totals of copies and drift are wrong.
              description: The scraped servers own 32 shards instead of 64.
              runbook_url: docs/operating/runbooks.md#pinfoldshardsuncovered

  - name: a server that is starting reports no shards yet
    interval: 1m
    input_series:
      - series: 'up{job="pinfold", instance="a"}'
        values: 1x15
      - series: 'up{job="pinfold", instance="b"}'
        values: 1x15
      - series: 'cluster_shards_owned{job="pinfold", instance="a"}'
        values: 32x15
    alert_rule_test:
      - {alertname: PinfoldShardsUncovered, eval_time: 14m, exp_alerts: []}

  - name: one worker is down and one is cut off
    interval: 1m
    input_series:
      - series: 'cluster_servers{job="pinfold", instance="a"}'
        values: 2x10
      - series: 'up{job="pinfold", instance="dead", role="worker"}'
        values: 0x10
      - series: 'up{job="pinfold", instance="cut", role="worker"}'
        values: 1x10
      - series: 'worker_connected{job="pinfold", instance="cut", role="worker"}'
        values: 0x10
      - series: 'worker_connected{job="pinfold", instance="good", role="worker"}'
        values: 1x10
    alert_rule_test:
      - {alertname: PinfoldWorkerDown, eval_time: 4m, exp_alerts: []}
      - {alertname: PinfoldWorkerDisconnected, eval_time: 4m, exp_alerts: []}
      - alertname: PinfoldWorkerDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: pinfold, instance: dead, role: worker, severity: warning}
            exp_annotations:
              summary: A worker is down.
              description: Prometheus cannot scrape the worker dead.
              runbook_url: docs/operating/runbooks.md#pinfoldworkerdown
      - alertname: PinfoldWorkerDisconnected
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: pinfold, instance: cut, role: worker, severity: warning}
            exp_annotations:
              summary: A worker reaches no server.
              description: The worker cut receives no assignments.
              runbook_url: docs/operating/runbooks.md#pinfoldworkerdisconnected
      - {alertname: PinfoldServerDown, eval_time: 6m, exp_alerts: []}

  - name: a live worker does not hide that all servers are down
    interval: 1m
    input_series:
      - series: 'up{job="pinfold", instance="a"}'
        values: 0x5
      - series: 'up{job="pinfold", instance="w", role="worker"}'
        values: 1x5
    promql_expr_test:
      - expr: count(ALERTS{alertname="PinfoldDown", alertstate="firing"})
        eval_time: 4m
        exp_samples: [{labels: '{}', value: 1}]

  - name: NATS is down only where it is configured
    interval: 1m
    input_series:
      - series: 'nats_configured{job="pinfold", instance="a"}'
        values: 1x30
      - series: 'nats_up{job="pinfold", instance="a"}'
        values: 1x5 0x12 1x12
      - series: 'nats_configured{job="pinfold", instance="b"}'
        values: 0x30
      - series: 'nats_up{job="pinfold", instance="b"}'
        values: 0x30
    alert_rule_test:
      - {alertname: PinfoldNatsDown, eval_time: 9m, exp_alerts: []}
      - alertname: PinfoldNatsDown
        eval_time: 16m
        exp_alerts:
          - exp_labels: {job: pinfold, instance: a, severity: warning}
            exp_annotations:
              summary: A process cannot use NATS.
              description: a sends its bus messages over gRPC.
              runbook_url: docs/operating/runbooks.md#pinfoldnatsdown
      - {alertname: PinfoldNatsDown, eval_time: 26m, exp_alerts: []}

  - name: every server sees the same dead letters
    interval: 1m
    input_series:
      - series: 'nats_dead_letters{job="pinfold", instance="a"}'
        values: 3x10 0x5
      - series: 'nats_dead_letters{job="pinfold", instance="b"}'
        values: 3x10 0x5
    alert_rule_test:
      - alertname: PinfoldDeadLetters
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: pinfold, severity: warning}
            exp_annotations:
              summary: Bus messages were refused.
              description: 3 messages are in the dead-letter stream.
              runbook_url: docs/operating/runbooks.md#pinfolddeadletters
      - {alertname: PinfoldDeadLetters, eval_time: 13m, exp_alerts: []}
