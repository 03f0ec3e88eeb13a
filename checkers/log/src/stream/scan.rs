//! A zero-copy scanner for the exact JSON layout that the harness writes.
//!
//! Returning `None` is always safe, because the caller then uses the general parser.

use super::NO_PARTITION;
use super::event::{Event, EventKind, FetchResponse};

/// The fields of a scanned line.
pub(super) struct ScannedLine<'l> {
    pub index: u64,
    /// The event. The caller must set its partition from `key`.
    pub event: Event,
    pub key: Option<&'l str>,
    pub node: Option<&'l str>,
    pub client: Option<&'l str>,
    /// The response metadata of a successful read.
    pub response: Option<FetchResponse>,
}

struct Scanner<'l> {
    bytes: &'l [u8],
}

/// Scans one line without its newline. Stores the records of a successful read in `records`.
pub(super) fn line<'l>(bytes: &'l [u8], records: &mut Vec<(i64, i64)>) -> Option<ScannedLine<'l>> {
    let mut scan = Scanner { bytes };
    scan.skip(b"{\"index\":")?;
    let index = scan.number()?;
    scan.skip(b",\"time\":")?;
    let time = scan.number()?;
    scan.skip(b",\"process\":")?;
    let process = u32::try_from(scan.number()?).ok()?;
    scan.skip(b",\"type\":\"")?;
    let kind = scan.until_quote()?;
    scan.skip(b",\"f\":\"")?;
    let f = scan.until_quote()?;
    scan.skip(b",\"value\":[[\"")?;
    let mut event = Event {
        time,
        process,
        partition: NO_PARTITION,
        kind: EventKind::ReadInvoked,
        acks: None,
        barrier: f == b"barrier",
        any_replica: false,
        location: 0,
        producer: None,
        attempts: 1,
        value: 0,
        offset: -1,
    };
    let Parts {
        key,
        node,
        client,
        response,
    } = match f {
        b"send" | b"barrier" => scan_send(&mut scan, kind, &mut event)?,
        b"poll" => scan_poll(&mut scan, kind, &mut event, records)?,
        _ => return None,
    };
    scan.bytes.is_empty().then_some(ScannedLine {
        index,
        event,
        key,
        node,
        client,
        response,
    })
}

struct Parts<'l> {
    key: Option<&'l str>,
    node: Option<&'l str>,
    client: Option<&'l str>,
    response: Option<FetchResponse>,
}

fn scan_send<'l>(scan: &mut Scanner<'l>, kind: &[u8], event: &mut Event) -> Option<Parts<'l>> {
    scan.skip(b"send\",\"")?;
    let key = scan.until_quote()?;
    scan.skip(b",")?;
    if scan.skip(b"[").is_some() {
        event.offset = scan.signed()?;
        scan.skip(b",")?;
        event.value = scan.signed()?;
        scan.skip(b"]")?;
    } else {
        event.value = scan.signed()?;
    }
    scan.skip(b"]]")?;
    event.kind = match kind {
        b"invoke" => EventKind::SendInvoked,
        b"ok" => EventKind::SendOk,
        b"fail" => EventKind::SendFailed,
        b"info" => EventKind::SendUnknown,
        _ => return None,
    };
    if event.offset < -1 || plimsoll_checkers_core::history::words::is_word(event.value) {
        return None;
    }
    let [_, node, client] = scan.string_fields()?;
    if scan.skip(b",\"acks\":").is_some() {
        event.acks = i8::try_from(scan.signed()?).ok();
    }
    if scan.skip(b",\"attempts\":[]").is_some() {
        event.attempts = 0;
    }
    scan.skip(b"}")?;
    Some(Parts {
        key: Some(std::str::from_utf8(key).ok()?),
        node,
        client,
        response: None,
    })
}

fn scan_poll<'l>(
    scan: &mut Scanner<'l>,
    kind: &[u8],
    event: &mut Event,
    records: &mut Vec<(i64, i64)>,
) -> Option<Parts<'l>> {
    scan.skip(b"poll\"")?;
    event.kind = match kind {
        b"invoke" => EventKind::ReadInvoked,
        b"ok" => EventKind::ReadOk,
        b"fail" => EventKind::ReadFailed,
        _ => return None,
    };
    let mut polled_key = None;
    if event.kind == EventKind::ReadOk {
        scan.skip(b",{\"")?;
        polled_key = Some(scan.until_quote()?);
        scan.skip(b":[")?;
        scan.records(records)?;
        scan.skip(b"}")?;
    }
    scan.skip(b"]]")?;
    let [_, node, client] = scan.string_fields()?;
    let mut read = None;
    if scan.skip(b",\"reads\":{\"").is_some() {
        let key = scan.until_quote()?;
        scan.skip(b":")?;
        read = Some((key, scan.response(event)?));
        scan.skip(b"}")?;
    }
    scan.skip(b"}")?;
    if event.kind != EventKind::ReadOk {
        let key = read
            .map(|(key, _)| std::str::from_utf8(key))
            .transpose()
            .ok()?;
        return Some(Parts {
            key,
            node,
            client,
            response: None,
        });
    }
    let (key, response) = read?;
    if polled_key != Some(key) {
        return None;
    }
    Some(Parts {
        key: Some(std::str::from_utf8(key).ok()?),
        node,
        client,
        response: Some(response),
    })
}

