"""What becomes of the processes that a command leaves.  README.md has the rules.

Nothing tells a process that sleeps, or waits for a server, from one that will never finish.  So all are waited for.
"""

import os
from time import monotonic

from .job import Job, Shutdown
from .messages import warn
from .pipes import has_read_all, pipes_of, written_by
from .processes import Process, describe

PATIENCE = 60.0  # seconds


class Leftovers:
    """Waits for the processes of a job whose command has ended, or ends them if a signal has ended the command."""

    def __init__(self, job: Job, grace: float) -> None:
        assert job.status is not None
        self.job = job
        self.patient_until = monotonic() + PATIENCE
        self.callers_pipes = set(pipes_of(os.getpid()).values())
        self.is_abrupt = job.status < 0 or job.ending_signal is not None
        self.readers: set[int] = set()  # one may close its input before it has finished
        self.end_of_sources = Shutdown(job, grace)
        self.end_of_readers = Shutdown(job, grace)
        self.has_warned = False

    def _is_patient(self) -> bool:
        return monotonic() < self.patient_until

    def _input(self, process: Process) -> str | None:
        """Return the pipe of the job that a process has as its standard input."""
        pipe = pipes_of(process.pid).get(0)
        return None if pipe in self.callers_pipes else pipe

    def _is_daemon(self, process: Process) -> bool:
        session = process.lineage[0].session
        if os.getsid(0) in (session, process.session):
            return False
        if any(other.pid == session for other in self.job.processes):
            return True
        # A session without a leader can be that of a daemon, or what "su -c" has left.
        return not self._is_patient() and self._input(process) is None

    def _awaited(self) -> list[Process]:
        """Return all but the daemons, and those that wait for the output of a daemon, which may never end."""
        awaited = self.job.processes
        staying = list(filter(self._is_daemon, awaited))
        while staying:
            awaited = [process for process in awaited if process not in staying]
            pipes = {pipe for process in staying for pipe in written_by(process.pid)}
            staying = [
                one for one in awaited if self._input(one) in pipes and has_read_all(one.pid)
            ]
        return awaited

    def _end_all(self) -> None:
        """A reader ends by itself, with all of its output, once those that feed it have ended."""
        processes = self.job.processes
        self.readers.update(process.pid for process in processes if self._input(process))
        sources = [
            one for one in processes if self.readers.isdisjoint(each.pid for each in one.lineage)
        ]
        if sources:
            self.end_of_sources.advance(sources)
        elif not self._is_patient():
            self.end_of_readers.advance(processes)

    def _warn_once(self, awaited: list[Process]) -> None:
        if self.has_warned or self._is_patient():
            return
        self.has_warned = True
        if awaited:
            warn(f"the command has ended; still waiting for {describe(awaited)}")
        if others := [process for process in self.job.processes if process not in awaited]:
            warn(f"leaving {describe(others)} at work, as a daemon")

    def advance(self) -> bool:
        """Take the next step, and return whether the job is over."""
        if self.is_abrupt:
            self._end_all()
            return not self.job.processes and not self.job.has_hidden()
        awaited = self._awaited()
        self._warn_once(awaited)
        return not awaited and not self.job.has_hidden(in_group_only=True)
