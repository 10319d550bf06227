"""Runs random programs on quorum.keys and on a plain table, and prints TAP.  README.md has the rules.

    judge.py SEED PROGRAMS STOPS MEMBER,MEMBER,MEMBER,PROXY,ORACLE RUNNER...

The servers are given by their ports.  STOPS of the programs end with the stop of a server.

Copyright (c) 2026, pg_quorum developers
"""

import json
import os
import random
import sys
from collections import Counter, defaultdict
from collections.abc import Iterator
from typing import Any

from generator import LEVELS, PUTS, Generator, Step, plain_statement
from servers import Outcomes, Runner, Server, Trap, wait_until

TRANSACTIONS = 20  # of a program
FAULTS = 0.15  # their share with a fault
TIMEOUT_MS = 60

# The time for a wrong answer to a fault, while the cause of the wait lasts
GRACE_SECONDS = 0.1

# 22023 is for the revision of a write that waits for its commit.
REFUSALS = {"0A000", "22023", "55000"}
MOST_REFUSALS = 0.03

# The errors that a fault may cause.  Those of the class 08 leave the outcome open.
END_OF_SESSION = {"57P01", "08003", "08006"}
ERRORS_OF = {
    "none": set(),
    "cancel": {"57014"},
    "timeout": {"57014"},
    "terminate": END_OF_SESSION,
    "stop": END_OF_SESSION | {"57P03", "40000", "40001", "08007"},
}

KEYS = "SELECT key, CASE WHEN key ^@ 'once/' THEN '' ELSE value END FROM quorum.keys ORDER BY key"
ROWS = "SELECT * FROM all_rows ORDER BY key, value"
CLEAR = """DROP TRIGGER IF EXISTS audit ON quorum.keys;
    DELETE FROM journal; DELETE FROM early; DELETE FROM late; DELETE FROM deferred;
    DELETE FROM quorum.keys"""
AUDIT = """CREATE TRIGGER audit AFTER INSERT OR UPDATE OR DELETE ON quorum.keys
    FOR EACH ROW EXECUTE FUNCTION audit()"""


class Disagreement(Exception):
    pass


def steps_in(step: Step) -> Iterator[Step]:
    yield step
    for each in step.get("steps", []):
        yield from steps_in(each)


def with_errors(step: Step, errors: dict[int, str]) -> Step:
    """The step, in which those with these ids only fail."""
    if step["id"] in errors:
        return plain_statement(f"SELECT fail('{errors[step['id']]}')", step["id"])
    if step["kind"] == "block":
        return step | {"steps": [with_errors(each, errors) for each in step["steps"]]}
    return step


def comparable(step: Step, result: Any) -> Any:
    """A result without revisions, and without the order of its rows"""
    if step["kind"] in ("pipeline", "script"):
        return [comparable(*pair) for pair in zip(step["statements"], result, strict=True)]
    if step["kind"] != "statement" or "mapped" in step or not isinstance(result, list):
        return result
    return len(result) if step["form"] in PUTS else sorted(result, key=json.dumps)


def told(step: Step, outcomes: Outcomes) -> Any:
    outcome = outcomes.get(step["id"], {"error": "not run"})
    return outcome.get("error") or comparable(step, outcome["result"])


def describe(step: Step, outcomes: Outcomes, indent: str = "") -> Iterator[str]:
    statements = step.get("statements", [step] if "sql" in step else [])
    text = "; ".join(f"{each['sql']} {each['parameters']}" for each in statements)
    yield f"{indent}{step['kind']} {text} -> {outcomes.get(step['id'])}"
    for each in step.get("steps", []):
        yield from describe(each, outcomes, indent + "  ")


