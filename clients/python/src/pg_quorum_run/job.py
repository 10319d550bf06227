"""A command that runs in a process group of its own, as the job of a shell does."""

import os
import signal
import subprocess
from collections.abc import Mapping
from contextlib import suppress
from signal import Signals
from typing import Self

from . import linux, signals, terminal
from .command import Command
from .messages import Failure


class Job:
    """Starts a command, and stands in for it: signals, stops and the terminal pass through.

    Call attend() until is_over().  The end of the `with` block, or of this process, kills what is left of the group.
    """

    def __init__(
        self, command: Command, variables: Mapping[str, str | None], stdin: int | None = None
    ) -> None:
        self.status: int | None = None  # the command's exit status, or minus its signal
        self.ending_signal: int | None = None  # one that has asked this process to end
        self.is_interrupted_at_terminal = False
        self.is_killed = False
        self.own_group = os.getpgrp()
        # In a pipeline, another program may need the terminal.  Then the job gets it only when it tries to use it.
        self.wants_terminal = stdin is None and os.isatty(0) and os.isatty(1)

        linux.adopt_orphans()
        self.killer = linux.GroupKiller()
        self.inbox = signals.Inbox()
        was_in_foreground = terminal.foreground_group() == self.own_group
        try:
            with command.starting():
                self.process = subprocess.Popen(
                    command.words,
                    env=command.environment(variables),
                    stdin=stdin,
                    close_fds=False,  # the caller's pass through; this program's own are closed at exec
                    process_group=0,
                    preexec_fn=self._prepare_child,
                )
        except Failure:
            # The child has taken the terminal before its exec has failed.
            child_group = terminal.foreground_group()
            if self.wants_terminal and was_in_foreground and child_group is not None:
                terminal.hand_over(child_group, self.own_group)
            self.inbox.close()
            raise
        self.group = self.process.pid
        # This process is in the background now, where a message must not stop it.
        self.ttou_handler = signal.signal(Signals.SIGTTOU, signal.SIG_IGN)

    def _prepare_child(self) -> None:
        self.killer.aim_at_own_group()
        if self.wants_terminal:
            terminal.hand_over(self.own_group, os.getpgrp())

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.killer.close()
        had_terminal = terminal.hand_over(self.group, self.own_group)
        signal.signal(Signals.SIGTTOU, self.ttou_handler)
        self.is_interrupted_at_terminal = (
            had_terminal and self.status == -Signals.SIGINT and self.ending_signal is None
        )
        for number in self.inbox.close():
            if number in signals.ENDING:
                self.ending_signal = number

    def attend(self, timeout: float) -> None:
        """Wait so many seconds for a signal or for news of the job, and act on them."""
        for number in self.inbox.take(timeout):
            self._pass_on(number)
        self._reap()

    def terminate(self) -> None:
        """Ask all processes of the job to end."""
        self._signal_group(Signals.SIGTERM)
        self._signal_group(Signals.SIGCONT)

    def kill(self) -> None:
        """End all processes of the job."""
        self._signal_group(Signals.SIGKILL)
        self.is_killed = True

    def is_over(self) -> bool:
        """Return whether the command and all other processes of its group have ended."""
        if self.status is None:
            return False
        try:
            if self.is_killed:
                # A zombie whose parent has left the group may stay for ever, so only children count now.
                os.waitid(os.P_PGID, self.group, os.WEXITED | os.WNOHANG | os.WNOWAIT)
            else:
                os.killpg(self.group, 0)
        except (ChildProcessError, ProcessLookupError):
            return True
        except PermissionError:
            pass  # those that are left belong to another user
        return False

    def _signal_group(self, number: int) -> None:
        with suppress(ProcessLookupError, PermissionError):
            os.killpg(self.group, number)

    def _pass_on(self, number: int) -> None:
        if number in signals.ENDING:
            self.ending_signal = number
            self._signal_group(number)
            self._signal_group(Signals.SIGCONT)
        elif number in signals.OF_TERMINAL:
            self._signal_group(number)
        elif number == Signals.SIGCONT:
            self._resume()
        elif number in signals.PRIVATE and self.status is None:
            with suppress(PermissionError):
                os.kill(self.process.pid, number)

    def _resume(self) -> None:
        if self.wants_terminal:
            terminal.hand_over(self.own_group, self.group)
        self._signal_group(Signals.SIGCONT)

    def _reap(self) -> None:
        """Collect the news of all children.  Besides the command, these are the orphans of its descendants."""
        while True:
            try:
                pid, status = os.waitpid(-1, os.WNOHANG | os.WUNTRACED)
            except ChildProcessError:
                return
            if pid == 0:
                return
            if pid != self.process.pid:
                continue
            if os.WIFSTOPPED(status):
                self._on_stop(os.WSTOPSIG(status))
            else:
                self.status = os.waitstatus_to_exitcode(status)
                self.process.returncode = self.status  # or Popen would wait for it again

    def _on_stop(self, number: int) -> None:
        """Give the job the terminal if it has stopped for that.  Otherwise stop too, so that the shell notices."""
        if number == Signals.SIGSTOP:
            return  # not by job control; whoever has sent it will continue the command
        if number != Signals.SIGTSTP:
            self.wants_terminal = True
            if terminal.foreground_group() in (self.own_group, self.group):
                self._resume()
                return

        # If the job had the terminal, a script that has called this program has missed the key.
        had_terminal = terminal.hand_over(self.group, self.own_group)
        signals.suspend(number, whole_group=had_terminal or number != Signals.SIGTSTP)
        if number == Signals.SIGTSTP:
            self._resume()  # an orphaned group does not stop, and so gets no SIGCONT
