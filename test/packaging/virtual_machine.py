"""Boots a root directory with its own kernel and systemd in QEMU, under software emulation."""

import contextlib
import shutil
import subprocess
from pathlib import Path

from debian_root import DebianRoot

SILENCE_S = 900


def await_poweroff(qemu: subprocess.Popen[bytes], console: Path) -> None:
    """Fails if the guest hangs.  Its total time says nothing, because it depends on the other tests' load."""
    written = -1
    while (size := console.stat().st_size) > written:
        written = size
        with contextlib.suppress(subprocess.TimeoutExpired):
            if code := qemu.wait(SILENCE_S):
                raise AssertionError(f"QEMU exited with {code}")
            return
    raise AssertionError(f"the guest printed nothing for {SILENCE_S} s: {console.read_text(errors='replace')[-5000:]}")


def run(root: DebianRoot, script: Path, variables: dict[str, object], size: str = "2G", isolated: bool = False) -> str:
    """Runs the script as a service, powers off, and returns the console's output.

    The host is 10.0.2.2, unless the guest is `isolated`.
    """
    root.install("linux-image-cloud-amd64 systemd-sysv udev iproute2 socat")
    shutil.copy(script, root / "/script")
    disk = root.path.with_suffix(".ext4")
    subprocess.run(["mkfs.ext4", "-q", "-d", root.path, disk, size], check=True)
    [kernel], [initrd] = root.path.glob("boot/vmlinuz-*"), root.path.glob("boot/initrd.img-*")
    options = ["root=/dev/vda rw console=ttyS0 quiet panic=-1 net.ifnames=0 systemd.default_timeout_start_sec=900",
               "systemd.run=/script systemd.run_success_action=poweroff systemd.run_failure_action=poweroff",
               *(f"systemd.setenv={name}={value}" for name, value in variables.items())]
    console = root.path.with_suffix(".console")
    console.touch()
    qemu = subprocess.Popen(
        ["qemu-system-x86_64", "-machine", "q35,accel=tcg", "-m", "2G", "-display", "none", "-no-reboot",
         "-serial", f"file:{console}", "-kernel", kernel, "-initrd", initrd, "-append", " ".join(options),
         "-drive", f"file={disk},format=raw,if=virtio,cache=unsafe",
         "-nic", "none" if isolated else "user,model=virtio-net-pci"],
        stdin=subprocess.DEVNULL)
    try:
        await_poweroff(qemu, console)
    finally:
        qemu.kill()
        qemu.wait()
    return console.read_text(errors="replace")
