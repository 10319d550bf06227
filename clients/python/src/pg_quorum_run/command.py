"""The command that the user has given."""

import os
import shutil
import signal
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import NoReturn

from . import linux, signals
from .messages import CANNOT_EXECUTE, NOT_FOUND, Failure

# Linux starts no program with a longer variable (MAX_ARG_STRLEN).
MAX_VARIABLE_BYTES = 128 * 1024


def _is_bare_script(path: str) -> bool:
    """Return whether a file is a script without "#!".  The kernel refuses it, but cron and flock(1) run it."""
    try:
        with open(path, "rb") as file:
            beginning = file.read(80)
    except OSError:
        return False
    return not beginning.startswith(b"#!") and b"\0" not in beginning


def fits_variable(name: str, text: str) -> bool:
    """Return whether a program can get this text in a variable of this name."""
    entry = f"{name}={text}".encode(errors="surrogateescape")
    return b"\0" not in entry and len(entry) < MAX_VARIABLE_BYTES


class Command:
    """A program with its arguments.  It is looked up at once, so that a wrong one takes no lock and uses up no key."""

    def __init__(self, words: list[str]) -> None:
        self.words = words
        program = words[0]
        path = shutil.which(program)
        if path:
            if _is_bare_script(path):
                self.words = ["/bin/sh", path, *words[1:]]
            return
        if "/" in program and os.path.exists(program):
            raise Failure(f'"{program}" is not an executable file', CANNOT_EXECUTE)
        hint = "; for a line of shell, use sh -c" if " " in program else ""
        raise Failure(f'command "{program}" was not found{hint}', NOT_FOUND)

    @staticmethod
    def environment(variables: Mapping[str, str | None]) -> dict[bytes, bytes]:
        """Return the caller's environment with these variables.  One that is None is unset."""
        environment = linux.original_environment()
        for name, text in variables.items():
            environment.pop(name.encode(), None)
            if text is not None:
                environment[name.encode()] = text.encode(errors="surrogateescape")
        return environment

    @contextmanager
    def starting(self) -> Iterator[None]:
        """Turn the error of a block that starts the command into a Failure."""
        try:
            yield
        except OSError as error:
            status = NOT_FOUND if isinstance(error, FileNotFoundError) else CANNOT_EXECUTE
            raise Failure(
                f'could not execute "{self.words[0]}": {error.strerror}', status
            ) from None

    def replace_process(self) -> NoReturn:
        """Become the command."""
        for number in signals.IGNORED_BY_PYTHON:
            signal.signal(number, signal.SIG_DFL)
        with self.starting():
            os.execvpe(self.words[0], self.words, self.environment({}))
