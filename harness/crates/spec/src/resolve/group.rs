//! The defaults and conflicts of the workloads whose members the harness drives.

use plimsoll_checkers::history::member::RebalanceProtocol;
use plimsoll_systems::client_library::{ClientChoice, Library};
use plimsoll_workloads::group::Churn;

use crate::options::is_producer_only;
use crate::options::{Key, Options, Overrides};

impl Options {
    /// Chooses a client library, which is Java only if the brokers already need a JVM.
    pub(super) fn apply_member_defaults(&mut self, explicit: &Overrides) {
        if self.workload.properties().runs_consumer && !explicit.contains(Key::Client) {
            let library = match self.system.properties.kafka {
                Some(_) => Library::Java,
                None => Library::ConfluentKafka,
            };
            self.client = ClientChoice::Library(library, None);
        }
        if self.scenario.is_some() && !explicit.contains(Key::Churn) {
            self.churn = Churn::None;
        }
    }

    /// Returns whether the producer also writes to topics that are deleted and created again.
    pub fn changes_topics(&self) -> bool {
        self.churn == Churn::Topics && self.workload.properties().can_change_topics
    }

    pub(super) fn member_conflict(&self) -> Option<String> {
        if self.churn == Churn::Topics {
            return Some("churn=topics requires --workload log".to_owned());
        }
        if self.workload.properties().runs_consumer && !self.client.is_library() {
            return Some(format!(
                "--workload {} requires a client library; remove --client raw",
                self.workload
            ));
        }
        // The remaining conflicts are with `rebalance` and the options that come with it.
        if !self.applies_to_workload(Key::Rebalance) {
            return None;
        }
        let is_classic_only = !self.system.properties.has_consumer_protocol;
        if self.rebalance == RebalanceProtocol::Consumer && is_classic_only {
            return Some(
                "rebalance=consumer (KIP-848) requires Kafka 4.0 or later; use --system kafka"
                    .to_owned(),
            );
        }
        self.client_config
            .settings()
            .iter()
            .find_map(|(name, value)| {
                let hint = self.group_setting_conflict(name, value)?;
                Some(format!(
                    "--workload group does not accept this value of {name}; {hint}"
                ))
            })
    }

    /// The checker relies on these settings, so they must agree with the options.
    fn group_setting_conflict(&self, name: &str, value: &str) -> Option<&'static str> {
        let is_cooperative = self.rebalance == RebalanceProtocol::Cooperative;
        let can_reset = self.churn.makes_calls()
            && self.client.bundled().is_some_and(Library::has_manual_reset);
        Some(match name {
            "enable.auto.commit" => "use `commit`",
            "group.protocol" => "use `rebalance`",
            "auto.offset.reset" if value == "latest" && self.churn.makes_calls() => return None,
            "auto.offset.reset" if value == "none" && can_reset => return None,
            "auto.offset.reset" if value != "earliest" => "members must read every record",
            "session.timeout.ms" | "heartbeat.interval.ms" | "partition.assignment.strategy"
                if self.rebalance == RebalanceProtocol::Consumer =>
            {
                "with KIP-848 the broker sets it"
            }
            "partition.assignment.strategy"
                if value.to_lowercase().contains("cooperative") != is_cooperative =>
            {
                "it must match `rebalance`"
            }
            // Compression applies to the input that the harness produces, so it is allowed.
            "compression.type" => return None,
            _ => {
                // One file often configures both kinds of client.
                let is_unused = is_producer_only(name) && !self.client_config.is_from_file;
                return is_unused.then_some("members have no producer");
            }
        })
    }
}
