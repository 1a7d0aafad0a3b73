"""The tables in which a cluster tells of itself: system, system_schema and system_traces."""
import scylla_schema
import wire

REPLICATION = "frozen<map<text, text>>"
TEXTS = "frozen<list<text>>"
COLUMNS = {
    ("system", "local"): {
        "key": "text", "bootstrapped": "text", "broadcast_address": "inet", "cluster_name": "text",
        "cql_version": "text", "data_center": "text", "host_id": "uuid", "listen_address": "inet",
        "native_protocol_version": "text", "partitioner": "text", "rack": "text",
        "release_version": "text", "rpc_address": "inet", "schema_version": "uuid",
        "tokens": "set<text>"},
    ("system", "peers"): {
        "peer": "inet", "data_center": "text", "host_id": "uuid", "preferred_ip": "inet",
        "rack": "text", "release_version": "text", "rpc_address": "inet", "schema_version": "uuid",
        "tokens": "set<text>"},
    ("system_schema", "keyspaces"): {
        "keyspace_name": "text", "durable_writes": "boolean", "replication": REPLICATION},
    ("system_schema", "tables"): {
        "keyspace_name": "text", "table_name": "text", "flags": "frozen<set<text>>"},
    ("system_schema", "columns"): {
        "keyspace_name": "text", "table_name": "text", "column_name": "text",
        "clustering_order": "text", "kind": "text", "position": "int", "type": "text"},
    # What nobody can make here; clients ask for it all the same.
    ("system_schema", "types"): {
        "keyspace_name": "text", "type_name": "text", "field_names": TEXTS, "field_types": TEXTS},
    ("system_schema", "functions"): {
        "keyspace_name": "text", "function_name": "text", "argument_types": TEXTS},
    ("system_schema", "aggregates"): {
        "keyspace_name": "text", "aggregate_name": "text", "argument_types": TEXTS},
    ("system_schema", "triggers"): {
        "keyspace_name": "text", "table_name": "text", "trigger_name": "text"},
    ("system_schema", "indexes"): {
        "keyspace_name": "text", "table_name": "text", "index_name": "text"},
    ("system_schema", "views"): {
        "keyspace_name": "text", "view_name": "text", "base_table_name": "text"},
    ("system_traces", "sessions"): {
        "session_id": "uuid", "client": "inet", "command": "text", "coordinator": "inet",
        "duration": "int", "request": "text", "started_at": "timestamp"},
    ("system_traces", "events"): {
        "session_id": "uuid", "event_id": "timeuuid", "activity": "text", "source": "inet",
        "source_elapsed": "int", "thread": "text"},
}
SETTINGS = {"name": "text", "value": "text"}
OF_CASSANDRA = {("system_views", "settings"): SETTINGS}
OF_SCYLLA = {
    ("system", "local"): COLUMNS["system", "local"] | {"supported_features": "text"},
    ("system", "config"): SETTINGS,
    ("system", "versions"): {"key": "text", "version": "text"},
    ("system_schema", "scylla_keyspaces"): {"keyspace_name": "text", "consistency": "text", "initial_tablets": "int"},
    ("system_schema", "tables"): COLUMNS["system_schema", "tables"] | {"extensions": "frozen<map<text, blob>>"},
    ("system_schema", "scylla_tables"): {
        "keyspace_name": "text", "table_name": "text", "partitioner": "text"},
}


def columns(name, like_scylla):
    """Of the table with that name, a pair, or None."""
    return (OF_SCYLLA if like_scylla else OF_CASSANDRA).get(name) or COLUMNS.get(name)


def columns_of(table):
    """The rows of system_schema.columns."""
    for name, kind in table.columns.items():
        key = next((k for k in (table.partition, table.clustering) if name in k), None)
        descends = key is table.clustering and table.descending[key.index(name)]
        yield {"keyspace_name": table.keyspace, "table_name": table.name, "column_name": name,
               "clustering_order": "none" if key is not table.clustering else
                                   "desc" if descends else "asc",
               "kind": "regular" if key is None else
                       "partition_key" if key is table.partition else "clustering",
               "position": -1 if key is None else key.index(name), "type": wire.name_of(kind)}


def rows(name, database, equal):
    """Of a table of system_schema, each as its columns and their bytes.  Tables whose keyspace_name or
    table_name differs from that in `equal` are left out."""
    tables = [t for t in database.tables.values()
              if equal.get("keyspace_name") in (None, t.keyspace.encode())
              and equal.get("table_name") in (None, t.name.encode())]
    found = {
        "keyspaces": ({"keyspace_name": k, "durable_writes": True, "replication": r}
                      for k, r in database.keyspaces.items()),
        "tables": ({"keyspace_name": t.keyspace, "table_name": t.name, "flags": ["compound"],
                    "extensions": scylla_schema.extensions(t)} for t in tables),
        "scylla_keyspaces": ({"keyspace_name": k, "initial_tablets": 0} for k in database.with_tablets),
        "columns": (column for t in tables for column in columns_of(t)),
    }.get(name, [])
    kinds = {n: wire.type_of(k) for n, k in columns(("system_schema", name), database.like_scylla).items()}
    return [{n: wire.encode(kinds[n], v) for n, v in row.items() if n in kinds} for row in found]
