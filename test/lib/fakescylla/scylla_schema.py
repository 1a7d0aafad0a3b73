"""The rules for keyspaces and tables that ScyllaDB has and Cassandra has not."""

import collections
import struct

import wire
from access import PAXOS
from statement import Bad
from table import Table, later

CONFIG_ERROR = 0x2300


def replicas(replication):
    """The number in each data centre, from a row of system_schema.keyspaces. A listed rack is `dc:index` there."""
    listed = collections.Counter(name.split(":")[0] for name, rack in replication.items() if ":" in name and rack)
    return [*listed.values(), *(int(n) for name, n in replication.items() if ":" not in name and str(n).isdigit())]


def check_racks(replication, racks):
    """With rf_rack_valid_keyspaces, each replica of a tablet needs a rack of its own."""
    for n in replicas(replication):
        if n > racks:
            raise Bad(f"Replication factor {n} exceeds the number of racks ({racks}) in dc dc1", CONFIG_ERROR)


def check_table_options(database, keyspace, options):
    for name in ("tablets", "tombstone_gc"):
        if name in options and not database.like_scylla:
            raise Bad(f"Unknown property '{name}'")
    if "tablets" in options and keyspace not in database.with_tablets:
        raise Bad("tablet options cannot be used when tablets are disabled for the keyspace", CONFIG_ERROR)
    if options.get("tombstone_gc", {}).get("mode") == "repair" and replicas(database.keyspaces[keyspace]) == [1]:
        text = "tombstone_gc option with mode = repair not supported for table with RF one or local replication"
        raise Bad(f"{text} strategy", CONFIG_ERROR)


def extensions(table):
    """That column of system_schema.tables. Each value is a map of strings in ScyllaDB's own encoding."""
    if "tombstone_gc" not in table.options:
        return {}
    words = ("mode", table.options["tombstone_gc"]["mode"], "propagation_delay_in_seconds", "3600")
    return {"tombstone_gc": struct.pack("<I", 2) + b"".join(struct.pack("<I", len(w)) + w.encode() for w in words)}


def add_paxos_table(database, table):
    """On tablets, the first transaction on a table creates another table for the state of Paxos."""
    name = table.keyspace, table.name + PAXOS
    if table.tablets and name not in database.tables:
        columns = {n: table.columns[n] for n in table.partition} | {"promise": wire.type_of("timeuuid")}
        database.tables[name] = Table(*name, columns, table.partition, [], [])
        database.version += 1


def load(database, source, target):
    """As a snapshot and load-and-stream: cells keep their timestamps, so newer ones in the target win."""
    for (keyspace, name), table in database.tables.items():
        if keyspace != source or name.endswith(PAXOS):
            continue
        for key, partition in table.partitions.items():
            into = database.tables[target, name].partition_of(key)
            into.deleted = max(into.deleted, partition.deleted)
            into.ranges += partition.ranges
            for clustering, row in partition.rows.items():
                merged = into.row(clustering)
                merged.deleted, merged.marker = max(merged.deleted, row.deleted), max(merged.marker, row.marker)
                merged.cells |= {n: later(merged.cells.get(n, cell), cell) for n, cell in row.cells.items()}
                merged.seen = None
