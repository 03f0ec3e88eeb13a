//! Malformed input closes only its own connection and uses bounded memory, on every port.

use std::io::{Read, Write};

use super::cluster::{Cluster, Port};
use super::wire::{frame, request};

/// A broker that allocates from an untrusted length far exceeds this.
const MEMORY_BYTES_MAX: u64 = 200 << 20;

/// An ApiVersions v0 request, used as a health check.
const API_VERSIONS: [u8; 14] = [0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 7, 0xff, 0xff];

fn hostile_inputs() -> Vec<(&'static str, Vec<u8>)> {
    let noise: Vec<u8> = (0..5_000_u32)
        .map(|n| (n.wrapping_mul(2_654_435_761) >> 13) as u8)
        .collect();
    vec![
        ("random bytes", noise),
        ("all ones", vec![0xff; 4_000]),
        (
            "a frame of two gigabytes",
            vec![0x7f, 0xff, 0xff, 0xff, 0, 3, 0, 1],
        ),
        ("a frame of negative length", vec![0x80, 0, 0, 0, 0, 3]),
        ("an empty frame", vec![0, 0, 0, 0]),
        ("an unknown API", request(999, 0, &[])),
        ("an unsupported version", request(3, 99, &[])),
        (
            "two billion topics",
            request(3, 1, &[0x7f, 0xff, 0xff, 0xff]),
        ),
        (
            "four billion compact topics",
            request(3, 12, &[0, 0xff, 0xff, 0xff, 0xff, 0x0f]),
        ),
        (
            "a fetch of two billion topics",
            request(
                1,
                4,
                &[
                    0xff, 0xff, 0xff, 0xff, 0, 0, 0, 1, 0, 0, 0, 1, 0x7f, 0xff, 0xff, 0xff, 0,
                    0x7f, 0xff, 0xff, 0xff,
                ],
            ),
        ),
        ("half a request", frame(&[0, 3, 0, 1, 0, 0])[..8].to_vec()),
        ("an HTTP request with endless headers", {
            let mut text = b"GET /health HTTP/1.1\r\n".to_vec();
            text.extend(b"X: y\r\n".repeat(20_000));
            text
        }),
    ]
}

fn assert_responsive(cluster: &Cluster, node: usize) {
    let mut stream = cluster.connect(node, Port::Client);
    stream.write_all(&API_VERSIONS).unwrap();
    let mut length = [0; 4];
    stream.read_exact(&mut length).unwrap();
    assert!(u32::from_be_bytes(length) > 20);
}

#[test]
fn malformed_input_does_not_affect_other_connections() {
    let cluster = Cluster::start();
    let mut bystander = cluster.connect(1, Port::Client);
    for (description, bytes) in hostile_inputs() {
        for port in Port::ALL {
            let mut stream = cluster.connect(1, port);
            // The broker may close the connection before reading everything.
            let _closed_early = stream.write_all(&bytes);
            let _closed = stream.shutdown(std::net::Shutdown::Write);
            let mut rest = Vec::new();
            let _reset = stream.read_to_end(&mut rest);
            assert!(
                !cluster.has_panicked(),
                "{description} on port {port:?}: {}",
                cluster.logs()
            );
        }
        assert_responsive(&cluster, 1);
    }
    bystander.write_all(&API_VERSIONS).unwrap();
    let mut length = [0; 4];
    bystander.read_exact(&mut length).unwrap();
    let memory = cluster.memory_bytes(1, |status| status.vmrss);
    assert!(memory < MEMORY_BYTES_MAX, "{memory} bytes are resident");
}

#[test]
fn stalled_requests_use_little_memory_and_do_not_block_clients() {
    let cluster = Cluster::start();
    let stalled: Vec<_> = (0..300)
        .map(|_| {
            let mut stream = cluster.connect(2, Port::Client);
            stream
                .write_all(&[0x01, 0x80, 0, 0, 0, 0, 0, 9, 0, 0, 0, 1])
                .unwrap();
            stream
        })
        .collect();
    assert_responsive(&cluster, 2);
    let memory = cluster.memory_bytes(2, |status| status.vmrss);
    assert!(memory < MEMORY_BYTES_MAX, "{memory} bytes are resident");
    drop(stalled);
}
