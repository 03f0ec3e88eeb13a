//! The UUID that stands for an id.
//!
//! It is a valid UUID of version 4, such as `81af14c1-706c-496d-8000-000000000017` for input 17. The first group
//! is a hash, because applications shorten UUIDs or shard by them. The last is the id in decimal, so that a
//! reader finds an input in a log.

use std::sync::LazyLock;

use regex_lite::Regex;

/// Any UUID, as a pattern.
pub(super) const PATTERN: &str = "[0-9a-fA-F]{8}(?:-?[0-9a-fA-F]{4}){3}-?[0-9a-fA-F]{12}";
const MIDDLE: &str = "706c-496d-8000";

pub(super) fn of(id: i64) -> String {
    // Knuth's multiplicative hash, which differs for all ids of a run.
    let hash = id.unsigned_abs().wrapping_mul(2_654_435_761) & u64::from(u32::MAX);
    format!("{hash:08x}-{MIDDLE}-{id:012}")
}

/// Returns the id for which `text` has a UUID, in either case and with or without hyphens. Returns `None` if it has
/// those of several ids, because one of them may only be a reference to another input.
pub(super) fn id_in(text: &str) -> Option<i64> {
    static OURS: LazyLock<Option<Regex>> = LazyLock::new(|| {
        Regex::new(&format!("(?i){}-?([0-9]{{12}})", MIDDLE.replace('-', "-?"))).ok()
    });
    let matches = OURS.as_ref()?.captures_iter(text);
    let mut ids = matches.filter_map(|groups| groups[1].parse().ok());
    let first = ids.next()?;
    ids.all(|id| id == first).then_some(first)
}

/// Returns whether `text` is a UUID with hyphens.
pub(super) fn is_uuid(text: &str) -> bool {
    let is_hex = |group: &str| group.bytes().all(|byte| byte.is_ascii_hexdigit());
    text.split('-').map(str::len).eq([8, 4, 4, 4, 12]) && text.split('-').all(is_hex)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_is_recognized_in_every_spelling_of_its_uuid_and_in_no_other() {
        let uuid = of(17);
        assert!(is_uuid(&uuid) && uuid.ends_with("-496d-8000-000000000017"));
        for (text, id) in [
            (format!("\0H{uuid}9 {uuid}"), Some(17)),
            (uuid.to_uppercase().replace('-', ""), Some(17)),
            (format!("{uuid} follows {}", of(16)), None),
            ("5c2f1a63-1111-496d-8000-000000000017".to_owned(), None),
        ] {
            assert_eq!(id_in(&text), id, "{text}");
        }
    }
}
