"""Helpers for the tests of access control: an issuer, other servers, and TOTP codes."""
import base64
import contextlib
import hmac
import http.client
import json
import subprocess
import time
import urllib.parse

import servers
from servers import ROOT, ask, free_port, until

FORM = {"Content-Type": "application/x-www-form-urlencoded"}


def b64(data):
    return base64.urlsafe_b64encode(data.encode() if isinstance(data, str) else data).decode().rstrip("=")


def totp(secret, steps_ahead=0, now=None):
    step = int(now or time.time()) // 30 + steps_ahead
    mac = hmac.digest(base64.b32decode(secret), step.to_bytes(8, "big"), "sha1")
    return f"{int.from_bytes(mac[mac[-1] & 15:][:4], 'big') % 2**31 % 10**6:06}"


def records(pinfold, *filters):
    """The audit records of all owners."""
    out = pinfold.cli("audit", "ls", "--all-owners", "--json", *filters).stdout
    return [json.loads(line) for line in out.splitlines()]


class Helper:
    """A server that runs until stop().  `command` gets its port and gives the command line."""

    def __init__(self, log, command, ready_path, patience=servers.PATIENCE):
        self.port = free_port()
        self.url = f"http://127.0.0.1:{self.port}"
        with open(log, "ab") as out:
            self.process = subprocess.Popen(command(self.port), stdin=subprocess.DEVNULL, stdout=out, stderr=out)
        servers.at_exit(self.stop)
        until(lambda: self.answers(ready_path), f"{log.stem} is ready", patience)

    def answers(self, path):
        if self.process.poll() is not None:
            raise AssertionError(f"{self.process.args} ended with {self.process.returncode}")
        with contextlib.suppress(OSError, http.client.HTTPException):
            return ask(self.port, "GET", path).status == 200
        return False

    def form(self, path, **fields):
        return ask(self.port, "POST", path, urllib.parse.urlencode(fields), FORM).json

    def stop(self):
        servers.end_process(self.process)


class Issuer(Helper):
    """See test/lib/identity_peer.cjs."""

    def __init__(self, directory):
        super().__init__(directory / "issuer.log",
                         lambda port: [ROOT / "tools/identity-peers", ROOT / "test/lib/identity_peer.cjs", str(port)],
                         "/.well-known/openid-configuration")

    def control(self, what, **arguments):
        return ask(self.port, "POST", f"/test/{what}", json.dumps(arguments)).json

    def issue(self, alg="RS256", **claims):
        """An access token from the issuer's token endpoint."""
        self.control("set", alg=alg, claims=claims)
        return self.form("/token", grant_type="client_credentials", client_id="service", client_secret="secret")[
            "access_token"]

    def claims(self, **changes):
        """Valid claims with these changes; None removes one."""
        now = int(time.time())
        claims = {"iss": self.url, "aud": "pinfold", "sub": "ada", "iat": now, "exp": now + 600, **changes}
        return {name: value for name, value in claims.items() if value is not None}

    def sign(self, header, payload, name="RS256", **options):
        text = ".".join(b64(part if isinstance(part, str) else json.dumps(part)) for part in (header, payload))
        return f"{text}.{self.control('sign', name=name, text=text, **options)}"

    def token(self, name="RS256", **changes):
        """A token with any claims, signed with one of the issuer's keys."""
        return self.sign({"alg": name.split("-")[0], "kid": name}, self.claims(**changes), name)
