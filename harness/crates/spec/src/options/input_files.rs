//! Checks that the files and programs that options name exist, before anything starts.
//!
//! A run reads most of them only after it has created directories or started nodes, and a campaign
//! would report each such run as a harness failure. Resolution does not check them, because `merge` and
//! `status` resolve stored options on machines that lack the files.

use std::fs::{self, File};
use std::io;
use std::path::Path;

use plimsoll_engine::usage::{UsageError, unreadable};
use plimsoll_systems::can_start;
use plimsoll_systems::client_library::ClientChoice;

use super::declarations::Setting;

impl Setting {
    /// Checks the files or the program that the setting names, if any.
    ///
    /// # Errors
    /// If one is missing or unreadable. The message names the option and the file.
    pub fn check_files(&self) -> Result<(), UsageError> {
        let option = self.key().to_string();
        let check = |path: &Path| open(path).map_err(|error| unreadable(&option, path, &error));
        match self {
            Self::System(system) => system.file().map_or(Ok(()), check),
            Self::ComposeOverride(list) => list.split(',').map(Path::new).try_for_each(check),
            Self::KafkaHome(home) => check(&home.join("libs")),
            Self::ControlRuns(path) if path.as_os_str() == "none" => Ok(()),
            Self::CommandConfig(path)
            | Self::FaultCommands(path)
            | Self::InputFile(path)
            | Self::ControlRuns(path) => check(path),
            Self::Client(ClientChoice::Exec(command)) => {
                check_program(&option, command.first().map(String::as_str))
            }
            Self::App(command) => check_program(&option, leading_path(command)),
            _ => Ok(()),
        }
    }
}

/// Opens `path` only if it is a regular file, because opening a named pipe can block.
fn open(path: &Path) -> io::Result<()> {
    if fs::metadata(path)?.is_file() {
        File::open(path)?;
    }
    Ok(())
}

fn check_program(option: &str, program: Option<&str>) -> Result<(), UsageError> {
    match program {
        Some(program) if !can_start(program) => Err(UsageError(format!(
            "{option}: the program {program} does not exist or is not executable; check its path and permissions"
        ))),
        _ => Ok(()),
    }
}

/// Returns the first word of a shell command if it is a plain path. Only the shell knows what any other
/// word means.
fn leading_path(command: &str) -> Option<&str> {
    let word = command.split_whitespace().next()?;
    let is_plain = word
        .chars()
        .all(|c| c.is_ascii_alphanumeric() || "/._-".contains(c));
    (is_plain && word.contains('/')).then_some(word)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_plain_path_of_a_shell_command_is_checked() {
        for (command, path) in [
            ("./app --fast", Some("./app")),
            ("cd service && ./app", None),
            ("HOME=/tmp ./app", None),
            ("$HOME/app", None),
        ] {
            assert_eq!(leading_path(command), path, "{command}");
        }
    }
}
