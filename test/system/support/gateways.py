"""Requests to the gateway of a server, and a form of their replies that can be compared with Kubo's."""

import servers

from content import ContentStory

NOT_COMPARED = {"date", "connection", "transfer-encoding", "content-length", "content-security-policy"}


class Gateway(ContentStory):
    def ask(self, path, method="GET", **headers):
        return servers.ask(self.gateway, method, path, None, {k.replace("_", "-"): v for k, v in headers.items()})

    def v1(self, cid):
        return self.local.ipfs("cid", "base32", cid).strip()


def summary(reply):
    """What two gateways must agree on.  The parts of a multipart reply are separated by a random text."""
    boundary = reply.headers.get_param("boundary") or "\0none"
    headers = sorted((k.lower(), v.replace(boundary, "")) for k, v in reply.headers.items())
    return reply.status, [h for h in headers if h[0] not in NOT_COMPARED], reply.body.replace(boundary.encode(), b"")
