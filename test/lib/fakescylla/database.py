"""What statements do: keyspaces and tables, shared by all nodes."""
import bisect
import itertools
import pickle
import time
import uuid

import catalog
import scylla_schema
import wire
from statement import Bad, Marker
from table import Cells, Table

COMPARE = {"=": lambda a, b: a == b, "<": lambda a, b: a < b, "<=": lambda a, b: a <= b,
           ">": lambda a, b: a > b, ">=": lambda a, b: a >= b, "!=": lambda a, b: a != b}
FUTURE_US = 3 * 86400 * 10**6  # how far ahead a statement may date what it writes
DEAD_A_PAGE = 100  # ScyllaDB ends a page that has met many deleted rows (there 10,000), even an empty one


class Rows:
    """An answer with columns: (name, type) each, and rows as encoded() gives them."""

    def __init__(self, table, columns, rows, state=None):
        self.table, self.columns, self.rows, self.state = table, columns, rows, state


def encoded(cells):
    return b"".join([wire.NULL if v is None else wire.integer(len(v)) + v for v in cells])


def flat(replication):
    """As system_schema.keyspaces shows it: of a list of racks each one by itself."""
    found = {}
    for name, value in replication.items():
        if isinstance(value, list):
            found |= {f"{name}:{i}": rack for i, rack in enumerate(value)} or {f"{name}:-1": ""}
        else:
            found[name] = value
    return found


