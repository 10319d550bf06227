"""The start and the end of the program."""

import sys
from typing import NoReturn

from pg_quorum import QuorumError

from . import PROGRAM, VERSION, actions, guard, signals
from .arguments import HELP, parse
from .command import Command
from .connection import open_client, to_conninfo
from .messages import UNAVAILABLE, USAGE, Failure, say


def _run(words: list[str]) -> int:
    """Do what a command line asks for, and return as an action does."""
    arguments = parse(words)
    if arguments.action == "help":
        print(HELP, end="")
        return 0
    if arguments.action == "version":
        print(PROGRAM, VERSION)
        return 0
    if sys.platform != "linux":
        raise Failure("this program needs Linux", UNAVAILABLE)

    command = Command(arguments.command)
    conninfo = to_conninfo(arguments.dbname)
    if arguments.action == "once":
        with open_client(arguments, conninfo) as quorum:
            return actions.once(quorum, arguments, command)
    front = guard.split()
    with open_client(arguments, conninfo) as quorum:
        return actions.GUARDED[arguments.action](quorum, arguments, command, front)


def main() -> NoReturn:
    """Run the program with the arguments of this process."""
    try:
        signals.raise_interrupts()
        status = _run(sys.argv[1:])
    except signals.Interrupt as interrupt:
        status = -interrupt.number
    except Failure as failure:
        hint = f'\nTry "{PROGRAM} --help".' if failure.status == USAGE else ""
        say(f"{failure}{hint}")
        status = failure.status
    except (QuorumError, OSError) as error:
        say(str(error))
        status = UNAVAILABLE
    if status < 0:
        signals.exit_with(status)
    sys.exit(status)
