# promtool cases for nodes, the store and the server.
rule_files:
  - ../../deploy/prometheus/rules.yml
  - ../../deploy/prometheus/alerts.yml
evaluation_interval: 1m
group_eval_order:
  - pinfold-objectives
  - pinfold-error-budgets
  - pinfold-objective-alerts
  - pinfold-error-budget-alerts
  - pinfold-node-alerts
  - pinfold-server-alerts
tests:
  - name: a node is down unless some process reaches it
    interval: 1m
    input_series:
      - series: 'peer_up{job="pinfold", instance="a", peer="dead"}'
        values: 0x10 1x10
      - series: 'peer_name_info{job="pinfold", instance="a", peer="dead", name="rack 7"}'
        values: 1x20
      - series: 'peer_up{job="pinfold", instance="a", peer="moved"}'
        values: 0x20
      - series: 'peer_up{job="pinfold", instance="b", peer="moved"}'
        values: 1x20
    alert_rule_test:
      - {alertname: PinfoldNodeDown, eval_time: 4m, exp_alerts: []}
      - alertname: PinfoldNodeDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: pinfold, peer: dead, severity: warning}
            exp_annotations:
              summary: A Kubo node does not answer.
              description: Node rack 7 does not answer.
              runbook_url: docs/operating/runbooks.md#pinfoldnodedown
      - {alertname: PinfoldNodeDown, eval_time: 12m, exp_alerts: []}

  - name: a node is full below 10%
    interval: 1m
    input_series:
      - series: 'peer_free_bytes{job="pinfold", instance="a", peer="full"}'
        values: 5368709120x20
      - series: 'peer_used_bytes{job="pinfold", instance="a", peer="full"}'
        values: 100000000000x20
      - series: 'peer_free_bytes{job="pinfold", instance="a", peer="roomy"}'
        values: 20000000000x20
      - series: 'peer_used_bytes{job="pinfold", instance="a", peer="roomy"}'
        values: 100000000000x20
      - series: 'peer_free_bytes{job="pinfold", instance="a", peer="unmeasured"}'
        values: 0x20
      - series: 'peer_used_bytes{job="pinfold", instance="a", peer="unmeasured"}'
        values: 0x20
    alert_rule_test:
      - {alertname: PinfoldNodeFull, eval_time: 9m, exp_alerts: []}
      - alertname: PinfoldNodeFull
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: pinfold, peer: full, severity: warning}
            exp_annotations:
              summary: A Kubo node has less than 10% or 1 GiB of its repository free.
              description: Node full has 5GiB free.
              runbook_url: docs/operating/runbooks.md#pinfoldnodefull

  - name: a small node is full below 1 GiB
    interval: 1m
    input_series:
      - series: 'peer_free_bytes{job="pinfold", instance="a", peer="small"}'
        values: 536870912x20
      - series: 'peer_used_bytes{job="pinfold", instance="a", peer="small"}'
        values: 1000x20
    alert_rule_test:
      - alertname: PinfoldNodeFull
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: pinfold, peer: small, severity: warning}
            exp_annotations:
              summary: A Kubo node has less than 10% or 1 GiB of its repository free.
              description: Node small has 512MiB free.
              runbook_url: docs/operating/runbooks.md#pinfoldnodefull

  - name: a disk is full
    interval: 1m
    input_series:
      - series: 'peer_disk_full{job="pinfold", instance="a", peer="bad"}'
        values: 1x9
      - series: 'peer_disk_full{job="pinfold", instance="a", peer="good"}'
        values: 0x90
    alert_rule_test:
      - {alertname: PinfoldDiskFull, eval_time: 1m, exp_alerts: []}
      - alertname: PinfoldDiskFull
        eval_time: 3m
        exp_alerts:
          - exp_labels: {job: pinfold, peer: bad, severity: warning}
            exp_annotations:
              summary: A Kubo node cannot write for lack of space.
              description: The disk of node bad is full.
              runbook_url: docs/operating/runbooks.md#pinfolddiskfull

  - name: a scrub finds damage
    interval: 1m
    input_series:
      - series: 'scrub_damaged_total{job="pinfold", instance="a", peer="bad"}'
        values: 0x5 1x9
      - series: 'scrub_damaged_total{job="pinfold", instance="a", peer="good"}'
        values: 0x90
    alert_rule_test:
      - {alertname: PinfoldBlocksDamaged, eval_time: 4m, exp_alerts: []}
      - alertname: PinfoldBlocksDamaged
        eval_time: 8m
        exp_alerts:
          - exp_labels: {job: pinfold, peer: bad, severity: warning}
            exp_annotations:
              summary: A scrub has found missing or corrupt blocks.
              description: Copies on node bad were found damaged in the last 6 hours.
              runbook_url: docs/operating/runbooks.md#pinfoldblocksdamaged

  - name: damage stays
    interval: 1m
    input_series:
      - series: 'peer_damaged_copies{job="pinfold", instance="a", peer="bad"}'
        values: 2x90
      - series: 'peer_damaged_copies{job="pinfold", instance="a", peer="good"}'
        values: 0x90
    alert_rule_test:
      - {alertname: PinfoldCopiesDamaged, eval_time: 59m, exp_alerts: []}
      - alertname: PinfoldCopiesDamaged
        eval_time: 61m
        exp_alerts:
          - exp_labels: {job: pinfold, peer: bad, severity: critical}
            exp_annotations:
              summary: Damaged copies are neither repaired nor replaced.
              description: Node bad has 2 damaged copies.
              runbook_url: docs/operating/runbooks.md#pinfoldcopiesdamaged

  - name: unpins are held back
    interval: 1m
    input_series:
      - series: 'cluster_unpins_held_back{job="pinfold", instance="a"}'
        values: 25x10 0x10
      - series: 'cluster_unpins_held_back{job="pinfold", instance="b"}'
        values: 20x10 0x10
    alert_rule_test:
      - alertname: PinfoldUnpinsHeldBack
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: pinfold, severity: warning}
            exp_annotations:
              summary: The mass-unpin guard is holding back removals.
              description: 45 surplus copies were kept because removing them exceeds the safety limit.
              runbook_url: docs/operating/runbooks.md#pinfoldunpinsheldback
      - {alertname: PinfoldUnpinsHeldBack, eval_time: 12m, exp_alerts: []}

  - name: store errors persist, but a single one does not
    interval: 1m
    input_series:
      - series: 'store_operations_total{job="pinfold", instance="a", operation="write", status="ok"}'
        values: 0+600x20
      - series: 'store_operations_total{job="pinfold", instance="a", operation="write", status="timeout"}'
        values: 0+30x20
      - series: 'store_operations_total{job="pinfold", instance="a", operation="write", status="error"}'
        values: 0 0 1x18
    alert_rule_test:
      - {alertname: PinfoldStoreErrors, eval_time: 9m, exp_alerts: []}
      - alertname: PinfoldStoreErrors
        eval_time: 14m
        exp_alerts:
          - exp_labels: {job: pinfold, status: timeout, severity: critical}
            exp_annotations:
              summary: Store operations keep failing.
              description: 0.50 store operations per second end with status timeout.
              runbook_url: docs/operating/runbooks.md#pinfoldstoreerrors

  - name: rare timeouts are ignored, and many good reads do not hide failing writes
    interval: 1m
    input_series:
      - series: 'store_operations_total{job="pinfold", instance="a", operation="get", status="ok"}'
        values: 0+1000000x20
      - series: 'store_operations_total{job="pinfold", instance="a", operation="get", status="timeout"}'
        values: 0+1x20
      - series: 'store_operations_total{job="pinfold", instance="a", operation="write", status="unavailable"}'
        values: 0+60x20
    alert_rule_test:
      - alertname: PinfoldStoreErrors
        eval_time: 14m
        exp_alerts:
          - exp_labels: {job: pinfold, status: unavailable, severity: critical}
            exp_annotations:
              summary: Store operations keep failing.
              description: 1.00 store operations per second end with status unavailable.
              runbook_url: docs/operating/runbooks.md#pinfoldstoreerrors

  - name: the store is read-only
    interval: 1m
    input_series:
      - series: 'store_read_only{job="pinfold", instance="a"}'
        values: 0x4 1x5
    alert_rule_test:
      - {alertname: PinfoldStoreReadOnly, eval_time: 3m, exp_alerts: []}
      - alertname: PinfoldStoreReadOnly
        eval_time: 8m
        exp_alerts:
          - exp_labels: {job: pinfold, instance: a, severity: critical}
            exp_annotations:
              summary: The store refuses writes.
              description: The disk of a is full, or its store is damaged.
              runbook_url: docs/operating/runbooks.md#pinfoldstorereadonly

  - name: the Vault token is not renewed
    interval: 1m
    input_series:
      - series: 'secrets_failures_total{job="pinfold", instance="a", operation="renew_token"}'
        values: 0x4 1x30
    alert_rule_test:
      - alertname: PinfoldSecretsFailing
        eval_time: 8m
        exp_alerts:
          - exp_labels: {job: pinfold, instance: a, operation: renew_token, severity: warning}
            exp_annotations:
              summary: A server cannot reload its secrets or renew its Vault token.
              description: renew_token has failed on a.
              runbook_url: docs/operating/runbooks.md#pinfoldsecretsfailing
      - {alertname: PinfoldSecretsFailing, eval_time: 30m, exp_alerts: []}

  - name: database nodes are down
    interval: 1m
    input_series:
      - series: 'cql_nodes{job="pinfold", instance="a", state="down"}'
        values: 2x10 0x5
      - series: 'cql_nodes{job="pinfold", instance="a", state="up"}'
        values: 3x15
    alert_rule_test:
      - alertname: PinfoldClusterNodeDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: pinfold, severity: warning}
            exp_annotations:
              summary: A ScyllaDB or Cassandra node is unreachable.
              description: Pinfold cannot connect to 2 database nodes.
              runbook_url: docs/operating/runbooks.md#pinfoldclusternodedown
      - {alertname: PinfoldClusterNodeDown, eval_time: 13m, exp_alerts: []}

  - name: a standby is not an outage
    interval: 1m
    input_series:
      - series: 'up{job="pinfold", instance="a"}'
        values: 1x15 0x10
      - series: 'up{job="pinfold", instance="standby"}'
        values: 0x25
      - series: 'cluster_pin_desired{job="pinfold", instance="a"}'
        values: 0x25
      - series: 'cluster_pin_drifted{job="pinfold", instance="a", reason="missing"}'
        values: 0x25
      - series: 'cluster_pin_drifted{job="pinfold", instance="a", reason="surplus"}'
        values: 0x60
    alert_rule_test:
      - {alertname: PinfoldDown, eval_time: 15m, exp_alerts: []}
      - {alertname: PinfoldMetricsAbsent, eval_time: 15m, exp_alerts: []}
      - alertname: PinfoldDown
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: pinfold, severity: critical}
            exp_annotations:
              summary: Prometheus cannot scrape any Pinfold server.
              description: All servers of job pinfold are down.
              runbook_url: docs/operating/runbooks.md#pinfolddown

  - name: no job matches
    interval: 1m
    input_series:
      - series: 'up{job="node", instance="a"}'
        values: 1x15
    alert_rule_test:
      - alertname: PinfoldMetricsAbsent
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: The objectives are not being evaluated.
              description: No scrape job matches pinfold.*, a target is not Pinfold, or rules.yml is not loaded.
              runbook_url: docs/operating/runbooks.md#pinfoldmetricsabsent

  - name: the target is not Pinfold
    interval: 1m
    input_series:
      - series: 'up{job="pinfold", instance="a"}'
        values: 1x15
    alert_rule_test:
      - {alertname: PinfoldMetricsAbsent, eval_time: 9m, exp_alerts: []}
      - alertname: PinfoldMetricsAbsent
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: pinfold, severity: warning}
            exp_annotations:
              summary: The objectives are not being evaluated.
              description: No scrape job matches pinfold.*, a target is not Pinfold, or rules.yml is not loaded.
              runbook_url: docs/operating/runbooks.md#pinfoldmetricsabsent
