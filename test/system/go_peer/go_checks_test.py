"""The checks of go/ that need no database."""

import os
import shutil
import subprocess

import servers

GO = servers.ROOT / "tools/go"


class Checks(servers.Story):
    def test_gofmt_and_vet_find_nothing(self) -> None:
        goroot = subprocess.check_output([GO, "env", "GOROOT"], text=True).strip()
        self.assertEqual(subprocess.check_output([f"{goroot}/bin/gofmt", "-l", servers.ROOT / "go"]), b"")
        self.assertEqual(subprocess.run([GO, "vet", "./..."]).returncode, 0)

    def test_libp2p_does_not_leak_inbound_connections(self) -> None:
        """Before v0.52.0, a connection that closed right after its handshake kept its place in the limit."""
        module = "github.com/libp2p/go-libp2p"
        version = subprocess.check_output([GO, "list", "-m", "-f", "{{.Version}}", module], text=True)
        self.assertGreaterEqual(tuple(map(int, version.removeprefix("v").split(".")[:2])), (0, 52))

    def test_consensus_tests_pass(self) -> None:
        """Without the race detector, for which all of ipfs-cluster would have to be compiled again."""
        self.assertEqual(subprocess.run([GO, "check", "-count=1", "./consensus/..."]).returncode, 0)

    def test_a_program_finds_the_installed_library_through_pkg_config(self) -> None:
        """The flags of cgo alone, because all of ipfs-cluster would have to be compiled again."""
        prefix, program = self.dir / "prefix", self.dir / "program"
        subprocess.run([servers.ROOT / "tools/install", prefix], check=True, stdout=subprocess.DEVNULL)
        source = (servers.ROOT / "go/state/scyllastate/call.go").read_text()
        flags = "".join(f"// {line}\n" for line in source.splitlines() if line.startswith("#cgo"))
        program.mkdir()
        (program / "go.mod").write_text("module program\n")
        (program / "main.go").write_text(
            f'package main\n\n{flags}// #include <pinfold.h>\nimport "C"\n\n'
            "func main() { C.pinfold_call_free(C.pinfold_call_new()) }\n"
        )
        go = subprocess.check_output([servers.ROOT / "tools/kubo", "go"], text=True).strip()
        env = os.environ | {"PKG_CONFIG_PATH": f"{prefix}/lib/pkgconfig", "LD_LIBRARY_PATH": f"{prefix}/lib"}
        self.assertEqual(subprocess.run([go, "run", "-trimpath", "."], cwd=program, env=env).returncode, 0)

    def test_vet_works_after_the_clone_that_filled_the_cache_is_gone(self) -> None:
        first, second = self.dir / "first", self.dir / "second"
        (first / "go").mkdir(parents=True)
        (first / "go/go.mod").write_text("module pinfold/go\n\ngo 1.26\n")
        (first / "go/call.go").write_text(f'package call\n\nimport "C"\n\nvar n C.int // {os.urandom(8).hex()}\n')
        shutil.copytree(GO.parent, first / "tools")
        subprocess.run([first / "tools/go", "build", "./..."], check=True)
        first.rename(second)
        self.assertEqual(subprocess.run([second / "tools/go", "vet", "./..."]).returncode, 0)


if __name__ == "__main__":
    servers.main()
