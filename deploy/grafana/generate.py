#!/usr/bin/env python3
"""Prints the Pinfold dashboard: deploy/grafana/generate.py > deploy/grafana/pinfold.json"""

import json
from typing import Any

Json = dict[str, Any]

DATASOURCE = {"type": "prometheus", "uid": "${datasource}"}
JOB = 'job="$job"'  # for what describes the whole service
PROCESSES = 'job="$job", instance=~"$instance"'
SLO = 'job="$job", window="$window"'
GRID_WIDTH = 24
PANEL_HEIGHT = 8
LAST_VALUE = {"calcs": ["lastNotNull"]}


def query(expr: str, legend: str = "", **more: Any) -> Json:
    return {"datasource": DATASOURCE, "expr": expr, "legendFormat": legend, **more}


def rate(metric: str, by: str, selector: str = PROCESSES) -> str:
    return f"sum by ({by}) (rate({metric}{{{selector}}}[$__rate_interval]))"


def p99(histogram: str, by: str) -> str:
    return f"histogram_quantile(0.99, {rate(histogram + '_bucket', f'le, {by}')})"


def thresholds(below: str, limit: float, above: str) -> Json:
    steps = [{"color": below, "value": None}, {"color": above, "value": limit}]
    return {"thresholds": {"mode": "absolute", "steps": steps}}


def limit_line(limit: float) -> Json:
    return {**thresholds("green", limit, "red"), "custom": {"thresholdsStyle": {"mode": "dashed"}}}


def panel(
    kind: str,
    title: str,
    description: str,
    unit: str,
    *queries: Json,
    field: Json | None = None,
    **more: Any,
) -> Json:
    return {
        "type": kind,
        "title": title,
        "description": description,
        "datasource": DATASOURCE,
        "targets": [{**q, "refId": chr(ord("A") + i)} for i, q in enumerate(queries)],
        "fieldConfig": {"defaults": {"unit": unit, **(field or {})}, "overrides": []},
        **more,
    }


def graph(title: str, description: str, unit: str, *queries: Json, field: Json | None = None) -> Json:
    return panel("timeseries", title, description, unit, *queries, field=field)


def service() -> list[Json]:
    return [
        panel(
            "stat",
            "Needs attention",
            "The items of `pinfold status`, with the number of things that each affects.",
            "short",
            query(f"max by (code, severity) (attention_affected{{{JOB}}}) > 0", "{{severity}} {{code}}", instant=True),
            field={"noValue": "Nothing", **thresholds("green", 1, "orange")},
            options={"reduceOptions": LAST_VALUE, "textMode": "value_and_name"},
        ),
        graph(
            "Availability",
            "Share of requests that Pinfold, its database and its nodes have not failed. The objective is 99.9%.",
            "percentunit",
            query(f"1 - slo:failed_request_ratio{{{SLO}}}", "{{slo}}"),
            field={**thresholds("red", 0.999, "green"), "custom": {"thresholdsStyle": {"mode": "dashed"}}},
        ),
        graph("Pins", "Live pins of all owners.", "short", query(f"max(store_pins{{{JOB}}})", "pins")),
    ]


def objectives() -> list[Json]:
    return [
        graph(
            "Pin latency p95",
            "Time from API request to confirmed pin. The objective is 60 s.",
            "s",
            query(f"slo:p95_pin_e2e_seconds{{{SLO}}}", "p95"),
            field=limit_line(60),
        ),
        graph(
            "Assign to pinned p95",
            "Time from assignment to confirmed copy. The objective is 30 s.",
            "s",
            query(f"slo:p95_assign_to_pinned_seconds{{{SLO}}}", "p95"),
            field=limit_line(30),
        ),
        panel(
            "stat",
            "Global drift",
            "Share of copies that stay missing or surplus. The objective is 0.5%.",
            "percentunit",
            query(f"slo:global_drift_ratio{{{SLO}}}", "drift"),
            field=thresholds("green", 0.005, "red"),
            options={"graphMode": "area", "reduceOptions": LAST_VALUE},
        ),
        panel(
            "heatmap",
            "Drift by bucket",
            "Share of missing or surplus copies for each mh_prefix, including pins in progress.",
            "percentunit",
            query(f"slo:drift_ratio_by_bucket{{{SLO}}}", "{{mh_prefix}}"),
            options={
                "calculate": False,
                "rowsFrame": {"layout": "unknown"},
                "cellGap": 0,
                "cellValues": {"unit": "percentunit"},
            },
        ),
        panel(
            "table",
            "Top hot buckets",
            "The ten busiest prefixes. At low traffic, high ratios occur by chance.",
            "short",
            *(
                query(f"max by (mh_prefix) ({rule}{{{SLO}}})", format="table", instant=True)
                for rule in ("slo:hot_buckets_events_rate", "slo:hot_bucket_ratio")
            ),
            options={"sortBy": [{"displayName": "Events/s", "desc": True}]},
            transformations=[
                {"id": "merge", "options": {}},
                {
                    "id": "organize",
                    "options": {
                        "excludeByName": {"Time": True},
                        "renameByName": {"Value #A": "Events/s", "Value #B": "Ratio to mean"},
                    },
                },
            ],
        ),
        panel(
            "gauge",
            "Assignment queue",
            "Assignments that are waiting, running or due for a retry on each node.",
            "short",
            query(f"max by (worker) (worker_assign_queue_depth{{{JOB}}})", "{{worker}}"),
            field={"min": 0, **thresholds("green", 1000, "orange")},
            options={"reduceOptions": LAST_VALUE},
        ),
    ]


