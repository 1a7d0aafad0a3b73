rule_files:
  - ../../deploy/prometheus/alerts.yml
evaluation_interval: 1m
tests:
  - name: two servers report lost pins, and each item has one alert at most
    interval: 1m
    input_series:
      - series: 'attention_affected{job="pinfold", instance="a", code="pins_lost", severity="critical"}'
        values: 0x4 4x30
      - series: 'attention_affected{job="pinfold", instance="b", code="pins_lost", severity="critical"}'
        values: 0x4 4x30
      - series: 'attention_affected{job="pinfold", instance="a", code="webhooks_disabled", severity="warning"}'
        values: 1x35
      - series: 'attention_affected{job="pinfold", instance="a", code="webhooks_disabled", severity="info"}'
        values: 20x35
      - series: 'attention_affected{job="pinfold", instance="a", code="nodes_down", severity="warning"}'
        values: 1x35
    alert_rule_test:
      - {alertname: PinfoldAttentionCritical, eval_time: 6m, exp_alerts: []}
      - alertname: PinfoldAttentionCritical
        eval_time: 8m
        exp_alerts:
          - exp_labels: {job: pinfold, code: pins_lost, severity: critical}
            exp_annotations:
              summary: Content is lost or unavailable.
              description: '`pinfold status` reports pins_lost, with a count of 4.'
              runbook_url: docs/operating/runbooks.md#pinfoldattentioncritical
      - {alertname: PinfoldAttentionWarning, eval_time: 14m, exp_alerts: []}
      - alertname: PinfoldAttentionWarning
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: pinfold, code: webhooks_disabled, severity: warning}
            exp_annotations:
              summary: Something needs an operator's attention.
              description: '`pinfold status` reports webhooks_disabled, with a count of 1.'
              runbook_url: docs/operating/runbooks.md#pinfoldattentionwarning
