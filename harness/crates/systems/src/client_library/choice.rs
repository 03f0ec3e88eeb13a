//! The client that `--client` selects.

use std::fmt;

use plimsoll_checkers::choice::UnknownChoice;
use plimsoll_console::secret::redact;
use strum::{Display, EnumString, IntoStaticStr, VariantNames};

use crate::kafka_version::{DEFAULT_VERSION, check_version};

/// The default of `retries` in kafka-clients and librdkafka.
const LIBRARY_DEFAULT_RETRIES: u32 = i32::MAX.unsigned_abs();

/// A client library with a bundled adapter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Display, EnumString, IntoStaticStr, VariantNames)]
#[strum(serialize_all = "kebab-case")]
#[strum(parse_err_ty = UnknownChoice, parse_err_fn = UnknownChoice::of::<Self>)]
pub enum Library {
    /// Apache Kafka's kafka-clients.
    Java,
    /// Confluent's Python binding of librdkafka.
    ConfluentKafka,
    /// `github.com/twmb/franz-go`.
    FranzGo,
    /// `github.com/IBM/sarama`.
    Sarama,
    /// The npm package `kafkajs`.
    #[strum(serialize = "kafkajs")]
    KafkaJs,
}

impl Library {
    /// Returns the name used in options and files.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns what the library is and what it requires, for `plimsoll list`.
    pub fn summary(self) -> &'static str {
        match self {
            Self::Java => "Apache Kafka's own client, kafka-clients. It requires a JDK and Maven.",
            Self::ConfluentKafka => "The Python binding of librdkafka. It requires Python and pip.",
            Self::FranzGo => "The Go client franz-go. It requires Go.",
            Self::Sarama => "The Go client Sarama. It requires Go.",
            Self::KafkaJs => "The JavaScript client KafkaJS. It requires Node.js and npm.",
        }
    }

    /// Returns the newest version that the adapter was tested with. Except for Java, it is the default.
    pub fn newest_version(self) -> &'static str {
        match self {
            Self::Java => DEFAULT_VERSION,
            Self::ConfluentKafka => "2.16.2",
            Self::FranzGo => "1.22.4",
            Self::Sarama => "1.62.0",
            Self::KafkaJs => "2.2.4",
        }
    }

    /// Returns whether its adapter can pause, seek, assign and change subscriptions.
    pub fn has_consumer_calls(self) -> bool {
        matches!(self, Self::Java | Self::ConfluentKafka | Self::FranzGo)
    }

    /// Returns whether its adapter seeks to the beginning by itself with `auto.offset.reset=none`.
    pub fn has_manual_reset(self) -> bool {
        self == Self::Java
    }

    /// Accepts only exact versions, because they name cache entries and appear in reports.
    fn parse_version(self, text: &str) -> Result<String, String> {
        let version = text.strip_prefix('v').unwrap_or(text);
        let numbered = version
            .split('.')
            .take_while(|part| part.starts_with(|c: char| c.is_ascii_digit()));
        let is_plain = version
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '-'));
        if numbered.count() >= 3
            && is_plain
            && (self != Self::Java || check_version(version).is_ok())
        {
            return Ok(version.to_owned());
        }
        Err(format!(
            "invalid version \"{text}\"; expected an exact one, such as java:4.1.0 or franz-go:1.20.7"
        ))
    }
}

/// The client that runs the workload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClientChoice {
    /// The built-in client, which sends exactly one request per operation.
    Raw,
    /// A bundled adapter, with the library's version if it is not the default.
    Library(Library, Option<String>),
    /// An external program that implements the protocol in docs/reference/clients.md.
    Exec(Vec<String>),
}

impl ClientChoice {
    /// Parses `raw`, `LIBRARY`, `LIBRARY:VERSION` or `exec:COMMAND`.
    ///
    /// # Errors
    /// If the client is unknown, or its argument is invalid.
    pub fn parse(text: &str) -> Result<ClientChoice, String> {
        let (name, rest) = match text.split_once(':') {
            Some((name, rest)) => (name, Some(rest)),
            None => (text, None),
        };
        if let Ok(library) = name.parse::<Library>() {
            let version = rest.map(|text| library.parse_version(text)).transpose()?;
            return Ok(ClientChoice::Library(library, version));
        }
        match (name, rest) {
            ("raw", None) => Ok(ClientChoice::Raw),
            ("librdkafka", _) => {
                Err("librdkafka runs through its Python binding; use confluent-kafka".to_owned())
            }
            ("exec", Some(command)) if !command.trim().is_empty() => Ok(ClientChoice::Exec(
                command.split_whitespace().map(str::to_owned).collect(),
            )),
            ("exec", _) => {
                Err("expected a command, such as \"exec:./my-producer ARGS\"".to_owned())
            }
            _ => Err(format!(
                "unknown client \"{text}\"; use raw, exec:COMMAND, or one of {} with an optional :VERSION (see `plimsoll list systems`)",
                Library::VARIANTS.join(", ")
            )),
        }
    }

    /// Returns whether the producer is a client library in a separate process.
    pub fn is_library(&self) -> bool {
        *self != ClientChoice::Raw
    }

    /// Returns the library, if its adapter is bundled.
    pub fn bundled(&self) -> Option<Library> {
        match self {
            ClientChoice::Library(library, _) => Some(*library),
            _ => None,
        }
    }

    /// Returns the retry limit to assume for a value of `--retries` if the client reports none.
    pub fn retries(&self, given: Option<u32>) -> u32 {
        match self {
            ClientChoice::Raw => given.unwrap_or(0),
            _ => given.unwrap_or(LIBRARY_DEFAULT_RETRIES),
        }
    }
}

/// The secrets in a command are redacted.
impl fmt::Display for ClientChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ClientChoice::Raw => write!(f, "raw"),
            ClientChoice::Library(library, None) => f.write_str(library.name()),
            ClientChoice::Library(library, Some(version)) => write!(f, "{library}:{version}"),
            ClientChoice::Exec(command) => write!(f, "exec:{}", redact(&command.join(" "))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn round_trips_through_display() {
        for text in ["raw", "sarama", "java:4.1.0", "exec:./mine --fast"] {
            assert_eq!(ClientChoice::parse(text).expect(text).to_string(), text);
        }
    }

    #[test]
    fn errors_show_the_expected_syntax() {
        for (text, hint) in [
            ("samara", "sarama"),
            ("librdkafka", "confluent-kafka"),
            ("kafkajs:latest", "exact"),
            ("sarama:1.2.3/../x", "exact"),
            ("exec:", "exec:./my-producer"),
            ("java:3.9", "java:4.1.0"),
        ] {
            let error = ClientChoice::parse(text).expect_err(text);
            assert!(error.contains(hint), "{text}: {error}");
        }
    }

    #[test]
    fn libraries_retry_by_default() {
        assert_eq!(ClientChoice::Raw.retries(None), 0);
        assert_eq!(ClientChoice::Exec(Vec::new()).retries(None), 2_147_483_647);
        assert_eq!(ClientChoice::Exec(Vec::new()).retries(Some(0)), 0);
    }
}
