//! Keeps the passwords in commands and client settings out of results and messages.
//!
//! [`redact`] finds secrets in a command by their syntax. A process may print one in any form, so
//! [`hide_known`] removes the values themselves from its output. It can also put one anywhere else, such as
//! into a record or a group id, so [`hide_unmistakable`] goes over the whole history and all that is printed.

use std::borrow::Cow;
use std::ops::Range;
use std::sync::{PoisonError, RwLock};

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

/// The text that replaces a secret.
pub const HIDDEN: &str = "[hidden]";
/// A shorter text occurs in unrelated output too.
const DISTINCTIVE_BYTES_MIN: usize = 4;
const UNMISTAKABLE_BYTES_MIN: usize = 8;
/// A text of this length is unmistakable even if it has only letters.
const PASSPHRASE_BYTES_MIN: usize = 16;
const QUOTES: [char; 2] = ['"', '\''];
/// All but the unreserved characters of RFC 3986.
const RESERVED_IN_URL: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

/// The secrets that this process gives to other programs, longest first.
static KNOWN: RwLock<Vec<String>> = RwLock::new(Vec::new());

/// Returns whether the name suggests a credential.
pub fn is_secret(name: &str) -> bool {
    let name = name.to_lowercase();
    let hints = [
        "passw",
        "passphrase",
        "secret",
        "token",
        "credential",
        "jaas",
        "user.info",
        "key.pem",
        "oauthbearer.config",
    ];
    let endings = ["key", "pwd", "pass", "_auth", "authorization"];
    hints.iter().any(|hint| name.contains(hint)) || endings.iter().any(|end| name.ends_with(end))
}

/// Replaces the values of secret-like names, and the passwords in URLs. References such as `$NAME`
/// and `$(command)` stay.
pub fn redact(text: &str) -> String {
    let mut redacted = text.to_owned();
    for range in find(text).values.into_iter().rev() {
        redacted.replace_range(range, HIDDEN);
    }
    redacted
}

/// Refuses to run `command` if it was redacted. `subject` says where it is from.
///
/// # Errors
/// A message that says what to do.
pub fn refuse_hidden(subject: &str, command: &str) -> Result<(), String> {
    if command.contains(HIDDEN) {
        Err(format!(
            "{subject} has {HIDDEN} in place of a secret, which results never store; start a new run with the real value, or with a reference such as $PASSWORD, which can be repeated and resumed"
        ))
    } else {
        Ok(())
    }
}

/// Makes [`hide_known`] remove the secrets that `command` has, refers to, or inherits from this process.
pub fn remember(command: &str) {
    remember_with(command, &environment());
}

fn environment() -> Vec<(String, String)> {
    let variables = std::env::vars_os();
    // These names end like that of a password, but the shell keeps its directories in them.
    let variables = variables.filter(|(name, _)| name != "PWD" && name != "OLDPWD");
    let texts =
        variables.map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    texts.flatten().collect()
}

fn remember_with(command: &str, environment: &[(String, String)]) {
    remember_literals(command);
    let references = find(command).references;
    let is_referenced = |name: &str| {
        let mut texts = references.iter().map(|range| &command[range.clone()]);
        texts.any(|text| variables_in(text).any(|variable| variable == name))
    };
    for (name, value) in environment {
        // The name alone only suggests a secret, and `MAX_TOKENS=4096` must not hide every 4096.
        let is_likely = names_secret(name) && value.len() >= UNMISTAKABLE_BYTES_MIN;
        if is_referenced(name) || is_likely {
            remember_value(value);
        } else if value.contains("://") {
            remember_literals(value);
        }
    }
}

/// Remembers the secrets that are spelled out in `text`. Its syntax only suggests what is secret, so
/// short values such as that of `USE_KEY=1` are left out.
fn remember_literals(text: &str) {
    for range in find(text).values {
        let value = text[range].trim_matches(['"', '\'', '\\']);
        if is_distinctive(value) {
            remember_value(value);
        }
    }
}

/// Iterates over the names in the `$NAME` and `${NAME}` of `text`.
fn variables_in(text: &str) -> impl Iterator<Item = &str> {
    let is_end = |c: char| !c.is_ascii_alphanumeric() && c != '_';
    let starts = text.split('$').skip(1);
    starts.filter_map(move |rest| rest.trim_start_matches('{').split(is_end).next())
}

