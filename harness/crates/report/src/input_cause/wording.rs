//! The sentences for the steps in the life of an input.

use plimsoll_checkers::cause::Step;
use plimsoll_checkers::history::request_log::Reply;

use plimsoll_console::numbers::counted;

/// Describes a step in the life of the input `id`. The name of any instance comes before it.
pub(super) fn step(step: &Step, id: i64) -> String {
    match step {
        Step::Written(partition, offset) => format!("written to {partition} at offset {offset}"),
        Step::PartWritten(partition, offset) => {
            format!("another part of its join was written to {partition} at offset {offset}")
        }
        Step::Irregular(kind, partition, offset) => {
            let name = kind.name_of_one();
            format!("plimsoll wrote the {name} to {partition} at offset {offset}")
        }
        Step::Accepted => "accepted".to_owned(),
        Step::FetchedPart => "fetched the other part".to_owned(),
        Step::Fetched(first, end) => match end.saturating_sub(1) {
            last if last == *first => format!("fetched offset {first}"),
            last => format!("fetched offsets {first} to {last}"),
        },
        Step::Sent(own, partition) if *own == id => format!("sent its output to {partition}"),
        Step::Sent(other, partition) => format!("sent the output of input {other} to {partition}"),
        Step::Replied(Reply::Ok) => "got an acknowledgment".to_owned(),
        Step::Replied(Reply::Error { name, .. }) => format!("got the error {name}"),
        Step::Replied(Reply::Missing) => "got no response".to_owned(),
        Step::Discarded => "got no response: plimsoll discarded the request".to_owned(),
        Step::Retried(count) => format!("made {}", counted(*count, "more attempt")),
        Step::Committed(offset) => format!("committed offset {offset}"),
        Step::TriedToCommit(offset) => format!("tried to commit offset {offset}"),
        Step::AddedOffset(offset, Some(generation)) => {
            format!("sent offset {offset} to its transaction, with generation {generation}")
        }
        Step::AddedOffset(offset, None) => {
            format!("sent offset {offset} to its transaction, without a generation")
        }
        Step::CommittedTransaction => "committed its transaction".to_owned(),
        Step::AbortedTransaction => "aborted its transaction".to_owned(),
        Step::Joined => "asked to join the group".to_owned(),
        Step::EnteredGeneration(generation) => {
            format!("became a member of generation {generation}")
        }
        Step::LastHeartbeat => "was last heard from by the coordinator".to_owned(),
        Step::Left => "left the group".to_owned(),
        Step::DroppedOut => "was no longer in the group".to_owned(),
        Step::Terminated => "got SIGTERM from plimsoll".to_owned(),
        Step::Started => "started".to_owned(),
        Step::Killed => "was killed by plimsoll (SIGKILL)".to_owned(),
        Step::Exited(status) => format!("exited ({status})"),
        Step::ExitedAgain(count) => {
            format!(
                "by now, the application had exited {}",
                counted(*count, "more time")
            )
        }
        Step::Fault(label) => format!("fault began: {label}"),
        Step::Healed(label) => format!("fault ended: {label}"),
    }
}
