#!/usr/bin/env python3
"""The IPFS proxy, used by Kubo's command line and by kubo-rpc-client, on real Kubo nodes."""

import base64
import io
import json
import os
import subprocess
import sys
import tarfile

import ipfs_cluster
import servers
from servers import cid_of, until

CLIENT = str(servers.ROOT / "tools/kubo-client")
FORM = {"Content-Type": "multipart/form-data; boundary=b"}
SERVED = {"add", "block/put", "dag/put", "cat", "get", "ls", "repo/stat", "repo/gc", "id", "version"}
SERVED |= {"pin/add", "pin/rm", "pin/ls", "pin/update", "dag/import"}
READS = ("cat", "get", "ls", "files/stat", "block/get", "block/stat", "dag/get", "dag/export", "dag/stat")
SERVED |= set(READS)


def form(*files):
    head = b'--b\r\nContent-Disposition: form-data; name="file"; filename="f%d"\r\n\r\n'
    return b"".join(head % i + data + b"\r\n" for i, data in enumerate(files)) + b"--b--\r\n"


class Base(servers.Story):
    maxDiff = None

    @classmethod
    def start(cls, node, **options):
        cls.node, cls.port, cls.rest_port = node, servers.free_port(), servers.free_port()
        options["ipfs_cluster_listen"] = f"127.0.0.1:{cls.rest_port}"
        cls.p = servers.Pinfold(cls.dir, [node.url], ipfs_cluster_proxy_listen=f"127.0.0.1:{cls.port}", **options)
        cls.addClassCleanup(cls.p.start().stop)
        cls.p.settle()
        cls.program = subprocess.check_output([servers.KUBO_TOOL, "install"], text=True).split()[-1]
        (cls.dir / "site/sub").mkdir(parents=True)
        (cls.dir / "site/index.html").write_text("<p>hello</p>")
        (cls.dir / "site/sub/big").write_bytes(bytes(range(256)) * 4000)

    def setUp(self):
        self.key = self.p.owner_key(self._testMethodName)

    def ipfs(self, *args, port=None, code=0, stdin=b""):
        done = subprocess.run(
            [self.program, "--api", f"/ip4/127.0.0.1/tcp/{port or self.port}", f"--api-auth=basic:x:{self.key}", *args],
            env=os.environ | {"IPFS_PATH": str(self.dir / "no-repo")},
            cwd=self.dir,
            input=stdin,
            capture_output=True,
            timeout=servers.PATIENCE,
            check=False,
        )
        self.assertEqual(done.returncode, code, (args, done.stderr))
        return (done.stderr if code else done.stdout).decode("latin-1").strip()

    def rpc(self, command, body=None, key=None):
        headers = {"Authorization": f"Bearer {key or self.key}", **(FORM if body else {})}
        return servers.ask(self.port, "POST", f"/api/v0/{command}", body, headers)

    def rest(self, method, path, body=None):
        headers = {"Authorization": f"Bearer {self.key}", **(FORM if body else {})}
        return servers.ask(self.rest_port, method, path, body, headers)

    def set_owner(self, *flags):
        self.p.cli("owner", "set", self._testMethodName, *flags)

    def pins(self):
        return {pin["cid"]: pin for pin in self.p.ask("GET", "/v1/pins", key=self.key, limit=1000).json["pins"]}

    def add(self, *args, stdin=b""):
        cid = self.ipfs("add", "-Q", *args, stdin=stdin)
        until(lambda: self.pins()[cid]["status"] == "pinned", "the upload is pinned")
        return cid


