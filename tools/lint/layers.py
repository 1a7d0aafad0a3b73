#!/usr/bin/env python3
"""Fails if a folder under src/ includes a folder that is not below it (docs/architecture.md).

A folder is identified by its first two path levels: role/api/v1/ belongs to role/api.
"""

import pathlib
import re
import sys

VALUES = "base model"
SERVICE = f"{VALUES} json http_client tracing store bus reconcile auth billing interop"
PLANNING = f"{SERVICE} service"
SERVICES = "service/access service/audit service/billing service/follows service/pins service/webhooks"
ROLE = f"{PLANNING} {SERVICES} planning json net grpc kubo slo"
ROLES = "role/api role/auth role/billing role/webhooks role/planner role/reconciler role/ttl role/worker"
ROLES += " role/coordinator role/follows"
BACK_ENDS = "store/mem store/rocksdb store/scylla bus/local bus/nats"
SERVER = f"{ROLE} {ROLES} {BACK_ENDS} backup nodes remote remote/hub remote/agent config cql server server/scylla"

BELOW = {  # folder: what it may include besides itself
    "base": "",
    "model": "base",
    "json": "base",
    "net": "base",
    "grpc": "base json net",
    "http_client": VALUES,
    "tracing": "base net http_client",
    "slo": "base",
    "kubo": f"{VALUES} json net http_client tracing",
    "cql": f"{VALUES} net",
    "reconcile": VALUES,
    "auth": f"{VALUES} json",
    "bus": f"{VALUES} json",
    "bus/local": f"{VALUES} bus",
    "bus/nats": f"{VALUES} json bus",
    "store": f"{VALUES} tracing",
    "store/kv": f"{VALUES} store",
    "store/mem": f"{VALUES} store store/kv",
    "store/rocksdb": f"{VALUES} store store/kv",
    "store/scylla": f"{VALUES} store store/kv cql",
    "billing": f"{VALUES} json auth",
    "interop": f"{VALUES} json",
    "service": f"{SERVICE} service/billing",
    "service/access": PLANNING,
    "service/audit": PLANNING,
    "service/billing": PLANNING,
    "service/follows": f"{PLANNING} service/access service/audit service/pins",
    "service/pins": PLANNING,
    "service/webhooks": PLANNING,
    "planning": PLANNING,
    "backup": PLANNING,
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
    "role/follows": f"{ROLE} role/worker nodes content",
    "role/api": f"{ROLE} nodes content migrate backup role/reconciler role/worker",
    "remote": f"{ROLE} role/worker role/coordinator",
    "remote/hub": f"{ROLE} role/worker role/coordinator nodes bus/local bus/nats remote",
    "remote/agent": f"{ROLE} role/worker role/coordinator nodes bus/local bus/nats remote",
    "config": f"{VALUES} auth billing json net kubo cql store store/scylla bus/nats",
    "server/scylla": SERVER,
    "server": SERVER,
    "lib": SERVER,
    "cli/load": VALUES,
    "cli": SERVER,
    "cli/migrate": f"{SERVER} migrate cli",
    "cli/cmd": f"{SERVER} migrate cli cli/load cli/migrate",
    "bin": "base cli",
}
# Only the folder of an interface and its back ends see the header that back ends implement.
PRIVATE = {"store/store_ops.h": ["store"], "bus/bus_ops.h": ["bus"], "nodes/nodes_ops.h": ["nodes", "remote"]}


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


def findings(src: pathlib.Path, path: pathlib.Path) -> list[str]:
    source = path.relative_to(src)
    if folder_of(source) not in BELOW or (source.parts[0] == "bin" and source.name != "main.c"):
        return [f"{path}: no layer holds this file; see docs/architecture.md"]
    found = []
    for n, line in enumerate(path.read_text().splitlines(), 1):
        include = re.match(r'#include "([^"]+)"', line)
        if include and (why := problem(source, include[1])):
            found.append(f"{path}:{n}: {why}")
    return found


def main() -> bool:
    src = pathlib.Path(sys.argv[1]) / "src"
    files = sorted(src.rglob("*.[ch]"))
    bad = [line for path in files for line in findings(src, path)]
    print(*bad, f"{len(files)} files, {len(bad)} forbidden includes", sep="\n")
    return bool(bad) or not files


sys.exit(main())
