"""Real reverse proxies in front of a Kubo node's RPC API."""

import contextlib
import socket
import subprocess

from servers import end_process, free_port, until


def start_proxy(test, node, command, configuration):
    """Runs a proxy whose configuration has it listen on 5002 in front of 5001, and gives its URL."""
    port, file = free_port(), test.dir / test._testMethodName / "proxy.conf"
    file.parent.mkdir(exist_ok=True)
    file.write_text(configuration.replace(":5002", f":{port}").replace(":5001", f":{node.port}"))
    test.addCleanup(end_process, subprocess.Popen([*command, file]))

    def listens():
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)):
            return True
        return False

    until(listens, "the proxy listens")
    return f"http://127.0.0.1:{port}"


def start_nginx(test, node, site="location / { proxy_pass http://127.0.0.1:5001; }"):
    home = test.dir / test._testMethodName
    paths = "".join(f"{kind}_temp_path {home}/{kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    return start_proxy(
        test,
        node,
        ["/usr/sbin/nginx", "-e", "stderr", "-c"],
        f"daemon off; master_process off; pid {home}/pid; error_log stderr warn; events {{}} "
        f"http {{ access_log off; {paths} server {{ listen 127.0.0.1:5002; {site} }} }}",
    )
