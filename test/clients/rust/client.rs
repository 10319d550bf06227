/*
 * client.rs - test a cluster through the Rust client etcd-client.
 *
 *	client ENDPOINT,... [TLS-ENDPOINT CA-FILE]
 *
 * Prints TAP.  t/lib/ClientPrograms.pm describes how the test that runs this program
 * stops and starts members for it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/clients/rust/client.rs
 */
mod tap;

use etcd_client::*;
use std::time::Duration;
use tap::{equal, member, ok, part, until, LIMIT};

type Done = Result<(), Error>;

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

fn pair(kv: &KeyValue) -> String {
    text(kv.key()) + "=" + &text(kv.value())
}

fn contents(response: &GetResponse) -> String {
    response.kvs().iter().map(pair).collect::<Vec<_>>().join(" ")
}

fn fails<T>(name: &str, result: Result<T, Error>, code: &str, words: &str) {
    match result {
        Ok(_) => ok(name, false, "no error"),
        Err(Error::GRpcStatus(status)) => {
            ok(name, format!("{:?}", status.code()) == code && status.message().contains(words), status)
        }
        Err(error) => ok(name, false, error),
    }
}

async fn keys(mut c: Client) -> Done {
    let first = c.put("k/a", "1", None).await?.header().unwrap().revision();
    let before = c.put("k/a", "2", Some(PutOptions::new().with_prev_key())).await?;
    equal("put returns the previous value", pair(before.prev_key().unwrap()), "k/a=1".into());
    c.put("k/b", [0], None).await?;
    c.put("k/c", "3", None).await?;
    let got = c.get("k/a", None).await?;
    let kv = &got.kvs()[0];
    equal("get", (pair(kv), kv.version(), kv.create_revision(), kv.mod_revision()), ("k/a=2".into(), 2, first, first + 1));
    equal("get of a key that does not exist", c.get("k/none", None).await?.count(), 0);
    let prefix = || GetOptions::new().with_prefix();
    equal("get of a prefix", contents(&c.get("k/", Some(prefix())).await?), "k/a=2 k/b=\0 k/c=3".into());
    equal("get of an old revision", contents(&c.get("k/", Some(prefix().with_revision(first))).await?), "k/a=1".into());
    let options = prefix().with_limit(2).with_keys_only().with_sort(SortTarget::Mod, SortOrder::Descend);
    let page = c.get("k/", Some(options)).await?;
    equal("sorted, with a limit, keys only", (contents(&page), page.more(), page.count()), ("k/c= k/b=".into(), true, 3));

    /* etcd 3.4 has no streams of keys. */
    if !c.status().await?.version().starts_with("3.4") {
        let mut stream = c.kv_client().get_stream("k/", Some(prefix())).await?;
        let mut all = Vec::new();
        while let Some(part) = stream.message().await? {
            all.extend(part.kvs().iter().map(pair));
        }
        equal("get as a stream", all.join(" "), "k/a=2 k/b=\0 k/c=3".into());
    }

    let deleted = c.delete("k/b", Some(DeleteOptions::new().with_range("k0").with_prev_key())).await?;
    equal("delete returns the previous values", (deleted.deleted(), pair(&deleted.prev_kvs()[1])), (2, "k/c=3".into()));

    fails("error: empty key", c.put("", "x", None).await, "InvalidArgument", "key is not provided");
    let future = GetOptions::new().with_revision(first + 1_000_000);
    fails("error: future revision", c.get("k/a", Some(future)).await, "OutOfRange", "required revision is a future revision");
    let unknown = PutOptions::new().with_lease(12345);
    fails("error: lease not found", c.put("k/a", "x", Some(unknown)).await, "NotFound", "requested lease not found");
    c.compact(first + 1, None).await?;
    let old = GetOptions::new().with_revision(first);
    fails("error: compacted revision", c.get("k/a", Some(old)).await, "OutOfRange", "required revision has been compacted");
    Ok(())
}

