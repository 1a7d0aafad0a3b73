#!/usr/bin/env python3
"""Fails if a folder under src/ depends on a folder that is not below it (docs/development/architecture.md).

A folder depends on another if it includes one of its headers, or declares a function that the other defines.
The table of layers must have no cycle.

A folder is identified by its first two path levels: role/api/v1/ belongs to role/api.
"""

import graphlib
import pathlib
import re
import sys

VALUES = "base model"
SERVICE = f"{VALUES} json http_client tracing store bus reconcile auth billing records interop dag"
PLANNING = f"{SERVICE} service"
SERVICES = "service/access service/audit service/billing service/follows service/pins service/webhooks"
ROLE = f"{PLANNING} {SERVICES} planning json net grpc kubo slo"
ROLES = "role/api role/auth role/billing role/webhooks role/planner role/reconciler role/ttl role/worker"
ROLES += " role/coordinator role/follows role/checker role/relay role/offsite role/attention"
BACK_ENDS = "store/mem store/rocksdb store/scylla bus/local bus/nats"
ASSEMBLED = f"{ROLE} {ROLES} {BACK_ENDS} backup offsite nodes remote remote/hub remote/agent config cql server/runtime"
SERVER = f"{ASSEMBLED} server/scylla server"

BELOW = {  # folder: what it may include besides itself
    "base": "",
    "model": "base",
    "json": "base",
    "net": "base",
    "grpc": f"{VALUES} json net",
    "http_client": VALUES,
    "tracing": "base net http_client",
    "slo": "base",
    "kubo": f"{VALUES} json net http_client tracing dag",
    "cql": f"{VALUES} net",
    "reconcile": VALUES,
    "auth": f"{VALUES} json",
    "bus": f"{VALUES} json",
    "bus/local": f"{VALUES} bus",
    "bus/nats": f"{VALUES} json bus",
    "records": f"{VALUES} json auth billing",
    "store": f"{VALUES} json billing records tracing",
    "store/kv": f"{VALUES} store",
    "store/mem": f"{VALUES} store store/kv",
    "store/rocksdb": f"{VALUES} store store/kv",
    "store/scylla": f"{VALUES} store store/kv cql",
    "billing": f"{VALUES} json auth",
    "dag": VALUES,
    "interop": f"{VALUES} json auth dag",
    "service": SERVICE,
    "service/access": PLANNING,
    "service/audit": PLANNING,
    "service/billing": f"{PLANNING} service/webhooks",
    "service/follows": f"{PLANNING} service/access service/audit service/pins service/webhooks",
    "service/pins": PLANNING,
    "service/webhooks": PLANNING,
    "planning": f"{PLANNING} service/billing",
    "backup": PLANNING,
    "offsite": f"{PLANNING} backup",
    "migrate": f"{PLANNING} service/pins service/audit service/billing json kubo service/webhooks service/follows",
    "role/coordinator": ROLE,
    "role/worker": f"{ROLE} role/coordinator",
    "role/auth": ROLE,
    "role/billing": ROLE,
    "role/webhooks": ROLE,
    "role/ttl": ROLE,
    "role/reconciler": ROLE,
    "role/planner": ROLE,
    "nodes": f"{ROLE} role/worker",
    "content": f"{ROLE} role/worker nodes",
    "role/checker": f"{ROLE} role/worker nodes",
    "role/relay": f"{ROLE} role/worker nodes content offsite",
    "role/offsite": f"{ROLE} role/worker nodes content offsite backup",
    "role/follows": f"{ROLE} role/worker nodes content",
    "role/attention": f"{ROLE} role/worker nodes backup",
    "role/api": f"{ROLE} nodes content migrate backup offsite role/attention role/reconciler role/worker",
    "remote": f"{ROLE} role/worker role/coordinator",
    "remote/hub": f"{ROLE} role/worker role/coordinator nodes bus/local bus/nats remote",
    "remote/agent": f"{ROLE} role/worker role/coordinator nodes bus/local bus/nats remote",
    "config": f"{VALUES} auth billing json net kubo cql store store/scylla bus/nats",
    "server/runtime": "base",
    "server/scylla": ASSEMBLED,
    "server": f"{SERVER} content",
    "lib": SERVER,
    "cli/load": VALUES,
    "cli": SERVER,
    "cli/migrate": f"{SERVER} migrate cli",
    "cli/sync": f"{SERVER} cli",
    "cli/cmd": f"{SERVER} migrate cli cli/load cli/migrate cli/sync",
    "bin": "base cli",
}
# Only the folder of an interface and its back ends see the header that back ends implement.
PRIVATE = {"store/store_ops.h": ["store"], "bus/bus_ops.h": ["bus"], "nodes/nodes_ops.h": ["nodes", "remote"]}
# The command table names its handlers, which stand above it.
HANDLERS = {"cli/commands.h": "cli/cmd"}
# At file scope, as clang-format writes it: the name, and then ";" for a declaration or "{" for a definition.
FUNCTION = re.compile(r"^(?!static|typedef)(?:[A-Za-z_][\w \t*]*?[\s*])(\w+)\([^;{}]*([;{])", re.M)


