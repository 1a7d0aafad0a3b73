"""Two real Kubo nodes with host names restart at each other's addresses, as pods do (rule R23).

The server gets an /etc/hosts of its own, which needs root.

usage: node_names_test.py Embedded|Remote
"""

import json
import os

import servers
from distributed import Worker
from servers import free_port, until
from tenants import FORM, form

ADDRESSES = ("127.0.0.2", "127.0.0.3")


class Embedded(servers.Story):
    remote = False
    options = {"peer_suspect_after": "5m", "peer_down_after": "10m"}
    worker_options = {"worker_heartbeat": "5s", "worker_compare": "1h"}

    def place(self, addresses):
        for node in self.nodes:
            node.kill()
        self.hosts.write_text("".join(f"{ip} kubo-{n}.test\n" for n, ip in enumerate(addresses)))
        for node, ip in zip(self.nodes, addresses, strict=True):
            api = [f"/ip4/127.0.0.1/tcp/{node.port}", f"/unix{node.tool.dir}/node{node.n}/rpc"]
            node.configure("Addresses.API", [*api, f"/ip4/{ip}/tcp/{self.api_port}"])
            node.configure("Addresses.Gateway", f"/ip4/{ip}/tcp/{self.gateway_port}")
            node.boot()

    def start_with_hosts(self, process):
        script = 'mount --bind "$0" /etc/hosts && exec "$@"'
        process.command = ["unshare", "--mount", "sh", "-c", script, str(self.hosts), *process.command]
        self.addCleanup(process.start().stop)

    def serve(self):
        config, self.gateway = self.dir / "nodes.json", free_port()
        names = [f"http://kubo-{n}.test" for n in range(2)]
        nodes = [{"url": f"{name}:{self.api_port}", "gateway_url": f"{name}:{self.gateway_port}"} for name in names]
        config.write_text(json.dumps({"kubo": nodes}))
        worker_options = self.worker_options | {"config": str(config)}
        options = self.options | {"gateway_listen": f"127.0.0.1:{self.gateway}"}
        if self.remote:
            self.p = servers.Pinfold(self.dir, worker_embedded="false", **options).start()
            self.addCleanup(self.p.stop)
            key = self.p.owner_key("ops", "worker")
            self.start_with_hosts(Worker(self.dir / "worker", [self.p.url], key, [], **worker_options))
        else:
            self.p = servers.Pinfold(self.dir, **options, **worker_options)
            self.start_with_hosts(self.p)
        self.p.await_nodes(2)

    def upload(self, node):
        """Its pin and its bytes, or None if it is refused."""
        data = os.urandom(100)
        self.p.cli("node", "set", node.id, "--zone", f"z{node.n}")
        reply = self.p.ask("POST", "/v1/add", raw=form(data), headers=FORM, replicas=1, zone=f"z{node.n}")
        if reply.status == 503:
            return None
        self.assertEqual(reply.status // 100, 2, reply.body)
        pin = self.p.ask("GET", f"/v1/pins/{reply.json['id']}").json
        holders = [holder.id for holder in self.nodes if holder.pinned(pin["cid"]) is not None]
        self.assertEqual(holders, [copy["peer"] for copy in pin["copies"]], "the record names the node that has it")
        return pin, data

    def is_served(self, pin, data):
        replies = [
            self.p.ask("GET", f"/v1/pins/{pin['id']}/content"),
            servers.ask(self.gateway, "GET", f"/ipfs/{pin['cid']}"),
        ]
        self.assertLessEqual({reply.status for reply in replies}, {200, 502, 503}, [reply.body for reply in replies])
        return all(reply.body == data for reply in replies)

    def test_every_connection_follows_its_node(self):
        kubos = servers.Kubos(self.dir, 2)
        self.addCleanup(kubos.stop)
        self.nodes, self.hosts = kubos.nodes, self.dir / "hosts"
        self.api_port, self.gateway_port = free_port(), free_port()
        self.place(ADDRESSES)
        self.serve()
        files = [until(lambda node=node: self.upload(node), "it takes an upload") for node in self.nodes]
        until(lambda: all(self.is_served(*file) for file in files), "both files are served", 40)
        urls = {peer["id"]: peer["url"] for peer in self.p.peers()}

        self.place(ADDRESSES[::-1])
        until(lambda: [self.is_served(*file) for file in files] == [True, True], "both files are served again", 40)
        for node in self.nodes * 2:
            file = until(lambda node=node: self.upload(node), "it takes an upload")
            self.assertIsNotNone(node.pinned(file[0]["cid"]))
            self.assertTrue(self.is_served(*file))
        self.assertEqual({peer["id"]: peer["url"] for peer in self.p.peers()}, urls)
        self.assertNotIn("dial to self", self.p.cli("node", "check", code=None).stdout)


class Remote(Embedded):
    remote = True


if __name__ == "__main__":
    servers.main()
