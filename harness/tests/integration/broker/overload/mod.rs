//! Under several simultaneous overloads, a broker stays within its memory limit and keeps serving
//! well-behaved clients on every port.

mod client;
mod peer;

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use client::{Client, STALL, fetch};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use plimsoll_broker::record::batch::{BatchBuilder, with_payload};

use super::cluster::{Cluster, Port};
use super::wire::produce;

/// The default of `--memory-limit`.
const MEMORY_BYTES: u64 = 512 << 20;
const ATTACK: Duration = Duration::from_secs(12);
const MIB: usize = 1 << 20;

/// Connections that stay open until the end of the test.
type Connections = Vec<TcpStream>;

fn send(broker: &Cluster, port: Port, bytes: &[u8]) -> TcpStream {
    let mut stream = broker.connect(1, port);
    // The broker may close the connection early, or stop reading to apply backpressure.
    let short = Some(Duration::from_millis(300));
    stream.set_write_timeout(short).unwrap();
    let _refused = stream.write_all(bytes);
    stream
}

/// Sends millions of empty partitions, which would take far more memory decoded than on the wire.
fn huge_partition_lists(broker: &Cluster) -> Connections {
    let request = produce("large", &vec![&[][..]; 3_900_000]);
    (0..3)
        .map(|_| send(broker, Port::Client, &request))
        .collect()
}

fn consumers_that_do_not_read(broker: &Cluster) -> Connections {
    let repeated = fetch("large", 0, 200);
    let once = fetch("large", 0, 1);
    let open = |n| {
        send(
            broker,
            Port::Client,
            if n % 4 == 0 { &repeated } else { &once },
        )
    };
    (0..200).map(open).collect()
}

fn partial_produce_requests(broker: &Cluster) -> Connections {
    let batch = vec![0; 31 * MIB];
    let request = produce("large", &[&batch]);
    let partial = &request[..30 * MIB];
    (0..8)
        .map(|_| send(broker, Port::Client, partial))
        .collect()
}

/// Sends incomplete inter-node frames. Half of the connections complete the handshake first.
fn partial_peer_frames(broker: &Cluster) -> Connections {
    let mut partial = peer::frame_header(31 * MIB);
    // The message tag for log entries.
    partial.push(13);
    partial.resize(30 * MIB, 0);
    let with_handshake = [peer::handshake(broker), partial.clone()].concat();
    let ports = [Port::Replication, Port::Controller];
    let open = |n: usize| {
        send(
            broker,
            ports[n % 2],
            if n % 4 < 2 { &partial } else { &with_handshake },
        )
    };
    (0..60).map(open).collect()
}

fn idle_connections(broker: &Cluster) -> Connections {
    (0..4_200)
        .map(|_| broker.connect(1, Port::Controller))
        .collect()
}

/// Completes the handshake on more connections than there are peer slots.
fn idle_peers(broker: &Cluster) -> Connections {
    let handshake = peer::handshake(broker);
    (0..600)
        .map(|_| send(broker, Port::Controller, &handshake))
        .collect()
}

fn partial_http_requests(broker: &Cluster) -> Connections {
    let partial = b"GET /health HTTP/1.1\r\nHost: local";
    let open = |n: u16| {
        send(
            broker,
            if n.is_multiple_of(2) {
                Port::Client
            } else {
                Port::Admin
            },
            partial,
        )
    };
    (0..600).map(open).collect()
}

/// Sends small batches that decompress to 64 MiB each and claim a million records.
fn compression_bombs(broker: &Cluster) -> Connections {
    let plain = BatchBuilder::plain(0).build(&[b"any"]);
    let zeros = vec![0; 64 * MIB];
    let codec = plimsoll_broker::record::compression::Codec::Zstd;
    let compressed = codec.compress(&zeros).unwrap();
    let bomb = with_payload(&plain, &compressed, 1_000_000, codec as i16);
    let request = produce("large", &[&bomb]);
    (0..20)
        .map(|_| send(broker, Port::Client, &request))
        .collect()
}

fn assert_records_are_paginated(broker: &Cluster) {
    let page = broker.admin(1, "/replicas/large/0/records?max=4000000000");
    let records = page["records"].as_array().unwrap();
    assert!((1..=1_000).contains(&records.len()), "{}", records.len());
    assert!(page["next"].is_i64(), "{}", page["next"]);
}

fn median(mut times: Vec<Duration>) -> Duration {
    times.sort();
    times[times.len() / 2]
}

/// Raises the descriptor limit, because this test holds thousands of connections.
fn raise_descriptor_limit() {
    let (_, hard) = getrlimit(Resource::RLIMIT_NOFILE).unwrap();
    setrlimit(Resource::RLIMIT_NOFILE, hard, hard).unwrap();
}

#[test]
#[ignore = "nightly: needs the CPU to itself"]
fn nightly_overloaded_broker_stays_within_its_limits_and_serves_clients() {
    raise_descriptor_limit();
    let broker = Cluster::with_nodes(1, &[]);
    let mut large = Client::new(&broker, "large");
    (0..20).for_each(|_| _ = large.write_and_read(2 * MIB));
    let mut small = Client::new(&broker, "honest");
    let quiet = median((0..200).map(|_| small.write_and_read(100)).collect());

    let attacks: [fn(&Cluster) -> Connections; 8] = [
        huge_partition_lists,
        consumers_that_do_not_read,
        partial_produce_requests,
        partial_peer_frames,
        idle_connections,
        idle_peers,
        partial_http_requests,
        compression_bombs,
    ];
    let start = Instant::now();
    let (held, times) = std::thread::scope(|scope| {
        let broker = &broker;
        let attackers = attacks.map(|attack| scope.spawn(move || attack(broker)));
        let mut times = Vec::new();
        while start.elapsed() < ATTACK || attackers.iter().any(|attack| !attack.is_finished()) {
            times.push(small.write_and_read(100));
            if times.len() % 50 == 0 {
                times.push(large.write_and_read(2 * MIB));
                assert_records_are_paginated(broker);
                assert_eq!(
                    broker.admin(1, "/health")["fenced"],
                    false,
                    "{}",
                    broker.logs()
                );
            }
        }
        let held: Vec<Connections> = attackers.map(|attack| attack.join().unwrap()).into();
        (held, times)
    });
    let longest = times.iter().max().copied().unwrap();
    let peak = broker.memory_bytes(1, |status| status.vmhwm);
    println!(
        "median {quiet:?} idle, {:?} under load; maximum of {} requests {longest:?}; peak {} MiB",
        median(times.clone()),
        times.len(),
        peak >> 20
    );
    println!("{:#}", broker.admin(1, "/resources"));
    assert!(longest < STALL, "{longest:?}\n{}", broker.logs());
    assert!(peak < MEMORY_BYTES, "{peak} bytes\n{}", broker.logs());

    // The broker must close stalled HTTP connections even if the client keeps them open.
    for mut partial in held.into_iter().flatten().filter(is_http) {
        let mut rest = Vec::new();
        let _reset = partial.read_to_end(&mut rest);
    }
    broker.wait_for("connection slots and memory to be released", || {
        let resources = broker.admin(1, "/resources");
        let used = |port: &str, resource: &str| resources[port][resource]["used"].as_u64().unwrap();
        ["clients", "replication", "controllers", "admin"]
            .iter()
            .all(|port| {
                used(port, "connections") < 5
                    && used(port, "request_bytes") == 0
                    && used(port, "answer_bytes") == 0
            })
    });
}

fn is_http(held: &TcpStream) -> bool {
    held.peer_addr().is_ok_and(|addr| addr.port() == 9095)
}
