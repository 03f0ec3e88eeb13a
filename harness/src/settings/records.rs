//! `--record-size` and `--compression`.

use clap::ValueEnum;

/// Room for the record's number.
const SIZE_MIN: u32 = 10;
const SIZE_MAX: u32 = 4 << 20;

/// The producer's `compression.type`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum Compression {
    #[default]
    None,
    Gzip,
    Snappy,
    Lz4,
    Zstd,
}

impl Compression {
    /// Kafka's name of the codec.
    pub fn name(self) -> &'static str {
        match self {
            Compression::None => "none",
            Compression::Gzip => "gzip",
            Compression::Snappy => "snappy",
            Compression::Lz4 => "lz4",
            Compression::Zstd => "zstd",
        }
    }
}

/// Parses a size in bytes, with an optional unit.
pub(super) fn parse_record_size(text: &str) -> Result<u32, String> {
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
        .ok_or_else(|| format!("expected {SIZE_MIN} bytes to 4MiB, such as 500 or 16KiB"))
}
