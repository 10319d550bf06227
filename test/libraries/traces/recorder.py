"""Writes and replays traces of the state machine.  README.md has their format."""

import json

from pg_quorum._machine import (
    Close,
    Expire,
    Failure,
    ItemClass,
    Machine,
    Open,
    Origin,
    Response,
    Send,
)


def encode_action(action):
    match action:
        case Open():
            return ["open", action.connection, action.member]
        case Close():
            return ["close", action.connection]
        case Expire():
            return ["expire", action.connection]
        case Send():
            items = [action.subscribed, action.due]
            flags = [action.has_pid, action.asks_members]
            return ["send", action.connection, action.kind.value, *items, action.call, *flags]
    raise TypeError(action)


class Recorder:
    """A machine whose inputs and results are kept as lines."""

    def __init__(self):
        self.machine = None
        self.lines = []

    def __call__(self, name, *arguments):
        result = self._apply(name, list(arguments))
        self.lines.append(json.dumps([name, arguments, result], separators=(",", ":")))
        return result

    def _apply(self, name, arguments):
        machine = self.machine
        match name, arguments:
            case "new", [origins, *rest]:
                self.machine = Machine([Origin(origin) for origin in origins], *rest)
            case "schedule", [item, item_class, *rest]:
                machine.items.schedule(item, ItemClass(item_class), *rest)
            case "unschedule" | "subscribe" | "unsubscribe" | "load" | "remove" | "refresh", _:
                getattr(machine.items, name)(*arguments)
            case "add_call", _:
                machine.calls.add(*arguments)
            case "remove_call", _:
                machine.calls.remove(*arguments)
            case "add_address", _:
                machine.members.add_address(*arguments)
            case "learn", _:
                machine.members.learn(*arguments)
            case "responded", [connection, *response, now]:
                return machine.responded(connection, Response(*response), now)
            case "opened" | "closed_all", _:
                return getattr(machine, name)(*arguments)
            case "failed", [connection, failure, now]:
                verdict = machine.failed(connection, Failure(failure), now)
                flags = [verdict.is_final, verdict.is_cluster_replaced]
                return [verdict.tells_items, verdict.waiting_calls, *flags]
            case "step", [now]:
                actions, wake_at = machine.step(now)
                return [[encode_action(action) for action in actions], wake_at]
            case _:
                raise ValueError(name)
        return None


def replay(path):
    """Return the description of the first line whose result differs, or None."""
    recorder = Recorder()
    with open(path) as lines:
        for number, line in enumerate(lines, 1):
            name, arguments, expected = json.loads(line)
            result = recorder(name, *arguments)
            if result != expected:
                return f"{path}:{number}: {name}{arguments} gives {result}, and not {expected}"
    return None
