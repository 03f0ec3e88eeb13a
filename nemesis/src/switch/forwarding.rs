//! The forwarding thread, which receives frames, applies the rules and delivers each frame when it
//! is due.

use std::collections::BTreeMap;
use std::io;
use std::net::Ipv4Addr;
use std::os::fd::AsFd;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::sys::epoll::{Epoll, EpollCreateFlags, EpollEvent, EpollFlags, EpollTimeout};
use nix::sys::eventfd::EventFd;

use super::frame::{self, Destination, Mac, Segment, mac_for};
use super::port::{Port, PortSocket};
use super::queue::Queue;
use super::rules::Rules;
use super::segments::segments;
use super::shared::SharedState;
use crate::faults::impairment::PacketAction;

/// The largest frame from the kernel: 64 KiB of coalesced segments plus headers.
const FRAME_BYTES_MAX: usize = 66 << 10;
/// Limits consecutive reads from one port, so that it cannot starve the others.
const FRAMES_PER_TURN: usize = 64;
const COUNT_EVERY: Duration = Duration::from_millis(250);
const STOP: u64 = u64::MAX;

pub(super) struct Forwarder {
    ports: Vec<PortSocket>,
    /// The address by which rules refer to each port.
    addrs: Vec<Ipv4Addr>,
    by_mac: BTreeMap<Mac, usize>,
    shared: Arc<SharedState>,
    epoll: Epoll,
    queue: Queue,
    counted_at: Instant,
    /// Keeps the descriptor open while it is registered with epoll.
    _stop: Arc<EventFd>,
}

impl Forwarder {
    pub(crate) fn new(
        ports: &[Port],
        shared: Arc<SharedState>,
        stop: Arc<EventFd>,
    ) -> io::Result<Forwarder> {
        let epoll = Epoll::new(EpollCreateFlags::EPOLL_CLOEXEC)?;
        let readable = |data| EpollEvent::new(EpollFlags::EPOLLIN, data);
        epoll.add(stop.as_fd(), readable(STOP))?;
        let mut sockets = Vec::with_capacity(ports.len());
        let mut by_mac = BTreeMap::new();
        for (at, port) in ports.iter().enumerate() {
            let socket = PortSocket::open(port.index)?;
            epoll.add(&socket, readable(u64::try_from(at).unwrap_or(STOP)))?;
            by_mac.insert(mac_for(port.addr), at);
            sockets.push(socket);
        }
        Ok(Forwarder {
            ports: sockets,
            addrs: ports.iter().map(|port| port.addr).collect(),
            by_mac,
            shared,
            epoll,
            queue: Queue::default(),
            counted_at: Instant::now(),
            _stop: stop,
        })
    }

    /// Forwards frames until the stop event is signaled.
    pub(crate) fn run(mut self) -> io::Result<()> {
        let mut events = vec![EpollEvent::empty(); self.ports.len() + 1];
        let mut buffer = vec![0; FRAME_BYTES_MAX];
        loop {
            let ready = match self.epoll.wait(&mut events, self.timeout()) {
                Ok(ready) => ready,
                Err(Errno::EINTR) => 0,
                Err(error) => return Err(error.into()),
            };
            for event in &events[..ready] {
                match usize::try_from(event.data()) {
                    Ok(port) if event.data() != STOP => self.receive(port, &mut buffer)?,
                    _ => return Ok(()),
                }
            }
            self.deliver()?;
            self.count_losses();
        }
    }

    /// Periodically collects the ports' overflow counters.
    fn count_losses(&mut self) {
        if self.counted_at.elapsed() >= COUNT_EVERY {
            self.counted_at = Instant::now();
            let lost = self.ports.iter().map(PortSocket::lost).sum();
            self.shared.lost.fetch_add(lost, Ordering::Relaxed);
        }
    }

    /// Returns the time until the next queued frame is due, rounded up to whole milliseconds.
    fn timeout(&self) -> EpollTimeout {
        let Some(wait) = self.queue.wait(Instant::now()) else {
            return EpollTimeout::NONE;
        };
        let rounded = wait + Duration::from_micros(999);
        EpollTimeout::try_from(rounded).unwrap_or(EpollTimeout::MAX)
    }

    fn receive(&mut self, from: usize, buffer: &mut [u8]) -> io::Result<()> {
        let shared = Arc::clone(&self.shared);
        let mut rules = shared.rules();
        for _ in 0..FRAMES_PER_TURN {
            let Some(length) = self.ports[from].receive(buffer)? else {
                return Ok(());
            };
            let frame = &mut buffer[..length];
            match frame::destination(frame) {
                Destination::Discard => {}
                Destination::Broadcast => self.flood(from, frame)?,
                Destination::Unicast(mac) => {
                    if let Some(to) = self.by_mac.get(&mac).copied() {
                        // The frame may have been sent during this turn, and its delay cannot start earlier.
                        self.forward(from, to, frame, &mut rules, Instant::now())?;
                    }
                }
            }
        }
        Ok(())
    }

    fn flood(&self, from: usize, frame: &[u8]) -> io::Result<()> {
        let others = self.ports.iter().enumerate().filter(|(at, _)| *at != from);
        others
            .map(|(_, port)| port)
            .try_for_each(|port| port.send(frame))
    }

    fn forward(
        &mut self,
        from: usize,
        to: usize,
        frame: &mut [u8],
        rules: &mut Rules,
        now: Instant,
    ) -> io::Result<()> {
        let Some(mut segment) = frame::segment(frame) else {
            return self.ports[to].send(frame);
        };
        // A container can have several addresses, and new ones after a restart. Its port stays.
        (segment.from, segment.to) = (self.addrs[from], self.addrs[to]);
        if rules.impairs(&segment)
            && let Some(mut parts) = segments(frame)
        {
            let mut parts = parts.iter_mut();
            return parts.try_for_each(|part| self.apply_rules(to, part, &segment, rules, now));
        }
        self.apply_rules(to, frame, &segment, rules, now)
    }

    /// Drops, modifies, queues or sends a frame according to the rules.
    fn apply_rules(
        &mut self,
        to: usize,
        frame: &mut [u8],
        segment: &Segment,
        rules: &mut Rules,
        now: Instant,
    ) -> io::Result<()> {
        let bytes = frame.len() - frame::VNET_HEADER_BYTES;
        let PacketAction {
            copies,
            due,
            flipped,
        } = rules.action_for(segment, bytes, now);
        if let Some(random) = flipped {
            frame::flip_bit(frame, random);
        }
        for _ in 0..copies {
            if due <= now {
                self.ports[to].send(frame)?;
            } else {
                self.queue.push(due, to, frame);
            }
        }
        Ok(())
    }

    fn deliver(&mut self) -> io::Result<()> {
        let now = Instant::now();
        while let Some((port, frame)) = self.queue.pop(now) {
            self.ports[port].send(&frame)?;
        }
        Ok(())
    }
}
