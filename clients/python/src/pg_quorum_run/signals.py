"""The signals that this process receives, and those that it sends to itself."""

import os
import select
import signal
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from signal import Signals
from types import FrameType
from typing import NoReturn

# They ask a program to end.
ENDING = (Signals.SIGHUP, Signals.SIGINT, Signals.SIGQUIT, Signals.SIGTERM)
# Their meaning is the command's own, and its children may not know it.
PRIVATE = (Signals.SIGUSR1, Signals.SIGUSR2)
OF_TERMINAL = (Signals.SIGTSTP, Signals.SIGWINCH)
# The program dies of these if its command has.  Others would dump its core, or suggest that it has crashed.
PASSED_AS_STATUS = (Signals.SIGHUP, Signals.SIGINT, Signals.SIGPIPE, Signals.SIGTERM)

# Python ignores them, which a command would inherit.
IGNORED_BY_PYTHON = (Signals.SIGPIPE, Signals.SIGXFSZ)


class Interrupt(BaseException):
    """The program is to end by a signal, once it has left its lock or its place in the queue."""

    def __init__(self, number: int) -> None:
        super().__init__(number)
        self.number = number


def _not_ignored(numbers: tuple[Signals, ...]) -> list[Signals]:
    """A signal that the caller ignores, as nohup(1) does, must stay so for the command too."""
    return [number for number in numbers if signal.getsignal(number) != signal.SIG_IGN]


def for_command() -> list[Signals]:
    """Return the signals that concern a running command."""
    return [*_not_ignored(ENDING + PRIVATE + OF_TERMINAL), Signals.SIGCHLD, Signals.SIGCONT]


def interrupt(number: int, _frame: FrameType | None = None) -> NoReturn:
    """Raise Interrupt, and no further one.  The guard can get a signal both directly and through the front."""
    for other in _not_ignored((*ENDING, Signals.SIGCONT)):
        signal.signal(other, lambda *_: None)
    raise Interrupt(number)


def raise_interrupts() -> None:
    """From now on, let the signals that end a program raise Interrupt."""
    for number in _not_ignored(ENDING):
        signal.signal(number, interrupt)


def drop_private() -> None:
    """From now on, let the signals for a command do nothing while none runs."""
    for number in _not_ignored(PRIVATE):
        signal.signal(number, lambda *_: None)


def exit_with(status: int) -> NoReturn:
    """End with a status, or as if by minus a signal.  Only that makes a shell leave a loop, and is clean to systemd."""
    if -status in PASSED_AS_STATUS:
        signal.signal(-status, signal.SIG_DFL)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, [-status])
        signal.raise_signal(-status)
    os._exit(status if status >= 0 else 128 - status)


def suspend(*, whole_group: bool) -> None:
    """Stop by SIGTSTP, which is blocked, and return after SIGCONT.  In an orphaned group, it does nothing."""
    os.kill(0 if whole_group else os.getpid(), Signals.SIGTSTP)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [Signals.SIGTSTP])
    signal.pthread_sigmask(signal.SIG_BLOCK, [Signals.SIGTSTP])


@contextmanager
def blocked(*numbers: int) -> Iterator[None]:
    """Block signals in this thread."""
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, numbers)
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


class Inbox:
    """Collects the signals that concern a running command, in place of their usual handlers, until close()."""

    def __init__(self) -> None:
        self.reader, self.writer = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
        self.poll = select.poll()
        self.poll.register(self.reader, select.POLLIN)
        signal.set_wakeup_fd(self.writer, warn_on_full_buffer=False)
        self.handlers = {number: signal.signal(number, lambda *_: None) for number in for_command()}

    def take(self, timeout: float) -> bytes:
        """Return the numbers of the signals that have come.  Waits so many seconds for the first."""
        self.poll.poll(timeout * 1000)
        with suppress(BlockingIOError):
            return os.read(self.reader, 4096)
        return b""

    def close(self) -> bytes:
        """Restore the handlers, and return the signals that nobody has taken."""
        for number, handler in self.handlers.items():
            signal.signal(number, handler)
        signal.set_wakeup_fd(-1)
        rest = self.take(0)
        os.close(self.reader)
        os.close(self.writer)
        return rest
