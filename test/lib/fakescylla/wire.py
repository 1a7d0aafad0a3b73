"""The bytes of the CQL protocol, version 4, seen from the server."""
import functools
import struct

ERROR, STARTUP, READY, AUTHENTICATE, OPTIONS, SUPPORTED, QUERY, RESULT, PREPARE, EXECUTE, \
    REGISTER, EVENT, BATCH, AUTH_CHALLENGE, AUTH_RESPONSE, AUTH_SUCCESS = (
        0, 1, 2, 3, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16)
OPCODES = {"STARTUP": 1, "OPTIONS": 5, "QUERY": 7, "PREPARE": 9, "EXECUTE": 10, "REGISTER": 11,
           "BATCH": 13, "AUTH_RESPONSE": 15}
SIMPLE = {"ascii": 1, "bigint": 2, "blob": 3, "boolean": 4, "counter": 5, "decimal": 6,
          "double": 7, "float": 8, "int": 9, "timestamp": 0xb, "uuid": 0xc, "text": 0xd,
          "varchar": 0xd, "varint": 0xe, "timeuuid": 0xf, "inet": 0x10, "date": 0x11,
          "time": 0x12, "smallint": 0x13, "tinyint": 0x14}
PARTS = {"list": 0x20, "map": 0x21, "set": 0x22, "tuple": 0x31}
INTS = {"tinyint": 1, "smallint": 2, "int": 4, "bigint": 8, "counter": 8, "timestamp": 8, "time": 8}
UNSET = object()
SHORT, INTEGER = struct.Struct(">H"), struct.Struct(">i")
short, integer = SHORT.pack, INTEGER.pack
NULL = integer(-1)


def string(s):
    s = s.encode() if isinstance(s, str) else s
    return short(len(s)) + s


def value(v):
    return NULL if v is None else integer(len(v)) + v


