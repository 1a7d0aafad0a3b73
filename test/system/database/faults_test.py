#!/usr/bin/env python3
"""faults_test.py CLASS... -- what may happen to a cluster that has the store: three real nodes of
Apache Cassandra, and 32 writers who go on meanwhile; see writers.py for what is checked.

Simulated is the same on what stands for ScyllaDB.  That, Short and Centres are what `make test-full` has time for.
Faults by chance go on for FAULTS_SECONDS (default: 60 in Simulated, 180 in Short, 1800 in Long).
"""
import concurrent.futures
import contextlib
import datetime
import json
import os
import pathlib
import subprocess
import time

import servers
import writers
from servers import Cassandra, FakeScylla, say, stays, until

BUILD = pathlib.Path(os.environ.get("BUILD_ROOT", servers.ROOT / "build"))


def skewed(seconds):
    """Environment of a program whose clock is that far ahead."""
    return {"LD_PRELOAD": str(BUILD / "test/lib/libskew_clock.so"), "SKEW_S": str(seconds)} if seconds else {}


class Served(writers.Story):
    """Pinfold on the nodes at `hosts`, and writers who are at work."""

    some = 100  # calls, that are to go well after each change

    def setUp(self):
        self.kubo = self.fake()
        self.keyspace = f"k{time.time_ns()}"
        self.pinfold = self.server(self._testMethodName).start()
        self.begin(32)
        self.go_on()

    def server(self, name, **options):
        pinfold = servers.Pinfold(self.dir / name, [self.kubo.url], store="scylla", scylla_hosts=",".join(self.hosts),
                                  scylla_keyspace=self.keyspace, scylla_lease="10s", scylla_connect_timeout="5s",
                                  http_workers="32", **options)
        self.addCleanup(pinfold.kill)
        return pinfold

    def go_on(self, calls=None):
        """That many more are answered."""
        calls = calls or self.some
        before = self.calls()
        until(lambda: self.calls() >= before + calls, f"{calls} more calls are answered")

    @contextlib.contextmanager
    def none_refused(self):
        """For a quorum of the nodes is there all the time."""
        self.pause()
        self.refused.clear()
        self.resume()
        yield
        self.go_on()
        self.assertEqual(self.refused, {})

    def says(self, why):
        until(lambda: why in self.pinfold.log.read_text(), f"it says {why!r}")

    def restart(self, skew=0):
        """Pinfold, with a clock that is as many seconds ahead."""
        self.pinfold.kill()
        self.pinfold.up_env = self.pinfold.env(key=False, **skewed(skew))
        self.pinfold.start()
        told = self.pinfold.tail().rsplit("\ntime=", 1)[1].split()[0]
        self.assertAlmostEqual(datetime.datetime.fromisoformat(told).timestamp() - time.time(), skew, delta=120)

    def finish(self):
        self.end()
        where = self.pinfold.command[self.pinfold.command.index("--store"):]

        def is_sound():
            # It goes from CID to CID, so that takes as long as there are many.
            check = subprocess.run([servers.PROGRAM, "store", "check", *where], env=self.pinfold.env(), text=True,
                                   capture_output=True, check=False)
            say(check.stdout + check.stderr)
            return check.returncode == 0 and "wrong     0\n" in check.stdout

        # A change that the last kill interrupted is completed when its wake row is due, within a minute.
        until(is_sound, "the store is sound", 60 + servers.PATIENCE)
        self.pinfold.stop()


class Simulated(Served):
    """Three nodes with shards and tablets, which do at any moment what real ones do rarely."""

    some = 30
    HARM = ("tablets split", "tablets move", "forget {node}", "event {node} UP",
            *(f"fault node={{node}} op={op} {what}" for op in ("EXECUTE", "BATCH") for what in (
                "do=after code=4352 times=20",  # a time-out, though it was done
                "do=error code=4352 times=20",  # and where it was not
                "do=error code=4097 times=20",  # overloaded
                "do=drop times=3", "do=delay ms=300", "do=close", "do=cut", "do=garbage", "do=quit")))

    def setUp(self):
        self.scylla = FakeScylla("--nodes", 3, "--shards", 2, "--replicas", 3, "--strict", "--user", "u", "--password", "first")
        self.addCleanup(self.scylla.stop)
        self.hosts, self.password = self.scylla.told["nodes"], self.dir / "password"
        self.password.write_text("first")
        super().setUp()

    def server(self, name):
        return super().server(name, scylla_port=str(self.scylla.port), scylla_timeout="5s", scylla_username="u",
                              scylla_password_file=str(self.password), scylla_password_without_tls="true")

    def order(self, order):
        say(order)
        self.assertEqual(self.scylla.order(order), "ok")

    def test_nothing_is_lost_whatever_nodes_answer(self):
        with self.none_refused():
            self.order("password second")
            self.order("down 1")
            self.order("up 1")
            self.says("password are incorrect")
        self.password.write_text("second")
        end = time.monotonic() + int(os.environ.get("FAULTS_SECONDS", 60))
        while time.monotonic() < end:
            self.restart()
            away = self.rand.sample((1, 2, 3), self.rand.choice((0, 1, 1, 2)))
            for harm in self.rand.sample(self.HARM, 10):
                self.order(harm.format(node=self.rand.randint(1, 3)))
                time.sleep(self.rand.uniform(0, 1))
            for verb in ("down", "up"):
                for node in away:
                    self.order(f"{verb} {node}")
                time.sleep(self.rand.uniform(0, 2))
            self.order("heal")
        self.restart()
        self.go_on()
        self.finish()


