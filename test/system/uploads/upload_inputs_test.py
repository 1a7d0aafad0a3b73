#!/usr/bin/env python3
"""Uploads of what people really have, on real Kubo: CARs, odd names, pipes, crowds and collections."""

import base64
import hashlib
import http.client
import json
import os
import pathlib
import random
import subprocess
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

import ipfs_cluster
import servers
from cars import Block, car
from distributed import Worker
from servers import cid_of, until
from sim_clock import SimClock
from uploads import END, FORM, part

PLACEHOLDER = b"\x01\x55\x00\x00"


class Base(servers.Story):
    options: dict[str, str] = {}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        kubos = servers.Kubos(cls.dir, 1)
        cls.addClassCleanup(kubos.stop)
        cls.node = kubos.nodes[0]
        cls.cluster_port = servers.free_port()
        cls.serve()
        cls.p.settle(1)

    @classmethod
    def serve(cls):
        cls.p = servers.Pinfold(
            cls.dir, [cls.node.url], ipfs_cluster_listen=f"127.0.0.1:{cls.cluster_port}", **cls.options
        ).start()
        cls.addClassCleanup(cls.p.stop)

    def setUp(self):
        self.here = self.dir / self._testMethodName
        self.here.mkdir()
        self.key = self.p.owner_key(self._testMethodName)

    def file(self, name, data):
        path = self.here / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data)
        return str(path)

    def cli(self, *args, **more):
        return self.p.cli(*map(str, args), PINFOLD_KEY=self.key, **more)

    def add(self, *args, **more):
        return [json.loads(line) for line in self.cli("add", "--json", *args, **more).stdout.splitlines()]

    def post(self, body, headers=FORM, key=None, **query):
        return self.p.ask("POST", "/v1/add", raw=body, headers=headers, key=key or self.key, **query)

    def curl(self, query, *args):
        out = subprocess.run(
            [
                "curl",
                "-sS",
                "--noproxy",
                "*",
                "-H",
                f"Authorization: Bearer {self.key}",
                *args,
                f"{self.p.url}/v1/add?{query}",
            ],
            capture_output=True,
            check=True,
            timeout=servers.PATIENCE,
        )
        return json.loads(out.stdout)

    def kubo_cid(self, *args):
        return self.node.ipfs("add", "-Q", "--only-hash", *map(str, args)).strip()

    def pins(self):
        return self.p.ask("GET", "/v1/pins", key=self.key).json["pins"]

    def begin(self, data, key=None, query=""):
        """A chunked upload that has sent `data`.  The server has admitted it if it has sent 100 Continue."""
        connection = http.client.HTTPConnection("127.0.0.1", self.p.port, timeout=servers.PATIENCE)
        self.addCleanup(connection.close)
        connection.putrequest("POST", f"/v1/add?{query}")
        for name, value in {
            **FORM,
            "Authorization": f"Bearer {key or self.key}",
            "Transfer-Encoding": "chunked",
            "Expect": "100-continue",
        }.items():
            connection.putheader(name, value)
        connection.endheaders()
        self.assertIn(b" 100 ", connection.sock.recv(100))
        connection.send(b"%x\r\n%s\r\n" % (len(data), data))
        return connection

    def end(self, connection):
        connection.send(b"%x\r\n%s\r\n0\r\n\r\n" % (len(END), END))
        return servers.Reply(connection.getresponse())


