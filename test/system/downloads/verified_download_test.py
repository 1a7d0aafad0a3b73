#!/usr/bin/env python3
"""Downloads match their CIDs, resume, and apply the deny list, with real Kubo nodes (rule R18).

usage: verified_download_test.py Damage|GatewayDamage|RemoteDamage|Trees|Sessions
"""

import base64
import contextlib
import http.client
import io
import json
import os
import random
import re
import select
import subprocess
import tarfile
import time

import servers
from distributed import Proxy
from real_nodes import OnKubo, block_file, corrupt
from servers import until

from content import Downloads, make_site, tree_of


def run(p, *args, **env):
    return subprocess.run([servers.PROGRAM, *args], env=p.env(**env), capture_output=True, timeout=servers.PATIENCE)


def await_repair(files):
    def is_whole(file):
        with contextlib.suppress(FileNotFoundError):
            return file.read_bytes() == files[file]

    until(lambda: all(map(is_whole, files)), "the copy is repaired")


class Wire(Proxy):
    """Between the command and the server.  It counts, and can end or spoil the replies of format=walk."""

    def __init__(self, target):
        super().__init__(target)
        self.url = f"http://127.0.0.1:{self.port}"
        self.reset()

    def reset(self, cut_each=None, stop_after=None, spoil=None, after_cut=None):
        self.requests, self.bytes = [], 0
        self.cut_each, self.stop_after, self.spoil = cut_each, stop_after, spoil
        self.after_cut = after_cut

    def is_over(self, sent):
        return (self.cut_each and sent > self.cut_each) or (self.stop_after and self.bytes > self.stop_after)

    def relay(self, client, server):
        sent = 0
        while not self.is_over(sent):
            for source in select.select([client, server], [], [])[0]:
                if not (data := source.recv(65536)):
                    return
                if source is client:
                    self.requests += re.findall(rb"GET \S+/content\?(\S+)", data)
                    server.sendall(data)
                    continue
                sent += len(data)
                self.bytes += len(data)
                client.sendall(data.replace(self.spoil, self.spoil.swapcase()) if self.spoil else data)
        if self.after_cut:
            self.after_cut()


