/*
 * Client.java - test a cluster through the Java client jetcd.
 *
 *	java Client ENDPOINT,... [TLS-ENDPOINT CA-FILE]
 *
 * Prints TAP.  t/lib/ClientPrograms.pm describes how the test that runs this program
 * stops and starts members for it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/clients/java/Client.java
 */
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.ClientBuilder;
import io.etcd.jetcd.Election;
import io.etcd.jetcd.KV;
import io.etcd.jetcd.KeyValue;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.auth.Permission;
import io.etcd.jetcd.common.exception.CompactedException;
import io.etcd.jetcd.common.exception.EtcdException;
import io.etcd.jetcd.election.LeaderResponse;
import io.etcd.jetcd.kv.GetResponse;
import io.etcd.jetcd.lease.LeaseKeepAliveResponse;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.DeleteOption;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.LeaseOption;
import io.etcd.jetcd.options.OptionsUtil;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.watch.WatchResponse;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.StreamObserver;
import java.io.File;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

public final class Client {
    private static final GetOption PREFIX = GetOption.builder().isPrefix(true).build();
    private static String[] endpoints;
    private static io.etcd.jetcd.Client client;
    private static KV kv;

    public static void main(String[] arguments) {
        endpoints = arguments[0].split(",");
        client = connect().build();
        kv = client.getKVClient();
        Tap.part("keys", Client::keys);
        Tap.part("transactions", Client::transactions);
        Tap.part("watches", Client::watches);
        Tap.part("leases", Client::leases);
        Tap.part("locks", Client::locks);
        Tap.part("elections", Client::elections);
        Tap.part("restarts", Client::restarts);
        Tap.part("users", () -> users(Arrays.copyOfRange(arguments, 1, arguments.length)));
        Tap.end();
        // threads of the client may still be running
        System.exit(Tap.failed ? 1 : 0);
    }

    private static ClientBuilder connect() {
        return io.etcd.jetcd.Client.builder()
                .endpoints(Arrays.stream(endpoints).map(endpoint -> "http://" + endpoint).toArray(String[]::new));
    }

    private static io.etcd.jetcd.Client login(ClientBuilder builder, String name, String password) {
        return builder.user(bytes(name)).password(bytes(password)).build();
    }

    private static ByteSequence bytes(String text) {
        return ByteSequence.from(text, ISO_8859_1);
    }

    private static String text(KeyValue pair) {
        return pair.getKey().toString(ISO_8859_1) + "=" + pair.getValue().toString(ISO_8859_1);
    }

    private static String contents(GetResponse response) {
        return response.getKvs().stream().map(Client::text).collect(Collectors.joining(" "));
    }

    private static long put(String key, String value) throws Exception {
        return Tap.get(kv.put(bytes(key), bytes(value))).getHeader().getRevision();
    }

    private static String get(KV from, String key) throws Exception {
        return contents(Tap.get(from.get(bytes(key))));
    }

    /** The client reports some errors as its own exceptions, and others as those of gRPC. */
    private static String kind(Exception error) {
        return error instanceof EtcdException etcd ? etcd.getErrorCode().name()
                : error instanceof StatusRuntimeException grpc ? grpc.getStatus().getCode().name()
                : error.getClass().getSimpleName();
    }

    private static void fails(String name, CompletableFuture<?> call, String kind, String words) {
        try {
            Tap.ok(name, false, "no error, but " + Tap.get(call));
        } catch (Exception error) {
            Tap.ok(name, kind(error).equals(kind) && String.valueOf(error.getMessage()).contains(words), error);
        }
    }

