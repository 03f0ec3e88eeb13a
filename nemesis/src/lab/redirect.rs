//! Diverts the TCP connections that enter a namespace to a local socket.
//!
//! It sends the netlink messages of `nft add rule ip plimsoll in meta l4proto tcp redirect to :PORT`,
//! because a container has no `nft`. The numbers are those of `linux/netfilter/nf_tables.h`.

use std::io;
use std::net::{Ipv4Addr, SocketAddrV4, TcpListener};
use std::os::fd::{AsFd, AsRawFd};

use netlink_packet_core::{NLM_F_ACK, NLM_F_CREATE, NLM_F_REQUEST};
use nix::sys::socket::{
    self, AddressFamily, MsgFlags, SockFlag, SockProtocol, SockType, SockaddrIn, sockopt,
};

const TABLE: &[u8] = b"plimsoll\0";
const CHAIN: &[u8] = b"in\0";
const SUBSYSTEM: u8 = 10;
const BATCH_BEGIN: u16 = 16;
const BATCH_END: u16 = 17;
const NEW_TABLE: u8 = 0;
const NEW_CHAIN: u8 = 3;
const NEW_RULE: u8 = 6;
const IPV4: u8 = 2;
const TCP: u8 = 6;
const NESTED: u16 = 1 << 15;
const HEADER_BYTES: usize = 16;

/// Returns a listener that gets every new IPv4 connection from outside the calling thread's namespace.
///
/// # Errors
/// Without `CAP_NET_ADMIN`, or if the kernel's nf_tables has no NAT.
pub fn redirect_incoming() -> io::Result<TcpListener> {
    let listener = TcpListener::bind((Ipv4Addr::UNSPECIFIED, 0))?;
    let (kind, protocol) = (SockType::Raw, SockProtocol::NetlinkNetFilter);
    let netlink = socket::socket(
        AddressFamily::Netlink,
        kind,
        SockFlag::SOCK_CLOEXEC,
        protocol,
    )?;
    socket::send(
        netlink.as_raw_fd(),
        &batch(listener.local_addr()?.port()),
        MsgFlags::empty(),
    )?;
    // The first response is an error, or else the acknowledgment of the rule.
    let mut response = [0; 1024];
    socket::recv(netlink.as_raw_fd(), &mut response, MsgFlags::MSG_DONTWAIT)?;
    match response[HEADER_BYTES..]
        .first_chunk()
        .map(|code| i32::from_ne_bytes(*code))
    {
        Some(code @ ..0) => Err(io::Error::from_raw_os_error(-code)),
        _ => Ok(listener),
    }
}

/// Returns the address that the client of a redirected connection asked for.
///
/// # Errors
/// If the kernel does not track the connection.
pub fn original_destination(connection: &impl AsFd) -> io::Result<SocketAddrV4> {
    Ok(SockaddrIn::from(socket::getsockopt(connection, sockopt::OriginalDst)?).into())
}

fn batch(port: u16) -> Vec<u8> {
    let (prerouting, nat_priority, register, layer4_protocol, equals) = (0, -100, 1, 16, 0);
    let value = |kind, bytes: &[u8]| nested(kind, &[attribute(1, bytes)]);
    let expression =
        |name: &[u8], data: &[Vec<u8>]| nested(1, &[attribute(1, name), nested(2, data)]);
    let hook = nested(4, &[number(1, prerouting), number(2, nat_priority)]);
    let rule = [
        expression(
            b"meta\0",
            &[number(1, register), number(2, layer4_protocol)],
        ),
        expression(
            b"cmp\0",
            &[number(1, register), number(2, equals), value(3, &[TCP])],
        ),
        expression(
            b"immediate\0",
            &[number(1, register), value(2, &port.to_be_bytes())],
        ),
        expression(b"redir\0", &[number(1, register)]),
    ];
    let create = |kind, flags: u16, attributes: &[Vec<u8>]| {
        let body = [
            vec![IPV4, 0, 0, 0],
            attribute(1, TABLE),
            attributes.concat(),
        ]
        .concat();
        message(
            u16::from_be_bytes([SUBSYSTEM, kind]),
            flags | NLM_F_CREATE,
            &body,
        )
    };
    let delimiter = |kind| message(kind, 0, &[0, 0, 0, SUBSYSTEM]);
    [
        delimiter(BATCH_BEGIN),
        create(NEW_TABLE, 0, &[]),
        create(
            NEW_CHAIN,
            0,
            &[attribute(3, CHAIN), hook, attribute(7, b"nat\0")],
        ),
        create(
            NEW_RULE,
            NLM_F_ACK,
            &[attribute(2, CHAIN), nested(4, &rule)],
        ),
        delimiter(BATCH_END),
    ]
    .concat()
}

fn message(kind: u16, flags: u16, body: &[u8]) -> Vec<u8> {
    let length = u32::try_from(HEADER_BYTES + body.len())
        .unwrap_or(u32::MAX)
        .to_ne_bytes();
    let [kind, flags] = [kind, flags | NLM_F_REQUEST].map(u16::to_ne_bytes);
    [&length[..], &kind, &flags, &[0; 8], body].concat()
}

fn attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    let length = u16::try_from(4 + value.len()).unwrap_or(u16::MAX);
    let mut bytes = [&length.to_ne_bytes()[..], &kind.to_ne_bytes(), value].concat();
    bytes.resize(bytes.len().next_multiple_of(4), 0);
    bytes
}

fn number(kind: u16, value: i32) -> Vec<u8> {
    attribute(kind, &value.to_be_bytes())
}

fn nested(kind: u16, attributes: &[Vec<u8>]) -> Vec<u8> {
    attribute(kind | NESTED, &attributes.concat())
}