class Commands(Base):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.start(servers.Kubos(cls.dir, 1).nodes[0], auth_hide_node_usage="true")

    def test_each_entry_of_a_long_listing_can_be_read(self):
        (top := self.dir / "long").mkdir()
        for n in range(1500):
            (top / f'{{"Name":{n:0200}').write_text(str(n))
        root = self.p.cli("add", "-rQ", "--wait", str(top), PINFOLD_KEY=self.key).stdout.strip()
        [listing] = self.rpc(f"ls?arg={root}").json["Objects"]
        self.assertEqual({self.rpc(f"block/stat?arg={link['Hash']}").status for link in listing["Links"]}, {200})

    def test_a_cid_that_add_or_ls_has_returned_can_be_read(self):
        for flags in (["--cid-version=1"], ["-w"]):
            lines = [line.split() for line in self.ipfs("add", "-r", "--progress=false", *flags, "site").splitlines()]
            cids, root = {line[-1]: line[1] for line in lines}, lines[-1][1]
            self.assertEqual(self.ipfs("cat", cids["site/index.html"]), "<p>hello</p>")
            self.assertEqual(self.rpc(f"cat?arg={cids['site/sub']}/big&length=2").body, bytes([0, 1]))
        page = cids["site/index.html"]
        self.key = self.p.owner_key("lister")
        self.assertIn("is not pinned", self.ipfs("cat", page, code=1))
        self.ipfs("pin", "add", root)
        self.assertIn(page, self.ipfs("ls", self.ipfs("ls", root).split()[0]))
        self.assertEqual(self.ipfs("cat", page), "<p>hello</p>")
        self.ipfs("pin", "rm", root)
        self.assertIn("is not pinned", self.ipfs("cat", page, code=1))

    def test_each_command_of_kubo_is_served_or_refused(self):
        def walk(command, path):
            for sub in command["Subcommands"]:
                yield f"{path}{sub['Name']}"
                yield from walk(sub, f"{path}{sub['Name']}/")

        commands = set(walk(self.node.rpc("commands").json, ""))
        self.assertGreater(len(commands), 100)
        replies = {command: self.rpc(command, key=self.p.key) for command in commands}
        refused = {c for c, reply in replies.items() if reply.status == 403 and b"not available" in reply.body}
        self.assertEqual(commands - refused, SERVED)
        self.assertIn("not available", self.ipfs("config", "show", code=1))
        self.assertEqual(servers.ask(self.port, "GET", f"/api/v0/pin/add?arg={cid_of(0)}").status, 405)
        self.add(stdin=b"the node is running, and its collection has ended")

    def test_pins_are_added_listed_and_removed(self):
        a, b = cid_of("a"), cid_of("b")
        self.assertEqual(self.ipfs("pin", "ls"), "")
        self.ipfs("pin", "add", "--name", "both", a, f"/ipfs/{b}")
        self.ipfs("pin", "add", "--recursive=false", c := cid_of("c"))
        self.assertEqual(self.ipfs("pin", "ls", "--type=direct"), f"{c} direct")
        for flags in (["--stream"], []):
            listed = self.ipfs("pin", "ls", "--name", "ot", *flags).splitlines()
            self.assertEqual(sorted(listed), sorted(f"{cid} recursive both" for cid in (a, b)))
        self.assertIn("not part of the pinset", self.ipfs("pin", "rm", a, cid_of("absent"), code=1))
        self.assertIn("pinned recursively", self.ipfs("pin", "rm", "--recursive=false", a, code=1))
        self.assertEqual(set(self.pins()), {a, b, c})
        self.ipfs("pin", "rm", a, c)
        self.assertIn("is not pinned", self.ipfs("pin", "ls", a, code=1))
        self.assertEqual(self.rpc(f"pin/ls/{b}").json, {"Keys": {b: {"Type": "recursive"}}})
        self.assertEqual(self.rpc(f"pin/ls?arg={b}&arg=/ipfs/{b}").body.count(b.encode()), 1)

    def test_a_long_list_has_each_cid_once(self):
        cids = [cid_of(i) for i in range(120)]
        self.p.cli("pin", "add", *cids, PINFOLD_KEY=self.key)
        self.p.pin(cids[0], self.key, name="again")
        for flags in (["--stream"], []):
            self.assertEqual(sorted(self.ipfs("pin", "ls", "-q", *flags).split()), sorted(cids))
        self.p.cli("pin", "rm", *cids[1:], PINFOLD_KEY=self.key)

    def test_pinning_again_and_updating_keep_the_options(self):
        old, new, third = (self.node.put_block(os.urandom(9)) for _ in range(3))
        options = {"name": "site", "meta": {"k": "v"}, "tags": ["t"]}
        self.p.pin(old, self.key, mode="direct", **options)
        self.ipfs("pin", "add", old)
        self.ipfs("pin", "update", old, old)
        self.ipfs("pin", "update", old, new)
        self.ipfs("pin", "update", "--unpin=false", new, third)
        found = {cid: {key: pin[key] for key in (*options, "mode")} for cid, pin in self.pins().items()}
        self.assertEqual(found, dict.fromkeys((new, third), options | {"mode": "recursive"}))
        self.ipfs("pin", "update", new, third)
        self.assertEqual(self.ipfs("pin", "ls", "-q"), third)

    def test_reserved_meta_keys_do_not_block_an_update(self):
        old, new = cid_of("old"), cid_of("new")
        meta = {"pinfold.ttl": "1h", "pinfold.tags": "t", "pinfold.replicas": "1-2", "k": "v"}
        self.p.pin(old, self.key, mode="direct", meta=meta)
        before = self.pins()[old]
        self.ipfs("pin", "add", old)
        self.ipfs("pin", "update", old, new)
        pin = self.pins()[new]
        self.assertEqual([pin["expires"], pin["tags"], pin["replicas"]["max"], pin["meta"]],
                         [before["expires"], ["t"], 2, {"k": "v"}])
        self.assertEqual(self.rest("POST", f"/pins/{new}?meta-pinfold.ttl=2h").status, 200)

    def test_pinning_again_keeps_or_renews_the_expiry(self):
        data = os.urandom(9)
        cid = self.node.put_block(data)

        def expiry():
            return self.pins()[cid].get("expires")

        self.p.pin(cid, self.key, ttl="1h", mode="direct")
        first = expiry()
        for _ in ("as a replacement", "as a revision"):
            self.ipfs("pin", "add", cid)
            self.assertEqual(expiry(), first)
        self.add("--cid-version=1", stdin=data)
        self.assertEqual(expiry(), first)
        self.rest("POST", f"/pins/{cid}")
        self.assertIsNone(expiry())

        for flag in ("--ttl", "--max-ttl"):
            self.p.cli("owner", "set", owner := f"owner{flag}", flag, "30d")
            self.key = self.p.owner_key(owner)
            for again in (lambda: self.rpc(f"pin/add?arg={cid}"), lambda: self.rest("POST", f"/pins/{cid}")):
                self.rest("POST", f"/pins/{cid}?expire-in=1h")
                short = expiry()
                self.assertEqual(again().status, 200, flag)
                self.assertGreater(expiry()[:10], short[:10], flag)

    def test_uploading_again_is_not_a_replacement(self):
        data, old = os.urandom(9), self.node.put_block(b"pinned without an upload")
        self.add(stdin=data)
        self.p.pin(old, self.key, meta={"pinfold.gateway": "off"})
        until(lambda: self.pins()[old]["status"] == "pinned", "both are pinned")
        before = {cid: (pin["id"], pin.get("meta")) for cid, pin in self.pins().items()}
        rule = {"id": "keep", "actions": ["pins:delete"]}
        reply = self.p.ask("PUT", "/v1/policy", {"rules": [rule]}, headers={"Pinfold-Owner": self._testMethodName})
        self.assertEqual(reply.status, 200, reply.body)
        self.add(stdin=data)
        self.ipfs("block", "put", "--pin", stdin=b"pinned without an upload")
        self.assertEqual(self.rest("POST", "/add?cid-version=1", form(b"pinned without an upload")).json["cid"], old)

        self.set_owner("--max-pins", "2")
        self.add(stdin=data)
        new = os.urandom(9)
        for files in ([new], [data, new]):
            self.assertEqual(self.rpc("add", form(*files)).status, 409)
        self.assertFalse(self.node.has(self.ipfs("add", "-Qn", port=self.node.port, stdin=new)))
        self.assertEqual({cid: (pin["id"], pin.get("meta")) for cid, pin in self.pins().items()}, before)

    def test_the_same_allocations_again_are_not_a_replacement(self):
        cid, ids = cid_of("allocated"), set()
        for _ in range(2):
            self.rest("POST", f"/pins/{cid}?user-allocations={self.node.id}")
            ids.add(self.pins()[cid]["id"])
        self.assertEqual(len(ids), 1)

    def test_uploads_give_the_cids_that_kubo_gives(self):
        for args in (
            ["add", "-r", "site"],
            ["add", "-w", "--cid-version=1", "--chunker=size-1000", "site/index.html", "site/sub/big"],
            ["add", "--trickle", "--inline", "site/index.html", "site/sub/big"],
            ["block", "put", "--pin", "--mhtype=blake3", "site/index.html"],
            ["dag", "put", "--pin", "--store-codec=dag-json"],
        ):
            with self.subTest(args):
                before, theirs = self.pins(), self.node.pins()
                ours = self.ipfs(*args, stdin=b'{"n":1}')
                self.assertEqual(set(self.pins()) - set(before), self.node.pins() - theirs)
                direct = self.ipfs(*args, port=self.node.port, stdin=b'{"n":1}')
                self.assertEqual(sorted(ours.splitlines()), sorted(direct.splitlines()))
        self.assertEqual(len(self.pins()), 6)

    def test_add_takes_the_options_of_ipfs_cluster(self):
        query = "name=foo&meta-k=v&expire-in=1h&replication-min=1&replication-max=2"
        cid = self.rpc(f"add?{query}", form(os.urandom(9))).json["Hash"]
        pin = self.pins()[cid]
        self.assertEqual((pin["name"], pin["meta"], pin["replicas"]["max"]), ("foo", {"k": "v"}, 2))
        self.ipfs("pin", "update", self.add(stdin=os.urandom(9)), cid)
        self.assertEqual(self.pins()[cid]["expires"], pin["expires"])
        block = self.node.put_block(os.urandom(9))
        car = self.node.rpc("dag/export", arg=block).body
        self.assertEqual(self.rpc("add?format=car", form(car)).json["Hash"], block)
        self.assertEqual(self.rpc("add?shard=true", form(b"x")).status, 400)

    def test_nothing_is_stored_without_a_pin(self):
        data = os.urandom(9)
        for command in ("add?pin=false", "add?pin=0", "block/put", "dag/put", "add?nocopy", "add?to-files=/x", "add?n"):
            self.assertEqual(self.rpc(command, form(data)).status, 400, command)
        self.assertFalse(self.node.has(cid_of(data)))

    def test_a_denied_entry_refuses_the_whole_upload(self):
        files = os.urandom(9), os.urandom(9)
        self.p.cli("deny", "add", cid_of(files[1]))
        for command in ("add?cid-version=1", "block/put?pin=true"):
            reply = self.rpc(command, form(*files))
            self.assertEqual((reply.status, reply.json["Type"]), (403, "error"))
        self.assertEqual(self.pins(), {})
        (self.dir / "later").mkdir()
        (self.dir / "later/file").write_bytes(later := os.urandom(9))
        root = self.add("-r", "--cid-version=1", "later")
        self.p.cli("deny", "add", cid_of(later))
        self.assertIn("deny list", self.ipfs("get", "--archive", "--compress", root, code=1))
        self.assertIn("deny list", self.ipfs("get", root, code=1))

    def test_nodes_are_not_for_tenants(self):
        self.assertEqual([self.rpc(command).status for command in ("repo/gc", "repo/stat")], [403, 403])
        self.assertEqual(self.rpc(f"id?arg={self.node.id}").status, 400)
        self.assertEqual(self.ipfs("id", "-f", "<id>"), self.node.id)
        self.assertEqual(self.rpc("version").json["Version"], self.node.rpc("version").json["Version"])
        self.assertGreater(self.rpc("repo/stat", key=self.p.key).json["StorageMax"], 0)
        garbage, self.key = self.node.put_block(os.urandom(9)), self.p.key
        self.ipfs("repo", "gc")
        self.assertFalse(self.node.has(garbage))


