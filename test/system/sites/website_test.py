#!/usr/bin/env python3
"""production.md and then websites.md, with Caddy as its own certificate authority, a Vite build and Chromium."""

import json
import os
import re
import shutil
import signal
import ssl
import subprocess
import types

import servers
from balancers import replaced
from browser import FLAGS, expect, sync_playwright
from manual_examples import examples, run_script
from servers import ROOT, until
from sites import start_dht

PRODUCTION, WEBSITES, DOMAIN = "operating/production.md", "operating/websites.md", "www.example.org"
PAGE = '<!doctype html><h1></h1><p>{}</p><script type="module" src="/main.js"></script><!-- ' + "padding " * 200 + "-->"
SCRIPT = "fetch('/version.txt').then(r => r.text()).then(t => document.querySelector('h1').textContent = '{} ' + t);"


class Website(servers.Story):
    def setUp(self):
        self.nodes, self.dns = start_dht(self.dir, 3, self.addCleanup)
        self.p, self.gateway, self.https = servers.Pinfold(self.dir), servers.free_port(), servers.free_port()
        self.addCleanup(self.p.kill)
        self.caddy = None
        self.changes = {"/var/lib/pinfold": str(self.p.dir), "/etc/pinfold": str(self.dir), "/etc/caddy": str(self.dir),
                        "0.0.0.0:9480": f"127.0.0.1:{self.p.port}", ":9488": f":{self.gateway}"}
        self.changes |= {f"http://10.0.0.1{n}:5001": node.url for n, node in enumerate(self.nodes, 1)}

    def here(self, text):
        """The text of the manual, with the paths and addresses of this test."""
        return replaced(text, {old: new for old, new in self.changes.items() if old in text})

    def paste(self, script):
        root_shell = types.SimpleNamespace(
            url="", dir=self.p.dir, env=lambda **more: self.p.env(key=False, PINFOLD_SERVER=None, **more))
        return run_script(root_shell, "exec 2>&1; set +x\n" + self.here(script), self.dir)

    def restart_pinfold(self, config):
        if self.p.process:
            self.p.stop()
        (self.dir / "config.json").write_text(json.dumps(config))
        self.p.command = [servers.PROGRAM, "up", "--config", str(self.dir / "config.json")]
        self.p.start()
        self.p.await_nodes(3)

    def restart_caddy(self):
        local = ["admin off", "local_certs", "skip_install_trust", "default_bind 127.0.0.1", f"https_port {self.https}",
                 f"http_port {servers.free_port()}", "on_demand_tls {"]
        text = replaced(self.here((ROOT / "deploy/caddy/Caddyfile").read_text()), {"on_demand_tls {": "\n".join(local)})
        (self.dir / "Caddyfile").write_text(text)
        if self.caddy:
            servers.end_process(self.caddy, signal.SIGKILL)
        with open(log := self.dir / "caddy.log", "w") as output:
            self.caddy = subprocess.Popen(["caddy", "run"], cwd=self.dir, env=self.p.env(key=False), stderr=output)
        self.addCleanup(servers.end_process, self.caddy, signal.SIGKILL)
        until(lambda: "serving initial configuration" in log.read_text() or self.caddy.poll(), "Caddy has started")
        self.assertIsNone(self.caddy.poll(), log.read_text())

    def curl(self, url):
        """The head and the body; empty if the connection fails."""
        command = ["curl", "-si", "--compressed", "--noproxy", "*", "--cacert", self.authority, url,
                   "--connect-to", f":443:127.0.0.1:{self.https}"]
        return subprocess.run(command, capture_output=True, text=True, check=False).stdout

    def build(self, version):
        (self.dir / "public").mkdir(exist_ok=True)
        for name, text in (("index.html", PAGE), ("main.js", SCRIPT), ("public/version.txt", "{}")):
            (self.dir / name).write_text(text.format(version))
        modules = subprocess.check_output([ROOT / "tools/npm-pinned", "vite", "vite"], text=True).strip()
        subprocess.run([f"{modules}/.bin/vite", "build", "--logLevel", "error"], cwd=self.dir, check=True)

    def open_browser(self, *certificates):
        """Chromium caches nothing from a site whose certificate it does not trust."""
        (database := self.dir / ".pki/nssdb").mkdir(parents=True)
        for file in certificates:
            subprocess.run(["certutil", "-d", database, "-A", "-t", "C,,", "-n", file.stem, "-i", file], check=True)
        playwright = sync_playwright().start()
        self.addCleanup(playwright.stop)
        browser = playwright.chromium.launch(
            executable_path=os.environ.get("CHROMIUM") or shutil.which("chromium"), env=self.p.env(key=False),
            args=[*FLAGS, "--no-proxy-server", f"--host-resolver-rules=MAP * 127.0.0.1:{self.https}"])
        self.addCleanup(browser.close)
        return browser.new_page()

    def test_the_manual_leads_to_a_site_whose_updates_show_at_once(self):
        certificate, _ = servers.self_signed(self.dir, "server")
        self.p.context = ssl.create_default_context(cafile=certificate)
        self.restart_pinfold(config := json.loads(self.here(*examples(PRODUCTION, "json"))))
        self.paste(re.search("export PINFOLD_DATA[^`]*", (ROOT / "docs" / PRODUCTION).read_text())[0])

        self.restart_pinfold(config := config | json.loads(self.here(*examples(WEBSITES, "json"))))
        self.restart_caddy()
        self.authority = self.dir / ".local/share/caddy/pki/authorities/local/root.crt"
        publish, roll_back, export, add_domain, check = examples(WEBSITES, "sh")
        self.build(1)
        first = self.curl(re.search("https://.*", self.paste(publish))[0])
        self.assertRegex(first, "(?s)content-encoding: (zstd|gzip).*<p>1</p>")
        self.paste(export)
        link = re.search('"dnslink=(.*)"', self.paste(add_domain))[1]
        self.assertEqual(self.curl(f"https://{DOMAIN}/"), "", "an unproven domain gets no certificate")
        self.dns.links[DOMAIN] = link
        self.paste(check)
        self.assertIn("<p>1</p>", self.curl(f"https://{DOMAIN}/"))

        config["gateway"]["domain"] = "gw.example.net"
        self.restart_pinfold(config)
        address = re.search(r"https://k51.*\.ipns\.gw\.example\.net/", self.paste(publish))[0]
        self.assertEqual(self.curl(address), "", "a subdomain gets no certificate of its own")
        wildcard = servers.self_signed(self.dir, "wildcard", san="DNS:*.ipns.gw.example.net")
        (self.dir / "wildcard.pem").write_text("".join(file.read_text() for file in wildcard))
        self.restart_caddy()

        page = self.open_browser(self.authority, wildcard[0])
        for version, command in ((1, publish), (2, publish), (3, publish), (2, roll_back)):
            self.build(version)
            self.paste(command)
            for url in (address, f"https://{DOMAIN}/") * 2:
                page.goto(url)
                expect(page.locator("h1, p")).to_have_text([f"{version} {version}", str(version)])
        self.await_counted(self.p, 'gateway_requests_total{code="3xx"}')  # the browser has revalidated its cache
        self.p.process.send_signal(signal.SIGHUP)
        self.assertNotRegex(self.paste("pinfold status"), "gateway|sites_")
        self.p.stop()


if __name__ == "__main__":
    servers.main()