class Faults(Served):
    """One cluster of real nodes for all tests of a class, all of which run between them."""

    settings = {}  # of the nodes

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cassandra = Cassandra(cls.dir, 3, **cls.settings)
        cls.addClassCleanup(cls.cassandra.stop)
        cls.hosts = cls.cassandra.hosts

    def tell(self, verb, *nodes, **env):
        """To each node at the same time; "boot" returns when all see each other."""
        say(f"{verb} {nodes}")
        with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
            list(pool.map(lambda n: self.cassandra.run(verb, n, **env), nodes))

    def cql(self, statement, *more):
        where = self.pinfold.command[self.pinfold.command.index("--scylla-hosts"):]
        where[where.index("--scylla-connect-timeout") + 1] = "60s"  # a login over TLS is slow on a busy machine
        where[where.index("--scylla-lease") + 1] = "120s"  # it must be twice that
        return self.pinfold.cli("cql", *where, *more, statement).stdout

    # --- what happens ---------------------------------------------------------------------

    def a_node_is_slow(self, seconds):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            self.cassandra.run("pause", 3)
            time.sleep(0.5)
            self.cassandra.run("resume", 3)
            time.sleep(0.05)

    def rolling_restart(self, how):
        for node in (1, 2, 3):
            self.tell(how, node)
            self.go_on()
            self.tell("boot", node)
            self.go_on()

    def addresses_change(self):
        """In the end no node has its own."""
        self.tell("kill", 1, 2, 3)
        self.cassandra.run("swap", 1, 2)
        self.cassandra.run("swap", 2, 3)
        self.tell("boot", 1, 2, 3)

    def serves_again(self):
        """One that was started without a quorum gives up, maybe only when the nodes are back: it is started anew."""
        if (code := self.pinfold.process.poll()) is not None:
            self.assertEqual(code, 1, self.pinfold.tail())
            say("Pinfold has given up: " + self.pinfold.tail().splitlines()[-1])
            self.pinfold.start(wait=False)
        return self.pinfold.is_ready()

    def faults_by_chance(self, seconds):
        """Of one node at a time, and now and then of two; and Pinfold is killed at any moment."""
        end = time.monotonic() + int(os.environ.get("FAULTS_SECONDS", seconds))
        while time.monotonic() < end:
            nodes = self.rand.sample((1, 2, 3), self.rand.choice((1, 1, 1, 2)))
            harm, good = self.rand.choice((("kill", "boot"), ("pause", "resume")))
            self.tell(harm, *nodes)
            for _ in range(self.rand.randrange(4)):
                time.sleep(self.rand.uniform(0, 5))
                say("kill Pinfold")
                self.pinfold.kill()
                self.pinfold.start(wait=False)
            time.sleep(self.rand.uniform(0, 20))
            self.tell(good, *nodes)
            until(self.serves_again, "Pinfold serves")
            self.go_on()
            self.pause()
            self.check_each()
            self.resume()


