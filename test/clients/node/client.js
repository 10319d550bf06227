/*
 * client.js - test a cluster through the Node client etcd3.
 *
 *	node client.js ENDPOINT,... [TLS-ENDPOINT CA-FILE]
 *
 * Prints TAP.  t/lib/ClientPrograms.pm describes how the test that runs this program
 * stops and starts members for it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/clients/node/client.js
 */
'use strict';

const assert = require('assert');
const etcd = require('etcd3');
const fs = require('fs');
const { once, on } = require('events');
const readline = require('readline');

/* How long anything may take that should happen soon, in milliseconds */
const LIMIT = 60000;
const [endpoints, ...secure] = process.argv.slice(2);
const hosts = endpoints.split(',');
const answers = readline.createInterface({ input: process.stdin });
const sleep = milliseconds => new Promise(done => setTimeout(done, milliseconds));

let count = 0;
let failed = false;

function ok(name, passed, words = '') {
    console.log(`${passed ? 'ok' : 'not ok'} ${++count} - ${name}`);
    if (!passed) {
        failed = true;
        console.log('# ' + String(words).replace(/\n/g, '\n# '));
    }
}

function equal(name, got, expected) {
    try {
        assert.deepStrictEqual(got, expected);
        ok(name, true);
    } catch (error) {
        ok(name, false, error.message);
    }
}

async function fails(name, call, kind, words = '') {
    try {
        ok(name, false, 'no error, but ' + JSON.stringify(await call()));
    } catch (error) {
        ok(name, error instanceof kind && error.message.includes(words), `${error.constructor.name}: ${error.message}`);
    }
}

async function until(condition) {
    for (const end = Date.now() + LIMIT; Date.now() < end; await sleep(50)) {
        if (await condition())
            return true;
    }
    return false;
}

/* Have the test stop or start a member or expire leases, and return when that is done. */
async function member(action, number) {
    const answer = once(answers, 'line');
    console.log(`${action} ${number}`);
    await answer;
}

/* The client's default is to stop calling a member for 5 s after 3 failures. */
const connect = more => new etcd.Etcd3({ hosts, ...more });
const revisionOf = response => Number(response.header.revision);

/* The next changes that a watcher reports */
class Changes {
    constructor(watcher) {
        this.all = [];
        watcher.on('put', pair => this.all.push(`put:${pair.key}=${pair.value}`));
        watcher.on('delete', pair => this.all.push(`delete:${pair.key}`));
        watcher.on('error', error => this.all.push(String(error)));
    }

    async take(number) {
        await until(() => this.all.length >= number);
        return this.all.splice(0, number).join(' ');
    }
}

async function keys(c) {
    const first = revisionOf(await c.put('k/a').value('1'));
    equal('put returns the previous value', String((await c.put('k/a').value('2').getPrevious()).value), '1');
    await c.put('k/b').value(Buffer.from([0, 255]));
    await c.put('k/c').value(3);
    const [pair] = (await c.get('k/a').exec()).kvs;
    equal('get', [String(pair.value), pair.version, pair.create_revision, pair.mod_revision],
        ['2', '2', String(first), String(first + 1)]);
    equal('get of a key that does not exist', [await c.get('k/none'), await c.get('k/none').exists()], [null, false]);
    equal('any bytes', await c.get('k/b').buffer(), Buffer.from([0, 255]));
    equal('a number', await c.get('k/c').number(), 3);
    equal('get of a prefix', await c.getAll().prefix('k/').keys(), ['k/a', 'k/b', 'k/c']);
    equal('get of an old revision', await c.getAll().prefix('k/').revision(first).strings(), { 'k/a': '1' });
    equal('sorted, with a limit', await c.getAll().prefix('k/').sort('Mod', 'Descend').limit(2).keys(), ['k/c', 'k/b']);
    equal('count', await c.getAll().prefix('k/').count(), 3);
    equal('a namespace', await c.namespace('k/').get('a'), '2');
    equal('delete returns the previous values',
        (await c.delete().range(new etcd.Range('k/b', 'k0')).getPrevious()).map(kv => String(kv.key)), ['k/b', 'k/c']);

    await fails('error: empty key', () => c.put('').value('x'), etcd.GRPCInvalidArgumentError, 'key is not provided');
    await fails('error: lease not found', () => c.put('k/a').value('x').lease(12345), etcd.EtcdLeaseInvalidError);
    await c.kv.compact({ revision: first + 1 });
    await fails('error: compacted revision', () => c.get('k/a').revision(first), etcd.GRPCOutOfRangeError,
        'required revision has been compacted');
}

