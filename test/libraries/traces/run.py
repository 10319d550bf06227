"""Plays the scenarios of the state machine.

run.py check                    plays the named cases, and replays their traces
run.py save                     writes their traces anew
run.py crowd                    plays the death of a member under a crowd
run.py random FIRST COUNT [DIR] plays random cases, and writes their traces into the folder
"""

import sys
from pathlib import Path

from crowd import crowd_case
from recorder import replay
from scenarios import CASES, random_case

HERE = Path(__file__).parent


def save(client, path):
    path.write_text("\n".join(client.machine.lines) + "\n")


def main(command, *arguments):
    failures = []
    if command == "random":
        first, count = int(arguments[0]), int(arguments[1])
        for seed in range(first, first + count):
            try:
                client = random_case(seed)
            except AssertionError as error:
                failures.append(f"seed {seed}: {error}")
                continue
            if arguments[2:]:
                save(client, Path(arguments[2], f"{seed}.jsonl"))
    elif command == "crowd":
        for seed in range(1, 4):
            crowd_case(seed)
    else:
        for name, play in CASES.items():
            client = play()
            path = HERE / f"{name}.jsonl"
            if command == "save":
                save(client, path)
            failures.append(replay(path))
    sys.exit("\n".join(filter(None, failures)) or None)


main(*sys.argv[1:])
