"""Splits the program into two processes, each of which ends the job if the other is killed.

The *front* is the process that the caller has started.  It only stands in for its child, the *guard*, which does all
the work.
"""

import os
import signal
import time
from contextlib import suppress
from signal import Signals

from . import linux, signals, terminal
from .messages import LOCK_LOST, say
from .processes import Descendants, Process, describe, has_own_proc

GUARD_NAME = "pg_quorum_guard"  # pkill(1) and killall(1) are to find only the front
STOP_CHECK_INTERVAL = 0.25  # seconds
SWEEP_INTERVAL = 0.01  # seconds

# With these, the guard asks the front to stop.  A SIGTSTP would discard a SIGCONT that the front has yet to take.
STOP_ALONE = signal.SIGRTMIN
STOP_WITH_GROUP = signal.SIGRTMIN + 1


class Front:
    """The guard's view of the front."""

    def __init__(self) -> None:
        self.pid = os.getpid()
        self.group = os.getpgrp()  # also that of a script that has called the program

    def is_gone(self) -> bool:
        return os.getppid() != self.pid

    def is_stopped(self) -> bool:
        with suppress(OSError):
            return has_own_proc() and Process.read(self.pid).state == "T"
        return False

    def check(self, *_: object) -> None:
        """Raise Interrupt if the front has been killed."""
        if self.is_gone():
            signals.interrupt(Signals.SIGKILL)

    def wait_while_stopped(self) -> None:
        """Return when a job may begin.  Raises as check()."""
        while self.is_stopped():
            time.sleep(STOP_CHECK_INTERVAL)
        self.check()

    def send(self, number: int, *, whole_group: bool = False) -> None:
        """Send a signal, which the front does not pass back."""
        with suppress(ProcessLookupError, PermissionError):
            if whole_group and self.group:  # it is 0 if its leader is outside of the namespace
                os.killpg(self.group, number)
            elif not self.is_gone():
                os.kill(self.pid, number)

    def stop(self, *, whole_group: bool) -> None:
        """Let the front stop, as the job has.

        The front signals its group itself.  If a script stopped first, the shell could continue the script before the
        front has stopped, and nobody would continue the front.
        """
        self.send(STOP_WITH_GROUP if whole_group else STOP_ALONE)


def _reap(guard: int) -> int | None:
    """Collect the news of all children, and return the guard's status if it has any."""
    news = None
    with suppress(ChildProcessError):
        while (child := os.waitpid(-1, os.WNOHANG | os.WUNTRACED))[0]:
            if child[0] == guard:
                news = child[1]
    return news


def _suspend(guard: int, *, whole_group: bool = False) -> None:
    if Signals.SIGCONT not in signal.sigpending():
        signals.suspend(whole_group=whole_group)
    # An orphaned group does not stop, and so gets no SIGCONT to pass on.
    if Signals.SIGCONT not in signal.sigpending():
        os.kill(guard, Signals.SIGCONT)


def _stand_in(guard: int, numbers: list[int]) -> int:
    """Pass these signals on until the guard has ended, and return its exit status, or minus its signal."""
    is_to_stop = False  # a SIGTSTP has come, and no SIGCONT since
    while True:
        info = signal.sigwaitinfo(numbers)
        if info.si_signo == Signals.SIGCHLD:
            status = _reap(guard)
            if status is None:
                continue
            if not os.WIFSTOPPED(status):
                return os.waitstatus_to_exitcode(status)
            if os.WSTOPSIG(status) == Signals.SIGTSTP:
                _suspend(guard)
        elif info.si_pid != guard:
            os.kill(guard, info.si_signo)
            if info.si_signo in (Signals.SIGTSTP, Signals.SIGCONT):
                is_to_stop = info.si_signo == Signals.SIGTSTP
        elif info.si_signo == STOP_WITH_GROUP:
            _suspend(guard, whole_group=True)
        elif info.si_signo == STOP_ALONE and is_to_stop:
            _suspend(guard)


def _sweep(guard: int, descendants: Descendants) -> list[Process]:
    """Kill the processes that the guard has left, and return those that are out of reach."""
    while True:
        descendants.scan()
        descendants.send(Signals.SIGKILL, descendants.processes)
        for group in descendants.groups:
            terminal.hand_over(group, os.getpgrp())
        survivors = [process for process in descendants.processes if process.is_out_of_reach()]
        # The zombies of a survivor stay as long as it likes.
        if all(
            process in survivors or (process.state == "Z" and process.parent != os.getpid())
            for process in descendants.processes
        ):
            return survivors
        time.sleep(SWEEP_INTERVAL)
        _reap(guard)


def _be_front(guard: int, numbers: list[int], descendants: Descendants) -> int:
    status = _stand_in(guard, numbers)
    if status >= 0 or -status in signals.PASSED_AS_STATUS:
        return status
    survivors = _sweep(guard, descendants)
    say(f"{GUARD_NAME} ({guard}) was ended by signal {-status}, and so was the job")
    if survivors:
        say(f"no right to end {describe(survivors)}, which will go on without a lock")
    if descendants.has_hidden:
        say("processes that /proc does not show may go on without a lock")
    return LOCK_LOST


def split() -> Front:
    """Return in the guard.  The front ends as the guard does.  Call this before a thread is started."""
    front = Front()
    numbers = [*signals.for_command(), STOP_ALONE, STOP_WITH_GROUP]
    signal.signal(Signals.SIGCHLD, signal.SIG_DFL)  # the caller may ignore it
    linux.adopt_orphans()
    descendants = Descendants()
    with signals.blocked(*numbers):
        guard = os.fork()
        if guard:
            signals.exit_with(_be_front(guard, numbers, descendants))
        linux.set_name(GUARD_NAME)
        linux.adopt_orphans()
        # SIGCONT also wakes a process that is stopped.
        signal.signal(Signals.SIGCONT, front.check)
        linux.signal_at_end_of_parent(Signals.SIGCONT)
    front.check()
    return front
