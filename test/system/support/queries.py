"""Short forms of the reads that many tests make."""

import json


def get(p, pin):
    return p.ask("GET", f"/v1/pins/{pin}").json


def rows(p, *command):
    return [json.loads(line) for line in p.cli(*command, "--json").stdout.splitlines()]
