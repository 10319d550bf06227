"""Many clients whose members share one processor, and lose the leader's machine.

The logins that follow make the other members slow.  Clients that answer this with further logins keep them so for good.
"""

import random

import world as w
from client import Client

# Work is done in turns, each behind all that waits.  The milliseconds are about thirty times the real ones, so that
# a client stands for thirty.
LOGIN_TURNS = [24] * 8
REQUEST_TURNS = [9] * 3

# Their polls take five sixths of the processor before the fault.
CLIENTS = 54

TTL = 15_000
ELECTION = 1500


class Processor(w.World):
    """The members, and the time that all clients share."""

    def __init__(self):
        super().__init__([w.Server() for _ in range(3)], [])
        self.free_at = 0

    def take_turn(self, duration, callback):
        self.free_at = max(self.free_at, self.now) + duration
        self.at(self.free_at, callback)


class SharedWorld(w.World):
    """What one client sees of the members."""

    def __init__(self, processor):
        super().__init__(processor.servers, [0, 1, 2])
        self.processor = processor

    def at(self, time, callback):
        def arrive():
            self.now = self.processor.now
            callback()

        self.processor.at(time, arrive)

    def _report(self, connection, delay, callback):
        turns = list(REQUEST_TURNS if connection in self.busy else LOGIN_TURNS)
        report = super()._report

        def work():
            self.now = self.processor.now
            if turns and connection in self.server_of:
                self.processor.take_turn(turns.pop(), work)
            else:
                report(connection, delay, callback)

        work()


def start_clients(processor, dice):
    """Each follows a configuration and is registered, and every tenth holds a lock."""
    clients = []
    for number in range(CLIENTS):
        world = SharedWorld(processor)
        world.now = processor.now
        client = Client(world, ["given"] * 3, dice.getrandbits(30))
        client.watch()
        client.register(TTL)
        if number % 10 == 0:
            client.lock(TTL)
        clients.append(client)
        processor.run_until(processor.now + dice.randrange(1800))
    processor.run_until(processor.now + 10_000)
    return clients


def crowd_case(seed):
    processor = Processor()
    clients = start_clients(processor, random.Random(seed))
    for client in clients:
        client.world.logins = 0

    now = processor.now
    processor.servers[0].faults.append((w.SILENT, now, now + 10**9))
    for server in processor.servers[1:]:
        server.faults.append((w.ELECTING, now, now + ELECTION))
    processor.run_until(now + 2 * TTL)

    assert not any(client.lost for client in clients), "a lock is lost"
    assert sum(client.world.logins for client in clients) < CLIENTS, "logins cause more logins"
    assert all(client.verified_at > now + TTL for client in clients), "a watch hangs"
