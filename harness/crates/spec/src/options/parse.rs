//! Parsers for simple option values. An error describes what was expected.

use std::fmt::Display;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::str::FromStr;

use plimsoll_broker::core::bugs::Bug;
use plimsoll_checkers::history::pipeline::{Irregularity, OutputsPerInput};
use plimsoll_engine::duration::{Duration, parse_duration};
use plimsoll_engine::forward::Forwards;
use plimsoll_engine::session::UNTIL_STOPPED_MS;
use plimsoll_systems::client_library::{ClientChoice, Library};
use plimsoll_systems::{SystemChoice, SystemProperties};
use plimsoll_workloads::pipeline::{InputChoice, OutputChoice};
use strum::VariantNames;

use super::config_names::{nearest_name, unknown_name};
use super::error::ValueError;

/// The smallest record value, in bytes, that can hold the record's number.
const SIZE_MIN: u32 = 10;
const SIZE_MAX: u32 = 4 << 20;
const SITE_LATENCY_MS_MAX: u64 = 1000;

/// Returns a parser for numbers in `range`.
pub(super) fn number<T: FromStr + PartialOrd + Display>(
    range: RangeInclusive<T>,
) -> impl Fn(&str) -> Result<T, ValueError> {
    move |text| {
        let number = text.parse().ok().filter(|number| range.contains(number));
        number.ok_or_else(|| {
            ValueError::expected(format!(
                "a number from {} to {}",
                range.start(),
                range.end()
            ))
        })
    }
}

/// Returns a parser for the variants of an enum that have these `names` in a history.
pub(super) fn variant<T: serde::de::DeserializeOwned>(
    names: &[&str],
) -> impl Fn(&str) -> Result<T, ValueError> {
    move |text| match serde_json::from_value(text.into()) {
        Ok(value) if names.contains(&text) => Ok(value),
        _ => Err(ValueError::expected(format!("one of {}", names.join(", ")))),
    }
}

pub(super) fn boolean(text: &str) -> Result<bool, ValueError> {
    text.parse()
        .map_err(|_| ValueError::expected("true or false"))
}

pub(super) fn path(text: &str) -> Result<PathBuf, ValueError> {
    match text {
        "" => Err(ValueError::expected("a path")),
        _ => Ok(text.into()),
    }
}

pub(super) fn kafka_version(text: &str) -> Result<String, ValueError> {
    plimsoll_systems::check_version(text)?;
    Ok(text.to_owned())
}

pub(super) fn command(text: &str) -> Result<String, ValueError> {
    match text.trim() {
        "" => Err(ValueError::expected("a shell command")),
        _ => Ok(text.to_owned()),
    }
}

/// Checks each item of a comma-separated list, and removes the spaces around it.
fn list(
    text: &str,
    item: impl Fn(&str) -> Result<String, ValueError>,
) -> Result<String, ValueError> {
    let items = text.split(',').map(|text| item(text.trim()));
    Ok(items.collect::<Result<Vec<_>, _>>()?.join(","))
}

pub(super) fn files(text: &str) -> Result<String, ValueError> {
    list(text, |file| path(file).map(|_| file.to_owned()))
}

pub(super) fn fields(text: &str) -> Result<String, ValueError> {
    list(text, |field| match field {
        "" => Err(ValueError::expected(
            "fields as a finding names them, such as /cache_hit,word 2",
        )),
        _ => Ok(field.to_owned()),
    })
}

/// Parses the names of what may stop during a watch.
pub(super) fn activities(text: &str) -> Result<String, ValueError> {
    list(text, |item| {
        let is_valid = match item.split_once(':') {
            Some(("topic" | "group", name)) => !name.is_empty(),
            Some(("broker" | "controller", id)) => id == "*" || id.parse::<u32>().is_ok(),
            _ => item == "controllers",
        };
        if is_valid {
            Ok(item.to_owned())
        } else {
            Err(ValueError::expected(
                "topic:NAME, group:NAME, broker:ID, controller:ID or controllers",
            ))
        }
    })
}

pub(super) fn http_url(text: &str) -> Result<String, ValueError> {
    match url::Url::parse(text) {
        Ok(url) if url.scheme() == "http" && !url.authority().contains('@') => Ok(text.to_owned()),
        _ => Err(ValueError::expected(
            "a URL without TLS or a password, such as http://localhost:8081",
        )),
    }
}

pub(super) fn subjects(text: &str) -> Result<String, ValueError> {
    list(text, |subject| match subject {
        "" => Err(ValueError::expected(
            "subjects such as orders-value, or none",
        )),
        _ => Ok(subject.to_owned()),
    })
}

pub(super) fn irregularities(text: &str) -> Result<String, ValueError> {
    if text == "none" {
        return Ok(text.to_owned());
    }
    list(text, |name| match name.parse::<Irregularity>() {
        Ok(_) => Ok(name.to_owned()),
        Err(_) => Err(ValueError::expected(
            "offset-gaps, aborted-transactions or tombstones, or else none",
        )),
    })
}

