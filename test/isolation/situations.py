"""In each situation of concurrent transactions, quorum.keys must make wait and answer as a plain table does.

    situations.py SEED RUNS PROXY MEMBER...

situations.txt has them, and describes their form.  Each runs RUNS of its variants, or with 0 all.  Prints TAP.

Copyright (c) 2026, pg_quorum developers
"""

import itertools
import random
import re
import sys
from collections.abc import Iterator
from pathlib import Path

from stage import LEVELS, WAITS, Keys, Outcomes, Play, Table

SESSIONS = 4
REFUSALS = {"refused": "HINT:", "refused by the parser": "cannot execute MERGE"}
CHOICE = re.compile(r"<<(.*?)>>", re.DOTALL)
SEPARATOR = re.compile(r"(?<!\|)\|(?!\|)")

Step = tuple[int, str]


def orders(steps: list[Step]) -> Iterator[list[Step]]:
    """All that keep the order within each session"""
    if not steps:
        yield []
    for session in sorted({number for number, _ in steps}):
        at = [number for number, _ in steps].index(session)
        for rest in orders(steps[:at] + steps[at + 1 :]):
            yield [steps[at], *rest]


class Situation:
    def __init__(self, text: str) -> None:
        title, self.body = text.strip().split("\n", 1)
        self.name = title.removeprefix("== ")
        self.options = re.findall(r"\[(.*?)\]", title)

    def variants(self) -> Iterator[tuple[str, list[Step]]]:
        parts = CHOICE.split(self.body)
        choices = [SEPARATOR.split(part) if at % 2 else [part] for at, part in enumerate(parts)]
        for chosen in itertools.product(*choices):
            lines = re.split(r"\n(?! )", "".join(chosen))
            steps = [(int(line[0]), line[3:]) for line in lines if line[3:]]
            for order in orders(steps) if "any order" in self.options else [steps]:
                yield from ((level, order) for level in LEVELS)

    def may_differ(self, level: str) -> bool:
        return "serial" in self.options or ("serial above" in self.options and level != LEVELS[0])


class Run:
    """One variant"""

    def __init__(self, play: Play, level: str, steps: list[Step]) -> None:
        self.play = play
        users = sorted({number for number, _ in steps} - {0})
        self.steps = [(number, f"BEGIN ISOLATION LEVEL {level}") for number in users] + steps
        self.steps += [(number, "COMMIT") for number in users if (number, "COMMIT") not in steps]
        self.started: dict[int, str] = {}
        # on quorum.keys, each session's statements with their outcomes
        self.records: dict[int, list[tuple[str, str]]] = {}

    def next_step(self) -> Step:
        """The steps of a session that waits are put off."""
        for at, (number, statement) in enumerate(self.steps):
            if number not in self.play.keys.running or statement == "CANCEL":
                self.started[number] = statement
                return self.steps.pop(at)
        raise RuntimeError("\n".join([*self.play.history, "all sessions wait"]))

    def record(self, outcomes: Outcomes) -> None:
        for number, outcome in outcomes.items():
            if outcome != WAITS:
                self.records.setdefault(number, []).append((self.started[number], outcome))

    def first_difference(self) -> Outcomes | None:
        """What quorum.keys says there; nothing if only the contents differ"""
        while self.steps:
            number, statement = self.next_step()
            expected, got = self.play.step(number, statement)
            if any(re.fullmatch(r"42\w\w\w", outcome) for outcome in expected.values()):
                raise RuntimeError(self.play.table.sessions[number].message)
            self.record(got)
            if got != expected:
                return got
        return None if self.play.has_same_contents() else {}

    def is_explained_by(self, order: tuple[int, ...]) -> bool:
        table = self.play.table
        table.reset()
        for number in order:
            for statement, outcome in self.records[number]:
                if table.step(number, statement) != {number: outcome}:
                    return False
        return table.contents() == self.play.keys.contents()

    def ends_as_serial(self) -> bool:
        """Run the rest on quorum.keys.  Do the transactions that commit have the results of a serial order?"""
        while self.steps:
            number, statement = self.next_step()
            outcomes = self.play.keys.step(number, statement)
            self.play.history.append(f"{number}: {statement} -> {outcomes}")
            self.record(outcomes)
        committed = [n for n, record in self.records.items() if n == 0 or record[-1][1] == "COMMIT"]
        failures = [self.records[n] for n in self.records if n not in committed]
        for record in failures:
            if not any(
                outcome == "40001" or statement == "ROLLBACK" for statement, outcome in record
            ):
                return False
        return bool(committed) and any(map(self.is_explained_by, itertools.permutations(committed)))

    def is_refused(self, outcomes: Outcomes, words: str) -> bool:
        sessions = self.play.keys.sessions
        return any(got == "0A000" and words in sessions[n].message for n, got in outcomes.items())


def verdict(situation: Situation, play: Play, level: str, steps: list[Step]) -> str:
    run = Run(play, level, steps)
    difference = run.first_difference()
    if difference is None:
        return "equal"
    if any(run.is_refused(difference, REFUSALS[o]) for o in situation.options if o in REFUSALS):
        return "refused"
    if situation.may_differ(level) and run.ends_as_serial():
        return "serial"
    return "wrong"


def main(seed: str, runs: str, proxy: str, *members: str) -> None:
    table, keys = Table(members[0], SESSIONS), Keys(list(members), proxy)
    paragraphs = Path(__file__).with_suffix(".txt").read_text().split("\n\n")
    situations = [Situation(text) for text in paragraphs if not text.startswith("#")]
    for number, situation in enumerate(situations, 1):
        rng = random.Random(f"{seed} {situation.name}")
        variants = list(situation.variants())
        rng.shuffle(variants)
        verdicts = []
        for level, steps in variants[: int(runs) or None]:
            play = Play(table, keys, rng.randrange(9))
            verdicts.append(verdict(situation, play, level, steps))
            if verdicts[-1] == "wrong" and verdicts.count("wrong") <= 2:
                print(situation.name, *play.history, sep="\n    ")
        counts = ", ".join(f"{verdicts.count(kind)} {kind}" for kind in sorted(set(verdicts)))
        print(
            f"{'not ok' if 'wrong' in verdicts else 'ok'} {number} - {situation.name}: {counts}",
            flush=True,
        )
    table.reset()
    keys.reset()
    print(f"1..{len(situations)}")


if __name__ == "__main__":
    main(*sys.argv[1:])