async fn transactions(mut c: Client) -> Done {
    c.put("t/a", "1", None).await?;
    let done = c
        .txn(Txn::new()
            .when([
                Compare::value("t/a", CompareOp::Equal, "1"),
                Compare::create_revision("t/b", CompareOp::Equal, 0),
                Compare::version("t/a", CompareOp::Less, 2),
            ])
            .and_then([
                TxnOp::put("t/b", "2", None),
                TxnOp::get("t/", Some(GetOptions::new().with_prefix())),
                TxnOp::delete("t/a", None),
            ]))
        .await?;
    let read = match &done.op_responses()[1] {
        TxnOpResponse::Get(response) => contents(response),
        _ => "no get".into(),
    };
    equal("a transaction whose comparisons hold", (done.succeeded(), read), (true, "t/a=1 t/b=2".into()));
    let inner = Txn::new().when([Compare::mod_revision("t/b", CompareOp::Greater, 0)]).and_then([TxnOp::put("t/c", "3", None)]);
    let done = c
        .txn(Txn::new()
            .when([Compare::value("t/", CompareOp::Equal, "1").with_prefix()])
            .and_then([TxnOp::put("t/b", "no", None)])
            .or_else([TxnOp::txn(inner)]))
        .await?;
    let after = contents(&c.get("t/", Some(GetOptions::new().with_prefix())).await?);
    equal("one whose comparison fails, with another inside", (done.succeeded(), after), (false, "t/b=2 t/c=3".into()));
    let twice = Txn::new().and_then([TxnOp::put("t/a", "1", None), TxnOp::put("t/a", "2", None)]);
    fails("error: duplicate key", c.txn(twice).await, "InvalidArgument", "duplicate key given");
    Ok(())
}

/// The next response of a watch, or an error if the watch has ended
async fn next(watch: &mut WatchStream) -> Result<WatchResponse, Error> {
    let response = watch.message().await?.ok_or(Error::WatchError("the stream has ended".into()))?;
    match response.canceled() {
        true => Err(Error::WatchError(response.cancel_reason().into())),
        false => Ok(response),
    }
}

fn change(event: &Event) -> String {
    format!("{:?}:{}", event.event_type(), pair(event.kv().unwrap()))
}

/// The next changes that a watch reports
async fn changes(watch: &mut WatchStream, number: usize) -> Result<String, Error> {
    let mut all = Vec::new();
    while all.len() < number {
        all.extend(next(watch).await?.events().iter().map(change));
    }
    Ok(all.join(" "))
}

async fn watches(mut c: Client, endpoint: &str) -> Done {
    let first = c.put("w/a", "1", None).await?.header().unwrap().revision();
    c.put("w/a", "2", None).await?;
    c.delete("w/a", None).await?;
    let since = || WatchOptions::new().with_start_revision(first);
    let mut watch = c.watch("w/", Some(since().with_prefix())).await?;
    equal("a watch with a start revision", changes(&mut watch, 3).await?, "Put:w/a=1 Put:w/a=2 Delete:w/a=".into());
    let mut watch = c.watch("w/a", Some(since().with_filters([WatchFilterType::NoDelete]))).await?;
    equal("without deletions", changes(&mut watch, 2).await?, "Put:w/a=1 Put:w/a=2".into());

    let mut watch = c.watch("w/b", Some(WatchOptions::new().with_prev_key())).await?;
    ok("the client is told that the watch exists", watch.message().await?.unwrap().created(), "");
    c.put("w/b", "1", None).await?;
    c.put("w/b", "2", None).await?;
    equal("the next changes", changes(&mut watch, 1).await?, "Put:w/b=1".into());
    let response = watch.message().await?.unwrap();
    equal("an event with the previous value", pair(response.events()[0].prev_kv().unwrap()), "w/b=1".into());

    let last = c.put("other", "x", None).await?.header().unwrap().revision();
    let mut told = 0;
    while told < last {
        watch.request_progress().await?;
        told = watch.message().await?.unwrap().header().unwrap().revision();
    }
    ok("progress on request", true, "");
    watch.cancel(response.watch_id()).await?;
    while !watch.message().await?.unwrap().canceled() {}
    ok("a watch is cancelled", true, "");

    /* Other members may compact a little later. */
    let mut one = Client::connect([endpoint], None).await?;
    one.compact(last, None).await?;
    let mut watch = one.watch("w/", Some(since().with_prefix())).await?;
    let mut response = watch.message().await?.unwrap();
    while !response.canceled() {
        response = watch.message().await?.unwrap();
    }
    equal("error: a watch from a compacted revision", response.compact_revision(), last);
    Ok(())
}

