"""Sessions that run statements step by step, on quorum.keys and on a plain table, and tell who waits.

A step ends when each statement has ended or waits.  PostgreSQL says who waits for the table.  A session that waits
for quorum.keys has a debug message for each refusal of the leader.

Copyright (c) 2026, pg_quorum developers
"""

import select
import time
from abc import ABC, abstractmethod

import psycopg
from psycopg import pq

ROWS = "('a', '1'), ('b', '2'), ('c', '3')"
LEVELS = ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"]
WAITS = "waits"
PATIENCE_SECONDS = 120

# The first refusal may be older than the step, and the second too early to show a deadlock.
REFUSALS = 3

# For each session whose statement was running: WAITS, an SQLSTATE, or its tag and rows
Outcomes = dict[int, str]


class Session:
    def __init__(self, conninfo: str, settings: str) -> None:
        self.connection = psycopg.connect(conninfo, autocommit=True)
        self.connection.execute(settings)
        self.connection.add_notice_handler(self.note)
        self.wire = self.connection.pgconn
        self.refusals = 0
        self.outcome = ""
        self.message = ""  # of the last error, with its hint

    def note(self, notice: psycopg.errors.Diagnostic) -> None:
        self.refusals += str(notice.message_primary).startswith("still waiting for a row")

    def has_ended(self) -> bool:
        self.wire.consume_input()
        while not self.wire.is_busy():
            result = self.wire.get_result()
            if result is None:
                return True
            self.outcome = self.describe(result)
        return False

    def describe(self, result: pq.abc.PGresult) -> str:
        if result.status == pq.ExecStatus.FATAL_ERROR:
            self.message = result.error_message.decode()
            return (result.error_field(pq.DiagnosticField.SQLSTATE) or b"").decode()
        rows = [
            b"=".join(result.get_value(row, column) or b"" for column in range(result.nfields))
            for row in range(result.ntuples)
        ]
        return b" ".join([result.command_status or b"", *sorted(rows)]).decode()


class Stage(ABC):
    """In a statement, {t} is the table, and {t}_checked a view of it with a check option."""

    def __init__(self, table: str, admin: Session) -> None:
        self.table = table
        self.admin = admin.connection
        self.sessions: list[Session] = []
        self.running: set[int] = set()

    @abstractmethod
    def all_wait(self) -> bool:
        """Do all running statements wait, with no end in sight?"""

    @abstractmethod
    def note_end(self, number: int) -> None:
        """The statement of this session has ended, and may have unlocked rows."""

    @abstractmethod
    def translate(self, statement: str) -> str:
        """The statement as it is sent."""

    def create_view(self, conninfo: str) -> None:
        with psycopg.connect(conninfo) as connection:
            connection.execute(
                f"CREATE OR REPLACE VIEW {self.table}_checked AS"
                f" SELECT key, value FROM {self.table} WHERE value <> '' WITH CHECK OPTION"
            )

    def step(self, number: int, statement: str) -> Outcomes:
        """The statement CANCEL ends the wait of the session."""
        if statement == "CANCEL":
            self.sessions[number].connection.cancel()
            return self.settle(ending=number)
        self.sessions[number].wire.send_query(self.translate(statement).encode())
        self.running.add(number)
        return self.settle(ending=number if "_timeout = 1;" in statement else None)

    def settle(self, ending: int | None) -> Outcomes:
        outcomes = dict.fromkeys(self.running, WAITS)
        deadline = time.monotonic() + PATIENCE_SECONDS
        self.forget_refusals()
        while self.running:
            if time.monotonic() > deadline:
                raise TimeoutError(f"sessions {self.running} neither end nor wait")
            sockets = [self.sessions[number].wire.socket for number in self.running]
            is_quiet = not select.select(sockets, [], [], 0.005)[0]
            for number in [number for number in self.running if self.sessions[number].has_ended()]:
                outcomes[number] = self.sessions[number].outcome
                self.running.remove(number)
                self.note_end(number)
                self.forget_refusals()
            if is_quiet and ending not in self.running and self.all_wait():
                break
        return outcomes

    def forget_refusals(self) -> None:
        for session in self.sessions:
            session.wire.consume_input()
            session.wire.is_busy()  # which handles the notices that have come
            session.refusals = 0

    def is_open(self, number: int) -> bool:
        return self.sessions[number].wire.transaction_status != pq.TransactionStatus.IDLE

    def reset(self) -> None:
        while self.running:
            self.step(min(self.running), "CANCEL")
        for number in filter(self.is_open, range(len(self.sessions))):
            self.step(number, "ROLLBACK")
        self.admin.execute(
            f"DELETE FROM {self.table}; INSERT INTO {self.table} (key, value) VALUES {ROWS}"
        )

    def contents(self) -> list[tuple]:
        return self.admin.execute(f"SELECT key, value FROM {self.table} ORDER BY key").fetchall()


