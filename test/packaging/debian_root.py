"""Clean Debian root directories, made by debootstrap.

Each command runs in its own mount and PID namespaces, so no mount or process outlives it.  The network is shared.

Environment: DEBIAN_MIRROR overrides the default mirror of debootstrap.
"""

import contextlib
import os
import shlex
import shutil
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

ENV = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root",
       "DEBIAN_FRONTEND": "noninteractive"}


def ccache_directory() -> str:
    """The host's cache, which is created if ccache has never run."""
    cache = subprocess.check_output(["ccache", "--get-config", "cache_dir"], text=True).strip()
    os.makedirs(cache, exist_ok=True)
    return cache


class DebianRoot:
    def __init__(self, path: Path):
        self.path = path
        self.env = ENV | {name: value for name, value in os.environ.items() if name.lower().endswith("_proxy")}
        self.user = "0:0"
        self.workdir = "/"
        self.mounts = [["-t", "proc", "proc", str(path / "proc")]]  # arguments of mount(8)

    @classmethod
    def bootstrap(cls, path: Path, suite: str) -> "DebianRoot":
        mirror = os.environ.get("DEBIAN_MIRROR", "").split()
        subprocess.run(["debootstrap", "--variant=minbase", suite, path, *mirror], check=True)
        for setting in Path("/etc/apt/apt.conf.d").iterdir():  # proxies and the like
            if "Acquire::" in setting.read_text():
                shutil.copy(setting, path / "etc/apt/apt.conf.d")
        return cls(path)

    def copy(self, path: Path) -> "DebianRoot":
        subprocess.run(["cp", "-a", self.path, path], check=True)
        return DebianRoot(path)

    def __truediv__(self, inside: str) -> Path:
        """The host's path of a file in this root."""
        return self.path / os.path.join(self.workdir, inside).lstrip("/")

    def bind(self, source: Path | str, inside: str, mode: str = "rw") -> None:
        (self / inside).mkdir(parents=True, exist_ok=True)
        self.mounts = [*self.mounts, ["-o", f"bind,{mode}", str(source), str(self / inside)]]

    def command(self, *words: str) -> list[str]:
        mounts = "".join(f"mount {shlex.join(arguments)}; " for arguments in self.mounts)
        return ["unshare", "--mount", "--pid", "--kill-child", "sh", "-ec", mounts + 'exec "$@"', "sh",
                "chroot", f"--userspec={self.user}", str(self.path),
                "setpriv", "--pdeathsig=KILL",  # a change of user cancels --kill-child
                "env", "-i", "-C", self.workdir,
                *(f"{name}={value}" for name, value in self.env.items()), *words]

    @contextlib.contextmanager
    def running(self, *words: str) -> Iterator[None]:
        """Runs a server, which must exit with 0 on SIGTERM."""
        with subprocess.Popen(self.command(*words), stdin=subprocess.DEVNULL) as unshare:
            try:
                yield
                # unshare does not forward signals.
                os.kill(int(subprocess.check_output(["pgrep", "-P", str(unshare.pid)])), signal.SIGTERM)
                if unshare.wait(120) != 0:
                    raise AssertionError(f"{words}: exit code {unshare.returncode}")
            finally:
                unshare.kill()

    def succeeds(self, script: str) -> bool:
        return subprocess.run(self.command("sh", "-ec", script), capture_output=True).returncode == 0

    def run(self, script: str) -> str:
        """Runs a shell script that must succeed, and returns its standard output."""
        print(f"{self.path.name}$ {script}", flush=True)
        done = subprocess.run(self.command("sh", "-ec", script), stdin=subprocess.DEVNULL, capture_output=True,
                              text=True)
        if done.returncode != 0:
            raise AssertionError(f"{script}: exit code {done.returncode}\n{done.stdout[-4000:]}{done.stderr[-4000:]}")
        return done.stdout

    def install(self, packages: str) -> None:
        self.run(f"apt-get update && apt-get install -y --no-install-recommends {packages}")

    def share_ccache(self) -> None:
        """Lets builds use the host's ccache, if it has one."""
        if shutil.which("ccache"):
            self.install("ccache")
            self.bind(ccache_directory(), "/ccache")
            self.env["CCACHE_DIR"] = "/ccache"

    def share_registries(self) -> None:
        """Lets pip and npm trust the certificates and use the settings that they have on the host."""
        shutil.copy(os.environ.get("SSL_CERT_FILE", "/etc/ssl/certs/ca-certificates.crt"), self / "/host-ca.pem")
        self.env |= {name: os.environ[name] for name in ("PIP_INDEX_URL", "npm_config_registry") if name in os.environ}
        self.env |= dict.fromkeys(("PIP_CERT", "NODE_EXTRA_CA_CERTS", "SSL_CERT_FILE"), "/host-ca.pem")

    def share_go(self) -> None:
        """Lets builds use the host's Go, with its modules and compiled packages."""
        go = Path(__file__).resolve().parents[2] / "tools/go"
        subprocess.run([go, "mod", "download"], check=True)
        home = self.env["HOME"]  # inside the root, where Go looks by default
        for name, inside, mode in (
            ("GOROOT", "/usr/local/go", "ro"),
            ("GOMODCACHE", f"{home}/go/pkg/mod", "ro"),
            ("GOCACHE", f"{home}/.cache/go-build", "rw"),
        ):
            self.bind(subprocess.check_output([go, "env", name], text=True).strip(), inside, mode)