class Damage(OnKubo):
    def damaged(self, victims, *flags, size=1 << 20):
        """A file on both nodes whose fourth leaf is corrupt on `victims`: its bytes, its pin and that block's files."""
        data = os.urandom(size)
        path = self.dir / "file"
        path.write_bytes(data)
        flags = ("--cid-version", "1", "--chunker", "size-65536", "--replicas", "2", *flags)
        pin = json.loads(self.p.cli("add", "--json", "--wait", *flags, str(path)).stdout)
        until(lambda: self.get(pin["id"])["pinned_copies"] == 2, "both nodes have it")
        leaf = self.nodes[0].ipfs("refs", pin["cid"]).split()[3]
        files = {block_file(node, leaf): block_file(node, leaf).read_bytes() for node in victims}
        self.addCleanup(lambda: [file.write_bytes(whole) for file, whole in files.items() if file.exists()])
        for node in victims:
            corrupt(node, leaf)
        return data, pin["id"], files

    def test_every_call_gives_the_right_bytes_and_the_copy_is_repaired(self):
        self.all_calls_are_right(1 << 20)

    def test_the_proxy_verifies_an_archive(self):
        port = servers.free_port()
        self.serve(ipfs_cluster_proxy_listen=f"127.0.0.1:{port}")
        data, pin, files = self.damaged(self.nodes[:1])
        cid = self.get(pin)["cid"]
        for _ in range(2):
            reply = servers.ask(port, "POST", f"/api/v0/get?arg={cid}", None, {"Authorization": f"Bearer {self.p.key}"})
            with tarfile.open(fileobj=io.BytesIO(reply.body)) as tar:
                self.assertTrue(tar.extractfile(cid).read() == data)
        await_repair(files)

    def test_that_holds_for_a_large_file_too(self):
        self.all_calls_are_right(5 << 20)

    def all_calls_are_right(self, size):
        self.serve()
        data, pin, files = self.damaged(self.nodes[:1], size=size)
        for i in range(10):
            self.assertTrue(run(self.p, "cat", pin).stdout == data, i)
            self.p.cli("get", pin, "-o", str(dest := self.dir / f"{self.id()}{i}"))
            self.assertTrue(dest.read_bytes() == data, i)
        await_repair(files)

    def car_goes_on(self, function):
        self.serve()
        data, pin, files = self.damaged(self.nodes[1:], "--hash", function)
        car = self.nodes[0].rpc("dag/export", arg=self.get(pin)["cid"]).body
        for _ in range(2):  # equal nodes take turns
            self.assertTrue(self.p.ask("GET", f"/v1/pins/{pin}/content?format=car").body == car)
        await_repair(files)
        self.assertNotIn(f"{self.nodes[0].id} cannot serve", self.p.log.read_text())
        note = self.p.cli("get", pin, "-o", str(dest := self.dir / self.id())).stderr
        self.assertTrue(dest.read_bytes() == data)
        return note

    def test_a_car_goes_on_from_the_whole_copy(self):
        self.assertEqual(self.car_goes_on("sha2-256"), "")

    def test_kubo_checks_the_hashes_that_pinfold_lacks(self):
        self.assertIn("only Kubo has checked", self.car_goes_on("blake3"))

    def test_without_a_whole_copy_no_wrong_byte_is_written(self):
        self.serve()
        for flags in ([], ["--hash", "blake3"]):
            data, pin, _ = self.damaged(self.nodes, *flags, size=5 << 20)
            cat = run(self.p, "cat", pin)
            self.assertEqual(cat.returncode, 1)
            self.assertIn(b"no node has a whole copy", cat.stderr)
            self.assertTrue(data[: 3 << 16].startswith(cat.stdout))
            self.p.cli("get", pin, "-o", str(dest := self.dir / self.id()), code=1)
            self.assertFalse(dest.exists())

    def test_two_damaged_copies_complete_each_other(self):
        self.serve()
        data, pin, files = self.damaged(self.nodes[:1])
        leaves = self.nodes[0].ipfs("refs", self.get(pin)["cid"]).split()
        for i in (4, 5, 6):
            file = block_file(self.nodes[1 - i % 2], leaves[i])
            files[file] = file.read_bytes()
            corrupt(self.nodes[1 - i % 2], leaves[i])
        self.assertTrue(self.p.ask("GET", f"/v1/pins/{pin}/content").body == data)

    def test_a_corrupt_directory_is_not_believed(self):
        self.serve(worker={"worker_stall_timeout": "1m"})
        site = make_site(self.dir / self.id())
        pin = json.loads(self.p.cli("add", "-r", "--json", "--wait", "--cid-version=1", "--replicas=2", site).stdout)
        until(lambda: self.get(pin["id"])["pinned_copies"] == 2, "both nodes have it")
        file = block_file(self.nodes[0], pin["cid"])
        whole = file.read_bytes()
        file.write_bytes(whole.replace(b"style.css", b"styl3.css"))
        for _ in range(2):
            self.assertIn("green", self.p.cli("cat", f"{pin['id']}/style.css").stdout)
        await_repair({file: whole})


