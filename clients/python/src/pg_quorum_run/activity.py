"""What /proc tells of whether a process is still at work."""

import os
import re
import select
import stat
from contextlib import suppress
from pathlib import Path

from .processes import Process, read_stat

# The targets of descriptors that carry no work.  Pipes count only as the standard input.
IDLE_FILE = re.compile(r"pipe:|anon_inode:|/dev/(null|zero|u?random|tty|pts/)")
# Shells keep their scripts open for reading from this descriptor on.
FIRST_SHELL_DESCRIPTOR = 10


def open_files(pid: int) -> dict[int, str]:
    """Return the targets of the descriptors of a process.  Raises OSError if it is gone, or another user's."""
    files = {}
    for name in os.listdir(f"/proc/{pid}/fd"):
        with suppress(FileNotFoundError):
            files[int(name)] = os.readlink(f"/proc/{pid}/fd/{name}")
    return files


def _count(path: str, name: str) -> int:
    match = re.search(rf"^{name}:\s*(\d+)".encode(), Path(path).read_bytes(), re.MULTILINE)
    return int(match[1]) if match else 0


def _would_block(pipe: str) -> bool:
    """Return whether a pipe is empty, and has a writer."""
    descriptor = os.open(pipe, os.O_RDONLY | os.O_NONBLOCK)
    poll = select.poll()
    poll.register(descriptor, select.POLLIN)
    events = poll.poll(0)
    os.close(descriptor)
    return not events


class Activity:
    """One look at a process.  `inherited` are the caller's files, which tell nothing about it."""

    def __init__(self, process: Process, inherited: set[str]) -> None:
        self.process = process
        self.path = f"/proc/{process.pid}"
        self.files: dict[int, str] = {}  # those of the job
        self.has_callers_output = False
        self.is_filter = False  # it reads a pipe of the job
        self.awaits_input = False  # that pipe is empty, and has a writer
        # A script's redirection gives all of its processes a standard output, so that counts only if it grows.
        self.output_positions: dict[int, int] = {}
        self.has_other_stream = True  # a file or socket
        # These change when it reads or writes.  Where that is not shown, processor time stands in.
        self.counters = (process.ticks, 0)
        # For each thread that runs or waits for a disk, how often it has slept
        self.running: set[tuple[str, int]] = set()
        with suppress(OSError):
            self._look_at_files(inherited)
        with suppress(OSError):
            self._look_at_counters()
        with suppress(OSError):
            self._look_at_threads()

    def _is_stream(self, descriptor: int, target: str) -> bool:
        if IDLE_FILE.match(target):
            return False
        if descriptor < FIRST_SHELL_DESCRIPTOR:
            return True
        return bool(os.lstat(f"{self.path}/fd/{descriptor}").st_mode & stat.S_IWUSR)

    def _look_at_files(self, inherited: set[str]) -> None:
        files = open_files(self.process.pid)
        self.has_callers_output = bool({files.get(1), files.get(2)} & (inherited - {os.devnull}))
        files = {number: target for number, target in files.items() if target not in inherited}
        self.files = files
        self.is_filter = files.get(0, "").startswith("pipe:")
        streams = {number for number, target in files.items() if self._is_stream(number, target)}
        self.has_other_stream = bool(streams - {1, 2})
        for number in streams & {1, 2}:
            self.output_positions[number] = _count(f"{self.path}/fdinfo/{number}", "pos")
        self.awaits_input = self.is_filter and _would_block(f"{self.path}/fd/0")

    def _look_at_counters(self) -> None:
        # What its children have read does not count, because each start of a program reads libraries.
        self.counters = (
            _count(f"{self.path}/io", "wchar"),
            _count(f"{self.path}/task/{self.process.pid}/io", "rchar"),
        )

    def _look_at_threads(self) -> None:
        for thread in os.listdir(f"{self.path}/task"):
            path = f"{self.path}/task/{thread}"
            if read_stat(path)[1][0] in (b"R", b"D"):
                self.running.add((thread, _count(f"{path}/status", "voluntary_ctxt_switches")))

    @property
    def has_stream(self) -> bool:
        return self.is_filter or self.has_other_stream or bool(self.output_positions)

    def has_advanced(self, before: "Activity") -> bool:
        """Return whether its standard output has grown, or it has moved data as a filter."""
        if self.is_filter and self.has_moved_data(before):
            return True
        return any(
            position > before.output_positions.get(number, position)
            for number, position in self.output_positions.items()
        )

    def has_moved_data(self, before: "Activity") -> bool:
        return self.counters != before.counters

    def has_never_slept(self, before: "Activity") -> bool:
        """Return whether a thread has wanted to work all the time, however little the machine has let it."""
        return bool(self.running & before.running)
