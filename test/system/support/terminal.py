"""A pseudo-terminal for commands that behave differently on one."""

import contextlib
import fcntl
import os
import pty
import struct
import termios


def open_terminal(columns=80):
    master, slave = pty.openpty()
    fcntl.ioctl(slave, termios.TIOCSWINSZ, struct.pack("HHHH", 24, columns, 0, 0))
    return master, slave


def read_all(master):
    text = b""
    with contextlib.suppress(OSError):  # the other end is closed
        while part := os.read(master, 65536):
            text += part
    os.close(master)
    return text.decode().replace("\r\n", "\n")