class GatewayDamage(Downloads):
    def add_to_both(self, size):
        data = os.urandom(size)
        pin = self.add(self.file(data), "--replicas=2", "--cid-version=1")
        until(lambda: self.p.ask("GET", f"/v1/pins/{pin['id']}").json["pinned_copies"] == 2, "both nodes have it")
        return pin["cid"], data

    def test_damage_behind_hash_on_read_is_passed_over_and_repaired(self):
        for node in self.nodes:
            node.configure("Datastore.HashOnRead", True)
            node.configure("Gateway.NoFetch", True)  # or its gateway hides the damage by a fetch
            node.restart()
        self.p.await_nodes(2)
        self.p.cli("peer", "check", code=1)
        for node, size in zip(self.nodes, (1000, 6 << 20), strict=True):
            cid, data = self.add_to_both(size)
            leaf = [cid, *self.local.ipfs("refs", cid).split()][-1]
            whole = (file := block_file(node, leaf)).read_bytes()
            corrupt(node, leaf)

            def is_repaired(cid=cid, data=data, file=file, whole=whole):
                self.assertTrue(servers.ask(self.gateway, "GET", f"/ipfs/{cid}?{time.time()}").body == data)
                with contextlib.suppress(FileNotFoundError):
                    return file.read_bytes() == whole

            until(is_repaired, "the copy is repaired")


class RemoteDamage(Damage):
    remote = True


