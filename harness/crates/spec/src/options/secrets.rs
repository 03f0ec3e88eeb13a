//! The options that are commands, and so may contain secrets.
//!
//! A setting is redacted whenever it is displayed or serialized. Only a child run gets the real value.

use plimsoll_console::secret;
use plimsoll_engine::usage::UsageError;

use super::declarations::{Key, Options, Setting};
use super::error::SettingError;
use crate::run_spec::RunSpec;

/// Kafka settings are not among these, because they are refused if they contain a secret.
const COMMANDS: [Key; 6] = [
    Key::App,
    Key::InputCommand,
    Key::OutputCommand,
    Key::SetupCommand,
    Key::CheckCommand,
    Key::Client,
];

impl Setting {
    /// Returns the value in the syntax that [`Key::parse`] accepts, with any secrets redacted.
    pub fn text(&self) -> String {
        if COMMANDS.contains(&self.key()) {
            secret::redact(&self.exposed_text())
        } else {
            self.exposed_text()
        }
    }

    /// Keeps the secrets of a command out of everything that this process records.
    pub fn remember_secrets(&self) {
        secret::remember(&self.exposed_text());
    }

    /// Refuses a command that was copied from results without its secrets.
    ///
    /// # Errors
    /// A message that names the option.
    pub fn refuse_redacted(&self) -> Result<(), UsageError> {
        secret::refuse_hidden(&self.key().to_string(), &self.exposed_text()).map_err(UsageError)
    }
}

impl Options {
    /// Iterates over the options that are commands.
    pub fn commands(&self) -> impl Iterator<Item = Setting> {
        COMMANDS.into_iter().filter_map(|key| self.get(key))
    }
}

impl RunSpec {
    /// Returns the name and real value of each option that the serialized form redacts.
    pub fn secret_options(&self) -> Vec<(String, String)> {
        let redacted = self
            .options
            .commands()
            .filter(|command| command.text() != command.exposed_text());
        redacted
            .map(|command| (command.key().name().to_owned(), command.exposed_text()))
            .collect()
    }

    /// Restores one of the [`Self::secret_options`] after deserializing.
    ///
    /// # Errors
    /// If the name or the value is invalid.
    pub fn restore_secret(&mut self, name: &str, value: &str) -> Result<(), SettingError> {
        self.options.set(Setting::parse(name, value)?);
        Ok(())
    }
}