class Short(Faults):
    """Nodes that want TLS and a password."""

    settings = {"auth": "1", "tls": "1"}
    some = 30

    def setUp(self):
        self.password = self.dir / "password"
        self.password.write_text("cassandra")
        super().setUp()

    def server(self, name, ca=None, **options):
        return super().server(name, scylla_username="cassandra", scylla_password_file=str(self.password), scylla_tls_enabled="true",
                              scylla_tls_ca_file=str(ca or self.cassandra.dir / "tls/ca.pem"), **options)

    def test_nothing_is_lost_whatever_happens_to_nodes(self):
        with self.none_refused():
            self.tell("pause", 3)
            self.go_on()
            self.tell("resume", 3)
            self.a_node_is_slow(5)
            self.tables_change()
            self.rolling_restart("stop")
            self.tell("kill", 1)
        self.restart(skew=600)
        self.go_on()
        self.tell("kill", 2)
        before = self.refused[503]
        until(lambda: self.refused[503] > before, "writes are refused")
        most = self.calls() + len(self.writers)  # the answer to each one's last may be on its way
        stays(lambda: self.calls() <= most, "none is acknowledged", 5)
        self.addresses_change()
        self.certificates_and_password_change()
        self.restart()
        self.faults_by_chance(180)
        self.finish()

    def tables_change(self):
        for change in ("ADD mine text", "WITH comment = 'changed'", "DROP mine"):
            self.cql(f"ALTER TABLE {self.keyspace}.pins_by_cid_v5 {change}")
            self.go_on()

    def certificates_and_password_change(self):
        """At first that of each node names the address which it had; then one restarts after the other."""
        self.says("IP address mismatch")
        self.restart_node(1)
        self.go_on()  # by itself
        with self.none_refused():
            self.restart_node(2, -1)
            self.says("certificate has expired")
            self.cql("ALTER ROLE cassandra WITH PASSWORD = 'another'")
            self.restart_node(3)
            self.says("Provided username cassandra and/or password are incorrect")
        self.pause()  # else busy nodes may take too long to say why
        self.does_not_start("password are incorrect")
        self.password.write_text("another")
        self.does_not_start("certificate", ca=servers.self_signed(self.dir, "stranger")[0])
        self.resume()

    def restart_node(self, n, *certificate):
        """With a new one."""
        self.cassandra.run("certify", n, *certificate)
        self.tell("kill", n)
        self.tell("boot", n)

    def does_not_start(self, why, **options):
        other = self.server("other", **options).start(wait=False)
        self.assertEqual(other.process.wait(servers.PATIENCE), 1)
        self.assertRegex(other.tail(), why)


class Long(Faults):
    def test_faults_by_chance(self):
        self.faults_by_chance(1800)
        self.finish()

    def test_all_nodes_restart_in_turn_three_times(self):
        with self.none_refused():
            for how in ("stop", "kill", "kill"):
                self.rolling_restart(how)
        self.finish()

    def test_nodes_come_back_with_other_addresses(self):
        self.addresses_change()
        self.go_on(200)
        self.finish()

    def test_a_node_hangs_for_a_minute_and_is_slow_for_half_a_minute(self):
        with self.none_refused():
            self.tell("pause", 2)
            time.sleep(60)
            self.tell("resume", 2)
            self.a_node_is_slow(30)
        self.finish()

    def test_the_clock_of_pinfold_is_ten_minutes_off(self):
        """What was written by it is changed and deleted by one that is right, and then the other way round."""
        for skew in (600, 0, -600, 0):
            self.restart(skew)
            self.go_on()
            self.pause()
            self.check_each()
            self.resume()
        self.finish()


class Clocks(Faults):
    """Nobody can make tables there for as long as a clock was ahead: a node of Cassandra dates its own version of them."""

    settings = {"internode_timeout": "false"}  # else nodes whose clocks differ do not know each other

    def time_of_node_3(self):
        row = self.cql("SELECT toUnixTimestamp(now()) AS ms FROM system.local", "--json", "--scylla-local-rack", "r3",
                       "--scylla-hosts", self.hosts[2])
        return json.loads(row)["ms"] / 1000

    def test_the_clock_of_a_node_is_ten_minutes_off(self):
        """It dates what is set on a condition, if it is the one that is asked."""
        for skew in (600, -600, 0):
            self.tell("kill", 3)
            self.tell("boot", 3, **skewed(skew))
            until(lambda: abs(self.time_of_node_3() - time.time() - skew) < 120, "its clock says so")
            self.go_on(200)
        self.finish()


class Centres(servers.Story):
    """Two data centres with a node each."""

    def test_a_copy_stays_until_the_other_data_centre_can_be_asked(self):
        cassandra = Cassandra(self.dir, 2, dcs="dc1 dc2")
        self.addCleanup(cassandra.stop)
        kubo = self.fake()
        pinfold = servers.Pinfold(self.dir / "one", [kubo.url], store="scylla", scylla_hosts=cassandra.hosts[0], scylla_local_dc="dc1",
                                  scylla_serial_consistency="local_serial",
                                  scylla_replication="{'class': 'NetworkTopologyStrategy', 'dc1': 1, 'dc2': 1}").start()
        self.addCleanup(pinfold.kill)
        pins = {name: pinfold.pin(servers.cid_of(name)) for name in ("removed", "kept for a while")}
        until(lambda: len(kubo.pins()) == 2, "both are pinned")
        pinfold.unpin(pins["removed"])
        until(lambda: len(kubo.pins()) == 1, "the node lets go of it")
        cassandra.run("pause", 2)
        pinfold.unpin(pins["kept for a while"])
        until(lambda: "data centre dc2" in pinfold.log.read_text(), "the other data centre is missed")
        pinfold.pin(cid := servers.cid_of("pinned alone"))
        until(lambda: cid in kubo.pins(), "pins go on")
        self.assertIn(servers.cid_of("kept for a while"), kubo.pins())
        cassandra.run("resume", 2)
        until(lambda: list(kubo.pins()) == [cid], "the node lets go of it")
        pinfold.stop()


if __name__ == "__main__":
    servers.main()
