//! Tests of connection limits and data directory ownership, without a running core.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;

use super::access::AccessPolicy;
use super::core_handle::CoreHandle;
use super::limits::{Limits, MEMORY_BYTES, Plane};
use super::membership::Membership;
use super::registry::ConnectionRegistry;
use super::{admin, clients, peer_frames, peers};
use crate::core::messages::peer::Handshake;
use crate::core::messages::{PeerRequest, PeerResponse};

const TIMEOUT: Duration = Duration::from_secs(60);

#[test]
fn rejects_wrong_or_damaged_node_id_file() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let path = dir.path().join("node-id");
    super::claim(dir.path(), 4).expect("first use");
    super::claim(dir.path(), 4).expect("same node");
    let other = super::claim(dir.path(), 5).expect_err("different node");
    assert!(other.to_string().contains("belongs to node 4"), "{other}");
    for damage in [&b"\xff\xfe4"[..], b"", b"four"] {
        std::fs::write(&path, damage).expect("enough space");
        let rejected = super::claim(dir.path(), 4).expect_err("damaged");
        assert!(rejected.to_string().contains("damaged"), "{rejected}");
        assert_eq!(std::fs::read(&path).expect("the file exists"), damage);
    }
}

async fn wait_for_connections(registry: &ConnectionRegistry, plane: Plane, expected: usize) {
    let connections = &registry.plane_limits(plane).connections;
    let waiting = async {
        while connections.used() != expected {
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    };
    let waited = tokio::time::timeout(TIMEOUT, waiting).await;
    assert!(waited.is_ok(), "{:?}, not {expected}", registry.usage());
}

fn small_node() -> Arc<ConnectionRegistry> {
    // This allows eight connections per listener.
    Arc::new(ConnectionRegistry::new(Limits::new(MEMORY_BYTES, 32)))
}

/// Starts one listener with a core that never responds.
async fn serve(plane: Plane, registry: &Arc<ConnectionRegistry>) -> (SocketAddr, JoinHandle<()>) {
    let (core, unread) = CoreHandle::new(Membership::new(1, 7));
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let addr = listener.local_addr().expect("an address");
    let registry = Arc::clone(registry);
    let serving = tokio::spawn(async move {
        let _unread = unread;
        match plane {
            Plane::Clients => clients::serve(listener, core, registry).await,
            Plane::Admin => {
                let access = AccessPolicy {
                    host: "localhost".to_owned(),
                    token: None,
                };
                admin::serve(listener, access, core, registry).await;
            }
            _ => peers::serve(listener, plane, core, registry).await,
        }
    });
    (addr, serving)
}

/// Fills all connection slots with clients that send `request` and then disconnect.
async fn send_and_disconnect(plane: Plane, request: &[u8]) {
    let registry = small_node();
    let (addr, serving) = serve(plane, &registry).await;
    let clients = registry.plane_limits(plane).connections.limit();
    // The second round fails if the first one leaked a slot.
    for _ in 0..2 {
        let mut waiting = Vec::new();
        for _ in 0..clients {
            let mut client = TcpStream::connect(addr).await.expect("connected");
            client.write_all(request).await.expect("written");
            waiting.push(client);
        }
        wait_for_connections(&registry, plane, clients).await;
        drop(waiting);
        wait_for_connections(&registry, plane, 0).await;
    }
    serving.abort();
}

#[tokio::test]
async fn disconnecting_during_a_request_releases_the_permit() {
    let metadata = b"\0\0\0\x0e\0\x03\0\x01\0\0\0\x09\xff\xff\xff\xff\xff\xff";
    send_and_disconnect(Plane::Clients, metadata).await;
    let health = b"GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n";
    send_and_disconnect(Plane::Admin, health).await;
    let allocate = PeerRequest::AllocateProducerIds { node: 1 };
    let mut frame = greeting();
    assert!(peer_frames::append(&mut frame, 1, &allocate));
    send_and_disconnect(Plane::Controllers, &frame).await;
}

fn greeting() -> Vec<u8> {
    let (cluster, node) = (7, 2);
    let greeting = PeerRequest::Handshake(Handshake { cluster, node });
    let mut frame = Vec::new();
    assert!(peer_frames::append(&mut frame, 0, &greeting));
    frame
}

#[tokio::test]
async fn silent_connections_do_not_block_peer_handshakes() {
    let registry = small_node();
    let (addr, serving) = serve(Plane::Controllers, &registry).await;
    let mut silent = Vec::new();
    let mut nodes = Vec::new();
    for _ in 0..registry
        .plane_limits(Plane::Controllers)
        .connections
        .limit()
    {
        for _ in 0..20 {
            silent.push(TcpStream::connect(addr).await.expect("connected"));
        }
        let mut node = TcpStream::connect(addr).await.expect("connected");
        node.write_all(&greeting()).await.expect("written");
        let response = peer_frames::read::<PeerResponse>(&mut node).await;
        assert!(
            matches!(response, Ok(Some((0, PeerResponse::Handshake(_))))),
            "{response:?}"
        );
        nodes.push(node);
    }
    wait_for_connections(&registry, Plane::Controllers, nodes.len()).await;
    serving.abort();
}

#[tokio::test]
async fn full_client_listener_does_not_block_the_admin_api() {
    let registry = small_node();
    let (clients, serving) = serve(Plane::Clients, &registry).await;
    let (admin, serving_admin) = serve(Plane::Admin, &registry).await;
    let mut idle = Vec::new();
    for _ in 0..registry.plane_limits(Plane::Clients).connections.limit() {
        idle.push(TcpStream::connect(clients).await.expect("connected"));
    }
    wait_for_connections(&registry, Plane::Clients, idle.len()).await;
    let mut rejected = TcpStream::connect(clients).await.expect("connected");
    let ended = rejected.read(&mut [0]).await;
    assert!(matches!(ended, Ok(0) | Err(_)), "{ended:?}");
    let mut client = TcpStream::connect(admin).await.expect("connected");
    let request = b"GET /resources HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    client.write_all(request).await.expect("written");
    let mut response = String::new();
    client
        .read_to_string(&mut response)
        .await
        .expect("a response");
    assert!(response.starts_with("HTTP/1.1 200"), "{response}");
    serving.abort();
    serving_admin.abort();
}
