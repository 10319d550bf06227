"""What the program needs of Linux, and Python's library lacks.

Tripwire and Watchdog together end a job without any help from this process, which may be dead or stopped.
"""

import ctypes
import fcntl
import os
import resource
import signal
import time
from contextlib import suppress
from pathlib import Path

PR_SET_PDEATHSIG = 1
PR_SET_NAME = 15
PR_SET_CHILD_SUBREAPER = 36
SIGEV_SIGNAL = 0
TIMER_ABSTIME = 1
# In /proc/PID/stat, counted from the field after the program's name
ARG_START_FIELD = 45


class _SigEvent(ctypes.Structure):
    _fields_ = (
        ("value", ctypes.c_void_p),
        ("signo", ctypes.c_int),
        ("notify", ctypes.c_int),
        ("padding", ctypes.c_char * 64),
    )


def _call(function: str, *arguments: object) -> None:
    """Call a function of the C library.  Raises OSError if it fails."""
    library = ctypes.CDLL(None, use_errno=True)
    if not hasattr(library, function):
        library = ctypes.CDLL("librt.so.1", use_errno=True)  # has the timers before glibc 2.34
    if getattr(library, function)(*arguments) != 0:
        number = ctypes.get_errno()
        raise OSError(number, f"{function}: {os.strerror(number)}")


def adopt_orphans() -> None:
    """Become the parent of each descendant whose own parent ends, so as to be able to wait for it."""
    _call("prctl", PR_SET_CHILD_SUBREAPER, *map(ctypes.c_ulong, (1, 0, 0, 0)))


def signal_at_end_of_parent(number: int) -> None:
    """Have the kernel send this process a signal when its parent ends."""
    _call("prctl", PR_SET_PDEATHSIG, *map(ctypes.c_ulong, (number, 0, 0, 0)))


def set_name(name: str) -> None:
    """Set the name by which ps(1) and pkill(1) know this process."""
    _call("prctl", PR_SET_NAME, name.encode(), *map(ctypes.c_ulong, (0, 0, 0)))


def has_spare_descriptors(used: int) -> bool:
    """Return whether a purpose that uses so many may have more.  Half of all are left for other purposes."""
    return used < resource.getrlimit(resource.RLIMIT_NOFILE)[0] // 2


def original_environment() -> dict[bytes, bytes]:
    """Return the variables with which this process was started.  Python adds LC_CTYPE in the locale C, as of cron."""
    try:
        entries = Path("/proc/self/environ").read_bytes().split(b"\0")
    except OSError:
        return dict(os.environb)
    triples = (entry.partition(b"=") for entry in entries)
    return {name: value for name, equals, value in triples if name and equals}


def hide_argument(text: str) -> None:
    """Overwrite a text with stars in the command line that ps(1) shows."""
    secret = os.fsencode(text)
    with suppress(OSError):
        fields = Path("/proc/self/stat").read_bytes().rpartition(b")")[2].split()
        line = Path("/proc/self/cmdline").read_bytes()
        with open("/proc/self/mem", "r+b", buffering=0) as memory:
            memory.seek(int(fields[ARG_START_FIELD]))
            memory.write(line.replace(secret, b"*" * len(secret)))


class Tripwire:
    """Has the kernel send a signal when this process ends, in whatever way.

    When one end of a pipe is closed, the kernel signals the owner of the other, if that has O_ASYNC (see fcntl(2)).
    This process has both ends, and either can be closed first.  PR_SET_PDEATHSIG would reach only a child itself.
    """

    def __init__(self) -> None:
        self.ends = os.pipe()

    def aim(self, target: int, number: int) -> None:
        """The target is a process, or minus a group.  A child can call this too, between fork and exec."""
        for end in self.ends:
            fcntl.fcntl(end, fcntl.F_SETOWN, target)
            fcntl.fcntl(end, fcntl.F_SETSIG, number)
            fcntl.fcntl(end, fcntl.F_SETFL, os.O_ASYNC)

    def disarm(self) -> None:
        """Close it without a signal."""
        for end in self.ends:
            fcntl.fcntl(end, fcntl.F_SETFL, 0)
        for end in self.ends:
            os.close(end)


class Watchdog:
    """A timer of the kernel that kills this process.  Unlike an alarm, it also ends one that is stopped."""

    def __init__(self) -> None:
        self.timer = ctypes.c_void_p()
        event = _SigEvent(signo=signal.SIGKILL, notify=SIGEV_SIGNAL)
        _call("timer_create", time.CLOCK_BOOTTIME, ctypes.byref(event), ctypes.byref(self.timer))

    @staticmethod
    def now() -> float:
        """Return the time on the watchdog's clock, which goes on while the machine is suspended."""
        return time.clock_gettime(time.CLOCK_BOOTTIME)

    def set(self, kill_at: float) -> None:
        """Replace the time at which the process is killed.  0 stands for never."""
        seconds, nanoseconds = divmod(int(kill_at * 1e9), 10**9)
        itimerspec = (ctypes.c_long * 4)(0, 0, seconds, nanoseconds)
        _call("timer_settime", self.timer, TIMER_ABSTIME, itimerspec, None)

    def clear(self) -> None:
        """Let the process live."""
        self.set(0)
