//! Reads and writes histories in [EDN](https://github.com/edn-format/edn), the format of Jepsen,
//! Elle and Knossos.
//!
//! # From EDN to JSON
//! | EDN | JSON |
//! |---|---|
//! | keyword `:a`, symbol `a`, string `"a"`, character `\a` | `"a"` |
//! | vector, list, set (in file order) | array |
//! | map | object, with keys converted to strings (`0` becomes `"0"`) |
//! | `nil`, `true`, `1`, `1N`, `1.5`, `1.5M`, `0x1f` | the same value |
//! | integers beyond 64 bits, ratios, long decimals, `##Inf` | their text |
//! | `#tag form`, `^meta form` | `form` |
//! | `#_ form`, comments | ignored |
//!
//! A keyword therefore equals the string with the same name. A map that has both `0` and `"0"` as
//! keys is rejected.
//!
//! # From JSON to EDN
//! Field names, the values of `:type` and `:f`, `:nemesis`, and micro-operation names (`:send`,
//! `:poll`, `:append`, `:r`, `:w`) become keywords, as Elle and Knossos expect. Other strings,
//! including the keys of nested maps, stay strings. The header is written as the comment `;;
//! plimsoll {json}`, so a round trip through EDN preserves the history.

mod atom;
mod op;
mod parse;
mod reader;
mod split;
mod text;
mod write;

pub use reader::EdnReader;
pub use write::{write_header, write_op};

pub(super) use parse::{ParseError, parse_value};

/// The maximum nesting depth. It is below the limit of `serde_json`, so converted histories can be
/// read back.
const MAX_DEPTH: usize = 120;

/// The prefix of the comment that contains the header.
const HEADER_PREFIX: &str = "; plimsoll {";

#[cfg(test)]
mod tests;
