//! Parses Ethernet frames and corrupts TCP segments.

use std::net::Ipv4Addr;

/// The size of the `virtio_net_hdr` before each frame: flags, GSO type, header length, GSO size,
/// checksum start and checksum offset.
pub(super) const VNET_HEADER_BYTES: usize = 10;
pub(super) const NEEDS_CHECKSUM: u8 = 1;
pub(super) const ETHERNET_BYTES: usize = 14;
const TCP: u8 = 6;
const ETHERTYPE_IPV4: [u8; 2] = [0x08, 0x00];
const ETHERTYPE_ARP: [u8; 2] = [0x08, 0x06];

pub(super) type Mac = [u8; 6];

/// Derives a MAC address from an IP address, so that the switch needs no address learning.
pub(crate) fn mac_for(addr: Ipv4Addr) -> Mac {
    let [a, b, c, d] = addr.octets();
    [0x02, 0x00, a, b, c, d]
}

/// The destination of a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Destination {
    /// An ARP broadcast.
    Broadcast,
    Unicast(Mac),
    /// Traffic that the lab does not need, such as IPv6 neighbor discovery.
    Discard,
}

pub(super) fn destination(frame: &[u8]) -> Destination {
    let Some(ethernet) = frame.get(VNET_HEADER_BYTES..VNET_HEADER_BYTES + ETHERNET_BYTES) else {
        return Destination::Discard;
    };
    let mut mac = Mac::default();
    mac.copy_from_slice(&ethernet[..6]);
    let kind = &ethernet[12..];
    let is_group = mac[0] & 1 == 1;
    match (is_group, kind == ETHERTYPE_ARP, kind == ETHERTYPE_IPV4) {
        (true, true, _) => Destination::Broadcast,
        (false, true, _) | (false, _, true) => Destination::Unicast(mac),
        _ => Destination::Discard,
    }
}

/// The endpoints of a TCP segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Segment {
    pub from: Ipv4Addr,
    pub to: Ipv4Addr,
    pub from_port: u16,
    pub to_port: u16,
    /// The offset of the TCP header in the frame.
    pub start: usize,
}

/// Parses a TCP segment. Returns `None` for other traffic, to which no rule applies.
pub(super) fn segment(frame: &[u8]) -> Option<Segment> {
    let ip_start = VNET_HEADER_BYTES + ETHERNET_BYTES;
    if frame.get(ip_start - 2..ip_start)? != ETHERTYPE_IPV4 {
        return None;
    }
    let ip = frame.get(ip_start..ip_start + 20)?;
    if ip[9] != TCP {
        return None;
    }
    let addr = |at: usize| Ipv4Addr::new(ip[at], ip[at + 1], ip[at + 2], ip[at + 3]);
    let start = ip_start + usize::from(ip[0] & 0x0f) * 4;
    let ports = frame.get(start..start + 4)?;
    Some(Segment {
        from: addr(12),
        to: addr(16),
        from_port: u16::from_be_bytes([ports[0], ports[1]]),
        to_port: u16::from_be_bytes([ports[2], ports[3]]),
        start,
    })
}

/// Flips one bit of a TCP segment. An offloaded checksum is completed first, because the receiver
/// would otherwise skip verification.
pub(super) fn flip_bit(frame: &mut [u8], random: u32) {
    let Some(segment) = segment(frame) else {
        return;
    };
    complete_checksum(frame);
    let bits = (frame.len() - segment.start) * 8;
    let bit = usize::try_from(random).unwrap_or(0) % bits.max(1);
    frame[segment.start + bit / 8] ^= 1 << (bit % 8);
}

pub(super) fn complete_checksum(frame: &mut [u8]) {
    if frame[0] & NEEDS_CHECKSUM == 0 {
        return;
    }
    let at = |low: usize| usize::from(u16::from_ne_bytes([frame[low], frame[low + 1]]));
    let start = VNET_HEADER_BYTES + at(6);
    let offset = start + at(8);
    frame[..VNET_HEADER_BYTES].fill(0);
    if offset + 2 > frame.len() {
        return;
    }
    // The checksum field already holds the pseudo-header sum.
    let sum = checksum(&frame[start..]);
    frame[offset..offset + 2].copy_from_slice(&sum.to_be_bytes());
}

