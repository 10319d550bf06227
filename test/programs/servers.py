"""The judge's own sessions on the servers, and the process of a runner.

Copyright (c) 2026, pg_quorum developers
"""

import json
import os
import select
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import psycopg
from generator import Step

PATIENCE_SECONDS = 120

# By the id of each step that has run: its "result", or its "error" and "message"
Outcomes = dict[int, dict[str, Any]]


def wait_until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError
        time.sleep(0.005)


class Server:
    def __init__(self, number: int, port: int) -> None:
        self.number = number
        self.port = port
        self.connect()

    def connect(self) -> None:
        self.connection = psycopg.connect(port=self.port, autocommit=True)

    def execute(self, sql: str) -> None:
        self.connection.execute(sql)

    def rows(self, sql: str) -> list[tuple]:
        return self.connection.execute(sql).fetchall()

    def begin_stop(self) -> None:
        """Returns when the server has told its sessions to end."""
        print(f"stop {self.number}", flush=True)
        select.select([self.connection.fileno()], [], [], PATIENCE_SECONDS)

    def start_again(self) -> None:
        input()  # the answer to "stop"
        print(f"start {self.number}", flush=True)
        input()
        self.connection.close()
        self.connect()


class Trap:
    """Stops the raft worker of a member between a write and its answer (src/util/fault.c)."""

    def __init__(self, member: Server) -> None:
        [(folder, self.pid)] = member.rows(
            "SELECT current_setting('data_directory'), pid FROM pg_stat_activity"
            " WHERE backend_type = 'pg_quorum raft'"
        )
        self.file = Path(folder, "fault.committed")
        self.file.write_text("stop")

    def has_sprung(self) -> bool:
        return Path(f"/proc/{self.pid}/stat").read_text().rpartition(") ")[2].startswith("T")

    def remove(self) -> None:
        try:
            self.file.unlink()
        except FileNotFoundError:
            wait_until(self.has_sprung)
            os.kill(self.pid, signal.SIGCONT)


class Runner:
    def __init__(self, command: list[str]) -> None:
        self.process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        )

    def send(self, server: Server, **request: Step) -> None:
        print(json.dumps({"port": server.port, **request}), file=self.process.stdin, flush=True)

    def answers_within(self, seconds: float) -> bool:
        return bool(select.select([self.process.stdout], [], [], seconds)[0])

    def receive(self) -> Outcomes:
        if not self.answers_within(PATIENCE_SECONDS):
            raise TimeoutError("the runner does not answer")
        answer = json.loads(self.process.stdout.readline())
        return {int(number): outcome for number, outcome in answer.items()}

    def connect(self, server: Server) -> None:
        self.send(server)
        self.receive()

    def run(self, server: Server, step: Step) -> Outcomes:
        self.send(server, step=step)
        return self.receive()

    def close(self) -> None:
        self.process.communicate()
