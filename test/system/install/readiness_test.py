"""The command of each systemd unit reports readiness when it can work, and reports its shutdown."""

import socket
import subprocess

import servers
from servers import PROGRAM, ask, end_process, free_port, until


class Readiness(servers.Story):
    def start(self, name, *flags):
        """Returns the process and the socket on which it notifies."""
        path = self.dir / f"{name}.socket"
        manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        manager.bind(str(path))
        manager.settimeout(servers.PATIENCE)
        env = servers.Pinfold(self.dir).env(key=False, PINFOLD_SERVER=None, NOTIFY_SOCKET=str(path))
        with open(self.dir / f"{name}.log", "wb") as log:
            process = subprocess.Popen([PROGRAM, name, "--data", self.dir / name, *flags], env=env, stderr=log)
        self.addCleanup(end_process, process)
        return process, manager

    def check_stop(self, process, manager):
        self.assertEqual(end_process(process), 0)
        self.assertEqual(manager.recv(100), b"STOPPING=1")

    def test_up(self):
        port = free_port()
        process, manager = self.start("up", "--listen", f"127.0.0.1:{port}", "--kubo", self.fake().url)
        self.assertEqual(manager.recv(100), b"READY=1")
        self.assertEqual(ask(port, "GET", "/readyz").status, 200)
        self.assertTrue((self.dir / "up/server.json").read_text())
        self.check_stop(process, manager)

    def test_every_port_is_open_once_readyz_succeeds(self):
        ports = {name: free_port() for name in ("gateway_listen", "ipfs_cluster_proxy_listen", "ipfs_cluster_listen")}
        server = servers.Pinfold(self.dir, **{name: f"127.0.0.1:{port}" for name, port in ports.items()})
        for _ in range(10):
            server.start(wait=False)
            until(server.is_ready, "it is ready", every=0)
            for port in ports.values():
                socket.create_connection(("127.0.0.1", port)).close()
            server.stop()

    def test_content_is_served_once_readyz_succeeds(self):
        kubo = self.fake()
        server = servers.Pinfold(self.dir / "content", [kubo.url]).start()
        pin = server.pin("bafkqabdunbuxg")  # it contains its content
        until(lambda: server.status(pin) == "pinned", "it is pinned")
        server.stop()
        kubo.fault("slow", on="id", ms=300)
        self.assertEqual(server.start().ask("GET", f"/v1/pins/{pin}/content").body, b"this")
        server.stop()

    def test_a_node_that_hangs_does_not_prevent_the_start(self):
        kubo = self.fake()
        kubo.fault("slow", on="id", ms=3_600_000)
        server = servers.Pinfold(self.dir / "hanging", [kubo.url], worker_heartbeat_timeout="10m").start()
        self.assertEqual([peer for peer in server.peers() if peer["up"]], [])
        server.stop()

    def test_processes_on_a_cluster_store(self):
        scylla = servers.FakeScylla("--nodes", 1)
        self.addCleanup(scylla.stop)
        store = ["--store", "scylla", "--scylla-hosts", "127.0.0.1", "--scylla-port", str(scylla.port)]
        for name in ("cluster", "auth", "billing"):
            with self.subTest(name):
                port = free_port()
                process, manager = self.start(name, "--listen", f"127.0.0.1:{port}", *store)
                self.assertEqual(manager.recv(100), b"READY=1")
                if name != "billing":  # it has no listener
                    socket.create_connection(("127.0.0.1", port)).close()
                self.check_stop(process, manager)

    def test_a_worker_is_ready_only_after_a_server_has_answered(self):
        server = servers.Pinfold(self.dir, worker_embedded="false").start()
        (self.dir / "worker.key").write_text(server.owner_key("ops", "worker"))
        server.stop()
        process, manager = self.start(
            "worker", "--server", server.url, "--key-file", self.dir / "worker.key", "--kubo", self.fake().url)
        until(lambda: "waiting for a server" in (self.dir / "worker.log").read_text(), "the worker waits")
        manager.setblocking(False)
        self.assertRaises(BlockingIOError, manager.recv, 100)
        manager.settimeout(servers.PATIENCE)
        self.addCleanup(server.start().stop)
        self.assertEqual(manager.recv(100), b"READY=1")
        self.check_stop(process, manager)


if __name__ == "__main__":
    servers.main()