/// Returns the Internet checksum (RFC 1071).
pub(super) fn checksum(bytes: &[u8]) -> u16 {
    !sum(bytes)
}

/// Returns the 16-bit ones' complement sum.
pub(super) fn sum(bytes: &[u8]) -> u16 {
    let pairs = bytes.chunks(2).map(|pair| {
        let low = pair.get(1).copied().unwrap_or(0);
        u64::from(u16::from_be_bytes([pair[0], low]))
    });
    let mut sum: u64 = pairs.sum();
    while sum > 0xffff {
        sum = (sum >> 16) + (sum & 0xffff);
    }
    u16::try_from(sum).unwrap_or(0)
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// Builds a TCP frame with an offloaded checksum.
    pub fn frame(data: &[u8]) -> Vec<u8> {
        let mut vnet_header = vec![NEEDS_CHECKSUM, 0, 0, 0, 0, 0];
        vnet_header.extend(34u16.to_ne_bytes());
        vnet_header.extend(16u16.to_ne_bytes());
        let to = mac_for(Ipv4Addr::new(10, 77, 1, 2));
        let from = mac_for(Ipv4Addr::new(10, 77, 1, 1));
        let mut frame = [&vnet_header[..], &to, &from, &ETHERTYPE_IPV4].concat();
        let mut ip = [0u8; 20];
        ip[0] = 0x45;
        ip[9] = TCP;
        ip[12..16].copy_from_slice(&[10, 77, 1, 1]);
        ip[16..20].copy_from_slice(&[10, 77, 1, 2]);
        frame.extend(ip);
        let mut tcp = [0u8; 20];
        tcp[..4].copy_from_slice(&[0x9c, 0x40, 0x23, 0x84]);
        tcp[12] = 5 << 4;
        frame.extend(tcp);
        frame.extend(data);
        let length = u16::try_from(20 + data.len()).expect("short");
        let pseudo = [&ip[12..20], &[0, TCP], &length.to_be_bytes()].concat();
        let left = sum(&pseudo);
        frame[60..62].copy_from_slice(&left.to_be_bytes());
        frame
    }

    pub fn has_valid_checksum(frame: &[u8]) -> bool {
        let length = u16::try_from(frame.len() - 44).expect("short");
        let pseudo = [&frame[36..44], &[0, TCP], &length.to_be_bytes()].concat();
        checksum(&[&pseudo, &frame[44..]].concat()) == 0
    }

    #[test]
    fn parses_segment_endpoints() {
        let segment = segment(&frame(b"data")).expect("a segment");
        assert_eq!((segment.from_port, segment.to_port), (40_000, 9092));
        assert_eq!(segment.to, Ipv4Addr::new(10, 77, 1, 2));
        assert_eq!(
            destination(&frame(b"data")),
            Destination::Unicast(mac_for(segment.to))
        );
    }

    #[test]
    fn flipped_bit_invalidates_the_completed_checksum() {
        let mut whole = frame(b"data");
        complete_checksum(&mut whole);
        assert!(has_valid_checksum(&whole));
        for random in [0, 77, 191, u32::MAX] {
            let mut flipped = frame(b"data");
            flip_bit(&mut flipped, random);
            assert!(!has_valid_checksum(&flipped), "{random}");
            assert_eq!(flipped[0], 0, "the receiver must verify the checksum");
        }
    }

    #[test]
    fn truncated_frames_do_not_panic() {
        let whole = frame(b"data");
        for length in 0..whole.len() {
            let mut truncated = whole[..length].to_vec();
            let _ = (destination(&truncated), segment(&truncated));
            flip_bit(&mut truncated, 5);
        }
    }
}
