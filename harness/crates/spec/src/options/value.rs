//! Formats option values in the syntax that their parsers accept.

use std::path::PathBuf;

use plimsoll_checkers::history::member::{CommitMode, RebalanceProtocol};
use plimsoll_checkers::history::pipeline::OutputsPerInput;
use plimsoll_engine::duration::Duration;
use plimsoll_engine::session::UNTIL_STOPPED_MS;
use plimsoll_nemesis::faults::{Plane, TargetRole};
use plimsoll_systems::BrokerConfig;
use plimsoll_systems::client_library::ClientChoice;
use plimsoll_workloads::{app, clients, group, txn};

use super::{Acks, Flush, choices, faults, mode};

/// A value that an option can have.
pub(super) trait OptionValue {
    fn text(&self) -> String;
}

macro_rules! option_values {
    ($($($type:ty),+ => $format:expr;)+) => {$($(
        impl OptionValue for $type {
            fn text(&self) -> String {
                let format: fn(&Self) -> String = $format;
                format(self)
            }
        }
    )+)+};
}

option_values! {
    bool, u16, u32, u64, f64, String, mode::ModeChoice, TargetRole, super::RecordSize,
    Acks, Flush, CommitMode, RebalanceProtocol, choices::Format,
    choices::Isolation, app::OutputId, app::RecordTemplate,
    clients::registers::ReadLevel, group::Churn, txn::AfterAbort, txn::TxnFaults,
    plimsoll_checkers::guarantees::Delivery, plimsoll_engine::forward::Forwards,
    plimsoll_engine::session::Placement, plimsoll_systems::SystemChoice,
    plimsoll_engine::system::Sites, plimsoll_workloads::WorkloadChoice,
    plimsoll_kafka_client::Bootstrap => |value| value.to_string();
    Plane => |plane| format!("{plane:?}").to_lowercase();
    ClientChoice => |client| match client {
        ClientChoice::Exec(command) => format!("exec:{}", command.join(" ")),
        _ => client.to_string(),
    };
    OutputsPerInput => |outputs| outputs.count().map_or("latest".to_owned(), |count| count.to_string());
    PathBuf => |path| path.display().to_string();
    BrokerConfig => BrokerConfig::to_pairs;
    super::client_config::ClientConfig => |config| config.source().to_owned();
    faults::FaultSet => |faults| faults.join(",");
    Duration => |duration| if duration.ms == UNTIL_STOPPED_MS { "none".to_owned() } else { duration.to_string() };
}
