//! Sends probe packets over links, to observe an impairment independently of the switch.
//!
//! Probes are TCP segments with no flags and an invalid checksum. A raw socket receives them, and
//! the kernel then discards them without responding.

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::{AsRawFd, OwnedFd};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::sys::socket::{
    AddressFamily, MsgFlags, SockFlag, SockProtocol, SockType, SockaddrIn, recv, sendto,
    setsockopt, socket, sockopt,
};

use super::error::InjectError;
use crate::faults::impairment::ProbeLog;
use crate::lab::Netns;
use crate::links::{Link, Links};

const TCP_HEADER_BYTES: usize = 20;
/// Distinguishes probes from application traffic.
const MARKER: [u8; 8] = *b"plimsoll";
/// The marker is followed by the batch ID and the sequence number.
const HEAD_BYTES: usize = TCP_HEADER_BYTES + MARKER.len() + 8 + 8;
const RECEIVE_BYTES: usize = 4 << 20;
const ANY_PORT: u16 = 9;
/// The time between sending probes and looking for them.
const ROUND: Duration = Duration::from_micros(500);
/// Long enough to observe the lowest impairment rate on a busy machine.
pub(super) const VERIFY_TIMEOUT: Duration = Duration::from_secs(15);

/// Batch IDs distinguish current probes from earlier ones that are still in flight.
static NEXT_BATCH: AtomicU64 = AtomicU64::new(0);

/// The source and destination of a probe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ProbePath {
    pub from: SocketAddrV4,
    pub to: SocketAddrV4,
}

impl ProbePath {
    /// Returns a path between two addresses, on a port of no plane.
    pub fn between(from: Ipv4Addr, to: Ipv4Addr) -> ProbePath {
        ProbePath {
            from: SocketAddrV4::new(from, ANY_PORT),
            to: SocketAddrV4::new(to, ANY_PORT),
        }
    }

    /// Returns one path for each directed pair of addresses, using an affected port.
    pub(crate) fn from_links(links: &Links) -> Vec<ProbePath> {
        let path = |link: &Link, from_port, to_port| {
            let path = ProbePath {
                from: SocketAddrV4::new(link.from, from_port),
                to: SocketAddrV4::new(link.to, to_port),
            };
            ((link.from, link.to), path)
        };
        let replies = links
            .replies
            .iter()
            .map(|link| path(link, link.port, ANY_PORT));
        let requests = links
            .requests
            .iter()
            .map(|link| path(link, ANY_PORT, link.port));
        let by_pair: BTreeMap<_, _> = replies.chain(requests).collect();
        by_pair.into_values().collect()
    }
}

/// A batch of probes over several paths.
pub(super) struct Probes {
    sockets: BTreeMap<Ipv4Addr, OwnedFd>,
    paths: Vec<(ProbePath, ProbeLog)>,
    batch: u64,
    /// The payload size of each probe.
    data_bytes: usize,
    buffer: Vec<u8>,
}

impl Probes {
    /// Opens a raw socket at each endpoint. Omits paths with an endpoint whose namespace is gone.
    pub fn open(
        namespaces: &BTreeMap<Ipv4Addr, Netns>,
        paths: Vec<ProbePath>,
        data_bytes: usize,
    ) -> Result<Probes, InjectError> {
        let exists = |addr: &SocketAddrV4| namespaces.contains_key(addr.ip());
        let paths: Vec<ProbePath> = paths
            .into_iter()
            .filter(|path| exists(&path.from) && exists(&path.to))
            .collect();
        let mut sockets = BTreeMap::new();
        for path in &paths {
            for addr in [path.from.ip(), path.to.ip()] {
                if let (false, Some(netns)) = (sockets.contains_key(addr), namespaces.get(addr)) {
                    sockets.insert(*addr, netns.within(raw_socket)?);
                }
            }
        }
        Ok(Probes {
            sockets,
            paths: paths
                .into_iter()
                .map(|path| (path, ProbeLog::default()))
                .collect(),
            batch: NEXT_BATCH.fetch_add(1, Ordering::Relaxed),
            data_bytes,
            buffer: vec![0; 1 << 16],
        })
    }

    pub fn paths(&self) -> impl Iterator<Item = &(ProbePath, ProbeLog)> {
        self.paths.iter()
    }

    /// Makes the logs exclude each path's delay without faults, which `delay` returns.
    pub(crate) fn exclude_delays(&mut self, delay: impl Fn(Ipv4Addr, Ipv4Addr) -> Duration) {
        for (path, log) in &mut self.paths {
            log.base_delay = delay(*path.from.ip(), *path.to.ip());
        }
    }

    /// Sends the probes that each path wants, waits briefly, and records those that have arrived.
    pub(crate) fn run_round(&mut self, wanted: impl Fn(&ProbeLog) -> usize) -> io::Result<()> {
        self.send(wanted)?;
        std::thread::sleep(ROUND);
        self.receive()
    }

    /// Sends the number of probes that `wanted` returns for each path.
    fn send(&mut self, wanted: impl Fn(&ProbeLog) -> usize) -> io::Result<()> {
        for (path, log) in &mut self.paths {
            let Some(socket) = self.sockets.get(path.from.ip()) else {
                continue;
            };
            for _ in 0..wanted(log) {
                let number = u64::try_from(log.sent.len()).unwrap_or(u64::MAX);
                let segment = build_segment(path, (self.batch, number), self.data_bytes);
                let sent_at = Instant::now();
                let to = SockaddrIn::from(SocketAddrV4::new(*path.to.ip(), 0));
                match sendto(socket.as_raw_fd(), &segment, &to, MsgFlags::MSG_DONTWAIT) {
                    Ok(_) => log.sent.push(sent_at),
                    // The send queue is full. Retry in the next round.
                    Err(Errno::EAGAIN | Errno::ENOBUFS | Errno::EINTR) => break,
                    Err(error) => return Err(error.into()),
                }
            }
        }
        Ok(())
    }

