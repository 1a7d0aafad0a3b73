# Recording rules for Pinfold's service level objectives. See docs/operating/monitoring.md.
#
# The job label names one deployment and must start with "pinfold". Each server reports the copies of
# its own shards, so those gauges are summed like counters. docs/reference/metrics.md says how each
# metric aggregates.
groups:
  - name: pinfold-totals
    interval: 30s
    rules:
      # Totals of the whole service.
      - record: job:cluster_pin_desired:sum
        expr: sum by (job) (cluster_pin_desired{job=~"pinfold.*"})
      - record: job:cluster_pin_actual:sum
        expr: sum by (job) (cluster_pin_actual{job=~"pinfold.*"})
      - record: job_reason:cluster_pin_drifted:sum
        expr: sum by (job, reason) (cluster_pin_drifted{job=~"pinfold.*"})
      - record: job:cluster_unpins_held_back:sum
        expr: sum by (job) (cluster_unpins_held_back{job=~"pinfold.*"})
      - record: job:store_pins:max
        expr: max by (job) (store_pins{job=~"pinfold.*"})
      # 1 while any server takes requests.
      - record: job:server_serving:max
        expr: max by (job) (server_serving{job=~"pinfold.*"})

  - name: pinfold-objectives
    interval: 30s
    rules:
      # Objective 1: p95 from API request to confirmed pin. NaN while nothing is pinned.
      - record: slo:p95_pin_e2e_seconds
        labels: {window: 5m}
        expr: |
          histogram_quantile(0.95, sum by (job, le) (
            rate(pin_end_to_end_seconds_bucket{job=~"pinfold.*", source="api", op="pin"}[5m])))
      - record: slo:p95_pin_e2e_seconds
        labels: {window: 30m}
        expr: |
          histogram_quantile(0.95, sum by (job, le) (
            rate(pin_end_to_end_seconds_bucket{job=~"pinfold.*", source="api", op="pin"}[30m])))
      - record: slo:pin_e2e_observations
        labels: {window: 30m}
        expr: |
          sum by (job) (increase(pin_end_to_end_seconds_count{job=~"pinfold.*", source="api", op="pin"}[30m]))

      # Objective 2: p95 from assignment to confirmed copy. NaN while nothing is pinned.
      - record: slo:p95_assign_to_pinned_seconds
        labels: {window: 5m}
        expr: |
          histogram_quantile(0.95, sum by (job, le) (
            rate(pin_assign_to_pinned_seconds_bucket{job=~"pinfold.*", op="pin"}[5m])))
      - record: slo:p95_assign_to_pinned_seconds
        labels: {window: 30m}
        expr: |
          histogram_quantile(0.95, sum by (job, le) (
            rate(pin_assign_to_pinned_seconds_bucket{job=~"pinfold.*", op="pin"}[30m])))
      - record: slo:assign_to_pinned_observations
        labels: {window: 30m}
        expr: |
          sum by (job) (increase(pin_assign_to_pinned_seconds_count{job=~"pinfold.*", op="pin"}[30m]))

      # Objective 3: share of copies that are missing or surplus. Every new pin is missing for a
      # moment, so only the drift that has persisted for two minutes counts.
      # A server that has gone counts no longer, because the others take over its shards.
      # Neither does one whose count is stale.
      # Each of the two terms is an upper bound, and the lower one counts.
      - record: slo:persistent_drift_ratio
        expr: |
          clamp_max(
            sum by (job) (
              ((clamp_min(cluster_pin_drifted{job=~"pinfold.*"} - cluster_pin_drifted_recently, 0)
                  < min_over_time(cluster_pin_drifted[2m])
                or min_over_time(cluster_pin_drifted{job=~"pinfold.*"}[2m]))
                and cluster_pin_drifted offset 2m and cluster_pin_drifted
                unless on (job, instance) cluster_pin_count_stale == 1)
              or 0 * cluster_pin_drifted{job=~"pinfold.*"})
            / clamp_min(sum by (job) (cluster_pin_desired{job=~"pinfold.*"}), 1),
          1)
      - record: slo:global_drift_ratio
        labels: {window: 5m}
        expr: avg_over_time(slo:persistent_drift_ratio[5m])
      - record: slo:global_drift_ratio
        labels: {window: 30m}
        expr: avg_over_time(slo:persistent_drift_ratio[30m])
      # This breakdown is for diagnosis and includes copies that are still being pinned.
      - record: slo:drift_ratio_by_bucket
        labels: {window: 5m}
        expr: |
          clamp_max(
            sum by (job, mh_prefix) (avg_over_time(cluster_prefix_drifted{job=~"pinfold.*"}[5m]))
            / clamp_min(sum by (job, mh_prefix) (avg_over_time(cluster_prefix_desired{job=~"pinfold.*"}[5m])), 1),
          1)
      - record: slo:drift_ratio_by_bucket
        labels: {window: 30m}
        expr: |
          clamp_max(
            sum by (job, mh_prefix) (avg_over_time(cluster_prefix_drifted{job=~"pinfold.*"}[30m]))
            / clamp_min(sum by (job, mh_prefix) (avg_over_time(cluster_prefix_desired{job=~"pinfold.*"}[30m])), 1),
          1)

      # Objective 4: event rates of the ten busiest prefixes, and their ratio to the mean of all 256.
      - record: slo:bucket_events
        labels: {window: 5m}
        expr: sum by (job, mh_prefix) (increase(pin_events_total{job=~"pinfold.*"}[5m]))
      - record: slo:bucket_events
        labels: {window: 30m}
        expr: sum by (job, mh_prefix) (increase(pin_events_total{job=~"pinfold.*"}[30m]))
      - record: slo:mean_bucket_events
        expr: avg by (job, window) (slo:bucket_events)
      - record: slo:hot_buckets_events_rate
        labels: {window: 5m}
        expr: |
          topk by (job) (10, sum by (job, mh_prefix) (rate(pin_events_total{job=~"pinfold.*"}[5m])) > 0)
      - record: slo:hot_buckets_events_rate
        labels: {window: 30m}
        expr: |
          topk by (job) (10, sum by (job, mh_prefix) (rate(pin_events_total{job=~"pinfold.*"}[30m])) > 0)
      - record: slo:hot_bucket_ratio
        expr: |
          (slo:bucket_events and slo:hot_buckets_events_rate)
          / on (job, window) group_left slo:mean_bucket_events
      # The most events that chance explains for one prefix. A pin causes about 8 events, and pins
      # fall on prefixes at random. By Bernstein's inequality, some prefix exceeds this limit in fewer
      # than 1 of 100 windows. With L = ln(100 * 256) = 10.15, the limit is
      # mean + 8L/3 + sqrt((8L/3)^2 + 16L * mean). `pinfold buckets` and `pinfold slo` use the same test.
      - record: slo:bucket_events_chance_limit
        expr: slo:mean_bucket_events + 27.07 + sqrt(732.6 + 162.4 * slo:mean_bucket_events)

  # The budgets are shares of time. These rules record one sample per minute and divide by the
  # minutes in the window, so time without samples does not count as a breach. Keep the interval.
  - name: pinfold-error-budgets
    interval: 1m
    rules:
      # 1 while the objective is breached, otherwise 0. A p95 needs at least 20 observations.
      - record: slo:breached
        labels: {slo: pin_latency, window: ""}
        expr: |
          (slo:p95_pin_e2e_seconds{window="30m"} > bool 60) * (slo:pin_e2e_observations >= bool 20)
      - record: slo:breached
        labels: {slo: assign_latency, window: ""}
        expr: |
          (slo:p95_assign_to_pinned_seconds{window="30m"} > bool 30) * (slo:assign_to_pinned_observations >= bool 20)
      - record: slo:breached
        labels: {slo: drift, window: ""}
        expr: slo:global_drift_ratio{window="30m"} > bool 0.005

      # The same limits over 5 minutes. slo:breached stays 1 for up to 30 minutes after a burst.
      - record: slo:breached_now
        labels: {slo: pin_latency, window: ""}
        expr: slo:p95_pin_e2e_seconds{window="5m"} > bool 60
      - record: slo:breached_now
        labels: {slo: assign_latency, window: ""}
        expr: slo:p95_assign_to_pinned_seconds{window="5m"} > bool 30
      - record: slo:breached_now
        labels: {slo: drift, window: ""}
        expr: slo:global_drift_ratio{window="5m"} > bool 0.005

      # The share of 30 days in which each objective may be breached.
      - record: slo:error_budget_ratio
        expr: |
          0.02 * group by (job, slo) (slo:breached{slo=~"pin_latency|assign_latency"})
          or 0.01 * group by (job, slo) (slo:breached{slo="drift"})

      # A burn rate of 1 uses up the budget in exactly 30 days.
      - record: slo:burn_rate
        labels: {window: 5m}
        expr: sum_over_time(slo:breached[5m]) / 5 / slo:error_budget_ratio
      - record: slo:burn_rate
        labels: {window: 30m}
        expr: sum_over_time(slo:breached[30m]) / 30 / slo:error_budget_ratio
      - record: slo:burn_rate
        labels: {window: 1h}
        expr: sum_over_time(slo:breached[1h]) / 60 / slo:error_budget_ratio
      - record: slo:burn_rate
        labels: {window: 6h}
        expr: sum_over_time(slo:breached[6h]) / 360 / slo:error_budget_ratio
      - record: slo:burn_rate
        labels: {window: 3d}
        expr: sum_over_time(slo:breached[3d]) / 4320 / slo:error_budget_ratio
      # The unspent share of the 30-day budget. It is negative when the budget is overspent.
      - record: slo:error_budget_remaining_ratio
        expr: 1 - sum_over_time(slo:breached[30d]) / 43200 / slo:error_budget_ratio

  # These budgets are shares of requests. availability_failures_total leaves out what a client can provoke.
  - name: pinfold-availability
    interval: 1m
    rules:
      - record: slo:requests
        labels: {window: 5m}
        expr: sum by (job, slo) (increase(availability_requests_total{job=~"pinfold.*"}[5m]))
      - record: slo:requests
        labels: {window: 30m}
        expr: sum by (job, slo) (increase(availability_requests_total{job=~"pinfold.*"}[30m]))
      - record: slo:requests
        labels: {window: 1h}
        expr: sum by (job, slo) (increase(availability_requests_total{job=~"pinfold.*"}[1h]))
      - record: slo:requests
        labels: {window: 6h}
        expr: sum by (job, slo) (increase(availability_requests_total{job=~"pinfold.*"}[6h]))
      - record: slo:requests
        labels: {window: 3d}
        expr: sum by (job, slo) (increase(availability_requests_total{job=~"pinfold.*"}[3d]))
      - record: slo:requests
        labels: {window: 30d}
        expr: sum by (job, slo) (increase(availability_requests_total{job=~"pinfold.*"}[30d]))
      - record: slo:failed_requests
        labels: {window: 5m}
        expr: sum by (job, slo) (increase(availability_failures_total{job=~"pinfold.*"}[5m]))
      - record: slo:failed_requests
        labels: {window: 30m}
        expr: sum by (job, slo) (increase(availability_failures_total{job=~"pinfold.*"}[30m]))
      - record: slo:failed_requests
        labels: {window: 1h}
        expr: sum by (job, slo) (increase(availability_failures_total{job=~"pinfold.*"}[1h]))
      - record: slo:failed_requests
        labels: {window: 6h}
        expr: sum by (job, slo) (increase(availability_failures_total{job=~"pinfold.*"}[6h]))
      - record: slo:failed_requests
        labels: {window: 3d}
        expr: sum by (job, slo) (increase(availability_failures_total{job=~"pinfold.*"}[3d]))
      - record: slo:failed_requests
        labels: {window: 30d}
        expr: sum by (job, slo) (increase(availability_failures_total{job=~"pinfold.*"}[30d]))
      # While no server serves, a load balancer lets no request through. So that time counts too, after its
      # first minute. An unused gateway has no objective.
      - record: slo:outage
        expr: |
          group by (job, slo) (availability_requests_total{job=~"pinfold.*"} > 0)
          * on (job) group_left () (1 - max_over_time(job:server_serving:max[90s]))
      - record: slo:outage_ratio
        labels: {window: 5m}
        expr: avg_over_time(slo:outage[5m])
      - record: slo:outage_ratio
        labels: {window: 30m}
        expr: avg_over_time(slo:outage[30m])
      - record: slo:outage_ratio
        labels: {window: 1h}
        expr: avg_over_time(slo:outage[1h])
      - record: slo:outage_ratio
        labels: {window: 6h}
        expr: avg_over_time(slo:outage[6h])
      - record: slo:outage_ratio
        labels: {window: 3d}
        expr: avg_over_time(slo:outage[3d])
      - record: slo:outage_ratio
        labels: {window: 30d}
        expr: avg_over_time(slo:outage[30d])
      # Fewer than 10 failures count as none, so that one error on a quiet service wakes nobody.
      - record: slo:failed_request_ratio
        expr: |
          clamp_max(
            slo:outage_ratio > slo:failed_requests * (slo:failed_requests >= bool 10) / clamp_min(slo:requests, 1)
            or slo:failed_requests * (slo:failed_requests >= bool 10) / clamp_min(slo:requests, 1),
          1)
      - record: slo:breached
        labels: {window: ""}
        expr: slo:failed_request_ratio{window="30m"} > bool 0.001
      - record: slo:breached_now
        labels: {window: ""}
        expr: slo:failed_request_ratio{window="5m"} > bool 0.001
      - record: slo:burn_rate
        expr: slo:failed_request_ratio{window!="30d"} / 0.001
      - record: slo:error_budget_remaining_ratio
        labels: {window: ""}
        expr: 1 - slo:failed_request_ratio{window="30d"} / 0.001
