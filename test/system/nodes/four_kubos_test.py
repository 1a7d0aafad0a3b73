#!/usr/bin/env python3
"""Four real Kubo nodes: three that Pinfold keeps pins on, and a user's own that has the content and
asks with `ipfs pin remote`.  What became of it is asked of the nodes, never of Pinfold.

usage: four_kubos_test.py FourKubos|OnCassandra    where the store is
"""
import concurrent.futures
import time

import four_kubos
import servers


class FourKubos(four_kubos.Cases):
    """With the embedded store."""


class OnCassandra(four_kubos.Cases):
    """The same with the store on three nodes, of which one is killed and comes back meanwhile."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.addClassCleanup(concurrent.futures.ThreadPoolExecutor(1).submit(cls.kill_and_revive).result)

    @classmethod
    def start_store(cls):
        cls.cassandra = servers.Cassandra(cls.dir, 3)
        cls.addClassCleanup(cls.cassandra.stop)

    @classmethod
    def pinfold_of(cls, name, kubos):
        return super().pinfold_of(name, kubos, store="scylla", scylla_hosts=",".join(cls.cassandra.hosts), scylla_keyspace=name)

    @classmethod
    def kill_and_revive(cls):
        servers.say("SIGKILL to Cassandra 1")
        cls.cassandra.run("kill", 1)
        time.sleep(30)
        cls.cassandra.run("boot", 1)
        servers.say("Cassandra 1 is back")


if __name__ == "__main__":
    servers.main()
