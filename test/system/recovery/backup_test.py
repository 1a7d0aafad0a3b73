"""Taking and restoring backups, with the commands of docs/operating/backup.md.

usage: backup_test.py Backups|AsRoot|Manual|ManualOnCassandra
"""

import io
import json
import os
import re
import shutil
import socket
import subprocess
import tarfile
import time

import released
import restores
import servers
from payments import ask
from restores import OFFLINE, held_cids
from servers import PROGRAM, ROOT, Pinfold, cid_of, until
from store_damage import empty_table
from tenants import audit


def pipe(p, *args, stdin=b"", code=0, **env):
    out = subprocess.run([PROGRAM, *args], env=p.env(**env), input=stdin, capture_output=True, check=False)
    assert out.returncode == code, out.stderr
    return out


class Backups(servers.Story):
    def setUp(self):
        self.home = self.dir / self._testMethodName

    def server(self):
        p = Pinfold(self.home, [self.fake().url]).start()
        self.addCleanup(p.kill)
        p.pin(cid_of("kept"))
        return p

    def test_offline_commands_keep_the_format(self):
        p = released.FIRST.unpack(self.home)
        backup, other = self.home / "backup", self.home / "other"
        before = (p.dir / "store/FORMAT").read_bytes()
        for args in (
            ["backup", backup],
            ["check"],
            ["check", "--repair"],
            ["export", "--all-owners", "--force", str(self.home / "pins.json")],
        ):
            p.cli("store", *map(str, args), "--data", str(p.dir), **OFFLINE)
        p.cli("store", "restore", str(backup), "--data", str(other), **OFFLINE)
        for store in (p.dir / "store", backup, other / "store"):
            self.assertEqual((store / "FORMAT").read_bytes(), before, store)

    def test_the_caller_writes_the_backup(self):
        """A server in a container, or with a private /tmp, shares no directory with the caller."""
        p = self.server()
        stream = pipe(p, "store", "backup", "-", "--server", p.url, "--key", p.key, **OFFLINE).stdout
        self.assertIn("FORMAT", tarfile.open(fileobj=io.BytesIO(stream)).getnames())
        until(lambda: not list(p.dir.glob("*backup*")), "the server has removed its checkpoint")

        other = Pinfold(self.home / "other", [self.fake().url])
        self.addCleanup(other.kill)
        other.dir.parent.mkdir()
        changed = stream.replace(b"rocksdb_version", b"rocksdb_versiom")
        for wrong in (stream[: len(stream) // 2], changed, b"no archive"):
            pipe(p, "store", "restore", "-", "--data", other.dir, stdin=wrong, code=1, **OFFLINE)
            self.assertFalse((other.dir / "store").exists())
        pipe(p, "store", "restore", "-", "--data", other.dir, stdin=stream, **OFFLINE)
        self.assertEqual([pin["cid"] for pin in ask(other.start(), "pin", "ls", owner="admin")], [cid_of("kept")])

    def test_a_wrong_backup_path_is_explained(self):
        p = self.server()
        series, absent = self.home / "series", self.home / "absent"
        for _ in range(2):
            p.cli("store", "backup", str(series), "--keep", "2")
        for path, code, text in (
            (series, 1, f"the newest is {max(series.glob('pinfold-*'))}"),
            (absent, 1, f"pinfold: cannot open {absent}: No such file"),
            ("", 2, "name a backup"),
        ):
            with self.subTest(text):
                self.assertIn(text, p.cli("store", "restore", str(path), "--dry-run", code=code, **OFFLINE).stderr)

    def test_json_reports_a_path_that_is_not_utf8(self):
        p, backup = self.server(), bytes(self.home) + b"/caf\xe9"
        for args in (["backup"], ["restore", "--dry-run"], ["restore", "--data", backup + b"-data"]):
            with self.subTest(args):
                result = json.loads(pipe(p, "store", *args, backup, "--json").stdout)
                self.assertEqual(result["backup"], f"{self.home}/caf\ufffd")

    def test_a_dry_run_reports_records_that_disagree(self):
        p = self.server()
        backup, data = self.home / "backup", ("--data", str(self.home / "other"))
        p.cli("store", "backup", str(backup))
        empty_table(backup, "owner_pins")
        said = p.cli("store", "restore", str(backup), "--dry-run", code=1, **OFFLINE).stderr
        self.assertIn("needs `pinfold store check --repair`", said)
        p.cli("store", "restore", str(backup), *data, **OFFLINE)
        p.cli("store", "check", "--repair", *data, **OFFLINE)
        p.cli("store", "check", *data, **OFFLINE)

    def test_a_dry_run_refuses_a_cut_archive_and_replaces_nothing(self):
        p = self.server()
        stream = pipe(p, "store", "backup", "-", "--server", p.url, "--key", p.key, **OFFLINE).stdout
        scratch = self.home / "scratch"
        dry_run = ("store", "restore", "-", "--dry-run", "--replace", "--data", p.dir)
        env = {"TMPDIR": str(scratch), **OFFLINE}
        self.assertIn(b"set TMPDIR", pipe(p, *dry_run, stdin=b"", code=1, **env).stderr)
        scratch.mkdir()
        pipe(p, *dry_run, stdin=stream[: len(stream) // 2], code=1, **env)
        self.assertEqual(json.loads(pipe(p, *dry_run, "--json", stdin=stream, **env).stdout)["pins"], 1)
        self.assertEqual([*scratch.iterdir(), *p.dir.glob("store.old-*")], [])

    def kill_a_restore(self, p, part, *args):
        command, env = [PROGRAM, "store", "restore", "-", *args], p.env(key=False, TMPDIR=str(self.home), **OFFLINE)
        with subprocess.Popen(command, env=env, stdin=subprocess.PIPE) as run:
            until(lambda: list(self.home.glob(part)), "the restore has begun")
            run.kill()

    def test_a_killed_dry_run_leaves_no_copy_of_the_store(self):
        self.kill_a_restore(self.server(), "pinfold-*/store.part", "--dry-run")
        until(lambda: not list(self.home.glob("pinfold-*")), "the copy is removed")

    def test_a_restore_names_what_a_killed_one_has_left(self):
        p, data = self.server(), self.home / "new"
        self.kill_a_restore(p, "new/store.part", "--data", data)
        (data / "store.restoring").unlink()  # as the previous release leaves it
        said = pipe(p, "store", "restore", "-", "--data", data, code=1, **OFFLINE).stderr
        self.assertRegex(said, b"store.part is an unfinished copy.*delete it")

    def test_no_server_starts_after_a_killed_restore_until_that_is_repeated(self):
        p = self.server()
        archive = pipe(p, "store", "backup", "-", "--data", p.dir, **OFFLINE).stdout
        p.stop()
        for part in "store.new-*", "store.part":
            if part == "store.part":
                shutil.rmtree(p.dir)  # as on a new machine
            self.kill_a_restore(p, f"{p.dir.relative_to(self.home)}/{part}", "--replace", "--data", p.dir)
            refused = subprocess.run(p.command, env=p.env(key=False), capture_output=True, timeout=60, check=False)
            self.assertIn(b"a restore of the store was interrupted", refused.stderr)
            pipe(p, "store", "restore", "-", "--replace", "--data", p.dir, stdin=archive, key=False, **OFFLINE)
            self.assertEqual([*p.dir.glob(part), *p.dir.glob("*.restoring")], [])
        self.assertEqual([pin["cid"] for pin in ask(p.start(), "pin", "ls", owner="admin")], [cid_of("kept")])

    def test_both_forms_verify_the_store(self):
        p = self.server()
        for n in range(50):
            p.pin(cid_of(n))
        scratch = self.home / "scratch"
        scratch.mkdir()
        server = ("--server", p.url, "--key", p.key)
        self.assertIn(b"verified", pipe(p, "store", "backup", "-", *server, TMPDIR=scratch, **OFFLINE).stderr)
        table = max((p.dir / "store").glob("*.sst"), key=lambda path: path.stat().st_size)  # the backup has flushed it
        with open(table, "r+b") as file:
            file.seek(20)
            changed = bytes(byte ^ 0xFF for byte in file.read(4))
            file.seek(20)
            file.write(changed)
        for target in (self.home / "backup", "-"):
            until(lambda: not (p.dir / "store/outgoing").exists(), "the server has removed its checkpoint")
            told = pipe(p, "store", "backup", target, *server, code=1, TMPDIR=scratch, **OFFLINE).stderr
            self.assertIn(b"is damaged", told)
            self.assertNotIn(b"verified", told)
        self.assertEqual(os.listdir(scratch), [])

    def test_a_data_directory_that_had_a_store_gets_no_empty_one(self):
        p = self.server()
        p.stop()
        shutil.rmtree(p.dir / "store")
        for state in ("missing", "empty, like a mount point"):
            with self.subTest(state):
                self.assertIn("--new-store", p.cli(*p.command[1:], code=1, patience=20).stderr)
                self.assertIn("--new-store", p.cli("store", "import", "--data", str(p.dir), code=1, **OFFLINE).stderr)
                self.assertEqual(list(p.dir.glob("store/*")), [])
            (p.dir / "store").mkdir(exist_ok=True)
        p.command.append("--new-store")
        p.start().pin(cid_of("new"))
        p.stop()
        self.assertEqual([pin["cid"] for pin in ask(p.start(), "pin", "ls", owner="admin")], [cid_of("new")])

    def test_a_replacement_verifies_first_and_keeps_the_old_store(self):
        p = self.server()
        archive = pipe(p, "store", "backup", "-", "--data", p.dir, **OFFLINE).stdout
        p.pin(cid_of("later"))
        restore = ("store", "restore", "-", "--data", p.dir)
        self.assertIn(b"stop it", pipe(p, *restore, "--replace", stdin=archive, code=1, **OFFLINE).stderr)
        p.stop()
        self.assertIn(b"--replace", pipe(p, *restore, stdin=archive, code=1, **OFFLINE).stderr)
        before = {path: path.read_bytes() for path in p.dir.glob("store*/*")}
        pipe(p, *restore, "--replace", stdin=archive[: len(archive) // 2], code=1, **OFFLINE)
        self.assertEqual({path: path.read_bytes() for path in p.dir.glob("store*/*")}, before)

        old = json.loads(pipe(p, *restore, "--replace", "--json", stdin=archive, **OFFLINE).stdout)["old_store"]
        exported = p.cli("store", "export", "--all-owners", "--force", "--rocksdb-path", old, **OFFLINE).stdout
        self.assertIn(cid_of("later"), exported)
        pipe(p, *restore, "--replace", stdin=archive, **OFFLINE)
        self.assertEqual(len(list(p.dir.glob("store.old-*"))), 2)
        shutil.rmtree(p.dir / "store")
        pipe(p, *restore, "--replace", stdin=archive, **OFFLINE)
        self.assertEqual([pin["cid"] for pin in ask(p.start(), "pin", "ls", owner="admin")], [cid_of("kept")])

    def test_a_backup_that_is_cut_is_recorded_as_aborted(self):
        p = self.server()
        meta = [{f"k{n}": os.urandom(450).hex() for n in range(16)} for _ in range(1500)]  # more than sockets buffer
        lines = "".join(json.dumps({"cid": cid_of(n), "meta": m}) + "\n" for n, m in enumerate(meta))
        p.cli("pin", "add", "-", stdin=lines)
        with socket.socket() as client:
            client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            client.connect(("127.0.0.1", p.port))
            head = f"GET /v1/store/backup HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer {p.key}\r\n\r\n"
            client.sendall(head.encode())
            self.assertIn(b" 200 ", client.recv(100))

        def outcomes():
            return sorted(r["outcome"] for r in audit(p) if r["operation"] == "GET /v1/store/backup")

        until(lambda: outcomes() == ["aborted", "started"], "the end is recorded")

    def test_a_tenant_gets_no_backup(self):
        p = self.server()
        self.assertEqual(p.ask("GET", "/v1/store/backup", key=p.owner_key("acme")).status, 403)

    def test_a_series_keeps_the_newest_and_the_metric_shows_the_last(self):
        p, series = self.server(), self.home / "series"

        def last():
            return int(
                re.search(rb"^store_last_backup_timestamp_seconds\S* (\d+)", p.ask("GET", "/metrics").body, re.M)[1]
            )

        self.assertEqual(last(), 0)
        for name in ("pinfold-000008-20990101T000000Z", "pinfold-000009-20200102T000000Z", "notes"):
            (series / name).mkdir(parents=True)
        started = int(time.time())
        made = json.loads(p.cli("store", "backup", str(series), "--keep", "2", "--json", "--data", str(p.dir)).stdout)
        self.assertEqual(
            sorted(os.listdir(series)), ["notes", "pinfold-000009-20200102T000000Z", os.path.basename(made["backup"])]
        )
        until(lambda: last() >= started, "the metric has the time")

    def back_up_into(self, series, p, keep=2, code=0):
        return p.cli("store", "backup", str(series), "--keep", str(keep), "--data", str(p.dir), code=code).stderr

    def test_a_series_refuses_another_store_and_accepts_the_restored_one(self):
        p, series = self.server(), self.home / "series"
        p.pin(cid_of("second"))
        p.unpin(p.pin(cid_of("removed")))
        store_id = p.ask("GET", "/v1/status").json["store_id"]
        for _ in range(2):
            self.back_up_into(series, p)
        real = sorted(os.listdir(series))
        (series / "pinfold-000003-20200101T000000Z").mkdir()  # says nothing about the store
        p.stop()
        shutil.rmtree(p.dir)
        p = Pinfold(self.home, [self.fake().url]).start()
        self.addCleanup(p.kill)
        for source in ("a server", "a directory"):
            with self.subTest(source):
                self.assertRegex(self.back_up_into(series, p, code=1), f"another store.*{store_id}.*Restore")
                self.assertEqual(sorted(os.listdir(series))[:-1], real)
            if source == "a server":
                self.assertRegex(p.ask("GET", "/metrics").body, rb"(?m)^store_last_backup_timestamp_seconds\S* 0$")
                p.stop()

        told = p.cli("store", "restore", str(series / real[-1]), "--replace", "--data", str(p.dir), **OFFLINE).stderr
        self.assertIn(f"It has the id {store_id} and 2 pins.", told)
        self.back_up_into(series, p, keep=1)
        self.assertEqual([name[:14] for name in os.listdir(series)], ["pinfold-000004"])

    def test_a_mixed_series_loses_only_backups_of_this_store(self):
        """Earlier releases added to the series of any store."""
        series = self.home / "series"
        earlier = released.FIRST.unpack(self.home / "earlier")
        other, damaged, own = (series / f"pinfold-00000{n}-20200101T000000Z" for n in (1, 2, 3))
        for copy in (other, damaged):
            shutil.copytree(earlier.dir / "store", copy)
        (damaged / "CURRENT").write_text("damaged")
        p = self.server()
        self.assertIn("another store", self.back_up_into(series, p, code=1))
        p.cli("store", "backup", str(own), "--data", str(p.dir))
        told = self.back_up_into(series, p, keep=1)
        self.assertEqual([path.exists() for path in (other, damaged, own)], [True, True, False])
        self.assertIn(f"Kept {other}", told)

    def test_offline_commands_name_their_store(self):
        p = self.server()
        p.stop()
        shutil.copytree(p.dir, self.home / ".pinfold")
        for args in (["check"], ["export", "--all-owners", "--force", str(self.home / "pins.json")]):
            self.assertIn(str(self.home / ".pinfold/store"), p.cli("store", *args).stderr)
        self.assertIn("--data", p.cli("store", "mark-restored", code=2).stderr)


class AsRoot(servers.Story):
    def test_offline_commands_leave_the_files_to_the_owner_of_the_data_directory(self):
        p = Pinfold(self.dir, [self.fake().url]).start()
        p.stop()
        subprocess.run(["chown", "-R", "9480:9480", p.dir], check=True)

        def run(*args):
            p.cli("store", *args, "--data", str(p.dir), **OFFLINE)
            self.assertEqual({path.stat().st_uid for path in p.dir.rglob("*")}, {9480}, args)

        run("backup", str(self.dir / "backup"))
        shutil.rmtree(p.dir / "store")
        run("restore", str(self.dir / "backup"))
        run("restore", str(self.dir / "backup"), "--replace")
        run("check", "--repair")
        run("mark-restored")

    def test_a_series_that_only_root_can_read_is_refused(self):
        home = self.dir / "unreadable"
        p, series = Pinfold(home, [self.fake().url]).start(), home / "series"
        p.stop()
        command = ["store", "backup", str(series), "--keep", "2", "--data", str(p.dir)]
        p.cli(*command, **OFFLINE)
        self.dir.chmod(0o755)
        subprocess.run(["chown", "-R", "9480:9480", home], check=True)
        (backup,) = series.iterdir()
        os.chown(backup, 0, 0)

        def as_service():
            env = p.env(**OFFLINE)
            return subprocess.run([PROGRAM, *command], env=env, user=9480, capture_output=True, text=True, check=False)

        refused = as_service()
        self.assertEqual((refused.returncode, list(series.iterdir())), (1, [backup]), refused.stderr)
        self.assertIn("give this user read and write access", refused.stderr)
        os.chown(backup, 9480, 9480)
        p.cli(*command, **OFFLINE)  # one backup by root does not stop the service's
        self.assertEqual(as_service().returncode, 0)


class Pasting(restores.WithWorkers):
    """Runs each line of the manual.  The test plays the service manager and the container engine."""

    def blocks(self, heading, page="backup.md"):
        section = (ROOT / "docs/operating" / page).read_text().split(f"## {heading}\n")[1].split("\n## ")[0]
        return re.findall(r"^```sh\n(.*?)^```", section, re.S | re.M)

    def actions(self):
        unit = (ROOT / "deploy/systemd/pinfold-backup.service").read_text()
        return {
            "sudo systemctl start pinfold-backup": lambda: self.shell(re.search("ExecStart=/usr/bin/(.*)", unit)[1]),
            "sudo systemctl stop pinfold": self.p.stop,
            "sudo systemctl start pinfold": self.p.start,
            "docker compose stop pinfold": self.p.stop,
            "docker compose up -d --wait pinfold": self.p.start,
        }

    def replacements(self):
        return {
            "sudo ": "",
            "docker compose exec -T pinfold ": "",
            "docker compose exec pinfold ": "",
            "docker compose run --rm -T pinfold": "pinfold",
            "/var/lib/pinfold": self.p.dir,
            "~/.pinfold": self.p.dir,
            "~/pinfold-backups": self.home / "pinfold-backups",
            "pinfold resume": "pinfold resume --yes",
            "/var/backups/pinfold": self.home / "backups",
            "/etc/pinfold/config.json": self.home / "config.json",
        }

    def shell(self, line):
        for old, new in self.replacements().items():
            line = line.replace(old, str(new))
        env = self.p.env(
            PINFOLD_DATA=str(self.p.dir), PATH=f"{os.path.dirname(PROGRAM)}:{os.environ['PATH']}", **OFFLINE
        )
        done = subprocess.run(
            ["bash", "-ec", line],
            env=env | self.more_env(),
            cwd=self.home,
            capture_output=True,
            text=True,
            stdin=subprocess.DEVNULL,
            check=False,
        )
        self.assertEqual(done.returncode, 0, line + done.stdout + done.stderr)
        return done.stdout

    def more_env(self):
        return {}

    def paste(self, block):
        for line in block.splitlines():
            command = line.split("  #")[0].strip()
            self.actions().get(command, lambda command=command: self.shell(command))()

    def lose_and_recover(self, back_up, restore, config=None):
        (self.home / "config.json").write_text(json.dumps(config or {}))
        kubo = self.node("a")
        old = self.pin("old")
        self.paste(back_up)
        new = self.pin("new")
        restore()
        self.assertEqual(self.p.ask("GET", "/v1/status").json["waiting"], [])
        until(lambda: restores.found(self.p) == dict.fromkeys(new, "pinned"), "the newer content is kept")
        self.assertEqual([pin["cid"] for pin in ask(self.p, "pin", "ls", owner="admin")], list(old))
        self.assertEqual(set(kubo.pins()), old | new)


class Manual(Pasting):
    def follow(self, heading):
        self.start()
        back_up, restore = self.blocks(heading)
        self.assertLessEqual(len(restore.splitlines()), 4)
        self.lose_and_recover(back_up, lambda: self.paste(restore))

    def test_with_the_package(self):
        self.follow("With the package")

    def test_with_the_tarball_after_the_store_is_lost(self):
        self.start()
        back_up, restore, resume = self.blocks("With the tarball or from source")

        def lose_and_restore():
            self.p.stop()
            shutil.rmtree(self.p.dir / "store")
            self.paste(restore)
            self.p.start()
            self.paste(resume)

        self.lose_and_recover(back_up, lose_and_restore)

    def test_in_a_container(self):
        self.follow("In a container")

    def test_sorting_out_the_newer_content_and_resuming_billing(self):
        self.start()
        self.p.cli("price", "set", "basic", "--currency", "USD", "--rate", "1")
        kubo = self.node("a")
        restores.back_up(self.p)
        new = self.pin("new")
        restores.restore(self.p)
        self.p.start()
        until(lambda: held_cids(self.p) == new, "the newer copy is listed")
        self.paste("".join(self.blocks("After a restore")))
        until(lambda: not self.p.ask("GET", "/v1/status").json["waiting"], "nothing waits any more")
        until(lambda: [pin["status"] for pin in ask(self.p, "pin", "ls", owner="restored")] == ["pinned"], "adopted")
        self.assertEqual(set(kubo.pins()), new)

    def test_the_drill_leaves_the_real_store_and_nodes_alone(self):
        self.start()
        kubo = self.node("a")
        pins = self.pin("a", "b")
        restores.back_up(self.p)
        pins |= self.pin("newer")
        real = {"PINFOLD_ROCKSDB_PATH": str(self.p.dir / "store"), "PINFOLD_SERVER": self.p.url}
        self.more_env = lambda: {"BACKUP": str(self.home / "backup"), "TMPDIR": str(self.home), **real}
        (drill,) = self.blocks("A restore drill")
        said = self.shell("exec 2>&1\n" + drill)
        self.assertRegex(said, r"\AThe backup .* can be restored. Nothing was changed.\nIt has .* and 2 pins.\n\Z")
        self.assertNotIn("restored", self.p.ask("GET", "/v1/status").json)
        self.assertEqual((set(kubo.pins()), list(self.home.glob("pinfold-backup-*"))), (pins, []))


class ManualOnCassandra(Pasting):
    def actions(self):
        return {
            "sudo systemctl stop cassandra": lambda: self.cassandra.run("stop"),
            "sudo systemctl start cassandra": lambda: self.cassandra.run("boot", 1),
        }

    def replacements(self):
        return super().replacements() | {
            "nodetool": f"{ROOT}/tools/cassandra nodetool",
            "/var/lib/cassandra": self.cassandra.dir / "node1/data",
            "/var/backups/ipfs_pins": self.home / "ipfs_pins",
        }

    def more_env(self):
        return {name: value for name, value in self.cassandra.env.items() if name.startswith("CASSANDRA")} | {
            "CASSANDRA_CACHE": os.environ.get("CASSANDRA_CACHE", os.path.expanduser("~/.cache/pinfold/cassandra"))
        }

    def test_a_real_snapshot(self):
        self.cassandra = servers.Cassandra(self.dir, 1, jmx_port=str(servers.free_port()))
        self.addCleanup(self.cassandra.stop)
        replication = "{'class': 'SimpleStrategy', 'replication_factor': 1}"
        self.start(store="scylla", scylla_hosts=self.cassandra.hosts[0], scylla_replication=replication)
        back_up, replace_files, mark = self.blocks("On Cassandra", "cluster-backup.md")
        self.paste(back_up)  # the day before

        def restore():
            self.p.stop()
            self.paste(replace_files + mark)
            self.p.start()
            self.p.cli("resume", "--yes")

        self.lose_and_recover(
            back_up, restore, {"store": {"kind": "scylla", "scylla": {"hosts": self.cassandra.hosts}}}
        )


if __name__ == "__main__":
    servers.main()
