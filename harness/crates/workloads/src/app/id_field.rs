//! Finds the field that identifies each of the user's own records, and gives it the id of an input.

use std::collections::BTreeSet;

use serde_json::Value as Json;

use super::uuid;

/// Each candidate costs a short run.
const CANDIDATES_MAX: usize = 3;
/// An id takes the last this many digits of a number. Those before them can stay as the user's record has them.
const ID_DIGITS: usize = 8;

/// Returns the pointers of the fields that may identify the `samples`, the most likely first. Such a field has
/// another value in each of them, and is a UUID or has the name of an id.
pub(super) fn candidates(samples: &[Json]) -> Vec<String> {
    let mut pointers = samples.first().map(pointers).unwrap_or_default();
    pointers.retain(|pointer| {
        let ids = samples.iter().filter_map(|sample| {
            let field = sample.pointer(pointer)?;
            let is_id = is_name_of_id(pointer) || field.as_str().is_some_and(uuid::is_uuid);
            (is_id && with_id(field, 1, false).is_some()).then(|| field.to_string())
        });
        BTreeSet::from_iter(ids).len() == samples.len()
    });
    // A field such as `user_id` more often refers to something else than `id` or `event_id` does.
    pointers.sort_by_key(|pointer| {
        let name = name(pointer).to_lowercase().replace(['_', '-'], "");
        let is_own = ["id", "uuid", "eventid", "messageid"].contains(&name.as_str());
        (!is_own, pointer.matches('/').count())
    });
    pointers.truncate(CANDIDATES_MAX);
    pointers
}

/// Returns the pointers of all values in `json` that are not objects. An array counts as one value.
pub(super) fn pointers(json: &Json) -> Vec<String> {
    let Json::Object(members) = json else {
        return vec![String::new()];
    };
    let mut all = Vec::new();
    for (name, member) in members {
        let name = name.replace('~', "~0").replace('/', "~1");
        all.extend(pointers(member).iter().map(|rest| format!("/{name}{rest}")));
    }
    all
}

fn name(pointer: &str) -> &str {
    pointer.rsplit('/').next().unwrap_or_default()
}

fn is_name_of_id(pointer: &str) -> bool {
    let name = name(pointer);
    let suffixes = ["_id", "-id", "Id", "ID"];
    name == "id" || suffixes.iter().any(|suffix| name.ends_with(suffix))
}

/// Returns `id` in the form of `field`: a number, a UUID, or a text with one number such as `ORD-0042`.
/// If it `keeps_length`, a [long](is_long) number loses only its last digits.
pub(super) fn with_id(field: &Json, id: i64, keeps_length: bool) -> Option<Json> {
    if field.as_str().is_some_and(uuid::is_uuid) {
        return Some(uuid::of(id).into());
    }
    let digits = digits_of(field)?;
    let kept = if keeps_length {
        digits.len().saturating_sub(ID_DIGITS)
    } else {
        0
    };
    let width = digits.len() - kept;
    let new = format!("{}{id:0width$}", &digits[..kept]);
    Some(match field.as_str() {
        Some(text) => text.replacen(&digits, &new, 1).into(),
        None => new.parse::<u64>().ok()?.into(),
    })
}

/// Returns whether `field` has a number with more digits than an id takes. Such a number may not fit in 32 bits,
/// or in a float.
pub(super) fn is_long(field: &Json) -> bool {
    digits_of(field).is_some_and(|digits| digits.len() > ID_DIGITS)
}

/// Returns the digits of the one number that `field` is or contains.
fn digits_of(field: &Json) -> Option<String> {
    if field.is_u64() {
        return Some(field.to_string());
    }
    let digits = field.as_str()?.trim_matches(|c: char| !c.is_ascii_digit());
    digits.parse::<u64>().ok()?;
    Some(digits.to_owned())
}

/// Returns the id at the end of `digits`, unless they are not a number.
pub(super) fn id_in(digits: &str) -> Option<i64> {
    digits.parse::<u64>().ok()?;
    digits[digits.len().saturating_sub(ID_DIGITS)..]
        .parse()
        .ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_candidate_looks_like_an_id_and_differs_in_all_samples() {
        let sample = |n: i64| {
            json!({
                "account_id": n, "shop_id": 1, "paid": n, "cents": n, "token_id": format!("a{n}b7"),
                "meta": {"eventId": format!("E-{n}"), "trace": uuid::of(n)},
            })
        };
        assert_eq!(
            candidates(&[sample(1), sample(2)]),
            ["/meta/eventId", "/account_id", "/meta/trace"]
        );
    }

    #[test]
    fn an_id_keeps_the_form_of_the_field() {
        for (field, expected) in [
            (json!(9000), Some(json!(17))),
            (json!("ORD-0042/a"), Some(json!("ORD-0017/a"))),
            (json!(uuid::of(3)), Some(json!(uuid::of(17)))),
            (json!("2026-ORD-1"), None),
            (json!(1.5), None),
        ] {
            assert_eq!(with_id(&field, 17, true), expected);
            assert!(!is_long(&field));
        }
    }

    #[test]
    fn a_long_number_can_keep_its_length() {
        let number = json!(1_843_920_117_254_311_936_u64);
        let long = json!(1_843_920_117_200_000_017_u64);
        assert!(is_long(&number));
        assert_eq!(with_id(&number, 17, false), Some(json!(17)));
        assert_eq!(id_in(&long.to_string()), Some(17));
        assert_eq!(with_id(&number, 17, true), Some(long));
        let text = with_id(&json!("T-202601081234"), 17, true);
        assert_eq!(text, Some(json!("T-202600000017")));
    }
}
