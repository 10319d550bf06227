// Calls through the manual's pool of node-postgres; see README.md.

const { setTimeout: sleep } = require('timers/promises');
const pool = require('./manual/pool.js');

const PUT = "SELECT quorum.put('calls/node', 'x')";

async function main() {
    const clients = [];
    while (clients.length < pool.options.max) clients.push(await pool.connect());
    for (const client of clients) client.release();
    console.log('ready');

    // The pool closes a connection that is idle for ten seconds, so all take turns.
    for (; ; await sleep(200)) {
        const calls = await Promise.allSettled(
            clients.map((_, i) => pool.query(i ? 'SELECT' : PUT)),
        );
        const failure = calls.find((call) => call.status === 'rejected');
        console.log(failure ? `failed ${failure.reason.message}` : 'ok');
    }
}

main();
