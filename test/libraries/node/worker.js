// The Node library under the control of t/clients/libraries.pl.  ../README.md has the commands.

const { once: event } = require('node:events');
const { createInterface } = require('node:readline');
const { setTimeout: sleep } = require('node:timers/promises');
const { Client, Pool } = require('pg');
const { LockLost, LockTimeout, Quorum, QuorumError } = require('pg-quorum');

const [way, ...members] = process.argv.slice(2);
const database = way === 'pool' ? new Pool({ connectionString: members[0], max: 20 }).on('error', () => {}) : members;
const quorum = new Quorum(database, { timeoutMs: 300_000 });
const ends = {}, cancels = {}, holds = {}, configs = {}, sick = {};

const say = (...words) => console.log(words.join(' '));
const aborted = signal => signal.aborted || event(signal, 'abort');

async function work(job, held) {
    holds[job] = held;
    say(job, 'held', held.token);
    held.signal.addEventListener('abort', () => say(job, 'signal', held.token));
    if (job.startsWith('quiet'))
        await aborted(held.signal);
    while (!ends[job].signal.aborted) {
        const now = Number(process.hrtime.bigint()) / 1e9;
        held.check();
        say(job, 'work', held.token, now);
        await sleep(200);
    }
}

async function show(job, config, words) {
    configs[job] = config;
    for (let seen = config.snapshot(); ; seen = await config.changed(seen))
        say(job, 'has', seen.revision, [...seen].map(words).sort().join(','));
}

const commands = {
    lock(job, name, capacity, ttl, timeout) {
        const options = { ttlMs: ttl * 1000, timeoutMs: timeout && timeout * 1000, signal: cancels[job].signal };
        return capacity === '1' ? quorum.lock(name, held => work(job, held), options) :
            quorum.semaphore(name, Number(capacity), held => work(job, held), options);
    },
    lead: (job, name, ttl) => quorum.leader(name, held => work(job, held), { ttlMs: ttl * 1000 }),
    async fence(job, other, how) {
        const client = new Client(members.at(-1));
        await client.connect();
        try {
            if (how !== 'outside') {
                await client.query('BEGIN');
                await client.query('INSERT INTO fenced VALUES ($1)', [job]);
            }
            await holds[other].fence(client);
            say(job, 'fenced');
            if (how === 'pause')
                await aborted(ends[job].signal);
            await client.query('COMMIT');
        } finally {
            await client.end();
        }
    },
    once: async (job, key) => say(job, await quorum.once(key) ? 'first' : 'later'),
    async probe(job, key, timeout, ...urls) {
        const client = new Quorum(urls, { timeoutMs: timeout * 1000 });
        await client.once(key).finally(() => client.close());
    },
    config: async (job, prefix, confirm) => show(job, await quorum.config(prefix, { confirm }), pair => pair.join('=')),
    discover: async (job, service) => show(job, await quorum.discover(service), pair => pair[1]),
    age: async (job, other) => say(job, 'age', configs[other].ageMs / 1000),
    async register(job, service, address, ttl) {
        const registration = await quorum.register(service, address, { healthy: () => !sick[job], ttlMs: ttl * 1000 });
        await aborted(ends[job].signal);
        await registration.close();
    },
};

function outcome(error) {
    if (error instanceof LockLost)
        return 'lost';
    if (error instanceof LockTimeout)
        return 'timeout';
    if (error instanceof QuorumError)
        return `${error.maybeExecuted ? 'unknown' : 'failed'} ${error.sqlstate ?? '-'}`;
    return error.name === 'AbortError' ? 'cancelled' : `driver ${error.code ?? error.stack}`;
}

say('ready');
createInterface(process.stdin).on('line', line => {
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
        commands[command](job, ...args).then(() => 'ok', outcome).then(result => say(job, 'ended', result));
    }
}).on('close', () => {
    quorum.close();
    if (way === 'pool')
        database.end();
});
