//! Keeps secrets out of a producer's output. Producers often log their configuration.

use std::fs;
use std::path::PathBuf;

/// The file that receives a producer's stderr. It is redacted when dropped.
pub(super) struct ProducerLog {
    pub path: PathBuf,
    pub secrets: Vec<String>,
}

impl ProducerLog {
    /// Hides secrets, both verbatim and as they appear in JSON.
    pub fn redact(&self, text: &str) -> String {
        self.secrets.iter().fold(text.to_owned(), |text, secret| {
            let quoted = serde_json::Value::from(secret.as_str()).to_string();
            text.replace(&quoted, "[hidden]")
                .replace(secret, "[hidden]")
        })
    }

    /// Redacts the file, or removes it if that fails.
    pub fn redact_file(&self) {
        if self.secrets.is_empty() {
            return;
        }
        let text = fs::read(&self.path).map(|bytes| self.redact(&String::from_utf8_lossy(&bytes)));
        if text.and_then(|text| fs::write(&self.path, text)).is_err() {
            let _ = fs::remove_file(&self.path);
        }
    }
}

impl Drop for ProducerLog {
    fn drop(&mut self) {
        self.redact_file();
    }
}
