"""The commands of the README's quick start and of the tour, and what they must print."""

import re


def blocks(page, language):
    text = page.read_text()
    if section := re.search(r"^## Quick start\n(.*?)^## ", text, re.S | re.M):
        text = section[1]
    return "".join(block for name, block in re.findall(r"^```(\w*)\n(.*?)^```", text, re.S | re.M) if name == language)


def server_command(readme):
    """How an installed Pinfold is started."""
    return blocks(readme, "sh")


def script(page, listen, gateway="127.0.0.1:9488"):
    commands = "\n".join(re.findall(r"^\$ (.*)", blocks(page, "console"), re.M))
    return "set -eu; exec 2>&1\n" + commands.replace("127.0.0.1:9480", listen).replace("127.0.0.1:9488", gateway)


def check_output(case, page, text):
    """Each line that the page shows appears in that order.  Of a pin's row, only what does not vary is compared."""
    rest = " ".join(text.split())
    for line in re.findall(r"^(?!\$ )(.+)", blocks(page, "console"), re.M):
        for shown in re.findall(r" (pinned|\S+\.txt) ", line) if "…" in line else [" ".join(line.split())]:
            case.assertIn(shown, rest, text)
            rest = rest.partition(shown)[2]
