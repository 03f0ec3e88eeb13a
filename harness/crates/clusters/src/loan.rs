//! What a run needs to know about a broker that it shares with other runs.

use std::fs::{self, File};
use std::io::{Read, Seek, SeekFrom};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

use anyhow::Context;
use plimsoll_engine::run_dir::RunDir;
use plimsoll_engine::system::Layout;
use serde::{Deserialize, Serialize};

const LOG_FILE: &str = "broker.log";
/// Begins the names of the topics, groups and transactional ids of a run, and is followed by its number.
const PREFIX: &str = "run";

/// One run's use of a [`WarmBroker`](crate::WarmBroker).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct BrokerLoan {
    /// No other loan of the broker has this number.
    pub(crate) number: u64,
    /// The parent of the nodes' directories.
    pub(crate) dir: PathBuf,
    /// In the order of the layout, which begins with the broker.
    addresses: Vec<Ipv4Addr>,
    /// The length of the broker's log when the loan began.
    log_start_bytes: u64,
}

impl BrokerLoan {
    /// Begins a loan of the nodes of `layout`, whose directories are in `dir`.
    pub(crate) fn new(number: u64, layout: &Layout, dir: &Path) -> Self {
        let log = layout.nodes.first().map(|node| node.dir.join(LOG_FILE));
        let metadata = log.and_then(|log| fs::metadata(log).ok());
        Self {
            number,
            dir: dir.to_owned(),
            addresses: layout.nodes.iter().map(|node| node.addr).collect(),
            log_start_bytes: metadata.map_or(0, |metadata| metadata.len()),
        }
    }

    /// Returns what the run puts before the name of its topic. Its other names derive from that one.
    pub(crate) fn prefix(&self) -> String {
        format!("{PREFIX}{}-", self.number)
    }

    /// Returns the number of the loan that a topic belongs to.
    pub(crate) fn number_of(topic: &str) -> Option<u64> {
        let (number, _) = topic.strip_prefix(PREFIX)?.split_once('-')?;
        number.parse().ok()
    }

    /// Gives the nodes of `layout` the addresses of the running ones.
    pub(crate) fn locate(&self, mut layout: Layout) -> Layout {
        for (node, addr) in layout.nodes.iter_mut().zip(&self.addresses) {
            node.addr = *addr;
        }
        layout
    }

    /// Copies to `dir` the lines of the broker's log that name something of this run.
    pub(crate) fn copy_log(&self, layout: &Layout, dir: &RunDir) -> anyhow::Result<()> {
        let broker = layout.nodes.first().context("the cluster has no node")?;
        let copy = dir.nodes().join(&broker.name);
        self.own_lines(&broker.dir.join(LOG_FILE))
            .and_then(|lines| {
                fs::create_dir_all(&copy)?;
                fs::write(copy.join(LOG_FILE), lines)
            })
            .with_context(|| format!("saving the log of {}", broker.name))
    }

    fn own_lines(&self, log: &Path) -> std::io::Result<String> {
        let mut file = File::open(log)?;
        // A log that has become shorter has lost its middle, and is read again from the start.
        if file.metadata()?.len() >= self.log_start_bytes {
            file.seek(SeekFrom::Start(self.log_start_bytes))?;
        }
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes)?;
        let (text, prefix) = (String::from_utf8_lossy(&bytes), self.prefix());
        let lines = text.split_inclusive('\n');
        Ok(lines.filter(|line| line.contains(&prefix)).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_topic_belongs_to_the_loan_whose_prefix_it_has() {
        let loan = BrokerLoan::new(12, &Layout::new(1, 0), Path::new(""));
        let topic = loan.prefix() + "input-output";
        assert_eq!(BrokerLoan::number_of(&topic), Some(12));
        for other in ["__consumer_offsets", "runner-1", "run12"] {
            assert_eq!(BrokerLoan::number_of(other), None, "{other}");
        }
    }

    #[test]
    fn a_run_gets_only_its_own_lines_of_the_log() {
        let dir = tempfile::tempdir().unwrap();
        let layout = Layout::new(1, 0).in_dir(dir.path());
        let log = layout.nodes[0].dir.join(LOG_FILE);
        fs::create_dir_all(&layout.nodes[0].dir).unwrap();
        let earlier = "started\n".repeat(10);
        fs::write(&log, &earlier).unwrap();
        let loan = BrokerLoan::new(1, &layout, dir.path());
        let later = "created run1-log\ncreated run11-log\n";
        for text in [earlier + later, later.to_owned()] {
            fs::write(&log, text).unwrap();
            assert_eq!(loan.own_lines(&log).unwrap(), "created run1-log\n");
        }
    }
}
