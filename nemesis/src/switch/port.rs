//! Switch ports, each a packet socket bound to one device (see packet(7)).

use std::io;
use std::mem::size_of;
use std::net::Ipv4Addr;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};

use nix::errno::Errno;
use nix::sys::socket::{
    AddressFamily, LinkAddr, MsgFlags, SockFlag, SockType, SockaddrLike, bind, getsockopt, recv,
    send, setsockopt, socket, sockopt,
};

/// The size of each socket buffer.
const BUFFER_BYTES: usize = 8 << 20;

/// The socket option that prefixes frames with offload information (linux/virtio_net.h).
#[derive(Clone, Copy, Debug)]
struct VnetHeader;

nix::setsockopt_impl!(
    VnetHeader,
    libc::SOL_PACKET,
    libc::PACKET_VNET_HDR,
    bool,
    sockopt::SetBool
);

/// `tpacket_stats` from linux/if_packet.h. Reading resets the counters.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
struct Statistics {
    packets: u32,
    drops: u32,
}

const PACKET_STATISTICS: libc::c_int = 6;

#[derive(Clone, Copy, Debug)]
struct PortStatistics;

nix::getsockopt_impl!(
    PortStatistics,
    libc::SOL_PACKET,
    PACKET_STATISTICS,
    Statistics,
    sockopt::GetStruct<Statistics>
);

/// A device to attach to the switch, and the IP address of its veth peer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Port {
    pub index: u32,
    pub addr: Ipv4Addr,
}

/// An open port.
#[derive(Debug)]
pub(crate) struct PortSocket(OwnedFd);

impl PortSocket {
    /// Opens the port of a device in the calling thread's network namespace.
    pub(crate) fn open(index: u32) -> io::Result<PortSocket> {
        let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
        // Without a protocol nothing is received until the socket is bound to its device.
        let socket = socket(AddressFamily::Packet, SockType::Raw, flags, None)?;
        setsockopt(&socket, VnetHeader, &true)?;
        // Best effort: without privileges the default size applies, and frames may be lost under
        // load.
        let _ = setsockopt(&socket, sockopt::RcvBufForce, &BUFFER_BYTES);
        let _ = setsockopt(&socket, sockopt::SndBufForce, &BUFFER_BYTES);
        bind(socket.as_raw_fd(), &device_address(index)?)?;
        Ok(PortSocket(socket))
    }

    /// Reads a frame without blocking and returns its length.
    pub(crate) fn receive(&self, frame: &mut [u8]) -> io::Result<Option<usize>> {
        match recv(self.0.as_raw_fd(), frame, MsgFlags::MSG_DONTWAIT) {
            Ok(length) => Ok(Some(length)),
            // The device goes down when its peer's namespace is removed.
            Err(Errno::EAGAIN | Errno::EINTR | Errno::ENETDOWN) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Returns the number of frames lost to buffer overflow since the previous call.
    pub(crate) fn lost(&self) -> u64 {
        getsockopt(&self.0, PortStatistics).map_or(0, |stats| u64::from(stats.drops))
    }

    /// Sends a frame, or drops it if the device cannot accept it.
    pub(crate) fn send(&self, frame: &[u8]) -> io::Result<()> {
        match send(self.0.as_raw_fd(), frame, MsgFlags::MSG_DONTWAIT) {
            Ok(_) => Ok(()),
            Err(
                Errno::EAGAIN
                | Errno::EINTR
                | Errno::ENOBUFS
                | Errno::ENETDOWN
                | Errno::ENXIO
                | Errno::EMSGSIZE
                | Errno::EINVAL,
            ) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }
}

impl AsFd for PortSocket {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}

/// Returns the address that matches all protocols on one device.
fn device_address(index: u32) -> io::Result<LinkAddr> {
    let out_of_range = |_| io::Error::other(format!("device index {index} is out of range"));
    // SAFETY: a sockaddr_ll of zeros is valid, and it lives until it has been copied from.
    let address = unsafe {
        let mut address: libc::sockaddr_ll = std::mem::zeroed();
        address.sll_family = libc::sa_family_t::try_from(libc::AF_PACKET).unwrap_or_default();
        address.sll_protocol = u16::try_from(libc::ETH_P_ALL).unwrap_or_default().to_be();
        address.sll_ifindex = i32::try_from(index).map_err(out_of_range)?;
        let length = libc::socklen_t::try_from(size_of::<libc::sockaddr_ll>()).ok();
        // nix has no safe constructor for `LinkAddr`.
        LinkAddr::from_raw((&raw const address).cast(), length)
    };
    address.ok_or_else(|| io::Error::other("invalid link-layer address"))
}