/// Stops hiding what was taken for a secret, but is a part of `public`. `ROUTING_KEY=orders-v2` must not
/// rename the topic of `--input orders-v2`.
pub fn forget_public(public: &str) {
    let mut known = KNOWN.write().unwrap_or_else(PoisonError::into_inner);
    known.retain(|secret| !(is_unmistakable(secret) && public.contains(secret.as_str())));
}

/// Returns every text that a program that this process starts may be using as a password.
pub fn possible_passwords() -> Vec<String> {
    let mut passwords = KNOWN.read().unwrap_or_else(PoisonError::into_inner).clone();
    let named = environment()
        .into_iter()
        .filter(|(name, _)| names_secret(name));
    passwords.extend(named.map(|(_, value)| value));
    passwords
}

/// Makes [`hide_known`] remove `value`, verbatim and as it appears in JSON or in a URL.
pub fn remember_value(value: &str) {
    // A JAAS string or a URL has a password of its own.
    remember_literals(value);
    let quoted = serde_json::Value::from(value).to_string();
    let escaped = &quoted[1..quoted.len() - 1];
    let mut known = KNOWN.write().unwrap_or_else(PoisonError::into_inner);
    // Logs are redacted line by line, and a private key has several lines.
    let lines = value.lines().filter(|line| is_distinctive(line));
    let in_url = utf8_percent_encode(value, RESERVED_IN_URL).to_string();
    // Python leaves a slash as it is, and a form has a plus for a space.
    let (in_path, in_form) = (in_url.replace("%2F", "/"), in_url.replace("%20", "+"));
    let in_ascii = escape_non_ascii(escaped);
    for form in lines.chain([value, escaped, &in_ascii, &in_url, &in_path, &in_form]) {
        if !form.trim().is_empty() && !known.iter().any(|secret| secret == form) {
            known.push(form.to_owned());
        }
    }
    known.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
}

fn is_distinctive(text: &str) -> bool {
    text.len() >= DISTINCTIVE_BYTES_MIN
}

/// Escapes `text` as Python's JSON encoder does by default.
fn escape_non_ascii(text: &str) -> String {
    let escape = |unit: u16| match u8::try_from(unit) {
        Ok(byte) if byte.is_ascii() => char::from(byte).to_string(),
        _ => format!("\\u{unit:04x}"),
    };
    text.encode_utf16().map(escape).collect()
}

/// Returns whether any secret has been remembered.
pub fn any_known() -> bool {
    !KNOWN
        .read()
        .unwrap_or_else(PoisonError::into_inner)
        .is_empty()
}

/// Replaces the remembered secrets in the output of a process. A short one is replaced only as a whole word.
pub fn hide_known(output: &str) -> String {
    let known = KNOWN.read().unwrap_or_else(PoisonError::into_inner);
    known.iter().fold(output.to_owned(), |text, secret| {
        if is_distinctive(secret) {
            text.replace(secret, HIDDEN)
        } else {
            hide_word(&text, secret)
        }
    })
}

/// Replaces the remembered secrets that no other text can contain by chance. A password such as
/// `postgres` stays, because the history and the reports have such words of their own.
pub fn hide_unmistakable(text: &str) -> Cow<'_, str> {
    let known = KNOWN.read().unwrap_or_else(PoisonError::into_inner);
    let mut text = Cow::Borrowed(text);
    for secret in known.iter().filter(|secret| is_unmistakable(secret)) {
        if text.contains(secret.as_str()) {
            text = text.replace(secret, HIDDEN).into();
        }
    }
    text
}

/// Returns whether `secret` is neither a number nor an ordinary word, and can be replaced inside JSON.
fn is_unmistakable(secret: &str) -> bool {
    let has = |test: fn(char) -> bool| secret.contains(test);
    secret.len() >= UNMISTAKABLE_BYTES_MIN
        && (has(|c| c.is_ascii_digit()) || secret.len() >= PASSPHRASE_BYTES_MIN)
        && has(char::is_alphabetic)
        && !has(|c| matches!(c, '"' | '\\' | '\n'))
}