class Contents:
    """What must work through any worker."""

    def test_an_empty_file(self):
        path = self.file("nothing", b"")
        self.assertEqual(self.add("--cid-version", "1", "--wait", path)[0]["cid"], cid_of(b""))
        self.node.ipfs("pin", "rm", cid_of(b""))
        self.assertEqual(
            self.add("--car", self.file("empty.car", self.node.rpc("dag/export", arg=cid_of(b"")).body))[0]["cid"],
            cid_of(b""),
        )

    def test_every_root_of_every_car_is_pinned(self):
        a, b, c = Block(), Block(), Block()
        reply = self.post(part("1") + car([a], a) + b"\r\n" + part("d/2") + car([b, a, c], b, c) + END, format="car")
        self.assertEqual([pin["cid"] for pin in (reply.json, *reply.json["other_roots"])], [a.text, b.text, c.text])
        self.assertLessEqual({a.text, b.text, c.text}, self.node.pins())
        self.assertEqual(len(self.pins()), 3)

    def test_a_dag_in_several_cars(self):
        for first, second in ("root", "root"), ("root", PLACEHOLDER), (None, "root"):
            leaf, other = Block(), Block()
            root = Block(leaf)
            heads = [[root if head == "root" else head] if head else [] for head in (first, second)]
            files = [
                self.file("1.car", car(heads[0], root)),
                self.file("2.car", car(heads[1], leaf)),
                self.file("3.car", car([other], other)),
            ]
            self.assertEqual(
                [(pin["cid"], pin["name"]) for pin in self.add("--car", *files)],
                [(root.text, files[first is None]), (other.text, files[2])],
            )

    def test_denied_content_is_found_below_the_root(self):
        path, leaf = self.file("d/bad", os.urandom(300_000)), Block()
        root = Block(leaf)
        self.p.cli("deny", "add", self.kubo_cid(path), leaf.text)
        for args in ("--wrap", path), ("-r", self.here / "d"), ("--car", self.file("c", car([root], root, leaf))):
            self.assertIn("deny list", self.cli("add", *args, code=1).stderr)
        self.assertEqual(self.pins(), [])
        self.assertFalse({self.kubo_cid("-w", path), root.text} & self.node.pins())

    def test_a_collection_on_the_node_is_named_as_the_cause(self):
        leaves = [Block() for _ in range(5)]
        padding = [Block() for _ in range(100)] * 160  # more than a remote worker is sent at once
        root, data = Block(*leaves), os.urandom(2 << 20)
        for query, body, first in (
            ("raw-leaves=true&chunker=size-4096", data, cid_of(data[:4096])),
            ("format=car", car([root], *leaves, *padding, root), leaves[0].text),
        ):
            connection = self.begin(part("f") + body, query=query)
            until(lambda block=first: self.node.has(block), "the node has the first block")
            self.node.ipfs("repo", "gc")
            reply = self.end(connection)
            self.assertEqual((reply.status, "garbage collection" in reply.json["detail"]), (503, True), reply.body)
        self.assertEqual(self.pins(), [])

    def test_the_size_is_exact(self):
        [pin] = self.add(self.file("f", bytes(1 << 20) + os.urandom(300_000)))
        size = self.node.rpc("dag/stat", arg=pin["cid"], progress="false").json["TotalSize"]
        until(
            lambda: [(pin.get("size"), "size_estimated" in pin) for pin in self.pins()] == [(size, False)],
            "the size is known",
        )


class Reply(Base):
    """The server waits 3 s for the worker's report.  On a simulated clock, a loaded machine cannot use them up."""

    @classmethod
    def serve(cls):
        cls.clock = SimClock(cls.dir)
        cls.clock.watch(int(pathlib.Path(cls.node.tool.dir, "node1/pid").read_text()))
        cls.p = cls.clock.start(servers.Pinfold(cls.dir, [cls.node.url]))
        cls.addClassCleanup(cls.clock.stop, cls.p)
        cls.clock.until(lambda: [q["up"] for q in cls.p.peers()] == [True], "the node is up")

    def test_the_reply_shows_the_stored_copy_which_is_read_back_once(self):
        # By default Kubo purges finished calls from its log at every tenth one.
        self.assertEqual(self.node.rpc("diag/cmds/set-time", arg="1h").status, 200)
        with self.clock.running():
            [pin] = self.add(self.file("f", os.urandom(600_000)))
        self.assertEqual(pin["status"], "pinned")
        self.assertEqual((pin["pinned_copies"], pin["size"] > 600_000, "size_estimated" in pin), (1, True, False))
        calls = [
            call["Command"] for call in self.node.rpc("diag/cmds").json if pin["cid"] in "".join(call["Args"] or [])
        ]
        own, workers = ["dag/export", "pin/add"], ["dag/export"]  # the worker's read may follow
        self.assertIn([name for name in calls if name != "pin/ls"], (own, own + workers))


