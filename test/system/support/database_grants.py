"""The cases about a database user who is not a superuser, for the simulator and for real nodes."""
import re
import time

from database_user import PASSWORD, SUPERUSER, attention, manual_blocks
from servers import cid_of, until

PERMISSIONS_CACHE_S = 0.5  # more than tools/scylla sets


class GrantTests:
    def new_user(self, name):
        """Creates a role without permissions, and names the keyspace after it."""
        self.user = self.keyspace = name
        self.cql(f"CREATE ROLE {name} WITH PASSWORD = '{PASSWORD}' AND LOGIN = true")

    def follow(self, message):
        """Runs the last GRANT that a message or a log names."""
        grant = re.findall(r"`(GRANT [^`]+)`", message)[-1]
        self.cql(grant)
        time.sleep(PERMISSIONS_CACHE_S)
        return grant

    def test_a_user_who_may_not_create_the_keyspace_is_told_the_grant(self):
        self.new_user("founder")
        self.assertIn("`GRANT CREATE ON ALL KEYSPACES TO founder`", self.refused_start())
        checks = self.cluster_check(code=1)
        self.assertEqual([name for name, line in checks.items() if line["result"] == "failed"], ["tables"])
        self.assertIn("`GRANT CREATE ON ALL KEYSPACES TO founder`", checks["tables"]["told"])
        self.follow(self.command("schema", "apply", code=1))
        self.server().start().stop()

    def test_each_missing_permission_is_named_until_the_server_runs(self):
        self.new_user("guest")
        self.command("schema", "apply", user=SUPERUSER)
        self.assertIn("`GRANT SELECT ON KEYSPACE guest TO guest`", self.command("schema", "status", code=1))
        self.assertEqual(self.follow(self.refused_start()), "GRANT SELECT ON KEYSPACE guest TO guest")
        self.assertEqual(self.follow(self.refused_start()), "GRANT MODIFY ON KEYSPACE guest TO guest")
        p = self.server().start()
        self.assertEqual(self.follow(p.log.read_text()), "GRANT SELECT ON system.config TO guest")
        self.follow(until(lambda: attention(p).get("database_unchecked"), "it needs attention"))
        until(lambda: not attention(p), "nothing needs attention")

    def test_the_grants_of_the_manual_are_enough(self):
        self.user = "pinfold"
        (block,) = manual_blocks("scylladb.md", "Grants", "sql")
        for statement in block.splitlines():
            self.cql(statement.replace("'secret'", f"'{PASSWORD}'").replace("'dc1': 3", f"'dc1': {self.replicas}"))
        p = self.server().start()
        pin = p.pin(cid_of("granted"))
        until(lambda: p.status(pin) == "pinned", "it is pinned")
        p.unpin(pin)
        p.stop()
        self.assertNotRegex(p.log.read_text(), "permission|could not check")
        for command in ("schema apply", "schema upgrade --finish --drop-old", "store check --repair"):
            self.command(*command.split())
        paxos = 'SELECT promise FROM ipfs_pins."leases_v5$paxos"'
        self.assertIn("Only superusers", self.command("cql", paxos, code=1))