def error_budget() -> list[Json]:
    return [
        panel(
            "stat",
            "Budget remaining",
            "Unspent share of each 30-day error budget. It needs 30 days of retention.",
            "percentunit",
            query(f"slo:error_budget_remaining_ratio{{{JOB}}}", "{{slo}}"),
            field=thresholds("red", 0.25, "green"),
            options={"reduceOptions": LAST_VALUE},
        ),
        graph(
            "Burn rate",
            "A rate of 1 uses up the budget in exactly 30 days.",
            "short",
            query(f'slo:burn_rate{{{JOB}, window=~"1h|6h|3d"}}', "{{slo}} {{window}}"),
            field=limit_line(14.4),
        ),
        graph(
            "Breaches",
            "1 while an objective is breached over 30 minutes.",
            "short",
            query(f"slo:breached{{{JOB}}}", "{{slo}}"),
        ),
    ]


def nodes() -> list[Json]:
    return [
        graph(
            "Nodes up",
            "1 while a node's Kubo answers.",
            "short",
            query(f"max by (peer) (peer_up{{{JOB}}})", "{{peer}}"),
        ),
        graph(
            "Free space",
            "Kubo's Datastore.StorageMax minus the size of its repository.",
            "bytes",
            query(f"min by (peer) (peer_free_bytes{{{JOB}}})", "{{peer}}"),
        ),
        graph(
            "Used space",
            "Size of each node's repository.",
            "bytes",
            query(f"max by (peer) (peer_used_bytes{{{JOB}}})", "{{peer}}"),
        ),
        graph(
            "Copies",
            "Desired, confirmed and drifted copies, and removals that the guard holds back.",
            "short",
            query(f"sum(cluster_pin_desired{{{JOB}}})", "desired"),
            query(f"sum(cluster_pin_actual{{{JOB}}})", "confirmed"),
            query(f"sum by (reason) (cluster_pin_drifted{{{JOB}}})", "{{reason}}"),
            query(f"sum(cluster_unpins_held_back{{{JOB}}})", "held back"),
        ),
        graph(
            "Worker failures",
            "Failed attempts by the component that failed.",
            "ops",
            query(rate("worker_failures_total", "kind", JOB), "{{kind}}"),
        ),
        graph(
            "Bus lag",
            "Messages that were published and not yet consumed.",
            "short",
            query(f"sum by (stream) (bus_consumer_lag{{{PROCESSES}}})", "{{stream}}"),
        ),
    ]


def processes() -> list[Json]:
    return [
        graph(
            "Processes up",
            "1 while Prometheus can scrape a server or worker. A standby of `pinfold up` shows 0.",
            "short",
            query(f"up{{{PROCESSES}}}", "{{instance}} {{role}}"),
        ),
        graph(
            "Shards",
            "Shards that each server owns. The totals on this dashboard are right while they add up to 64.",
            "short",
            query(f"cluster_shards_owned{{{PROCESSES}}}", "{{instance}}"),
        ),
        graph(
            "Backlog",
            "Changes and reports that wait on each server. At its limit, the busiest owners are slowed down.",
            "short",
            query(
                f'sum by (instance) (bus_consumer_lag{{{PROCESSES}, stream=~"pin.(request|status)"}})', "{{instance}}"
            ),
        ),
        graph(
            "NATS",
            "Processes that have NATS configured and cannot use it, and refused messages.",
            "short",
            query(f"nats_configured{{{PROCESSES}}} - nats_up{{{PROCESSES}}}", "{{instance}} on gRPC"),
            query(f"max(nats_dead_letters{{{JOB}}})", "dead letters"),
        ),
        graph(
            "Remote workers",
            "1 while a worker reaches a server. It needs worker.metrics_listen.",
            "short",
            query(f"worker_connected{{{PROCESSES}}}", "{{instance}}"),
        ),
        graph(
            "CPU",
            "Processor cores that each process uses.",
            "short",
            query(rate("process_cpu_seconds_total", "instance"), "{{instance}}"),
        ),
        graph(
            "Memory",
            "Resident memory of each process.",
            "bytes",
            query(f"process_resident_memory_bytes{{{PROCESSES}}}", "{{instance}}"),
        ),
    ]


