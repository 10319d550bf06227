// The Node library under the control of the tests in t/clients.  ../README.md has the commands.

const { once: event } = require('node:events');
const { createInterface } = require('node:readline');
const { setTimeout: sleep } = require('node:timers/promises');
const pg = require('pg');
const {
    HistoryLost,
    ifValue,
    LockLost,
    LockTimeout,
    opGet,
    opPut,
    Quorum,
    QuorumError,
} = require('pg-quorum');

// Those in one object exclude each other.  With a list of members, they are the driver's defaults.
const CLIENT_OPTIONS = [
    { binary: { binary: true } },
    { query_timeout: { query_timeout: 20 } },
    { latin1: { client_encoding: 'latin1' } },
];
const OPTIONS = {
    members: CLIENT_OPTIONS,
    pool: [
        ...CLIENT_OPTIONS,
        { types: { types: { getTypeParser: () => () => null } } },
        { pipeline: { pipeline: true } },
        { keep_alive: { keepAlive: true, keepAliveInitialDelayMillis: 1000 } },
        { pool_of_1: { max: 1 }, pool_of_2: { max: 2, min: 2 } },
        {
            max_uses: { maxUses: 20 },
            lifetime: { maxLifetimeSeconds: 3 },
            idle_timeout: { idleTimeoutMillis: 1000 },
        },
        { connection_timeout: { connectionTimeoutMillis: 3000 } },
        { exit_on_idle: { allowExitOnIdle: true } },
    ],
};

const [way, ...members] = process.argv.slice(2);
if (way === 'options') {
    console.log(OPTIONS[members[0]].map((group) => Object.keys(group).join(' ')).join('\n'));
    process.exit();
}
const known = Object.assign({}, ...OPTIONS[way]);
const chosen = Object.assign(
    {},
    ...(process.env.WORKER_OPTIONS ?? '').split(' ').map((name) => known[name]),
);
if (way === 'members') Object.assign(pg.defaults, chosen);
const database =
    way === 'pool'
        ? new pg.Pool({ connectionString: members[0], ...chosen }).on('error', () => {})
        : members;
const quorum = new Quorum(database, { timeoutMs: 300_000 });
const jobs = [];
const ends = {},
    cancels = {},
    holds = {},
    configs = {},
    sick = {};

const say = (...words) => console.log(words.join(' '));
const aborted = (signal) => signal.aborted || event(signal, 'abort');
const cancellable = (job, options) => ({ ...options, signal: cancels[job].signal });
const stopped = (job) => Promise.race([aborted(ends[job].signal), aborted(cancels[job].signal)]);

async function work(job, held) {
    holds[job] = held;
    say(job, 'held', held.token);
    held.signal.addEventListener('abort', () => say(job, 'signal', held.token));
    if (job.startsWith('quiet')) await aborted(held.signal);
    while (!ends[job].signal.aborted) {
        const now = Number(process.hrtime.bigint()) / 1e9;
        held.check();
        say(job, 'work', held.token, now);
        await sleep(200);
    }
}

async function track(job, follower, first, print) {
    const closed = stopped(job).then(() => follower.close());
    try {
        for (let seen = first; ; seen = await follower.changed(seen, cancellable(job))) print(seen);
    } catch (error) {
        if (!ends[job].signal.aborted) throw error;
        await closed;
    }
}

function show(job, config, words) {
    configs[job] = config;
    return track(job, config, config.snapshot(), (seen) =>
        say(job, 'has', seen.revision, [...seen].map(words).sort().join(',')),
    );
}