def pack(raw):
    """LZ4 as CQL has it, of literals alone."""
    n, more = len(raw), b""
    if n >= 15:
        more = b"\xff" * ((n - 15) // 255) + bytes([(n - 15) % 255])
    return integer(n) + bytes([min(n, 15) << 4]) + more + raw


def unpack(body):
    out, at, length = bytearray(), 4, int.from_bytes(body[:4], "big")

    def more(n):
        nonlocal at
        while n >= 15:
            at += 1
            n += body[at - 1]
            if body[at - 1] < 255:
                break
        return n

    while at < len(body):
        token = body[at]
        at += 1
        n = more(token >> 4)
        out += body[at:at + n]
        at += n
        if at < len(body):
            back = int.from_bytes(body[at:at + 2], "little")
            at += 2
            for _ in range(more(token & 15) + 4):
                out.append(out[-back])
    if len(out) != length:
        raise ValueError("what was compressed has another length")
    return bytes(out)


class Reader:
    """Takes notations off the front of a body."""

    def __init__(self, body):
        self.body, self.at = body, 0

    def take(self, n):
        if n < 0 or self.at + n > len(self.body):
            raise ValueError("the request ends early")
        self.at += n
        return self.body[self.at - n:self.at]

    def byte(self):
        return self.take(1)[0]

    def short(self):
        return struct.unpack(">H", self.take(2))[0]

    def integer(self):
        return struct.unpack(">i", self.take(4))[0]

    def long(self):
        return struct.unpack(">q", self.take(8))[0]

    def string(self):
        return self.take(self.short()).decode()

    def long_string(self):
        return self.take(self.integer()).decode()

    def short_bytes(self):
        return self.take(self.short())

    def value(self):
        n = self.integer()
        return {-1: None, -2: UNSET}[n] if n < 0 else self.take(n)

    def values(self):
        """A count and as many values.  It does not call value(), because this loop is the hottest."""
        count, body, found = self.short(), self.body, []
        at, size, length_at = self.at, len(body), INTEGER.unpack_from
        for _ in range(count):
            if at + 4 > size:
                raise ValueError("the request ends early")
            n, = length_at(body, at)
            at += 4
            if n < 0:
                found.append({-1: None, -2: UNSET}[n])
            else:
                found.append(body[at:at + n])
                at += n
        self.take(at - self.at)
        return found


@functools.cache
def type_of(name):
    """A type as tuples: ("map", ("text",), ("int",))."""
    name = name.replace(" ", "")
    if name.startswith("frozen<"):
        return type_of(name[7:-1])
    if "<" not in name:
        return ("text" if name == "varchar" else name,)
    outer, inner = name.split("<", 1)
    parts, depth, start = [], 0, 0
    for i, c in enumerate(inner[:-1] + ","):
        depth += (c == "<") - (c == ">")
        if c == "," and depth == 0:
            parts.append(type_of(inner[start:i]))
            start = i + 1
    return (outer, *parts)


def name_of(kind):
    """The other way; a value that has parts is only written as a whole here."""
    return f"frozen<{kind[0]}<{', '.join(map(name_of, kind[1:]))}>>" if kind[1:] else kind[0]


def option(kind):
    if kind[0] in SIMPLE:
        return short(SIMPLE[kind[0]])
    count = short(len(kind) - 1) if kind[0] == "tuple" else b""
    return short(PARTS[kind[0]]) + count + b"".join(option(k) for k in kind[1:])


def encode(kind, v):
    """A Python value as the bytes of its type."""
    if v is None or isinstance(v, bytes):
        return v
    if kind[0] in INTS:
        return int(v).to_bytes(INTS[kind[0]], "big", signed=True)
    if kind[0] == "blob" and str(v).startswith("0x"):  # from INSERT JSON
        return bytes.fromhex(v[2:])
    if kind[0] == "boolean":
        return bytes([v])
    if kind[0] == "double":
        return struct.pack(">d", v)
    if kind[0] in ("list", "set"):
        return integer(len(v)) + b"".join(value(encode(kind[1], x)) for x in v)
    if kind[0] == "map":
        return integer(len(v)) + b"".join(
            value(encode(kind[1], k)) + value(encode(kind[2], x)) for k, x in v.items())
    return str(v).encode()


def ordered(kind, v):
    """What the bytes of a value are compared by."""
    return int.from_bytes(v, "big", signed=True) if kind[0] in INTS else v


@functools.lru_cache(1 << 16)
def token(key):
    """Murmur3Partitioner's, in which the bytes behind whole blocks have a sign."""
    mask, c1, c2 = (1 << 64) - 1, 0x87c37b91114253d5, 0x4cf5ad432745937f

    def turn(x, n):
        return (x << n | x >> (64 - n)) & mask

    def mix(k, a, n, b):
        return turn(k * a & mask, n) * b & mask

    def finish(k):
        k = (k ^ k >> 33) * 0xff51afd7ed558ccd & mask
        k = (k ^ k >> 33) * 0xc4ceb9fe1a85ec53 & mask
        return k ^ k >> 33

    h1 = h2 = 0
    whole = len(key) - len(key) % 16
    for at in range(0, whole, 16):
        k1, k2 = struct.unpack_from("<QQ", key, at)
        h1 = (turn(h1 ^ mix(k1, c1, 31, c2), 27) + h2) * 5 + 0x52dce729 & mask
        h2 = (turn(h2 ^ mix(k2, c2, 33, c1), 31) + h1) * 5 + 0x38495ab5 & mask
    k = [0, 0]
    for i, b in enumerate(key[whole:]):
        k[i // 8] ^= (b - 256 * (b > 127)) << 8 * (i % 8) & mask
    h2 ^= mix(k[1], c2, 33, c1) if len(key) % 16 > 8 else 0
    h1 ^= mix(k[0], c1, 31, c2) if len(key) % 16 else 0
    h1, h2 = h1 ^ len(key), h2 ^ len(key)
    h1 = h1 + h2 & mask
    h2 = h2 + h1 & mask
    h1 = finish(h1) + finish(h2) & mask
    h1 -= (h1 >> 63) << 64
    return h1 if h1 != -1 << 63 else (1 << 63) - 1
