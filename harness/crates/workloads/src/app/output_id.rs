//! Finds the ids of the inputs in an output record.

use std::fmt;
use std::str::FromStr;

use plimsoll_schemas::first_avro_number;
use regex_lite::Regex;
use serde_json::Value as Json;

use super::{RecordTemplate, id_field, uuid};
use crate::pipeline::Record;

/// The part of an output record that holds the id.
///
/// That part must be a copy of the input value, or contain the UUID of one input, or exactly one number, as
/// `order-17` does. Only the last digits of a long number are the id.
#[derive(Clone, Debug)]
pub enum OutputId {
    /// The whole value.
    Value,
    /// The key.
    Key,
    /// The last header with this name.
    Header(String),
    /// A JSON pointer (RFC 6901) into the value. An array holds one id per element.
    Json(String),
    /// Every match in the value, or its first group if the pattern has one.
    Regex(Regex),
    /// The first field of an Avro record, which can be read without its schema.
    FirstAvroField,
}

impl OutputId {
    /// Returns the ids in a record, or nothing if it has no recognizable id. It is given as it is `stored`, and
    /// with its value `decoded`.
    pub(super) fn extract(
        &self,
        stored: &Record,
        decoded: &Record,
        template: &RecordTemplate,
    ) -> Vec<i64> {
        let fields = self.fields(stored, decoded);
        let id = |field: &String| {
            // The default template would take all digits of a long number.
            let copied = template.id_in(field);
            (copied.and_then(|id| id_field::id_in(&id.to_string())))
                .or_else(|| uuid::id_in(field))
                .or_else(|| only_number(field))
        };
        fields.iter().filter_map(id).collect()
    }

    fn fields(&self, stored: &Record, record: &Record) -> Vec<String> {
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let value = record.value.as_deref().unwrap_or_default();
        match self {
            Self::Value => vec![text(value)],
            Self::Key => Vec::from_iter(record.key.as_deref().map(text)),
            Self::Header(wanted) => {
                let header = record.headers.iter().rfind(|(name, _)| name == wanted);
                Vec::from_iter(header.map(|(_, value)| text(value)))
            }
            Self::FirstAvroField => {
                let number = stored.value.as_deref().and_then(first_avro_number);
                Vec::from_iter(number.map(|number| number.to_string()))
            }
            Self::Json(pointer) => json_fields(value, pointer),
            Self::Regex(pattern) => pattern
                .captures_iter(&text(value))
                .filter_map(|groups| groups.get(usize::from(groups.len() > 1)))
                .map(|group| group.as_str().to_owned())
                .collect(),
        }
    }
}

fn json_fields(value: &[u8], pointer: &str) -> Vec<String> {
    let text = |field: &Json| {
        field
            .as_str()
            .map_or_else(|| field.to_string(), str::to_owned)
    };
    let json: Json = serde_json::from_slice(value).unwrap_or_default();
    match json.pointer(pointer) {
        Some(Json::Array(elements)) => elements.iter().map(text).collect(),
        field => Vec::from_iter(field.map(text)),
    }
}

fn only_number(text: &str) -> Option<i64> {
    // Binary data contains ASCII digits by chance.
    let is_binary =
        |c: char| c == char::REPLACEMENT_CHARACTER || c.is_control() && !c.is_whitespace();
    let digits = text.trim_matches(|c: char| !c.is_ascii_digit() && !is_binary(c));
    id_field::id_in(digits)
}

impl FromStr for OutputId {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.split_once(':') {
            None if text == "value" => Ok(Self::Value),
            None if text == "key" => Ok(Self::Key),
            None if text == "first-avro-field" => Ok(Self::FirstAvroField),
            Some(("header", name)) if !name.is_empty() => Ok(Self::Header(name.to_owned())),
            Some(("json", pointer)) if pointer.is_empty() || pointer.starts_with('/') => {
                Ok(Self::Json(pointer.to_owned()))
            }
            Some(("json", _)) => {
                Err("a JSON pointer starts with '/', as in json:/order/id".to_owned())
            }
            Some(("regex", pattern)) if !pattern.is_empty() => Regex::new(pattern)
                .map(Self::Regex)
                .map_err(|error| format!("invalid regular expression: {error}")),
            _ => Err("expected value, key, header:NAME, json:POINTER or regex:PATTERN".to_owned()),
        }
    }
}

impl fmt::Display for OutputId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Value => f.write_str("value"),
            Self::Key => f.write_str("key"),
            Self::FirstAvroField => f.write_str("first-avro-field"),
            Self::Header(name) => write!(f, "header:{name}"),
            Self::Json(pointer) => write!(f, "json:{pointer}"),
            Self::Regex(pattern) => write!(f, "regex:{pattern}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn extracts_ids_and_never_chooses_between_numbers() {
        let template = "v2 {id}".parse().unwrap();
        let json = r#"{"order":{"id":"o-7"},"batch":[8,9],"price":1.5}"#;
        for (source, value, ids) in [
            ("value", "done 7\n", &[7][..]),
            ("value", "v2 7", &[7]),
            ("value", "v3 7", &[]),
            ("value", "\0\x017", &[]),
            ("first-avro-field", "\0\0\0\0\x01\x0e\x02", &[7]),
            ("key", "7", &[3]),
            ("header:trace", "7", &[4]),
            ("header:other", "7", &[]),
            ("json:/order/id", json, &[7]),
            ("json:/batch", json, &[8, 9]),
            ("json:/price", json, &[]),
            ("json:/id", "{7", &[]),
            (r"regex:v1=(\d+)", "v1=7 v2=8 v1=9", &[7, 9]),
            (r"regex:\d+$", "1 7", &[7]),
        ] {
            let record = Record {
                key: Some("order-3".into()),
                value: Some(value.into()),
                headers: vec![("trace".to_owned(), "4".into())],
            };
            let parsed: OutputId = source.parse().unwrap();
            assert_eq!(
                parsed.extract(&record, &record, &template),
                ids,
                "{source} {value}"
            );
            assert_eq!(parsed.to_string(), source);
        }
    }

    #[test]
    fn a_long_number_ends_with_the_id_even_if_the_template_is_a_plain_number() {
        let record = Record {
            value: Some(r#"{"order":1843920117200000017}"#.into()),
            ..Record::default()
        };
        let place = OutputId::Json("/order".to_owned());
        let template = "{id}".parse().unwrap();
        assert_eq!(place.extract(&record, &record, &template), [17]);
    }

    #[test]
    fn rejects_malformed_sources() {
        for text in ["", "header:", "json:id", "regex:(", "key:1"] {
            assert!(text.parse::<OutputId>().is_err(), "{text}");
        }
    }
}
