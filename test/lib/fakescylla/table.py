"""Tables as a cluster keeps them: every cell has a time-stamp, and the later one counts."""
import bisect
import functools

import wire


def later(a, b):
    """Of two writes of a cell: (time-stamp, value), where None is a deletion."""
    if a[0] != b[0]:
        return a if a[0] > b[0] else b
    if a[1] is None or b[1] is None:  # at the same time a deletion wins,
        return a if a[1] is None else b
    return max(a, b)                  # else the larger value


class Row:
    def __init__(self):
        self.deleted, self.marker, self.cells = -1, -1, {}

    def write(self, cells, at, marker):
        for name, v in cells.items():
            self.cells[name] = later(self.cells.get(name, (-1, None)), (at, v))
        if marker:
            self.marker = max(self.marker, at)

    def live(self, deleted):
        """Its columns, or None if there is no such row."""
        deleted = max(deleted, self.deleted)
        cells = {n: v for n, (at, v) in self.cells.items() if at > deleted and v is not None}
        return cells if cells or self.marker > deleted else None


class Partition:
    def __init__(self):
        self.deleted, self.rows, self.ranges, self.order = -1, {}, [], None

    def row(self, key):
        if key not in self.rows:
            self.rows[key], self.order = Row(), None
        return self.rows[key]

    def delete_range(self, within, at):
        """`within(key)` tells which rows go, also of those that come later with an older time."""
        self.ranges.append((within, at))

    def deleted_at(self, key):
        return max([self.deleted] + [at for within, at in self.ranges if within(key)])


class Table:
    def __init__(self, keyspace, name, columns, partition, clustering, descending):
        self.keyspace, self.name, self.columns = keyspace, name, columns
        self.partition, self.clustering, self.descending = partition, clustering, descending
        self.partitions, self.ring = {}, []  # the latter (token, key), in this order
        self.tablets = None  # class Tablets, if it is kept in some
        self.options = {}  # of CREATE TABLE and ALTER TABLE

    def partition_of(self, values):
        if values not in self.partitions:
            self.partitions[values] = Partition()
            bisect.insort(self.ring, (wire.token(self.key_of(values)), values))
        return self.partitions[values]

    def key_of(self, values):
        """The bytes that a token is made of."""
        if len(values) == 1:
            return values[0]
        return b"".join(wire.short(len(v)) + v + b"\0" for v in values)

    def compare(self, a, b):
        """Two clustering keys, or the beginnings of some, in the order of the table."""
        for i, (x, y) in enumerate(zip(a, b)):
            kind = self.columns[self.clustering[i]]
            x, y = wire.ordered(kind, x), wire.ordered(kind, y)
            if x != y:
                return (1 if x > y else -1) * (-1 if self.descending[i] else 1)
        return 0

    def rows(self, values):
        """(clustering key, columns) of a partition, in order; None as columns: it was deleted."""
        partition = self.partitions.get(tuple(values))
        if not partition:
            return
        if partition.order is None:
            partition.order = sorted(partition.rows, key=functools.cmp_to_key(self.compare))
        for key in list(partition.order):
            row, covered = partition.rows[key], partition.deleted_at(key)
            cells = row.live(covered)
            if cells is not None or covered < max(row.deleted, 0):  # else a wider tombstone hides it
                yield key, cells
