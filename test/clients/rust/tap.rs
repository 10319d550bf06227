/*
 * tap.rs - results in TAP, and requests to the test that runs this program.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/clients/rust/tap.rs
 */
use std::fmt::Debug;
use std::future::Future;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::Relaxed};
use std::time::Duration;

/// How long anything may take that should happen soon
pub const LIMIT: Duration = Duration::from_secs(60);

static COUNT: AtomicU32 = AtomicU32::new(0);
static FAILED: AtomicBool = AtomicBool::new(false);

pub fn ok(name: &str, passed: bool, words: impl Debug) {
    let number = COUNT.fetch_add(1, Relaxed) + 1;
    println!("{}ok {number} - {name}", if passed { "" } else { "not " });
    if !passed {
        FAILED.store(true, Relaxed);
        println!("# {words:?}");
    }
}

pub fn equal<T: PartialEq + Debug>(name: &str, got: T, expected: T) {
    let passed = got == expected;
    ok(name, passed, ("got", got, "expected", expected));
}

/// Repeat a call until its result is true.
pub async fn until<F: Future<Output = bool>>(mut condition: impl FnMut() -> F) -> bool {
    tokio::time::timeout(LIMIT, async {
        while !condition().await {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    })
    .await
    .is_ok()
}

/// Run a group of checks.  An error that they do not expect ends only this group.
pub async fn part<E: Debug>(name: &str, checks: impl Future<Output = Result<(), E>>) {
    match tokio::time::timeout(2 * LIMIT, checks).await {
        Ok(Ok(())) => {}
        Ok(Err(error)) => ok(&format!("{name} runs to its end"), false, error),
        Err(_) => ok(&format!("{name} runs to its end"), false, "it took too long"),
    }
}

/// Have the test stop or start a member or expire leases, and return when that is done.
pub fn member(action: &str, number: usize) {
    println!("{action} {number}");
    std::io::stdin().read_line(&mut String::new()).expect("no answer from the test");
}

pub fn end() -> ! {
    println!("1..{}", COUNT.load(Relaxed));
    std::process::exit(FAILED.load(Relaxed) as i32)
}