    private static void keys() throws Exception {
        long first = put("k/a", "1");
        var before = Tap.get(kv.put(bytes("k/a"), bytes("2"), PutOption.builder().withPrevKV().build()));
        Tap.equal("put returns the previous value", text(before.getPrevKv()), "k/a=1");
        put("k/b", "\u0000\u00ff");
        put("k/c", "3");
        KeyValue pair = Tap.get(kv.get(bytes("k/a"))).getKvs().get(0);
        Tap.equal("get", List.of(text(pair), pair.getVersion(), pair.getCreateRevision(), pair.getModRevision()),
                List.of("k/a=2", 2L, first, first + 1));
        Tap.equal("get of a key that does not exist", Tap.get(kv.get(bytes("k/none"))).getCount(), 0L);
        Tap.equal("get of a prefix", contents(Tap.get(kv.get(bytes("k/"), PREFIX))), "k/a=2 k/b=\u0000\u00ff k/c=3");
        Tap.equal("get of an old revision", contents(Tap.get(kv.get(bytes("k/"),
                GetOption.builder().isPrefix(true).withRevision(first).build()))), "k/a=1");
        GetResponse page = Tap.get(kv.get(bytes("k/"), GetOption.builder().isPrefix(true).withLimit(2).withKeysOnly(true)
                .withSortField(GetOption.SortTarget.MOD).withSortOrder(GetOption.SortOrder.DESCEND).build()));
        Tap.equal("sorted, with a limit, keys only", List.of(contents(page), page.isMore(), page.getCount()),
                List.of("k/c= k/b=", true, 3L));
        var deleted = Tap.get(kv.delete(bytes("k/b"), DeleteOption.builder().withRange(bytes("k0")).withPrevKV(true).build()));
        Tap.equal("delete returns the previous values", List.of(deleted.getDeleted(), text(deleted.getPrevKvs().get(1))),
                List.of(2L, "k/c=3"));

        fails("error: empty key", kv.put(bytes(""), bytes("x")), "INVALID_ARGUMENT", "key is not provided");
        fails("error: future revision", kv.get(bytes("k/a"), GetOption.builder().withRevision(first + 1000000).build()),
                "OUT_OF_RANGE", "required revision is a future revision");
        fails("error: lease not found", kv.put(bytes("k/a"), bytes("x"), PutOption.builder().withLeaseId(12345).build()),
                "NOT_FOUND", "requested lease not found");
        Tap.get(kv.compact(first + 1));
        fails("error: compacted revision", kv.get(bytes("k/a"), GetOption.builder().withRevision(first).build()),
                "OUT_OF_RANGE", "required revision has been compacted");
    }

    private static Cmp compare(String key, Cmp.Op operator, CmpTarget<?> target) {
        return new Cmp(bytes(key), operator, target);
    }

    private static void transactions() throws Exception {
        put("t/a", "1");
        var done = Tap.get(kv.txn()
                .If(compare("t/a", Cmp.Op.EQUAL, CmpTarget.value(bytes("1"))), compare("t/b", Cmp.Op.EQUAL, CmpTarget.createRevision(0)),
                        compare("t/a", Cmp.Op.LESS, CmpTarget.version(2)))
                .Then(Op.put(bytes("t/b"), bytes("2"), PutOption.DEFAULT), Op.get(bytes("t/"), PREFIX),
                        Op.delete(bytes("t/a"), DeleteOption.DEFAULT))
                .commit());
        Tap.equal("a transaction whose comparisons hold", List.of(done.isSucceeded(), contents(done.getGetResponses().get(0)),
                done.getDeleteResponses().get(0).getDeleted()), List.of(true, "t/a=1 t/b=2", 1L));
        done = Tap.get(kv.txn().If(compare("t/b", Cmp.Op.NOT_EQUAL, CmpTarget.value(bytes("2"))))
                .Then(Op.put(bytes("t/b"), bytes("no"), PutOption.DEFAULT))
                .Else(Op.txn(new Cmp[] {compare("t/b", Cmp.Op.GREATER, CmpTarget.modRevision(0))},
                        new Op[] {Op.put(bytes("t/c"), bytes("3"), PutOption.DEFAULT)}, new Op[] {}))
                .commit());
        Tap.equal("one whose comparison fails, with another inside", List.of(done.isSucceeded(),
                done.getTxnResponses().get(0).isSucceeded(), contents(Tap.get(kv.get(bytes("t/"), PREFIX)))),
                List.of(false, true, "t/b=2 t/c=3"));
        Op twice = Op.put(bytes("t/a"), bytes("1"), PutOption.DEFAULT);
        fails("error: duplicate key", kv.txn().Then(twice, twice).commit(), "INVALID_ARGUMENT", "duplicate key given");
    }

    /** What a watch receives: responses, then an exception or nothing. */
    private static final class Heard implements Watch.Listener {
        final BlockingQueue<Object> queue = new LinkedBlockingQueue<>();

        @Override
        public void onNext(WatchResponse response) {
            queue.add(response);
        }

        @Override
        public void onError(Throwable error) {
            queue.add(error);
        }

        @Override
        public void onCompleted() {
        }

        Object next() throws Exception {
            Object next = queue.poll(Tap.LIMIT, TimeUnit.SECONDS);
            return next == null ? "nothing" : next;
        }

