# promtool cases for the four objectives.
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
  - name: slow pins fire after 10 minutes and then resolve
    interval: 1m
    input_series:
      - series: 'pin_end_to_end_seconds_bucket{job="pinfold", instance="a", source="api", op="pin", le="60.0"}'
        values: 0x20 0+100x20
      - series: 'pin_end_to_end_seconds_bucket{job="pinfold", instance="a", source="api", op="pin", le="120.0"}'
        values: 0+100x41
      - series: 'pin_end_to_end_seconds_bucket{job="pinfold", instance="a", source="api", op="pin", le="+Inf"}'
        values: 0+100x41
      - series: 'pin_end_to_end_seconds_count{job="pinfold", instance="a", source="api", op="pin"}'
        values: 0+100x41
      - series: 'pin_assign_to_pinned_seconds_bucket{job="pinfold", instance="a", op="pin", le="30.0"}'
        values: 0x20 0+100x20
      - series: 'pin_assign_to_pinned_seconds_bucket{job="pinfold", instance="a", op="pin", le="60.0"}'
        values: 0+100x41
      - series: 'pin_assign_to_pinned_seconds_bucket{job="pinfold", instance="a", op="pin", le="+Inf"}'
        values: 0+100x41
      - series: 'pin_assign_to_pinned_seconds_count{job="pinfold", instance="a", op="pin"}'
        values: 0+100x41
    alert_rule_test:
      - {alertname: PinLatencyHighP95, eval_time: 9m, exp_alerts: []}
      - alertname: PinLatencyHighP95
        eval_time: 15m
        exp_alerts:
          - exp_labels: {job: pinfold, window: 5m, severity: warning}
            exp_annotations:
              summary: Pins take longer than 60 seconds.
              description: The p95 from request to confirmed pin is 1m 57s.
              runbook_url: docs/operating/runbooks.md#pinlatencyhighp95
      - {alertname: PinLatencyHighP95, eval_time: 30m, exp_alerts: []}
      - {alertname: AssignLatencyHighP95, eval_time: 9m, exp_alerts: []}
      - alertname: AssignLatencyHighP95
        eval_time: 15m
        exp_alerts:
          - exp_labels: {job: pinfold, window: 5m, severity: warning}
            exp_annotations:
              summary: Nodes take longer than 30 seconds to pin an assigned copy.
              description: The p95 from assignment to confirmed copy is 58.5s.
              runbook_url: docs/operating/runbooks.md#assignlatencyhighp95
      - {alertname: AssignLatencyHighP95, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: max(slo:breached{slo="pin_latency"})
        eval_time: 15m
        exp_samples: [{labels: '{}', value: 1}]
      - expr: max(slo:breached{slo="assign_latency"})
        eval_time: 15m
        exp_samples: [{labels: '{}', value: 1}]

  - name: the p95 is taken over all processes, and unpins do not count
    interval: 1m
    input_series:
      - series: 'pin_end_to_end_seconds_bucket{job="pinfold", instance="a", source="api", op="pin", le="60.0"}'
        values: 0+1000x20
      - series: 'pin_end_to_end_seconds_bucket{job="pinfold", instance="a", source="api", op="pin", le="120.0"}'
        values: 0+1000x20
      - series: 'pin_end_to_end_seconds_bucket{job="pinfold", instance="a", source="api", op="pin", le="+Inf"}'
        values: 0+1000x20
      - series: 'pin_end_to_end_seconds_count{job="pinfold", instance="a", source="api", op="pin"}'
        values: 0+1000x20
      - series: 'pin_end_to_end_seconds_bucket{job="pinfold", instance="b", source="api", op="pin", le="60.0"}'
        values: 0x20
      - series: 'pin_end_to_end_seconds_bucket{job="pinfold", instance="b", source="api", op="pin", le="120.0"}'
        values: 0+10x20
      - series: 'pin_end_to_end_seconds_bucket{job="pinfold", instance="b", source="api", op="pin", le="+Inf"}'
        values: 0+10x20
      - series: 'pin_end_to_end_seconds_count{job="pinfold", instance="b", source="api", op="pin"}'
        values: 0+10x20
      - series: 'pin_end_to_end_seconds_bucket{job="pinfold", instance="a", source="api", op="unpin", le="60.0"}'
        values: 0x20
      - series: 'pin_end_to_end_seconds_bucket{job="pinfold", instance="a", source="api", op="unpin", le="120.0"}'
        values: 0+1000x20
      - series: 'pin_end_to_end_seconds_bucket{job="pinfold", instance="a", source="api", op="unpin", le="+Inf"}'
        values: 0+1000x20
      - series: 'pin_end_to_end_seconds_count{job="pinfold", instance="a", source="api", op="unpin"}'
        values: 0+1000x20
    alert_rule_test:
      - {alertname: PinLatencyHighP95, eval_time: 20m, exp_alerts: []}
    promql_expr_test:
      - expr: count(slo:p95_pin_e2e_seconds)
        eval_time: 20m
        exp_samples: [{labels: '{}', value: 2}]

  - name: a few slow pins are not an outage
    interval: 1m
    input_series:
      - series: 'pin_end_to_end_seconds_bucket{job="pinfold", instance="a", source="api", op="pin", le="60.0"}'
        values: 0x20
      - series: 'pin_end_to_end_seconds_bucket{job="pinfold", instance="a", source="api", op="pin", le="120.0"}'
        values: 0+0.5x20
      - series: 'pin_end_to_end_seconds_bucket{job="pinfold", instance="a", source="api", op="pin", le="+Inf"}'
        values: 0+0.5x20
      - series: 'pin_end_to_end_seconds_count{job="pinfold", instance="a", source="api", op="pin"}'
        values: 0+0.5x20
      - series: 'pin_assign_to_pinned_seconds_bucket{job="pinfold", instance="a", op="pin", le="30.0"}'
        values: 0x20
      - series: 'pin_assign_to_pinned_seconds_bucket{job="pinfold", instance="a", op="pin", le="60.0"}'
        values: 0+0.5x20
      - series: 'pin_assign_to_pinned_seconds_bucket{job="pinfold", instance="a", op="pin", le="+Inf"}'
        values: 0+0.5x20
      - series: 'pin_assign_to_pinned_seconds_count{job="pinfold", instance="a", op="pin"}'
        values: 0+0.5x20
    alert_rule_test:
      - {alertname: PinLatencyHighP95, eval_time: 20m, exp_alerts: []}
      - {alertname: AssignLatencyHighP95, eval_time: 20m, exp_alerts: []}
    promql_expr_test:
      - expr: max(slo:breached)
        eval_time: 20m
        exp_samples: [{labels: '{}', value: 0}]

  - name: drift is not diluted by an empty process or another deployment
    interval: 1m
    input_series:
      - series: 'cluster_pin_desired{job="pinfold", instance="a"}'
        values: 1000x60
      - series: 'cluster_pin_drifted{job="pinfold", instance="a", reason="missing"}'
        values: 6x25 0x30
      - series: 'cluster_pin_drifted{job="pinfold", instance="a", reason="surplus"}'
        values: 4x25 0x30
      - series: 'cluster_pin_desired{job="pinfold", instance="b"}'
        values: 1000x60
      - series: 'cluster_pin_drifted{job="pinfold", instance="b", reason="missing"}'
        values: 6x25 0x30
      - series: 'cluster_pin_drifted{job="pinfold", instance="b", reason="surplus"}'
        values: 4x25 0x30
      - series: 'cluster_pin_desired{job="pinfold", instance="c"}'
        values: 0x60
      - series: 'cluster_pin_drifted{job="pinfold", instance="c", reason="missing"}'
        values: 0x60
      - series: 'cluster_pin_drifted{job="pinfold", instance="c", reason="surplus"}'
        values: 0x60
      - series: 'cluster_pin_desired{job="pinfold-other", instance="a"}'
        values: 1000000x60
      - series: 'cluster_pin_drifted{job="pinfold-other", instance="a", reason="missing"}'
        values: 0x60
      - series: 'cluster_pin_drifted{job="pinfold-other", instance="a", reason="surplus"}'
        values: 0x60
    alert_rule_test:
      - {alertname: GlobalDriftTooHigh, eval_time: 14m, exp_alerts: []}
      - alertname: GlobalDriftTooHigh
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: pinfold, window: 5m, severity: critical}
            exp_annotations:
              summary: More than 0.5% of copies are missing or surplus.
              description: 1% of copies differ from their desired state.
              runbook_url: docs/operating/runbooks.md#globaldrifttoohigh
      - {alertname: GlobalDriftTooHigh, eval_time: 35m, exp_alerts: []}

  - name: a steady flow of removals is not drift, and hides no stuck copy
    interval: 1m
    input_series:
      - series: 'cluster_pin_desired{job="pinfold", instance="a"}'
        values: 2000x40
      - series: 'cluster_pin_drifted{job="pinfold", instance="a", reason="surplus"}'
        values: 30x20 50x19
      - series: 'cluster_pin_drifted_recently{job="pinfold", instance="a", reason="surplus"}'
        values: 30x20 32x19
    promql_expr_test:
      - expr: slo:persistent_drift_ratio
        eval_time: 20m
        exp_samples: [{labels: 'slo:persistent_drift_ratio{job="pinfold"}', value: 0}]
      - expr: slo:persistent_drift_ratio
        eval_time: 30m
        exp_samples: [{labels: 'slo:persistent_drift_ratio{job="pinfold"}', value: 0.009}]

  - name: a stale count is not drift
    interval: 1m
    input_series:
      - series: 'cluster_pin_desired{job="pinfold", instance="a"}'
        values: 247x40
      - series: 'cluster_pin_drifted{job="pinfold", instance="a", reason="missing"}'
        values: 16x40
      - series: 'cluster_pin_count_stale{job="pinfold", instance="a"}'
        values: 1x25 0x15
    alert_rule_test:
      - {alertname: GlobalDriftTooHigh, eval_time: 25m, exp_alerts: []}
      - {alertname: PinfoldBudgetBurnFast, eval_time: 25m, exp_alerts: []}
    promql_expr_test:
      - expr: max(slo:breached_now{slo="drift"})
        eval_time: 35m
        exp_samples: [{labels: '{}', value: 1}]

  - name: pins in progress are not drift
    interval: 1m
    input_series:
      - series: 'cluster_pin_desired{job="pinfold", instance="a"}'
        values: 10x30
      - series: 'cluster_pin_drifted{job="pinfold", instance="a", reason="missing"}'
        values: 5 5 0 5 5 0 5 5 0 5 5 0 5 5 0 5 5 0 5 5 0 5 5 0 5 5 0 5 5 0
      - series: 'cluster_pin_drifted{job="pinfold", instance="a", reason="surplus"}'
        values: 0x60
    alert_rule_test:
      - {alertname: GlobalDriftTooHigh, eval_time: 25m, exp_alerts: []}
      - {alertname: PinfoldBudgetBurnFast, eval_time: 25m, exp_alerts: []}
    promql_expr_test:
      - expr: max(slo:global_drift_ratio{window="5m"})
        eval_time: 25m
        exp_samples: [{labels: '{}', value: 0}]

  - name: drift by bucket
    interval: 1m
    input_series:
      - series: 'cluster_prefix_desired{job="pinfold", instance="a", mh_prefix="ab"}'
        values: 200x10
      - series: 'cluster_prefix_desired{job="pinfold", instance="b", mh_prefix="ab"}'
        values: 200x10
      - series: 'cluster_prefix_drifted{job="pinfold", instance="a", mh_prefix="ab"}'
        values: 50x10
      - series: 'cluster_prefix_drifted{job="pinfold", instance="b", mh_prefix="ab"}'
        values: 50x10
    promql_expr_test:
      - expr: sum(slo:drift_ratio_by_bucket{window="30m"})
        eval_time: 10m
        exp_samples: [{labels: '{}', value: 0.25}]

  - name: a hot prefix is summed over processes and event types
    interval: 1m
    input_series:
      - series: 'pin_events_total{job="pinfold", instance="a", type="upsert", mh_prefix="00"}'
        values: 0+500x15 7500x10
      - series: 'pin_events_total{job="pinfold", instance="b", type="status", mh_prefix="00"}'
        values: 0+500x15 7500x10
      - series: 'pin_events_total{job="pinfold", instance="a", type="upsert", mh_prefix="01"}'
        values: 0x25
      - series: 'pin_events_total{job="pinfold", instance="a", type="upsert", mh_prefix="02"}'
        values: 0x25
      - series: 'pin_events_total{job="pinfold", instance="a", type="upsert", mh_prefix="03"}'
        values: 0x25
    alert_rule_test:
      - {alertname: HotPartition, eval_time: 4m, exp_alerts: []}
      - alertname: HotPartition
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: pinfold, window: 5m, mh_prefix: '00', severity: warning}
            exp_annotations:
              summary: One prefix receives more than 3 times the mean event rate.
              description: Prefix 00 receives 4.0 times the mean event rate.
              runbook_url: docs/operating/runbooks.md#hotpartition
      - {alertname: HotPartition, eval_time: 22m, exp_alerts: []}

  - name: an idle service raises no alert
    interval: 1m
    input_series:
      - series: 'pin_end_to_end_seconds_bucket{job="pinfold", instance="a", source="api", op="pin", le="60.0"}'
        values: 7x60
      - series: 'pin_end_to_end_seconds_bucket{job="pinfold", instance="a", source="api", op="pin", le="120.0"}'
        values: 7x60
      - series: 'pin_end_to_end_seconds_bucket{job="pinfold", instance="a", source="api", op="pin", le="+Inf"}'
        values: 7x60
      - series: 'pin_end_to_end_seconds_count{job="pinfold", instance="a", source="api", op="pin"}'
        values: 7x60
      - series: 'pin_assign_to_pinned_seconds_bucket{job="pinfold", instance="a", op="pin", le="30.0"}'
        values: 7x60
      - series: 'pin_assign_to_pinned_seconds_bucket{job="pinfold", instance="a", op="pin", le="60.0"}'
        values: 7x60
      - series: 'pin_assign_to_pinned_seconds_bucket{job="pinfold", instance="a", op="pin", le="+Inf"}'
        values: 7x60
      - series: 'pin_assign_to_pinned_seconds_count{job="pinfold", instance="a", op="pin"}'
        values: 7x60
      - series: 'cluster_pin_desired{job="pinfold", instance="a"}'
        values: 0x60
      - series: 'cluster_pin_drifted{job="pinfold", instance="a", reason="missing"}'
        values: 0x60
      - series: 'cluster_pin_drifted{job="pinfold", instance="a", reason="surplus"}'
        values: 0x60
      - series: 'up{job="pinfold", instance="a"}'
        values: 1x60
      - series: 'pin_events_total{job="pinfold", instance="a", type="upsert", mh_prefix="00"}'
        values: 9x60
    promql_expr_test:
      - expr: count(ALERTS) or vector(0)
        eval_time: 60m
        exp_samples: [{labels: '{}', value: 0}]
      - expr: min(slo:error_budget_remaining_ratio)
        eval_time: 60m
        exp_samples: [{labels: '{}', value: 1}]
