"""The descendants of this process, as /proc shows them."""

import os
from collections import defaultdict
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass, replace

MAX_NAMED_PIDS = 5


def read_stat(path: str) -> tuple[str, list[bytes]]:
    """Return the name of a process or thread, and the fields after it (see proc(5)).  Raises OSError if it is gone."""
    with open(f"{path}/stat", "rb", buffering=0) as file:
        head, _, tail = file.read(4096).rpartition(b")")
    if not tail:
        raise ProcessLookupError
    name = head.partition(b"(")[2].decode(errors="replace")
    return name, tail.split()


@dataclass(frozen=True)
class Process:
    """A process at the time of a scan."""

    pid: int
    name: str
    state: str
    parent: int
    group: int
    session: int
    ancestors: tuple["Process", ...] = ()  # from the child of this process downwards

    @classmethod
    def read(cls, pid: int) -> "Process":
        """Raises OSError if the process is gone."""
        name, fields = read_stat(f"/proc/{pid}")
        parent, group, session = map(int, fields[1:4])
        return cls(pid, name, fields[0].decode(), parent, group, session)

    @property
    def lineage(self) -> tuple["Process", ...]:
        return (*self.ancestors, self)

    def is_out_of_reach(self) -> bool:
        """Return whether it runs as a user to whom this process may send no signal."""
        try:
            os.kill(self.pid, 0)
        except PermissionError:
            return self.state != "Z"
        except ProcessLookupError:
            pass
        return False


def describe(processes: Iterable[Process]) -> str:
    """Return a text such as "gzip (7), sleep (8, 9)".  It has no arguments, which can be secret."""
    pids_of_name = defaultdict(list)
    for process in processes:
        pids_of_name[process.name].append(str(process.pid))
    parts = []
    for name, pids in sorted(pids_of_name.items()):
        rest = f" and {len(pids) - MAX_NAMED_PIDS} more" if len(pids) > MAX_NAMED_PIDS else ""
        parts.append(f"{name} ({', '.join(pids[:MAX_NAMED_PIDS])}{rest})")
    return ", ".join(parts)


def has_own_proc() -> bool:
    """Return whether /proc is mounted, and has the process IDs of this namespace."""
    with suppress(OSError):
        return os.readlink("/proc/self") == str(os.getpid())
    return False


def _has_children() -> bool:
    try:
        os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
    except ChildProcessError:
        return False
    return True


class Descendants:
    """All processes below this one, except for those that are there already, and what these start.

    This process must adopt orphans.  Then each descendant is below one of its children, which stays in /proc until
    this process waits for it.  So a scan can miss a process that is just being forked, but is never empty by mistake.
    """

    def __init__(self) -> None:
        self.processes: list[Process] = []
        # The process groups that have only descendants.  One of these could have joined the caller's.
        self.groups: set[int] = set()
        self.has_hidden = False  # there is a child that /proc does not show
        # The inodes of other processes by their IDs, so that a scan reads only what is new
        self.strangers: dict[int, int] = {}
        self.earlier: list[Process] = []
        if _has_children():
            self.scan()
            self.earlier = self.processes
            self.processes = []
            self.groups = set()

    def _read_all(self) -> dict[int, list[Process]]:
        """Return the processes that may be descendants, by their parents."""
        if not has_own_proc():
            return {}
        with os.scandir("/proc") as entries:
            inodes = {int(entry.name): entry.inode() for entry in entries if entry.name.isdigit()}
        self.strangers = dict(self.strangers.items() & inodes.items())
        children = defaultdict(list)
        for pid in inodes.keys() - self.strangers.keys() - {os.getpid()}:
            with suppress(OSError):
                process = Process.read(pid)
                children[process.parent].append(process)

        parents = [0, *self.strangers]
        while parents:
            for process in children.pop(parents.pop(), ()):
                self.strangers[process.pid] = inodes[process.pid]
                parents.append(process.pid)
        return children

    def _is_earlier(self, child: Process) -> bool:
        if child.session == os.getsid(0):
            return any(child.pid == other.pid for other in self.earlier)
        return any(child.session == other.session for other in self.earlier)

    def scan(self) -> None:
        """Bring `processes`, `groups` and `has_hidden` up to date."""
        children = self._read_all()
        own_children = children.pop(os.getpid(), [])
        self.has_hidden = not own_children and _has_children()
        self.processes = [child for child in own_children if not self._is_earlier(child)]
        for process in self.processes:  # the list grows meanwhile
            below = children.pop(process.pid, ())
            self.processes.extend(replace(child, ancestors=process.lineage) for child in below)
        session = os.getsid(0)
        self.groups = {
            process.group
            for process in self.processes
            if process.session != session or process.group in (process.pid, *self.groups)
        }

    def send(self, number: int, processes: list[Process]) -> None:
        """Send a signal once to each of these.  Where they are a whole group, it also reaches their newest children."""
        pids = {process.pid for process in processes}
        groups = self.groups - {other.group for other in self.processes if other.pid not in pids}
        # Parents go first, or a script could see its step end, and go on as if that had succeeded.
        targets = (-one.group if one.group in groups else one.pid for one in processes)
        for target in dict.fromkeys(targets):
            with suppress(ProcessLookupError, PermissionError):
                os.kill(target, number)
