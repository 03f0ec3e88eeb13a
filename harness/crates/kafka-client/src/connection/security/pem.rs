//! Reads and writes PEM. Unlike RFC 7468, a block may be on one line, as it is in a properties file.

use anyhow::{Context, Result};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;

/// Returns the label and the contents of each block.
pub(crate) fn blocks(text: &str) -> Result<Vec<(&str, Vec<u8>)>> {
    let blocks = text.split("-----BEGIN ").skip(1).map(|block| {
        let (label, rest) = block.split_once("-----")?;
        let (body, _) = rest.split_once("-----END ")?;
        let body: String = body.split_whitespace().collect();
        Some((label, STANDARD.decode(body).ok()?))
    });
    blocks.collect::<Option<_>>().with_context(|| {
        if text.contains("Proc-Type: 4,ENCRYPTED") {
            "the key has OpenSSL's legacy encryption; convert it with `openssl pkcs8 -topk8`"
        } else {
            "a PEM block is truncated or is not Base64"
        }
    })
}

pub(crate) fn encode(label: &str, der: &[u8]) -> String {
    let lines = der.chunks(48).map(|chunk| STANDARD.encode(chunk) + "\n");
    let body: String = lines.collect();
    format!("-----BEGIN {label}-----\n{body}-----END {label}-----\n")
}