class Inputs(Contents, Base):
    options = {"worker_stall_timeout": "1h"}

    def test_a_car_without_a_root(self):
        leaf = Block()
        for roots in [], [PLACEHOLDER]:
            self.assertIn("--root", self.cli("add", "--car", self.file("c", car(roots, leaf)), code=1).stderr)
        self.cli("add", "--car", self.here / "c", "--root", "bafkqaaa", code=1)
        self.assertEqual(self.pins(), [])
        self.assertEqual([pin["cid"] for pin in self.add("--car", self.here / "c", "--root", leaf.text)], [leaf.text])

    def test_a_car_as_the_body(self):
        for media_type, query in ("application/vnd.ipld.car; version=1", {}), ("text/plain", {"format": "car"}):
            leaf = Block()
            self.assertEqual(self.post(car([leaf], leaf), {"Content-Type": media_type}, **query).json["cid"], leaf.text)

    def test_roots_that_exceed_the_quota_leave_no_pin(self):
        a, b = Block(), Block()
        self.p.cli("owner", "set", self._testMethodName, "--max-pins", "1")
        self.assertEqual(self.post(part("c") + car([a, b], a, b) + END, format="car").status, 409)
        self.assertEqual((self.pins(), {a.text, b.text} & self.node.pins()), ([], set()))
        self.assertEqual(self.post(part("c") + car([a], a) + END, format="car").status, 202)

    def cluster_add(self, query, body):
        return servers.ask(
            self.cluster_port, "POST", f"/add?{query}", body, {**FORM, "Authorization": f"Bearer {self.key}"}
        )

    def test_ipfs_clusters_api_names_the_allocations(self):
        for _ in range(20):
            leaf = Block()
            [added] = self.cluster_add("format=car", part("c") + car([leaf], leaf) + END).lines
            self.assertIn(self.node.id, added.get("allocations", []))

    def test_ipfs_clusters_api_takes_a_partial_car(self):
        leaf = Block()
        root = Block(leaf)
        self.assertEqual(self.cluster_add("format=car", part("c") + car([root], root) + END).lines[0]["cid"], root.text)
        until(lambda: self.node.running("pin/add", root.text), "the worker waits for the rest")
        self.cluster_add("format=car", part("c") + car([root], leaf) + END)
        until(lambda: [pin["status"] for pin in self.pins()] == ["pinned"], "the parts are one pin")

    def test_file_names(self):
        body = part("a+b %41") + b"x" + END
        for query, name in ({}, "a+b A"), ({"names": "literal"}, "a+b %41"), ({"names": "escaped"}, "a b A"):
            self.assertEqual(
                self.post(body, **query, **{"wrap-with-directory": "true"}).json["cid"],
                self.kubo_cid("-w", self.file(name, b"x")),
            )
        self.assertEqual(self.cluster_add("", body).lines[0]["name"], "a b A")

    def test_a_text_field_is_not_a_file(self):
        reply = self.curl("wrap-with-directory=true", "-F", "title=hello", "-F", f"file=@{self.file('f', b'x')}")
        self.assertEqual((reply["status"], '"title"' in reply["detail"], self.pins()), (400, True, []))

    def test_an_unused_file_input_of_a_browser_is_not_a_file(self):
        path = self.file("f", b"x")
        form = ["-F", f"first=@{path}", "-F", "second=@/dev/null;filename="]
        self.assertEqual(self.curl("", *form).get("cid"), self.kubo_cid(path))
        self.assertEqual(self.curl("wrap-with-directory=true", *form).get("cid"), self.kubo_cid("-w", path))

    def test_paths_that_collide_are_named(self):
        first, second = self.file("a/index.html", b"1"), self.file("b/index.html", b"2")
        self.assertIn(f"{first} and {second}", self.cli("add", "-w", first, second, code=2).stderr)
        self.assertIn("only once", self.cli("add", "-", "/dev/stdin", stdin="x", code=2).stderr)
        self.assertEqual(self.pins(), [])

    def test_pipes_and_long_paths(self):
        expected = self.kubo_cid(self.file("piped", b"piped"))
        self.assertEqual(self.add("/dev/stdin", stdin="piped")[0]["cid"], expected)
        out = subprocess.run(
            ["bash", "-c", '"$0" add -Q <(printf piped)', servers.PROGRAM],
            env=self.p.env(),
            capture_output=True,
            text=True,
            timeout=servers.PATIENCE,
            check=True,
        )
        self.assertEqual(out.stdout, expected + "\n")
        self.assertEqual(self.add(self.file("d" * 200 + "/" + "e" * 200 + "/short", b"x"))[0]["name"], "short")

    def test_skipped_entries_are_counted(self):
        for name in "index.html", ".well-known/a", "sub/.env", "sub/a,b.log", "sub/keep.log", "tmp/x":
            self.file(f"site/{name}", name.encode())
        rules = [
            "--ignore-rules-path",
            self.file("rules", b"# logs\r\n*.log\r\n"),
            "--ignore",
            "!keep.log",
            "--ignore",
            "tmp",
        ]
        out = self.cli("add", "-rQ", *rules, self.here / "site")
        self.assertEqual(out.stdout.strip(), self.kubo_cid("-r", *rules, self.here / "site"))
        self.assertRegex(out.stderr, r"Skipped 2 hidden entries, such as .*\.well-known.*\n.*Skipped 2 ignored")

    def test_flags_of_ipfs_add(self):
        path = self.file("f", os.urandom(300_000))
        for flags in ["-w"], ["--raw-leaves"], ["--hash", "blake3"], ["--cid-version", "1", "--raw-leaves=false"]:
            cid = self.cli("add", "-Q", "--only-hash", *flags, path).stdout.strip()
            self.assertEqual((cid, self.node.has(cid)), (self.kubo_cid(*flags, path), False))
        self.assertEqual(self.pins(), [])

    def test_only_hash_is_audited_as_a_success(self):
        def results():
            out = self.p.cli("audit", "ls", "--json", "--owner", self._testMethodName).stdout
            return [e["outcome"] for e in map(json.loads, out.splitlines()) if e["action"] == "pins:write"]

        self.cli("add", "--only-hash", self.file("f", b"x"))
        until(results, "the upload is recorded")
        self.assertEqual(results(), ["ok"])

    def test_replacing_a_pin(self):
        def settings(pin):
            return [pin.get(name) for name in ("name", "tags", "meta", "expires", "priority", "replicas")]

        self.p.cli("owner", "set", self._testMethodName, "--max-pins", "1")
        [old] = self.add(
            self.file("v1", b"v1"),
            "--name",
            "site",
            "--tag",
            "t",
            "--meta",
            "k=v",
            "--ttl",
            "1w",
            "--priority",
            "3",
            "--replicas",
            "1-2",
        )
        self.assertIn("No pin is named", self.cli("add", self.file("v2", b"v2"), "--replace", "sight", code=1).stderr)
        [new] = self.add(self.here / "v2", "--replace", "site")
        self.assertEqual(([pin["id"] for pin in self.pins()], settings(new)), ([new["id"]], settings(old)))
        self.assertEqual(self.post(part("f") + END, replace=old["id"]).status, 404)
        until(lambda: old["cid"] not in self.node.pins(), "the old content is unpinned")

        later = os.urandom(9)
        newest = json.loads(self.cli("pin", "update", new["id"], "--cid", cid_of(later), "--json").stdout)
        self.assertEqual((newest["cid"], settings(newest)), (cid_of(later), settings(old)))
        until(lambda: self.node.running("pin/add", cid_of(later)), "the new content is being fetched")
        self.assertIn(new["cid"], self.node.pins())
        self.node.put_block(later)
        until(lambda: new["cid"] not in self.node.pins(), "the old content is unpinned")

    def test_a_long_inline_cid_is_pinned(self):
        cid = "b" + base64.b32encode(b"\x01\x55\x00\x7f" + b"z" * 127).decode().lower().rstrip("=")
        self.cli("pin", "add", cid, "--wait", "--timeout", "60s")

    def test_parallel_uploads_of_one_owner_wait_their_turn(self):
        running = [self.begin(part("f") + os.urandom(9)) for _ in range(3)]
        with ThreadPoolExecutor(9) as pool:
            replies = pool.map(lambda _: self.post(part("f") + os.urandom(200_000) + END), range(9))
            self.assertEqual([reply.status for reply in replies], [202] * 9)
        self.assertEqual([self.end(connection).status for connection in running], [202] * 3)

    def test_idle_uploads_do_not_stop_another_tenant(self):
        keys = [self.p.owner_key(f"idle{n}") for n in range(3)]
        idle = [self.begin(part("f"), keys[n % 3]) for n in range(8)]
        self.assertEqual(self.post(part("f") + b"x" + END).status, 202)
        self.assertEqual([self.end(connection).status for connection in idle], [202] * 8)


