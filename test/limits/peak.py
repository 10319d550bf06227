# peak.py - measures the peak memory of a server's process, and reports in TAP.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/limits/peak.py

import pathlib
import re

MB = 1024 * 1024

checks = 0


def allowance(size: int) -> int:
    """The memory that input of this size may take: some copies, and the caches of a new session"""
    return 8 * size + 8 * MB


class Peak:
    """How far the memory of a process has risen above its present level"""

    def __init__(self, pid: int) -> None:
        self.folder = pathlib.Path(f"/proc/{pid}")
        # Linux then sets the peak to the present size.
        (self.folder / "clear_refs").write_text("5")
        self.start = self.private_peak()

    def private_peak(self) -> int:
        status = (self.folder / "status").read_text()
        sizes = {name: int(kb) * 1024 for name, kb in re.findall(r"(\w+):\s+(\d+) kB", status)}
        return sizes["VmHWM"] - sizes["RssShmem"] - sizes["RssFile"]

    def growth(self) -> int:
        return self.private_peak() - self.start


def check(passed: bool, what: str) -> None:
    global checks
    checks += 1
    print(f"{'ok' if passed else 'not ok'} {checks} - {what}", flush=True)


def check_memory(used: int, allowed: int, what: str) -> None:
    check(used <= allowed, f"{what}: {used / MB:.0f} of {allowed / MB:.0f} MB")


def finish() -> None:
    print(f"1..{checks}")
