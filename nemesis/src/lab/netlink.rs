//! Configures devices, addresses and routes through rtnetlink(7), without external programs.

use std::io;
use std::net::Ipv4Addr;
use std::os::fd::{AsRawFd, BorrowedFd, OwnedFd};

use netlink_packet_core::{
    NLM_F_ACK, NLM_F_CREATE, NLM_F_EXCL, NLM_F_REPLACE, NLM_F_REQUEST, NetlinkMessage,
    NetlinkPayload,
};
use netlink_packet_route::address::{AddressAttribute, AddressMessage};
use netlink_packet_route::link::{
    InfoBridge, InfoData, InfoKind, InfoVeth, LinkAttribute, LinkFlags, LinkInfo, LinkMessage,
};
use netlink_packet_route::neighbour::{
    NeighbourAddress, NeighbourAttribute, NeighbourMessage, NeighbourState,
};
use netlink_packet_route::route::{
    RouteAddress, RouteAttribute, RouteHeader, RouteMessage, RouteProtocol, RouteScope, RouteType,
};
use netlink_packet_route::{AddressFamily, RouteNetlinkMessage};
use nix::sys::socket::{
    self, MsgFlags, NetlinkAddr, SockFlag, SockProtocol, SockType, connect, recv, send,
};

/// The index of the loopback device in every namespace.
pub(super) const LOOPBACK: u32 = 1;
/// Large enough for an error response, which includes a copy of the request.
const MAX_RESPONSE_BYTES: usize = 8192;

/// An rtnetlink connection to one network namespace.
pub(super) struct Rtnl {
    socket: OwnedFd,
    sequence: u32,
}

impl Rtnl {
    /// Connects to the calling thread's namespace. The connection stays there if the thread moves.
    pub(crate) fn open() -> io::Result<Rtnl> {
        let socket = socket::socket(
            socket::AddressFamily::Netlink,
            SockType::Raw,
            SockFlag::SOCK_CLOEXEC,
            SockProtocol::NetlinkRoute,
        )?;
        connect(socket.as_raw_fd(), &NetlinkAddr::new(0, 0))?;
        Ok(Rtnl {
            socket,
            sequence: 0,
        })
    }

    /// Creates a bridge with no forwarding delay.
    pub(crate) fn add_bridge(&mut self, name: &str, index: u32) -> io::Result<()> {
        let settings = vec![InfoBridge::ForwardDelay(0)];
        let info = vec![
            LinkInfo::Kind(InfoKind::Bridge),
            LinkInfo::Data(InfoData::Bridge(settings)),
        ];
        self.create_link(named(name, index), info)
    }

    /// Creates a veth pair. The `far` end may be in another namespace.
    pub(crate) fn add_veth(&mut self, near: &Device<'_>, far: &Device<'_>) -> io::Result<()> {
        let peer = InfoData::Veth(InfoVeth::Peer(far.message()));
        let info = vec![LinkInfo::Kind(InfoKind::Veth), LinkInfo::Data(peer)];
        self.create_link(near.message(), info)
    }

    pub(crate) fn join_bridge(&mut self, index: u32, bridge: u32) -> io::Result<()> {
        let mut link = numbered(index);
        link.attributes.push(LinkAttribute::Controller(bridge));
        self.execute(RouteNetlinkMessage::SetLink(link), 0)
    }

    pub(crate) fn add_address(&mut self, index: u32, addr: Ipv4Addr, prefix: u8) -> io::Result<()> {
        let mut message = AddressMessage::default();
        message.header.family = AddressFamily::Inet;
        message.header.prefix_len = prefix;
        message.header.index = index;
        message.attributes = vec![
            AddressAttribute::Local(addr.into()),
            AddressAttribute::Address(addr.into()),
        ];
        let new = NLM_F_CREATE | NLM_F_EXCL;
        self.execute(RouteNetlinkMessage::NewAddress(message), new)
    }

    /// Moves a device to another namespace, where it arrives down and without addresses.
    pub(crate) fn move_link(&mut self, index: u32, netns: BorrowedFd<'_>) -> io::Result<()> {
        let mut link = numbered(index);
        link.attributes
            .push(LinkAttribute::NetNsFd(netns.as_raw_fd()));
        self.execute(RouteNetlinkMessage::SetLink(link), 0)
    }

    pub(crate) fn delete_link(&mut self, index: u32) -> io::Result<()> {
        self.execute(RouteNetlinkMessage::DelLink(numbered(index)), 0)
    }

    pub(crate) fn set_host_route(
        &mut self,
        index: u32,
        to: Ipv4Addr,
        source: Ipv4Addr,
    ) -> io::Result<()> {
        let mut route = host_route(index, to);
        route
            .attributes
            .push(RouteAttribute::PrefSource(RouteAddress::Inet(source)));
        self.execute(
            RouteNetlinkMessage::NewRoute(route),
            NLM_F_CREATE | NLM_F_REPLACE,
        )
    }

    pub(crate) fn delete_host_route(&mut self, index: u32, to: Ipv4Addr) -> io::Result<()> {
        self.execute(RouteNetlinkMessage::DelRoute(host_route(index, to)), 0)
    }

