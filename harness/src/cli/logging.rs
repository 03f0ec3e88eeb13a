//! Sends `tracing` events to stderr, filtered by `-v` and `RUST_LOG`.

use tracing::Level;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::fmt;
use tracing_subscriber::prelude::*;

/// Targets are matched by prefix, so this covers every crate in the workspace.
const TARGET_PREFIX: &str = "plimsoll";

/// Installs the global subscriber, unless one is installed. `verbosity` is the number of `-v` flags.
pub fn init(verbosity: u8) {
    let rust_log = std::env::var("RUST_LOG")
        .ok()
        .filter(|text| !text.is_empty());
    let targets = rust_log.and_then(|text| {
        text.parse::<Targets>()
            .inspect_err(|error| say!("plimsoll: ignoring RUST_LOG: {error}"))
            .ok()
    });
    let output = fmt::layer()
        .with_writer(|| plimsoll_console::say::Stderr)
        .with_ansi(false)
        .with_timer(fmt::time::uptime());
    let _already_installed = tracing_subscriber::registry()
        .with(output)
        .with(filter(verbosity, targets))
        .try_init();
}

fn filter(verbosity: u8, rust_log: Option<Targets>) -> Targets {
    let level = match verbosity {
        0 => Level::WARN,
        1 => Level::INFO,
        2 => Level::DEBUG,
        _ => Level::TRACE,
    };
    match rust_log {
        Some(targets) if verbosity == 0 => targets,
        targets => targets
            .unwrap_or_default()
            .with_target(TARGET_PREFIX, level),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn verbosity_applies_only_to_workspace_crates() {
        assert!(!filter(0, None).would_enable("plimsoll_nemesis", &Level::INFO));
        assert!(filter(1, None).would_enable("plimsoll_nemesis", &Level::INFO));
        assert!(!filter(1, None).would_enable("plimsoll", &Level::DEBUG));
        assert!(!filter(2, None).would_enable("hyper", &Level::INFO));
    }

    #[test]
    fn rust_log_works_alone_and_with_verbosity() {
        assert!(filter(0, "debug".parse().ok()).would_enable("plimsoll", &Level::DEBUG));
        let combined = filter(1, "hyper=trace".parse().ok());
        assert!(combined.would_enable("hyper", &Level::TRACE));
        assert!(combined.would_enable("plimsoll", &Level::INFO));
    }
}
