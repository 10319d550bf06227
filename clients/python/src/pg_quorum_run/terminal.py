"""The controlling terminal, which only its foreground process group may read."""

import os
import signal
import socket
from contextlib import suppress

from . import signals

# The signals of Ctrl-C and Ctrl-\, and the origin that they have from a terminal
KEYED = (signal.SIGINT, signal.SIGQUIT)
SI_KERNEL = 0x80


def _open() -> int:
    # Without O_NONBLOCK, a serial line would wait for its carrier.
    return os.open("/dev/tty", os.O_RDONLY | os.O_NONBLOCK)


def foreground_group() -> int | None:
    """Return the process group that has the terminal, or None if there is no terminal."""
    with suppress(OSError), open(_open(), "rb", buffering=0) as terminal:
        return os.tcgetpgrp(terminal.fileno())
    return None


def hand_over(giver: int, taker: int) -> bool:
    """Give the terminal to a process group, if the giver has it.  Returns whether it had."""
    # A process in the background would be stopped for the attempt.
    with (
        suppress(OSError),
        open(_open(), "rb", buffering=0) as terminal,
        signals.blocked(signal.SIGTTOU),
    ):
        if os.tcgetpgrp(terminal.fileno()) == giver:
            os.tcsetpgrp(terminal.fileno(), taker)
            return True
    return False


class Witness:
    """A process in the command's group that notices Ctrl-C, which the caller misses while the job has the terminal.

    The command's status does not tell, because it may handle the signal.  Without a terminal, there is no process.
    """

    def __init__(self) -> None:
        self.pid = 0
        if foreground_group() is None:
            return
        self.line, far_end = socket.socketpair()
        with far_end, signals.blocked(*signal.valid_signals()):
            self.pid = os.fork()
            if self.pid == 0:
                try:
                    self._testify(far_end)
                finally:
                    os._exit(0)

    @staticmethod
    def _testify(line: socket.socket) -> None:
        # The guard's files must close when the guard ends.
        os.closerange(0, line.fileno())
        os.closerange(line.fileno() + 1, os.sysconf("SC_OPEN_MAX"))
        os.setpgid(0, int(line.recv(32)))
        line.send(b"!")
        line.recv(1)
        while info := signal.sigtimedwait(KEYED, 0):
            if info.si_code == SI_KERNEL:
                line.send(bytes([info.si_signo]))

    def invite(self) -> None:
        """Call this in the command's process, between fork and exec.  It returns when the witness has joined."""
        if self.pid:
            self.line.send(str(os.getpgrp()).encode())
            self.line.recv(1)

    def dismiss(self) -> bytes:
        """End the process, if there is one, and return the signals that it has had from the terminal."""
        if not self.pid:
            return b""
        with self.line:
            self.line.shutdown(socket.SHUT_WR)
            os.kill(self.pid, signal.SIGCONT)
            os.waitpid(self.pid, 0)
            self.pid = 0
            with suppress(ConnectionResetError):
                return self.line.recv(len(KEYED))
        return b""