def store() -> list[Json]:
    return [
        graph(
            "Store operations",
            "Calls to the store by outcome.",
            "ops",
            query(rate("store_operations_total", "status"), "{{status}}"),
        ),
        graph(
            "Store latency p99",
            "Duration of calls to the store. sync is the wait for durability.",
            "s",
            query(p99("store_operation_duration_seconds", "operation"), "{{operation}}"),
        ),
        graph(
            "Store health",
            "Whether the store refuses writes, and the state of the ScyllaDB or Cassandra nodes.",
            "short",
            query(f"max(store_read_only{{{PROCESSES}}})", "read-only"),
            query(f"max by (state) (cql_nodes{{{PROCESSES}}})", "database nodes {{state}}"),
        ),
    ]


def http() -> list[Json]:
    return [
        graph(
            "HTTP requests",
            "Responses by API and status class.",
            "reqps",
            query(rate("http_requests_total", "api, code"), "{{api}} {{code}}"),
        ),
        graph(
            "HTTP latency p99",
            "Time to the first byte of the response. It includes calls that wait for a pin.",
            "s",
            query(p99("http_request_duration_seconds", "api"), "{{api}}"),
        ),
        graph(
            "HTTP refusals",
            "Connections and requests that were rejected before they reached a handler.",
            "reqps",
            query(rate("http_refused_total", "reason"), "{{reason}}"),
        ),
    ]


def lay_out(rows: dict[str, list[Json]], columns: int = 3) -> list[Json]:
    placed: list[Json] = []
    width, y = GRID_WIDTH // columns, 0
    for title, panels in rows.items():
        position = {"x": 0, "y": y, "w": GRID_WIDTH, "h": 1}
        placed.append({"type": "row", "title": title, "collapsed": False, "panels": [], "gridPos": position})
        for i, item in enumerate(panels):
            line, column = divmod(i, columns)
            position = {"x": column * width, "y": y + 1 + line * PANEL_HEIGHT, "w": width, "h": PANEL_HEIGHT}
            placed.append({**item, "gridPos": position})
        y = position["y"] + position["h"]
    return [{"id": i, **item} for i, item in enumerate(placed, 1)]


def dashboard() -> Json:
    variables = [
        {"type": "datasource", "name": "datasource", "label": "Data source", "query": "prometheus"},
        {
            "type": "query",
            "name": "job",
            "label": "Deployment",
            "datasource": DATASOURCE,
            "query": "label_values(cluster_pin_desired, job)",
            "refresh": 2,  # when the time range changes
        },
        {
            "type": "query",
            "name": "instance",
            "label": "Instance",
            "datasource": DATASOURCE,
            "query": f"label_values(up{{{JOB}}}, instance)",
            "refresh": 2,
            "multi": True,
            "includeAll": True,
            "allValue": ".*",
            "current": {"text": "All", "value": "$__all"},
        },
        {
            "type": "custom",
            "name": "window",
            "label": "Window",
            "query": "5m,30m",
            "current": {"text": "5m", "value": "5m"},
            "options": [{"text": w, "value": w, "selected": w == "5m"} for w in ("5m", "30m")],
        },
    ]
    rows = {
        "Service": service(),
        "Objectives": objectives(),
        "Error budget": error_budget(),
        "Nodes": nodes(),
        "Processes": processes(),
        "Store": store(),
        "HTTP": http(),
    }
    return {
        "uid": "pinfold",
        "title": "Pinfold",
        "tags": ["pinfold", "ipfs"],
        "schemaVersion": 39,
        "editable": False,
        "graphTooltip": 1,  # shared crosshair
        "refresh": "30s",
        "time": {"from": "now-3h", "to": "now"},
        "templating": {"list": variables},
        "panels": lay_out(rows),
    }


if __name__ == "__main__":
    print(json.dumps(dashboard(), indent=2))