    /// Records all probes that have arrived, without blocking.
    fn receive(&mut self) -> io::Result<()> {
        for (addr, socket) in &self.sockets {
            loop {
                let buffer = &mut self.buffer;
                let length = match recv(socket.as_raw_fd(), buffer, MsgFlags::MSG_DONTWAIT) {
                    Ok(length) => length,
                    Err(Errno::EAGAIN) => break,
                    Err(Errno::EINTR) => continue,
                    Err(error) => return Err(error.into()),
                };
                let at = Instant::now();
                let Some((from, (batch, number), segment)) = parse_probe(&buffer[..length]) else {
                    continue;
                };
                if batch != self.batch {
                    continue;
                }
                let mut paths = self.paths.iter_mut();
                let found = paths.find(|(path, _)| *path.from.ip() == from && path.to.ip() == addr);
                if let Some((path, log)) = found {
                    if *segment != build_segment(path, (self.batch, number), self.data_bytes) {
                        log.corrupted += 1;
                    } else if let Ok(number) = usize::try_from(number) {
                        log.record_arrival(number, at);
                    }
                }
            }
        }
        Ok(())
    }
}

fn raw_socket() -> io::Result<OwnedFd> {
    let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
    let socket = socket(AddressFamily::Inet, SockType::Raw, flags, SockProtocol::Tcp)?;
    // The socket receives all TCP traffic in the namespace. Enlarging its buffer is best effort.
    let _ = setsockopt(&socket, sockopt::RcvBufForce, &RECEIVE_BYTES);
    Ok(socket)
}

fn build_segment(path: &ProbePath, (batch, number): (u64, u64), data_bytes: usize) -> Vec<u8> {
    let mut segment = vec![0; HEAD_BYTES.max(TCP_HEADER_BYTES + data_bytes)];
    segment[..2].copy_from_slice(&path.from.port().to_be_bytes());
    segment[2..4].copy_from_slice(&path.to.port().to_be_bytes());
    // A data offset of five words, and no flags.
    segment[12] = 5 << 4;
    segment[TCP_HEADER_BYTES..TCP_HEADER_BYTES + MARKER.len()].copy_from_slice(&MARKER);
    segment[HEAD_BYTES - 16..HEAD_BYTES - 8].copy_from_slice(&batch.to_be_bytes());
    segment[HEAD_BYTES - 8..HEAD_BYTES].copy_from_slice(&number.to_be_bytes());
    segment
}

/// Returns a probe's source, batch ID, sequence number and segment, or `None` for other traffic.
fn parse_probe(packet: &[u8]) -> Option<(Ipv4Addr, (u64, u64), &[u8])> {
    let header = usize::from(packet.first()? & 0x0f) * 4;
    let from: [u8; 4] = packet.get(12..16)?.try_into().ok()?;
    let segment = packet.get(header..)?;
    let head = segment.get(TCP_HEADER_BYTES..HEAD_BYTES)?;
    let (mark, numbers) = head.split_at(MARKER.len());
    let (batch, number) = numbers.split_at(8);
    let batch = u64::from_be_bytes(batch.try_into().ok()?);
    // Corruption may have flipped a bit of the marker.
    let differing: u32 = mark
        .iter()
        .zip(MARKER)
        .map(|(a, b)| (a ^ b).count_ones())
        .sum();
    let number = u64::from_be_bytes(number.try_into().ok()?);
    (differing <= 1).then_some((from.into(), (batch, number), segment))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recognizes_a_probe_with_one_flipped_bit() {
        let addr = |last, port| SocketAddrV4::new(Ipv4Addr::new(10, 77, 1, last), port);
        let path = ProbePath {
            from: addr(1, 9),
            to: addr(2, 9092),
        };
        let mut packet = vec![0x45; 20];
        packet[12..16].copy_from_slice(&[10, 77, 1, 1]);
        packet.extend(build_segment(&path, (3, 7), 0));
        let (from, number, read_back) = parse_probe(&packet).expect("a probe");
        assert_eq!((from, number), (*path.from.ip(), (3, 7)));
        assert_eq!(*read_back, build_segment(&path, (3, 7), 0));
        packet[20 + TCP_HEADER_BYTES] ^= 4;
        assert!(parse_probe(&packet).is_some());
        packet[20 + TCP_HEADER_BYTES] ^= 2;
        assert!(
            parse_probe(&packet).is_none(),
            "other traffic must be ignored"
        );
        for length in 0..packet.len() {
            let _ = parse_probe(&packet[..length]);
        }
    }

    #[test]
    fn probes_each_directed_pair_once_on_an_affected_port() {
        let link = |from, to, port| Link {
            from: Ipv4Addr::new(10, 77, 1, from),
            to: Ipv4Addr::new(10, 77, 1, to),
            port,
        };
        let links = Links {
            requests: [link(1, 2, 9092), link(1, 2, 9093)].into(),
            replies: [link(1, 2, 9092), link(2, 3, 9094)].into(),
        };
        let paths = ProbePath::from_links(&links);
        assert_eq!(paths.len(), 2);
        assert!([9092, 9093].contains(&paths[0].to.port()));
        assert_eq!(paths[1].from.port(), 9094);
    }
}