class Trees(Downloads):
    def setUp(self):
        self.wire = Wire(self.p.port)

    def fetch(self, pin, dest, code=0):
        return self.p.cli("get", pin["id"], "-o", str(dest), "--json", code=code, PINFOLD_SERVER=self.wire.url)

    def tree(self, files):
        root = self.fresh()
        for name, data in files.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_bytes(data)
        return root

    def cid_at(self, pin, path):
        return self.p.ask("GET", f"/v1/pins/{pin['id']}/stat?path={path}").json["cid"]

    def untar(self, pin, **query):
        reply = self.content(pin, format="tar", **query)
        self.assertEqual(reply.status, 200, reply.body[:300])
        (dest := self.fresh()).mkdir()
        subprocess.run(["tar", "-xC", dest], input=reply.body, check=True)
        (top,) = dest.iterdir()
        return top

    def test_json_reports_a_destination_that_is_not_utf8(self):
        pin, dest = self.add(self.tree({"a": b"saved"}), "-r"), self.fresh()
        self.assertEqual(json.loads(self.fetch(pin, f"{dest}\udce9").stdout)["path"], f"{dest}\ufffd")

    def test_json_lists_a_file_whose_name_is_not_utf8(self):
        file = self.add(self.file(b"listed"))["cid"]
        block = self.local.rpc("block/get", arg=self.directory(("cafX", file))).body
        (path := self.fresh()).write_bytes(block.replace(b"cafX", b"caf\xe9"))
        pin = self.pin(self.local.ipfs("block", "put", "--cid-codec=dag-pb", str(path)).strip())
        self.assertEqual(json.loads(self.p.cli("ls", f"{pin['id']}/caf\udce9", "--json").stdout)["name"], "caf\ufffd")

    def test_repeated_blocks_come_back_in_one_request(self):
        twin = os.urandom(600_000)
        files = {"zeros": bytes(3_000_001), "a/twin": twin, "b/twin": twin, "b/more": twin + twin, "z": b"last"}
        tree = self.tree(files | {f"same/{i}": b"same" for i in range(50)} | {"c/é" + "x" * 200: b""})
        (tree / "link").symlink_to("t" * 150)
        for flags in (["--zone=local"], ["--zone=remote", "--cid-version=1", "--chunker=size-1024"]):
            pin = self.add(tree, "--name=tree", *flags)
            self.wire.reset()
            told = json.loads(self.fetch(pin, dest := self.fresh()).stdout)
            self.assertTrue(tree_of(dest) == tree_of(tree), flags)
            self.assertEqual((told["files"], told["bytes"], len(self.wire.requests)), (56, 5_400_205, 1))
            unpacked = self.untar(pin)
            self.assertEqual((unpacked.name, tree_of(unpacked) == tree_of(tree)), ("tree", True))

    def test_ranges_of_a_deep_file(self):
        rand = random.Random(1)
        data = rand.randbytes(100_000) + bytes(100_000)
        pin = self.add(self.file(data), "--zone=local", "--chunker=size-256")
        for start, length in [(0, 1), (255, 2), (44_544, 44_544), *((rand.randrange(199_000), 999) for _ in range(9))]:
            reply = self.content(pin, headers={"Range": f"bytes={start}-{start + length - 1}"})
            self.assertTrue(reply.body == data[start : start + length], (start, length))

    def test_a_large_file_in_any_layout(self):
        data = os.urandom(3 << 20) + bytes(2 << 20) + b"end"
        add = ("add", "-Q", "--pin=false", self.file(data))
        for flags in ([], ["--trickle", "--chunker=size-16384"], ["--raw-leaves", "--max-file-links=2"]):
            pin = self.pin(self.local.ipfs(*add, *flags).strip())
            self.assertTrue(self.content(pin, headers={"Range": "bytes=300001-5000000"}).body == data[300001:5000001])
            self.wire.reset(cut_each=2 << 20)
            self.fetch(pin, dest := self.fresh())
            self.assertTrue(dest.read_bytes() == data, flags)

    def test_an_empty_file_reaches_the_second_node(self):
        for content in (self.file(b""), self.tree({".nojekyll": b"", "other": os.urandom(9)})):
            for node in self.nodes:
                node.rpc("block/rm", arg=servers.cid_of(b""))
            pin = self.add(content, "--cid-version=1", "--replicas=2")
            self.assertTrue(all(node.pinned(pin["cid"]) is not None for node in self.nodes))
            self.p.cli("pin", "rm", pin["id"])
            for node in self.nodes:
                node.rpc("pin/rm", arg=pin["cid"])

    def test_inline_blocks(self):
        tree = self.tree({"a": b"tiny", "d/b": b"", "d/c": os.urandom(5000), "e/f": b"tiny"})
        pin = self.pin(self.local.ipfs("add", "-rQ", "--pin=false", "--inline", "--inline-limit=120", tree).strip())
        self.assertEqual(tree_of(self.get(pin["id"])), tree_of(tree))
        self.assertEqual(tree_of(self.untar(pin)), tree_of(tree))
        self.assertEqual(self.content(pin, path="a").body, b"tiny")
        self.assertEqual(self.content(self.pin("bafkqablimvwgy3y")).body, b"hello")

    def big_tree(self, *flags):
        files = {f"d{i % 3}/{i:0200}": os.urandom(500) for i in range(300)}
        tree = self.tree(files | {"d0/big": os.urandom(2 << 20), "d2/big": os.urandom(3 << 20)})
        add = ("add", "-rQ", "--pin=false", "--chunker=size-8192", "--max-directory-links=20", "--max-hamt-fanout=16")
        return tree, self.pin(self.local.ipfs(*add, *flags, tree).strip())

    def test_after_a_cut_it_asks_for_the_rest(self):
        tree, pin = self.big_tree()
        self.wire.reset(cut_each=700_000)
        self.fetch(pin, dest := self.fresh())
        self.assertTrue(tree_of(dest) == tree_of(tree))
        self.assertGreater(len(self.wire.requests), 5)
        self.assertLess(self.wire.bytes, 6 << 20)

    def test_a_second_run_keeps_what_is_right(self):
        for flags in ([], ["--cid-version=1"]):
            tree, pin = self.big_tree(*flags)
            (home := self.fresh()).mkdir()
            self.wire.reset(stop_after=4 << 20)
            self.assertIn("same command again", self.fetch(pin, home / "dest", code=3).stderr)
            (part,) = home.iterdir()
            self.assertRegex(part.name, r"^dest\.\w{8}\.part$")
            gone, changed, longer, linked = sorted((part / "d0").iterdir())[:4]
            gone.unlink()
            changed.write_bytes(os.urandom(500))
            longer.write_bytes(longer.read_bytes() + b"more")
            linked.unlink()
            linked.symlink_to(outside := self.file(b"outside"))
            with open(part / "d0/big", "r+b") as big:
                big.seek(1 << 20)
                big.write(b"wrong")
            self.wire.reset()
            self.assertEqual(json.loads(self.fetch(pin, home / "dest").stdout)["files"], 302)
            self.assertTrue(tree_of(home / "dest") == tree_of(tree), flags)
            self.assertEqual((list(home.iterdir()), outside.read_bytes()), ([home / "dest"], b"outside"))
            self.assertLess(self.wire.bytes, 2500 << 10)

    def test_bytes_that_change_on_the_way_are_refused(self):
        pin = self.add(self.tree({"file": b"the right bytes"}))
        self.wire.reset(spoil=b"the right bytes")
        self.assertIn("does not match its CID", self.fetch(pin, dest := self.fresh(), code=1).stderr)
        self.assertFalse(dest.exists())

    def test_nothing_leaves_from_below_a_denied_directory(self):
        tree = self.tree({"a": b"before", "m/below/file": b"secret", "n": os.urandom(600_000), "z/b": b"after"})
        pin = self.add(tree, "--zone=local")
        link = self.p.ask("POST", f"/v1/pins/{pin['id']}/links", {"path": "m/below/file"}).json["path"]
        self.deny(self.local.ipfs("refs", self.cid_at(pin, "n")).split()[1])
        self.deny(self.cid_at(pin, "m"))
        for route in ("stat?", "entries?", *(f"content?format={form}&" for form in ("", "car", "raw", "tar", "walk"))):
            self.assertEqual(self.p.ask("GET", f"/v1/pins/{pin['id']}/{route}path=m/below").json["code"], "denied")
        self.assertEqual(self.content(pin, format="walk", **{"from": "1.0.0"}).status, 403)
        self.assertEqual(self.p.ask("GET", link, key="").status, 403)
        got = self.fetch(pin, dest := self.fresh(), code=1)
        self.assertEqual(tree_of(dest), {"a": b"before", "z": None, "z/b": b"after"})
        self.assertEqual(json.loads(got.stdout)["skipped"], 2)
        self.assertIn(f"skipped {dest}/m: it is on the deny list", got.stderr)
        self.assertIn(f"skipped {dest}/n: a part of it is on the deny list", got.stderr)

    def test_a_tar_names_what_it_leaves_out(self):
        secret, file = (self.local.add(os.urandom(9), pin=False) for _ in range(2))
        pin = self.pin(self.directory(("..", file), ("a", secret), ("b", file), ("b", secret)))
        self.deny(secret)
        with tarfile.open(fileobj=io.BytesIO(self.content(pin, format="tar").body)) as tar:
            files = {m.name.partition("/")[2]: tar.extractfile(m).read() for m in tar if m.isfile()}
        self.assertEqual(sorted(files), [*(f"NOT-INCLUDED-{n}.txt" for n in (1, 2, 3)), "b"])
        self.assertEqual(files["NOT-INCLUDED-2.txt"], b"/a was left out of this archive: it is on the deny list.\n")

    def tar_files(self, pin):
        with tarfile.open(fileobj=io.BytesIO(self.content(pin, format="tar").body)) as tar:
            files = [(m.name.partition("/")[2], tar.extractfile(m).read()) for m in tar if m.isfile()]
        self.assertEqual(len(dict(files)), len(files))
        return dict(files)

    def test_a_tar_leaves_out_a_file_with_a_denied_chunk(self):
        for flags in ([], ["--raw-leaves"], ["--trickle", "--max-file-links=3"]):
            kept = {"a": b"before", "n": os.urandom(5 << 20), "z": os.urandom(600_000)}
            tree = self.tree(kept | {"large": os.urandom(6 << 20), "small": os.urandom(600_000)})
            pin = self.pin(self.local.ipfs("add", "-rQ", "--pin=false", *flags, tree).strip())
            for name in ("large", "small"):
                self.deny(self.local.ipfs("refs", "-r", self.cid_at(pin, name)).split()[-1])
            files = self.tar_files(pin)
            self.assertEqual(
                [files.pop(f"NOT-INCLUDED-{n}.txt").decode() for n in (1, 2)],
                [f"/{name} was left out of this archive: a part of it is on the deny list.\n"
                 for name in ("large", "small")],
            )
            self.assertTrue(files == kept, flags)

    def test_a_tar_leaves_out_a_file_with_a_malformed_chunk(self):
        chunk, short = (self.local.put_block(os.urandom(size)) for size in (1 << 14, 9))

        def file_of(n):
            """Each chunk is declared to have 16 KiB, which the last one has not."""
            data = base64.b64encode(b"\x08\x02" + b"\x20\x80\x80\x01" * n).decode().rstrip("=")
            links = [{"Hash": {"/": chunk}, "Tsize": 1 << 14}] * (n - 1) + [{"Hash": {"/": short}, "Tsize": 9}]
            return self.put({"Data": {"/": {"bytes": data}}, "Links": links})

        last = self.local.add(b"after", pin=False)
        files = self.tar_files(self.pin(self.directory(("large", file_of(300)), ("small", file_of(9)), ("z", last))))
        self.assertEqual((sorted(files), files["z"]), (["NOT-INCLUDED-1.txt", "NOT-INCLUDED-2.txt", "z"], b"after"))
        self.assertIn(b"does not have its declared size", files["NOT-INCLUDED-1.txt"])

    def test_a_tar_goes_on_after_a_denied_shard(self):
        tree = self.tree({f"d/{i}": os.urandom(9) for i in range(60)} | {"z": b"after"})
        add = ("add", "-rQ", "--pin=false", "--max-directory-links=20", "--max-hamt-fanout=8")
        pin = self.pin(self.local.ipfs(*add, tree).strip())
        links = json.loads(self.local.ipfs("dag", "get", self.cid_at(pin, "d")))["Links"]
        self.deny(next(link["Hash"]["/"] for link in links if len(link["Name"]) == 1))
        files = self.tar_files(pin)
        self.assertEqual(files["z"], b"after")
        self.assertIn(b"A part of /d was left out", files["NOT-INCLUDED-1.txt"])
        self.assertTrue(30 < len(files) < 61, len(files))

    def test_a_link_to_a_tar_keeps_modes_and_times(self):
        tree = self.tree({"run": b"#!/bin/sh"})
        (tree / "run").chmod(0o4750)
        os.utime(tree / "run", (0, 1_000_000_000))
        root = self.local.ipfs("add", "-rQ", "--pin=false", "--preserve-mode", "--preserve-mtime", tree)
        pin = self.pin(root.strip())
        link = self.p.cli("link", pin["id"], "--tar").stdout.strip().removeprefix(self.p.url)
        with tarfile.open(fileobj=io.BytesIO(self.p.ask("GET", link, key="").body)) as tar:
            self.assertEqual([(m.mode, m.mtime) for m in tar if m.isfile()], [(0o750, 1_000_000_000)])

    def test_a_read_just_after_the_pin_waits_for_it(self):
        for _ in range(5):
            data = os.urandom(100)
            pin = self.p.pin(self.local.add(data, pin=False), zones=["local"])
            self.assertEqual(self.content({"id": pin}).body, data)


