//! Tests that a corrupted history gives an error or a verdict, and never a panic.

use std::path::Path;

use plimsoll_checkers::guarantees::Guarantees;
use plimsoll_checkers::history::HistoryReader;
use plimsoll_checkers::{check, evaluate};

use crate::rng::Rng;

/// Boundary values that are likely to cause overflows.
const NUMBERS: [&str; 8] = [
    "-9223372036854775808",
    "9223372036854775807",
    "18446744073709551615",
    "-1",
    "0",
    "4294967295",
    "1e308",
    "99999999999999999999999999",
];

fn produces_verdict(bytes: &[u8]) -> bool {
    let mut reader = HistoryReader::new();
    if reader.push_bytes(bytes).is_err() {
        return false;
    }
    let Ok(history) = reader.finish() else {
        return false;
    };
    let guarantees = history
        .header()
        .map_or_else(Guarantees::unspecified, |header| header.guarantees.clone());
    let verdict = evaluate(check(&history), &guarantees);
    serde_json::to_string(&verdict).is_ok()
}

/// Replaces a random number in `text` with a boundary value.
fn with_number(text: &[u8], rng: &mut Rng) -> Vec<u8> {
    let begin = rng.below(text.len());
    let Some(at) = text[begin..].iter().position(u8::is_ascii_digit) else {
        return text.to_vec();
    };
    let at = begin + at;
    let length = text[at..]
        .iter()
        .take_while(|byte| byte.is_ascii_digit())
        .count();
    let number = NUMBERS[rng.below(NUMBERS.len())];
    [&text[..at], number.as_bytes(), &text[at + length..]].concat()
}

/// Drops, repeats or swaps a line.
fn with_lines_moved(text: &[u8], rng: &mut Rng) -> Vec<u8> {
    let mut lines: Vec<&[u8]> = text.split_inclusive(|byte| *byte == b'\n').collect();
    let (first, second) = (rng.below(lines.len()), rng.below(lines.len()));
    match rng.below(3) {
        0 => _ = lines.remove(first),
        1 => lines.insert(first, lines[second]),
        _ => lines.swap(first, second),
    }
    lines.concat()
}

#[test]
fn mutated_histories_end_in_an_error_or_a_verdict() {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden");
    let mut rng = Rng::new(7);
    let (mut verdicts, mut errors) = (0, 0);
    for entry in std::fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.extension().is_none_or(|end| end != "jsonl") {
            continue;
        }
        let original = std::fs::read(&path).unwrap();
        for _ in 0..40 {
            let mut text = original.clone();
            for _ in 0..1 + rng.below(3) {
                text = match rng.below(4) {
                    0 => with_lines_moved(&text, &mut rng),
                    1 => {
                        let at = rng.below(text.len());
                        text[at] = rng.below(256) as u8;
                        text
                    }
                    _ => with_number(&text, &mut rng),
                };
            }
            if produces_verdict(&text) {
                verdicts += 1;
            } else {
                errors += 1;
            }
        }
    }
    assert!(
        verdicts > 500 && errors > 500,
        "{verdicts} verdicts, {errors} errors"
    );
}