async function transactions(c) {
    await c.put('t/a').value('1');
    let done = await c.if('t/a', 'Value', '==', '1').and('t/b', 'Create', '==', 0).and('t/a', 'Version', '<', 2)
        .then(c.put('t/b').value('2'), c.getAll().prefix('t/'), c.delete().key('t/a')).commit();
    equal('a transaction whose comparisons hold',
        [done.succeeded, done.responses[1].response_range.kvs.length, done.responses[2].response_delete_range.deleted], [true, 2, '1']);
    done = await c.if('t/b', 'Value', '!=', '2').then(c.put('t/b').value('no')).else(c.get('t/b')).commit();
    equal('one whose comparison fails', [done.succeeded, String(done.responses[0].response_range.kvs[0].value)], [false, '2']);

    await c.put('stm').value(0);
    await Promise.all(Array.from({ length: 8 }, () => c.stm({ retries: 100 }).transact(async transaction => {
        const value = await transaction.get('stm').number();
        await transaction.put('stm').value(value + 1);
    })));
    equal('concurrent transactions in memory', await c.get('stm').number(), 8);
}

async function watches(c) {
    const first = revisionOf(await c.put('w/a').value('1'));
    await c.put('w/a').value('2');
    await c.delete().key('w/a');
    let watcher = c.watch().prefix('w/').startRevision(String(first)).watcher();
    equal('a watch with a start revision', await new Changes(watcher).take(3), 'put:w/a=1 put:w/a=2 delete:w/a');
    await watcher.cancel();
    watcher = c.watch().key('w/a').only('put').startRevision(String(first)).watcher();
    equal('without deletions', await new Changes(watcher).take(2), 'put:w/a=1 put:w/a=2');
    await watcher.cancel();

    watcher = await c.watch().key('w/b').withPreviousKV().create();
    const puts = on(watcher, 'put', { signal: AbortSignal.timeout(LIMIT) });
    await c.put('w/b').value('1');
    await c.put('w/b').value('2');
    await puts.next();
    equal('an event with the previous value', (await puts.next()).value.map(pair => String(pair.value)), ['2', '1']);
    await watcher.cancel();

    const last = revisionOf(await c.put('other').value('x'));
    /* Other members may compact a little later. */
    const one = connect({ hosts: hosts[0] });
    await one.kv.compact({ revision: last });
    watcher = one.watch().prefix('w/').startRevision(String(first)).watcher();
    const [error] = await once(watcher, 'error', { signal: AbortSignal.timeout(LIMIT) });
    ok('error: a watch from a compacted revision', error instanceof Error, error);
}

async function leases(c) {
    let lease = c.lease(600);
    await lease.put('l/a').value('1');
    const id = await lease.grant();
    const info = await c.leaseClient.leaseTimeToLive({ ID: id, keys: true });
    equal('a lease with its key', [info.grantedTTL, Number(info.TTL) > 500, info.keys.map(String)], ['600', true, ['l/a']]);
    equal('renewed once', (await lease.keepaliveOnce()).TTL, '600');
    await lease.revoke();
    equal('revoked with its key', await c.get('l/a'), null);
    await fails('error: revoked twice', () => c.leaseClient.leaseRevoke({ ID: id }), etcd.EtcdLeaseInvalidError);

    lease = c.lease(21);
    for (let i = 0; i < 3; i++)
        await once(lease, 'keepaliveSucceeded', { signal: AbortSignal.timeout(LIMIT) });
    ok('renewed in the background', true);
    const lost = once(lease, 'lost', { signal: AbortSignal.timeout(LIMIT) });
    await c.leaseClient.leaseRevoke({ ID: await lease.grant() });
    ok('the client is told that the lease has ended', (await lost)[0] instanceof etcd.EtcdLeaseInvalidError);

    lease = c.lease(60, { autoKeepAlive: false });
    const revision = revisionOf(await lease.put('l/b').value('1'));
    await member('expire', 60);
    const watcher = c.watch().key('l/b').startRevision(String(revision + 1)).watcher();
    equal('an expired lease deletes its key', await new Changes(watcher).take(1), 'delete:l/b');
    await watcher.cancel();
}