class Sessions(Downloads):
    options = {"auth_session_ttl": "2s"}

    def upload(self, key, meanwhile):
        """The last line of the reply."""
        connection = http.client.HTTPConnection("127.0.0.1", self.p.port, timeout=servers.PATIENCE)
        self.addCleanup(connection.close)

        def body():
            yield b'--b\r\nContent-Disposition: form-data; name="file"; filename="f"\r\n\r\n' + os.urandom(1000)
            until(lambda: any(c["Active"] and c["Command"] == "dag/import" for node in self.nodes
                              for c in node.rpc("diag/cmds").json), "the upload has begun")
            meanwhile()
            yield b"\r\n--b--\r\n"

        headers = {"Authorization": f"Bearer {key}", "Content-Type": "multipart/form-data; boundary=b"}
        connection.request("POST", "/v1/add", body(), headers)
        return json.loads(connection.getresponse().read().splitlines()[-1])

    def session(self):
        key = json.loads(self.p.cli("key", "create", "--owner", "admin", "--json").stdout)
        return key["id"], self.p.ask("POST", "/v1/sessions", key=key["key"]).json["token"]

    def await_expiry(self, token):
        until(lambda: self.p.ask("GET", "/v1/pins", key=token).status == 401, "the session has expired")

    def test_an_upload_outlasts_its_session_but_not_a_revocation(self):
        _, token = self.session()
        self.assertIn("id", self.upload(token, lambda: self.await_expiry(token)))
        key, token = self.session()
        refusal = self.upload(token, lambda: (self.await_expiry(token), self.p.cli("key", "revoke", key)))
        self.assertEqual(refusal["status"], 401)
        self.assertIn("revoked during the transfer", refusal["detail"])

    def test_a_download_outlasts_its_session_but_not_a_revocation(self):
        data = os.urandom(48 << 20)
        pin = self.add(self.file(data), "--zone=local")
        sessions = [self.session(), self.session()]
        expired, revoked = (self.begin(pin, key=token) for _, token in sessions)
        self.await_expiry(sessions[1][1])
        self.p.cli("key", "revoke", sessions[1][0])
        time.sleep(1)  # until the next check is due
        self.assertTrue(expired.read() == data)
        self.assertRaises((http.client.IncompleteRead, ConnectionResetError), revoked.read)

    def test_get_asks_for_the_rest_after_its_session_has_expired(self):
        data = os.urandom(3 << 20)
        pin = self.add(self.file(data), "--zone=local")
        wire = Wire(self.p.port)
        for command in (("get", pin["id"], "-o", str(dest := self.fresh())), ("cat", pin["id"])):
            _, token = self.session()
            wire.reset(cut_each=1 << 20, after_cut=lambda token=token: self.await_expiry(token))
            done = run(self.p, *command, PINFOLD_SERVER=wire.url, PINFOLD_KEY=token)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertTrue((done.stdout if command[0] == "cat" else dest.read_bytes()) == data)

    def test_a_resume_token_continues_only_its_own_download_until_a_revocation(self):
        pin, other = (self.add(self.site, "--zone=local") for _ in range(2))

        def begin(credential):
            resume = self.content(pin, key=credential, path="style.css").headers["Pinfold-Resume"]
            return lambda pin=pin, key=credential, path="style.css": self.content(
                pin, key=key, headers={"Pinfold-Resume": resume}, path=path
            )

        soon = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 4))
        key = json.loads(self.p.cli("key", "create", "--owner", "admin", "--expires", soon, "--json").stdout)
        by_key = begin(key["key"])
        (first_key, first), (_, second), (_, third) = (self.session() for _ in range(3))
        by_first, by_second, by_third = map(begin, (first, second, third))
        self.assertEqual(self.p.ask("DELETE", f"/v1/sessions/{second.split('.')[1]}").status, 204)
        self.await_expiry(third)
        self.await_expiry(key["key"])
        self.assertEqual([ask().status for ask in (by_key, by_first, by_second, by_third)], [200, 200, 401, 200])
        self.assertNotIn("Pinfold-Resume", by_first().headers)
        for change in ({"pin": other}, {"path": "index.html"}, {"key": third}, {"key": ""}):
            self.assertEqual(by_first(**change).status, 401, change)
        self.assertEqual(self.p.ask("GET", "/v1/sessions").json["sessions"], [])
        self.p.cli("key", "revoke", first_key)
        self.p.cli("key", "revoke", key["id"])
        self.assertEqual([ask().status for ask in (by_key, by_first, by_third)], [401, 401, 200])


if __name__ == "__main__":
    servers.main()
