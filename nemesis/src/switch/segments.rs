//! TCP segmentation offload in software.
//!
//! The kernel passes many segments as one large frame. Impairments apply per packet, so the switch
//! splits such frames as a network card would (RFC 9293, section 3.7.1; linux/virtio_net.h).

use super::frame::{self, ETHERNET_BYTES, NEEDS_CHECKSUM, VNET_HEADER_BYTES, checksum, sum};

const SEGMENT_TYPE: usize = 1;
const TCP_V4: u8 = 1;
const CHECKSUM_OFFSET: u16 = 16;
const FLAGS: usize = 13;
const FIN_AND_PUSH: u8 = 0x09;
const CONGESTION_WINDOW_REDUCED: u8 = 0x80;

/// Splits an offloaded frame into segments. Returns `None` if it needs no splitting.
pub(super) fn segments(frame: &[u8]) -> Option<Vec<Vec<u8>>> {
    if frame.get(SEGMENT_TYPE)? & 0x7f != TCP_V4 {
        return None;
    }
    let tcp = frame::segment(frame)?.start;
    let size = usize::from(u16::from_ne_bytes([frame[4], frame[5]]));
    let data = tcp + usize::from(frame.get(tcp + 12)? >> 4) * 4;
    if size == 0 || data < tcp + 20 || frame.len() <= data {
        return None;
    }
    let pieces = frame[data..].chunks(size);
    let last = pieces.len() - 1;
    let make = |(number, piece): (usize, &[u8])| {
        let mut segment = [&frame[..data], piece].concat();
        renumber(&mut segment, tcp, number, size);
        if number < last {
            segment[tcp + FLAGS] &= !FIN_AND_PUSH;
        }
        if number > 0 {
            segment[tcp + FLAGS] &= !CONGESTION_WINDOW_REDUCED;
        }
        offload_checksum(&mut segment, tcp);
        segment
    };
    Some(pieces.enumerate().map(make).collect())
}

/// Updates the TCP sequence number and the IP identification, length and checksum.
fn renumber(segment: &mut [u8], tcp: usize, number: usize, size: usize) {
    let add = |bytes: &mut [u8], more: usize| {
        let before = bytes
            .iter()
            .fold(0u64, |all, byte| all << 8 | u64::from(*byte));
        let after = before + u64::try_from(more).unwrap_or(0);
        let length = bytes.len();
        bytes.copy_from_slice(&after.to_be_bytes()[8 - length..]);
    };
    let ip = VNET_HEADER_BYTES + ETHERNET_BYTES;
    let length = segment.len() - ip;
    add(&mut segment[tcp + 4..tcp + 8], number * size);
    add(&mut segment[ip + 4..ip + 6], number);
    segment[ip + 2..ip + 4].fill(0);
    add(&mut segment[ip + 2..ip + 4], length);
    segment[ip + 10..ip + 12].fill(0);
    let header = checksum(&segment[ip..tcp]);
    segment[ip + 10..ip + 12].copy_from_slice(&header.to_be_bytes());
}

/// Marks the TCP checksum as offloaded and stores the pseudo-header sum, as the kernel does.
fn offload_checksum(segment: &mut [u8], tcp: usize) {
    let ip = VNET_HEADER_BYTES + ETHERNET_BYTES;
    let length = u16::try_from(segment.len() - tcp).unwrap_or(u16::MAX);
    let protocol = segment[ip + 9];
    let pseudo = [
        &segment[ip + 12..ip + 20],
        &[0, protocol],
        &length.to_be_bytes(),
    ]
    .concat();
    let at = tcp + usize::from(CHECKSUM_OFFSET);
    segment[at..at + 2].copy_from_slice(&sum(&pseudo).to_be_bytes());
    segment[..VNET_HEADER_BYTES].fill(0);
    segment[0] = NEEDS_CHECKSUM;
    let start = u16::try_from(tcp - VNET_HEADER_BYTES).unwrap_or(0);
    segment[6..8].copy_from_slice(&start.to_ne_bytes());
    segment[8..10].copy_from_slice(&CHECKSUM_OFFSET.to_ne_bytes());
}

#[cfg(test)]
mod tests {
    use super::super::frame::tests::{frame, has_valid_checksum};
    use super::*;

    #[test]
    fn splits_a_large_frame_into_consecutive_segments() {
        let mut large = frame(b"0123456789");
        large[SEGMENT_TYPE] = TCP_V4;
        large[4..6].copy_from_slice(&4u16.to_ne_bytes());
        let tcp = 44;
        large[tcp + 7] = 250;
        large[tcp + FLAGS] = 0x19;
        let segments = segments(&large).expect("more than one");
        let data: Vec<&[u8]> = segments.iter().map(|s| &s[tcp + 20..]).collect();
        assert_eq!(data, [&b"0123"[..], b"4567", b"89"]);
        let numbers: Vec<&[u8]> = segments.iter().map(|s| &s[tcp + 6..tcp + 8]).collect();
        assert_eq!(numbers, [[0, 250], [0, 254], [1, 2]]);
        let flags: Vec<u8> = segments.iter().map(|s| s[tcp + FLAGS]).collect();
        assert_eq!(flags, [0x10, 0x10, 0x19]);
        for mut segment in segments {
            let ip = VNET_HEADER_BYTES + ETHERNET_BYTES;
            assert_eq!(checksum(&segment[ip..tcp]), 0, "invalid IP header checksum");
            let length = u16::from_be_bytes([segment[ip + 2], segment[ip + 3]]);
            assert_eq!(usize::from(length), segment.len() - ip);
            frame::complete_checksum(&mut segment);
            assert!(has_valid_checksum(&segment));
        }
    }

    #[test]
    fn tolerates_single_segments_and_truncated_frames() {
        assert!(segments(&frame(b"data")).is_none());
        let mut large = frame(b"0123456789");
        large[SEGMENT_TYPE] = TCP_V4;
        large[4] = 4;
        for length in 0..large.len() {
            let _ = segments(&large[..length]);
        }
    }
}
