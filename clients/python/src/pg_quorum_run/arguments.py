"""Reads the command line.

This uses getopt, as flock(1) does, because argparse would look for options among the arguments of the command.
"""

import getopt
import re
from dataclasses import dataclass, field
from datetime import timedelta

from . import PROGRAM
from .messages import Failure

HELP = f"""\
{PROGRAM} runs a command under a lock of pg_quorum, on one of several
machines, or whenever keys change.

Usage: {PROGRAM} ACTION [OPTION...] NAME [--] COMMAND [ARGUMENT...]

Actions:
  lock NAME      wait for a lock, and hold it while the command runs. The
                 command gets PG_QUORUM_LOCK and PG_QUORUM_LOCK_TOKEN
  once KEY       run the command unless another caller has had this key
  watch KEY      run the command for each change of a key. It gets
                 PG_QUORUM_EVENT, PG_QUORUM_KEY, PG_QUORUM_VALUE and
                 PG_QUORUM_REVISION
  follow PREFIX  run the command now, and when keys below the prefix have
                 changed. It gets them as JSON on its standard input

Options:
  -d, --dbname=DATABASE  a name, connection string or URL. The default is what
                         PGHOST, PGPORT, PGUSER and libpq's other variables say;
                         unlike this option, they also reach the command
  -w, --timeout=TIME     how long to wait for a lock (no limit), or for the
                         cluster at the start of another action (30s)
  -q, --quiet            print no warnings, as about members that fail
  -h, --help             show this help
  -V, --version          show the version

Options of lock:
  -n, --nonblock         do not wait if others hold the lock
  -E, --conflict-exit-code=NUMBER
                         the exit status if others hold the lock (1)
  --capacity=NUMBER      make it a semaphore for so many commands (1)
  --ttl=TIME             how long the lock outlasts a failed machine (15s)

Options of once:
  --per=minute|hour|day  add the minute or hour of UTC, or the local date, to
                         the key
  --keep=TIME            how long the key stays (for ever)
  -E, --conflict-exit-code=NUMBER
                         the exit status if another caller was first (0)

Options of watch:
  --prefix               watch all keys that begin with KEY
  --since=REVISION       begin with the changes after this revision

A TIME is a number of seconds, or a number with ms, s, m, h or d.

Exit status, if not that of the command:
  64   the command line is wrong
  69   the cluster is out of reach, or has refused the call
  75   the lock was lost, and the job was ended
  126  the command cannot be executed
  127  the command was not found
"""

# For each long option, its letter.  The sign = says that it has a value.
LETTERS = {
    "dbname=": "d:",
    "timeout=": "w:",
    "quiet": "q",
    "help": "h",
    "version": "V",
    "nonblock": "n",
    "conflict-exit-code=": "E:",
    "capacity=": "",
    "ttl=": "",
    "per=": "",
    "keep=": "",
    "prefix": "",
    "since=": "",
}
COMMON_OPTIONS = ("dbname", "timeout", "quiet")
OPTIONS_OF_ACTION = {
    "lock": ("nonblock", "conflict-exit-code", "capacity", "ttl"),
    "once": ("per", "keep", "conflict-exit-code"),
    "watch": ("prefix", "since"),
    "follow": (),
}
PERIOD_FORMATS = {"minute": "%Y-%m-%dT%H:%M", "hour": "%Y-%m-%dT%H", "day": "%Y-%m-%d"}
SECONDS_PER_UNIT = {"ms": 0.001, "": 1, "s": 1, "m": 60, "h": 3600, "d": 86400}
MAX_SECONDS = 3650 * 86400
MIN_TTL = 2  # seconds; the server has no shorter lease


@dataclass(repr=False)  # repr() would show the password
class Arguments:
    """A command line that has been checked.  The action can also be "help" or "version"."""

    action: str
    name: str = ""
    command: list[str] = field(default_factory=list)
    dbname: str = ""
    timeout: timedelta | None = None
    is_quiet: bool = False
    conflict_status: int = 1
    capacity: int = 1
    ttl: timedelta = timedelta(seconds=15)
    period_format: str | None = None
    keep: timedelta | None = None
    is_prefix: bool = False
    since: int | None = None