class Counts(Counter[str]):
    """What has happened in all programs, so that a run cannot pass without testing anything"""

    def __init__(self) -> None:
        super().__init__()
        self.was_refused: dict[str, list[bool]] = defaultdict(list)  # by form

    def add(self, step: Step, got: Outcomes, excused: dict[int, str]) -> None:
        for each in steps_in(step):
            if each["id"] not in got:
                continue
            self["steps"] += 1
            state = excused.get(each["id"])
            if "form" in each:
                self.was_refused[each["form"]].append(state in REFUSALS)
            if state in REFUSALS:
                self["refusals"] += 1
            elif state:
                self[f"errors {state}"] += 1
            elif "error" in got[each["id"]]:
                self["errors as on the table"] += 1
            else:
                self[f"successes of {each['kind']}"] += 1

    def checks(self) -> dict[str, bool]:
        kinds = ["statement", "batch", "pipeline", "script", "block"]
        refused = {form: runs for form, runs in self.was_refused.items() if any(runs)}
        return {
            f"few steps are refused: {self['refusals']} of {self['steps']}": (
                self["refusals"] <= MOST_REFUSALS * self["steps"]
            ),
            # a rare form may only have had bad luck
            f"and none of their forms always: {list(refused)}": not any(
                all(runs) and len(runs) >= 5 for runs in refused.values()
            ),
            "each kind of step succeeds": all(self[f"successes of {kind}"] for kind in kinds),
            f"faults meet waiting sessions: {dict(sorted(self.items()))}": (
                self["faults at sent"] + self["faults at gate"] > 0
            ),
        }