class Content(Base):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.start(servers.Kubos(cls.dir, 1).nodes[0])

    def test_content_reads_as_from_kubo(self):
        root = self.add("-r", "site")
        for args in (
            ["cat", f"/ipfs/{root}/sub/big"],
            ["cat", "--offset=3", "--length=5", f"{root}/index.html"],
            ["cat", "--offset=99", f"{root}/index.html"],
            ["cat", f"ipfs://{root}/index.html"],
            ["ls", root],
            ["ls", "--stream", f"{root}/sub"],
            ["files", "stat", f"/ipfs/{root}/sub/big"],
            ["block", "get", root],
            ["block", "stat", f"{root}/sub"],
            ["dag", "get", root],
            ["dag", "get", "--output-codec=dag-cbor", f"/ipfs/{root}/sub"],
            ["dag", "export", root],
            ["dag", "stat", "--progress=false", root],
        ):
            self.assertEqual(self.ipfs(*args), self.ipfs(*args, port=self.node.port), args)
        self.ipfs("get", "-o", "copy", root)
        self.assertEqual((self.dir / "copy/sub/big").read_bytes(), (self.dir / "site/sub/big").read_bytes())
        query = f"get?archive=true&compression-level=-1&arg={root}/sub"
        with tarfile.open(fileobj=io.BytesIO(self.rpc(query).body)) as archive:
            self.assertEqual(archive.getnames(), ["sub", "sub/big"])
        self.assertIn("not found in this pin", self.ipfs("cat", f"{root}/absent", code=1))
        for command in ("ls?size=maybe", "get?compress=true&compression-level=77"):
            self.assertEqual(self.rpc(f"{command}&arg={root}").status, 400, command)
        self.assertEqual(self.ipfs("pin", "add", f"{root}/sub"), self.ipfs("pin", "add", f"/ipfs/{root}/sub"))

    def test_a_car_is_imported_and_read_at_once(self):
        (self.dir / "deploy").write_bytes(data := os.urandom(600_000))
        root = self.node.ipfs("add", "-Q", "--pin=false", str(self.dir / "deploy")).strip()
        (self.dir / "deploy.car").write_bytes(car := self.node.rpc("dag/export", arg=root).body)
        imported = self.ipfs("dag", "import", "--stats", "deploy.car")
        self.assertTrue(self.rpc(f"cat?arg={root}").body == data)
        self.assertEqual(imported, self.ipfs("dag", "import", "--stats", "deploy.car", port=self.node.port))
        self.ipfs("dag", "import", "deploy.car")
        self.assertEqual(len(self.p.ask("GET", "/v1/pins", key=self.key).json["pins"]), 1)
        self.assertIn("only pinned content", self.ipfs("dag", "import", "--pin-roots=false", "deploy.car", code=1))
        self.assertIn("not available", self.rpc("files/write", form(car)).json["Message"])

    def test_only_the_callers_pins_are_served(self):
        secret = self.add("-w", "--stdin-name=secret", stdin=os.urandom(9))
        self.key = self.p.owner_key("another")
        own = self.add("-w", "--stdin-name=own", stdin=b"own")
        self.assertEqual(self.ipfs("pin", "ls", "-q"), own)
        for path in (f"{secret}/secret", f"{own}/../{secret}/secret", "/ipns/x.test"):
            for command in READS:
                self.assertEqual(self.rpc(f"{command}?arg={path}").status, 400, (command, path))
        self.assertEqual([self.rpc(f"pin/{command}?arg={secret}").status for command in ("ls", "rm")], [400, 400])
        self.ipfs("pin", "add", "--recursive=false", secret)
        for command in ("cat", "get", "ls", "dag/export", "dag/stat"):
            self.assertIn("direct pin", self.rpc(f"{command}?arg={secret}").json["Message"])

    def test_a_path_reveals_nothing_of_another_owners_content(self):
        root = self.add("-r", "site")
        child = self.ipfs("resolve", f"{root}/sub", port=self.node.port).removeprefix("/ipfs/")
        self.key = self.p.owner_key("stranger")
        own = self.add(stdin=b"of the stranger")
        calls = [lambda path, c=c: self.rpc(c.format(path)) for c in
                 ("pin/ls?arg={}", "pin/rm?arg={}", "pin/update?arg={}&arg=" + own)]
        calls += [lambda path: self.rest("DELETE", f"/pins/ipfs/{path}"),
                  lambda path: self.rest("GET", "/pins/" + f"ipfs/{path}".replace("/", "%2F"))]
        for n, call in enumerate(calls):
            replies = {(r.status, r.body.replace(path.encode(), b"PATH")) for path in
                       (f"{root}/sub", f"{root}/absent", f"{root}/sub/absent") for r in [call(path)]}
            self.assertEqual(len(replies), 1, (n, replies))
            self.assertNotIn(child, str(replies))
        self.p.cli("owner", "set", "stranger", "--max-pins", "1")
        for path in (f"{root}/sub", f"{root}/sub/absent"):
            self.assertNotIn(child, self.ipfs("pin", "add", path, code=1))
        self.p.cli("owner", "set", "stranger", "--max-pins", "2")
        self.ipfs("pin", "add", f"{root}/sub")
        self.assertEqual(self.ipfs("pin", "ls", "-q", f"{root}/sub"), child)
        self.assertIn(child, self.ipfs("pin", "rm", f"{root}/sub"))
        self.assertIn("could not resolve name", self.ipfs("pin", "rm", f"/ipns/{self.node.id}", code=1))


