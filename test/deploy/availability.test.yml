# promtool cases for the availability of the API and the gateway.
rule_files:
  - ../../deploy/prometheus/rules.yml
  - ../../deploy/prometheus/alerts.yml
evaluation_interval: 1m
group_eval_order:
  - pinfold-totals
  - pinfold-error-budgets
  - pinfold-availability
  - pinfold-error-budget-alerts
  - pinfold-server-alerts
tests:
  - name: the alert needs every server that is left to refuse
    interval: 1m
    input_series:
      - series: 'server_serving{job="pinfold", instance="a"}'
        values: 1 0x20
      - series: 'server_serving{job="pinfold", instance="b"}'
        values: 1x4 0x4 1x4 stale
    alert_rule_test:
      - {alertname: PinfoldNotServing, eval_time: 5m, exp_alerts: []}
      - alertname: PinfoldNotServing
        eval_time: 6m
        exp_alerts: &not_serving
          - exp_labels: {job: pinfold, severity: critical}
            exp_annotations:
              summary: Every server refuses all requests.
              description: No server of job pinfold gets an answer from the database.
              runbook_url: docs/operating/runbooks.md#pinfoldnotserving
      - {alertname: PinfoldNotServing, eval_time: 12m, exp_alerts: []}
      - {alertname: PinfoldNotServing, eval_time: 17m, exp_alerts: *not_serving}

  - name: an outage behind a load balancer breaches the objective, and a short one does not
    interval: 1m
    input_series:
      - series: 'server_serving{job="pinfold", instance="a"}'
        values: 1x9 0 1x9 0x3 1x10
      - series: 'availability_requests_total{job="pinfold", instance="a", slo="api_availability"}'
        values: 0+60x20 1200x3 1200+60x10
      - series: 'availability_failures_total{job="pinfold", instance="a", slo="api_availability"}'
        values: 0x20 7x14
      - series: 'availability_requests_total{job="pinfold", instance="a", slo="gateway_availability"}'
        values: 0x35
      - series: 'availability_failures_total{job="pinfold", instance="a", slo="gateway_availability"}'
        values: 0x35
    promql_expr_test:
      - {expr: 'slo:breached == 1', eval_time: 20m, exp_samples: []}
      - expr: count by (slo) (slo:breached == 1 and on (slo) ALERTS{alertname="PinfoldBudgetBurnFast", alertstate="firing"})
        eval_time: 26m
        exp_samples: [{labels: '{slo="api_availability"}', value: 1}]

  - name: 2% of failed requests page, and a few on a quiet gateway do not
    interval: 1m
    input_series:
      - series: 'availability_requests_total{job="pinfold", instance="a", slo="api_availability"}'
        values: 0+1000x30
      - series: 'availability_failures_total{job="pinfold", instance="a", slo="api_availability"}'
        values: 0+20x20 400x10
      - series: 'availability_requests_total{job="pinfold", instance="a", slo="gateway_availability"}'
        values: 0+1x30
      - series: 'availability_failures_total{job="pinfold", instance="a", slo="gateway_availability"}'
        values: 0+1x8 8x22
    alert_rule_test:
      - alertname: PinfoldBudgetBurnFast
        eval_time: 9m
        exp_alerts:
          - exp_labels: {job: pinfold, slo: api_availability, window: 1h, severity: critical}
            exp_annotations:
              summary: At this rate a full error budget lasts about 2 days or less.
              description: Objective api_availability burns its budget at 20.0 times the sustainable rate.
              runbook_url: docs/operating/runbooks.md#pinfoldbudgetburnfast
      - {alertname: PinfoldBudgetBurnFast, eval_time: 24m, exp_alerts: []}
    promql_expr_test:
      - expr: round(slo:error_budget_remaining_ratio)
        eval_time: 20m
        exp_samples:
          - {labels: '{job="pinfold", slo="api_availability"}', value: -19}
          - {labels: '{job="pinfold", slo="gateway_availability"}', value: 1}
