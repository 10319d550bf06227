"""Runs a job until it is over, and ends it before its lock can pass on."""

from datetime import timedelta
from signal import Signals
from time import monotonic

from pg_quorum import Held

from .job import Job, Shutdown
from .leftovers import Leftovers
from .linux import Watchdog
from .messages import say_aside
from .processes import describe

# These are parts of the TTL.  The library tells the work to stop when a fifth of it is left.
GRACE = 2 / 15  # from SIGTERM to SIGKILL
KILL_MARGIN = 1 / 15  # from SIGKILL to the expiry, at least
WATCHDOG_MARGIN = 1 / 30  # from the end of the guard, if it has failed to send that, to the expiry
MAX_STOP = 14 / 15  # for how long the front may be stopped
CHECK_INTERVAL = 1 / 100

# In seconds
MAX_CHECK_INTERVAL = 0.25
KILL_INTERVAL = 0.02
GRACE_WITHOUT_LOCK = 2.0


class _Supervisor:
    """Takes a job from its start to its end."""

    def __init__(self, job: Job, grace: float, interval: float = MAX_CHECK_INTERVAL) -> None:
        self.job = job
        self.grace = grace
        self.interval = interval
        self.leftovers: Leftovers | None = None
        self.shutdown: Shutdown | None = None

    def end_job(self) -> None:
        """From now on, wait for no process, and let none stay."""
        self.shutdown = self.shutdown or Shutdown(self.job, self.grace)

    def _attend(self) -> None:
        job = self.job
        # Processes that are out of reach can stay for hours.
        is_urgent = job.is_killed and not job.has_survivors
        timeout = KILL_INTERVAL if is_urgent else self.interval
        job.attend(timeout, is_ending=self.shutdown is not None or job.is_killed)

    def advance(self) -> bool:
        """Wait for a moment, take the next step, and return whether the job is over."""
        job = self.job
        self._attend()
        if job.status is not None and not job.processes and not job.has_hidden():
            return True

        if job.front.is_gone() or job.is_killed:
            job.kill()
            return False
        if job.status and job.ending_signal:
            self.end_job()

        if self.shutdown:
            self.shutdown.advance()
        elif job.status is not None:
            self.leftovers = self.leftovers or Leftovers(job, self.grace)
            return self.leftovers.advance()
        return False


def run(job: Job) -> None:
    """Return when a job is over."""
    supervisor = _Supervisor(job, GRACE_WITHOUT_LOCK)
    while not supervisor.advance():
        pass


class LockKeeper:
    """Lets no job outlast a lock.  Inside of its `with` block, the kernel ends the guard if that stands still."""

    def __init__(self, held: Held, ttl: timedelta) -> None:
        self.held = held
        self.ttl = ttl.total_seconds()
        self.watchdog = Watchdog()

    def __enter__(self) -> "LockKeeper":
        """Raises LockLost if the lock is lost already."""
        self.held.check()
        self._feed_watchdog()
        return self

    def __exit__(self, *_: object) -> None:
        self.watchdog.clear()

    def _feed_watchdog(self) -> None:
        # The clock is read first, so that a pause between the two readings makes the time earlier.
        now = self.watchdog.now()
        self.watchdog.set(now + self.held.expires_in.total_seconds() - self.ttl * WATCHDOG_MARGIN)

    def run(self, job: Job) -> None:
        """Like the function run(), but also end the job if the lock is lost, or the front stays stopped."""
        interval = min(self.ttl * CHECK_INTERVAL, MAX_CHECK_INTERVAL)
        supervisor = _Supervisor(job, self.ttl * GRACE, interval)
        front_ran_at = monotonic()
        has_expired = False
        while not supervisor.advance():
            if not job.front.is_stopped():
                front_ran_at = monotonic()
            elif monotonic() >= front_ran_at + self.ttl * MAX_STOP:
                job.front.send(Signals.SIGKILL)

            if self.held.lost.is_set():
                supervisor.end_job()
            seconds_left = self.held.expires_in.total_seconds()
            if not job.is_killed and seconds_left <= self.ttl * KILL_MARGIN:
                job.scan()
                job.kill()
            elif seconds_left <= 0 and job.processes and not has_expired:
                has_expired = True
                say_aside(
                    f"the lock can pass on, although {describe(job.processes)} could not be ended"
                )

            if job.is_killed:
                self.watchdog.clear()
            else:
                self._feed_watchdog()
