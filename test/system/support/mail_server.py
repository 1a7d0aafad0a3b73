"""A real SMTP server with STARTTLS and a password."""

import contextlib
import email
import email.policy
import signal
import socket
import subprocess
import sys

import servers
from servers import until

USER, PASSWORD, SENDER = "shop@example.org", "correct horse", "billing@example.org"


class MailServer:
    def __init__(self, test):
        self.dir = test.dir / f"{test._testMethodName}-smtp"
        self.dir.mkdir()
        self.certificate, self.key = servers.self_signed(self.dir)
        self.port, self.process = servers.free_port(), None
        test.addCleanup(self.stop)

    def start(self, password=PASSWORD):
        arguments = [self.port, self.certificate, self.key, USER, password, self.dir / "mail"]
        command = [sys.executable, servers.ROOT / "tools/smtp-server", *arguments]
        self.process = subprocess.Popen(list(map(str, command)), stderr=subprocess.DEVNULL)

        def listens():
            with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.port)):
                return True

        until(listens, "the mail server listens")

    def stop(self):
        if self.process:
            servers.end_process(self.process, signal.SIGKILL)

    def messages(self, subject=""):
        files = sorted((self.dir / "mail/new").glob("*"), key=lambda path: path.stat().st_mtime_ns)
        found = [email.message_from_bytes(path.read_bytes(), policy=email.policy.default) for path in files]
        return [message for message in found if subject in message["Subject"]]

    def await_one(self, subject):
        [message] = until(lambda: self.messages(subject), f"a mail about '{subject}' has arrived")
        return message


def text_of(message):
    return message.get_body(("plain",)).get_content()
