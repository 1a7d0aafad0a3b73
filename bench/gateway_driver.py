"""What the benchmarks of the gateway share."""

import os
import pathlib
import subprocess
import sys
import time

FILES, CONNECTIONS = 500, 16


def output(*args: object) -> str:
    return subprocess.run([str(arg) for arg in args], check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def seconds(port: int, paths: list[str], size: int) -> float:
    """To get them all, each of `size` bytes."""
    config = "".join(f'url = "http://127.0.0.1:{port}{path}"\noutput = /dev/null\n' for path in paths)
    command = ["curl", "-sSf", "--noproxy", "*", "--no-progress-meter", "-w", "%{size_download}\n", "-K", "-"]
    command += ["--parallel", "--parallel-immediate", "--parallel-max", str(CONNECTIONS)]
    began = time.monotonic()
    sizes = subprocess.run(command, input=config, check=True, stdout=subprocess.PIPE, text=True).stdout.split()
    if sizes != [str(size)] * len(paths):
        sys.exit("a reply had the wrong size")
    return time.monotonic() - began


def make_files(where: pathlib.Path, mib: int) -> None:
    where.mkdir()
    for i in range(FILES):
        (where / f"{i}.bin").write_bytes(os.urandom(4096))
    with open(where / "big.bin", "wb") as file:
        for _ in range(mib):
            file.write(os.urandom(1 << 20))
