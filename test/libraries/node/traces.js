// Replays the traces of the state machine in the folder that PGQ_TRACES names.  ../traces/README.md
// has their format.

const assert = require('node:assert/strict');
const { readdirSync, readFileSync } = require('node:fs');
const { join } = require('node:path');
const { test } = require('node:test');
const { Machine } = require('pg-quorum/dist/machine');

const folder = process.env.PGQ_TRACES ?? join(__dirname, '..', 'traces');

function encodeAction(action) {
    const { type, connection } = action;
    if (type === 'open') return [type, connection, action.member];
    if (type !== 'send') return [type, connection];
    const { kind, subscribed, due, call, hasPid, asksMembers } = action;
    return [type, connection, kind, subscribed, due, call, hasPid, asksMembers];
}

// Each gets the machine and the arguments of a line, and returns the result as a trace has it.
const inputs = {
    schedule: (machine, args) => machine.items.schedule(...args),
    unschedule: (machine, args) => machine.items.unschedule(...args),
    subscribe: (machine, args) => machine.items.subscribe(...args),
    unsubscribe: (machine, args) => machine.items.unsubscribe(...args),
    load: (machine, args) => machine.items.load(...args),
    remove: (machine, args) => machine.items.remove(...args),
    refresh: (machine) => machine.items.refresh(),
    add_call: (machine, args) => machine.calls.add(...args),
    remove_call: (machine, args) => machine.calls.remove(...args),
    add_address: (machine, args) => machine.members.addAddress(...args),
    learn: (machine, args) => machine.members.learn(...args),
    opened: (machine, args) => machine.opened(...args),
    closed_all: (machine) => machine.closedAll(),

    responded(machine, [connection, serves, isComplete, wait, hangsUp, now]) {
        return machine.responded(connection, { serves, isComplete, wait, hangsUp }, now);
    },

    failed(machine, args) {
        const { tellsItems, waitingCalls, isFinal, isClusterReplaced } = machine.failed(...args);
        return [tellsItems, waitingCalls, isFinal, isClusterReplaced];
    },

    step(machine, args) {
        const { actions, wakeAt } = machine.step(...args);
        return [actions.map(encodeAction), wakeAt];
    },
};

function replay(path) {
    const lines = readFileSync(path, 'utf8').trimEnd().split('\n');
    let machine;
    for (const [index, line] of lines.entries()) {
        const [name, args, expected] = JSON.parse(line);
        if (name === 'new') {
            machine = new Machine(...args);
            continue;
        }
        const result = inputs[name](machine, args) ?? null;
        assert.deepEqual({ line: index + 1, result }, { line: index + 1, result: expected });
    }
}

const files = readdirSync(folder).filter((file) => file.endsWith('.jsonl'));
assert.ok(files.length > 0, `${folder} has no traces`);
for (const file of files) test(file, () => replay(join(folder, file)));