/// Replaces `word` wherever no letter or digit is next to it.
fn hide_word(text: &str, word: &str) -> String {
    let mut hidden = text.to_owned();
    for (start, _) in text.rmatch_indices(word) {
        let end = start + word.len();
        let is_part = text[..start].ends_with(char::is_alphanumeric)
            || text[end..].starts_with(char::is_alphanumeric);
        if !is_part {
            hidden.replace_range(start..end, HIDDEN);
        }
    }
    hidden
}

fn is_in_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '_' | '.' | '-')
}

/// The places of a command's secrets, in order.
#[derive(Default)]
struct Positions {
    /// Those that are spelled out.
    values: Vec<Range<usize>>,
    /// Those that only say where a secret comes from, such as `$TOKEN`.
    references: Vec<Range<usize>>,
}

fn find(text: &str) -> Positions {
    let mut found = Positions::default();
    let mut at = 0;
    while let Some(offset) = text[at..].find(is_in_name) {
        let start = at + offset;
        at = text.len() - text[start..].trim_start_matches(is_in_name).len();
        if let Some(range) = secret_after(text, start..at).filter(|range| !range.is_empty()) {
            // The arguments of a command substitution are searched as well.
            if is_reference(text, range.clone()) {
                found.references.push(range);
            } else {
                at = range.end;
                found.values.push(range);
            }
        }
    }
    found
}

/// Returns whether the value of `name` is a credential itself, as opposed to its place or its lifetime.
fn names_secret(name: &str) -> bool {
    let lowercase = name.to_lowercase();
    let is_harmless = [".ms", "file", "path", "location", "url"]
        .iter()
        .any(|end| lowercase.ends_with(end));
    is_secret(name) && !is_harmless
}

/// Returns the position of the secret that the word at `word` introduces, if any.
fn secret_after(text: &str, word: Range<usize>) -> Option<Range<usize>> {
    let (name, rest) = (&text[word.clone()], &text[word.end..]);
    let position = |rest: &str| text.len() - rest.len();
    if let Some(url) = rest.strip_prefix("://") {
        let password = url_password(url)?;
        return Some(position(url) + password.start..position(url) + password.end);
    }
    let is_quoted = text[..word.start].ends_with(QUOTES);
    let start = position(match name {
        "-u" | "--user" if text.contains("curl") => {
            let login = rest.trim_start_matches([' ', '=']);
            &login[login.split(' ').next()?.find(':')? + 1..]
        }
        _ => value_of(name, rest, is_quoted)?,
    });
    Some(start..start + value_length(&text[start..], open_quote(&text[..start])))
}

/// Returns the position of the password in `user:password@host`. It may contain `@` and `/`.
fn url_password(url: &str) -> Option<Range<usize>> {
    let url = url.split(char::is_whitespace).next()?;
    let (user, rest) = url.split_once(':')?;
    let after_port = rest.trim_start_matches(|c: char| c.is_ascii_digit());
    let is_port = after_port.len() < rest.len() && after_port.starts_with(['/', '?', ',', ';']);
    let start = user.len() + 1;
    let first = rest.find('@')?;
    let host = rest[first..].split(['?', ',', '"', '\'']).next()?;
    let end = start + first + host.rfind('@')?;
    (!is_port && !user.contains(['/', '?', '[', '"', '\''])).then_some(start..end)
}

/// Returns the text from the value of `name` on, if it is a secret. `rest` follows the name.
fn value_of<'a>(name: &str, rest: &'a str, is_quoted: bool) -> Option<&'a str> {
    if !names_secret(name) {
        return None;
    }
    let after_quote = rest.trim_start_matches(['"', '\'', '\\']);
    if let Some(value) = rest.strip_prefix('=') {
        Some(value)
    } else if let Some(value) = rest.trim_start_matches(' ').strip_prefix('=') {
        Some(value.trim_start())
    } else if let Some(value) = after_quote.strip_prefix(':') {
        // An HTTP header or a JSON field, as opposed to the colon in a sentence.
        let value = value.trim_start();
        let scheme = ["bearer ", "basic ", "token ", "apikey "]
            .into_iter()
            .find(|scheme| value.to_ascii_lowercase().starts_with(scheme));
        (is_quoted || name.eq_ignore_ascii_case("authorization"))
            .then(|| value[scheme.map_or(0, str::len)..].trim_start())
    } else {
        let value = rest.strip_prefix(' ')?.trim_start();
        (name.starts_with('-') && !name.starts_with("--no-") && !value.starts_with('-'))
            .then_some(value)
    }
}

