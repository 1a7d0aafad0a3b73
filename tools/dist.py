#!/usr/bin/env python3
"""Packs the two programs and every library that they load, except glibc, into a tarball in build-dist/.

The libraries stay shared objects, because the licences of several require that users can replace them.
They must come from Debian packages, whose copyright files and source versions go into the tarball.
"""

import json
import platform
import re
import shutil
import subprocess
import sys
from pathlib import Path

from go_notices import write_go_notices
from manual import ROOT, copy_manual

PROGRAM = ROOT / "build/pinfold"
PEER = ROOT / "build/ipfs-cluster-scylla"
LIBRARY = ROOT / "build/src/lib/libpinfold.so.0"
OUT = ROOT / "build-dist"
GLIBC_PROMISED = (2, 36)
# The two headers hold BSD-licensed implementations of trees and lists.
COMPILED_IN = [Path("/usr/share/javascript/chart.js/chart.min.js"), Path("/usr/share/llhttp/llhttp.c"),
               Path("/usr/share/javascript/qrcode-generator/qrcode.js"),
               Path("/usr/include/bsd/sys/tree.h"), Path(f"/usr/include/{platform.machine()}-linux-gnu/sys/queue.h")]
COMPLETIONS = {"bash": "bash-completion/completions/pinfold", "zsh": "zsh/site-functions/_pinfold",
               "fish": "fish/vendor_completions.d/pinfold.fish"}
NOTICE = """This distribution contains the following third-party software, unmodified, from the Debian packages
named below. Each PACKAGE.copyright has its notices and licence terms. A licence that it refers to as
/usr/share/common-licenses/NAME is in common-licenses/NAME here.

The source of each is the listed source package of Debian, which `apt-get source NAME=VERSION` or
Debian's snapshot archive provides. You may replace any library in lib/ with a compatible one.

"""


def output(*command: str | Path) -> str:
    return subprocess.check_output(command, text=True)


def package_of(path: Path) -> str:
    real = path.resolve()
    for name in (real, Path("/", *real.parts[2:])):  # dpkg may know /usr/lib/x as /lib/x
        found = subprocess.run(["dpkg-query", "-S", name], capture_output=True, text=True)
        if found.returncode == 0:
            return found.stdout.splitlines()[-1].split(": ")[0]
    sys.exit(f"dist: {path} belongs to no package, so its licence is unknown")


def libraries() -> dict[Path, str]:
    """The path and package of each library to bundle."""
    paths = set(re.findall(r"=> (/\S+)", output("ldd", PROGRAM, LIBRARY)))
    loaded = {Path(path): package_of(Path(path)) for path in paths}
    return {path: package for path, package in loaded.items() if package.split(":")[0] != "libc6"}


def copy(source: Path, target: Path) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    if source.is_dir():
        shutil.copytree(source, target, ignore=shutil.ignore_patterns("*.py", "__pycache__"))
    else:
        shutil.copyfile(source, target)


def add_binary(source: Path, target: Path) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    subprocess.run(["strip", "--strip-debug", "-o", target, source], check=True)
    # Unlike RUNPATH, RPATH also applies to the libraries of libraries.
    subprocess.run(["patchelf", "--force-rpath", "--set-rpath", "$ORIGIN/../lib", target], check=True)


def add_peer(tree: Path) -> None:
    """`make go` has stripped the peer, and made it look for libpinfold in ../lib."""
    shutil.copy(PEER, tree / "bin")
    add_binary(LIBRARY, tree / "lib" / LIBRARY.name)
    for unit in (ROOT / "deploy/ipfs-cluster-scylla").glob("*.service"):
        copy(unit, tree / "share/pinfold/systemd" / unit.name)
    write_go_notices(tree / "licenses/NOTICE.ipfs-cluster-scylla")


def add_shared_files(share: Path) -> None:
    copy(ROOT / "man/pinfold.1", share / "man/man1/pinfold.1")
    for shell, name in COMPLETIONS.items():
        (share / name).parent.mkdir(parents=True)
        (share / name).write_text(output(PROGRAM, "completion", shell))
    copy(ROOT / "proto/pinfold", share / "pinfold/proto/pinfold")
    for name in ("grafana", "prometheus", "systemd"):
        copy(ROOT / "deploy" / name, share / "pinfold" / name)
    copy_manual(share / "doc/pinfold")
    copy(ROOT / "deploy/examples", share / "doc/pinfold/examples")
    for name in ("caddy", "haproxy", "keycloak", "nginx", "opa"):
        copy(ROOT / "deploy" / name, share / "doc/pinfold/examples" / name)


def add_compose(tree: Path) -> None:
    """The image has the run-time settings of the one that the source builds."""
    source = (ROOT / "Containerfile").read_text()
    settings = source[source.index("\nUSER ") + 1:]
    (tree / "Containerfile").write_text((ROOT / "tools/dist.Containerfile").read_text() + settings)
    (tree / ".dockerignore").write_text("deploy\nbin/ipfs-cluster-scylla\n")  # deploy/ has settings and backups
    for name in ("compose.yaml", "kubo-init.sh"):
        copy(ROOT / "deploy/compose" / name, tree / "deploy/compose" / name)


def add_notices(directory: Path, packages: dict[Path, str]) -> None:
    copy(Path("/usr/share/common-licenses"), directory / "common-licenses")
    lines = []
    for path, package in sorted(packages.items(), key=lambda item: item[0].name):
        name = package.split(":")[0]
        copy(Path("/usr/share/doc", name, "copyright"), directory / f"{name}.copyright")
        source = output("dpkg-query", "-W", "-f", "${source:Package}=${source:Version}", package)
        lines.append(f"{path.name:30} {name:22} {source}\n")
    (directory / "NOTICE").write_text(NOTICE + f"{'file':30} {'package':22} source\n" + "".join(lines))


def glibc_needed(files: list[Path]) -> tuple[int, int]:
    versions = re.findall(r"\bGLIBC_(\d+)\.(\d+)", output("objdump", "-p", *files))
    return max((int(major), int(minor)) for major, minor in versions)


def main() -> None:
    if not shutil.which("dpkg-query"):
        sys.exit("dist: the tarball must be built on Debian")
    version = json.loads(output(PROGRAM, "version", "--json"))["version"]
    tree, bundled = OUT / f"pinfold-{version}", libraries()
    shutil.rmtree(OUT, ignore_errors=True)
    add_binary(PROGRAM, tree / "bin/pinfold")
    for path in bundled:
        copy(path, tree / "lib" / path.name)
    add_shared_files(tree / "share")
    copy(ROOT / "tools/dist-readme.txt", tree / "README")
    copy(ROOT / "CHANGELOG.md", tree / "CHANGELOG.md")
    add_peer(tree)
    add_compose(tree)
    add_notices(tree / "licenses", bundled | {path: package_of(path) for path in COMPILED_IN if path.exists()})
    tarball = OUT / f"{tree.name}-linux-{platform.machine()}.tar.gz"
    subprocess.run(["tar", "-czf", tarball, "--sort=name", "--owner=0", "--group=0", "--numeric-owner",
                    "--mode=go=rX", "-C", OUT, tree.name], check=True)
    shutil.rmtree(tree)
    needed = glibc_needed([PROGRAM, PEER, LIBRARY, *bundled])
    if needed > GLIBC_PROMISED:
        print("dist: this tarball needs glibc {}.{}; build it on Debian 12 for older systems".format(*needed),
              file=sys.stderr)
    print(tarball.relative_to(ROOT))


if __name__ == "__main__":
    main()
