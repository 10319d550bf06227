"""The four actions.  Each returns the exit status of the program, or minus the signal by which it is to end."""

import json
import os
import time

from pg_quorum import LockLost, LockTimeout, Quorum

from . import signals, supervision
from .arguments import PERIOD_FORMATS, Arguments
from .command import Command, fits_variable
from .guard import Front
from .job import Job
from .messages import CANNOT_EXECUTE, LOCK_LOST, Failure, say


def _conclude(job: Job) -> int:
    """Report on a job that is over, and return its status.  The caller gets the Ctrl-C that only the job has had."""
    assert job.status is not None
    job.report()
    for number in job.keyed_signals:
        job.front.send(number, whole_group=True)
    return job.status


def lock(quorum: Quorum, arguments: Arguments, command: Command, front: Front) -> int:
    """Run the command while a lock is held."""
    name, ttl = arguments.name, arguments.ttl
    job = None
    try:
        while job is None:
            front.wait_while_stopped()
            with quorum.semaphore(
                name, arguments.capacity, ttl=ttl, timeout=arguments.timeout
            ) as held:
                if front.is_stopped():
                    continue  # others go first
                variables = {"PG_QUORUM_LOCK": name, "PG_QUORUM_LOCK_TOKEN": str(held.token)}
                with (
                    supervision.LockKeeper(held, ttl) as keeper,
                    Job(front, command, variables) as job,
                ):
                    keeper.run(job)
    except LockTimeout:
        return arguments.conflict_status
    except LockLost as error:
        say(str(error))
        if job:
            _conclude(job)
        return LOCK_LOST
    return _conclude(job)


def _period(period_format: str) -> str:
    """Return the name of the present minute, hour or day."""
    # A day of UTC can have two runs of a nightly job, or none, when the clocks change.
    if period_format == PERIOD_FORMATS["day"]:
        return time.strftime(period_format, time.localtime(time.time()))
    # With local names, a job would run once in each time zone.
    return time.strftime(period_format, time.gmtime(time.time()))


def once(quorum: Quorum, arguments: Arguments, command: Command) -> int:
    """Become the command, if no other caller has had the key."""
    key = arguments.name
    if arguments.period_format:
        key += "/" + _period(arguments.period_format)
    if not quorum.once(key, keep=arguments.keep):
        return arguments.conflict_status
    quorum.close()
    command.replace_process()


def _handle(
    front: Front, command: Command, variables: dict[str, str | None], stdin: int | None = None
) -> int | None:
    """Run the command for a revision.  Returns a status if it is not to run again."""
    front.wait_while_stopped()
    failure = f"the command has failed at revision {variables['PG_QUORUM_REVISION']}"
    try:
        job = Job(front, command, variables, stdin)
    except Failure as error:
        raise Failure(f"{failure}: {error}", error.status) from None
    with job:
        supervision.run(job)
    status = _conclude(job)
    if status != 0:
        say(failure)
    goes_on = status == 0 and not (job.ending_signal or job.keyed_signals or front.is_gone())
    return None if goes_on else status


def watch(quorum: Quorum, arguments: Arguments, command: Command, front: Front) -> int:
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
        for name, text in variables.items():
            # Without the variable, the command would take the key or value for empty.
            if text is not None and not fits_variable(name, text):
                raise Failure(
                    f"cannot pass the change of {event.key!r} at revision {event.revision}: "
                    f"{name} can hold neither a zero byte nor 128 kB\n"
                    f"Use follow for such keys, or skip this revision with --since {event.revision}.",
                    CANNOT_EXECUTE,
                )
        status = _handle(front, command, variables)
        if status is not None:
            return status


def follow(quorum: Quorum, arguments: Arguments, command: Command, front: Front) -> int:
    """Run the command for the present keys, and again whenever they differ from those of its last run."""
    signals.drop_private()
    config = quorum.config(arguments.name)
    snapshot = config.snapshot()
    while True:
        # Unlike a pipe, a file takes all of it although the command does not read.
        with open(os.memfd_create("keys"), "w+", encoding="utf-8") as keys:
            print(json.dumps(dict(snapshot), ensure_ascii=False, sort_keys=True), file=keys)
            keys.seek(0)
            revision = str(snapshot.revision)
            status = _handle(front, command, {"PG_QUORUM_REVISION": revision}, keys.fileno())
        if status is not None:
            return status
        snapshot = config.changed(snapshot)


# The actions that run in the guard
GUARDED = {"lock": lock, "watch": watch, "follow": follow}
