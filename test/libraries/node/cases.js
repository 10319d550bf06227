// What only the Node library can get wrong, on the member that PGHOST names.  The output is TAP.
// An argument chooses the cases that contain it.

const assert = require('node:assert/strict');
const { execFile } = require('node:child_process');
const { getEventListeners, once } = require('node:events');
const { connect, createServer, Socket } = require('node:net');
const { setImmediate: nextTurn, setTimeout: sleep } = require('node:timers/promises');
const { promisify } = require('node:util');
const { Client, Pool } = require('pg');
const {
    ifAbsent,
    ifExists,
    LockLost,
    LockTimeout,
    opDelete,
    opGet,
    opPut,
    Quorum,
} = require('pg-quorum');
const { urlsOf } = require('pg-quorum/dist/conninfo');
const { backendPidOf, isEnding, settingsOf, socketOf } = require('pg-quorum/dist/driver');
const { Members } = require('pg-quorum/dist/members');

const HOUR = 3_600_000;
// No lock or registration with these options expires during a case.
const LONG = { ttlMs: HOUR };
const WAIT_TIMEOUT = 240_000;
const admin = new Pool({ max: 1 });

function ignore() {}

function newClient(database) {
    return new Quorum(database, { timeoutMs: 120_000, onError: ignore });
}

// Returns the first column of the first row.
async function sql(text, ...values) {
    const result = await admin.query({ text, values, rowMode: 'array' });
    return result.rows[0][0];
}

function countKeys(prefix) {
    return sql('SELECT quorum.count($1::text, prefix => true)::int', prefix);
}

function revoke(lock) {
    return sql('SELECT quorum.lease_revoke(holder) FROM quorum.locks WHERE name = $1', lock);
}

// An assertion that fails in the work under a lost lock would be the cause of the LockLost.
function isPlainLoss(error) {
    return error instanceof LockLost && !error.cause;
}

// Runs a program in a process of its own until that ends by itself, and returns its output.
async function runProgram(program, ...flags) {
    const { stdout } = await promisify(execFile)(process.execPath, [...flags, '-e', program], {
        cwd: __dirname,
        timeout: WAIT_TIMEOUT,
    });
    return stdout;
}

let seed = Number(process.env.PGQ_FAULT_SEED ?? 1);

// Returns an integer from 0 to n - 1.  Unlike Math.random(), this generator can be seeded.
function random(n) {
    seed = (Math.imul(seed, 1664525) + 1013904223) >>> 0;
    return Math.floor((seed / 2 ** 32) * n);
}

function pick(choices) {
    return choices[random(choices.length)];
}

// Fails, with the source text of the condition, if that does not become true.
async function waitUntil(condition) {
    const giveUpAt = Date.now() + WAIT_TIMEOUT;
    while (!(await condition())) {
        assert.ok(Date.now() < giveUpAt, String(condition));
        await sleep(100);
    }
}

function waitForKeys(prefix, count) {
    return waitUntil(async () => (await countKeys(prefix)) === count);
}

// Starts a TCP relay to the member, which counts its connections.  If losesReplyTo() returns true
// for the data of a request, the member gets that, but its reply only ends the connection.
async function startRelay() {
    const relay = { address: undefined, open: 0, maxOpen: 0, losesReplyTo: () => false };
    const server = createServer({ noDelay: true }, (client) => {
        const { PGHOST, PGPORT } = process.env;
        const member = connect({ host: PGHOST, port: PGPORT, noDelay: true });
        relay.open++;
        relay.maxOpen = Math.max(relay.maxOpen, relay.open);

        client.on('data', (data) => {
            if (!relay.losesReplyTo(data)) return;
            member.unpipe();
            member.once('data', () => client.destroy());
            member.resume();
        });
        client.on('error', ignore);
        client.on('close', () => {
            relay.open--;
            member.destroy();
        });
        member.on('error', () => client.destroy());
        client.pipe(member);
        member.pipe(client);
    });
    server.unref();
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    relay.address = `127.0.0.1:${server.address().port}`;
    return relay;
}

