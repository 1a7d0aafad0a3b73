"""The part of CQL that programs use: text in, what it says out."""
import json
import re

import wire

TOKENS = re.compile(r"""\s*(?:(?P<string>'(?:[^']|'')*')|(?P<quoted>"[^"]+")|(?P<blob>0[xX][0-9a-fA-F]*)
    |(?P<number>-?\d+(?:\.\d+)?(?![\w-]))|(?P<uuid>[0-9a-f]{8}-[0-9a-f-]{27})|(?P<word>\w+)
    |(?P<sign><=|>=|!=|[^\s\w]))""", re.VERBOSE)
WORD_OPERATORS = ("IN", "CONTAINS")


class Bad(Exception):
    """With the code of the error that the client gets."""

    def __init__(self, text, code=0x2000):
        super().__init__(text)
        self.code = code


class Marker:
    """A `?`: its value comes with each execution."""

    def __init__(self, index):
        self.index = index


class Parser:
    def __init__(self, text):
        self.tokens, self.at, self.markers = [], 0, 0
        end = len(text.rstrip().rstrip(";"))
        at = 0
        while at < end and text[at:end].strip():
            m = TOKENS.match(text, at, end)
            if not m:
                raise Bad(f"no viable alternative at {text[at:at + 20]!r}")
            self.tokens.append((m.lastgroup, m[m.lastgroup]))
            at = m.end()

    def peek(self, *words):
        """Are these the next words?"""
        ahead = [t[1].upper() for t in self.tokens[self.at:self.at + len(words)]]
        return ahead == list(words)

    def take(self, *words):
        found = self.peek(*words)
        self.at += len(words) * found
        return found

    def need(self, *words):
        if not self.take(*words):
            raise Bad(f"expected {' '.join(words)} at {self.tokens[self.at:self.at + 3]}")

    def next(self):
        if self.at == len(self.tokens):
            raise Bad("the statement ends early")
        self.at += 1
        return self.tokens[self.at - 1]

    def name(self):
        kind, text = self.next()
        if kind == "quoted":
            return text[1:-1]
        if kind != "word":
            raise Bad(f"expected a name, not {text}")
        return text.lower()

    def table(self):
        first = self.name()
        return (first, self.name()) if self.take(".") else (None, first)

    def list_of(self, item, end=")"):
        items = []
        while not self.take(end):
            items.append(item())
            self.take(",")
        return items

    def term(self):
        kind, text = self.next()
        if text == "?":
            self.markers += 1
            return Marker(self.markers - 1)
        if text == "{":
            return self.braces()
        if text == "[":
            return self.list_of(self.term, "]")
        if text == "(":
            return tuple(self.list_of(self.term))
        if kind == "word" and text.lower() in ("true", "false", "null"):
            return {"true": True, "false": False, "null": None}[text.lower()]
        if kind == "string":
            return text[1:-1].replace("''", "'")
        if kind == "blob":
            return bytes.fromhex(text[2:])
        if kind == "uuid":
            return bytes.fromhex(text.replace("-", ""))
        if kind == "number":
            return float(text) if "." in text else int(text)
        raise Bad(f"no value: {text}")

    def braces(self):
        pairs = []
        while not self.take("}"):
            key = self.term()
            pairs.append((key, self.term() if self.take(":") else None))
            self.take(",")
        return dict(pairs)

    def condition(self):
        """(columns, operator, term); of token(...) the columns are a tuple that begins with it."""
        if self.take("TOKEN", "("):
            what = ("token()", *self.list_of(self.name))
        elif self.take("("):
            what = tuple(self.list_of(self.name))
        else:
            what = self.name()
        operator = self.next()[1].upper()
        return what, operator, self.term()

    def conditions(self):
        found = [self.condition()]
        while self.take("AND"):
            found.append(self.condition())
        return found

    def using(self):
        """USING TIMESTAMP ? AND TTL ?"""
        found, more = {}, self.take("USING")
        while more:
            name = self.name()
            found[name] = self.term()
            more = self.take("AND")
        return found

    def only_if(self):
        """None, "exists", "not exists", or conditions."""
        if not self.take("IF"):
            return None
        if self.take("NOT", "EXISTS"):
            return "not exists"
        return "exists" if self.take("EXISTS") else self.conditions()


def select(p):
    def column():
        name = p.name() if not p.take("*") else "*"
        if p.take("("):
            name = (name, *p.list_of(lambda: p.name() if not p.take("*") else "*"))
        return name, p.name() if p.take("AS") else None

    distinct = p.take("DISTINCT")
    columns = [column()]
    while p.take(","):
        columns.append(column())
    p.need("FROM")
    s = {"do": "select", "columns": columns, "table": p.table(), "where": [], "limit": None,
         "distinct": distinct}
    if p.take("WHERE"):
        s["where"] = p.conditions()
    if p.take("ORDER", "BY"):
        s["order"] = p.name(), p.take("DESC") or (p.take("ASC") and False)
    if p.take("LIMIT"):
        s["limit"] = p.term()
    p.take("ALLOW", "FILTERING")
    s["bypass"] = p.take("BYPASS", "CACHE")
    if p.take("USING", "TIMEOUT"):
        p.next()
    return s


