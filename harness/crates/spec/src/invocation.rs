//! How the user started this program. Child runs inherit it.

use std::sync::OnceLock;

use serde::{Deserialize, Serialize};

static CURRENT: OnceLock<Invocation> = OnceLock::new();

/// The properties of the user's command that are not part of any run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Invocation {
    /// The program's name in the commands that reports suggest, quoted for a shell.
    pub program: String,
    /// The number of `-v` flags.
    pub verbosity: u8,
    /// Whether the working directory has a config file, whether or not it was read.
    pub has_config_file: bool,
}

impl Invocation {
    /// Makes this the invocation of the process. Only the first call has an effect.
    pub fn install(self) {
        CURRENT.get_or_init(|| self);
    }

    /// Returns whether the program is `plimsoll` itself, rather than a named test.
    pub fn is_plimsoll(&self) -> bool {
        self.program == "plimsoll"
    }

    /// Returns the start of a suggested command that lists all of its options. The config file must not
    /// add others.
    pub fn command(&self, subcommand: &str) -> String {
        let config = if self.has_config_file {
            " --config none"
        } else {
            ""
        };
        format!("{} {subcommand}{config}", self.program)
    }

    /// Returns the installed invocation, or else that of a plain `plimsoll`.
    pub fn current() -> Self {
        CURRENT.get().cloned().unwrap_or_else(|| Self {
            program: "plimsoll".to_owned(),
            verbosity: 0,
            has_config_file: false,
        })
    }
}
