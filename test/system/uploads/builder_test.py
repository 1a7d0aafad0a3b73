"""Pinfold's builder gives the CIDs of a real `add` of Kubo, and leaves to Kubo what it does not cover.

usage: builder_test.py Seeded|Boundaries|Forms|Fallbacks
"""

import json
import os
import random
import time
import urllib.parse

import servers
from faulty_nodes import FailingProxy
from servers import until
from uploads import DIRECTORY, FILE, FORM, LINK, MIB, Uploading, calls, edit_config, forget_calls, form

THRESHOLD, ESTIMATE = "UnixFSHAMTDirectorySizeThreshold", "UnixFSHAMTDirectorySizeEstimation"
FANOUT, FILE_LINKS, DIRECTORY_LINKS = "UnixFSHAMTDirectoryMaxFanout", "UnixFSFileMaxLinks", "UnixFSDirectoryMaxLinks"
V1_2025 = {"CidVersion": 1, "UnixFSRawLeaves": True, "UnixFSChunker": "size-1048576", FILE_LINKS: 1024,
           ESTIMATE: "block"}


class Comparing(Uploading):
    count, settings = 1, {}

    def setUp(self):
        self.node, self.proxy_port = self.nodes[0], servers.free_port()
        self.serve(ipfs_cluster_proxy_listen=f"127.0.0.1:{self.proxy_port}")
        self.configure({})

    def configure(self, settings):
        if settings != self.settings:
            edit_config(self.node, "Import", **dict.fromkeys(self.settings) | settings)
            type(self).settings = settings
            self.node.restart()
        self.p.await_nodes()
        until(lambda: self.p.ask("GET", "/v1/add/settings").status == 200, "the node answers")
        forget_calls(self.node)

    def entries(self, port, body, **query):
        headers = FORM | ({"Authorization": f"Bearer {self.p.key}"} if port == self.proxy_port else {})
        reply = servers.ask(port, "POST", "/api/v0/add?" + urllib.parse.urlencode(query), body, headers)
        self.assertEqual(reply.status, 200, reply.body)
        return [(e["Name"], e["Hash"], e["Size"]) for e in map(json.loads, reply.body.splitlines())]

    def theirs(self, body, **query):
        return self.entries(self.node.port, body, pin="false", **query)[-1][1]

    def ours(self, body, **query):
        reply = self.p.ask("POST", "/v1/add", raw=body, headers=FORM, names="escaped", **query)
        self.assertLess(reply.status, 300, reply.body)
        return reply.json["cid"]

    def compare(self, cases):
        """Just above the threshold, Kubo's CID depends on the random order in which it visits subdirectories."""
        forget_calls(self.node)
        built = [self.ours(form(parts), **query, **{"only-hash": "true"}) for parts, query in cases]
        self.assertEqual(calls(self.node)["add"], 0)
        for n, ((parts, query), cid) in enumerate(zip(cases, built, strict=True)):
            tries = 500 if len({os.path.dirname(p + "/" * (kind == DIRECTORY)) for p, kind, _ in parts}) > 2 else 1
            self.assertTrue(any(self.theirs(form(parts), **query) == cid for _ in range(tries)),
                            (n, self.settings, query, [(path, len(data)) for path, _, data in parts[-20:]]))


def random_parts(rand, path, sizes, depth):
    kind = rand.choices([FILE, LINK, DIRECTORY], [7, 1, [20, 2, 0.5, 0][depth]])[0]
    if kind != DIRECTORY:
        return [(path, kind, rand.randbytes(rand.choice(sizes if kind == FILE else [0, 5, 200])))]
    names = ["".join(rand.choices("aB ä+%.\"", k=rand.randrange(12))) + f"{n:x}" for n in range(rand.randrange(8))]
    inside = [part for name in names for part in random_parts(rand, f"{path}/{name}", sizes, depth + 1)]
    if rand.random() < 0.2:
        rand.shuffle(inside)
    return inside if inside and rand.random() < 0.3 else [(path, DIRECTORY, b""), *inside]


