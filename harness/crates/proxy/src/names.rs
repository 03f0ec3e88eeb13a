//! A DNS server for an application's namespace, in which every host name is `127.0.0.1`.
//!
//! An application that is configured with `kafka:9092` and `db:5432` then reaches the cluster under test and
//! its forwarded database, just as it would at `localhost`.

use std::io;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::AsRawFd;

use nix::sys::socket::{self, AddressFamily, SockFlag, SockType, SockaddrIn, sockopt};
use simple_dns::rdata::RData;
use simple_dns::{CLASS, Packet, PacketFlag, QTYPE, ResourceRecord, TYPE};
use tokio::net::UdpSocket;

const DNS_PORT: u16 = 53;
/// The most that a query over UDP has (RFC 6891, section 6.2.5).
const QUERY_BYTES_MAX: usize = 4096;
const TTL_SECONDS: u32 = 3600;

/// Binds the server's port in the caller's namespace.
pub(super) fn bind() -> io::Result<UdpSocket> {
    let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
    let fd = socket::socket(AddressFamily::Inet, SockType::Datagram, flags, None)?;
    // The proxy of an earlier run in this namespace may still be shutting down.
    socket::setsockopt(&fd, sockopt::ReusePort, &true)?;
    let addr = SocketAddrV4::new(Ipv4Addr::LOCALHOST, DNS_PORT);
    socket::bind(fd.as_raw_fd(), &SockaddrIn::from(addr))?;
    UdpSocket::from_std(fd.into())
}

pub(super) async fn serve(socket: UdpSocket) {
    let mut query = [0; QUERY_BYTES_MAX];
    while let Ok((length, client)) = socket.recv_from(&mut query).await {
        if let Some(response) = respond(&query[..length]) {
            // A resolver asks again if it gets no response.
            let _ = socket.send_to(&response, client).await;
        }
    }
}

/// Returns `None` for a malformed query. A name has no other records, so that clients use IPv4.
fn respond(query: &[u8]) -> Option<Vec<u8>> {
    let mut packet = Packet::parse(query).ok()?.into_reply();
    packet.set_flags(PacketFlag::AUTHORITATIVE_ANSWER | PacketFlag::RECURSION_AVAILABLE);
    for question in &packet.questions {
        if question.qtype == QTYPE::TYPE(TYPE::A) {
            let (name, address) = (question.qname.clone(), RData::A(Ipv4Addr::LOCALHOST.into()));
            let record = ResourceRecord::new(name, CLASS::IN, TTL_SECONDS, address);
            packet.answers.push(record);
        }
    }
    packet.build_bytes_vec().ok()
}

#[cfg(test)]
mod tests {
    use simple_dns::{Name, Question};

    use super::*;

    #[test]
    fn a_name_has_the_loopback_address_and_no_other_record() {
        let loopback = RData::A(Ipv4Addr::LOCALHOST.into());
        for (kind, expected) in [(TYPE::A, vec![loopback]), (TYPE::AAAA, vec![])] {
            let name = Name::new("kafka-0.kafka.shop.svc.cluster.local").unwrap();
            let mut query = Packet::new_query(7);
            let question = Question::new(name, kind.into(), CLASS::IN.into(), false);
            query.questions.push(question);
            let bytes = respond(&query.build_bytes_vec().unwrap()).unwrap();
            let response = Packet::parse(&bytes).unwrap();
            assert_eq!(response.id(), 7);
            let records = response.answers.into_iter().map(|record| record.rdata);
            assert_eq!(Vec::from_iter(records), expected);
        }
        assert_eq!(respond(b"junk"), None);
    }
}