def _to_integer(option: str, text: str, least: int, most: int) -> int:
    if not re.fullmatch(r"[0-9]{1,19}", text) or not least <= int(text) <= most:
        raise Failure(f'--{option} must be a number from {least} to {most}, not "{text}"')
    return int(text)


def _to_duration(option: str, text: str, least: float) -> timedelta:
    match = re.fullmatch(r"([0-9]+\.?[0-9]*|\.[0-9]+)(ms|[smhd]?)", text)
    if not match:
        raise Failure(f'--{option} must be a time such as 30, 1.5s, 10m or 2h, not "{text}"')
    seconds = float(match[1]) * SECONDS_PER_UNIT[match[2]]
    if not least <= seconds <= MAX_SECONDS:
        raise Failure(f"--{option} must be between {least} seconds and ten years")
    return timedelta(seconds=seconds)


def _apply_option(arguments: Arguments, option: str, text: str) -> None:
    match option:
        case "dbname":
            arguments.dbname = text
        case "timeout":
            arguments.timeout = _to_duration(option, text, least=0)
        case "quiet":
            arguments.is_quiet = True
        case "nonblock":
            arguments.timeout = timedelta(0)
        case "conflict-exit-code":
            arguments.conflict_status = _to_integer(option, text, 0, 255)
        case "capacity":
            arguments.capacity = _to_integer(option, text, 1, 2**31 - 1)
        case "ttl":
            arguments.ttl = _to_duration(option, text, least=MIN_TTL)
        case "per":
            if text not in PERIOD_FORMATS:
                raise Failure(f'--per must be minute, hour or day, not "{text}"')
            arguments.period_format = PERIOD_FORMATS[text]
        case "keep":
            arguments.keep = _to_duration(option, text, least=MIN_TTL)
        case "prefix":
            arguments.is_prefix = True
        case "since":
            arguments.since = _to_integer(option, text, 0, 2**63 - 1)


def _take_options(words: list[str], options: dict[str, str]) -> list[str]:
    """Move the leading options to a dictionary, under their long names, and return the other words."""
    try:
        pairs, rest = getopt.getopt(words, "".join(LETTERS.values()), list(LETTERS))
    except getopt.GetoptError as error:
        raise Failure(error.msg) from None
    long_names = {f"-{letter[0]}": name.rstrip("=") for name, letter in LETTERS.items() if letter}
    for spelling, text in pairs:
        options[long_names.get(spelling, spelling.removeprefix("--"))] = text
    return rest


def _check_name(arguments: Arguments) -> None:
    # The name is stored where others can read it.
    if re.match(r"postgres(ql)?://|(.*\s)?(host|password)\s*=", arguments.name):
        raise Failure("a connection string or URL needs the option -d")
    takes_all_keys = arguments.action == "follow" or arguments.is_prefix
    if not arguments.name and not takes_all_keys:
        raise Failure(f"the name after {arguments.action} is empty")


def parse(words: list[str]) -> Arguments:
    """Return what the words after the program's name ask for.  Raises Failure if they are wrong."""
    # Options can stand before the action, the name and the command.
    options: dict[str, str] = {}
    words = _take_options(words, options)
    action = words[0] if words else None
    words = _take_options(words[1:], options)
    name = words[0] if words else None
    command = _take_options(words[1:], options)

    # With psql's habits, "-h HOST" would skip the command and report success.
    if "help" in options and command:
        raise Failure("-h shows the help, and runs no command; name hosts with -d or PGHOST")
    if "help" in options or action == "help":
        return Arguments("help")
    if "version" in options:
        return Arguments("version")
    if action is None or action not in OPTIONS_OF_ACTION:
        raise Failure("the first argument must be lock, once, watch or follow")
    if name is None or not command:
        raise Failure(f"{action} needs a name and a command")
    if "nonblock" in options and "timeout" in options:
        raise Failure("--nonblock and --timeout exclude each other")

    arguments = Arguments(action, name, command, conflict_status=0 if action == "once" else 1)
    for option, text in options.items():
        if option not in COMMON_OPTIONS + OPTIONS_OF_ACTION[action]:
            raise Failure(f"{action} has no option --{option}")
        _apply_option(arguments, option, text)
    _check_name(arguments)
    return arguments