class Crowded(Base):
    options = {
        "upload_max_concurrent": "1",
        "upload_max_queued": "1",
        "upload_queue_timeout": "2s",
        "upload_max_size": "1MiB",
    }

    def start_cli(self, *args, **more):
        process = subprocess.Popen(
            [servers.PROGRAM, "add", "-Q", *args],
            env=self.p.env(PINFOLD_KEY=self.key),
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            **more,
        )
        self.addCleanup(process.communicate)
        self.addCleanup(servers.end_process, process)
        return process

    def test_the_cli_retries_what_it_can_read_again(self):
        running, path = self.begin(part("f")), self.file("f", os.urandom(500_000))
        piped = self.cli("add", "-", stdin="once", code=1).stderr
        self.assertEqual(("upload.queue_timeout" in piped, "Retrying" in piped), (True, False))
        with open(path, "rb") as file:
            processes = [self.start_cli(path), self.start_cli("-", stdin=file)]
        for process in processes:
            self.assertIn("Retrying", process.stderr.readline())
        self.end(running)
        self.assertEqual([process.stdout.read().strip() for process in processes], [self.kubo_cid(path)] * 2)

    def test_a_queue_that_is_full_refuses_and_a_client_that_leaves_frees_its_place(self):
        def is_full():
            return "upload.max_queued" in self.post(part("f") + END).json["detail"]

        running = self.begin(part("f"))
        with ThreadPoolExecutor(2) as pool:
            until(lambda: any(list(pool.map(lambda _: is_full(), range(2)))), "one of two uploads is refused at once")
        leaving = http.client.HTTPConnection("127.0.0.1", self.p.port)
        leaving.request("POST", "/v1/add", part("f") + END, {**FORM, "Authorization": f"Bearer {self.key}"})
        leaving.close()
        until(lambda: not is_full(), "another upload may wait")
        self.assertEqual(self.end(running).status, 202)

    def test_a_stalled_upload_gives_its_slot_to_another_owner(self):
        stalled = self.begin(part("f"), self.p.owner_key("stalls"))
        until(lambda: self.post(part("f") + b"x" + END).status == 202, "the other owner gets the slot")
        reply = self.end(stalled)
        self.assertEqual((reply.status, "stalled" in reply.json["detail"]), (503, True))

    def test_cars_that_are_too_large_together_are_sent_one_by_one(self):
        roots = [Block(), Block()]
        files = [self.file(root.text, car([root], *[root] * 8000)) for root in roots]
        self.assertEqual([pin["cid"] for pin in self.add("--car", *files)], [root.text for root in roots])


