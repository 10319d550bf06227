// What only the Node library can get wrong, on the member that PGHOST names.  The output is TAP.
// An argument chooses the cases that contain it.

const assert = require('node:assert/strict');
const { execFile } = require('node:child_process');
const { getEventListeners, once } = require('node:events');
const { connect, createServer } = require('node:net');
const { setImmediate: turn, setTimeout: sleep } = require('node:timers/promises');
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
const { Members } = require('pg-quorum/dist/members');

const HOUR = 3_600_000;
const LONG = { ttlMs: HOUR };
const admin = new Pool({ max: 1 });
const sql = async (text, ...values) =>
    (await admin.query({ text, values, rowMode: 'array' })).rows[0][0];
const count = (prefix) => sql('SELECT quorum.count($1::text, prefix => true)::int', prefix);
const client = (database) => new Quorum(database, { timeoutMs: 120_000, onError() {} });

let seed = Number(process.env.PGQ_FAULT_SEED ?? 1);
const random = (n) =>
    Math.floor(((seed = (Math.imul(seed, 1664525) + 1013904223) >>> 0) / 2 ** 32) * n);

async function until(condition) {
    for (const end = Date.now() + 240_000; !(await condition()); await sleep(100))
        assert.ok(Date.now() < end, String(condition));
}

// A way to the member that counts its connections, and can lose the replies to some requests
async function relay() {
    const way = { open: 0, most: 0, loses: () => false };
    const server = createServer({ noDelay: true }, (near) => {
        const far = connect({ host: process.env.PGHOST, port: process.env.PGPORT, noDelay: true });
        way.most = Math.max(way.most, ++way.open);
        near.on(
            'data',
            (data) =>
                way.loses(data) &&
                far
                    .unpipe()
                    .once('data', () => near.destroy())
                    .resume(),
        );
        near.on('error', () => {}).on('close', () => (way.open--, far.destroy()));
        near.pipe(far.on('error', () => near.destroy())).pipe(near);
    }).unref();
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return Object.assign(way, { address: `127.0.0.1:${server.address().port}` });
}

