"""The nodetool commands of the manual, as the REST calls that nodetool makes. Not every `scylla` program has it.

usage: nodetool_by_rest.py NODE COMMAND...   with the environment of tools/scylla
"""

import json
import pathlib
import subprocess
import sys
import urllib.parse

TOOL = pathlib.Path(__file__).resolve().parents[3] / "tools/scylla"


def main(node, *command):
    def rest(method, path, **query):
        url = f"{path}?{urllib.parse.urlencode(query)}"
        return subprocess.run([TOOL, "rest", node, method, url], stdout=subprocess.PIPE, check=True).stdout

    match command:
        case ["snapshot", "-t", tag, keyspace]:
            rest("POST", "/storage_service/snapshots", tag=tag, kn=keyspace, sf="false")
        case ["clearsnapshot", "-t", tag, keyspace]:
            rest("DELETE", "/storage_service/snapshots", tag=tag, kn=keyspace)
        case ["refresh", "--load-and-stream", keyspace, table]:
            rest("POST", f"/storage_service/sstables/{keyspace}", cf=table, load_and_stream="true")
        case ["cluster", "repair", keyspace]:
            for table in json.loads(rest("GET", "/column_family/")):
                if table["ks"] != keyspace or table["cf"].endswith("$paxos"):  # repaired with its base table
                    continue
                started = rest("POST", "/storage_service/tablets/repair", ks=keyspace, table=table["cf"], tokens="all")
                task = json.loads(rest("GET", f"/task_manager/wait_task/{json.loads(started)['tablet_task_id']}"))
                if task["state"] != "done":
                    sys.exit(f"the repair of {table['cf']} failed: {task}")
        case _:
            sys.exit(f"unknown nodetool command: {' '.join(command)}")


if __name__ == "__main__":
    main(*sys.argv[1:])
