"""The status of a pin shows a loss, and nodes in trouble are handled (rule R14)."""

import json
import subprocess
import time

import servers
from servers import Pinfold, cid_of, peer_id, stays, until


class Losses(servers.Story):
    def serve(self, n, **options):
        self.kubos = {peer_id(str(i)): self.fake("--id", peer_id(str(i))) for i in range(n)}
        options = {
            "peer_grace": "1h",
            "peer_suspect_after": "30s",
            "peer_down_after": "1m",
            "worker_compare": "1h",
            "worker_retry_min": "50ms",
            "worker_retry_max": "200ms",
            **options,
        }
        self.p = Pinfold(self.dir / self._testMethodName, [k.url for k in self.kubos.values()], **options).start()
        self.addCleanup(self.p.stop)
        self.p.await_nodes(n)
        return self.p

    def get(self, pin):
        return self.p.ask("GET", f"/v1/pins/{pin}").json

    def pin(self, name, codec=0x55, **fields):
        pin = self.p.pin(cid_of(name, codec), **fields)
        until(lambda: self.p.status(pin) == "pinned", "it is pinned")
        return pin

    def withdraw(self):
        for kubo in self.kubos.values():
            kubo.fault("fail", on="pin/add", text="no-provider")

    def usage(self):
        return self.p.ask("GET", "/v1/usage").json

    def invoiced_bytes(self):
        """By the usage events, from which invoices are computed."""
        return int(self.p.ask("GET", "/v1/usage/check").json["metered_bytes"])

    def test_a_pin_fails_with_a_node_that_is_removed(self):
        p = self.serve(2)
        pin, safe = self.pin("single"), self.pin("double", replicas={"min": 1, "max": 2})
        until(lambda: self.get(safe)["pinned_copies"] == 2, "the other has two copies")
        holder = self.get(pin)["copies"][0]["peer"]
        self.assertIn("all of them down", p.cli("peer", "rm", *self.kubos, "--lost", "--dry-run", code=2).stderr)
        self.withdraw()
        self.kubos[holder].stop()
        until(lambda: not p.ask("GET", f"/v1/peers/{holder}").json["up"], "the node is down")
        listed = p.cli("peer", "rm", holder, "--lost", "--dry-run")
        self.assertEqual([line.split()[0] for line in listed.stdout.splitlines()[1:]], [pin])
        self.assertEqual(p.status(pin), "pinned")
        self.assertRegex(p.cli("peer", "rm", holder, "--lost").stderr, "last copy of 1 pin.*pin ls --lost --all-owners")
        until(lambda: p.status(pin) == "failed", "the pin has failed")
        self.assertIn(pin, p.cli("pin", "ls", "--lost", "--all-owners").stdout)
        self.assertTrue(self.get(pin)["lost"])
        self.assertIn("no-provider", p.cli("pin", "get", pin).stdout)
        self.assertEqual(self.usage()["bytes"], 1000)
        self.assertEqual(p.status(safe), "pinned")

    def test_a_pin_fails_after_the_grace_and_recovers_with_its_node(self):
        p = self.serve(2, peer_suspect_after="3s", peer_down_after="3s", peer_grace="1s")
        pin = self.pin("single")
        holder = self.kubos[self.get(pin)["copies"][0]["peer"]]
        self.withdraw()
        holder.fault("close")
        until(lambda: p.status(pin) == "failed", "the pin has failed")
        self.assertEqual(self.usage()["bytes"], 0)
        self.assertEqual(self.invoiced_bytes(), 0)
        holder.fault("none")
        until(lambda: p.status(pin) == "pinned", "it has recovered")
        self.assertNotIn("lost", self.get(pin))
        until(lambda: self.usage()["bytes"] > 0, "it is charged again")
        self.assertEqual(self.invoiced_bytes(), self.get(pin)["size"])

    def test_single_copies_are_counted_and_raised(self):
        p = self.serve(2, peer_suspect_after="5s")
        tagged, _ = self.pin("a", tags=["keep"]), self.pin("b")
        p.pin(cid_of("c"), p.owner_key("ada"))
        until(lambda: "3 pins have a single copy" in p.cli("status").stdout, "the status says so")
        p.stop()
        p.start()
        until(lambda: "3 pins have a single copy" in p.log.read_text(), "the log says so")
        self.assertEqual(json.loads(p.cli("pin", "replicate", "2", "--tag", "keep", "--json").stdout)["raised"], 1)
        until(lambda: self.get(tagged)["pinned_copies"] == 2, "it has two copies")
        self.assertIn("Would raise 2 pins", p.cli("pin", "replicate", "2", "--all-owners", "--dry-run").stdout)
        self.assertIn("Raised 2 pins", p.cli("pin", "replicate", "2", "--all-owners").stdout)
        until(lambda: all(len(kubo.pins()) == 3 for kubo in self.kubos.values()), "all have two copies")
        self.assertNotIn("single copy", p.cli("status").stdout)

    def test_a_surviving_copy_counts_while_a_repair_fails(self):
        p = self.serve(2)
        pins = [self.pin(n, replicas=2) for n in range(8)]
        self.withdraw()
        loser, survivor = self.kubos.values()
        for n, pin in enumerate(pins):
            loser.order("lose", arg=cid_of(n))
            p.cli("pin", "update", pin, "--replicas", "1")
        until(
            lambda: not p.unsettled() and all(len(self.get(pin)["copies"]) == 1 for pin in pins),
            "it has settled",
            patience=60,
        )
        stays(lambda: self.usage()["pins"]["pinned"] == 8, "all are pinned", 2)
        self.assertEqual(len(survivor.pins()), 8)

    def test_a_drain_names_what_it_waits_for(self):
        p = self.serve(3)
        ada = p.owner_key("ada")
        greedy = p.pin(cid_of("greedy"), ada, replicas=9)
        until(lambda: all(kubo.pins() for kubo in self.kubos.values()), "each node has a copy")
        waited = p.cli("peer", "drain", peer_id("0"), "--wait", "--timeout", "1s", code=1).stderr
        self.assertIn(f"pin {greedy} of ada: it needs 9 copies, and only 2 other nodes may hold it", waited)
        self.assertIn("--allow-fewer", waited)
        p.cli("peer", "drain", peer_id("0"), "--allow-fewer", "--wait")
        self.assertEqual([len(kubo.pins()) for kubo in self.kubos.values()], [0, 1, 1])

    def test_a_fetch_that_is_cut_after_some_progress_backs_off(self):
        p = self.serve(1, worker_retry_min="1h", worker_retry_max="1h")
        kubo = self.kubos[peer_id("0")]
        kubo.fault("cut-late", on="pin/add")
        pin = p.pin(cid_of("cut"))
        until(
            lambda: any("next_retry" in copy for copy in self.get(pin)["copies"]), "it waits for its retry", patience=60
        )

    def test_pins_are_planned_when_the_nodes_return(self):
        p = self.serve(
            1, peer_suspect_after="2s", planner_recheck="1h", planner_sweep_interval="1h", planner_republish="1h"
        )
        kubo = self.kubos[peer_id("0")]
        kubo.fault("close")
        until(lambda: not p.peers()[0]["up"], "the node is silent")
        time.sleep(3)  # until the planner also knows
        pin = p.pin(cid_of("waits"))
        stays(lambda: not self.get(pin)["copies"], "it has no node", 1)
        kubo.fault("none")
        until(lambda: p.status(pin) == "pinned", "it is pinned", patience=50)

    def test_config_check_warns_of_timers(self):
        p = Pinfold(self.dir / "timers")
        checked = p.cli("config", "check", "--peer-suspect-after", "10s", key=False)
        self.assertIn("peer.suspect_after: should be longer than worker.report", checked.stderr)
        self.assertNotIn("should be", p.cli("config", "check", key=False).stderr)

    def test_an_origin_is_added_to_a_pin_that_has_failed(self):
        p = self.serve(1, worker_retry_min="1h", worker_retry_max="1h", origins_allow="127.0.0.0/8")
        kubo = self.kubos[peer_id("0")]
        first, second, third = (f"/ip4/127.0.0.{n}/tcp/4001/p2p/{peer_id('origin')}" for n in (1, 2, 3))
        self.withdraw()
        pin = p.pin(cid_of("far"), origins=[first])
        until(lambda: any("error" in copy for copy in self.get(pin)["copies"]), "the fetch has failed")
        p.cli("pin", "retry", pin, "--origin", second)
        until(lambda: second in kubo.order("dials").body.decode(), "the origin is dialled")
        self.assertEqual(self.get(pin)["origins"], [second, first])
        self.assertEqual(p.ask("PATCH", f"/v1/pins/{pin}", {"origins": ["nonsense"]}).status, 400)
        kubo.fault("none")
        p.cli("pin", "update", pin, "--origin", third)
        until(lambda: p.status(pin) == "pinned", "it is pinned")
        p.cli("pin", "update", pin, "--name", "renamed")
        self.assertEqual(p.ask("GET", f"/pins/{pin}").json["pin"]["origins"], [third])

    def test_an_unknown_codec_is_not_damage(self):
        p = self.serve(1)
        pin = self.pin("odd", codec=0x78)
        self.kubos[peer_id("0")].fault("fail", on="dag/get", times=1, text="no-decoder")
        self.assertIn("not checked: no-decoder", p.cli("pin", "verify", pin, "--wait", code=1).stdout)
        self.assertEqual(p.status(pin), "pinned")

    def test_the_wait_for_a_check_ends_when_its_node_goes_down(self):
        p = self.serve(1)
        pin, kubo = self.pin("slow"), self.kubos[peer_id("0")]
        kubo.fault("silent", on="block/get")
        waiting = subprocess.Popen(
            [servers.PROGRAM, "pin", "verify", pin, "--wait"], env=p.env(), stdout=subprocess.PIPE, text=True
        )
        self.addCleanup(servers.end_process, waiting)
        stays(lambda: waiting.poll() is None, "it waits", 1)
        kubo.stop()
        self.assertIn("not checked", waiting.communicate(timeout=servers.PATIENCE)[0])
        self.assertEqual(waiting.returncode, 1)

    def test_a_tenant_checks_only_its_own_pins_at_a_limited_rate(self):
        p = self.serve(1)
        ada, bob = p.owner_key("ada"), p.owner_key("bob")
        own, other = p.pin(cid_of("own"), ada), p.pin(cid_of("other"), bob)
        self.assertEqual(p.ask("POST", f"/v1/pins/{other}/verify", key=ada).status, 404)
        until(lambda: p.ask("POST", f"/v1/pins/{own}/verify", key=ada).status == 429, "the limit is reached", every=0)
        self.assertEqual(p.ask("POST", f"/v1/pins/{other}/verify", key=bob).status, 202)
        for path in ("/v1/risks", "/v1/peers/1/dependents"):
            self.assertEqual(p.ask("GET", path, key=ada).status, 403)


if __name__ == "__main__":
    servers.main()