async fn leases(mut c: Client) -> Done {
    let lease = c.lease_grant(600, None).await?.id();
    c.put("l/a", "1", Some(PutOptions::new().with_lease(lease))).await?;
    let info = c.lease_time_to_live(lease, Some(LeaseTimeToLiveOptions::new().with_keys())).await?;
    equal("a lease with its key", (info.granted_ttl(), info.ttl() > 500, text(&info.keys()[0])), (600, true, "l/a".into()));
    /* The list is that of any member, which may not have the lease yet. */
    let listed = until(|| {
        let mut c = c.clone();
        async move { c.leases().await.is_ok_and(|list| list.leases().iter().any(|one| one.id() == lease)) }
    });
    ok("in the list of leases", listed.await, "");
    c.lease_revoke(lease).await?;
    equal("revoked with its key", c.get("l/a", None).await?.count(), 0);
    equal("time to live of a revoked lease", c.lease_time_to_live(lease, None).await?.ttl(), -1);
    let error = c.lease_keep_alive(lease).await.err();
    ok("error: renewal of a revoked lease", matches!(error, Some(Error::LeaseKeepAliveError(_))), error);
    fails("error: revoked twice", c.lease_revoke(lease).await, "NotFound", "requested lease not found");

    let lease = c.lease_grant(60, None).await?.id();
    let options = Some(PutOptions::new().with_lease(lease));
    let revision = c.put("l/b", "1", options).await?.header().unwrap().revision();
    let (mut keeper, mut renewals) = c.lease_keep_alive(lease).await?;
    let mut answers = Vec::new();
    for _ in 0..3 {
        keeper.keep_alive().await?;
        answers.push(renewals.message().await?.unwrap().ttl());
    }
    equal("renewed", answers, vec![60, 60, 60]);
    member("expire", 60);
    let mut watch = c.watch("l/b", Some(WatchOptions::new().with_start_revision(revision + 1))).await?;
    equal("an expired lease deletes its key", changes(&mut watch, 1).await?, "Delete:l/b=".into());
    Ok(())
}

async fn locks(mut c: Client) -> Done {
    let (one, two) = (c.lease_grant(600, None).await?.id(), c.lease_grant(600, None).await?.id());
    let options = |lease| Some(LockOptions::new().with_lease(lease));
    let held = c.lock("lock", options(one)).await?;
    equal("a lock is a key below its name", text(held.key()), format!("lock/{one:x}"));
    let mut other = c.clone();
    let waiting = tokio::spawn(async move { other.lock("lock", options(two)).await });
    tokio::time::sleep(Duration::from_millis(300)).await;
    ok("another lease waits", !waiting.is_finished(), "");
    c.unlock(held.key()).await?;
    equal("and gets the lock", text(waiting.await.unwrap()?.key()), format!("lock/{two:x}"));
    c.lease_revoke(two).await?;
    c.lock("lock", options(one)).await?;
    ok("a lock ends with its lease", true, "");
    c.lease_revoke(one).await?;
    fails("error: a lock without a lease", c.lock("lock", options(one)).await, "Unknown", "requested lease not found");
    Ok(())
}

async fn elections(mut c: Client) -> Done {
    let (one, two) = (c.lease_grant(600, None).await?.id(), c.lease_grant(600, None).await?.id());
    fails("error: no leader yet", c.leader("election").await, "Unknown", "election: no leader");
    let first = c.campaign("election", "first", one).await?.take_leader().unwrap();
    let mut observed = c.observe("election").await?;
    equal("an observer sees the leader", pair(observed.message().await?.unwrap().kv().unwrap()), format!("election/{one:x}=first"));
    c.proclaim("new words", Some(ProclaimOptions::new().with_leader(first.clone()))).await?;
    equal("and what it proclaims", text(observed.message().await?.unwrap().kv().unwrap().value()), "new words".into());
    let mut other = c.clone();
    let (won, resigned) =
        tokio::join!(other.campaign("election", "second", two), c.resign(Some(ResignOptions::new().with_leader(first.clone()))));
    resigned?;
    won?;
    equal("the next one leads after a resignation", text(c.leader("election").await?.kv().unwrap().value()), "second".into());
    equal("and the observer sees it", text(observed.message().await?.unwrap().kv().unwrap().value()), "second".into());
    let error = c.proclaim("x", Some(ProclaimOptions::new().with_leader(first))).await;
    fails("error: not the leader", error, "Unknown", "election: not leader");
    Ok(())
}