/// Iterates over the characters that are not escaped, each with the shell quote that is open after it.
fn quoting(text: &str) -> impl Iterator<Item = (usize, char, Option<char>)> {
    let mut open = None;
    let mut is_escaped = false;
    text.char_indices().filter_map(move |(at, c)| {
        if std::mem::take(&mut is_escaped) {
            return None;
        }
        match c {
            '\\' if open != Some('\'') => is_escaped = true,
            '"' | '\'' if open == Some(c) => open = None,
            '"' | '\'' if open.is_none() => open = Some(c),
            _ => {}
        }
        Some((at, c, open))
    })
}

fn open_quote(text: &str) -> Option<char> {
    let (.., open) = quoting(text).last()?;
    open
}

/// Returns the length of the value that starts `text`, inside the quote `enclosing`.
fn value_length(text: &str, enclosing: Option<char>) -> usize {
    // Redacting twice must not remove more.
    if text.starts_with(HIDDEN) {
        return HIDDEN.len();
    }
    let Some(enclosing) = enclosing else {
        let ends = |c: char| c.is_whitespace() || ";&|)<>".contains(c);
        let end = quoting(text).find(|(_, c, open)| open.is_none() && ends(*c));
        return end.map_or(text.len(), |(at, ..)| at);
    };
    for quote in ["\\\"", "\"", "'"] {
        if let Some(length) = text.strip_prefix(quote).and_then(|rest| rest.find(quote)) {
            return length + 2 * quote.len();
        }
    }
    // A password may contain these separators, unless another parameter follows.
    let is_last = |rest: &str| {
        let after_name = rest.trim_start_matches(is_in_name);
        after_name.starts_with('=') || rest.is_empty() || rest.starts_with([' ', enclosing])
    };
    let ends = |&(at, c): &(usize, char)| {
        c == enclosing || c.is_whitespace() || "&;".contains(c) && is_last(&text[at + 1..])
    };
    text.char_indices()
        .find(ends)
        .map_or(text.len(), |(at, _)| at)
}