class Database:
    def __init__(self, like_scylla):
        self.like_scylla, self.keyspaces, self.tables = like_scylla, {}, {}
        self.make_tablets = None  # for a new table of the keyspaces that have them:
        self.with_tablets = set()
        self.version, self.clock = 0, 0
        self.ahead = 0  # seconds
        self.dead_most = float("inf")  # deleted rows that a read may meet
        self.dead_time_out = False  # then it times out, and does not fail
        self.most_replicas = float("inf")  # of a table with tablets
        self.racks = float("inf")  # if rf_rack_valid_keyspaces is set

    def wall_us(self):
        return time.time_ns() // 1000 + self.ahead * 10**6

    def now(self):
        self.clock = max(self.clock + 1, self.wall_us())
        return self.clock

    def time_uuid(self):
        ticks = (self.wall_us() + 12219292800 * 10**6) * 10  # since 1582
        return uuid.UUID(fields=(ticks & 0xffffffff, ticks >> 32 & 0xffff, ticks >> 48 | 0x1000, 0x80, 0, 0)).bytes

    # ---- names and types

    def table(self, said, keyspace):
        name = (said["table"][0] or keyspace, said["table"][1])
        if name in self.tables:
            return self.tables[name]
        if name[0] is None:
            raise Bad("No keyspace has been specified", 0x2200)
        columns = catalog.columns(name, self.like_scylla)
        if columns:
            columns = {n: wire.type_of(t) for n, t in columns.items()}
            return Table(*name, columns, [next(iter(columns))], [], [])
        raise Bad(f"unconfigured table {name[1]}", 0x2200)

    @staticmethod
    def type(table, column):
        if column not in table.columns:
            raise Bad(f"Undefined column name {column} in table {table.keyspace}.{table.name}",
                      0x2200)
        return table.columns[column]

    def markers(self, said, keyspace):
        """The (name, type) of every marker, and which of them make the partition key."""
        found, keys = [None] * said["markers"], {}
        table = self.table(said, keyspace) if said.get("table") else None

        def note(term, name, kind):
            if isinstance(term, Marker):
                found[term.index] = name, kind
            elif isinstance(term, (tuple, list)):
                for part in term:
                    note(part, name, kind)

        several = [isinstance(c[0], tuple) and c[0][0] != "token()" for c in said.get("where", [])
                   if c[0] not in (table.partition if table else [])]
        if any(several) and not all(several):
            raise Bad("Mixing single column relations and multi column relations on clustering "
                      "columns is not allowed", 0x2200)
        conditions = said["if"] if isinstance(said.get("if"), list) else []
        for what, operator, term in said.get("where", []) + conditions:
            if what[0] == "token()":
                note(term, "partition key token", ("bigint",))
            elif isinstance(what, tuple):
                for name, part in zip(what, term):
                    note(part, name, self.type(table, name))
            elif operator == "IN" and isinstance(term, Marker):
                note(term, f"in({what})", ("list", self.type(table, what)))
            else:
                note(term, what, self.type(table, what))
                keys[what] = term
        for name, term in said.get("set", []):
            note(term, name, self.type(table, name))
            keys[name] = term
        for name, term in said.get("using", {}).items():
            note(term, f"[{name}]", ("int" if name == "ttl" else "bigint",))
        note(said.get("limit"), "[limit]", ("int",))
        key = [keys.get(n) for n in table.partition] if table else []
        whole = key and all(isinstance(t, Marker) for t in key)
        return table, found, [t.index for t in key] if whole else []

    # ---- values

    @staticmethod
    def value(term, kind, values):
        if not isinstance(term, Marker):
            return wire.encode(kind, term)
        v = values[term.index]
        if kind[0] in wire.INTS and isinstance(v, bytes) and wire.INTS[kind[0]] != len(v):
            raise Bad(f"Expected {wire.INTS[kind[0]]} bytes for a {kind[0]} ({len(v)})", 0x2200)
        return v

    def written_at(self, said, values, at):
        """ScyllaDB looks at what a statement says alone, and takes any time that comes beside it."""
        given = said.get("using", {}).get("timestamp")
        if given is not None:
            given = int.from_bytes(self.value(given, ("bigint",), values), "big", signed=True)
            if self.like_scylla and given > self.wall_us() + FUTURE_US:
                raise Bad("Cannot provide a timestamp more than 3 days into the future. If this was not "
                          "intended, make sure the timestamp is in microseconds. You can also disable this "
                          "check by setting the restrict_future_timestamp configuration option to false.",
                          0x2200)
            return given
        return at if at is not None else self.now()

    # ---- which rows

    def chosen(self, table, names, where, values):
        """For each of these columns the values that it may have, or None if one is left open."""
        found = []
        for name in names:
            kind = table.columns[name]
            for what, operator, term in where:
                if what == name and operator == "=":
                    found.append([self.value(term, kind, values)])
                    break
                if what == name and operator == "IN":
                    if isinstance(term, Marker):
                        r = wire.Reader(values[term.index])
                        found.append([r.value() for _ in range(r.integer())])
                    else:
                        found.append([self.value(t, kind, values) for t in term])
                    break
            else:
                return None
        return list(itertools.product(*found))

    def test(self, table, where, values):
        """A function that tells whether a row, as a dict of its columns, is meant."""
        tests = []
        for what, operator, term in where:
            names = what if isinstance(what, tuple) else (what,)
            if names[0] == "token()":
                kinds = [("bigint",)]
                terms = [term]
            else:
                kinds = [table.columns[n] for n in names]
                terms = term if isinstance(what, tuple) else [term]
            if operator == "IN":
                allowed = {v[0] for v in self.chosen(table, names, where, values)}
                tests.append((names, kinds, lambda a, b: a[0] in b, allowed))
            else:
                wanted = [wire.ordered(k, self.value(t, k, values)) for k, t in zip(kinds, terms)]
                tests.append((names, kinds, COMPARE[operator], wanted))

        def holds(row):
            for names, kinds, compare, wanted in tests:
                if names[0] == "token()":
                    have = [wire.token(table.key_of([row[n] for n in table.partition]))]
                elif isinstance(wanted, set):
                    have = [row.get(names[0])]
                else:
                    have = [wire.ordered(k, row[n]) if row.get(n) is not None else None
                            for k, n in zip(kinds, names)]
                if None in have or not compare(have, wanted):
                    return False
            return True
        return holds

    def in_range(self, table, where, values):
        """The keys of the partitions whose token() is asked for, in the order of their tokens."""
        first, end = 0, len(table.ring)
        for what, operator, term in where:
            if what[0] == "token()":
                bound = int.from_bytes(self.value(term, ("bigint",), values), "big", signed=True)
                at = bisect.bisect_left(table.ring, (bound + (operator in (">", "<=")),))
                first, end = (max(first, at), end) if ">" in operator else (first, min(end, at))
        return [key for _, key in table.ring[first:end]]

    def slice(self, table, where, values):
        """The conditions on leading clustering columns as bounds for Table.rows(), and the other conditions."""
        prefix, starts, ends, rest = (), [], [], list(where)
        for name, descends in zip(table.clustering, table.descending):
            equal = None
            for condition in where:
                what, operator, term = condition
                if what != name or operator in ("IN", "!="):
                    continue
                v = self.value(term, table.columns[name], values)
                if not isinstance(v, bytes):
                    continue
                rest.remove(condition)
                rank = table.rank((*prefix, v))
                if operator == "=":
                    equal = v
                    starts.append((rank, False))
                    ends.append((rank, True))
                elif (">" in operator) != descends:
                    starts.append((rank, "=" not in operator))
                else:
                    ends.append((rank, "=" in operator))
            if equal is None:
                break
            prefix += (equal,)
        return starts, ends, rest

    def rows(self, table, said, values, after, last):
        """(partition, clustering key, all columns) behind the row with the keys `after` and `last`;
        of a deleted row None instead of the columns."""
        order = self.chosen(table, table.partition, said["where"], values)
        where = [c for c in said["where"] if c[0][0] != "token()"]
        if order is None:
            order = self.in_range(table, said["where"], values)
        elif sum(c[0] in table.partition for c in where) == len(table.partition):
            where = [c for c in where if c[0] not in table.partition]  # they chose the partitions
        if after:  # partitions stay when their rows go
            order = order[order.index(after):]
        starts, ends, where = self.slice(table, where, values)
        holds = self.test(table, where, values)
        meets = self.test(table, [c for c in where if c[0] in table.clustering], values)
        for key in order:
            resumed = [(table.rank(last), True)] if after == key else []
            for clustering, cells in table.rows(key, starts + resumed, ends):
                if cells is None:
                    if meets(dict(zip(table.clustering, clustering))):
                        yield key, clustering, None
                    continue
                if not where or holds(cells):
                    yield key, clustering, cells
                    if said.get("distinct"):
                        break

    # ---- verbs

    def answer(self, table, said):
        """Without rows yet; and what is asked for: the name of a column, ("now",) or ("token", names)."""
        if said.get("resolved in") != (table, self.version):
            said["resolved"], said["resolved in"] = self.resolve(table, said["columns"]), (table, self.version)
        columns, asked = said["resolved"]
        return Rows(table, columns, []), asked

    def resolve(self, table, columns):
        if columns[0][0] == ("count", "*"):
            return (("count", ("bigint",)),), None
        if columns == [("*", None)]:
            columns = [(n, None) for n in table.columns]
        names = [n if isinstance(n, str) else f"system.{n[0]}({', '.join(n[1:])})"
                 for n, _ in columns]
        kinds = [self.type(table, n) if isinstance(n, str) else ("timeuuid",) if n == ("now",) else ("bigint",)
                 for n, _ in columns]
        return tuple((a or n, k) for (_, a), n, k in zip(columns, names, kinds)), [n for n, _ in columns]

    def answer_row(self, table, partition, row, asked):
        """Scans read the same rows many times, so a row keeps its encoding unless now() is in it."""
        if row.asked is not asked:
            row.encoded = encoded([row.get(n) if isinstance(n, str) else self.cell(table, partition, row, n)
                                   for n in asked])
            row.asked = None if ("now",) in asked else asked
        return row.encoded

    def cell(self, table, partition, row, asked):
        if asked[0] == "writetime":
            cells = table.partitions[partition].rows[tuple(row[n] for n in table.clustering)].cells
            return wire.encode(("bigint",), cells[asked[1]][0]) if asked[1] in row else None
        if asked == ("now",):
            return self.time_uuid()
        return wire.encode(("bigint",), wire.token(table.key_of(partition)))

    def select(self, said, values, keyspace, page, state, system):
        table = self.table(said, keyspace)
        if said["bypass"] and not self.like_scylla:
            raise Bad("mismatched input 'BYPASS' expecting EOF")
        limit = said["limit"]
        if limit is not None:
            limit = int.from_bytes(self.value(limit, ("int",), values), "big")
        after, last, left = pickle.loads(state) if state else (None, None, limit)
        if table.keyspace.startswith("system"):
            holds = self.test(table, said["where"], values)
            equal = {what: self.value(term, table.columns[what], values)
                     for what, operator, term in said["where"] if operator == "=" and what in table.columns}
            found = ((None, None, Cells(row)) for row in system(table, equal) if holds(row))
        else:
            found = self.rows(table, said, values, after, last)
        answer, asked = self.answer(table, said)
        if not asked:
            answer.rows = [encoded([wire.encode(("bigint",), sum(row is not None for _, _, row in found))])]
            return answer
        dead = 0
        for partition, clustering, row in found:
            if row is None:
                dead += 1
                if dead > self.dead_most and self.dead_time_out:
                    timeout = Bad(f"Operation timed out for {table.keyspace}.{table.name}", 0x1200)
                    timeout.extra = wire.short(4) + wire.integer(0) + wire.integer(1) + b"\0"
                    raise timeout
                if dead > self.dead_most:
                    raise Bad("Operation failed - received 0 responses and 1 failures: "
                              "READ_TOO_MANY_TOMBSTONES from /127.0.0.1:7000", 0x1300)
            else:
                answer.rows.append(self.answer_row(table, partition, row, asked))
            if len(answer.rows) == left:
                break
            cut = self.like_scylla and dead == DEAD_A_PAGE and not self.dead_time_out
            if page and (len(answer.rows) == page or cut):  # there may be more
                left = left and left - len(answer.rows)
                answer.state = pickle.dumps((partition, clustering, left))
                break
        return answer

    def meets(self, table, condition, row, values):
        name, operator, term = condition
        kind = table.columns[name]
        have, want = row.get(name), self.value(term, kind, values)
        if have is None or want is None:
            return operator == "=" and have is want or operator == "!=" and have is not want
        return COMPARE[operator](wire.ordered(kind, have), wire.ordered(kind, want))

    def applied(self, table, said, values, keys, before):
        """Does the IF hold?  With the answer that says so."""
        condition = said["if"]
        if condition in ("exists", "not exists"):
            holds = (before is not None) == (condition == "exists")
        else:  # in a row that is not there all columns are null
            holds = all(self.meets(table, c, before or {}, values) for c in condition)
        columns = [("[applied]", ("boolean",))]
        row = [bytes([holds])]
        if self.like_scylla or not holds and before is not None:
            columns += table.columns.items()
            row += [(before or {}).get(n) for n in table.columns]
        return holds, Rows(table, columns, [encoded(row)])

    def write(self, said, values, keyspace, at):
        table = self.table(said, keyspace)
        where = said["where"] + [(n, "=", t) for n, t in said.get("set", [])
                                 if said["do"] == "insert"]
        partitions = self.chosen(table, table.partition, where, values)
        if partitions is None:
            raise Bad("Some partition key parts are missing", 0x2200)
        clustering = self.chosen(table, table.clustering, where, values)
        answer = None
        for key in partitions:
            partition = table.partition_of(key)
            if said["if"]:
                scylla_schema.add_paxos_table(self, table)
                rank = table.rank(clustering[0]) if clustering else ()
                before = next((cells for c, cells in table.rows(key, [(rank, False)], [(rank, True)])
                               if cells is not None and c == clustering[0]), None)
                holds, answer = self.applied(table, said, values, key, before)
                if not holds:
                    return answer
                at = self.now()
            when = self.written_at(said, values, at)
            if said["do"] == "delete":
                self.delete(table, partition, said, values, clustering, when)
                continue
            if clustering is None:
                raise Bad("Some clustering keys are missing", 0x2200)
            keys = {*table.partition, *table.clustering}
            cells = {n: v for n, t in said["set"]
                     if n not in keys and (v := self.value(t, table.columns[n], values)) is not wire.UNSET}
            for c in clustering:
                partition.row(c).write(cells, when, said["do"] == "insert")
        return answer

    def delete(self, table, partition, said, values, clustering, at):
        ranges = [c for c in said["where"] if c[0] not in table.partition]
        if said["columns"]:
            for c in clustering:
                partition.row(c).write(dict.fromkeys(said["columns"]), at, False)
        elif not ranges:
            partition.deleted = max(partition.deleted, at)
        elif clustering:
            for c in clustering:
                row = partition.row(c)
                row.deleted = max(row.deleted, at)
        else:
            holds = self.test(table, ranges, values)
            partition.delete_range(lambda c: holds(dict(zip(table.clustering, c))), at)

    def define(self, said, keyspace):
        """CREATE, ALTER, DROP and TRUNCATE; what has changed, for events."""
        kind, name = said["do"], said.get("table") or (said["name"], None)
        name = (name[0] or keyspace, name[1])
        self.version += 1
        if kind == "create keyspace":
            if name[0] in self.keyspaces and not said["absent"]:
                raise Bad(f"Keyspace {name[0]} already exists", 0x2400)
            replication = said["with"]["replication"]
            by_dc = replication["class"].endswith("NetworkTopologyStrategy")
            if by_dc:
                replication = {"dc1" if k == "replication_factor" else k: v
                               for k, v in replication.items()}
            if "tablets" in said["with"] and not self.like_scylla:
                raise Bad("Unknown property 'tablets'")
            if name[0] not in self.keyspaces and said["with"].get("tablets", {}).get("enabled", by_dc and self.like_scylla):
                scylla_schema.check_racks(flat(replication), self.racks)
                self.with_tablets.add(name[0])
            self.keyspaces.setdefault(name[0], flat(replication))
        elif kind == "alter keyspace":
            self.keyspaces[name[0]] = flat(said["with"]["replication"])
            return "UPDATED", "KEYSPACE", *name
        elif kind == "create table":
            if name[0] not in self.keyspaces:
                raise Bad(f"Can't find a keyspace {name[0]}" if self.like_scylla else
                          f"Keyspace {name[0]} doesn't exist", 0x2200)
            scylla_schema.check_table_options(self, name[0], said["with"])
            if name in self.tables and not said["absent"]:
                raise Bad(f"Table {name[0]}.{name[1]} already exists", 0x2400)
            asked = max(scylla_schema.replicas(self.keyspaces[name[0]]), default=0)
            if name[0] in self.with_tablets and asked > self.most_replicas:
                raise Bad(f"Datacenter dc1 doesn't have enough token-owning nodes for replication_factor={asked}",
                          0x2300)
            partition, clustering = said["key"]
            order = said["with"].get("order", {})
            self.tables.setdefault(name, Table(*name, said["columns"], partition, clustering,
                                               [order.get(c) == "DESC" for c in clustering]))
            self.tables[name].options = said["with"] | self.tables[name].options
            if name[0] in self.with_tablets:
                self.tables[name].tablets = self.make_tablets()
        elif kind == "alter table":
            self.table(said, keyspace).columns |= said["columns"]
            scylla_schema.check_table_options(self, name[0], said["with"])
            self.table(said, keyspace).options |= said["with"]
            return "UPDATED", "TABLE", *name
        elif kind == "truncate":
            table = self.table(said, keyspace)
            table.partitions.clear()
            table.ring.clear()
            return None
        elif kind == "drop table":
            self.tables.pop((name[0], name[1] + scylla_schema.PAXOS), None)
            if not self.tables.pop(name, None) and not said["there"]:
                raise Bad(f"Table {name[0]}.{name[1]} doesn't exist", 0x2200)
        elif kind == "drop keyspace":
            if not self.keyspaces.pop(name[0], None) and not said["there"]:
                raise Bad(f"Keyspace {name[0]} doesn't exist", 0x2200)
            self.tables = {n: t for n, t in self.tables.items() if n[0] != name[0]}
            self.with_tablets.discard(name[0])
        return ("DROPPED" if kind.startswith("drop") else "CREATED",
                "TABLE" if name[1] else "KEYSPACE", *name)