class Program:
    def __init__(
        self, seed: str, runner: Runner, servers: list[Server], place: Server, counts: Counts
    ) -> None:
        self.dice = random.Random(f"faults {seed}")
        self.generator = Generator(seed)
        self.runner = runner
        *self.members, self.proxy, self.oracle = servers
        self.place = place
        self.counts = counts
        self.history: list[str] = []
        self.pid = 0
        self.level = self.dice.choice([None] * 6 + LEVELS)

    def run(self, ends_with_stop: bool) -> None:
        has_trigger = self.dice.random() < 0.25
        for server in self.place, self.oracle:
            server.execute(CLEAR)
            if has_trigger:
                server.execute(AUDIT)
        self.history.append(
            f"server {self.place.number}, trigger {has_trigger}, level {self.level}"
        )
        self.connect()
        for _ in range(TRANSACTIONS):
            fault = self.dice.choice(["cancel", "cancel", "timeout", "terminate"])
            self.play(fault if self.dice.random() < FAULTS else "none")
        if ends_with_stop:
            self.play("stop")

    def connect(self) -> None:
        for server in self.place, self.oracle:
            self.runner.connect(server)
            if self.level:
                setting = f"SET default_transaction_isolation = '{self.level}'"
                self.runner.run(server, plain_statement(setting))
        outcomes = self.runner.run(self.place, plain_statement("SELECT pg_backend_pid()"))
        [[self.pid]] = outcomes[0]["result"]

    def play(self, fault: str) -> None:
        if fault == "none":
            step = self.generator.transaction()
            got = self.runner.run(self.place, step)
        else:
            step, moment = self.draw_victim(fault)
            self.history.append(f"with the fault {fault}, at the moment {moment}:")
            got = self.run_with_fault(step, fault, moment)
        self.history.extend(describe(step, got))
        self.judge(step, got, fault)
        if fault in ("terminate", "stop", "timeout"):
            self.connect()

    def draw_victim(self, fault: str) -> tuple[Step, str]:
        moments = ["gate", "any"] + ["sent"] * (4 if os.getenv("FAULT_POINTS") else 0)
        moment = self.dice.choice(moments)
        # Drivers do not expect that BEGIN or ROLLBACK is cancelled.
        may_be_block = fault in ("terminate", "stop") or (fault == "cancel" and moment != "any")
        while True:
            step = self.generator.transaction(with_gates=moment == "gate")
            # Django's calls can be several transactions.
            if "mapped" not in step and (may_be_block or step["kind"] != "block"):
                return step, moment

    def run_with_fault(self, step: Step, fault: str, moment: str) -> Outcomes:
        delay = self.dice.uniform(0, 0.01)
        stopped = self.place
        if self.place is self.proxy or self.dice.random() < 0.3:
            stopped = self.dice.choice([self.place, *self.members])
        if fault == "timeout":
            limit = 1 + int(delay * 500) if moment == "any" else TIMEOUT_MS
            self.runner.run(self.place, plain_statement(f"SET statement_timeout = {limit}"))
        traps = [Trap(member) for member in self.members if moment == "sent"]
        if moment == "gate":
            self.place.execute("SELECT pg_advisory_lock(1)")

        def is_held() -> bool:
            if moment == "gate":
                return self.place.rows(f"SELECT pg_blocking_pids({self.pid})") != [([],)]
            return any(trap.has_sprung() for trap in traps)

        self.runner.send(self.place, step=step)
        if moment != "any":
            wait_until(lambda: self.runner.answers_within(0) or is_held())
        if not self.runner.answers_within(delay if moment == "any" else 0):
            self.counts[f"faults at {moment}"] += 1
        if fault == "stop":
            stopped.begin_stop()
        elif fault != "timeout":
            self.place.execute(f"SELECT pg_{fault}_backend({self.pid})")
        self.runner.answers_within(GRACE_SECONDS)

        for trap in traps:
            trap.remove()
        if moment == "gate" and not (fault == "stop" and stopped is self.place):
            self.place.execute("SELECT pg_advisory_unlock(1)")
        got = self.runner.receive()
        if fault == "stop":
            stopped.start_again()
        elif fault == "terminate":
            alive = f"SELECT FROM pg_stat_activity WHERE pid = {self.pid}"
            wait_until(lambda: not self.place.rows(alive))
        return got

    def judge(self, step: Step, got: Outcomes, fault: str) -> None:
        errors = {number: each["error"] for number, each in got.items() if "error" in each}
        excused = {n: state for n, state in errors.items() if state in REFUSALS | ERRORS_OF[fault]}
        self.counts.add(step, got, excused)
        ending = excused.get(step["id"], "")
        if ending.startswith("08"):
            self.judge_open_outcome(step, excused)
            return
        if END_OF_SESSION.intersection(excused.values()) and told(step, got) == "rolled back":
            self.compare_contents()
            return

        imitation = with_errors(step, excused)
        expected = self.runner.run(self.oracle, imitation)
        if any(told(each, got) != told(each, expected) for each in steps_in(imitation)):
            raise Disagreement("but the table says", *describe(imitation, expected))
        if step.get("form") == PUTS[0] and not errors:
            self.check_revision(step["parameters"][0], got[step["id"]]["result"])
        self.compare_contents()

    def check_revision(self, key: str, result: list[list[Any]]) -> None:
        [(revision,)] = self.place.rows(f"SELECT mod_revision FROM quorum.get_kv('{key}')")
        if str(result[0][0]) != str(revision):
            raise Disagreement(f"but this put is a transaction, and has the revision {revision}")

    def judge_open_outcome(self, step: Step, excused: dict[int, str]) -> None:
        """All of the transaction has happened, or nothing.  After 08007, that holds for the keys."""
        ending = excused.pop(step["id"])
        keys, rows = self.contents()
        if [keys, rows] != self.contents_of_oracle():
            self.runner.run(self.oracle, with_errors(step, excused))
        if ending != "08007" or keys != self.oracle.rows(KEYS):
            self.compare_contents()

    def contents(self) -> list[list[tuple]]:
        """Each member must know at once what has been committed."""
        return [self.dice.choice(self.members).rows(KEYS), self.place.rows(ROWS)]

    def contents_of_oracle(self) -> list[list[tuple]]:
        return [self.oracle.rows(KEYS), self.oracle.rows(ROWS)]

    def compare_contents(self) -> None:
        got, expected = self.contents(), self.contents_of_oracle()
        if got != expected:
            raise Disagreement(f"the keys and rows are {got}", f"but the table has {expected}")


def main() -> None:
    seed, programs, stops = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
    servers = [Server(n, int(port)) for n, port in enumerate(sys.argv[4].split(","), 1)]
    runner = Runner(sys.argv[5:])
    counts = Counts()
    first, second, _, proxy, _ = servers
    places = [proxy, first, proxy, second]
    for number in range(1, programs + 1):
        program = Program(f"{seed} {number}", runner, servers, places[number % 4], counts)
        try:
            program.run(ends_with_stop=number > programs - stops)
            print(f"ok {number} - program {number}")
        except Disagreement as disagreement:
            print(f"not ok {number} - program {number}")
            print(program.history[0], *program.history[1:][-12:], *disagreement.args, sep="\n")
        except Exception:
            print(*program.history, sep="\n")
            runner.process.kill()
            raise
    runner.close()

    checks = counts.checks()
    for number, (name, holds) in enumerate(checks.items(), programs + 1):
        print(f"{'ok' if holds else 'not ok'} {number} - {name}")
    print(f"1..{programs + len(checks)}")


main()
