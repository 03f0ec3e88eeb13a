//! Builds English phrases and sentences.

pub use plimsoll_checkers::and_list;

use crate::numbers::count;

/// Capitalizes `text`, unless it starts with a name such as `acks=1`, `log-0` or `n1`.
pub fn capitalize(text: &str) -> String {
    let first_word = text.split(' ').next().unwrap_or("");
    let is_name = first_word.contains(|c: char| matches!(c, '=' | '-' | '0'..='9'));
    let mut chars = text.chars();
    match chars.next() {
        Some(first) if !is_name => first.to_uppercase().chain(chars).collect(),
        _ => text.to_owned(),
    }
}

/// Capitalizes `clause` and ends it with a period. An empty clause stays empty.
pub fn sentence(clause: &str) -> String {
    let is_complete = clause.is_empty() || clause.ends_with('.');
    capitalize(clause) + if is_complete { "" } else { "." }
}

/// Joins the non-empty `parts` with `separator`.
pub fn join(parts: impl IntoIterator<Item = impl AsRef<str>>, separator: &str) -> String {
    let mut joined = String::new();
    for part in parts {
        if !joined.is_empty() && !part.as_ref().is_empty() {
            joined += separator;
        }
        joined += part.as_ref();
    }
    joined
}

/// Groups the values of `pairs` by their keys, in order of first occurrence, so that each group can have
/// one sentence.
pub fn group<K: PartialEq, V>(pairs: impl IntoIterator<Item = (K, V)>) -> Vec<(K, Vec<V>)> {
    let mut groups: Vec<(K, Vec<V>)> = Vec::new();
    for (key, value) in pairs {
        match groups.iter_mut().find(|(known, _)| *known == key) {
            Some((_, values)) => values.push(value),
            None => groups.push((key, vec![value])),
        }
    }
    groups
}

/// Formats the nonzero counts as "3 on every replica, 1 unknown".
pub fn breakdown<'a>(counts: impl IntoIterator<Item = (u64, &'a str)>) -> String {
    let nonzero = counts.into_iter().filter(|(number, _)| *number > 0);
    join(
        nonzero.map(|(number, label)| format!("{} {label}", count(number))),
        ", ",
    )
}

/// Returns "was" or "were" to agree with `number`.
pub fn was_or_were(number: u64) -> &'static str {
    if number == 1 { "was" } else { "were" }
}

/// Returns `text` if `condition` holds, and otherwise an empty string, which reports omit.
pub fn text_if(condition: bool, text: impl Into<String>) -> String {
    if condition {
        text.into()
    } else {
        String::new()
    }
}

/// Shortens `text` to `max_chars` characters, the last of which is then an ellipsis.
pub fn truncate(text: &str, max_chars: usize) -> String {
    if text.chars().nth(max_chars).is_none() {
        return text.to_owned();
    }
    let prefix = text.chars().take(max_chars.saturating_sub(1));
    prefix.chain(['…']).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn truncates_at_character_boundaries() {
        assert_eq!(truncate("äöüß", 4), "äöüß");
        assert_eq!(truncate("äöüß!", 4), "äöü…");
    }

    #[test]
    fn a_sentence_keeps_the_spelling_of_a_name() {
        assert_eq!(sentence("n1 stayed offline"), "n1 stayed offline.");
        assert_eq!(sentence("no fault was injected"), "No fault was injected.");
    }

    #[test]
    fn formats_lists_of_any_length() {
        let lists = [0, 1, 2, 3].map(|length| and_list(&["a", "b", "c"][..length]));
        assert_eq!(lists, ["", "a", "a and b", "a, b and c"]);
    }
}