class BesideTheOriginal(Base):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.nodes, cls.original = servers.Kubos(cls.dir, 2).nodes, servers.free_port()
        cls.start(cls.nodes[0])
        cls.real = ipfs_cluster.Peer(cls.dir / "real", cls.nodes[1], proxy_port=cls.original).start()

    def setUp(self):
        super().setUp()
        [self.block] = {node.put_block(self._testMethodName.encode()) for node in self.nodes}
        for cid in self.ipfs("pin", "ls", "-q", port=self.original).split():
            self.ipfs("pin", "rm", cid, port=self.original)

    def run_commands(self, port):
        results = []

        def run(*args, code=0):
            out = self.ipfs(*args, port=port, code=code, stdin=b"{}")
            listed = sorted(self.ipfs("pin", "ls", port=port).splitlines())
            results.append((args, None if code else sorted(out.splitlines()), listed))
            return out

        root = run("add", "-Q", "-r", "site")
        run("add", "--cid-version=1", "site/index.html")
        run("dag", "put", "--pin")
        run("pin", "add", f"/ipfs/{root}/sub")
        run("pin", "ls", "--stream")
        run("pin", "ls", root)
        run("pin", "update", root, self.block)
        run("pin", "ls", root, code=1)
        run("pin", "rm", self.block)
        run("pin", "rm", self.block, code=1)
        return results

    def test_kubos_command_line_gets_the_same_results(self):
        self.assertEqual(self.run_commands(self.port), self.run_commands(self.original))

    def test_kubo_rpc_client_reads_the_size_of_the_repository(self):
        script = self.dir / "stat.mjs"
        client = {"url": f"http://127.0.0.1:{self.port}", "headers": {"authorization": f"Bearer {self.key}"}}
        script.write_text("import { create } from 'kubo-rpc-client';"
                          f"console.log(String((await create({client}).repo.stat()).storageMax));")
        self.assertGreater(int(subprocess.check_output([CLIENT, script], timeout=servers.PATIENCE)), 0)

    def test_kubo_rpc_client_gets_the_same_results(self):
        def run(port):
            login = "Basic " + base64.b64encode(f"x:{self.key}".encode()).decode()
            script = servers.ROOT / "test/lib/kubo_client.mjs"
            command = [CLIENT, script, f"http://127.0.0.1:{port}", login, self.block]
            return json.loads(subprocess.check_output(command, timeout=servers.PATIENCE))

        ours = run(self.port)
        self.assertEqual(ours, run(self.original))
        self.assertEqual(len(ours[-1][2]), 5)


if __name__ == "__main__":
    if "BesideTheOriginal" in sys.argv:
        subprocess.run([CLIENT, "install"], check=True)
        ipfs_cluster.isolate()
    servers.main()