// Each case gets a new client, which is closed afterwards.
const cases = {
    async 'snapshots are real Maps that do not change'(quorum) {
        const config = await quorum.config('maps/');
        const empty = config.snapshot();
        const firstChange = config.changed(empty);
        const model = new Map();
        const history = [];
        for (let round = 0; round < 30; round++) {
            const key = `k${random(4)}`;
            const value = pick(['', 'x']);
            const before = config.revision;
            if (random(2) && model.has(key)) {
                model.delete(key);
                await quorum.delete(`maps/${key}`);
            } else {
                model.set(key, value);
                await quorum.put(`maps/${key}`, value);
            }
            if (round === 0) assert.deepEqual(structuredClone(await firstChange), model);

            const revision = await config.changedSince(before);
            assert.equal(config.snapshot(), config.snapshot());
            const expected = Object.assign(new Map(model), { revision });
            history.push({ snapshot: config.snapshot(), expected });
        }
        for (const { snapshot, expected } of history) {
            assert.deepEqual(snapshot, expected);
            assert.deepEqual(structuredClone(snapshot), new Map(expected));
        }

        // A write of the same value gives a new revision, but does not end changed().
        await quorum.put('maps/same', 'x');
        const seen = await config.changed(history.at(-1).snapshot);
        const nextChange = config.changed(seen);
        await quorum.put('maps/same', 'x');
        await config.changedSince(seen.revision);
        await quorum.put('maps/same', 'y');
        const next = await nextChange;
        assert.equal(next.get('same'), 'y');
        assert.equal(empty.size, 0);
    },

    async 'a capacity must be a positive integer'(quorum) {
        const acquire = (capacity) => quorum.semaphore('capacity', capacity, assert.fail, LONG);
        for (const capacity of ['2', undefined]) await assert.rejects(acquire(capacity), TypeError);
        for (const capacity of [0, 1.5, NaN]) {
            await assert.rejects(acquire(capacity), { sqlstate: '22023' });
        }
    },

    'members are learned with the options of the URL, but not through a tunnel'() {
        const members = new Members(['postgresql://app:secret@127.0.0.1:1/db?sslmode=verify-full']);
        const report = (...ports) => {
            const list = ports.map((port) => ({ host: btoa('127.0.0.1'), port }));
            members.learn(list, members.sources[0], '127.0.0.1 1');
            return members.learned.map((number) => members.sources[number]);
        };
        // The client has reached port 1.  If that is not in the list, it is a tunnel.
        assert.deepEqual(report(2, 3), []);

        const [, third] = report(1, 2, 3);
        assert.deepEqual(report(1, 3), [third]);
        assert.equal(third.address, '127.0.0.1 3');
        assert.match(third.config.connectionString, /app:secret.*verify-full/);
    },

    async 'connection strings and URLs can have several hosts'() {
        const read = (text) =>
            urlsOf(text).map((url) => {
                const { host, port, database, password } = new Client(url);
                return [host, port, database, password];
            });
        assert.deepEqual(read(String.raw`host=a,::1 port = 7 dbname='d b' password='x\' &%://'`), [
            ['a', 7, 'd b', "x' &%://"],
            ['::1', 7, 'd b', "x' &%://"],
        ]);
        assert.deepEqual(read('u:p,q@a:1,b:2/d?x=y'), [
            ['a', 1, 'd', 'p,q'],
            ['b', 2, 'd', 'p,q'],
        ]);
        const wrongTexts = [
            "password='secret",
            'password=a secret',
            'host=a port=1,2',
            'service=a',
        ];
        const hidesPassword = (error) => !error.message.includes('secret');
        for (const text of wrongTexts) assert.throws(() => newClient(text), hidesPassword);

        const { PGHOST, PGPORT } = process.env;
        process.env.PGHOST = `${__dirname},${PGHOST}`;
        const secondHostServes = newClient();
        process.env.PGHOST = PGHOST;
        assert.equal(await secondHostServes.get('named'), undefined);
        await secondHostServes.close();

        delete process.env.PGAPPNAME;
        const libpqOptions = 'connect_timeout=5 tcp_user_timeout=5000 keepalives_idle=2';
        const quorum = newClient(`host=${PGHOST},${PGHOST} port=${PGPORT} ${libpqOptions}`);
        await quorum.observe('named');
        const hasDefaultName =
            "SELECT count(*) > 0 FROM pg_stat_activity WHERE application_name = 'pg-quorum-node'";
        await waitUntil(() => sql(hasDefaultName));
        await quorum.close();
    },

    async 'a wrong type or option is named'(quorum) {
        const callsAndMessages = [
            [quorum.put('typed', ['a']), /^value /],
            [quorum.put('typed', 5), /^value /],
            [quorum.get(5), /^key /],
            [quorum.cas('typed', 'old', 'new'), /^revision /],
            [quorum.config(['a']), /^prefix /],
            [quorum.lock(['a'], assert.fail), /^name /],
            [quorum.lock('typed'), /^work /],
            [quorum.register('typed', 80), /^address /],
            [quorum.discover(['a']), /^service /],
            [quorum.txn([opPut('typed', '')], []), /^compare /],
            [quorum.txn([], opPut('typed', '')), /^success /],
            [quorum.put('typed', '', { ttl: 5 }), /"ttl"/],
            [quorum.put('typed', '', { lock: 'name' }), /^lock /],
            [quorum.put('typed', '', { ttlMs: '5' }), /^ttlMs /],
            [quorum.delete('typed', { ttlMs: 5 }), /"ttlMs"/],
            [quorum.watch('typed', { from: 1 }), /"from"/],
            [quorum.delete('typed', true), /options of delete/],
            [quorum.lock('typed', assert.fail, { ttl: 5 }), /^lock.. has no option "ttl"/],
            [quorum.leader('typed', assert.fail, { timeoutMs: 5 }), /"timeoutMs"/],
            [quorum.once('typed', { keep: 5 }), /"keep"/],
            [quorum.config('typed', { topic: 'a' }), /"topic"/],
            [quorum.register('typed', 'a', { ttl: 5 }), /"ttl"/],
            [quorum.discover('typed', { confirm: 'a' }), /"confirm"/],
        ];
        await Promise.all(
            callsAndMessages.map(([call, message]) => assert.rejects(call, { message })),
        );
        assert.equal(await countKeys('typed'), 0);
        assert.throws(() => new Quorum('', { timeout: 5 }), /"timeout"/);
    },

    async 'the options of a pool change no result'() {
        const pool = new Pool({
            max: 1,
            binary: true,
            query_timeout: 1,
            types: { getTypeParser: () => () => null },
        });
        const quorum = newClient(pool);
        assert.equal(await quorum.once('o/once'), true);
        assert.equal(await quorum.once('o/once'), false);

        const revision = await quorum.lock('o/lock', () => quorum.put('o/é', '\0\u2603'), LONG);
        assert.equal(await quorum.cas('o/é', 0, ''), false);
        assert.equal(await quorum.cas('o/é', revision, '\u2603'), true);

        const { responses } = await quorum.txn(
            [ifExists('o/é'), ifAbsent('o')],
            [opGet('o/é'), opDelete('o/', { prefix: true })],
        );
        assert.equal(responses[0].kvs[0].value, '\u2603');
        assert.equal(responses[1].deleted, 2);
        assert.equal(await quorum.get('o/é'), undefined);
        await quorum.close();
        await pool.end();
    },

    async 'locks work while the pool is exhausted, and are left after its end'() {
        const pool = new Pool({ max: 1 });
        const quorum = newClient(pool);
        const onlyConnection = await pool.connect();
        assert.equal(await quorum.lock('busy', () => countKeys('busy/'), LONG), 1);
        onlyConnection.release();

        await quorum.register('busy', 'here', LONG);
        await Promise.all([quorum.close(), pool.end()]);
        await waitForKeys('busy/', 0);
        await waitForKeys('services/busy/', 0);
    },

    async 'a spare runs the hooks of its pool, and gives way to the pool again'() {
        const pool = new Pool({ max: 1 });
        const users = [];
        const connected = new Set();
        pool.on('connect', (client) => connected.add(client));
        pool.on('acquire', (client) => users.push(client));
        const quorum = newClient(pool);
        const onlyConnection = await pool.connect();
        await quorum.put('key', 'x');
        assert.ok(connected.has(users.at(-1)));
        assert.notEqual(users.at(-1), onlyConnection);
        assert.equal(pool.waitingCount, 1);

        onlyConnection.release();
        await waitUntil(async () => {
            users.length = 0;
            await quorum.get('key');
            await quorum.get('key');
            return users.filter((client) => client === onlyConnection).length >= 2;
        });
        await Promise.all([quorum.close(), pool.end()]);
    },

    async 'a write can depend on a lock, and have a TTL'(quorum) {
        const writeBeforeAndAfterLoss = async (lock) => {
            await quorum.put('if/leased', 'x', { lock, ttlMs: HOUR });
            assert.equal(await quorum.cas('if/plain', 0, 'x', { lock }), true);
            assert.equal(await quorum.cas('if/plain', 0, 'y', { lock }), false);
            await revoke('writer');
            // The server refuses the first of these, which ends the hold.
            const lost = { name: 'LockLost', maybeExecuted: false };
            await assert.rejects(quorum.delete('if/', { prefix: true, lock }), lost);
            assert.ok(lock.signal.aborted);
            await assert.rejects(quorum.txn([], [opPut('if/late', 'x')], [], { lock }), lost);
        };
        await assert.rejects(quorum.lock('writer', writeBeforeAndAfterLoss, LONG), isPlainLoss);

        const { responses } = await quorum.txn([], [opGet('if/', { prefix: true })]);
        const found = responses[0].kvs.map(({ key, lease }) => [key, lease > 0]);
        assert.deepEqual(found, [
            ['if/leased', true],
            ['if/plain', false],
        ]);
        await assert.rejects(quorum.put('if/never', 'x', { ttlMs: 0 }), { sqlstate: '22023' });
    },

    async 'such a write fails on a server that ignores it'() {
        // This pool renames the field, so that the member does not know it.
        const pool = new Pool();
        pool.on('connect', (connection) => {
            const query = connection.query.bind(connection);
            connection.query = ({ values: [request, ...others], ...config }) =>
                query({ ...config, values: [request.replace('"write"', '"other"'), ...others] });
        });
        const quorum = newClient(pool);
        const expected = { sqlstate: '0A000', maybeExecuted: false, message: /too old/ };
        await assert.rejects(quorum.put('ignored', 'x', LONG), expected);
        assert.equal(await countKeys('ignored'), 0);
        await Promise.all([quorum.close(), pool.end()]);
    },

    async 'a crowd is served in order on three connections'() {
        const relay = await startRelay();
        const quorum = newClient(relay.address);
        const { signal } = new AbortController();
        const waiterCount = process.env.PGQ_SOAK ? 10_000 : 250;
        const numbers = [...Array(waiterCount).keys()];
        const served = [];
        const enqueue = (number) =>
            quorum.lock('crowd', () => served.push(number), { ...LONG, signal });

        let allServed;
        const enqueueAll = async () => {
            allServed = Promise.all(numbers.map(enqueue));
            // Calls compete with the polls for the connections.
            for (let i = 0; i < 25; i++) await Promise.all([quorum.get('a'), quorum.get('b')]);
            await waitUntil(async () => (await countKeys('crowd/')) > waiterCount);
            await assert.rejects(quorum.lock('crowd', assert.fail, { timeoutMs: 50 }), LockTimeout);
        };
        await quorum.lock('crowd', enqueueAll, LONG);
        await allServed;

        assert.deepEqual(served, numbers);
        assert.deepEqual(getEventListeners(signal, 'abort'), []);
        assert.ok(relay.maxOpen <= 3, `${relay.maxOpen} connections`);
        await quorum.close();
        await waitUntil(() => relay.open === 0);
    },

    async 'a renewal does not depend on the polls for a crowd'() {
        // This pool never answers a large poll, and counts the other requests that renew a holder.
        let largePollsHang = true;
        let renewals = 0;
        const pool = new Pool();
        pool.on('connect', (connection) => {
            const query = connection.query.bind(connection);
            connection.query = (config) => {
                const [requestJson] = config.values;
                if (largePollsHang && JSON.parse(requestJson).items.length > 100) {
                    return new Promise(ignore);
                }
                if (requestJson.includes('admitted')) renewals++;
                return query(config);
            };
        });

        const quorum = newClient(pool);
        const cancel = new AbortController();
        const enqueue = () => quorum.lock('stuck', assert.fail, { signal: cancel.signal });
        const waitForRenewal = async (held) => {
            const waiters = Array.from({ length: 101 }, enqueue);
            try {
                await waitUntil(() => {
                    held.check();
                    return renewals > 0;
                });
            } finally {
                largePollsHang = false;
                cancel.abort();
                await Promise.allSettled(waiters);
            }
        };
        await quorum.lock('stuck', waitForRenewal, { ttlMs: 40_000 });
        await Promise.all([quorum.close(), pool.end()]);
    },

    async 'a lost reply repeats a lock, but no write'() {
        const relay = await startRelay();
        const quorum = newClient(relay.address);
        // The first request with each of these words loses its reply.
        const unseenWords = new Set(['request_put', 'request_range', '"lock"', '"leave"']);
        relay.losesReplyTo = (data) => {
            const word = [...unseenWords].find((unseen) => data.includes(unseen));
            unseenWords.delete(word);
            return word !== undefined;
        };

        await assert.rejects(quorum.put('reply', 'x'), { maybeExecuted: true });
        const kv = await quorum.get('reply');
        assert.equal(kv.version, 1n);
        assert.equal(await quorum.lock('reply', () => countKeys('reply/'), LONG), 1);
        assert.equal(unseenWords.size, 0);
        await quorum.close();
    },

    async 'a slow reader and a configuration get all pages'(quorum) {
        const watch = await quorum.watch('pages/', { prefix: true });
        await assert.rejects(watch.next({ signal: AbortSignal.timeout(1) }), {
            name: 'TimeoutError',
        });
        const keys = Array.from({ length: 2000 }, (_, i) => `pages/${i}`);
        let lastRevision;
        for (let i = 0; i < keys.length; i += 100) {
            const puts = keys.slice(i, i + 100).map((key) => opPut(key, 'x'.repeat(400)));
            const result = await quorum.txn([], puts);
            lastRevision = result.revision;
        }
        const config = await quorum.config('pages/');
        const before = config.snapshot();

        for (const key of keys) {
            const { value: event } = await watch.next();
            assert.equal(event.key, key);
        }
        assert.ok(watch.revision >= lastRevision);

        await quorum.delete('pages/', { prefix: true });
        const after = await config.changed(before);
        assert.equal(after.size, 0);
        assert.equal(before.size, keys.length);
    },

    async 'a wrong argument fails only its own call'(quorum) {
        const makeWrongCalls = async ({ token }) => {
            const calls = [
                ...[0, 1.5, NaN, 1001, 1e30].map((capacity) =>
                    quorum.semaphore('wrong', capacity, assert.fail),
                ),
                ...[0, -1, 1e30].map((ttlMs) => quorum.lock('wrong', assert.fail, { ttlMs })),
                ...[-1, 0.5, 2n ** 62n, 2n ** 63n].map((since) => quorum.watch('wrong', { since })),
                quorum.lock('x'.repeat(5000), assert.fail),
                quorum.put('wrong'),
                quorum.register('wrong'),
                quorum.observe(),
            ];
            const expected = { name: /^(Quorum|Range|Type)Error$/ };
            await Promise.all(calls.map((call) => assert.rejects(call, expected)));

            const observer = await quorum.observe('right');
            const leader = observer.current();
            assert.equal(leader.token, token);
            assert.equal(leader.address, 'here');
        };
        await quorum.lock('right', makeWrongCalls, { ...LONG, address: 'here' });
    },

    async 'nothing stays after a cancellation or close at any moment'() {
        const rounds = process.env.PGQ_SOAK ? 500 : 20;
        const delays = [ignore, nextTurn, () => sleep(random(20))];
        const waitForStop = ({ signal }) => once(signal, 'abort');
        for (let round = 0; round < rounds; round++) {
            const quorum = newClient();
            await quorum.get('connect');
            const cancel = new AbortController();
            // No other case has this TTL, so the leases can be recognized at the end.
            const options = { ttlMs: 2 * HOUR, signal: cancel.signal };
            const calls = Promise.allSettled([
                quorum.lock('services/gone/lock', waitForStop, options),
                quorum.lock('services/gone/lock', waitForStop, options),
                quorum.register('gone', 'here', options),
                quorum.config('none/', { signal: cancel.signal, confirm: 'services/gone/seen' }),
            ]);
            for (let i = random(8); i > 0; i--) {
                const delay = pick(delays);
                await delay();
            }
            if (random(2)) cancel.abort();
            await Promise.all([quorum.close(), calls]);
            await waitForKeys('services/gone/', 0);
        }
        assert.equal(await sql("SELECT count(*)::int FROM quorum.leases WHERE granted = '2h'"), 0);
    },

    async 'a wait ends at its timeout, or at the loss of a lock'(quorum) {
        const watch = await quorum.watch('waits/', { prefix: true });
        const config = await quorum.config('waits/');
        const observer = await quorum.observe('waits');
        const waits = [
            (options) => watch.next(options),
            (options) => config.changed(config.snapshot(), options),
            (options) => config.changedSince(config.revision, options),
            (options) => observer.changed(undefined, options),
        ];
        const waitInVain = async ({ signal }) => {
            for (const wait of waits) {
                await assert.rejects(wait({ signal, timeoutMs: 20 }), { name: 'TimeoutError' });
            }
            const ends = waits.map((wait) => assert.rejects(wait({ signal }), LockLost));
            await revoke('waiting');
            await Promise.all(ends);
        };
        await assert.rejects(quorum.lock('waiting', waitInVain), isPlainLoss);

        await quorum.put('waits/later', 'x');
        const { value: event } = await watch.next({ timeoutMs: WAIT_TIMEOUT });
        assert.equal(event.key, 'waits/later');
    },

    async 'what was dropped is no longer polled, unless a call waits on it'() {
        // The process ends only when the client has nothing left to poll.
        const program = `const quorum = new (require('pg-quorum').Quorum)();
            globalThis.lasting = new AbortController();
            const { signal } = lasting;
            setInterval(gc, 100).unref();
            void quorum.watch('dropped', { signal });
            void quorum.config('dropped/', { signal });
            void quorum.observe('dropped', { signal });
            quorum.watch('awaited').then(async watch => {
                setTimeout(() => quorum.put('awaited', 'now'), 500);
                console.log((await watch.next()).value.value);
            })`;
        assert.equal(await runProgram(program, '--expose-gc'), 'now\n');
    },

    async 'the driver has the members that its manual leaves out'() {
        const pool = new Pool({ password: 'secret', max: 3 });
        const client = await pool.connect();
        const { rows } = await client.query('SELECT pg_backend_pid() AS pid');
        assert.equal(backendPidOf(client), rows[0].pid);
        assert.ok(socketOf(client) instanceof Socket);
        client.release();

        const settings = settingsOf(pool);
        assert.deepEqual([settings.password, settings.max, settings.Client], ['secret', 3, Client]);
        assert.equal(isEnding(pool), false);
        await pool.end();
        assert.equal(isEnding(pool), true);
    },

    async 'close keeps a lock until its work has ended'(quorum) {
        let afterClose;
        const closeClient = async ({ signal }) => {
            await quorum.close();
            afterClose = { aborted: signal.aborted, keys: await countKeys('closing/') };
        };
        await assert.rejects(quorum.lock('closing', closeClient, LONG), LockLost);
        assert.deepEqual(afterClose, { aborted: true, keys: 1 });
        await waitForKeys('closing/', 0);
    },

    async 'a process runs for as long as it waits, and needs no close'() {
        const program = `const quorum = new (require('pg-quorum').Quorum)();
            quorum.watch('exit').then(async watch => {
                setTimeout(() => quorum.lock('exit', () => quorum.put('exit', 'now')), 200).unref();
                for await (const event of watch)
                    return console.log(event.value);
            })`;
        assert.equal(await runProgram(program), 'now\n');
    },
};

async function main() {
    const filter = process.argv[2] ?? '';
    const names = Object.keys(cases).filter((name) => name.includes(filter));
    for (const [index, name] of names.entries()) {
        const quorum = newClient();
        try {
            await cases[name](quorum);
            console.log(`ok ${index + 1} - ${name}`);
        } catch (error) {
            console.log(error.stack);
            console.log(`not ok ${index + 1} - ${name}`);
        }
        await quorum.close();
    }
    console.log(`1..${names.length}`);
    await admin.end();
}

void main();