pub(super) fn outputs_per_input(text: &str) -> Result<OutputsPerInput, ValueError> {
    match text {
        "latest" => Ok(OutputsPerInput::Latest),
        _ => number(1..=1000)(text)
            .map(OutputsPerInput::Each)
            .map_err(|error| ValueError::Refused(format!("{error}, or latest"))),
    }
}

/// Parses a Kafka topic name that is short enough for a partition's directory name.
pub(super) fn topic(text: &str) -> Result<String, ValueError> {
    let is_legal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
    let is_valid = (1..=200).contains(&text.len()) && text.chars().all(is_legal);
    if is_valid && text != "." && text != ".." {
        Ok(text.to_owned())
    } else {
        Err(ValueError::expected(
            "1 to 200 letters, digits, '.', '_' or '-'",
        ))
    }
}

/// Parses topic names, or the address of another kind of input.
pub(super) fn input(text: &str) -> Result<String, ValueError> {
    let choice = InputChoice {
        target: text.to_owned(),
        command: None,
    };
    if !choice.properties().is_consumed {
        return Ok(text.to_owned());
    }
    if text.contains("://") {
        let examples = InputChoice::examples().join(" or ");
        return Err(ValueError::expected(format!(
            "a topic, or a URL such as {examples}"
        )));
    }
    topics(text)
}

/// Parses comma-separated topic names.
pub(super) fn topics(text: &str) -> Result<String, ValueError> {
    list(text, topic)
}

/// Parses a topic, or the address of another kind of output.
pub(super) fn output(text: &str) -> Result<String, ValueError> {
    let choice = OutputChoice {
        target: Some(text.to_owned()),
        command: None,
    };
    if choice.properties().is_in_cluster {
        topic(text)
    } else {
        Ok(text.to_owned())
    }
}

pub(super) fn system(text: &str) -> Result<SystemChoice, ValueError> {
    let known = Vec::from_iter(SystemProperties::listed().map(|system| system.name));
    SystemChoice::parse(text).map_err(|error| typo("system", text, &known).unwrap_or(error).into())
}

pub(super) fn client(text: &str) -> Result<ClientChoice, ValueError> {
    ClientChoice::parse(text).map_err(|error| {
        typo("client", text, Library::VARIANTS)
            .unwrap_or(error)
            .into()
    })
}

/// Returns the message for a `NAME` or `NAME:VERSION` whose name is nearly one of the `known` ones.
fn typo(noun: &str, text: &str, known: &[&str]) -> Option<String> {
    let name = text.split_once(':').map_or(text, |(name, _)| name);
    let meant = nearest_name(name, known.iter().copied())?;
    Some(unknown_name(noun, name, [meant], "systems"))
}

/// Parses comma-separated bug names. Some bugs have an effect only in combination.
pub(super) fn bugs(text: &str) -> Result<String, ValueError> {
    let known = Bug::ALL.map(Bug::name);
    list(text, |name| {
        if known.contains(&name) {
            Ok(name.to_owned())
        } else {
            Err(unknown_name("bug", name, known, "bugs").into())
        }
    })
}

/// Parses a size in bytes, with an optional unit.
pub(super) fn record_size(text: &str) -> Result<u32, ValueError> {
    let digits = text.trim_end_matches(char::is_alphabetic);
    let factor = match text[digits.len()..].to_lowercase().as_str() {
        "" | "b" => Some(1),
        "kb" => Some(1000),
        "k" | "kib" => Some(1 << 10),
        "mb" => Some(1_000_000),
        "m" | "mib" => Some(1 << 20),
        _ => None,
    };
    factor
        .and_then(|factor| digits.trim().parse::<u32>().ok()?.checked_mul(factor))
        .filter(|size| (SIZE_MIN..=SIZE_MAX).contains(size))
        .ok_or_else(|| {
            ValueError::expected(format!("{SIZE_MIN} bytes to 4MiB, such as 500 or 16KiB"))
        })
}

/// Parses a duration, or `none` for a run that only a signal ends.
pub(super) fn time_limit(text: &str) -> Result<Duration, ValueError> {
    match text {
        "none" => Ok(Duration {
            ms: UNTIL_STOPPED_MS,
        }),
        _ => Ok(parse_duration(text)?),
    }
}

pub(super) fn site_latency(text: &str) -> Result<Duration, ValueError> {
    let latency = parse_duration(text)?;
    if latency.ms <= SITE_LATENCY_MS_MAX {
        Ok(latency)
    } else {
        Err(ValueError::expected(format!(
            "up to {SITE_LATENCY_MS_MAX}ms, such as 20ms; a number without a unit is seconds"
        )))
    }
}

pub(super) fn forwards(text: &str) -> Result<Forwards, ValueError> {
    match text {
        "" => Ok(Forwards::default()),
        _ => Ok(Forwards::parse(text)?),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_kind_of_input_gets_a_valid_example_of_each_known_one() {
        let error = input("ftp://localhost/orders").unwrap_err().to_string();
        for example in InputChoice::examples() {
            assert!(error.contains(example), "{error}");
            assert_eq!(input(example).unwrap(), example);
        }
    }
}
