// Fences through every kind of client, for t/clients/library_fences.pl. ../README.md has the output.

const { Client, Pool } = require('pg');
const { LockLost, Quorum, reasonOf } = require('pg-quorum');

const HOUR = 3_600_000;
const admin = new Pool();
const quorum = new Quorum(admin, { timeoutMs: HOUR });
let count = 0;

const OPTIONS = {
    plain: {},
    binary: { binary: true },
    pipeline: { pipeline: true },
    parsers: { types: { getTypeParser: () => () => null } },
    timeouts: { query_timeout: HOUR, statement_timeout: HOUR },
};

function inOrder(begin, end, target = (client) => client) {
    return async ({ client, pool, insert, fence, fenced }) => {
        await client.query(begin);
        await fence(target(client, pool));
        await fenced();
        await client.query(insert);
        await client.query(end);
    };
}

// As in release 1.1, fence() rejects, and never throws.
function refused(target) {
    return async ({ client, pool, insert, fence }) => {
        await client.query(`BEGIN; ${insert}`);
        let result;
        try {
            result = fence(target(client, pool));
        } catch {
            throw new Error('it has thrown');
        }
        await result;
        await client.query('COMMIT');
    };
}

async function unawaited({ client, insert, fence }) {
    await client.query(`BEGIN; ${insert}`);
    await Promise.all([fence(client), client.query('COMMIT')]);
}

const USES = {
    right: {
        awaited: inOrder('BEGIN', 'COMMIT'),
        serializable: inOrder('BEGIN ISOLATION LEVEL SERIALIZABLE', 'COMMIT'),
        'in a savepoint': inOrder('BEGIN; SAVEPOINT pg_quorum', 'RELEASE pg_quorum; COMMIT'),
        'before a savepoint': inOrder('BEGIN', 'SAVEPOINT a; ROLLBACK TO a; COMMIT'),
        wrapped: inOrder('BEGIN', 'COMMIT', (client) => ({
            query: (text, values) => client.query(text, values),
        })),
    },
    careless: {
        'not awaited': unawaited,
        'nothing awaited': ({ client, insert, fence }) =>
            Promise.all([
                client.query('BEGIN'),
                client.query(insert),
                fence(client),
                client.query('COMMIT'),
            ]),
    },
    unfit: {
        'no transaction': inOrder('SELECT', 'SELECT'),
        'a pool': refused((_, pool) => pool),
        'a promise of a client': refused((client) => Promise.resolve(client)),
        'no client': refused(() => undefined),
        'no promise': refused((client) => ({ query: (text) => client.query(text, () => {}) })),
    },
};
const FATES = { right: ['held', 'before', 'after'], careless: ['held', 'before'], unfit: ['held'] };

async function attempt(name, use, fate, transact, client, pool) {
    const row = `node ${++count}`;
    const lock = `${row} '\\ $1 \u2603`;
    await quorum
        .lock(
            lock,
            async ({ token, fence }) => {
                const reach = (moment) =>
                    fate === moment &&
                    admin.query('SELECT quorum.release($1::text, $2::bigint)', [lock, token]);
                await reach('before');
                const insert = `INSERT INTO fenced VALUES ('${row}')`;
                const error = await transact({
                    client,
                    pool,
                    insert,
                    fence,
                    fenced: () => reach('after'),
                }).then(
                    () => '',
                    (cause) => cause,
                );
                await client.query('ROLLBACK');
                console.log(
                    JSON.stringify({
                        name,
                        use,
                        fate,
                        row,
                        error: String(error),
                        reason: reasonOf(error),
                    }),
                );
            },
            { ttlMs: HOUR },
        )
        .catch((error) => {
            if (!(error instanceof LockLost)) throw error;
        });
}

async function attemptAll(kind, client, pool) {
    for (const [use, ways] of Object.entries(USES)) {
        for (const [way, transact] of Object.entries(ways)) {
            for (const fate of FATES[use])
                await attempt(`${kind}, ${way}`, use, fate, transact, client, pool);
        }
    }
}

async function main() {
    for (const [kind, options] of Object.entries(OPTIONS)) {
        const pool = new Pool(options);
        const own = new Client(options);
        const [lent] = await Promise.all([pool.connect(), own.connect()]);
        await attemptAll(kind, own, pool);
        await attemptAll(`${kind}, from a pool`, lent, pool);
        lent.release();
        await Promise.all([own.end(), pool.end()]);
    }
    await admin.end();
}

void main();