/// Returns whether a value only says where the secret comes from.
fn is_reference(text: &str, range: Range<usize>) -> bool {
    let is_literal =
        text[range.start..].starts_with('\'') && open_quote(&text[..range.start]).is_none();
    let value = text[range].trim_matches(['"', '\'', '\\']);
    let is_variable = |name: &str| name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    let has_default = value.contains(":-") || value.contains(":=");
    value.is_empty()
        || !is_literal
            && (value.strip_prefix('$').is_some_and(is_variable)
                || value.starts_with("${") && value.ends_with('}') && !has_default
                || value.starts_with("$(")
                || value.starts_with('`'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hides_every_form_of_secret() {
        // Each line is a command in which the secrets are between guillemets.
        let cases = r#"
            PGPASSWORD=«s3» psql -c 'SELECT 1'
            DB_PASS=«'a b'\''c'» app
            API_KEY=«"a \" b"»; app
            TOKEN=«'$ecret'» TOKEN=«${T:-s3}» app
            app --password «s3» --api-key=«s3» --token «"a b"» -v
            java -Ddb.password=«s3» -jar app.jar
            psql "host=db password=«s3»" -c "SELECT 1"
            psql "password = «'a b'» host=db"
            docker run -e "DB_PASSWORD=«a&b;c»" app
            app 'jdbc:postgresql://db:5432/x?user=a&password=«s3»&ssl=true'
            app "jdbc:sqlserver://db:1433;user=a;pwd=«s3»;"
            app -X 'sasl.jaas.config=«a.Module» required username="a" password=«"a b"»;'
            app "a.Module required password=«\"a b\"»;"
            curl -H "Authorization: Bearer «a.b-c=»" -H 'X-Api-Key: «s3»' -u me:«s3» host
            curl -d '{"user": "a", "password": «"a b"»}' host
            psql postgres://me:«p@s/s»@db:5432/x redis://:«s3»@cache
            TOKEN=$(login --password «s3») app --secret «é»"#;
        for case in cases.lines() {
            let parts = || case.split(['«', '»']);
            let expected = parts().zip([false, true].into_iter().cycle());
            let expected =
                String::from_iter(expected.map(|(part, hide)| if hide { HIDDEN } else { part }));
            assert_eq!(redact(&String::from_iter(parts())), expected);
            assert_eq!(redact(&expected), expected);
        }
    }

    #[test]
    fn keeps_references_and_ordinary_arguments() {
        let cases = r#"
            PGPASSWORD=$PW TOKEN="${T}" SECRET="$(cat file)" PASSWORD= app --password "$PW"
            sh -c 'psql postgres://me:$PW@db/x "password=$PW"'
            curl -H "Authorization: Bearer $TOKEN" http://host:80/a@b http://me@host/ http://[::1]/@
            app --password-file /run/pw --token --verbose --no-password db token.lifetime.ms=5
            cannot get a token: HTTP 401"#;
        for case in cases.lines() {
            assert_eq!(redact(case), case);
        }
    }

    #[test]
    fn removes_a_remembered_secret_from_output() {
        remember(r#"JAAS='Module required password="hunter2";' PIN_KEY=1 app"#);
        assert_eq!(hide_known("1: wrong hunter2"), "1: wrong [hidden]");
    }

    #[test]
    fn removes_the_secrets_that_a_command_refers_to_or_inherits() {
        let environment = [
            ("T", "referenced"),
            ("B", "braced"),
            ("DB_PASSWORD", "inherited"),
            ("DATABASE", "postgres://me:in-a-url@db/shop"),
            ("TOPIC", "invoices"),
            ("MAX_TOKENS", "4096"),
            ("TOKEN_FILE", "/run/credential"),
        ];
        remember_with(
            r#"app --token "$T" -H "X-Api-Key: ${B}" --topic $TOPIC"#,
            &environment.map(|(name, value)| (name.to_owned(), value.to_owned())),
        );
        assert_eq!(
            hide_known("referenced braced inherited in-a-url invoices 4096 /run/credential"),
            "[hidden] [hidden] [hidden] [hidden] invoices 4096 /run/credential"
        );
    }

    #[test]
    fn a_word_or_a_number_is_not_removed_from_the_history() {
        for secret in ["tok-9f8e7d6c", "partition", "12345678", "orders-v2"] {
            remember_value(secret);
        }
        forget_public("--input orders-v2");
        assert_eq!(hide_unmistakable("orders-v2"), "orders-v2");
        remember_value("correct-horse-battery");
        assert_eq!(hide_unmistakable("correct-horse-battery"), HIDDEN);
        assert_eq!(
            hide_unmistakable(r#"{"partition":12345678,"group":"g-tok-9f8e7d6c"}"#),
            r#"{"partition":12345678,"group":"g-[hidden]"}"#
        );
    }

    #[test]
    fn removes_a_value_from_json_and_each_of_its_lines_from_a_log() {
        remember_value("MIIEvQIB\nADANBgkq");
        assert_eq!(
            hide_known(r#"{"key":"MIIEvQIB\nADANBgkq"}"#),
            r#"{"key":"[hidden]"}"#
        );
        assert_eq!(hide_known("ADANBgkq\n"), "[hidden]\n");
    }

    #[test]
    fn removes_a_short_value_but_keeps_the_words_that_contain_it() {
        remember_value("pw");
        assert_eq!(
            hide_known("pw upward pwd 'pw'"),
            "[hidden] upward pwd '[hidden]'"
        );
    }

    #[test]
    fn removes_a_secret_from_the_query_of_a_url() {
        remember_value("Zk9x+Qw7/a-b=");
        for encoded in ["Zk9x%2BQw7%2Fa-b%3D", "Zk9x%2BQw7/a-b%3D"] {
            assert_eq!(
                hide_known(&format!("/price?t={encoded}")),
                "/price?t=[hidden]"
            );
        }
    }

    #[test]
    fn removes_the_password_inside_a_value_even_from_ascii_json() {
        remember_value("https://bob:pässwort@registry");
        assert_eq!(hide_known(r"pässwort p\u00e4sswort"), "[hidden] [hidden]");
    }
}
