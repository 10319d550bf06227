"""What /proc tells of the pipes between processes."""

import os
import select
import stat
from contextlib import suppress


def pipes_of(pid: int, access: int = stat.S_IRUSR | stat.S_IWUSR) -> dict[int, str]:
    """Return the pipes of a process by their descriptors; none if it is gone, or another user's."""
    pipes = {}
    with suppress(OSError):
        for name in os.listdir(f"/proc/{pid}/fd"):
            path = f"/proc/{pid}/fd/{name}"
            with suppress(FileNotFoundError):
                target = os.readlink(path)
                if target.startswith("pipe:") and os.lstat(path).st_mode & access:
                    pipes[int(name)] = target
    return pipes


def written_by(pid: int) -> set[str]:
    """Return the pipes that a process has open for writing."""
    return set(pipes_of(pid, stat.S_IWUSR).values())


def has_read_all(pid: int) -> bool:
    """Return whether the standard input of a process, which must be a pipe, is empty and has a writer."""
    try:
        descriptor = os.open(f"/proc/{pid}/fd/0", os.O_RDONLY | os.O_NONBLOCK)
    except OSError:
        return False
    poll = select.poll()
    poll.register(descriptor, select.POLLIN)
    events = poll.poll(0)
    os.close(descriptor)
    return not events
