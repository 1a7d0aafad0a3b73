#!/usr/bin/env python3
"""What the command line reads from files that other tools have written: links in token metadata, and keys of sites."""

import base64
import json
import subprocess

import servers
from servers import Pinfold, cid_of


class Readers(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        [cls.node] = servers.Kubos(cls.dir, 1).nodes
        cls.p = Pinfold(cls.dir, [cls.node.url]).start()
        cls.p.settle()

    def collection(self, name, *images):
        (folder := self.dir / name).mkdir()
        for n, image in enumerate(images):
            (folder / f"{n}.json").write_text(json.dumps({"image": image}))
        self.p.cli("add", "-r", str(folder), "--name", name, "--wait")
        return name

    def test_pin_refs_reads_each_form_of_a_link(self):
        cids = [cid_of(n) for n in range(5)]
        whole = f"ipfs://{cids[2]}"
        forms = [cids[0], f"{cids[1]}/1.png", [whole[:64], whole[64:]], f"IPFS://{cids[3]}"]
        name = self.collection("forms", *forms, f"https://example.com/cdn/ipfs/{cids[4]}/5.png")
        rows = map(json.loads, self.p.cli("pin", "refs", name, "--json", code=1).stdout.splitlines())
        self.assertEqual(sorted(row["cid"] for row in rows), sorted(cids))

    def test_pin_refs_names_a_link_that_it_cannot_read_but_no_web_address(self):
        cut = f"ipfs://{cid_of('cut')[:40]}"
        said = self.p.cli("pin", "refs", self.collection("cut", "a kite", cut), code=1).stderr
        self.assertRegex(said, f"/1.json.*{cut}")
        self.p.cli("pin", "refs", self.collection("web", "https://github.com/ipfs/kubo", "https://docs.ipfs.tech/"))

    def export(self, name, form):
        self.node.ipfs("key", "export", name, "-f", form, "-o", self.dir / "exported")
        return (self.dir / "exported").read_bytes()

    def import_key(self, data, site, **more):
        (self.dir / "key").write_bytes(data)
        return self.p.cli("publish", "--name", site, "--import-key", str(self.dir / "key"), **more).stderr

    def test_a_key_is_read_in_base64_and_as_an_editor_saves_it(self):
        binary, pem = "libp2p-protobuf-cleartext", "pem-pkcs8-cleartext"
        for n, (form, save) in enumerate((
            (binary, base64.b64encode),
            (binary, base64.encodebytes),
            (binary, lambda key: base64.b64encode(key).rstrip(b"=")),
            (binary, lambda key: base64.encodebytes(key).decode().replace("\n", "\r\n").encode("utf-8-sig")),
            (pem, lambda key: key.decode().encode("utf-8-sig")),
            (pem, base64.encodebytes),
        )):
            with self.subTest(n):
                name = self.node.ipfs("key", "gen", f"key{n}").strip()
                self.assertIn(name, self.import_key(save(self.export(f"key{n}", form)), f"site{n}"))

    def test_the_type_of_another_key_is_named(self):
        self.node.ipfs("key", "gen", "old", "--type", "rsa")
        binary = self.export("old", "libp2p-protobuf-cleartext")
        pem = self.export("old", "pem-pkcs8-cleartext")
        pkcs1 = subprocess.check_output(["openssl", "rsa", "-traditional"], input=pem, stderr=subprocess.DEVNULL)
        for data in (binary, base64.encodebytes(binary), pem, pkcs1):
            self.assertIn("type RSA", self.import_key(data, "old", code=1))
        self.assertIn("not an Ed25519 key", self.import_key(b"hello", "old", code=1))


if __name__ == "__main__":
    servers.main()
