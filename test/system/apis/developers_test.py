"""The page for developers, the programs under examples/, and clients that are generated from the OpenAPI file."""

import json
import os
import re
import shutil
import subprocess
import tarfile
import time

import servers
import yaml
from developers import Application
from servers import ROOT, cid_of

EXAMPLES, GENERATED = ROOT / "examples", ROOT / "test/system/apis/generated"
PYTHON = ("env", "PINFOLD_PYTHON_PACKAGES=python-clients", ROOT / "tools/test-python")


class Programs(Application):
    def run_program(self, *command, **more):
        env = os.environ | {"PINFOLD_SERVER": self.p.url, "PINFOLD_KEY": self.key} | more
        env["no_proxy"] = "127.0.0.1," + env.get("no_proxy", "")
        out = subprocess.run(command, cwd=self.home, env=env, text=True, capture_output=True, check=False)
        self.assertEqual(out.returncode, 0, out.stdout + out.stderr)
        return out.stdout.strip()

    def go(self):
        return self.run_program(ROOT / "tools/kubo", "go")


class Examples(Programs):
    def uploads_lists_and_removes(self, *command):
        for name in ("top/a+b %20é.txt", 'top/sub/"c".txt', "top/.env", "top/z"):
            file = self.write(name, name)
        self.cli("pin", "add", "-", stdin="".join(cid_of(str(n)) + "\n" for n in range(120)))
        for path in (file, self.home / "top"):
            cid = self.cli("add", "-rnQ", path).stdout.strip()
            lines = self.run_program(*command, path).splitlines()
            self.assertEqual(lines[:2], [f"uploaded {self.gateway}/ipfs/{cid}", f"pin {cid} {path.name}"])
            self.assertEqual(len(lines), 123)
            self.assertNotIn(cid, [pin["cid"] for pin in self.own_pins()])

    def test_javascript(self):
        self.uploads_lists_and_removes("node", EXAMPLES / "javascript/upload.mjs")

    def test_python(self):
        self.uploads_lists_and_removes(*PYTHON, EXAMPLES / "python/upload.py")

    def test_go(self):
        self.run_program(self.go(), "vet", EXAMPLES / "go/upload.go")
        self.uploads_lists_and_removes(self.go(), "run", EXAMPLES / "go/upload.go")

    def test_the_commands_of_the_page(self):
        self.write("photo.jpg", "pixels")
        script = "".join(re.findall(r"```sh\n(.*?)```", (ROOT / "docs/developers.md").read_text(), re.S))
        self.run_program("bash", "-euo", "pipefail", "-c", script)
        avatar, album = self.own_pins()
        self.assertEqual((avatar["tags"], self.served(album["url"] + "/2027/photo.jpg")), (["avatar"], b"pixels"))

    def test_the_webhook_receiver(self):
        port = servers.free_port()
        hook = json.loads(self.cli("webhook", "add", f"http://127.0.0.1:{port}/", "--json").stdout)
        receiver = self.start_example("javascript/webhook.mjs", PORT=str(port), WEBHOOK_SECRET=hook["secret"])
        unsigned = {"webhook-id": "a", "webhook-timestamp": int(time.time()), "webhook-signature": "v1," + "A" * 44}
        self.assertEqual(servers.ask(port, "POST", "/", "{}", unsigned).status, 401)
        self.cli("webhook", "test", hook["id"])
        self.assertIn("test", receiver.stdout.readline())

    def test_the_steps_of_the_workflow(self):
        self.write("package.json", json.dumps({"scripts": {"build": "mkdir -p dist; echo $GITHUB_SHA >dist/a"}}))
        self.write("package-lock.json", json.dumps({"lockfileVersion": 3, "packages": {}}))
        with tarfile.open(self.home / "pinfold.tgz", "w:gz", compresslevel=0) as tar:
            tar.add(servers.PROGRAM, "pinfold-0/bin/pinfold")
        steps = yaml.safe_load((EXAMPLES / "ci/publish.yml").read_text())["jobs"]["publish"]["steps"]
        runner = {"RUNNER_TEMP": str(self.home), "PINFOLD_TARBALL": f"file://{self.home}/pinfold.tgz",
                  "npm_config_offline": "true", "HOME": str(self.home)}
        for commit in ("one", "two"):
            printed = [self.run_program("bash", "-ec", step["run"], GITHUB_SHA=commit, **runner) for step in steps[1:]]
            self.assertEqual(self.served(printed[-1] + "a"), f"{commit}\n".encode())


class GeneratedClients(Programs):
    def setUp(self):
        super().setUp()
        shutil.copytree(GENERATED, self.home, dirs_exist_ok=True)
        self.write("spec.json", self.p.ask("GET", "/v1/openapi.json").body.decode())

    def uploads_lists_and_removes(self, *command):
        self.assertEqual((self.run_program(*command), self.own_pins()), (f"{cid_of('generated')} a b", []))

    def test_each_operation_has_a_declared_tag(self):
        spec = json.loads((self.home / "spec.json").read_text())
        used = {item[method]["tags"][0] for item in spec["paths"].values() for method in set(item) - {"parameters"}}
        self.assertEqual(used, {tag["name"] for tag in spec["tags"]})

    def test_oapi_codegen(self):
        self.run_program(self.go(), *"tool oapi-codegen -generate types,client -package main -o a.go spec.json".split())
        self.uploads_lists_and_removes(self.go(), "run", ".")

    def test_openapi_python_client(self):
        self.run_program(*PYTHON, "-m", "openapi_python_client", "generate", "--path", "spec.json", "--meta", "none",
                         "--output-path", "pinfold_client", "--config", self.write("c.yml", "post_hooks: []"))
        self.uploads_lists_and_removes(*PYTHON, "client.py")

    def test_openapi_typescript(self):
        tools = self.run_program(ROOT / "tools/web", "path", ".bin")
        modules = self.run_program(ROOT / "tools/npm-pinned", "openapi-fetch", "openapi-fetch")
        (self.home / "node_modules").symlink_to(modules)
        self.run_program(f"{tools}/openapi-typescript", "spec.json", "-o", "openapi.d.ts")
        self.run_program(f"{tools}/tsc", "--strict", "--module", "nodenext", "--target", "es2022", "client.mts")
        self.uploads_lists_and_removes("node", "client.mjs")


if __name__ == "__main__":
    servers.main()