def insert(p):
    p.need("INTO")
    table = p.table()
    if p.take("JSON"):
        cells = json.loads(p.term()).items()
        p.need("DEFAULT", "UNSET")
    else:
        p.need("(")
        names = p.list_of(p.name)
        p.need("VALUES", "(")
        cells = zip(names, p.list_of(p.term))
    return {"do": "insert", "table": table, "set": list(cells), "if": p.only_if(), "using": p.using(), "where": []}


def update(p):
    s = {"do": "update", "table": p.table(), "using": p.using(), "set": []}
    p.need("SET")
    while not p.take("WHERE"):
        name = p.name()
        p.need("=")
        s["set"].append((name, p.term()))
        p.take(",")
    return s | {"where": p.conditions(), "if": p.only_if()}


def delete(p):
    names = []
    while not p.take("FROM"):
        names.append(p.name())
        p.take(",")
    s = {"do": "delete", "columns": names, "table": p.table(), "using": p.using()}
    p.need("WHERE")
    return s | {"where": p.conditions(), "if": p.only_if()}


def options(p):
    """WITH a = 1 AND b = {...}, of which the order of the clustering columns alone counts."""
    found = {}
    while p.take("WITH") or p.take("AND"):
        if p.take("CLUSTERING", "ORDER", "BY", "("):
            found["order"] = dict(p.list_of(lambda: (p.name(), p.next()[1].upper())))
        elif not p.take("COMPACT", "STORAGE"):
            name = p.name()
            p.need("=")
            found[name] = p.term()
    return found


def type_name(p):
    """Up to the comma, the bracket, PRIMARY KEY or the end that ends it."""
    text, depth = "", 0
    while depth > 0 or not (p.at == len(p.tokens) or p.peek(",") or p.peek(")") or
                            p.peek("PRIMARY") or p.peek("STATIC")):
        token = p.next()[1]
        depth += (token == "<") - (token == ">")
        text += token.lower()
    return wire.type_of(text)


def create(p):
    kind = p.name()
    absent = p.take("IF", "NOT", "EXISTS")
    if kind == "keyspace":
        return {"do": "create keyspace", "name": p.name(), "absent": absent, "with": options(p)}
    if kind == "role":
        return {"do": "role", "role": p.name(), "password": options(p)["password"]}
    if kind != "table":
        raise Bad(f"cannot create a {kind}")
    s = {"do": "create table", "table": p.table(), "absent": absent, "columns": {}, "key": None}
    p.need("(")
    while not p.take(")"):
        if p.take("PRIMARY", "KEY", "("):
            first = p.list_of(p.name) if p.take("(") else [p.name()]
            p.take(",")
            s["key"] = first, p.list_of(p.name)
        else:
            name = p.name()
            s["columns"][name] = type_name(p)
            if p.take("PRIMARY", "KEY"):
                s["key"] = [name], []
            p.take("STATIC")
        p.take(",")
    if not s["key"]:
        raise Bad("no PRIMARY KEY specified", 0x2200)
    return s | {"with": options(p)}


def alter(p):
    if p.take("KEYSPACE"):
        return {"do": "alter keyspace", "name": p.name(), "with": options(p)}
    p.need("TABLE")
    table = p.table()
    if not p.take("ADD"):
        return {"do": "alter table", "table": table, "columns": {}, "with": options(p)}
    name = p.name()
    return {"do": "alter table", "table": table, "columns": {name: type_name(p)}, "with": {}}


def drop(p):
    kind = p.name()
    there = p.take("IF", "EXISTS")
    return {"do": f"drop {kind}", "table": p.table() if kind == "table" else (p.name(), None),
            "there": there}


def permission(p, grants):
    """GRANT or REVOKE."""
    s = {"do": "role", "grants": grants, "permission": p.name().upper()}
    p.need("ON")
    if p.take("ALL", "KEYSPACES"):
        s["resource"] = ()
    elif p.take("KEYSPACE"):
        s["resource"] = (p.name(),)
    else:
        p.take("TABLE")
        s["resource"] = p.table()
    p.need("TO" if grants else "FROM")
    return s | {"role": p.name()}


VERBS = {"SELECT": select, "INSERT": insert, "UPDATE": update, "DELETE": delete, "CREATE": create,
         "ALTER": alter, "DROP": drop,
         "GRANT": lambda p: permission(p, True), "REVOKE": lambda p: permission(p, False),
         "TRUNCATE": lambda p: {"do": "truncate", "table": (p.take("TABLE"), p.table())[1]},
         "USE": lambda p: {"do": "use", "name": p.name()}}


def parse(text):
    """What a statement says, as a dict, and how many markers it has."""
    p = Parser(text)
    verb = VERBS.get(p.next()[1].upper()) if p.tokens else None
    if not verb:
        raise Bad(f"no viable alternative at input {text[:20]!r}")
    said = verb(p)
    if p.at < len(p.tokens):
        raise Bad(f"mismatched input {p.tokens[p.at][1]!r}")
    return said | {"markers": p.markers, "text": text}
