#!/usr/bin/env python3
"""embed_assets.py OUT FILE... -- writes the files as the table of src/role/api/console/assets.h."""
import hashlib
import pathlib
import sys

TYPES = {".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}

arrays, rows = [], []
for n, path in enumerate(map(pathlib.Path, sys.argv[2:])):
    data = path.read_bytes()
    lines = ",\n".join(",".join(map(str, data[i:i + 24])) for i in range(0, len(data), 24))
    arrays.append(f"static const unsigned char file{n}[] = {{\n{lines}\n}};")
    etag = hashlib.sha256(data).hexdigest()[:20]
    rows.append(f'{{ "{path.name}", "{TYPES[path.suffix]}; charset=utf-8", "\\"{etag}\\"", file{n}, {len(data)} }},')
pathlib.Path(sys.argv[1]).write_text("\n".join([
    '#include "role/api/console/assets.h"', *arrays, "const struct console_asset console_assets[] = {", *rows, "};",
    f"const size_t console_assets_len = {len(rows)};\n"]))
