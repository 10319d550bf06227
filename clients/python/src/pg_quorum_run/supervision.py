"""Runs a job until all of its processes have ended, and ends them before their lock can pass on."""

from collections.abc import Mapping
from datetime import timedelta
from math import inf
from time import monotonic

from pg_quorum import Held

from .command import Command
from .job import Job
from .linux import Watchdog

# These are parts of the TTL.  The library tells the work to stop when a fifth of it is left.
GRACE = 2 / 15  # from SIGTERM to SIGKILL
KILL_MARGIN = 1 / 15  # from SIGKILL to the expiry, at least
WATCHDOG_MARGIN = (
    1 / 30
)  # from the end of this process, if it has failed to send that, to the expiry
CHECK_INTERVAL = 1 / 100

MAX_CHECK_INTERVAL = 0.25  # seconds
GRACE_WITHOUT_LOCK = 2.0  # seconds


class _Shutdown:
    """Sends a job SIGTERM, and SIGKILL after a time of grace."""

    def __init__(self, job: Job, grace: float) -> None:
        self.job = job
        self.grace = grace
        self.kill_at = inf

    def advance(self) -> None:
        """Take the next step, if it is due."""
        if self.kill_at == inf:
            self.job.terminate()
            self.kill_at = monotonic() + self.grace
        elif monotonic() >= self.kill_at:
            self.job.kill()


def run(command: Command, variables: Mapping[str, str | None], stdin: int | None = None) -> Job:
    """Run a command, end the processes that it leaves behind, and return the job."""
    with Job(command, variables, stdin) as job:
        shutdown = _Shutdown(job, GRACE_WITHOUT_LOCK)
        while not job.is_over():
            if job.status is not None:
                shutdown.advance()
            job.attend(MAX_CHECK_INTERVAL)
    return job


def run_holding(
    held: Held, ttl: timedelta, command: Command, variables: Mapping[str, str | None]
) -> Job:
    """Like run(), but also end the job if the lock is lost.  Raises LockLost if it is lost before the start."""
    seconds = ttl.total_seconds()
    watchdog = Watchdog()

    def feed_watchdog() -> None:
        # The clock is read first, so that a pause between the two readings makes the time earlier.
        now = watchdog.now()
        watchdog.set(now + held.expires_in.total_seconds() - seconds * WATCHDOG_MARGIN)

    held.check()
    feed_watchdog()
    try:
        with Job(command, variables) as job:
            shutdown = _Shutdown(job, seconds * GRACE)
            while not job.is_over():
                if job.status is not None or held.lost.is_set():
                    shutdown.advance()
                if held.expires_in.total_seconds() <= seconds * KILL_MARGIN:
                    job.kill()
                if job.is_killed:
                    watchdog.clear()
                else:
                    feed_watchdog()
                job.attend(min(seconds * CHECK_INTERVAL, MAX_CHECK_INTERVAL))
    finally:
        watchdog.clear()
    return job