const cases = {
    async 'snapshots are real Maps that do not change'(quorum) {
        const config = await quorum.config('maps/');
        const empty = config.snapshot(),
            model = new Map(),
            history = [];
        const changed = config.changed(empty);
        for (let round = 0; round < 30; round++) {
            const key = `k${random(4)}`,
                value = ['', 'x'][random(2)],
                before = config.revision;
            if (random(2) && model.delete(key)) await quorum.delete(`maps/${key}`);
            else await quorum.put(`maps/${key}`, model.set(key, value).get(key));
            if (round === 0) assert.deepEqual(structuredClone(await changed), model);
            const revision = await config.changedSince(before);
            assert.equal(config.snapshot(), config.snapshot());
            history.push([config.snapshot(), Object.assign(new Map(model), { revision })]);
        }
        for (const [snapshot, map] of history)
            assert.deepEqual([snapshot, structuredClone(snapshot)], [map, new Map(map)]);

        await quorum.put('maps/same', 'x');
        const seen = await config.changed(history.at(-1)[0]);
        const next = config.changed(seen);
        await quorum.put('maps/same', 'x');
        await config.changedSince(seen.revision);
        await quorum.put('maps/same', 'y');
        assert.deepEqual([(await next).get('same'), empty.size], ['y', 0]);
    },

    async 'a capacity can be an environment variable, also one that is unset'(quorum) {
        const twice = (capacity) =>
            quorum.semaphore(
                'env',
                capacity,
                () => quorum.semaphore('env', capacity, () => count('env/'), LONG),
                LONG,
            );
        assert.equal(await twice(' 2\n'), 2);
        assert.equal(await quorum.semaphore('env', undefined, () => count('env/'), LONG), 1);
        await assert.rejects(twice('many'), { sqlstate: '22023' });
    },

    'members are learned with the options of the URL, but not through a tunnel'() {
        const members = new Members(['postgresql://app:secret@127.0.0.1:1/db?sslmode=verify-full']);
        const first = members.next;
        const learn = (...ports) =>
            members.learn(
                ports.map((port) => ({ host: btoa('127.0.0.1'), port })),
                first,
                '127.0.0.1 1',
            );
        learn(2, 3);
        assert.equal(members.count, 1);
        learn(1, 2, 3);
        learn(1, 3);
        members.failed(first, false);
        assert.deepEqual([members.count, members.next.address], [2, '127.0.0.1 3']);
        assert.match(members.next.config.connectionString, /app:secret.*verify-full/);
    },

    async 'connection strings and URLs can have several hosts'() {
        const read = (text) =>
            urlsOf(text)
                .map((url) => new Client(url))
                .map((c) => [c.host, c.port, c.database, c.password]);
        assert.deepEqual(read(String.raw`host=a,::1 port = 7 dbname='d b' password='x\' &%://'`), [
            ['a', 7, 'd b', "x' &%://"],
            ['::1', 7, 'd b', "x' &%://"],
        ]);
        assert.deepEqual(read('u:p,q@a:1,b:2/d?x=y'), [
            ['a', 1, 'd', 'p,q'],
            ['b', 2, 'd', 'p,q'],
        ]);
        for (const text of [
            "password='secret",
            'password=a secret',
            'host=a port=1,2',
            'service=a',
        ])
            assert.throws(
                () => client(text),
                (error) => !error.message.includes('secret'),
            );

        const { PGHOST, PGPORT } = process.env;
        delete process.env.PGAPPNAME;
        const quorum = client(
            `host=${PGHOST},${PGHOST} port=${PGPORT} connect_timeout=5 tcp_user_timeout=5000 keepalives_idle=2`,
        );
        await quorum.observe('named');
        await until(() =>
            sql(
                "SELECT count(*) > 0 FROM pg_stat_activity WHERE application_name = 'pg-quorum-node'",
            ),
        );
        await quorum.close();
    },

    async 'a wrong type or option is named'(quorum) {
        await Promise.all(
            [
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
                [quorum.watch('typed', { from: 1 }), /"from"/],
                [quorum.delete('typed', true), /options of delete/],
            ].map(([call, message]) => assert.rejects(call, { message })),
        );
        assert.equal(await count('typed'), 0);
        const warnings = [];
        process
            .removeAllListeners('warning')
            .on('warning', ({ message }) => warnings.push(message));
        for (const i of [1, 2])
            assert.equal(await quorum.lock('typed', () => i, { ...LONG, ttl: 5 }), i);
        assert.deepEqual(warnings, [
            'pg-quorum: lock() has no option "ttl", only ttlMs, timeoutMs, address, signal',
        ]);
    },

    async 'the options of a pool change no result'() {
        const pool = new Pool({
            max: 1,
            binary: true,
            query_timeout: 1,
            types: { getTypeParser: () => () => null },
        });
        const quorum = client(pool);
        assert.deepEqual([await quorum.once('o/once'), await quorum.once('o/once')], [true, false]);
        const revision = await quorum.lock('o/lock', () => quorum.put('o/é', '\0\u2603'), LONG);
        assert.deepEqual(
            [await quorum.cas('o/é', 0, ''), await quorum.cas('o/é', revision, '\u2603')],
            [false, true],
        );
        const { responses } = await quorum.txn(
            [ifExists('o/é'), ifAbsent('o')],
            [opGet('o/é'), opDelete('o/', { prefix: true })],
        );
        assert.deepEqual(
            [responses[0].kvs[0].value, responses[1].deleted, await quorum.get('o/é')],
            ['\u2603', 2, undefined],
        );
        await quorum.close();
        await pool.end();
    },

    async 'locks work while the pool is exhausted, and are left after its end'() {
        const pool = new Pool({ max: 1 });
        const quorum = client(pool);
        const busy = await pool.connect();
        assert.equal(await quorum.lock('busy', () => count('busy/'), LONG), 1);
        busy.release();
        await quorum.register('busy', 'here', LONG);
        await Promise.all([quorum.close(), pool.end()]);
        await until(async () => (await count('busy/')) + (await count('services/busy/')) === 0);
    },

    async 'a crowd is served in order on three connections'() {
        const way = await relay();
        const quorum = client(way.address);
        const { signal } = new AbortController();
        const numbers = [...Array(process.env.PGQ_SOAK ? 10_000 : 250).keys()],
            served = [];
        const [crowd] = await quorum.lock(
            'crowd',
            async () => {
                const all = Promise.all(
                    numbers.map((i) =>
                        quorum.lock('crowd', () => served.push(i), { ...LONG, signal }),
                    ),
                );
                await Promise.all(numbers.slice(0, 50).map(() => quorum.get('crowd')));
                await until(async () => (await count('crowd/')) > numbers.length);
                await assert.rejects(
                    quorum.lock('crowd', assert.fail, { timeoutMs: 50 }),
                    LockTimeout,
                );
                return [all];
            },
            LONG,
        );
        await crowd;
        assert.deepEqual([served, getEventListeners(signal, 'abort')], [numbers, []]);
        assert.ok(way.most <= 3, `${way.most} connections`);
        await quorum.close();
        await until(() => way.open === 0);
    },

    async 'a renewal does not depend on the polls for a crowd'() {
        const pool = new Pool().on('connect', (connection) => {
            const query = connection.query.bind(connection);
            connection.query = (config) => {
                if (isStuck && JSON.parse(config.values[0]).items.length > 100)
                    return new Promise(() => {});
                renewals += config.values[0].includes('admitted');
                return query(config);
            };
        });
        const quorum = client(pool),
            cancel = new AbortController();
        let renewals = 0,
            isStuck = true;
        await quorum.lock(
            'stuck',
            async ({ check }) => {
                const crowd = Array.from({ length: 101 }, () =>
                    quorum.lock('stuck', assert.fail, { signal: cancel.signal }),
                );
                await until(() => (check(), renewals > 0)).finally(() => {
                    isStuck = false;
                    cancel.abort();
                    return Promise.allSettled(crowd);
                });
            },
            { ttlMs: 40_000 },
        );
        await Promise.all([quorum.close(), pool.end()]);
    },

    async 'a lost reply repeats a lock, but no write'() {
        const way = await relay();
        const quorum = client(way.address);
        const words = new Set(['request_put', 'request_range', '"lock"', '"leave"']);
        way.loses = (data) => [...words].some((word) => data.includes(word) && words.delete(word));
        await assert.rejects(quorum.put('reply', 'x'), { maybeExecuted: true });
        assert.equal((await quorum.get('reply')).version, 1n);
        assert.equal(await quorum.lock('reply', () => count('reply/'), LONG), 1);
        assert.equal(words.size, 0);
        await quorum.close();
    },

    async 'a slow reader and a configuration get all pages'(quorum) {
        const watch = await quorum.watch('pages/', { prefix: true });
        await assert.rejects(watch.next({ signal: AbortSignal.timeout(1) }), {
            name: 'TimeoutError',
        });
        const keys = Array.from({ length: 2000 }, (_, i) => `pages/${i}`);
        let revision;
        for (let i = 0; i < keys.length; i += 100)
            ({ revision } = await quorum.txn(
                [],
                keys.slice(i, i + 100).map((key) => opPut(key, 'x'.repeat(400))),
            ));
        const config = await quorum.config('pages/');
        const before = config.snapshot();
        for (const key of keys) assert.equal((await watch.next()).value.key, key);
        assert.ok(watch.revision >= revision);
        await quorum.delete('pages/', { prefix: true });
        assert.deepEqual([(await config.changed(before)).size, before.size], [0, keys.length]);
    },

    async 'a wrong argument fails only its own call'(quorum) {
        await quorum.lock(
            'right',
            async ({ token }) => {
                await Promise.all(
                    [
                        ...[0, 1.5, NaN, 1001, 1e30].map((capacity) =>
                            quorum.semaphore('wrong', capacity, assert.fail),
                        ),
                        ...[0, -1, 1e30].map((ttlMs) =>
                            quorum.lock('wrong', assert.fail, { ttlMs }),
                        ),
                        ...[-1, 0.5, 2n ** 62n, 2n ** 63n].map((since) =>
                            quorum.watch('wrong', { since }),
                        ),
                        quorum.lock('x'.repeat(5000), assert.fail),
                        quorum.put('wrong'),
                        quorum.register('wrong'),
                        quorum.observe(),
                    ].map((call) => assert.rejects(call, { name: /^(Quorum|Range|Type)Error$/ })),
                );
                const leader = (await quorum.observe('right')).current();
                assert.deepEqual([leader.token, leader.address], [token, 'here']);
            },
            { ...LONG, address: 'here' },
        );
    },

    async 'nothing stays after a cancellation or close at any moment'() {
        for (let round = 0; round < (process.env.PGQ_SOAK ? 500 : 20); round++) {
            const quorum = client();
            await quorum.get('connect');
            const cancel = new AbortController();
            const options = { ttlMs: 2 * HOUR, signal: cancel.signal };
            const calls = Promise.allSettled([
                ...[1, 2].map(() =>
                    quorum.lock(
                        'services/gone/lock',
                        ({ signal }) => once(signal, 'abort'),
                        options,
                    ),
                ),
                quorum.register('gone', 'here', options),
                quorum.config('none/', { signal: cancel.signal, confirm: 'services/gone/seen' }),
            ]);
            for (let i = random(8); i > 0; i--)
                await [() => {}, turn, () => sleep(random(20))][random(3)]();
            if (random(2)) cancel.abort();
            await Promise.all([quorum.close(), calls]);
            await until(async () => (await count('services/gone/')) === 0);
        }
        assert.equal(await sql("SELECT count(*)::int FROM quorum.leases WHERE granted = '2h'"), 0);
    },

    async 'close keeps a lock until its work has ended'(quorum) {
        let during;
        await assert.rejects(
            quorum.lock(
                'closing',
                async ({ signal }) => {
                    await quorum.close();
                    during = [signal.aborted, await count('closing/')];
                },
                LONG,
            ),
            LockLost,
        );
        assert.deepEqual(during, [true, 1]);
        await until(async () => (await count('closing/')) === 0);
    },

    async 'a process runs for as long as it waits, and needs no close'() {
        const program = `const quorum = new (require('pg-quorum').Quorum)();
            quorum.watch('exit').then(async watch => {
                setTimeout(() => quorum.lock('exit', () => quorum.put('exit', 'now')), 200).unref();
                for await (const event of watch)
                    return console.log(event.value);
            })`;
        const { stdout } = await promisify(execFile)(process.execPath, ['-e', program], {
            cwd: __dirname,
            timeout: 240_000,
        });
        assert.equal(stdout, 'now\n');
    },
};

async function main() {
    const names = Object.keys(cases).filter((name) => name.includes(process.argv[2] ?? ''));
    for (const [i, name] of names.entries()) {
        const quorum = client();
        const result = await Promise.resolve(quorum)
            .then(cases[name])
            .then(
                () => 'ok',
                (error) => `${error.stack}\nnot ok`,
            );
        console.log(`${result} ${i + 1} - ${name}`);
        await quorum.close();
    }
    console.log(`1..${names.length}`);
    await admin.end();
}

void main();