    /// Returns the index of the output device for `to`, or `None` if there is no route.
    pub(crate) fn output_device(&mut self, to: Ipv4Addr) -> io::Result<Option<u32>> {
        match self.exchange(RouteNetlinkMessage::GetRoute(route_to(to)), 0) {
            Ok(Some(RouteNetlinkMessage::NewRoute(route))) => {
                Ok(route
                    .attributes
                    .iter()
                    .find_map(|attribute| match attribute {
                        RouteAttribute::Oif(index) => Some(*index),
                        _ => None,
                    }))
            }
            Ok(other) => Err(io::Error::other(format!("expected a route: {other:?}"))),
            Err(e) if e.kind() == io::ErrorKind::NetworkUnreachable => Ok(None),
            Err(e) => Err(e),
        }
    }

    /// Adds or replaces a permanent ARP entry.
    pub(crate) fn set_neighbor(
        &mut self,
        index: u32,
        addr: Ipv4Addr,
        mac: [u8; 6],
    ) -> io::Result<()> {
        let mut entry = NeighbourMessage::default();
        entry.header.family = AddressFamily::Inet;
        entry.header.ifindex = index;
        entry.header.state = NeighbourState::Permanent;
        entry.attributes = vec![
            NeighbourAttribute::Destination(NeighbourAddress::Inet(addr)),
            NeighbourAttribute::LinkLayerAddress(mac.to_vec()),
        ];
        self.execute(
            RouteNetlinkMessage::NewNeighbour(entry),
            NLM_F_CREATE | NLM_F_REPLACE,
        )
    }

    pub(crate) fn set_up(&mut self, index: u32) -> io::Result<()> {
        self.set_flags(index, LinkFlags::Up)
    }

    /// Brings a device up with ARP disabled, so that the kernel does not respond on a switch port.
    pub(crate) fn set_up_without_arp(&mut self, index: u32) -> io::Result<()> {
        self.set_flags(index, LinkFlags::Up | LinkFlags::Noarp)
    }

    fn set_flags(&mut self, index: u32, flags: LinkFlags) -> io::Result<()> {
        let mut link = numbered(index);
        link.header.flags = flags;
        link.header.change_mask = flags;
        self.execute(RouteNetlinkMessage::SetLink(link), 0)
    }

    fn create_link(&mut self, mut link: LinkMessage, info: Vec<LinkInfo>) -> io::Result<()> {
        link.attributes.push(LinkAttribute::LinkInfo(info));
        let new = NLM_F_CREATE | NLM_F_EXCL;
        self.execute(RouteNetlinkMessage::NewLink(link), new)
    }

    /// Sends a request and waits for its acknowledgment.
    fn execute(&mut self, request: RouteNetlinkMessage, flags: u16) -> io::Result<()> {
        self.exchange(request, flags | NLM_F_ACK).map(drop)
    }

    /// Returns the response, or `None` for a plain acknowledgment.
    fn exchange(
        &mut self,
        request: RouteNetlinkMessage,
        flags: u16,
    ) -> io::Result<Option<RouteNetlinkMessage>> {
        self.sequence += 1;
        let mut message = NetlinkMessage::from(request);
        message.header.flags = NLM_F_REQUEST | flags;
        message.header.sequence_number = self.sequence;
        message.finalize();
        let mut bytes = vec![0; message.buffer_len()];
        message.serialize(&mut bytes);
        send(self.socket.as_raw_fd(), &bytes, MsgFlags::empty())?;
        let mut response = [0; MAX_RESPONSE_BYTES];
        let length = recv(self.socket.as_raw_fd(), &mut response, MsgFlags::empty())?;
        let response = NetlinkMessage::<RouteNetlinkMessage>::deserialize(&response[..length])
            .map_err(io::Error::other)?;
        match response.payload {
            NetlinkPayload::Error(error) if error.code.is_none() => Ok(None),
            NetlinkPayload::InnerMessage(message) => Ok(Some(message)),
            NetlinkPayload::Error(error) => Err(error.to_io()),
            other => Err(io::Error::other(format!(
                "unexpected netlink response: {other:?}"
            ))),
        }
    }
}

/// The configuration of one end of a veth pair.
pub(super) struct Device<'a> {
    pub name: &'a str,
    pub index: u32,
    pub mac: [u8; 6],
    /// The device's namespace, if different from that of the connection.
    pub netns: Option<BorrowedFd<'a>>,
}

impl Device<'_> {
    fn message(&self) -> LinkMessage {
        let mut link = named(self.name, self.index);
        link.attributes
            .push(LinkAttribute::Address(self.mac.to_vec()));
        let netns = self.netns.map(|fd| fd.as_raw_fd());
        link.attributes.extend(netns.map(LinkAttribute::NetNsFd));
        link
    }
}

fn route_to(to: Ipv4Addr) -> RouteMessage {
    let mut route = RouteMessage::default();
    route.header.address_family = AddressFamily::Inet;
    route.header.destination_prefix_length = 32;
    route
        .attributes
        .push(RouteAttribute::Destination(RouteAddress::Inet(to)));
    route
}

fn host_route(index: u32, to: Ipv4Addr) -> RouteMessage {
    let mut route = route_to(to);
    route.header.table = RouteHeader::RT_TABLE_MAIN;
    route.header.protocol = RouteProtocol::Static;
    route.header.scope = RouteScope::Link;
    route.header.kind = RouteType::Unicast;
    route.attributes.push(RouteAttribute::Oif(index));
    route
}

fn numbered(index: u32) -> LinkMessage {
    let mut link = LinkMessage::default();
    link.header.index = index;
    link
}

fn named(name: &str, index: u32) -> LinkMessage {
    let mut link = numbered(index);
    link.attributes.push(LinkAttribute::IfName(name.to_owned()));
    link
}
