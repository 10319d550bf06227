"""The four actions.  Each returns the exit status of the program, or minus the signal by which it is to end."""

import json
import os
import signal
import time

from pg_quorum import LockTimeout, Quorum

from . import signals, supervision
from .arguments import Arguments
from .command import Command
from .job import Job


def _status_of(job: Job) -> int:
    """Return the status of a job that is over.  After Ctrl-C, also interrupt a script that has called this program."""
    assert job.status is not None
    if job.is_interrupted_at_terminal:
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        os.killpg(0, signal.SIGINT)
    return job.status


def _ends_series(job: Job) -> bool:
    return job.status != 0 or job.ending_signal is not None


def lock(quorum: Quorum, arguments: Arguments, command: Command) -> int:
    """Run the command while a lock is held.  Raises LockLost if that was lost."""
    name, ttl = arguments.name, arguments.ttl
    try:
        with quorum.semaphore(name, arguments.capacity, ttl=ttl, timeout=arguments.timeout) as held:
            variables = {"PG_QUORUM_LOCK": name, "PG_QUORUM_LOCK_TOKEN": str(held.token)}
            job = supervision.run_holding(held, ttl, command, variables)
    except LockTimeout:
        return arguments.conflict_status
    return _status_of(job)


def once(quorum: Quorum, arguments: Arguments, command: Command) -> int:
    """Become the command, if no other caller has had the key."""
    key = arguments.name
    if arguments.period_format:
        key += "/" + time.strftime(arguments.period_format)
    if not quorum.once(key, keep=arguments.keep):
        return arguments.conflict_status
    quorum.close()
    command.replace_process()


def watch(quorum: Quorum, arguments: Arguments, command: Command) -> int:
    """Run the command for each event, one after the other, until it fails."""
    signals.drop_private()
    events = quorum.watch(arguments.name, prefix=arguments.is_prefix, since=arguments.since)
    while True:
        event = next(events)
        variables = {
            "PG_QUORUM_EVENT": event.type,
            "PG_QUORUM_KEY": event.key,
            "PG_QUORUM_VALUE": event.value,
            "PG_QUORUM_REVISION": str(event.revision),
        }
        job = supervision.run(command, variables)
        if _ends_series(job):
            return _status_of(job)


def follow(quorum: Quorum, arguments: Arguments, command: Command) -> int:
    """Run the command for the present keys, and again whenever they differ from those of its last run."""
    signals.drop_private()
    config = quorum.config(arguments.name)
    snapshot = config.snapshot()
    while True:
        # Unlike a pipe, a file takes all of it although the command does not read.
        with open(os.memfd_create("keys"), "w+", encoding="utf-8") as keys:
            print(json.dumps(dict(snapshot), ensure_ascii=False, sort_keys=True), file=keys)
            keys.seek(0)
            variables = {"PG_QUORUM_REVISION": str(snapshot.revision)}
            job = supervision.run(command, variables, stdin=keys.fileno())
        if _ends_series(job):
            return _status_of(job)
        snapshot = config.changed(snapshot)


ACTIONS = {"lock": lock, "once": once, "watch": watch, "follow": follow}
