//! Tests the bundled descriptions and protocol clients against real third-party servers.

mod adapters;
mod cluster;

use nix::sys::signal::Signal;
use plimsoll_workloads::clients::registers::{
    Consistency, ReadLevel, RegisterOp, RegisterResponse, RegisterSettings,
};

use self::cluster::Cluster;

fn write(value: &str) -> RegisterOp {
    let (value, context) = (value.to_owned(), None);
    RegisterOp::Write { value, context }
}

fn cas(from: &str, to: &str) -> RegisterOp {
    let (from, to) = (from.to_owned(), to.to_owned());
    RegisterOp::Cas { from, to }
}

fn is_written(response: &RegisterResponse) -> bool {
    matches!(response, RegisterResponse::Written { .. })
}

fn is_redirect(response: &RegisterResponse) -> bool {
    matches!(response, RegisterResponse::NotLeader(_))
}

/// Returns whether the response is a read of exactly `value`.
fn is_read_of(response: &RegisterResponse, value: &str) -> bool {
    matches!(response, RegisterResponse::Read { values, .. } if values[..] == [value.to_owned()])
}

/// Asserts that every node returns the latest write or a redirect, and that compare-and-set
/// succeeds only for the current value.
fn assert_register_semantics(cluster: &Cluster) {
    let nodes = 0..cluster.len();
    let create = RegisterOp::Create { replicas: 3 };
    cluster.wait_until("the store is created", || {
        let created = |node| {
            cluster
                .execute(node, &create)
                .is_ok_and(|response| is_written(&response))
        };
        nodes.clone().any(created)
    });
    let mut last = String::new();
    for node in nodes.clone() {
        let value = format!("[{node},\"it's\"]");
        cluster.wait_until("a write succeeds or is redirected", || {
            let response = cluster.execute(node, &write(&value));
            if response.as_ref().is_ok_and(is_written) {
                last.clone_from(&value);
            }
            response.is_ok_and(|response| is_written(&response) || is_redirect(&response))
        });
        cluster.wait_until("a read returns the latest value or is redirected", || {
            let read = cluster.execute(node, &RegisterOp::Read(ReadLevel::Newest));
            let wrong = |response: &RegisterResponse| {
                matches!(response, RegisterResponse::Read { .. }) && !is_read_of(response, &last)
            };
            assert!(
                !read.as_ref().is_ok_and(wrong),
                "node {node}: {read:?}, not {last}"
            );
            read.is_ok_and(|read| is_read_of(&read, &last) || is_redirect(&read))
        });
    }
    let writer = cluster.writer();
    let differs = cluster.execute(writer, &cas("0", "1"));
    assert_eq!(differs.ok(), Some(RegisterResponse::Mismatch));
    let done = cluster.execute(writer, &cas(&last, "7"));
    assert!(done.as_ref().is_ok_and(is_written), "{done:?}");
    cluster.wait_until("every node has the last value", || {
        nodes
            .clone()
            .all(|node| has_local_value(cluster, node, "7"))
    });
}

/// Returns whether a local read on `node` returns `value`.
fn has_local_value(cluster: &Cluster, node: usize, value: &str) -> bool {
    let read = cluster.execute(node, &RegisterOp::Read(ReadLevel::Local));
    read.is_ok_and(|read| is_read_of(&read, value))
}

/// Asserts that a node still has an acknowledged write after a kill and restart.
fn survives_a_kill(cluster: &Cluster) {
    let writer = cluster.writer();
    cluster.kill(writer);
    cluster.restart(writer);
    cluster.wait_until("a node that was killed comes back with its data", || {
        has_local_value(cluster, writer, "7")
    });
}

/// Asserts that a new leader is elected after a kill, and that the old leader rejoins as a
/// follower.
fn fails_over(cluster: &Cluster) {
    cluster.wait_until("one node leads", || cluster.leaders().len() == 1);
    let old = cluster.writer();
    cluster.kill(old);
    wait_for_new_leader(cluster, old, "8");
    cluster.restart(old);
    cluster.wait_until("all follow one leader", || has_converged(cluster, "8"));
}

fn wait_for_new_leader(cluster: &Cluster, old: usize, value: &str) {
    let takes_writes = |node: usize| {
        let written = cluster.execute(node, &write(value));
        written.is_ok_and(|written| is_written(&written))
    };
    let others = (0..cluster.len()).filter(|node| *node != old);
    cluster.wait_until("another node takes writes", || {
        others.clone().any(takes_writes)
    });
}

fn has_converged(cluster: &Cluster, value: &str) -> bool {
    let follows = |node| has_local_value(cluster, node, value);
    cluster.leaders().len() == 1 && (0..cluster.len()).all(follows)
}

#[test]
#[ignore = "requires etcd"]
fn etcd_persists_writes_and_fails_over() {
    cluster::with("etcd", persists_writes_and_fails_over);
}

#[test]
#[ignore = "requires Redis"]
fn redis_persists_writes_and_fails_over() {
    // With `everysec`, Redis buffers writes during a slow fsync, and a kill loses them.
    let vars = [("fsync", "always")];
    cluster::with_vars("redis", &vars, persists_writes_and_fails_over);
}

#[test]
#[ignore = "requires Java and Maven"]
fn nightly_zookeeper_persists_writes_and_fails_over() {
    cluster::with("zookeeper", persists_writes_and_fails_over);
}

#[test]
#[ignore = "requires PostgreSQL"]
fn postgresql_persists_writes_and_fails_over() {
    cluster::with("postgresql", |cluster| {
        persists_writes_and_fails_over(cluster);
        paused_primary_is_fenced(cluster);
    });
}

/// Asserts that a paused primary is killed before a standby is promoted. It would otherwise resume
/// as a second primary.
fn paused_primary_is_fenced(cluster: &Cluster) {
    let old = cluster.writer();
    cluster.signal(old, Signal::SIGSTOP);
    wait_for_new_leader(cluster, old, "9");
    cluster.signal(old, Signal::SIGCONT);
    cluster.wait_until("all follow one leader", || {
        assert!(!cluster.leaders().contains(&old));
        has_converged(cluster, "9")
    });
}

#[test]
#[ignore = "requires PostgreSQL"]
fn postgresql_fails_over_with_synchronous_replication() {
    let vars = [("synchronous", "yes")];
    cluster::with_vars("postgresql", &vars, |cluster| {
        assert_register_semantics(cluster);
        fails_over(cluster);
    });
}

fn persists_writes_and_fails_over(cluster: &Cluster) {
    assert_register_semantics(cluster);
    survives_a_kill(cluster);
    fails_over(cluster);
}

#[test]
#[ignore = "nightly: requires Java and Maven"]
fn nightly_cassandra_persists_writes_with_and_without_paxos() {
    cluster::with("cassandra", |cluster| {
        assert_register_semantics(cluster);
        assert!(cluster.leaders().is_empty());
        survives_a_kill(cluster);
        let serial = Consistency::Serial;
        cluster.reconnect(&RegisterSettings {
            reads: serial,
            writes: serial,
            ..RegisterSettings::new("serial")
        });
        assert_register_semantics(cluster);
    });
}