const commands = {
    lock(job, name, capacity, ttl, timeout) {
        const options = cancellable(job, {
            ttlMs: ttl * 1000,
            timeoutMs: timeout && timeout * 1000,
        });
        return capacity === '1'
            ? quorum.lock(name, (held) => work(job, held), options)
            : quorum.semaphore(name, Number(capacity), (held) => work(job, held), options);
    },
    lead: (job, name, ttl, address) =>
        quorum.leader(
            name,
            (held) => work(job, held),
            cancellable(job, { ttlMs: ttl * 1000, address }),
        ),
    async observe(job, name) {
        const observer = await quorum.observe(name, cancellable(job));
        await track(job, observer, observer.current(), (seen) =>
            say(job, 'leader', ...(seen ? [seen.token, seen.address] : ['-'])),
        );
    },
    async get(job, key) {
        const kv = await quorum.get(key, cancellable(job));
        say(job, 'result', ...(kv ? [kv.value, kv.modRevision] : ['-']));
    },
    put: async (job, key, value) =>
        say(job, 'result', await quorum.put(key, value, cancellable(job))),
    delete: async (job, key) => say(job, 'result', await quorum.delete(key, cancellable(job))),
    cas: async (job, key, revision, value) =>
        say(job, 'result', +(await quorum.cas(key, BigInt(revision), value, cancellable(job)))),
    async txn(job, key, old, value, other) {
        const { succeeded, revision, responses } = await quorum.txn(
            [ifValue(key, '=', old)],
            [opPut(key, value), opPut(other, value)],
            [opGet(key)],
            cancellable(job),
        );
        say(job, 'result', +succeeded, succeeded ? revision : (responses[0].kvs[0]?.value ?? '-'));
    },
    async watch(job, prefix, since) {
        const watch = await quorum.watch(
            prefix,
            cancellable(job, { prefix: true, since: BigInt(since) }),
        );
        stopped(job).then(() => watch.close());
        for await (const { revision, key, value } of watch)
            say(job, 'event', revision, key, value ?? '-');
    },
    async fence(job, other, how) {
        const client = new pg.Client({
            connectionString: members.at(-1),
            query_timeout: 300_000,
        }).on('error', () => {});
        await client.connect();
        try {
            if (how !== 'outside') {
                await client.query('BEGIN');
                await client.query('INSERT INTO fenced VALUES ($1)', [job]);
            }
            await holds[other].fence(client);
            say(job, 'fenced');
            if (how === 'pause') await stopped(job);
            await client.query('COMMIT');
        } finally {
            await client.end();
        }
    },
    once: async (job, key) =>
        say(job, (await quorum.once(key, cancellable(job))) ? 'first' : 'later'),
    async probe(job, key, timeout, ...urls) {
        const client = new Quorum(urls, { timeoutMs: timeout * 1000 });
        await client.once(key, cancellable(job)).finally(() => client.close());
    },
    config: async (job, prefix, confirm) =>
        show(job, await quorum.config(prefix, cancellable(job, { confirm })), (pair) =>
            pair.join('='),
        ),
    discover: async (job, service) =>
        show(job, await quorum.discover(service, cancellable(job)), (pair) => pair[1]),
    age: async (job, other) => say(job, 'age', configs[other].ageMs / 1000),
    async register(job, service, address, ttl) {
        const registration = await quorum.register(
            service,
            address,
            cancellable(job, { healthy: () => !sick[job], ttlMs: ttl * 1000 }),
        );
        await stopped(job);
        await registration.close();
    },
};

function outcome(error) {
    if (error instanceof LockLost) return 'lost';
    if (error instanceof LockTimeout) return 'timeout';
    if (error instanceof HistoryLost) return 'compacted';
    if (error instanceof QuorumError)
        return `${error.maybeExecuted ? 'unknown' : 'failed'} ${error.sqlstate ?? '-'}`;
    return error.name === 'AbortError' ? 'cancelled' : `driver ${error.code ?? error.stack}`;
}

say('ready');
createInterface(process.stdin)
    .on('line', (line) => {
        const [command, job, ...args] = line.split(' ');
        if (command === 'end') {
            ends[job].abort();
        } else if (command === 'cancel') {
            cancels[job].abort();
        } else if (command === 'toggle') {
            sick[job] = !sick[job];
        } else {
            ends[job] = new AbortController();
            cancels[job] = new AbortController();
            jobs.push(
                commands[command](job, ...args)
                    .then(() => 'ok', outcome)
                    .then((result) => say(job, 'ended', result)),
            );
        }
    })
    .on('close', async () => {
        await quorum.close();
        Object.values(ends).forEach((end) => end.abort());
        await Promise.all(jobs);
        if (way === 'pool') database.end();
    });
