"""A simulated clock for whole processes, through the preloaded test/lib/sim_clock.c.

Time passes only while every thread of the watched processes, and every background thread of the test, is
blocked.  So work takes no time, however loaded the machine is, and a wait costs only the work of its timers.
"""

import contextlib
import ctypes
import mmap
import os
import pathlib
import struct
import threading
import time
from collections.abc import Callable, Iterator
from typing import TypeVar

import servers

LIBRARY = str(pathlib.Path(servers.PROGRAM).parent / "test/lib/libsim_clock.so")
SHARED_TIME = struct.Struct("qqI")  # struct shared_time
START_NS = 1000 * 10**9  # of the monotonic clock
T = TypeVar("T")


def cpu_clock(task: int, *, of_thread: bool) -> int:
    """The id that clock_getcpuclockid(3) or pthread_getcpuclockid(3) returns."""
    return ~task << 3 | (6 if of_thread else 2)


def is_blocked(thread: str) -> bool:
    """`thread` is its directory in /proc.  One that has ended counts as blocked."""
    try:
        with open(f"{thread}/stat", "rb", buffering=0) as stat:
            return stat.read(64).rpartition(b")")[2].split()[0] in b"SZ"
    except (FileNotFoundError, ProcessLookupError):
        return True


class SimClock:
    """A process that starts with `env` runs on this clock.  It must also be watched."""

    def __init__(self, directory: pathlib.Path, start_s: int | None = None) -> None:
        """The wall clock begins at `start_s`, or else at the real time."""
        wall_ns = time.time_ns() if start_s is None else start_s * 10**9
        directory.mkdir(parents=True, exist_ok=True)
        path = directory / "clock"
        path.write_bytes(SHARED_TIME.pack(START_NS, wall_ns - START_NS, 0))
        with path.open("r+b") as file:
            self.shared = mmap.mmap(file.fileno(), 0)
        self.library = ctypes.CDLL(LIBRARY)
        self.pids: list[int] = []
        self.stepped_ms = 0  # the sum of all steps
        self.stepped = threading.Condition()
        self.env = {"LD_PRELOAD": LIBRARY, "SIM_CLOCK_FILE": str(path), "ASAN_OPTIONS": "verify_asan_link_order=0"}

    def watch(self, *pids: int) -> None:
        """No time passes while these processes work, whichever clock they use."""
        self.pids = list({*self.pids, *pids})

    def start(self, server: servers.Pinfold) -> servers.Pinfold:
        """Starts a server on this clock, and lets time pass until it is ready."""
        server.up_env = server.env(key=False, **self.env)
        self.watch(server.start(wait=False).process.pid)
        self.until(lambda: server.is_ready() or server.process.poll() is not None, "the server is ready")
        server.wait_ready()
        return server

    def stop(self, server: servers.Pinfold) -> None:
        with self.running():
            server.stop()

    def time(self) -> float:
        return float(sum(SHARED_TIME.unpack_from(self.shared)[:2])) / 1e9

    def check_idle(self) -> bool:
        """If a thread is busy, waits until it blocks and returns False."""
        pids = [pid for pid in self.pids if os.path.exists(f"/proc/{pid}")]
        own = {int(tid) for tid in os.listdir("/proc/self/task")} - {os.getpid(), threading.get_native_id()}
        clocks = [cpu_clock(pid, of_thread=False) for pid in pids] + [cpu_clock(tid, of_thread=True) for tid in own]
        before = list(map(time.clock_gettime_ns, clocks))
        threads = [entry.path for pid in pids for entry in os.scandir(f"/proc/{pid}/task")]
        for thread in threads + [f"/proc/self/task/{tid}" for tid in own]:
            if not is_blocked(thread):
                for pause_ms in range(1, 20):
                    time.sleep(pause_ms / 1000)
                    if is_blocked(thread):
                        break
                return False
        # A thread may have woken one that the scan had passed, but it has then used CPU time.
        return list(map(time.clock_gettime_ns, clocks)) == before

    def settle(self) -> None:
        """Waits until the processes have done all that they can do at this time."""
        give_up = time.monotonic() + servers.PATIENCE
        while time.monotonic() < give_up:
            with contextlib.suppress(OSError):  # a process or a thread has ended
                if self.check_idle():
                    return
            time.sleep(0.002)
        raise AssertionError("the processes do not become idle")

    def sleep(self, seconds: float, step: float = 1) -> None:
        """Timers that are due within one step fire together, and once."""
        shared, ms = ctypes.c_char.from_buffer(self.shared), round(step * 1000)
        self.settle()
        for _ in range(round(seconds / step)):
            self.stepped_ms += ms
            self.library.sim_clock_advance(ctypes.byref(shared), ctypes.c_int64(ms * 10**6))
            with self.stepped:
                self.stepped.notify_all()
            self.settle()

    def wait(self, seconds: float) -> None:
        """Blocks a background thread until another one has advanced the time by that much."""
        due = self.time() + seconds
        with self.stepped:
            self.stepped.wait_for(lambda: self.time() >= due)

    def step(self, seconds: float) -> None:
        self.sleep(seconds, seconds)

    def jump(self, seconds: int) -> None:
        """Sets the wall clock only."""
        ahead_ns = SHARED_TIME.unpack_from(self.shared)[1]
        struct.pack_into("q", self.shared, struct.calcsize("q"), ahead_ns + seconds * 10**9)

    def until(self, condition: Callable[[], T], what: str, step: float = 0.1, paced: bool = False) -> T:
        """As servers.until(), with its patience in simulated seconds.  `paced`: never faster than real time."""
        servers.say(f"advancing the clock until {what}")
        give_up = self.time() + servers.PATIENCE
        self.settle()
        while not (value := condition()):
            if self.time() > give_up:
                raise AssertionError(f"waited in vain until {what}")
            if paced:
                time.sleep(step)
            self.step(step)
        return value

    @contextlib.contextmanager
    def running(self, step: float = 0.1) -> Iterator[None]:
        """Time passes in the background, never faster than real time.  For a call that waits for a timer."""
        done = threading.Event()

        def run() -> None:
            while not done.wait(step):
                self.step(step)

        thread = threading.Thread(target=run, daemon=True)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()
