//! Reads the `.properties` format, as specified by `java.util.Properties::load`.
//!
//! The `java-properties` crate is not used, because it rejects files that Kafka accepts: one with a
//! comment such as `# C:\users`, or with an escaped surrogate pair. It also drops a last line that
//! ends with a backslash, and would add `regex` and `encoding_rs` to the build.

use std::io::Read;
use std::path::Path;

const FILE_BYTES_MAX: u64 = 1 << 20;

/// Reads a file in UTF-8 or ISO 8859-1.
///
/// # Errors
/// If the file is unreadable or larger than 1 MiB.
pub fn read(path: &Path) -> Result<String, String> {
    let mut bytes = Vec::new();
    std::fs::File::open(path)
        .and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes))
        .map_err(|e| format!("cannot read the file: {e}"))?;
    if bytes.len() as u64 > FILE_BYTES_MAX {
        return Err("the file is larger than 1 MiB".to_owned());
    }
    // Kafka's tools read ISO 8859-1.
    let latin1 = |bytes: &[u8]| bytes.iter().copied().map(char::from).collect();
    Ok(String::from_utf8(bytes).unwrap_or_else(|e| latin1(e.as_bytes())))
}

/// Returns the entries in file order.
///
/// # Errors
/// On a malformed `\u` escape. The message does not quote the line, which may hold a secret.
pub fn parse(text: &str) -> Result<Vec<(String, String)>, String> {
    let mut entries = Vec::new();
    let mut lines = text
        .trim_start_matches('\u{feff}')
        .lines()
        .map(str::trim_start)
        .zip(1..);
    while let Some((line, number)) = lines.next() {
        if line.is_empty() || line.starts_with(['#', '!']) {
            continue;
        }
        let mut line = line.to_owned();
        while line.chars().rev().take_while(|c| *c == '\\').count() % 2 == 1 {
            line.pop();
            line.push_str(lines.next().map_or("", |(next, _)| next));
        }
        let malformed = || format!("line {number}: \\u must be followed by four hex digits");
        entries.push(entry(&line).ok_or_else(malformed)?);
    }
    Ok(entries)
}

fn entry(line: &str) -> Option<(String, String)> {
    let mut is_escaped = false;
    let end = line.find(|c: char| {
        let ends = !is_escaped && (c == '=' || c == ':' || c.is_whitespace());
        is_escaped = !is_escaped && c == '\\';
        ends
    });
    let (name, rest) = line.split_at(end.unwrap_or(line.len()));
    let rest = rest.trim_start();
    let value = rest.strip_prefix(['=', ':']).unwrap_or(rest);
    // Kafka trims values.
    Some((unescape(name)?, unescape(value)?.trim().to_owned()))
}

fn unescape(text: &str) -> Option<String> {
    let mut units = Vec::new();
    let mut chars = text.chars();
    while let Some(mut c) = chars.next() {
        if c == '\\' {
            c = match chars.next()? {
                'u' => {
                    units.push(u16::from_str_radix(chars.as_str().get(..4)?, 16).ok()?);
                    chars.nth(3);
                    continue;
                }
                't' => '\t',
                'n' => '\n',
                'r' => '\r',
                'f' => '\x0c',
                other => other,
            };
        }
        units.extend_from_slice(c.encode_utf16(&mut [0; 2]));
    }
    Some(String::from_utf16_lossy(&units))
}

#[cfg(test)]
mod tests {
    use super::parse;

    #[test]
    fn reads_comments_separators_continuations_and_escapes() {
        let text = "# c\\\n! c\n a = 1 \r\nb:x=y\nc two \\\n   lines\nd\\:e=\\u00e9\\\\\nf\\";
        let expected = [
            ("a", "1"),
            ("b", "x=y"),
            ("c", "two lines"),
            ("d:e", "é\\"),
            ("f", ""),
        ];
        let expected = expected.map(|(name, value)| (name.to_owned(), value.to_owned()));
        assert_eq!(parse(text), Ok(expected.to_vec()));
        assert!(parse("\na=\\u12").is_err_and(|error| error.starts_with("line 2")));
    }

    #[test]
    fn ignores_escapes_in_comments_and_joins_surrogate_pairs() {
        let entry = ("a".to_owned(), "\u{1f600}".to_owned());
        assert_eq!(parse("# C:\\users\na=\\ud83d\\ude00"), Ok(vec![entry]));
    }
}
