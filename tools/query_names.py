#!/usr/bin/env python3
"""query_names.py OPENAPI OUT -- writes the table of role/api/query_names.h from openapi.json."""

import json
import pathlib
import sys
from collections.abc import Iterator
from typing import Any


def query_names(spec: dict[str, Any], parameters: list[dict[str, Any]]) -> Iterator[str]:
    for parameter in parameters:
        reference = parameter.get("$ref")
        described = spec["components"]["parameters"][reference.rpartition("/")[2]] if reference else parameter
        if described["in"] == "query":
            yield described["name"]


def rows(spec: dict[str, Any]) -> Iterator[str]:
    """A row for each operation on /v1 that needs a credential."""
    for path, item in spec["paths"].items():
        for method, operation in item.items():
            if method == "parameters" or not path.startswith("/v1/") or operation.get("security") == []:
                continue
            names = list(query_names(spec, operation.get("parameters", []) + item.get("parameters", [])))
            array = f"(const char *const[]){{ {', '.join(map(json.dumps, names))} }}" if names else "NULL"
            yield f"\t{{ METHOD_{method.upper()}, {json.dumps(path)}, {array}, {len(names)} }},\n"


def main() -> None:
    source, out = map(pathlib.Path, sys.argv[1:3])
    table = "".join(rows(json.loads(source.read_text(encoding="utf-8"))))
    out.write_text(
        '#include "role/api/query_names.h"\n\n'
        f"const struct query_names query_names_table[] = {{\n{table}\t{{ .pattern = NULL }},\n}};\n"
    )


if __name__ == "__main__":
    main()