async function locks(c) {
    const lock = c.lock('lock').ttl(600);
    await lock.acquire();
    await fails('error: locked by another client', () => c.lock('lock').acquire(), etcd.EtcdLockFailedError);
    await lock.release();
    equal('free again', await c.lock('lock').do(() => 'done'), 'done');

    const election = c.election('election', 600);
    equal('no leader yet', await election.leader(), undefined);
    const first = election.campaign('first');
    await first.wait();
    const observer = await election.observe();
    equal('an observer sees the leader', observer.leader(), 'first');
    const second = election.campaign('second');
    const won = second.wait();
    await first.proclaim('new words');
    ok('and what it proclaims', await until(() => observer.leader() === 'new words'), observer.leader());
    await first.resign();
    await won;
    ok('the next one leads after a resignation', await until(() => observer.leader() === 'second'), observer.leader());
    await observer.cancel();
    await second.resign();
}

/* Stop and start all members in turn, so that every connection is lost at least once. */
async function restarts(c) {
    const lease = c.lease(60);
    await lease.put('held').value('1');
    const watcher = await c.watch().prefix('r/').create();
    const changes = new Changes(watcher);
    const expected = [];
    for (let number = 1; number <= hosts.length; number++) {
        for (const action of ['stop', 'start']) {
            await member(action, number);
            const key = `r/${number}/${action}`;
            ok(`a write while a member is down, or just was: ${key}`, await until(() =>
                c.if(key, 'Create', '==', 0).then(c.put(key).value('x')).commit().then(() => true, () => false)));
            expected.push(`put:${key}=x`);
        }
    }
    equal('a watch reports each change once', await changes.take(expected.length), expected.join(' '));
    equal('a lease lives on', [lease.revoked(), await c.get('held')], [false, '1']);
    await watcher.cancel();
    await lease.revoke();
}

async function users(c) {
    await c.role('root').create();
    const reader = await c.role('reader').create();
    await reader.grant({ permission: 'Read', range: etcd.Range.prefix('u/') });
    equal('permissions', (await reader.permissions()).map(one => [one.permission, String(one.range.start)]), [['Read', 'u/']]);
    await (await c.user('root').create('of-root')).addRole('root');
    await (await c.user('alice').create('of-alice')).addRole('reader');
    await fails('error: the user exists', () => c.user('alice').create('x'), etcd.EtcdUserExistsError);
    await fails('error: user not found', () => c.user('bob').roles(), etcd.EtcdUserNotFoundError);
    await fails('error: role exists', () => c.role('reader').create(), etcd.EtcdRoleExistsError);
    await fails('error: role not found', () => c.role('writer').permissions(), etcd.EtcdRoleNotFoundError);
    await c.auth.authEnable();

    const login = (username, password, more) => connect({ auth: { username, password }, ...more });
    await fails('error: no user', () => c.get('u/a'), etcd.GRPCInvalidArgumentError, 'user name is empty');
    await fails('error: wrong password', () => login('root', 'wrong').get('u/a'), etcd.EtcdAuthenticationFailedError);
    const root = login('root', 'of-root');
    const alice = login('alice', 'of-alice');
    await root.put('u/a').value('1');
    equal('root writes, alice reads', await alice.get('u/a'), '1');
    const watcher = await alice.watch().key('u/a').create();
    const changes = new Changes(watcher);
    await root.put('u/a').value('2');
    equal('and watches', await changes.take(1), 'put:u/a=2');
    await watcher.cancel();
    await fails('error: permission denied', () => alice.put('u/a').value('3'), etcd.EtcdPermissionDeniedError);
    await fails('error: a watch without permission', () => alice.watch().key('other').create(), etcd.EtcdPermissionDeniedError);

    /* A new password makes tokens invalid, even if it is the old one. */
    await root.user('alice').setPassword('of-alice');
    equal('a client whose token is invalid authenticates again', await alice.get('u/a'), '2');

    if (secure.length === 2) {
        /* grpc-js gives TLS the host as the server's name, which Node refuses for an IP address. */
        const named = secure[0].replace('127.0.0.1', 'localhost');
        const tls = login('root', 'of-root', { hosts: 'https://' + named, credentials: { rootCertificate: fs.readFileSync(secure[1]) } });
        await tls.put('u/a').value('3');
        equal('a user by TLS', await tls.get('u/a'), '3');
    }
    await root.auth.authDisable();
    ok('without users again', await c.get('u/a').exists());
}

async function main() {
    const c = connect();
    for (const part of [keys, transactions, watches, leases, locks, restarts, users]) {
        try {
            await part(c);
        } catch (error) {
            ok(`${part.name} runs to its end`, false, error.stack);
        }
    }
    console.log(`1..${count}`);
    process.exit(failed ? 1 : 0);
}

main();