impl<'l> Scanner<'l> {
    #[inline]
    fn skip(&mut self, text: &[u8]) -> Option<()> {
        self.bytes = self.bytes.strip_prefix(text)?;
        Some(())
    }

    #[inline]
    fn number(&mut self) -> Option<u64> {
        let mut number = 0_u64;
        let mut length = 0;
        for &byte in self.bytes {
            let digit = byte.wrapping_sub(b'0');
            if digit > 9 {
                break;
            }
            number = number.wrapping_mul(10).wrapping_add(u64::from(digit));
            length += 1;
        }
        // Eighteen digits never overflow; leading zeros are not JSON.
        let is_valid = length == 1 || (length > 1 && length <= 18 && self.bytes[0] != b'0');
        self.bytes = &self.bytes[length..];
        is_valid.then_some(number)
    }

    #[inline]
    fn signed(&mut self) -> Option<i64> {
        if self.skip(b"-").is_some() {
            return Some(-(self.number()? as i64));
        }
        Some(self.number()? as i64)
    }

    /// Consumes a string without escapes and its closing quote, and returns the string.
    #[inline]
    fn until_quote(&mut self) -> Option<&'l [u8]> {
        let bytes = self.bytes;
        let end = bytes
            .iter()
            .position(|&byte| matches!(byte, b'"' | b'\\' | 0..=31))?;
        if bytes[end] != b'"' {
            return None;
        }
        self.bytes = &bytes[end + 1..];
        Some(&bytes[..end])
    }

    /// Consumes and returns the optional `error`, `node` and `client` fields.
    #[inline]
    fn string_fields(&mut self) -> Option<[Option<&'l str>; 3]> {
        let names = [&b",\"error\":\""[..], b",\"node\":\"", b",\"client\":\""];
        let mut fields = [None; 3];
        for (field, name) in fields.iter_mut().zip(names) {
            if self.skip(name).is_some() {
                *field = Some(std::str::from_utf8(self.until_quote()?).ok()?);
            }
        }
        Some(fields)
    }

    #[inline]
    fn records(&mut self, records: &mut Vec<(i64, i64)>) -> Option<()> {
        records.clear();
        if self.skip(b"]").is_some() {
            return Some(());
        }
        loop {
            self.skip(b"[")?;
            let offset = self.signed()?;
            self.skip(b",")?;
            let value = self.signed()?;
            self.skip(b"]")?;
            records.push((offset, value));
            if self.skip(b",").is_none() {
                return self.skip(b"]");
            }
        }
    }

    /// Validates and skips batch headers, which only the search for causes needs.
    fn skip_batches(&mut self) -> Option<()> {
        loop {
            self.skip(b"[")?;
            for _ in 0..3 {
                self.signed()?;
                self.skip(b",")?;
            }
            i16::try_from(self.signed()?).ok()?;
            self.skip(b",")?;
            i32::try_from(self.signed()?).ok()?;
            self.skip(b"]")?;
            if self.skip(b",").is_none() {
                return self.skip(b"]");
            }
        }
    }

    /// Consumes the fetch metadata, and stores the part that describes the request in `event`.
    fn response(&mut self, event: &mut Event) -> Option<FetchResponse> {
        self.skip(b"{\"from\":")?;
        let from = self.signed()?;
        self.skip(b",\"hw\":")?;
        let hw = self.signed()?;
        self.skip(b",\"log_start\":")?;
        self.signed()?;
        self.skip(b",\"replica\":")?;
        let replica = i32::try_from(self.signed()?).ok()?;
        self.skip(b",\"incarnation\":")?;
        let incarnation = self.number()?;
        self.skip(b",\"leader_epoch\":")?;
        let leader_epoch = i32::try_from(self.signed()?).ok()?;
        self.skip(b",\"final\":")?;
        let is_final = match self.skip(b"true") {
            Some(()) => true,
            None => self.skip(b"false").map(|()| false)?,
        };
        event.barrier = is_final;
        event.any_replica = self.skip(b",\"any_replica\":true").is_some();
        if self.skip(b",\"batches\":[").is_some() {
            self.skip_batches()?;
        }
        self.skip(b"}")?;
        Some(FetchResponse {
            from,
            hw,
            replica,
            incarnation,
            leader_epoch,
            is_final,
        })
    }
}
