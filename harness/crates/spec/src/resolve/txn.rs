//! The client settings that contradict the `txn` workload.

use plimsoll_workloads::PipelineKind;

use crate::options::Options;

impl Options {
    pub(super) fn txn_conflict(&self) -> Option<String> {
        if self.workload.pipeline() != Some(PipelineKind::Txn) {
            return None;
        }
        self.client_config
            .settings()
            .iter()
            .find_map(|(name, value)| {
                let reason = match (name.as_str(), value.as_str()) {
                    ("isolation.level", _) => "reads at both isolation levels",
                    ("enable.auto.commit", _) => "commits offsets in transactions",
                    ("auto.offset.reset", value) if value != "earliest" => "must read every record",
                    ("acks", "0" | "1") | ("enable.idempotence", "false") | ("retries", "0") => {
                        "requires an idempotent producer"
                    }
                    _ => return None,
                };
                Some(format!("--workload txn {reason}; remove {name}={value}"))
            })
    }
}
