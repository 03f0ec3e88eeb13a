//! Tests of the wording of findings.

use plimsoll_checkers::guarantees::Guarantees;
use plimsoll_checkers::history::{History, HistoryReader};
use plimsoll_checkers::{LogVerdict, check, evaluate};

/// Checks a history in which record 7 is acknowledged at `acked_at`, but the final log has only
/// record 1 and the barrier.
fn lost_at(acked_at: i64) -> LogVerdict {
    let lines = [
        r#""process":1,"type":"invoke","f":"send","value":[["send","log-0",1]],"acks":1"#.to_owned(),
        r#""process":1,"type":"ok","f":"send","value":[["send","log-0",[0,1]]],"acks":1"#.to_owned(),
        r#""process":1,"type":"invoke","f":"send","value":[["send","log-0",7]],"acks":1"#.to_owned(),
        format!(
            r#""process":1,"type":"ok","f":"send","value":[["send","log-0",[{acked_at},7]]],"acks":1"#
        ),
        r#""process":2,"type":"invoke","f":"barrier","value":[["send","log-0",-4]],"acks":-1"#
            .to_owned(),
        r#""process":2,"type":"ok","f":"barrier","value":[["send","log-0",[1,-4]]],"acks":-1"#
            .to_owned(),
        r#""process":3,"type":"invoke","f":"poll","value":[["poll"]]"#.to_owned(),
        r#""process":3,"type":"ok","f":"poll","value":[["poll",{"log-0":[[0,1],[1,-4]]}]],"node":"n1","reads":{"log-0":{"from":0,"hw":2,"log_start":0,"replica":1,"incarnation":1,"leader_epoch":2,"final":true}}"#
            .to_owned(),
    ];
    let mut text = r#"{"plimsoll":1,"guarantees":{"settings":{"acks":1,"min_insync":1,"replication_factor":1,"unclean_elections":false,"flush":"never"},"classes":{"process":true},"permitted":[]},"topics":{"log-0":{"replication_factor":1}},"system":"made up","seed":1}"#.to_owned();
    for (index, line) in lines.iter().enumerate() {
        text.push_str(&format!(
            "\n{{\"index\":{index},\"time\":{}000000,{line}}}",
            index + 1
        ));
    }
    let history = read(&text);
    evaluate(check(&history), &Guarantees::unspecified())
}

fn read(text: &str) -> History {
    let mut reader = HistoryReader::new();
    reader
        .push_bytes(text.as_bytes())
        .expect("well-formed lines");
    reader.finish().expect("a history")
}

fn sentences(verdict: &LogVerdict) -> Vec<&str> {
    let findings = verdict.findings.iter();
    findings.map(|entry| entry.message.as_str()).collect()
}

#[test]
fn lost_write_message_names_the_barrier_without_its_value() {
    let verdict = lost_at(1);
    let messages = sentences(&verdict);
    assert!(
        messages.contains(
            &"Record 7 of log-0 was acknowledged at offset 1 but is missing from the final logs; that offset holds the barrier."
        ),
        "{messages:?}"
    );
    assert!(
        messages.iter().all(|entry| !entry.contains("-4")),
        "{messages:?}"
    );
    assert!(verdict.measures.lost[0].replaced_by_barrier);
}

#[test]
fn lost_write_message_gives_the_log_end() {
    let verdict = lost_at(3);
    let messages = sentences(&verdict);
    assert!(
        messages.contains(
            &"Record 7 of log-0 was acknowledged at offset 3 but is missing from the final logs; the log ends at 1."
        ),
        "{messages:?}"
    );
    assert!(!verdict.measures.lost[0].replaced_by_barrier);
}
