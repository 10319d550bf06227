"""A command with all of its descendants, whatever their process groups, sessions and users."""

import os
import signal
import subprocess
from collections.abc import Mapping
from contextlib import ExitStack, suppress
from math import inf
from signal import Signals
from time import monotonic
from typing import Self

from . import linux, signals, terminal
from .command import Command
from .guard import Front
from .messages import say, say_aside, warn
from .processes import Descendants, Process, describe, read_stat

SCAN_INTERVAL = 0.25  # seconds, while the command runs undisturbed


class Job:
    """Starts a command, and stands in for it: signals, stops and the terminal pass through.

    Call attend() until the job is over.  If this process ends before the `with` block does, the job is killed.
    """

    def __init__(
        self,
        front: Front,
        command: Command,
        variables: Mapping[str, str | None],
        stdin: int | None = None,
    ) -> None:
        self.front = front
        self.status: int | None = None  # the command's exit status, or minus its signal
        self.ending_signal: int | None = None  # one that has asked this program to end
        self.keyed_signals: list[int] = []  # those of Ctrl-C and Ctrl-\ that the caller has missed
        self.is_killed = False
        self.ended: dict[int, Process] = {}  # by this program's own decision
        self.has_survivors = False  # it has had no right to end some
        self.has_warned = False
        self.scanned_at = monotonic()
        # In a pipeline, another program may need the terminal.  Then the job gets it only when it tries to use it.
        self.wants_terminal = stdin is None and os.isatty(0) and os.isatty(1)

        self.descendants = Descendants()
        with ExitStack() as stack:
            self.inbox = signals.Inbox()
            stack.callback(self._close_inbox)
            # What is sent to the caller's process group must not hit the guard together with the front.
            os.setpgid(0, 0)
            self.witness = terminal.Witness()
            stack.callback(self.witness.dismiss)
            self.killer = linux.Tripwire()
            stack.callback(self.killer.disarm)
            self.other_killers: dict[int, linux.Tripwire] = {}
            stack.callback(self._aim_killers, set())
            # The front kills what the kernel does not know of, and may be stopped.
            waker = linux.Tripwire()
            stack.callback(waker.disarm)
            waker.aim(front.pid, Signals.SIGCONT)
            self.process = self._start(command, variables, stdin)
            self.cleanup = stack.pop_all()
        self.group = self.process.pid
        self.descendants.groups.add(self.group)
        # This process is in the background, where a message must not stop it.
        self.cleanup.enter_context(signals.blocked(Signals.SIGTTOU))

    def _start(
        self, command: Command, variables: Mapping[str, str | None], stdin: int | None
    ) -> "subprocess.Popen[bytes]":
        was_in_foreground = terminal.foreground_group() == self.front.group
        try:
            with command.starting():
                return subprocess.Popen(
                    command.words,
                    env=command.environment(variables),
                    stdin=stdin,
                    close_fds=False,  # the caller's pass through; this program's own are closed at exec
                    process_group=0,
                    preexec_fn=self._prepare_child,
                )
        except Exception:
            # The child has taken the terminal before its exec has failed.
            child_group = terminal.foreground_group()
            if self.wants_terminal and was_in_foreground and child_group is not None:
                terminal.hand_over(child_group, self.front.group)
            raise

    def _prepare_child(self) -> None:
        self.killer.aim(-os.getpgrp(), Signals.SIGKILL)
        self.witness.invite()
        if self.wants_terminal:
            terminal.hand_over(self.front.group, os.getpgrp())

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        if error:
            # This leaves the job to the kernel and the front, and does not release the lock.
            say(f"could not attend to the job: {error!r}")
            signal.raise_signal(Signals.SIGKILL)
        self.cleanup.close()

    def _close_inbox(self) -> None:
        for number in self.inbox.close():
            if number in signals.ENDING:
                self.ending_signal = number

    @property
    def processes(self) -> list[Process]:
        """Those that were last seen."""
        return self.descendants.processes

    def has_hidden(self, *, in_group_only: bool = False) -> bool:
        """Return whether only processes are left that /proc does not show."""
        if in_group_only:
            try:
                os.killpg(self.group, 0)
            except ProcessLookupError:
                return False
            except PermissionError:
                pass
        return self.descendants.has_hidden

    def attend(self, timeout: float, *, is_ending: bool = False) -> None:
        """Wait so many seconds for a signal or for news of the job, and act on them."""
        had_leftovers = self.status is not None
        numbers = self.inbox.take(timeout)
        self._reap()
        is_due = monotonic() >= self.scanned_at + SCAN_INTERVAL
        has_signal = any(number != Signals.SIGCHLD for number in numbers)
        if is_due or has_signal or is_ending or self.status is not None:
            self.scan()
        if self.front.is_gone():
            return
        for number in numbers:
            if number in signals.ENDING and self.status == 0 and (had_leftovers or self.processes):
                self.status = -number  # the work is not complete
            self._pass_on(number)

    def end(self, number: int, processes: list[Process] | None = None) -> None:
        """Send a signal that is to end these processes, or all, and take note of them for report()."""
        victims = self.processes if processes is None else processes
        survivors = [process for process in victims if process.is_out_of_reach()]
        self._send(number, victims)
        for process in victims:
            if process.state != "Z" and process not in survivors:
                self.ended[process.pid] = process
        self.ended.pop(self.witness.pid, None)
        if survivors and not self.has_survivors:
            self.has_survivors = True
            say_aside(f"no right to end {describe(survivors)}; waiting")

    def kill(self) -> None:
        """Kill all processes of the job.  Repeat it until none is left, because they may have forked."""
        self.end(Signals.SIGKILL)
        self.is_killed = True

    def report(self) -> None:
        """Name the processes that were ended.  This can block, so it is for the time after the job."""
        if self.ended:
            say(f"ended {describe(self.ended.values())}")

    def scan(self) -> None:
        """Bring `processes` up to date."""
        self.descendants.scan()
        self.scanned_at = monotonic()
        self._aim_killers(self.descendants.groups - {self.group})
        if self.has_warned:
            return
        if foreign := [process for process in self.processes if process.is_out_of_reach()]:
            warn(f"no right to end {describe(foreign)}, should that become necessary")
        elif self.descendants.has_hidden:
            warn("/proc does not show all processes of the job, so they cannot all be ended")
        self.has_warned = bool(foreign) or self.descendants.has_hidden

    def _aim_killers(self, groups: set[int]) -> None:
        """Have the kernel kill these groups too if this process ends, in case the front ends with it."""
        for group in self.other_killers.keys() - groups:
            self.other_killers.pop(group).disarm()
        for group in groups - self.other_killers.keys():
            if not linux.has_spare_descriptors(len(self.other_killers) * 2):
                break
            self.other_killers[group] = linux.Tripwire()
            with suppress(ProcessLookupError):
                self.other_killers[group].aim(-group, Signals.SIGKILL)

    def _send(self, number: int, processes: list[Process]) -> None:
        for each in (number, Signals.SIGCONT):
            self.descendants.send(each, processes)
            if self.group not in self.descendants.groups:
                self._signal_group(each)

    def _signal_group(self, number: int) -> None:
        # The number of a group that has ended can be given to another.
        if self.status is None or self.group in self.descendants.groups or self.has_hidden():
            with suppress(ProcessLookupError, PermissionError):
                os.killpg(self.group, number)

    def _pass_on(self, number: int) -> None:
        if number in signals.ENDING:
            self.ending_signal = number
            if self.status is None:
                self._send(number, self.processes)
        elif number == Signals.SIGTSTP and self.status is not None:
            self.front.stop(whole_group=False)
        elif number in signals.OF_TERMINAL:
            self._signal_group(number)
        elif number == Signals.SIGCONT:
            self._resume()
        elif number in signals.PRIVATE and self.status is None:
            with suppress(PermissionError):
                os.kill(self.process.pid, number)

    def _resume(self) -> None:
        if self.wants_terminal and self.status is None:
            terminal.hand_over(self.front.group, self.group)
        self._signal_group(Signals.SIGCONT)

    def _reap(self) -> None:
        """Collect the news of all children.  Besides the command, these are the orphans of its descendants."""
        flags = os.WEXITED | os.WSTOPPED | os.WNOHANG
        with suppress(ChildProcessError):
            while news := os.waitid(os.P_ALL, 0, flags | os.WNOWAIT):
                is_command = news.si_pid == self.process.pid and self.status is None
                if is_command and news.si_code != os.CLD_STOPPED:
                    self._on_end()
                elif news.si_pid == self.witness.pid and news.si_code != os.CLD_STOPPED:
                    self.keyed_signals += self.witness.dismiss()
                else:
                    os.waitid(os.P_PID, news.si_pid, flags & ~os.WEXITED if is_command else flags)
                    if is_command:
                        self._on_stop(news.si_status)

    def _on_end(self) -> None:
        with suppress(OSError):
            # Below flock(1) it is no group leader, and so becomes the program in place of forking it.
            if read_stat(f"/proc/{self.process.pid}")[0] == "setsid" and self.ending_signal is None:
                warn("what setsid starts is a daemon, and no part of the job, unless it has --wait")
        self.status = self.process.wait()
        terminal.hand_over(self.group, self.front.group)
        self.keyed_signals += self.witness.dismiss()

    def _on_stop(self, number: int) -> None:
        """Give the job the terminal if it has stopped for that.  Otherwise stop the front, so the shell notices."""
        if number == Signals.SIGSTOP:
            return  # not by job control; whoever has sent it will continue the command
        if number != Signals.SIGTSTP:
            self.wants_terminal = True
            if terminal.foreground_group() in (self.front.group, self.group):
                self._resume()
                return

        # If the job had the terminal, a script that has called this program has missed the key.
        had_terminal = terminal.hand_over(self.group, self.front.group)
        if number == Signals.SIGTSTP:
            self.front.stop(whole_group=had_terminal)
        else:
            self.front.send(number, whole_group=True)


class Shutdown:
    """Sends processes of a job SIGTERM, and SIGKILL after a time of grace."""

    def __init__(self, job: Job, grace: float) -> None:
        self.job = job
        self.grace = grace
        self.kill_at = inf

    def advance(self, processes: list[Process] | None = None) -> None:
        """Take the next step for these processes, or for all, if it is due."""
        if self.kill_at == inf:
            self.job.end(Signals.SIGTERM, processes)
            self.kill_at = monotonic() + self.grace
        elif monotonic() < self.kill_at:
            return
        elif processes is None:
            self.job.kill()
        else:
            self.job.end(Signals.SIGKILL, processes)
