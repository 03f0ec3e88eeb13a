//! Finds the field that identifies each of the user's own records, and gives it the id of an input.

use std::collections::BTreeSet;

use serde_json::Value as Json;

use super::uuid;

/// Each candidate costs a short run.
const CANDIDATES_MAX: usize = 3;

/// Returns the pointers of the fields that may identify the `samples`, the most likely first. Such a field has
/// another value in each of them, and is a UUID or has the name of an id.
pub(super) fn candidates(samples: &[Json]) -> Vec<String> {
    let mut pointers = samples.first().map(pointers).unwrap_or_default();
    pointers.retain(|pointer| {
        let ids = samples.iter().filter_map(|sample| {
            let field = sample.pointer(pointer)?;
            let is_id = is_name_of_id(pointer) || field.as_str().is_some_and(uuid::is_uuid);
            (is_id && with_id(field, 1).is_some()).then(|| field.to_string())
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
pub(super) fn with_id(field: &Json, id: i64) -> Option<Json> {
    if field.is_u64() {
        return Some(id.into());
    }
    let text = field.as_str()?;
    if uuid::is_uuid(text) {
        return Some(uuid::of(id).into());
    }
    let digits = text.trim_matches(|c: char| !c.is_ascii_digit());
    digits.parse::<u64>().ok()?;
    let width = digits.len();
    Some(text.replacen(digits, &format!("{id:0width$}"), 1).into())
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
            assert_eq!(with_id(&field, 17), expected);
        }
    }
}