def random_case(rand, links):
    chunk = rand.choice([1, 7, 127, 128, 300])
    sizes = [0, 1] * 9 + [chunk * links**level + d for level in (0, 0, 0, 1, 1, 2) for d in (-1, 0, 1)]
    flags = {"cid-version": "01", "raw-leaves": ["true", "false"], "wrap-with-directory": ["true"]}
    query = {name: rand.choice(values) for name, values in flags.items() if rand.random() < 0.4}
    return random_parts(rand, "top", sizes, 0), query | {"chunker": f"size-{chunk}"}


class Seeded(Comparing):
    def test_2000_trees_and_flag_sets(self):
        rand = random.Random(int(os.environ.get("SEED", "1")))
        for settings in ({FILE_LINKS: 2, THRESHOLD: 160, FANOUT: 8},
                         {FILE_LINKS: 3, THRESHOLD: "200B", ESTIMATE: "block", "CidVersion": 1},
                         {FILE_LINKS: 2, DIRECTORY_LINKS: 3, ESTIMATE: "disabled", FANOUT: 1024, THRESHOLD: 50},
                         {FILE_LINKS: 4, DIRECTORY_LINKS: 5, THRESHOLD: 200, FANOUT: 32, "UnixFSRawLeaves": True},
                         {FILE_LINKS: 2, THRESHOLD: 110, ESTIMATE: "block", FANOUT: 16, "UnixFSRawLeaves": False}):
            self.configure(settings)
            self.compare([random_case(rand, settings[FILE_LINKS]) for _ in range(400)])


