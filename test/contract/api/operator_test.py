"""What operators order by the native API: peers, owners, care of the store."""
import concurrent.futures
import unittest

from probe import Probe, cid_of

NDJSON = "application/x-ndjson"
PEER_A = "12D3KooWGRUVh7SGNS5DPyoHWTt3ZVUWZRgBGx6rqG9eBeYDcL1Q"
PEER_B = "12D3KooWJbJFaZ1dwpuu9tQY3ELCCCpWMJc1dSRVbcMwhiLiFq7q"
PEER_C = "12D3KooWSsFKYVZFV9zmrLUPPsmZ9KhfLe2mRnNJzKVAqPkjZf1B"


class Operator(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.probe = Probe()

    @classmethod
    def tearDownClass(cls):
        cls.probe.stop()

    def ask(self, method, path, *args, headers=None, **kwargs):
        return self.probe.ask(method, path, *args, headers=headers, **kwargs)

    def assert_problem(self, reply, status, code):
        self.assertEqual((reply.status, reply.code), (status, code), reply.body)

    def wish(self, peer):
        return self.ask("GET", f"/v1/peers/{peer}").json["wish"]

    def test_an_order_reaches_the_peer_it_means_whatever_the_peers_are_named(self):
        for bad in ("2", "007", PEER_B):
            self.assert_problem(self.ask("PATCH", f"/v1/peers/{PEER_A}", {"name": bad}), 400, "invalid")
            self.assert_problem(self.ask("POST", "/v1/peers", {"id": PEER_A, "name": bad}), 400, "invalid")
        for peer in (PEER_A, PEER_B):
            self.assertEqual(self.ask("PATCH", f"/v1/peers/{peer}", {"name": "twin"}).status, 200)
        for method, verb in (("GET", ""), ("POST", "/drain"), ("POST", "/forget"), ("POST", "/gc"), ("DELETE", "")):
            reply = self.ask(method, "/v1/peers/twin" + verb)
            self.assert_problem(reply, 409, "conflict")
            self.assertIn(PEER_A, reply.json["detail"])
        self.assert_problem(self.ask("PATCH", "/v1/peers/twin", {"zone": "z"}), 409, "conflict")
        self.assertEqual((self.wish(PEER_A), self.wish(PEER_B)), ("active", "active"))
        self.ask("PATCH", f"/v1/peers/{PEER_B}", {"name": "other"})
        self.assertEqual(self.ask("POST", "/v1/peers/twin/pause").json["id"], PEER_A)
        self.assertEqual(self.ask("POST", "/v1/peers/2/drain").json["id"], PEER_B)
        self.assertEqual([self.ask("POST", f"/v1/peers/{p}/resume").status for p in ("1", "other")], [200, 200])

    def test_of_two_orders_to_a_peer_at_once_none_is_lost(self):
        path = f"/v1/peers/{PEER_B}"
        for n in range(60):
            verb, wish = (("drain", "draining"), ("resume", "active"))[n % 2]
            with concurrent.futures.ThreadPoolExecutor(2) as both:
                done = list(both.map(lambda order: self.ask(*order).status,
                                     (("POST", f"{path}/{verb}"), ("PATCH", path, {"zone": f"z{n}"}))))
            now = self.ask("GET", path).json
            self.assertEqual((done, now["wish"], now["zone"]), ([200, 200], wish, f"z{n}"))
        self.ask("POST", f"{path}/resume")

    def test_adding_a_peer_that_is_there_leaves_its_drain_and_its_pause_alone(self):
        for verb, wish in (("drain", "draining"), ("pause", "paused"), ("resume", "active")):
            self.ask("POST", f"/v1/peers/{PEER_B}/{verb}")
            reply = self.ask("POST", "/v1/peers", {"id": PEER_B, "zone": verb})
            self.assertEqual((reply.status, reply.json["wish"], reply.json["zone"]), (201, wish, verb))
            self.assertEqual(self.wish(PEER_B), wish)

    def test_how_many_fetches_a_peer_runs_is_set_and_given_back(self):
        path = f"/v1/peers/{PEER_A}"
        for given, shown in ((30, 30), (None, None), (1000, 1000), (0, None)):
            self.assertEqual(self.ask("PATCH", path, {"max_fetches": given}).json.get("max_fetches"), shown)
            self.assertEqual(self.ask("PATCH", path, {"zone": "z"}).json.get("max_fetches"), shown)
        for bad in (-1, 1001, "many"):
            self.assert_problem(self.ask("PATCH", path, {"max_fetches": bad}), 400, "invalid")

    def test_a_throttle_holds_until_its_end_or_until_it_is_lifted(self):
        add = lambda **more: self.ask("POST", "/v1/throttles", {"prefix": "3f", "per_second": 5, "for": "1h", **more})
        held = lambda: {t["prefix"]: t["per_second"] for t in self.ask("GET", "/v1/throttles").json["throttles"]}
        reply = add()
        self.assertEqual((reply.status, reply.json["per_second"]), (201, 5))
        self.assertEqual(add(per_second=7).status, 201)
        self.assertEqual(add(prefix="00", **{"for": "1ms"}).status, 201)
        self.probe.until(lambda: held() == {"3f": 7}, "the short one is over")
        for bad in ({"prefix": "3F"}, {"prefix": "3"}, {"prefix": "3f0"}, {"per_second": 0}, {"for": "8d"}, {"for": "0s"}, {"for": None}):
            self.assert_problem(add(**bad), 400, "invalid")
        self.assertEqual(self.ask("DELETE", "/v1/throttles/3f").status, 204)
        self.assert_problem(self.ask("DELETE", "/v1/throttles/3f"), 404, "not_found")
        self.assertEqual(held(), {})

    def test_the_busiest_prefix_comes_first(self):
        spread = self.ask("GET", "/v1/buckets", limit=2).json
        self.assertEqual((spread["prefixes"], spread["beyond_chance"], spread["cids"], spread["seconds"]), (256, 1, 256, 60))
        self.assertEqual(spread["counted"], "1970-01-02T00:00:00.000Z")
        self.assertEqual(spread["buckets"], [
            {"prefix": "ab", "cids": 1, "cids_ratio": 1.0, "events": 1000, "events_ratio": 256.0, "by_chance": False},
            {"prefix": "00", "cids": 1, "cids_ratio": 1.0, "events": 0, "events_ratio": 0.0, "by_chance": True}])
        spread = self.ask("GET", "/v1/buckets", bits=16).json
        self.assertEqual((spread["prefixes"], spread["buckets"][0]["prefix"], len(spread["buckets"])), (65536, "abcd", 100))
        self.assert_problem(self.ask("GET", "/v1/buckets", bits=9), 400, "invalid")
        self.assert_problem(self.ask("GET", "/v1/buckets", key=self.probe.new_key("write", "alice")), 403, "forbidden")

    def test_slo_lists_the_objectives_for_admins_only(self):
        report = self.ask("GET", "/v1/slo").json
        self.assertEqual(report["window_seconds"], 1800)
        self.assertEqual([(o["name"], o["target"]) for o in report["objectives"]],
                         [("pin_latency", 60), ("assign_latency", 30), ("drift", 0.005), ("hot_prefix", 3),
                          ("api_availability", 0.001), ("gateway_availability", 0.001)])
        self.assert_problem(self.ask("GET", "/v1/slo", key=self.probe.new_key("write", "alice")), 403, "forbidden")

    def test_a_peer_that_was_removed_is_not_there_until_it_is_added_again(self):
        path = f"/v1/peers/{PEER_C}"
        self.assertEqual(self.ask("POST", "/v1/peers", {"id": PEER_C, "name": "third"}).status, 201)
        self.assertEqual(self.ask("DELETE", path).status, 204)
        for order in (("GET", path), ("GET", "/v1/peers/third"), ("PATCH", path, {"zone": "z"}), ("POST", path + "/gc"),
                      *(("POST", f"{path}/{verb}") for verb in ("drain", "pause", "resume"))):
            self.assert_problem(self.ask(*order), 404, "not_found")
        self.assertEqual(self.ask("DELETE", path).status, 204)  # once more: it is
        self.assertEqual(self.ask("POST", path + "/forget").json["wish"], "forgotten")
        self.assertNotIn(PEER_C, [p["id"] for p in self.ask("GET", "/v1/peers").json["peers"]])
        self.assertEqual(self.ask("POST", "/v1/peers", {"id": PEER_C}).json["wish"], "active")
        self.assertEqual(self.ask("POST", path + "/forget").json["wish"], "forgotten")
        self.assertEqual(self.ask("GET", path).status, 404)

    def test_no_limit_is_another_thing_than_the_limit_for_all(self):
        path, usage = "/v1/owners/limits", {"Pinfold-Owner": "limits"}
        for given, shown in ((5, 5), (0, 0), (None, 1000000), (0, 0)):
            reply = self.ask("PATCH", path, {"max_pins": given})
            self.assertEqual((reply.status, reply.json["max_pins"]), (200, shown))
            self.assertEqual(self.ask("PATCH", path, {"priority": 1}).json["max_pins"], shown, "what is absent stays")
            self.assertEqual(self.ask("GET", "/v1/usage", headers=usage).json.get("max_pins", 0), shown)
        self.assertEqual(self.ask("GET", "/v1/owners/nobody").json["max_pins"], 1000000)

    def pages(self, path, name, **query):
        found, cursor = [], {}
        while cursor is not None:
            page = self.ask("GET", path, limit=1, **query, **cursor).json
            found += page[name]
            cursor = {"cursor": page["next"]} if "next" in page else None
        return found

    def test_whoever_has_settings_a_key_or_a_pin_is_listed(self):
        self.assertEqual(self.ask("PATCH", "/v1/owners/has-settings", {"priority": 3}).status, 200)
        self.probe.new_key("read", "has-a-key")
        for owner in ("has-pins", "has-settings"):
            self.assertEqual(self.ask("POST", "/v1/pins", {"cid": cid_of(owner)}, headers={"Pinfold-Owner": owner}).status, 202)
        owners = self.pages("/v1/owners", "owners")
        names = [o["owner"] for o in owners]
        self.assertEqual(names, sorted(set(names)))
        self.assertLessEqual({"has-a-key", "has-pins", "has-settings"}, set(names))
        self.assertNotIn("has-nothing", names)
        self.assertEqual([o["priority"] for o in owners if o["owner"] == "has-settings"], [3])

    def test_an_admin_lists_the_keys_of_all_owners(self):
        for owner in ("keys-a", "keys-b"):
            self.probe.new_key("read", owner)
        self.assertLessEqual({"keys-a", "keys-b"}, {k["owner"] for k in self.pages("/v1/keys", "keys", all_owners="true")})
        self.assertEqual({k["owner"] for k in self.pages("/v1/keys", "keys")}, {"admin"})
        both = self.ask("GET", "/v1/keys", all_owners="true", headers={"Pinfold-Owner": "keys-a"})
        self.assert_problem(both, 400, "invalid")

    def test_what_reads_the_whole_store_runs_once_at_a_time(self):
        lines = "".join('{"cid":"%s"}\n' % cid_of(f"whole {i}") for i in range(3000))
        self.assertEqual(len(self.ask("POST", "/v1/bulk/create", raw=lines).lines), 3000)
        check = ("POST", "/v1/store/check", {})

        def some_are_refused():
            with concurrent.futures.ThreadPoolExecutor(8) as pool:
                replies = list(pool.map(lambda _: self.ask(*check), range(8)))
            self.assertIn(200, [r.status for r in replies])
            for r in replies:
                if r.status != 200:
                    self.assert_problem(r, 409, "conflict")
            return any(r.status == 409 for r in replies)

        self.probe.until(some_are_refused, "two meet")
        self.assertEqual(self.ask(*check).status, 200)


if __name__ == "__main__":
    unittest.main()