class ThroughWorker(Contents, Base):
    @classmethod
    def serve(cls):
        cls.p = servers.Pinfold(cls.dir, worker_embedded="false").start()
        cls.addClassCleanup(cls.p.stop)
        worker = Worker(cls.dir / "worker", [cls.p.url], cls.p.owner_key("ops", "worker"), [cls.node.url])
        cls.addClassCleanup(worker.start().stop)


class Trees(Base):
    PIECES = [
        "a",
        "B",
        "+",
        " ",
        "%",
        "%41",
        "%2F",
        "\u00e4",
        "\u65e5",
        '"',
        "'",
        "\\",
        ";",
        "=",
        "&",
        "?",
        "#",
        "\n",
        ".",
        "-",
    ]

    def grow(self, directory, rng, depth):
        directory.mkdir()
        for n in range(rng.randrange(0 if depth < 2 else 5, 7)):
            path = directory / (
                "".join(rng.choices(self.PIECES, k=rng.randrange(1, 5))) + str(n) + rng.choice(self.PIECES)
            )
            kind = rng.choice(["file", "file", "empty", "link", "directory"])
            if kind == "link":
                path.symlink_to(rng.choice(["nowhere", "..", "/a b+%41"]))
            elif kind == "directory" and depth > 0:
                self.grow(path, rng, depth - 1)
            else:
                path.write_bytes(b"" if kind == "empty" else rng.randbytes(rng.choice([1, 99, 300_000])) + b"\r\n--")

    def curl_form(self, path):
        """Names are escaped, except that spaces and plus signs stay as curl would send them."""
        name = urllib.parse.quote(str(path.relative_to(self.here)), safe="/+ ")
        if path.is_symlink():
            data, media_type = os.readlink(path).encode(), "application/symlink"
        else:
            data, media_type = (b"", "application/x-directory") if path.is_dir() else (path.read_bytes(), "text/plain")
        source = self.file(f"parts/{hashlib.sha256(data).hexdigest()}", data)
        yield from ("-F", f'file=@{source};filename="{name}";type={media_type}')
        for child in sorted(path.iterdir()) if media_type == "application/x-directory" else []:
            yield from self.curl_form(child)

    def test_every_client_gets_the_cid_of_ipfs_add(self):
        for seed in range(12):
            with self.subTest(seed=seed):
                tree, version = self.here / f"tree+{seed}", str(seed % 2)
                self.grow(tree, random.Random(seed), 2)
                flags = ["-r", "--hidden", "--cid-version", version, tree]
                self.assertEqual(
                    [
                        self.add(*flags)[0]["cid"],
                        self.curl(f"cid-version={version}", *self.curl_form(tree)).get("cid"),
                        ipfs_cluster.ctl(self.cluster_port, "add", "-Q", *flags, auth=f"x:{self.key}").strip(),
                    ],
                    [self.kubo_cid(*flags)] * 3,
                )


if __name__ == "__main__":
    servers.main()
