//! Checks the file descriptor limit before a run. Running out of descriptors during a run would be
//! mistaken for unresponsive nodes.

use nix::sys::resource::{Resource, getrlimit, setrlimit};
use plimsoll_console::numbers::count;

use plimsoll_spec::options::Options;

/// Descriptors that the harness needs in addition to client connections.
const BASE_DESCRIPTORS: u64 = 40;
const DESCRIPTORS_PER_NODE: u64 = 6;
/// The built-in broker reserves half of its descriptors for log files.
const BROKER_DESCRIPTOR_FACTOR: u64 = 2;

/// Raises the soft descriptor limit to the hard limit. Child processes inherit it.
pub fn raise_limit() {
    if let Ok((soft, hard)) = getrlimit(Resource::RLIMIT_NOFILE)
        && soft < hard
    {
        // On failure, the run is validated against the current limit.
        let _ = setrlimit(Resource::RLIMIT_NOFILE, hard, hard);
    }
}

/// Returns an error message if the run may need more descriptors than the limit allows.
pub(crate) fn too_few(args: &Options) -> Option<String> {
    let (allowed, _) = getrlimit(Resource::RLIMIT_NOFILE).ok()?;
    let needed = needed(args);
    (needed > allowed).then(|| {
        format!(
            "`concurrency` {} with {} nodes needs up to {} open files and sockets in one process, \
             and {} are allowed here; lower `concurrency`, or raise the hard limit (ulimit -Hn, \
             LimitNOFILE= of a systemd unit)",
            args.concurrency,
            args.nodes,
            count(needed),
            count(allowed)
        )
    })
}

/// Estimates the descriptors needed by the harness or by one broker, whichever is greater.
fn needed(args: &Options) -> u64 {
    let (nodes, partitions) = (u64::from(args.nodes), u64::from(args.partitions));
    // Extra clients perform setup, fetch metadata on each side of a network partition, and send one
    // barrier per partition. As leaders move, each client may connect to every broker.
    let clients = u64::from(args.concurrency) + 1 + (nodes + 1) + partitions;
    // The final read uses one client per replica.
    let harness =
        clients * nodes + partitions * nodes + BASE_DESCRIPTORS + DESCRIPTORS_PER_NODE * nodes;
    let broker = if args.system.properties.inherits_limits {
        BROKER_DESCRIPTOR_FACTOR * (clients + partitions + DESCRIPTORS_PER_NODE * nodes)
    } else {
        0
    };
    harness.max(broker)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn descriptor_estimate_grows_with_concurrency() {
        let mut options = Options::default();
        assert!(needed(&options) < 256);
        options.concurrency = 500;
        assert!(needed(&options) > 1024);
    }
}