        String changes(int number) throws Exception {
            List<String> all = new ArrayList<>();
            while (all.size() < number) {
                Object next = next();
                if (!(next instanceof WatchResponse response)) {
                    return String.join(" ", all) + " then " + next;
                }
                response.getEvents().forEach(event -> all.add(event.getEventType() + ":" + text(event.getKeyValue())));
            }
            return String.join(" ", all);
        }
    }

    private static Heard watch(io.etcd.jetcd.Client from, String key, WatchOption.Builder options) {
        Heard heard = new Heard();
        from.getWatchClient().watch(bytes(key), options.build(), heard);
        return heard;
    }

    private static void watches() throws Exception {
        long first = put("w/a", "1");
        put("w/a", "2");
        Tap.get(kv.delete(bytes("w/a")));
        Tap.equal("a watch with a start revision",
                watch(client, "w/", WatchOption.builder().isPrefix(true).withRevision(first)).changes(3), "PUT:w/a=1 PUT:w/a=2 DELETE:w/a=");
        Tap.equal("without deletions", watch(client, "w/a", WatchOption.builder().withRevision(first).withNoDelete(true)).changes(2),
                "PUT:w/a=1 PUT:w/a=2");

        Heard heard = new Heard();
        var watcher = client.getWatchClient().watch(bytes("w/b"),
                WatchOption.builder().withCreateNotify(true).withPrevKV(true).build(), heard);
        Tap.ok("the client is told that the watch exists",
                heard.next() instanceof WatchResponse response && response.isCreatedNotify(), "");
        put("w/b", "1");
        put("w/b", "2");
        Tap.equal("the next changes", heard.changes(1), "PUT:w/b=1");
        Tap.ok("an event with the previous value", heard.next() instanceof WatchResponse response
                && text(response.getEvents().get(0).getPrevKV()).equals("w/b=1"), "");
        long last = put("other", "x");
        Tap.ok("progress on request", Tap.until(() -> {
            watcher.requestProgress();
            return heard.next() instanceof WatchResponse response && response.isProgressNotify()
                    && response.getHeader().getRevision() >= last;
        }), "");
        watcher.close();

        // Other members may compact a little later.
        var one = io.etcd.jetcd.Client.builder().endpoints("http://" + endpoints[0]).build();
        Tap.get(one.getKVClient().compact(last));
        Object error = watch(one, "w/", WatchOption.builder().isPrefix(true).withRevision(first)).next();
        Tap.ok("error: a watch from a compacted revision",
                error instanceof CompactedException compacted && compacted.getCompactedRevision() == last, error);
    }

    /** The renewals of a lease, then an exception if it has ended. */
    private static BlockingQueue<Object> keepAlive(long lease) {
        BlockingQueue<Object> renewals = new LinkedBlockingQueue<>();
        client.getLeaseClient().keepAlive(lease, new StreamObserver<LeaseKeepAliveResponse>() {
            @Override
            public void onNext(LeaseKeepAliveResponse response) {
                renewals.add(response.getTTL());
            }

            @Override
            public void onError(Throwable error) {
                renewals.add(error);
            }

            @Override
            public void onCompleted() {
            }
        });
        return renewals;
    }

    private static long grant(long seconds) throws Exception {
        return Tap.get(client.getLeaseClient().grant(seconds)).getID();
    }

    private static void leases() throws Exception {
        var leases = client.getLeaseClient();
        long lease = grant(600);
        Tap.get(kv.put(bytes("l/a"), bytes("1"), PutOption.builder().withLeaseId(lease).build()));
        var info = Tap.get(leases.timeToLive(lease, LeaseOption.builder().withAttachedKeys().build()));
        Tap.equal("a lease with its key", List.of(info.getGrantedTTL(), info.getTTL() > 500, info.getKeys().toString()),
                List.of(600L, true, List.of(bytes("l/a")).toString()));
        Tap.equal("renewed once", Tap.get(leases.keepAliveOnce(lease)).getTTL(), 600L);
        Tap.get(leases.revoke(lease));
        Tap.equal("revoked with its key", get(kv, "l/a"), "");
        Tap.equal("time to live of a revoked lease", Tap.get(leases.timeToLive(lease, LeaseOption.DEFAULT)).getTTL(), -1L);
        fails("error: renewal of a revoked lease", leases.keepAliveOnce(lease), "NOT_FOUND", "lease not found");
        fails("error: revoked twice", leases.revoke(lease), "NOT_FOUND", "requested lease not found");

        lease = grant(21);
        var renewals = keepAlive(lease);
        Tap.equal("renewed in the background", List.of(renewals.poll(Tap.LIMIT, TimeUnit.SECONDS),
                renewals.poll(Tap.LIMIT, TimeUnit.SECONDS), renewals.poll(Tap.LIMIT, TimeUnit.SECONDS)), List.of(21L, 21L, 21L));
        Tap.get(leases.revoke(lease));
        Tap.ok("the client is told that the lease has ended",
                Tap.until(() -> renewals.poll(Tap.LIMIT, TimeUnit.SECONDS) instanceof EtcdException), "");

        lease = grant(60);
        long revision = Tap.get(kv.put(bytes("l/b"), bytes("1"), PutOption.builder().withLeaseId(lease).build())).getHeader().getRevision();
        Tap.member("expire", 60);
        Tap.equal("an expired lease deletes its key",
                watch(client, "l/b", WatchOption.builder().withRevision(revision + 1)).changes(1), "DELETE:l/b=");
    }

