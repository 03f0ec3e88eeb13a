//! Finds an input inside a dead letter such as `{"error":"timeout","payload":{"order":7}}`.

use std::collections::BTreeSet;

use serde_json::Value as Json;

use super::id_field;

/// Returns the id of the only input that the JSON `text` contains, as a string or as an object.
/// `value` returns the value of an input.
pub(super) fn find_input(text: &str, value: &dyn Fn(i64) -> Vec<u8>) -> Option<i64> {
    // If the inputs are plain numbers, a status code in `text` can also match an input. With
    // several matches, there is no way to tell which one is the real input.
    let ids = find_all(&serde_json::from_str(text).ok()?, value);
    if ids.len() > 1 {
        return None;
    }
    ids.first().copied()
}

fn find_all(json: &Json, value: &dyn Fn(i64) -> Vec<u8>) -> BTreeSet<i64> {
    let is_input = |id: &i64| {
        let value = value(*id);
        // An `--input-file` sample without `{id}` has the same value for every id, so it would
        // match any number. Require the value to contain the id.
        let has_id = String::from_utf8_lossy(&value).contains(&id.to_string());
        has_id
            && (json.as_str().is_some_and(|text| text.as_bytes() == value)
                || json.is_object()
                    && serde_json::from_slice::<Json>(&value)
                        .is_ok_and(|input| has_fields(json, &input)))
    };
    let text = json.to_string();
    let mut numbers = text
        .split(|c: char| !c.is_ascii_digit())
        .filter_map(id_field::id_in);

    match (numbers.find(is_input), json) {
        (Some(id), _) => BTreeSet::from([id]),
        (_, Json::Object(members)) => members
            .values()
            .flat_map(|member| find_all(member, value))
            .collect(),
        (_, Json::Array(items)) => items
            .iter()
            .flat_map(|item| find_all(item, value))
            .collect(),
        (_, Json::String(text)) if text.starts_with('{') => {
            find_input(text, value).into_iter().collect()
        }
        _ => BTreeSet::new(),
    }
}

/// Returns whether `json` has all fields of `input`. It may have more, such as the error.
fn has_fields(json: &Json, input: &Json) -> bool {
    let fields = input.as_object();
    fields.is_some_and(|fields| {
        fields
            .iter()
            .all(|(name, value)| json.get(name) == Some(value))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_only_a_whole_input() {
        let value = |id| format!(r#"{{"quantity":2,"order":{id}}}"#).into_bytes();
        for (text, id) in [
            (
                r#"{"attempt":3,"payload":{"order":7,"quantity":2}}"#,
                Some(7),
            ),
            (r#"{"raw":"{\"order\": 7, \"quantity\": 2}"}"#, Some(7)),
            (r#"{"error":"503","order":7,"quantity":2}"#, Some(7)),
            (r#"{"attempt":3,"order":7}"#, None),
        ] {
            assert_eq!(find_input(text, &value), id, "{text}");
        }
    }

    #[test]
    fn does_not_guess_between_two_numbers() {
        let value = |id: i64| id.to_string().into_bytes();
        assert_eq!(find_input(r#"{"code":500,"raw":"7"}"#, &value), Some(7));
        assert_eq!(find_input(r#"{"code":"500","raw":"7"}"#, &value), None);
    }
}
