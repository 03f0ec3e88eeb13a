//! Describes findings and requests in Kafka's terms, for readers who do not know plimsoll.

use std::collections::BTreeSet;

use plimsoll_checkers::clients::library_causes::{CitedCall, CitedRequest};
use plimsoll_checkers::history::error_code;
use plimsoll_checkers::history::request_log::{Api, Fields, Request, Response};
use plimsoll_console::numbers::counted;
use plimsoll_console::text::{join, text_if};
use plimsoll_nemesis::lab::UNPINNED_NETNS;
use plimsoll_report::document::{Cell, Table};
use plimsoll_report::row;

use crate::client_log::first_words;
use crate::evidence::ReplayResult;
use crate::signature::{Signature, signature_list};

/// A batch with more records is abbreviated.
const VALUES_MAX: usize = 8;
/// The end of a longer result of a call is left out.
const RESULT_CHARS_MAX: usize = 300;

/// Returns the signatures of a replay that missed, which are among the finding's `own`.
fn recurred<'a>(result: &'a ReplayResult, own: &BTreeSet<Signature>) -> Vec<&'a Signature> {
    let ReplayResult::Missed { others, .. } = result else {
        return Vec::new();
    };
    let is_own = |other: &&Signature| own.iter().any(|signature| signature.is_same_bug(other));
    others.iter().filter(is_own).collect()
}

/// Like [`replay`], but in a few words.
pub fn replay_briefly(result: &ReplayResult, own: &BTreeSet<Signature>) -> String {
    if !recurred(result, own).is_empty() {
        return "its other signatures recurred".to_owned();
    }
    match result {
        ReplayResult::Missed { runs, .. } => {
            format!("not reproduced in {}", counted(*runs, "run"))
        }
        ReplayResult::NotTried(_) => "not tried".to_owned(),
        _ => replay(result, own),
    }
}

/// Describes the replay of a finding whose runs had the signatures `own`.
pub fn replay(result: &ReplayResult, own: &BTreeSet<Signature>) -> String {
    let signatures = signature_list(recurred(result, own), ", ");
    match result {
        ReplayResult::Missed { runs, .. } if !signatures.is_empty() => format!(
            "its other signatures recurred ({signatures}), though not this one, in {}",
            counted(*runs, "run")
        ),
        ReplayResult::FoundThere => "found there".to_owned(),
        ReplayResult::Hit { runs } => format!("reproduced in 1 of {}", counted(*runs, "run")),
        ReplayResult::Missed { runs, others } => format!(
            "not reproduced in {}{}",
            counted(*runs, "run"),
            text_if(
                !others.is_empty(),
                format!(", which had {}", signature_list(others, ", "))
            )
        ),
        ReplayResult::NotTried(reason) => format!("not tried, because {reason}"),
    }
}

/// Returns one row per call. Those that took part in the violation are highlighted.
pub fn calls(cited: &[CitedCall]) -> Table {
    let mut table = Table::new(&["began", "member", "call or callback", "result"]);
    for call in cited {
        let arguments = text_if(!call.arguments.is_null(), call.arguments.to_string());
        table.push(row![
            time(call.time_ns),
            &call.member,
            Cell::from(join([&call.name, &arguments], " ")).alert_if(call.is_involved),
            first_words(&call.result, RESULT_CHARS_MAX),
        ]);
    }
    table
}

/// Returns one row per request. Those that took part in the violation are highlighted.
pub fn requests(cited: &[CitedRequest]) -> Table {
    let header = [
        "sent",
        "client",
        "broker",
        "request",
        "broker's response",
        "client received",
    ];
    let mut table = Table::new(&header);
    for CitedRequest {
        request,
        is_involved,
    } in cited
    {
        let contents = fields(request.api, &request.fields, "offset");
        let partition = request.partition.clone().unwrap_or_default();
        let text = join(
            [
                join([format!("{:?}", request.api), partition], " "),
                contents,
            ],
            ": ",
        );

        table.push(row![
            time(request.sent_ns),
            client(&request.client),
            &request.node,
            Cell::from(text).alert_if(*is_involved),
            broker_response(request),
            client_response(request),
        ]);
    }
    table
}

