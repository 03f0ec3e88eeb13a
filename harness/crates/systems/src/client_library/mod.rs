//! Fetches the client library that `--client` selects and builds its adapter.
//!
//! The adapters' sources are in the top-level directory `adapters`, and are embedded in this binary.
//! Each is built into the cache on first use.

/// Embeds a file of the directory `adapters`.
macro_rules! adapter_source {
    ($path:literal) => {
        include_str!(concat!("../../../../../adapters/", $path))
    };
}

mod choice;
mod describe;
mod java;
mod packages;
mod shared;

use std::path::Path;

pub use choice::{ClientChoice, Library};
pub use java::compile;
pub(crate) use java::compile_all;
pub use shared::{STAND_IN_COMMAND, SharedAdapter, SharedAddress, run_stand_in};

use crate::Kafka;

/// An adapter that is ready to run.
#[derive(Clone, Debug)]
pub struct AdapterProgram {
    /// The library's name and version, for the report.
    pub title: String,
    /// The program with its arguments.
    pub command: Vec<String>,
    /// The command of a [`SharedAdapter`]. Empty if the library needs none.
    shared_command: Vec<String>,
}

impl AdapterProgram {
    /// Locates or builds the selected adapter. Returns `None` for the built-in client.
    ///
    /// # Errors
    /// If the toolchain is missing, the version cannot be fetched or the adapter does not compile.
    pub fn find(
        choice: &ClientChoice,
        kafka_home: Option<&Path>,
        kafka_version: &str,
    ) -> anyhow::Result<Option<AdapterProgram>> {
        let (library, version) = match choice {
            ClientChoice::Raw => return Ok(None),
            ClientChoice::Exec(command) => {
                return Ok(Some(AdapterProgram {
                    title: choice.to_string(),
                    command: command.clone(),
                    shared_command: Vec::new(),
                }));
            }
            ClientChoice::Library(library, version) => (library, version.as_deref()),
        };
        let number = version.unwrap_or(library.newest_version());
        Ok(Some(match library {
            Library::Java => {
                let home = if version.is_none() { kafka_home } else { None };
                java::adapter(&Kafka::find(home, version.unwrap_or(kafka_version))?)?
            }
            Library::ConfluentKafka => packages::confluent_kafka(number)?,
            Library::FranzGo => packages::franz_go(number)?,
            Library::Sarama => packages::sarama(number)?,
            Library::KafkaJs => packages::kafkajs(number)?,
        }))
    }
}