class Table(Stage):
    """It locks rows in the order of their keys, because it reads them through its index."""

    SETTINGS = "SET enable_seqscan = off; SET enable_bitmapscan = off; SET jit = off; SET deadlock_timeout = 20"

    def __init__(self, conninfo: str, count: int) -> None:
        super().__init__("model", Session(conninfo, self.SETTINGS))
        self.admin.execute(
            'CREATE UNLOGGED TABLE IF NOT EXISTS model (key text COLLATE "C" PRIMARY KEY, value text NOT NULL)'
        )
        self.create_view(conninfo)
        self.sessions = [Session(conninfo, self.SETTINGS) for _ in range(count)]

    def translate(self, statement: str) -> str:
        """The manual says that FOR KEY SHARE is as strong as FOR SHARE."""
        return statement.replace("{t}", self.table).replace("KEY SHARE", "SHARE")

    def note_end(self, number: int) -> None:
        """PostgreSQL has woken the waiters by then."""

    def all_wait(self) -> bool:
        pids = [self.sessions[number].wire.backend_pid for number in self.running]
        query = "SELECT p, pg_blocking_pids(p) || pg_safe_snapshot_blocking_pids(p) FROM unnest(%s::int[]) p"
        blockers = dict(self.admin.execute(query, [pids]).fetchall())
        if not all(blockers.values()):
            return False
        # what is left without those who wait only for idle sessions is a deadlock
        for _ in pids:
            blockers = {
                pid: others for pid, others in blockers.items() if set(others) & set(blockers)
            }
        return not blockers


class Keys(Stage):
    """A transaction has the mode on_commit, and a statement by itself is immediate."""

    SETTINGS = (
        "SET quorum.prefix = 'w/'; SET pg_quorum.keys_consistency = linearizable; SET jit = off;"
        " SET client_min_messages = debug1; SET deadlock_timeout = '1h'"
    )

    def __init__(self, members: list[str], proxy: str) -> None:
        """The proxy uses the first member."""
        super().__init__("quorum.keys", Session(members[0], self.SETTINGS))
        for place in *members, proxy:
            self.create_view(place)
        self.members = members
        self.proxy = proxy
        self.watchers = {member: Session(member, self.SETTINGS) for member in members}
        self.watchers[proxy] = self.watchers[members[0]]
        self.pool: dict[tuple[int, str], Session] = {}
        self.places: list[str] = []

    def spread(self, count: int, turn: int) -> None:
        """By turns, the sessions are on one member, on all, or on all with session 2 on the proxy."""
        step = min(turn % 3, 1)
        self.places = [
            self.members[(turn // 3 + step * n) % len(self.members)] for n in range(count)
        ]
        if turn % 3 == 2:
            self.places[2] = self.proxy
        for seat in enumerate(self.places):
            if seat not in self.pool:
                self.pool[seat] = Session(seat[1], self.SETTINGS)
        self.sessions = [self.pool[seat] for seat in enumerate(self.places)]

    def translate(self, statement: str) -> str:
        if statement.startswith("BEGIN"):
            statement += "; SET LOCAL pg_quorum.commit_mode = on_commit; SET LOCAL deadlock_timeout = 20; BEGIN"
        return statement.replace("{t}", self.table)

    def note_end(self, number: int) -> None:
        """A barrier takes an unlock to the leader, and a change to the members of the waiters."""
        for each in [number, *self.running]:
            self.watchers[self.places[each]].connection.execute("SELECT quorum.read_barrier()")

    def all_wait(self) -> bool:
        return all(self.sessions[number].refusals >= REFUSALS for number in self.running)


class Play:
    """The same steps on both stages, which begin with ROWS"""

    def __init__(self, table: Table, keys: Keys, turn: int) -> None:
        self.table = table
        self.keys = keys
        table.reset()
        keys.reset()
        keys.spread(len(table.sessions), turn)
        self.history: list[str] = []

    def step(self, number: int, statement: str) -> tuple[Outcomes, Outcomes]:
        """What the table says, and what quorum.keys says"""
        expected = self.table.step(number, statement)
        got = self.keys.step(number, statement)
        self.history.append(f"{number}: {statement} -> {got}")
        if got != expected:
            self.history.append(f"but the table says {expected}")
        return expected, got

    def has_same_contents(self) -> bool:
        expected, got = self.table.contents(), self.keys.contents()
        if got != expected:
            self.history.append(f"the contents are {got}, but the table has {expected}")
        return got == expected
