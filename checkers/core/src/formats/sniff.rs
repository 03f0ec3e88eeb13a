//! Detects the format of a history from its first bytes.

use super::{Format, jepsen_text};

/// The number of leading bytes to inspect.
const PROBE_BYTES: usize = 4096;

pub(super) fn sniff(head: &[u8]) -> Format {
    let head = &head[..head.len().min(PROBE_BYTES)];
    let text = head.trim_ascii_start();
    match text.first() {
        Some(b'{') => match sniff_map(&text[1..]) {
            Format::JsonLines if !is_line(text) => Format::JsonObjects,
            format => format,
        },
        Some(b'[') => match text[1..].trim_ascii_start() {
            [b'{', inside @ ..] => match sniff_map(inside) {
                Format::JsonLines => Format::JsonObjects,
                format => format,
            },
            _ => Format::Edn,
        },
        Some(b'(' | b';' | b'#' | b'^') => Format::Edn,
        // Neither a JSON nor an EDN history can start with a bare word.
        _ => sniff_words(text),
    }
}

/// Returns the format of a `text` that starts with a bare word. It is JSON lines if nothing fits, so
/// that the error names the usual format.
fn sniff_words(text: &[u8]) -> Format {
    if is_log(text) {
        Format::EtcdLog
    } else if jepsen_text::is_op(&first_line(text)) {
        Format::Text
    } else {
        Format::JsonLines
    }
}

/// Returns whether the first line is a complete object. A line longer than `text` is assumed to be.
fn is_line(text: &[u8]) -> bool {
    let end = text.iter().position(|&byte| byte == b'\n');
    end.is_none_or(|end| text[..end].trim_ascii_end().ends_with(b"}"))
}

fn is_log(text: &[u8]) -> bool {
    let mut prefixes = jepsen_text::LOGGER_PREFIXES.iter();
    jepsen_text::is_log_line(&first_line(text))
        || prefixes.any(|prefix| contains(text, prefix.as_bytes()))
}

fn first_line(text: &[u8]) -> std::borrow::Cow<'_, str> {
    let line = text.split(|&byte| byte == b'\n').next();
    String::from_utf8_lossy(line.unwrap_or_default())
}

/// Distinguishes JSON from EDN by the colon after the first key, since both allow string keys.
fn sniff_map(inside: &[u8]) -> Format {
    let inside = inside.trim_ascii_start();
    match inside.first() {
        Some(b'"') => {}
        Some(b'}') | None => return Format::JsonLines,
        Some(_) => return Format::Edn,
    }
    let mut escaped = false;
    let end = inside[1..].iter().position(|&byte| {
        let ends = byte == b'"' && !escaped;
        escaped = byte == b'\\' && !escaped;
        ends
    });
    let Some(end) = end else {
        return Format::JsonLines;
    };
    match inside[end + 2..].trim_ascii_start().first() {
        Some(b':') | None => Format::JsonLines,
        Some(_) => Format::Edn,
    }
}

fn contains(text: &[u8], word: &[u8]) -> bool {
    text.windows(word.len()).any(|window| window == word)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_the_format_from_the_first_bytes() {
        for (head, format) in [
            ("{\"process\":1}", Format::JsonLines),
            ("  { \"process\" : 1}", Format::JsonLines),
            ("{}", Format::JsonLines),
            ("", Format::JsonLines),
            ("nonsense", Format::JsonLines),
            ("{:process 1}", Format::Edn),
            ("{\"process\" 1}", Format::Edn),
            ("[{:process 1}]", Format::Edn),
            ("[\n{\"process\" 1}]", Format::Edn),
            ("[{\"process\": 1}]", Format::JsonObjects),
            ("{\n \"process\": 1}", Format::JsonObjects),
            ("{\"process\":1}\r\n{", Format::JsonLines),
            ("[]", Format::Edn),
            ("\n({:process 1})", Format::Edn),
            ("; a comment", Format::Edn),
            ("#jepsen.history.Op{:process 1}", Format::Edn),
            ("INFO  jepsen.util - 0\t:invoke", Format::EtcdLog),
            ("0\t:invoke\t:read\tnil", Format::Text),
            (":nemesis  :info  :start  nil\n", Format::Text),
            ("0 :begin :read nil", Format::JsonLines),
            ("2023\tINFO\t[x] jepsen.util: 0\t:invoke", Format::EtcdLog),
            (
                "2023\tINFO\t[main] jepsen.core: hello\n{:a 1",
                Format::EtcdLog,
            ),
            ("2015 WARN\nINFO  jepsen.util - 0\t:invoke", Format::EtcdLog),
        ] {
            assert_eq!(sniff(head.as_bytes()), format, "{head}");
        }
    }
}
