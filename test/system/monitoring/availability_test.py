"""Only failures of Pinfold, its database or its nodes count against the availability objectives."""

import json
import re
import subprocess

import servers
from servers import FakeScylla, Kubos, Pinfold, Story, cid_of, free_port, main, until

FORM = {"Content-Type": "multipart/form-data; boundary=b"}
FILE = b'--b\r\nContent-Disposition: form-data; name="file"; filename="a"\r\n\r\ntext\r\n--b--\r\n'


def failures(p):
    """(of the API, of the gateway)"""
    text = p.ask("GET", "/metrics").body.decode()
    return tuple(int(n) for n in re.findall(r"^availability_failures_total{.*} (\d+)$", text, re.M))


class Availability(Story):
    def serve(self, *urls, **options):
        self.gateway = free_port()
        options |= {
            "gateway_listen": f"127.0.0.1:{self.gateway}",
            "gateway_domain": "localhost",
            "gateway_cache": "0",
            "peer_grace": "1h",
        }
        p = Pinfold(self.dir / self._testMethodName, urls, **options).start()
        self.addCleanup(p.kill)
        return p

    def visit(self, cid):
        return servers.ask(self.gateway, "GET", f"/ipfs/{cid}").status

    def test_a_dead_node_counts_and_what_a_tenant_provokes_does_not(self):
        (kubo,) = Kubos(self.dir, 1, gateways=True).nodes
        p = self.serve(kubo.url)
        site = self.dir / "site"
        site.mkdir()
        (site / "_redirects").write_text("this is no rule at all\n")
        content = kubo.put_block(b"content")
        root = kubo.ipfs("add", "-rQ", "--cid-version=1", str(site)).strip()
        pins = [p.pin(cid) for cid in (content, root)]
        until(lambda: {p.status(pin) for pin in pins} == {"pinned"}, "they are pinned")

        self.assertEqual(p.ask("POST", "/v1/add", raw=FILE, headers=FORM, zone="nowhere").status, 503)
        visit = servers.ask(self.gateway, "GET", "/missing", headers={"Host": f"{root}.ipfs.localhost"})
        self.assertEqual((visit.status, self.visit(content)), (500, 200))
        self.assertEqual(failures(p), (0, 0))

        kubo.kill()
        self.assertEqual(p.ask("GET", f"/v1/pins/{pins[0]}/content").status, 503)
        self.assertEqual(self.visit(content), 502)
        self.assertEqual(failures(p), (1, 1))
        until(lambda: not p.peers()[0]["up"], "the node is down")
        self.assertEqual(p.ask("POST", "/v1/add", raw=FILE, headers=FORM).status, 503)
        self.assertEqual(failures(p), (2, 1))

    def test_content_and_options_that_kubo_cannot_read_do_not_count(self):
        def put(data, *links):
            node = {"Data": {"/": {"bytes": data}}, "Links": [{"Name": "a", "Hash": {"/": cid}} for cid in links]}
            (path := self.dir / "node.json").write_text(json.dumps(node))
            return kubo.ipfs("dag", "put", "--store-codec", "dag-pb", str(path)).strip()

        def proxy(command, **more):
            headers = {"Authorization": f"Bearer {p.key}"} | FORM
            return servers.ask(port, "POST", f"/api/v0/{command}", more.get("body"), headers).status

        (kubo,), port = Kubos(self.dir / "unreadable", 1).nodes, free_port()
        p = self.serve(kubo.url, ipfs_cluster_proxy_listen=f"127.0.0.1:{port}")
        (self.dir / "empty").touch()
        empty = kubo.ipfs("add", "-Q", "--cid-version=1", str(self.dir / "empty")).strip()
        directory = put("CAE", put("anVuaw"))  # its entry is not UnixFS
        pins = [p.pin(cid) for cid in (directory, empty)]
        until(lambda: {p.status(pin) for pin in pins} == {"pinned"}, "they are pinned")
        self.assertEqual([entry["type"] for entry in p.ask("GET", f"/v1/pins/{pins[0]}/entries").lines], ["block"])
        self.assertEqual(p.ask("POST", "/v1/add", raw=FILE, headers=FORM, chunker="is closed").status, 400)
        for command in f"dag/stat?arg={empty}", f"ls?arg={directory}":
            self.assertNotEqual(proxy(command), 503)
        proxy("add?chunker=is%20closed", body=FILE)
        self.assertEqual(failures(p), (0, 0))

    def test_a_failing_database_counts(self):
        scylla = FakeScylla("--nodes", 1, "--replicas", 1)
        self.addCleanup(scylla.stop)
        p = self.serve(store="scylla", scylla_hosts=f"127.0.0.1:{scylla.port}", planner_poll="1s")
        scylla.order("fault of=api_keys like=token do=error code=4096 times=0")
        self.assertEqual(p.ask("GET", "/v1/keys").status, 503)
        self.assertEqual(failures(p), (1, 0))
        scylla.order("down 1")
        until(lambda: not p.is_ready(), "the database is lost")
        self.assertEqual((p.ask("GET", "/v1/pins").status, self.visit(cid_of("any"))), (503, 503))
        self.assertEqual(failures(p), (2, 1))
        grpc = ["curl", "-si", "--noproxy", "*", "--http2-prior-knowledge", "-H", "Content-Type: application/grpc"]
        grpc += ["-H", f"Authorization: Bearer {p.key}", "--data-binary", "@-", f"{p.url}/pinfold.v1.Pins/List"]
        self.assertIn(b"grpc-status: 14", subprocess.check_output(grpc, input=bytes(5)))
        self.assertEqual(failures(p), (3, 1))


main()
