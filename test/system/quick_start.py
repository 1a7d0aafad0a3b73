"""The commands of the README's quick start, and what they must print."""

import re


def blocks(readme, language):
    section = re.search(r"^## Quick start\n(.*?)^## ", readme.read_text(), re.S | re.M)[1]
    return "".join(text for name, text in re.findall(r"^```(\w*)\n(.*?)^```", section, re.S | re.M) if name == language)


def server_command(readme):
    """How an installed Pinfold is started."""
    return blocks(readme, "sh")


def script(readme, listen):
    return "set -eu\n" + blocks(readme, "").replace("127.0.0.1:9480", listen)


def check_output(case, text):
    case.assertRegex(text, r"\n\S+ +Qm\S+ +pinned +1/1 ")
    case.assertIn("\nHello, IPFS\n", text)
    case.assertRegex(text, r"\nSaved \S+copy.txt \(1 file, ")
    case.assertRegex(text, r"Qm\S+\s+(pinned|queued|pinning)\s+hello\n$")
