rule_files:
  - ../../deploy/prometheus/alerts.yml
evaluation_interval: 5m
tests:
  - name: backups stop after the first day
    interval: 5m
    input_series:
      - series: 'store_last_backup_timestamp_seconds{job="pinfold", instance="a", store="rocksdb"}'
        values: 0x287 86400x720
    alert_rule_test:
      - {alertname: PinfoldBackupOld, eval_time: 73h, exp_alerts: []}
      - alertname: PinfoldBackupOld
        eval_time: 75h
        exp_alerts:
          - exp_labels: {job: pinfold, instance: a, store: rocksdb, severity: warning}
            exp_annotations:
              summary: The store has no recent backup.
              description: The store of a was not backed up in the last two days.
              runbook_url: docs/operating/runbooks.md#pinfoldbackupold

  - name: one clock is wrong, and billing stays paused after a restore
    interval: 5m
    input_series:
      - series: 'work_held{job="pinfold", instance="a", work="expiry", reason="clock"}'
        values: 0x5 1x5
      - series: 'work_held{job="pinfold", instance="b", work="expiry", reason="clock"}'
        values: 0x11
      - series: 'work_held{job="pinfold", instance="a", work="billing", reason="restore"}'
        values: 1x80
      - series: 'work_held{job="pinfold", instance="a", work="unpin", reason="restore"}'
        values: 1x10 0x70
    alert_rule_test:
      - {alertname: PinfoldClockInDoubt, eval_time: 25m, exp_alerts: []}
      - alertname: PinfoldClockInDoubt
        eval_time: 40m
        exp_alerts:
          - exp_labels: {job: pinfold, instance: a, severity: critical}
            exp_annotations:
              summary: Expiry, retention or billing waits for the time to be confirmed.
              description: Correct the clock of a, or run `pinfold clock confirm` if it is right.
              runbook_url: docs/operating/runbooks.md#pinfoldclockindoubt
      - {alertname: PinfoldRestoreUnfinished, eval_time: 5h, exp_alerts: []}
      - alertname: PinfoldRestoreUnfinished
        eval_time: 6h10m
        exp_alerts:
          - exp_labels: {job: pinfold, work: billing, severity: warning}
            exp_annotations:
              summary: Work still waits after a restore.
              description: 'This work waits for an operator: billing.'
              runbook_url: docs/operating/runbooks.md#pinfoldrestoreunfinished

  - name: a payment provider refuses two invoices
    interval: 5m
    input_series:
      - series: 'billing_invoices_blocked{job="pinfold", instance="a", reason="provider"}'
        values: 2x12
    alert_rule_test:
      - {alertname: PinfoldInvoicesBlocked, eval_time: 20m, exp_alerts: []}
      - alertname: PinfoldInvoicesBlocked
        eval_time: 40m
        exp_alerts:
          - exp_labels: {job: pinfold, reason: provider, severity: warning}
            exp_annotations:
              summary: Invoices cannot be issued or collected.
              description: '2 invoices are blocked: provider.'
              runbook_url: docs/operating/runbooks.md#pinfoldinvoicesblocked