    private static void locks() throws Exception {
        var locks = client.getLockClient();
        long one = grant(600);
        long two = grant(600);
        ByteSequence key = Tap.get(locks.lock(bytes("lock"), one)).getKey();
        Tap.equal("a lock is a key below its name", key.toString(ISO_8859_1), "lock/" + Long.toHexString(one));
        var waiting = locks.lock(bytes("lock"), two);
        Thread.sleep(300);
        Tap.ok("another lease waits", !waiting.isDone(), "");
        Tap.get(locks.unlock(key));
        key = Tap.get(waiting).getKey();
        Tap.equal("and gets the lock", key.toString(ISO_8859_1), "lock/" + Long.toHexString(two));
        Tap.get(client.getLeaseClient().revoke(two));
        Tap.get(locks.lock(bytes("lock"), one));
        Tap.ok("a lock ends with its lease", true, "");
        Tap.get(client.getLeaseClient().revoke(one));
        fails("error: a lock without a lease", locks.lock(bytes("lock"), one), "UNKNOWN", "requested lease not found");
    }

    private static void elections() throws Exception {
        Election elections = client.getElectionClient();
        long one = grant(600);
        long two = grant(600);
        fails("error: no leader yet", elections.leader(bytes("election")), "NoLeaderException", "");
        BlockingQueue<String> observed = new LinkedBlockingQueue<>();
        elections.observe(bytes("election"), new Election.Listener() {
            @Override
            public void onNext(LeaderResponse response) {
                observed.add(response.getKv().getValue().toString(ISO_8859_1));
            }

            @Override
            public void onError(Throwable error) {
                observed.add(error.toString());
            }

            @Override
            public void onCompleted() {
            }
        });
        var first = Tap.get(elections.campaign(bytes("election"), one, bytes("first"))).getLeader();
        Tap.equal("an observer sees the leader", observed.poll(Tap.LIMIT, TimeUnit.SECONDS), "first");
        Tap.get(elections.proclaim(first, bytes("new words")));
        Tap.equal("and what it proclaims", observed.poll(Tap.LIMIT, TimeUnit.SECONDS), "new words");
        var waiting = elections.campaign(bytes("election"), two, bytes("second"));
        Thread.sleep(300);
        Tap.ok("another candidate waits", !waiting.isDone(), "");
        Tap.get(elections.resign(first));
        Tap.get(waiting);
        Tap.equal("the next one leads after a resignation", text(Tap.get(elections.leader(bytes("election"))).getKv()),
                "election/" + Long.toHexString(two) + "=second");
        Tap.equal("and the observer sees it", observed.poll(Tap.LIMIT, TimeUnit.SECONDS), "second");
        fails("error: not the leader", elections.proclaim(first, bytes("x")), "NotLeaderException", "");
    }

    /** The changes of a prefix since a revision.  The client may end a watch when it loses its connection. */
    private static String follow(String prefix, long revision, int number) throws Exception {
        List<String> all = new ArrayList<>();
        while (all.size() < number) {
            Heard heard = watch(client, prefix, WatchOption.builder().isPrefix(true).withRevision(revision + 1));
            while (all.size() < number && heard.next() instanceof WatchResponse response) {
                for (var event : response.getEvents()) {
                    all.add(event.getEventType() + ":" + text(event.getKeyValue()));
                    revision = event.getKeyValue().getModRevision();
                }
            }
        }
        return String.join(" ", all);
    }

