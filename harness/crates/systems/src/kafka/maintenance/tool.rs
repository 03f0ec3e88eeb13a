//! Runs admin commands through Kafka's own admin client, as an operator's tools would.

use std::fs::{self, File};
use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use plimsoll_engine::system::{die_with_thread, excerpt};

use crate::client_library::compile_all;
use crate::{DYNAMIC_QUORUM_FROM, Kafka};

/// The name and the source of each class.
const MAINTENANCE: (&str, &str) = ("Maintenance", include_str!("Maintenance.java"));
const VOTERS: (&str, &str) = ("Voters", include_str!("Voters.java"));

/// The compiled admin program.
#[derive(Clone, Debug)]
pub struct MaintenanceTool {
    java: PathBuf,
    class_path: String,
    main_class: &'static str,
}

impl MaintenanceTool {
    /// Compiles the program against `kafka`, which must be 3.3 or later, unless it is cached.
    ///
    /// # Errors
    /// If `javac` is missing or compilation fails.
    pub fn compile(kafka: &Kafka) -> anyhow::Result<Self> {
        let (main_class, classes) = if kafka.is_at_least(DYNAMIC_QUORUM_FROM) {
            (VOTERS.0, compile_all(kafka, &[VOTERS, MAINTENANCE])?)
        } else {
            (MAINTENANCE.0, compile_all(kafka, &[MAINTENANCE])?)
        };
        Ok(Self {
            main_class,
            java: kafka.java.clone(),
            class_path: format!("{}:{}/*", classes.display(), kafka.libs.display()),
        })
    }

    /// Starts a command. Its output goes to `log`, and the last line is its result.
    pub(super) fn start(
        &self,
        bootstrap: &str,
        args: &[String],
        log: &Path,
    ) -> io::Result<AdminCall> {
        log.parent().map_or(Ok(()), fs::create_dir_all)?;
        let output = File::create(log)?;
        let mut command = Command::new(&self.java);
        command
            .args([
                "-Xmx64m",
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-XX:-UsePerfData",
            ])
            .arg("-Dorg.slf4j.simpleLogger.defaultLogLevel=off")
            .args(["-cp", &self.class_path, self.main_class, bootstrap])
            .args(args)
            .stdin(Stdio::null())
            .stderr(output.try_clone()?)
            .stdout(output)
            .process_group(0);
        die_with_thread(&mut command);
        Ok(AdminCall {
            child: command.spawn()?,
            log: log.to_owned(),
        })
    }
}

/// A running admin command. Dropping it kills the command.
pub(super) struct AdminCall {
    child: Child,
    log: PathBuf,
}

impl AdminCall {
    /// Returns the evidence of success or the reason for failure, once the command has ended.
    pub(crate) fn poll(&mut self) -> Option<Result<String, String>> {
        match self.child.try_wait() {
            Ok(None) => None,
            Ok(Some(status)) if status.success() => Some(Ok(self.last_line())),
            Ok(Some(_)) => Some(Err(self.last_line())),
            Err(error) => Some(Err(error.to_string())),
        }
    }

    pub(crate) fn last_line(&self) -> String {
        let output = fs::read_to_string(&self.log).unwrap_or_default();
        excerpt(
            output
                .lines()
                .next_back()
                .unwrap_or("the admin client printed nothing"),
        )
    }
}

impl Drop for AdminCall {
    fn drop(&mut self) {
        // These fail only if the command has already ended.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
