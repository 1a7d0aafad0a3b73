#!/usr/bin/env python3
"""`make install` gives a program that pins content outside the checkout, and `make uninstall` removes it."""

import os
import subprocess

import servers


class Install(servers.Story):
    def tool(self, *args):
        subprocess.run([servers.ROOT / "tools/install", *args, self.dir / "root/opt"], check=True)

    def files(self):
        root = self.dir / "root/opt"
        return sorted(str(path.relative_to(root)) for path in root.rglob("*") if path.is_file())

    def check_example(self, static):
        lib, program = self.dir / "root/opt/lib", self.dir / "pinset"
        query = f"pkg-config {static} --cflags --libs {lib}/pkgconfig/pinfold.pc"
        flags = subprocess.check_output(query.split(), text=True)
        flags = flags.replace("-lpinfold", "-l:libpinfold.a") if static else f"{flags} -Wl,-rpath,{lib}"
        subprocess.run(["cc", servers.ROOT / "examples/pinset.c", *flags.split(), "-o", program], check=True)
        done = subprocess.run([program, '{"scylladb": {"port": 70000}}'], capture_output=True, text=True)
        self.assertEqual(done.returncode, 1)
        self.assertIn("store.scylla.port", done.stderr)

    def test_install_pin_and_uninstall(self):
        self.tool()
        peer = ["bin/ipfs-cluster-scylla"] if (servers.ROOT / "build/ipfs-cluster-scylla").exists() else []
        names = ("auth", "cluster", "payments", "peers", "pins")
        protos = [f"share/pinfold/proto/pinfold/v1/{name}.proto" for name in names]
        self.assertEqual(self.files(), [
            *peer, "bin/pinfold", "include/pinfold.h", "lib/libpinfold.a", "lib/libpinfold.so", "lib/libpinfold.so.0",
            "lib/pkgconfig/pinfold.pc",
            "share/bash-completion/completions/pinfold", "share/fish/vendor_completions.d/pinfold.fish",
            "share/man/man1/pinfold.1", *protos, "share/zsh/site-functions/_pinfold"])
        self.assertTrue((self.dir / "root/opt/share/zsh/site-functions/_pinfold").read_text().startswith("#compdef"))
        self.check_example("")
        self.check_example("--static")

        os.chdir(self.dir)
        servers.PROGRAM = str(self.dir / "root/opt/bin/pinfold")
        kubos = servers.Kubos(self.dir, 1)
        self.addCleanup(kubos.stop)
        [node] = kubos.nodes
        pinfold = servers.Pinfold(self.dir, [node.url]).start()
        self.addCleanup(pinfold.stop)
        pinfold.await_nodes(1)
        cid = node.put_block(b"installed")
        pinfold.cli("pin", "add", cid, "--wait")
        self.assertIsNotNone(node.pinned(cid))

        self.tool("--remove")
        self.assertEqual(self.files(), [])


if __name__ == "__main__":
    servers.main()
