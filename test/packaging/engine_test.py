"""The manual's page on containers, pasted into a virtual machine that runs Debian's Docker.  Needs root and a mirror.

The page starts with the tarball's image, and upgrades to the one that the source builds.  No registry is used: a
debootstrap root stands in for debian:12-slim, and Kubo's image is assembled from a local program.
"""

import re
import shutil
import subprocess

import servers
import virtual_machine
from debian_root import DebianRoot, ccache_directory
from installations import copy_working_tree
from servers import ROOT

BASE, KUBO = "docker.io/library/debian:12-slim", "docker.io/ipfs/kubo:v0.43.2"
GUEST_SCRIPT = """#!/bin/sh
set -eux
exec >/dev/console 2>&1
trap 'docker compose logs --tail 60' EXIT
export COMPOSE_PROGRESS=plain
systemctl start docker
for image in kubo tarball; do docker load -i /images/$image.tar; done
cd /opt/pinfold-*/deploy/compose
run() {{ docker compose exec -T pinfold pinfold "$@"; }}
{start}
{upload}
docker compose exec -T kubo ipfs config Datastore.StorageMax | grep -x 3GB
run peer check
docker compose restart
docker compose up -d --wait
# A restart starts both containers at once, so Pinfold finds Kubo only with its next heartbeat.
for attempt in $(seq 30); do {link} && break; sleep 1; done
{link}
docker compose exec -T pinfold ls /var/backups/pinfold | grep -c Z | grep -x 1
{back_up}
ls backups/pinfold-*Z
run pin rm hello
{restore}
{link}
{stream_out}
{stream_in}
docker compose down
docker volume rm pinfold_pinfold pinfold_backups
{new_host}
{restore}
{link}
{upgrade}
run version | grep "commit {commit}"
{link}
run status --check
echo "containers: passed"
"""


def blocks(page, heading):
    section = (ROOT / "docs/operating" / page).read_text().split(f"## {heading}\n")[1].split("\n## ")[0]
    # The guest can build nothing, and nobody is there to answer.
    section = section.replace(" --build", "").replace(
        "exec pinfold pinfold resume", "exec -T pinfold pinfold resume --yes"
    )
    section = section.replace("500GB", "3GB")  # `peer check` compares it with the guest's disk
    return re.findall(r"^```sh\n(.*?)^```", section, re.S | re.M)


class Engine(servers.Story):
    def buildah(self, *words):
        storage = ["--storage-driver", "vfs", "--root", self.dir / "storage", "--runroot", self.dir / "run"]
        return subprocess.check_output(["buildah", *storage, *words], text=True).strip()

    def add_base_image(self):
        root = DebianRoot.bootstrap(self.dir / "base", "bookworm")
        root.install("ccache")
        root.run("apt-get clean && rm -rf /var/lib/apt/lists/* /usr/share/locale/*")
        container = self.buildah("from", "scratch")
        self.buildah("add", container, root.path, "/")
        self.buildah("config", "--env", f"PATH={root.env['PATH']}", "--env", "CCACHE_DIR=/ccache", container)
        self.buildah("commit", "--rm", container, BASE)

    def build(self, context, name, archive):
        cache = ccache_directory()
        options = ["--isolation", "chroot", "--format", "docker", "--pull-never", "-v", f"{cache}:/ccache"]
        print(self.buildah("build", *options, "-t", name, context)[-500:], flush=True)
        self.buildah("push", "--quiet", name, f"docker-archive:{archive}:{name}")

    def kubo_context(self):
        context = shutil.copytree(ROOT / "test/packaging/kubo_image", self.dir / "kubo")
        program = subprocess.check_output([ROOT / "tools/kubo", "install"], text=True).strip()
        shutil.copy(program, context / "ipfs")
        return context

    def source_context(self):
        subprocess.run(["git", "clone", "--quiet", "--no-checkout", ROOT, self.dir / "source"], check=True)
        return copy_working_tree(self.dir / "source")

    def test_the_manual_starts_restarts_backs_up_restores_and_upgrades(self):
        guest = DebianRoot.bootstrap(self.dir / "guest", "trixie")
        guest.install("docker.io docker-cli docker-compose curl")
        (guest / "/images").mkdir()
        subprocess.run(["make", "-C", ROOT, "go"], check=True)
        tarball = subprocess.check_output([ROOT / "tools/dist.py"], text=True).strip()
        subprocess.run(["tar", "-xf", ROOT / tarball, "-C", guest / "/opt"], check=True)
        [tree] = (guest / "/opt").glob("pinfold-*")
        self.add_base_image()
        self.build(self.kubo_context(), KUBO, guest / "/images/kubo.tar")
        self.build(tree, "docker.io/library/pinfold", guest / "/images/tarball.tar")
        self.build(self.source_context(), "docker.io/library/pinfold", guest / "/images/source.tar")

        start, upload = blocks("containers.md", "Start a node")
        back_up, restore = blocks("containers.md", "Back up and restore")
        stream_out, stream_in = blocks("backup.md", "In a container")
        [new_host] = blocks("containers.md", "Restore on a new host")
        [upgrade] = blocks("containers.md", "Upgrade")
        script = self.dir / "script"
        script.write_text(
            GUEST_SCRIPT.format(
                start=start,
                upload=upload,
                link=upload.splitlines()[-1] + " | grep 'Hello, IPFS'",
                back_up=back_up,
                restore=restore,
                stream_out=stream_out,
                stream_in=stream_in,
                new_host=new_host.replace("docker compose build\n", ""),
                upgrade=upgrade.replace("docker compose up", "docker load -i /images/source.tar\ndocker compose up"),
                commit=subprocess.check_output(["git", "rev-parse", "--short=8", "HEAD"], cwd=ROOT, text=True).strip(),
            )
        )
        script.chmod(0o755)
        console = virtual_machine.run(guest, script, {}, size="6G", isolated=True)
        self.assertTrue("\ncontainers: passed" in console, console[-20000:])


if __name__ == "__main__":
    servers.main()