/// The changes of a prefix since a revision.  The client does not renew a watch that has lost its connection.
async fn follow(mut c: Client, prefix: &str, mut revision: i64, number: usize) -> String {
    let mut all = Vec::new();
    while all.len() < number {
        let options = WatchOptions::new().with_prefix().with_start_revision(revision + 1);
        if let Ok(mut watch) = c.watch(prefix, Some(options)).await {
            while all.len() < number {
                let Ok(response) = next(&mut watch).await else { break };
                for event in response.events() {
                    all.push(change(event));
                    revision = event.kv().unwrap().mod_revision();
                }
            }
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    all.join(" ")
}

/// Stop and start all members in turn, so that every connection is lost at least once.
async fn restarts(mut c: Client, members: usize) -> Done {
    let first = c.put("r", "x", None).await?.header().unwrap().revision();
    let watch = tokio::spawn(follow(c.clone(), "r/", first, 2 * members));
    let mut expected = Vec::new();
    for number in 1..=members {
        for action in ["stop", "start"] {
            member(action, number);
            let key = format!("r/{number}/{action}");
            let create = Txn::new()
                .when([Compare::create_revision(key.clone(), CompareOp::Equal, 0)])
                .and_then([TxnOp::put(key.clone(), "x", None)]);
            let written = until(|| {
                let (mut c, create) = (c.clone(), create.clone());
                async move { c.txn(create).await.is_ok() }
            });
            ok(&format!("a write while a member is down, or just was: {key}"), written.await, "");
            expected.push(format!("Put:{key}=x"));
        }
    }
    let heard = tokio::time::timeout(LIMIT, watch).await;
    equal("each change is reported once", format!("{heard:?}"), format!("Ok(Ok({:?}))", expected.join(" ")));
    Ok(())
}

async fn users(endpoints: &[&str], secure: &[String]) -> Done {
    let mut c = Client::connect(endpoints, None).await?;
    c.role_add("root").await?;
    c.role_add("reader").await?;
    c.role_grant_permission("reader", Permission::read("u/").with_prefix()).await?;
    c.user_add("root", "of-root", None).await?;
    c.user_add("alice", "of-alice", None).await?;
    c.user_grant_role("root", "root").await?;
    c.user_grant_role("alice", "reader").await?;
    fails("error: the user exists", c.user_add("alice", "x", None).await, "FailedPrecondition", "user name already exists");
    fails("error: user not found", c.user_get("bob").await, "FailedPrecondition", "user name not found");
    c.auth_enable().await?;

    let login = |name: &str, password: &str| ConnectOptions::new().with_user(name, password).with_auto_token_refresh(true);
    fails("error: no user", c.get("u/a", None).await, "InvalidArgument", "user name is empty");
    let wrong = Client::connect(endpoints, Some(login("root", "wrong"))).await;
    fails("error: wrong password", wrong, "InvalidArgument", "authentication failed, invalid user ID or password");
    let mut root = Client::connect(endpoints, Some(login("root", "of-root"))).await?;
    let mut alice = Client::connect(endpoints, Some(login("alice", "of-alice"))).await?;
    let first = root.put("u/a", "1", None).await?.header().unwrap().revision();
    equal("root writes, alice reads", contents(&alice.get("u/a", None).await?), "u/a=1".into());
    let mut watch = alice.watch("u/a", Some(WatchOptions::new().with_start_revision(first))).await?;
    equal("and watches", changes(&mut watch, 1).await?, "Put:u/a=1".into());
    fails("error: permission denied", alice.put("u/a", "2", None).await, "PermissionDenied", "permission denied");
    let refused = alice.watch("other", None).await?.message().await?.unwrap();
    ok("error: a watch without permission", refused.canceled() && refused.cancel_reason().contains("permission denied"), refused);

    /* A new password makes tokens invalid, even if it is the old one. */
    root.user_change_password("alice", "of-alice").await?;
    equal("a client whose token is invalid authenticates again", contents(&alice.get("u/a", None).await?), "u/a=1".into());

    if let [endpoint, file] = secure {
        let authority = Certificate::from_pem(std::fs::read(file)?);
        let options = login("root", "of-root").with_tls(TlsOptions::new().ca_certificate(authority));
        let mut tls = Client::connect([format!("https://{endpoint}")], Some(options)).await?;
        tls.put("u/a", "3", None).await?;
        equal("a user by TLS", contents(&tls.get("u/a", None).await?), "u/a=3".into());
    }
    root.auth_disable().await?;
    equal("without users again", c.get("u/a", None).await?.count(), 1);
    Ok(())
}

#[tokio::main(flavor = "current_thread")]
async fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let endpoints: Vec<&str> = arguments[0].split(',').collect();
    let c = Client::connect(&endpoints, None).await.expect("no connection");
    part("keys", keys(c.clone())).await;
    part("transactions", transactions(c.clone())).await;
    part("watches", watches(c.clone(), endpoints[0])).await;
    part("leases", leases(c.clone())).await;
    part("locks", locks(c.clone())).await;
    part("elections", elections(c.clone())).await;
    part("restarts", restarts(c, endpoints.len())).await;
    part("users", users(&endpoints, &arguments[1..])).await;
    tap::end()
}