/// A client is named after its network namespace, which means nothing to the reader if it is the default.
fn client(name: &str) -> String {
    match name {
        UNPINNED_NETNS => "the client".to_owned(),
        _ => name.to_owned(),
    }
}

/// A no-break space keeps the time on one line.
fn time(ns: u64) -> String {
    format!("{:.3}\u{a0}s", ns as f64 / 1e9)
}

fn broker_response(request: &Request) -> String {
    match (&request.response, request.released_ns) {
        (Some(response), _) => describe_response(request.api, response),
        (None, Some(ns)) => format!("not recorded; the request was delayed until {}", time(ns)),
        (None, None) if request.is_forwarded => "none seen".to_owned(),
        (None, None) => "it did not get the request".to_owned(),
    }
}

/// Describes what the client received, which a fault can have changed or dropped.
fn client_response(request: &Request) -> String {
    let Some(received) = &request.received else {
        return "nothing".to_owned();
    };
    let text = describe_response(request.api, received);
    if text == broker_response(request) {
        "the same".to_owned()
    } else {
        text
    }
}

fn describe_response(api: Api, response: &Response) -> String {
    if let Some(code) = response.error {
        return error_code::name(code);
    }
    let offset_label = if api == Api::Produce {
        "base offset"
    } else {
        "offset"
    };
    join(["OK", &fields(api, &response.fields, offset_label)], ", ")
}

fn fields(api: Api, fields: &Fields, offset_label: &str) -> String {
    let offset = fields.offset.map(|first| match fields.end_offset {
        Some(end) => format!("offsets {first} to {}", end.saturating_sub(1)),
        None => format!("{offset_label} {first}"),
    });
    let generation = match api {
        Api::ConsumerGroupHeartbeat => "member epoch",
        _ => "generation",
    };
    let parts = [
        fields
            .is_commit
            .map(|is_commit| if is_commit { "commit" } else { "abort" }.to_owned()),
        fields
            .producer
            .map(|(id, epoch)| format!("producer id {id}, epoch {epoch}")),
        fields
            .sequence
            .map(|sequence| format!("sequence {sequence}")),
        offset,
        fields
            .generation
            .map(|number| format!("{generation} {number}")),
        fields.topic_id.as_ref().map(|id| format!("topic id {id}")),
        fields
            .leader
            .as_ref()
            .map(|leader| format!("leader {leader}")),
        fields
            .leader_epoch
            .map(|epoch| format!("leader epoch {epoch}")),
        Some(records(&fields.values)),
    ];
    join(parts.into_iter().flatten(), ", ")
}

fn records(values: &[i64]) -> String {
    match values {
        [] => String::new(),
        [only] => format!("record {only}"),
        [first, .., last] if values.len() > VALUES_MAX => {
            format!("{} records, from {first} to {last}", values.len())
        }
        _ => format!(
            "records {}",
            join(values.iter().map(ToString::to_string), " ")
        ),
    }
}

#[cfg(test)]
#[test]
fn a_held_request_has_the_time_of_its_release() {
    let request = Request {
        is_forwarded: true,
        released_ns: Some(63_400_000_000),
        ..Request::default()
    };
    assert!(broker_response(&request).ends_with("until 63.400\u{a0}s"));
}

#[cfg(test)]
#[test]
fn a_client_is_described_without_the_terms_of_the_lab() {
    assert_eq!(
        [UNPINNED_NETNS, "app-1"].map(client),
        ["the client", "app-1"]
    );
}

#[cfg(test)]
#[test]
fn a_replay_with_other_signatures_of_the_finding_does_not_read_as_a_fix() {
    use crate::signature::tests::sig;

    let own = BTreeSet::from([sig("position-skip.group.stale-seek.sarama")]);
    for (other, opening) in [
        (
            "position-skip.group.stale-seek.sarama",
            "its other signatures recurred",
        ),
        ("duplicate.log.new-epoch.sarama", "not reproduced in 1 run"),
    ] {
        let result = ReplayResult::Missed {
            runs: 1,
            others: vec![sig(other)],
        };
        let text = replay(&result, &own);
        assert!(text.starts_with(opening) && text.contains(other), "{text}");
        assert_eq!(replay_briefly(&result, &own), opening);
    }
}
