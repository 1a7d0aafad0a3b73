#!/usr/bin/env python3
"""tools/kubo, which starts the real nodes of the other tests."""

import json
import pathlib

import servers


class Ports(servers.Story):
    def test_a_node_moves_if_another_daemon_answers_on_its_port(self):
        kubos = servers.Kubos(self.dir, 2)
        first, second = kubos.nodes
        second.kill()
        second.configure("Addresses.API", [f"/ip4/127.0.0.1/tcp/{first.port}"])
        (pathlib.Path(kubos.dir) / "node2/port").write_text(str(first.port))
        second.boot()
        moved = servers.Kubo(kubos, json.loads(kubos.run("status").splitlines()[1]))
        self.assertEqual(moved.rpc("id").json["ID"], second.id)


if __name__ == "__main__":
    servers.main()
