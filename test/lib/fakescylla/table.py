"""Tables as a cluster keeps them: every cell has a time-stamp, and the later one counts."""
import bisect

import wire

INVERTED = bytes(range(255, -1, -1))


def later(a, b):
    """Of two writes of a cell: (time-stamp, value), where None is a deletion."""
    if a[0] != b[0]:
        return a if a[0] > b[0] else b
    if a[1] is None or b[1] is None:  # at the same time a deletion wins,
        return a if a[1] is None else b
    return max(a, b)                  # else the larger value


class Cells(dict):
    """The columns of a live row, keys included.  `encoded` is the row as an answer with the columns `asked` has it."""

    asked = encoded = None


class Row:
    def __init__(self, keys):
        self.keys, self.deleted, self.marker, self.cells = keys, -1, -1, {}
        self.seen = None  # (time-stamp of the deletion, result) of the last live()

    def write(self, cells, at, marker):
        for name, v in cells.items():
            old = self.cells.get(name, (-1, None))
            self.cells[name] = (at, v) if at > old[0] else later(old, (at, v))
        if marker:
            self.marker = max(self.marker, at)
        self.seen = None

    def live(self, deleted):
        """Its columns, or None if there is no such row."""
        deleted = max(deleted, self.deleted)
        if not self.seen or self.seen[0] != deleted:
            cells = {n: v for n, (at, v) in self.cells.items() if at > deleted and v is not None}
            self.seen = deleted, Cells(self.keys, **cells) if cells or self.marker > deleted else None
        return self.seen[1]


class Partition:
    def __init__(self, table, key):
        self.table, self.key, self.deleted, self.rows, self.ranges = table, key, -1, {}, []
        self.order = []  # (rank, clustering key), sorted

    def row(self, key):
        if key not in self.rows:
            bisect.insort(self.order, (self.table.rank(key), key))
            self.rows[key] = Row(dict(zip(self.table.partition + self.table.clustering, self.key + key)))
        return self.rows[key]

    def index(self, rank, behind):
        """Where the rows begin whose rank starts like this, or where they end."""
        find = bisect.bisect_right if behind else bisect.bisect_left
        return find(self.order, rank, key=lambda entry: entry[0][:len(rank)])

    def delete_range(self, within, at):
        """`within(key)` tells which rows go, also of those that come later with an older time."""
        self.ranges.append((within, at))

    def deleted_at(self, key):
        if not self.ranges:
            return self.deleted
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
            self.partitions[values] = Partition(self, values)
            bisect.insort(self.ring, (wire.token(self.key_of(values)), values))
        return self.partitions[values]

    def key_of(self, values):
        """The bytes that a token is made of."""
        if len(values) == 1:
            return values[0]
        return b"".join(wire.short(len(v)) + v + b"\0" for v in values)

    def rank(self, key):
        """What a clustering key, or the beginning of one, is sorted by."""
        rank = []
        for name, descends, v in zip(self.clustering, self.descending, key):
            v = wire.ordered(self.columns[name], v)
            if descends:
                v = -v if isinstance(v, int) else (*v.translate(INVERTED), 256)
            rank.append(v)
        return tuple(rank)

    def rows(self, values, starts=(), ends=()):
        """(clustering key, columns) of a partition, in order; None as columns: it was deleted.
        `starts` and `ends` bound the rows, each with the arguments of Partition.index()."""
        partition = self.partitions.get(tuple(values))
        if not partition:
            return
        first = max([partition.index(*bound) for bound in starts], default=0)
        end = min([partition.index(*bound) for bound in ends], default=len(partition.order))
        for i in range(first, end):
            key = partition.order[i][1]
            row, covered = partition.rows[key], partition.deleted_at(key)
            cells = row.live(covered)
            if cells is not None or covered < max(row.deleted, 0):  # else a wider tombstone hides it
                yield key, cells
