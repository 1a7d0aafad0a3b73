"""What a build of Pinfold offers to programs, as a set of lines that can be compared with those of a release."""

import json
import re
import subprocess


def run(program, *args):
    env = {"HOME": "/nonexistent"}
    return subprocess.run([program, *args], env=env, capture_output=True, text=True, check=True).stdout


def fields(spec, schema, prefix, seen=()):
    """The paths of all JSON fields and enum values below a schema."""
    if "$ref" in schema:
        if schema["$ref"] not in seen:
            yield from fields(spec, resolve(spec, schema), prefix, (*seen, schema["$ref"]))
        return
    for value in schema.get("enum", []):
        yield f"{prefix}={value}"
    for name, child in schema.get("properties", {}).items():
        yield f"{prefix}.{name}"
        yield from fields(spec, child, f"{prefix}.{name}", seen)
    for child in [*schema.get("allOf", []), *schema.get("oneOf", []), *schema.get("anyOf", [])]:
        yield from fields(spec, child, prefix, seen)
    if "items" in schema:
        yield from fields(spec, schema["items"], f"{prefix}[]", seen)


def resolve(spec, node):
    if "$ref" not in node:
        return node
    target = spec
    for part in node["$ref"].split("/")[1:]:
        target = target[part]
    return target


def body_fields(spec, body, prefix):
    for media in resolve(spec, body).get("content", {}).values():
        for key in ("schema", "x-itemSchema"):
            yield from fields(spec, media.get(key, {}), prefix)


def routes(spec):
    for path, item in spec["paths"].items():
        for method in item.keys() & {"get", "post", "put", "patch", "delete"}:
            route, operation = f"{method.upper()} {path}", item[method]
            yield f"route {route}"
            for parameter in [*item.get("parameters", []), *operation.get("parameters", [])]:
                yield f"parameter {route} {resolve(spec, parameter)['name']}"
            yield from body_fields(spec, operation.get("requestBody", {}), f"field {route} request")
            for status, response in operation["responses"].items():
                errors = not status.startswith("2")
                yield from body_fields(spec, response, "field error" if errors else f"field {route} {status}")


def commands(program):
    """Read from the fish completions, which list every flag of every command."""
    for line in run(program, "completion", "fish").splitlines():
        words = re.findall(r"(?<!not )__fish_seen_subcommand_from ([\w-]+)", line)
        if flag := re.search(r" -l ([\w-]+)", line):
            yield f"flag {' '.join(words)} --{flag[1]}"
        elif name := re.search(r" -a '([\w-]+)'", line):
            yield f"command {' '.join([*words, name[1]])}"


def metrics(program):
    """The label names are one line, because a released metric must not gain a label either."""
    for name, kind, labels in re.findall(r"^\| `(\w+)` \| (\w+) \|(.*?)\|", run(program, "doc", "metrics"), re.M):
        yield f"metric {name} {kind} {{{','.join(re.findall(r'`([a-z_]+)`', labels))}}}"


def without_comments(path):
    return re.sub(r'("[^"\n]*")|/\*.*?\*/|//[^\n]*', lambda found: found[1] or "", path.read_text(), flags=re.S)


def one_line(code):
    return " ".join(code.split())


def declarations(header):
    """The functions, types, macros and enum values of a C header."""
    text = without_comments(header)
    code = re.sub(r"^#.*?$", "", text, flags=re.M)
    found = re.findall(rf"^[a-z][\w *]+\b{header.stem}_\w+\([^;{{]*;", code, re.M)
    found += [f"#define {name}" for name in re.findall(r"^#define (\w+)", text, re.M)]
    for name, body in re.findall(r"^enum (\w+) \{(.*?)\}", code, re.S | re.M):
        for n, item in enumerate(body.strip().rstrip(",").split(",")):
            found.append(f"enum {name} {item} at {n}")
    for name, body in re.findall(r"^struct (\w+) \{(.*?)^\}", code, re.S | re.M):
        found += [f"struct {name} {member}" for member in body.split(";")[:-1]]
    return [f"{header.name} {one_line(line)}" for line in found]


def protobuf(path):
    """RPCs, and the types and numbers of fields and enum values."""
    text = without_comments(path)
    scope = [re.search(r"^package ([\w.]+);", text, re.M)[1]]
    for statement, end in re.findall(r"([^{};]*)([{};])", text):
        if end == "{":
            scope.append(statement.split()[1])
        elif end == "}":
            scope.pop()
        elif len(scope) > 1:
            yield f"proto {'.'.join(scope)} {one_line(statement)}"


def go_api(path):
    """The exported names of a file in gofmt's layout, with the signatures of functions and the types of fields."""
    text = without_comments(path)
    found = [
        f"func {receiver}{'.' if receiver else ''}{signature}"
        for receiver, signature in re.findall(r"^func (?:\(\w+ (\*?[A-Z]\w*)\) )?([A-Z].*?) \{(?: .*)?$", text, re.M)
    ]
    found += re.findall(r"^(?:const|var) [A-Z]\w*|^type [A-Z]\w* [\w.]+", text, re.M)
    for kind, group in re.findall(r"^(const|var) \((.*?)^\)", text, re.S | re.M):
        found += [f"{kind} {name}" for name in re.findall(r"^\t([A-Z]\w*)", group, re.M)]
    for name, body in re.findall(r"^type ([A-Z]\w*) struct ?\{(.*?)\}$", text, re.S | re.M):
        found += [f"field {name} {field}" for field in re.findall(r"^\s*((?:\*?\w+\.|\*)?[A-Z].*)", body, re.M)]
    return [f"go {path.parent.name} {one_line(line)}" for line in found]


def ipfs_cluster_routes(root):
    """This API has no OpenAPI file, so its routes are read from their table."""
    for path in root.glob("src/role/api/**/*.c"):
        if re.search(r"\bic_routes =", text := path.read_text()):
            for method, route in re.findall(r'METHOD_(\w+),\s*"([^"]+)"', text):
                yield f"ipfs-cluster route {method} {route}"


def sources(root):
    """The part of the surface that is read from a checkout."""
    yield from declarations(root / "src/lib/pinfold.h")
    for path in root.glob("proto/**/*.proto"):
        if path.name != "cluster.proto":  # only Pinfold's own processes speak it
            yield from protobuf(path)
    for path in root.glob("proto/bus/*.json"):
        schema = json.loads(path.read_text())
        yield from fields(schema, schema, f"bus {path.stem}")
    for path in root.glob("go/**/*.go"):
        if not path.name.endswith("_test.go") and "cmd" not in path.relative_to(root).parts:
            yield from go_api(path)
    yield from ipfs_cluster_routes(root)


def surface(program, spec, root):
    """`spec` is the OpenAPI file that `program` serves, and `root` is the checkout that it was built from."""
    options = re.findall(r'^{"option":"([^"]+)"', run(program, "config", "show", "--json"), re.M)
    return {*routes(spec), *commands(program), *metrics(program), *sources(root),
            *(f"option {name}" for name in options)}


def documented(lines, root):
    """Leaves out the flags that the manual of that checkout does not show."""
    pages = [page for page in root.glob("docs/**/*.md") if "development" not in page.relative_to(root).parts]
    manual = "".join(page.read_text() for page in (root / "README.md", *pages, *root.glob("man/*.1")))
    flags = set(re.findall(r"--[\w-]+", manual.replace("\\-", "-")))
    return {line for line in lines if not line.startswith("flag ") or line.split()[-1] in flags}