def folder_of(path: pathlib.PurePath) -> str:
    return "/".join(path.parent.parts[:2])


def problem(source: pathlib.PurePath, header: str) -> str | None:
    here, there = folder_of(source), folder_of(pathlib.PurePath(header))
    is_test = source.stem.endswith("_test")
    allowed = [here, *BELOW[here].split(), *([*BACK_ENDS.split(), "store/kv"] if is_test else [])]
    if there not in BELOW:
        return f"name it from src/: {header}"
    if there not in allowed and not (is_test and header.endswith("_test.h")):
        return f"{here}/ must not include {there}/"
    if header in PRIVATE and source.parts[0] not in (*PRIVATE[header], "server", "cli") and not is_test:
        return f"{here}/ must not include the back-end interface {header}"
    return None


def functions(text: str, end: str) -> list[tuple[int, str]]:
    """The line and name of each external function that is declared (`end` is ";") or defined ("{")."""
    return [(text.count("\n", 0, m.start()) + 1, m[1]) for m in FUNCTION.finditer(text) if m[2] == end]


def cycles(below: dict[str, str]) -> list[str]:
    graph = {folder: set(others.split()) - {folder} for folder, others in below.items()}
    try:
        graphlib.TopologicalSorter(graph).prepare()
    except graphlib.CycleError as error:
        return [f"the table of layers has a cycle: {' -> '.join(reversed(error.args[1]))}"]
    return []


def findings(source: pathlib.PurePath, text: str, defined_in: dict[str, str]) -> list[str]:
    here = folder_of(source)
    if here not in BELOW or (source.parts[0] == "bin" and source.name != "main.c"):
        return [f"src/{source}: no layer holds this file; see docs/development/architecture.md"]
    found = []
    for n, line in enumerate(text.splitlines(), 1):
        include = re.match(r'#include "([^"]+)"', line)
        if include and (why := problem(source, include[1])):
            found.append(f"src/{source}:{n}: {why}")
    for n, name in functions(text, ";"):
        there = defined_in.get(name, here)
        if there not in (here, *BELOW[here].split(), HANDLERS.get(str(source))):
            found.append(f"src/{source}:{n}: {here}/ must not declare {name}(), which {there}/ defines")
    return found


def check(files: dict[pathlib.PurePath, str]) -> list[str]:
    """`files` has the text of each file, by its path below src/."""
    defined_in = {
        name: folder_of(source)
        for source, text in files.items()
        if not source.stem.endswith("_test")
        for _, name in functions(text, "{")
    }
    return cycles(BELOW) + [line for source, text in files.items() for line in findings(source, text, defined_in)]


def main() -> bool:
    src = pathlib.Path(sys.argv[1]) / "src"
    files = {pathlib.PurePath(path.relative_to(src)): path.read_text() for path in sorted(src.rglob("*.[ch]"))}
    bad = check(files)
    print(*bad, f"{len(files)} files, {len(bad)} forbidden dependencies", sep="\n")
    return bool(bad) or not files


if __name__ == "__main__":
    sys.exit(main())