class Boundaries(Comparing):
    def compare_profile(self, chunk, links, link_bytes, first_bytes):
        """A directory counts `first_bytes`, and `link_bytes` beside each long name of an empty file."""
        block = random.Random(1).randbytes(chunk + 1)
        cases = [([("f", FILE, block[:size])], {}) for size in (0, 1, chunk - 1, chunk, chunk + 1)]
        cases += [([("f", FILE, block[:8 * links + d])], {"chunker": "size-8"}) for d in (-1, 0, 1)]
        full = [(f"d/{n:0{4096 - link_bytes}}", FILE, b"") for n in range(63)]
        last = 4096 - link_bytes - first_bytes
        around = [[*full, ("d/" + "z" * (last + d), FILE, b"")] for d in (-1, 0, 1)]
        cases += [(parts, {}) for parts in around]
        for d in range(-260, 20, 20):  # a subdirectory can undo the sharding
            cases.append(([("d/" + "s" * 200 + "/f", FILE, b"x" * 200), *full,
                           ("d/" + "z" * (last + d - 40), FILE, b""), ("d/y", FILE, b"")], {}))
        self.compare(cases)
        roots = [self.node.rpc("block/get", arg=self.theirs(form(parts))).body for parts in around]
        self.assertEqual([root.endswith(b"\x0a\x02\x08\x01") for root in roots], [True, True, False])

    def test_kubos_defaults(self):
        self.compare_profile(MIB // 4, 174, 34, 0)

    def test_the_profile_of_2025(self):
        body = form([("f", FILE, bytes(2 * MIB + 1))])
        by_option = self.ours(body, profile="unixfs-v1-2025")
        self.configure(V1_2025)
        self.assertEqual(by_option, self.theirs(body))
        self.compare_profile(MIB, 1024, 46, 4)


class Forms(Comparing):
    def test_odd_forms_give_kubos_entries(self):
        quoted = FILE + "\r\nContent-Transfer-Encoding: Quoted-Printable"
        for parts in ([("", FILE, b"no name")],
                      [("/a//b/../c/./d", FILE, b"1"), ("../a/e/", "text/plain; charset=utf-8", b"2")],
                      [("a/x/1", FILE, b"1"), ("a/y/1", LINK, b"../x"), ("a/x/2", FILE, b""), ("a/y", DIRECTORY, b"?")],
                      [("a/1", FILE, b"1"), ("b", FILE, b"2"), ("a/2", FILE, b"3"), ("c", "multipart/form-data", b"")],
                      [("q", quoted, b"a=3Db=\r\nc  \r\n=zz=c3=A4\nend")]):
            for wrap in ("false", "true"):
                with self.subTest(parts=parts, wrap=wrap):
                    query = {"wrap-with-directory": wrap}
                    forget_calls(self.node)
                    ours = self.entries(self.proxy_port, form(parts), **query)
                    self.assertEqual(calls(self.node)["add"], 0)
                    self.assertCountEqual(ours, self.entries(self.node.port, form(parts), pin="false", **query))

    def test_seeded_trees(self):
        rand = random.Random(7)
        self.compare([random_case(rand, 2) for _ in range(20)])

    def test_a_name_that_is_used_twice_is_refused(self):
        for second in ("d/a", "d/a/b"):
            reply = self.p.ask("POST", "/v1/add", raw=form([("d/a", FILE, b"1"), (second, FILE, b"2")]), headers=FORM)
            self.assertEqual((reply.status, 'in "d": "a' in reply.json["detail"]), (400, True))


class Fallbacks(Comparing):
    count = 2
    body = form([("d/empty", DIRECTORY, b""), ("d/f", FILE, random.Random(1).randbytes(600_000)), ("d/g", FILE, b"g")])

    def setUp(self):
        super().setUp()
        self.p.cli("peer", "pause", self.nodes[1].id)

    def assert_built_by_kubo(self, upload, **query):
        forget_calls(self.node)
        cid = upload()
        self.assertEqual((calls(self.node)["add"], cid), (1, self.theirs(self.body, **query)))

    def test_each_unsupported_option(self):
        for option in ("chunker=rabin", "chunker=buzhash", "chunker=size-1500000", "s=size-1000", "hash=blake3",
                       "trickle=true", "t=true", "inline=true", "mode=420", "mtime=5", "preserve-mode=true",
                       "preserve-mtime=true", "empty-dirs=false", "cid-base=base36", "max-file-links=20000"):
            query = dict([option.split("=")])
            with self.subTest(option):
                self.assert_built_by_kubo(lambda q=query: self.entries(self.proxy_port, self.body, **q)[-1][1], **query)

    def test_the_settings_of_a_malformed_option_are_refused(self):
        for name in ("raw-leaves", "trickle", "cid-version"):
            reply = self.p.ask("GET", f"/v1/add/settings?{name}=null")
            self.assertEqual(reply.status, 400)
            self.assertIn(f"{name} must be", reply.json["detail"])

    def test_each_unsupported_setting(self):
        for settings in ({"UnixFSChunker": "buzhash"}, {"UnixFSDAGLayout": "trickle"}, {THRESHOLD: "1kB"},
                         {"HashFunction": "sha2-512", "CidVersion": 1}, {"UnixFSPBNodeFieldOrder": "data-first"}):
            with self.subTest(settings):
                self.configure(settings)
                self.assertEqual(self.p.ask("GET", "/v1/add/settings").json, {})
                self.assert_built_by_kubo(lambda: self.ours(self.body))

    def test_a_setting_counts_only_after_a_restart(self):
        before = self.ours(self.body)
        edit_config(self.node, "Import", CidVersion=1)
        time.sleep(0.3)  # a reading is reused for less than that
        self.assertEqual(self.ours(self.body), before)
        self.p.stop()
        self.p.start()
        self.assertEqual(self.ours(self.body), before)
        self.configure({"CidVersion": 1})
        self.assertEqual((self.ours(self.body)[:4], calls(self.node)["add"]), ("bafy", 0))

    def test_a_node_that_allows_no_import(self):
        proxy = FailingProxy(self.node.port)
        proxy.broken, proxy.status = ["dag/import"], 403
        self.p.stop()
        self.p.command[self.p.command.index(self.node.url)] = f"http://127.0.0.1:{proxy.port}"
        self.p.start()
        self.assert_built_by_kubo(lambda: self.ours(self.body))

    def test_nodes_that_differ(self):
        self.configure({"CidVersion": 1})
        self.p.cli("peer", "resume", self.nodes[1].id)
        forget_calls(*self.nodes)
        self.ours(self.body, replicas=2)
        self.assertEqual(sorted(calls(node)["add"] for node in self.nodes), [0, 1])


if __name__ == "__main__":
    servers.main()