    /** Stop and start all members in turn, so that every connection is lost at least once. */
    private static void restarts() throws Exception {
        long lease = grant(60);
        Tap.get(kv.put(bytes("held"), bytes("1"), PutOption.builder().withLeaseId(lease).build()));
        keepAlive(lease);
        long first = put("r", "x");
        var changes = CompletableFuture.supplyAsync(() -> {
            try {
                return follow("r/", first, 2 * endpoints.length);
            } catch (Exception error) {
                return error.toString();
            }
        });
        List<String> expected = new ArrayList<>();
        for (int number = 1; number <= endpoints.length; number++) {
            for (String action : new String[] {"stop", "start"}) {
                Tap.member(action, number);
                String key = "r/" + number + "/" + action;
                Tap.ok("a write while a member is down, or just was: " + key, Tap.until(() -> {
                    try {
                        kv.txn().If(compare(key, Cmp.Op.EQUAL, CmpTarget.createRevision(0)))
                                .Then(Op.put(bytes(key), bytes("x"), PutOption.DEFAULT)).commit().get(10, TimeUnit.SECONDS);
                        return true;
                    } catch (Exception error) {
                        return false;
                    }
                }), "");
                expected.add("PUT:" + key + "=x");
            }
        }
        Tap.equal("a watch reports each change once", Tap.get(changes), String.join(" ", expected));
        Tap.equal("a lease lives on", get(kv, "held"), "held=1");
    }

    private static void users(String[] secure) throws Exception {
        var auth = client.getAuthClient();
        Tap.get(auth.roleAdd(bytes("root")));
        Tap.get(auth.roleAdd(bytes("reader")));
        Tap.get(auth.roleGrantPermission(bytes("reader"), bytes("u/"), OptionsUtil.prefixEndOf(bytes("u/")), Permission.Type.READ));
        Tap.get(auth.userAdd(bytes("root"), bytes("of-root")));
        Tap.get(auth.userAdd(bytes("alice"), bytes("of-alice")));
        Tap.get(auth.userGrantRole(bytes("root"), bytes("root")));
        Tap.get(auth.userGrantRole(bytes("alice"), bytes("reader")));
        fails("error: the user exists", auth.userAdd(bytes("alice"), bytes("x")), "FAILED_PRECONDITION", "user name already exists");
        fails("error: user not found", auth.userGet(bytes("bob")), "FAILED_PRECONDITION", "user name not found");
        Tap.get(auth.authEnable());

        fails("error: no user", kv.get(bytes("u/a")), "INVALID_ARGUMENT", "user name is empty");
        var wrong = login(connect(), "root", "wrong").getKVClient();
        fails("error: wrong password", wrong.get(bytes("u/a")), "UNAUTHENTICATED", "");
        var root = login(connect(), "root", "of-root");
        var alice = login(connect(), "alice", "of-alice");
        long first = Tap.get(root.getKVClient().put(bytes("u/a"), bytes("1"))).getHeader().getRevision();
        Tap.equal("root writes, alice reads", get(alice.getKVClient(), "u/a"), "u/a=1");
        Tap.equal("and watches", watch(alice, "u/a", WatchOption.builder().withRevision(first)).changes(1), "PUT:u/a=1");
        fails("error: permission denied", alice.getKVClient().put(bytes("u/a"), bytes("2")), "PERMISSION_DENIED", "permission denied");
        Object error = watch(alice, "other", WatchOption.builder()).next();
        Tap.ok("error: a watch without permission", error instanceof EtcdException, error);

        // A new password makes tokens invalid, even if it is the old one.
        Tap.get(root.getAuthClient().userChangePassword(bytes("alice"), bytes("of-alice")));
        Tap.equal("a client whose token is invalid authenticates again", get(alice.getKVClient(), "u/a"), "u/a=1");

        if (secure.length == 2) {
            var tls = login(io.etcd.jetcd.Client.builder().endpoints("https://" + secure[0])
                    .sslContext(context -> context.trustManager(new File(secure[1]))), "root", "of-root");
            Tap.get(tls.getKVClient().put(bytes("u/a"), bytes("3")));
            Tap.equal("a user by TLS", get(tls.getKVClient(), "u/a"), "u/a=3");
        }
        Tap.get(root.getAuthClient().authDisable());
        Tap.ok("without users again", get(kv, "u/a").startsWith("u/a="), "");
    }
}
