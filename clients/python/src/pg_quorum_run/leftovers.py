"""What becomes of the processes that a command leaves.  "When the command ends" in the reference has the rules."""

import os
from contextlib import suppress
from time import monotonic

from .activity import Activity, open_files
from .job import Job, Shutdown
from .messages import warn
from .processes import Process, describe

# In seconds
LOOK_INTERVAL = 1.0
SHORT_PATIENCE = 5.0
LONG_PATIENCE = 60.0

# Processes that use this part of a processor are at work, even if they write nothing.
BUSY_SHARE = 0.1
TICKS_PER_SECOND = os.sysconf("SC_CLK_TCK")


class _Observation:
    """Finds out when some processes have not worked for so long that they will not finish anything."""

    def __init__(self, inherited: set[str]) -> None:
        self.inherited = inherited
        self.worked_at = monotonic()
        self.looked_at = self.worked_at - LOOK_INTERVAL
        self.activities: dict[int, Activity] = {}
        self.writers: set[int] = set()  # those that have moved data at any time

    def _has_worked(self, activities: dict[int, Activity], seconds: float) -> bool:
        pairs = [
            (activity, self.activities[pid])
            for pid, activity in activities.items()
            if pid in self.activities
        ]
        writers = {now.process.pid for now, before in pairs if now.has_moved_data(before)}
        self.writers |= writers
        # A single look can catch a program that is loading its libraries.
        looks = (self.activities.values(), activities.values())
        if writers and all(any(one.has_other_stream for one in look) for look in looks):
            return True
        ticks = sum(now.process.ticks - before.process.ticks for now, before in pairs)
        if ticks >= BUSY_SHARE * seconds * TICKS_PER_SECOND:
            return True
        return any(now.has_advanced(before) or now.has_never_slept(before) for now, before in pairs)

    def _patience(self, activity: Activity) -> float:
        process = activity.process
        if process.lineage[0].session != os.getsid(0) and not activity.is_filter:
            # It is probably a daemon, the more so if it has no output.
            has_output = activity.has_callers_output or activity.output_positions
            return SHORT_PATIENCE if has_output else LOOK_INTERVAL
        if activity.awaits_input or process.name == "sleep":
            return SHORT_PATIENCE
        may_have_output = activity.has_stream or process.pid in self.writers
        return LONG_PATIENCE if may_have_output else SHORT_PATIENCE

    def may_resume(self, process: Process) -> bool:
        """Return whether a process that is idle looks more like a step of a script than like a daemon."""
        activity = self.activities.get(process.pid)
        return activity is not None and self._patience(activity) >= SHORT_PATIENCE

    def finds_idle(self, processes: list[Process]) -> bool:
        """Look at the processes if that is due, and return whether patience with them is over."""
        now = monotonic()
        if now < self.looked_at + LOOK_INTERVAL:
            return False
        activities = {process.pid: Activity(process, self.inherited) for process in processes}
        if self._has_worked(activities, now - self.looked_at):
            self.worked_at = now
        self.activities = activities
        self.looked_at = now
        return now - self.worked_at >= max(map(self._patience, activities.values()))


class Leftovers:
    """Waits for the processes of a job whose command has ended, and ends those that do not finish."""

    def __init__(self, job: Job, grace: float) -> None:
        assert job.status is not None
        self.job = job
        self.grace = grace
        self.began_at = monotonic()
        self.inherited: set[str] = set()
        with suppress(OSError):
            self.inherited.update(open_files(os.getpid()).values())
        self.is_abrupt = job.status < 0 or job.ending_signal is not None
        # Processes that must not stay, although their parent in the command's group may have ended
        self.condemned: set[int] = set()
        self.observation = _Observation(self.inherited)
        self.shutdown = Shutdown(job, grace) if self.is_abrupt else None
        self.spares_filters = True
        self.has_warned = False

    def _is_filter(self, process: Process) -> bool:
        return Activity(process, self.inherited).is_filter

    def _is_owned(self, process: Process) -> bool:
        """Return whether a process must end before the job is over."""
        return self.is_abrupt or any(
            one.group == self.job.group or one.pid in self.condemned for one in process.lineage
        )

    def _is_awaited(self, process: Process) -> bool:
        session = process.lineage[0].session
        if self._is_owned(process) or session == os.getsid(0):
            return True
        if any(other.pid == session for other in self.job.processes):
            return False  # a daemon, which leads its session
        # A session without a leader can be that of a daemon, or what "su -c" has left.
        return monotonic() < self.began_at + LONG_PATIENCE or self._is_filter(process)

    def _sources(self, processes: list[Process]) -> list[Process]:
        """Return the processes that are no filters, and do not work for one."""
        filters = {process.pid for process in processes if self._is_filter(process)}
        return [one for one in processes if filters.isdisjoint(each.pid for each in one.lineage)]

    def _serves_others(self, filters: list[Process]) -> bool:
        """Return whether these read the output of a process that stays."""
        pipes = {Activity(process, self.inherited).files.get(0) for process in filters}
        return any(
            pipes.intersection(Activity(process, self.inherited).files.values())
            for process in self.job.processes
            if process not in filters
        )

    def _warn_of_long_work(self) -> None:
        if self.has_warned or monotonic() < self.began_at + LONG_PATIENCE:
            return
        self.has_warned = True
        observed = [one for one in self.job.processes if one.pid in self.observation.activities]
        if awaited := list(filter(self._is_awaited, observed)):
            warn(f"the command has ended; still waiting for {describe(awaited)}")
        if others := [process for process in observed if process not in awaited]:
            warn(f"leaving {describe(others)} at work, as a daemon")

    def advance(self) -> bool:
        """Take the next step, and return whether the job is over."""
        owned = list(filter(self._is_owned, self.job.processes))
        if self.shutdown:
            self.condemned = {process.pid for process in owned}
            # A filter ends by itself, with all of its output, once those that feed it have ended.
            victims = self._sources(owned) if self.spares_filters else owned
            if victims:
                self.shutdown.advance(victims)
                return False
            self.shutdown = None
            self.observation = _Observation(self.inherited)

        awaited = [process for process in self.job.processes if self._is_awaited(process)]
        self._warn_of_long_work()
        if not awaited:
            return not self.job.has_hidden(in_group_only=not self.is_abrupt)
        if not self.observation.finds_idle(awaited):
            return False
        self.spares_filters = bool(self._sources(owned))
        if not owned:
            if steps := list(filter(self.observation.may_resume, awaited)):
                warn(f"the job ends without {describe(steps)}, which may still do work")
            return True
        if not self.spares_filters and self._serves_others(owned):
            return True
        self.shutdown = Shutdown(self.job, self.grace)
        return False
