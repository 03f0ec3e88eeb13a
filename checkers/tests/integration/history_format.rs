//! Tests of parsing, writing and validating histories in JSON lines.

use plimsoll_checkers::guarantees::{Acks, FaultClasses, Flush, Guarantees, Replication, Settings};
use plimsoll_checkers::history::{
    Header, History, HistoryError, HistoryReader, Op, OpType, Process, ReadInfo, SendMop, Value,
};

fn read(text: &str) -> Result<History, HistoryError> {
    let mut reader = HistoryReader::new();
    reader.push_bytes(text.as_bytes())?;
    reader.finish()
}

fn read_error(text: &str) -> HistoryError {
    read(text).expect_err("the history must be rejected")
}

const INVOKE: &str = r#"{"index":0,"time":1,"process":3,"type":"invoke","f":"send","value":[["send","log-0",17]],"acks":-1,"client":"c0"}"#;
const OK: &str = r#"{"index":1,"time":2,"process":3,"type":"ok","f":"send","value":[["send","log-0",[42,17]]],"node":"n1","shoe":7}"#;

fn settings() -> Settings {
    Settings {
        acks: Acks::All,
        min_insync: 2,
        replication_factor: 3,
        unclean_elections: false,
        flush: Flush::Never,
        elr: false,
        idempotent: false,
        retries: 0,
        max_in_flight: None,
        mode: Replication::Isr,
    }
}

#[test]
fn round_trip_preserves_unknown_fields() {
    let history = read(&format!("{INVOKE}\n{OK}\n")).unwrap();
    let mut line = Vec::new();
    history.ops()[1].write_json_line(&mut line);
    let written: serde_json::Value = serde_json::from_slice(&line).unwrap();
    let original: serde_json::Value = serde_json::from_str(OK).unwrap();
    assert_eq!(written, original);
    assert_eq!(history.partner(0), Some(1));
    assert_eq!(history.partner(1), Some(0));
}

#[test]
fn round_trip_preserves_fetch_metadata() {
    let mut op = Op::new(
        Process::Client(1),
        OpType::Invoke,
        "poll",
        Value::Poll(Some(
            [("log-0".to_owned(), vec![(1, 2), (3, -4)])]
                .into_iter()
                .collect(),
        )),
    );
    op.reads.insert(
        "log-0".to_owned(),
        ReadInfo {
            from: 1,
            hw: 4,
            log_start: 0,
            replica: 2,
            incarnation: 1,
            leader_epoch: 9,
            is_final: true,
            any_replica: false,
            batches: Vec::new(),
        },
    );
    let mut line = Vec::new();
    op.write_json_line(&mut line);
    assert!(String::from_utf8_lossy(&line).contains(r#"[["poll",{"log-0":[[1,2],[3,-4]]}]]"#));
    let history = read(&String::from_utf8(line).unwrap()).unwrap();
    assert_eq!(history.ops()[0], op);
}

#[test]
fn reads_both_send_forms_and_numeric_keys() {
    let text = r#"{"process":1,"type":"invoke","f":"send","value":[["send",11,641],["send","x",[null,2]]]}"#;
    let history = read(text).unwrap();
    let Value::Send(mops) = &history.ops()[0].value else {
        panic!("not read as a send")
    };
    let expected = |key: &str, value| SendMop {
        key: key.to_owned(),
        offset: None,
        value,
    };
    assert_eq!(mops, &[expected("11", 641), expected("x", 2)]);
}

#[test]
fn a_header_survives_a_round_trip() {
    let guarantees = Guarantees::resolve(&settings(), FaultClasses::default(), false);
    let text = serde_json::json!({
        "plimsoll": 1, "guarantees": guarantees, "system": "builtin", "seed": 7,
        "topics": {"log-0": {"replication_factor": 3, "barrier": 5}}, "colour": "red",
    });
    let history = read(&format!("{text}\n{INVOKE}\n")).unwrap();
    let header = history.header().unwrap();
    assert_eq!(header.guarantees, guarantees);
    assert_eq!(header.topics["log-0"].barrier, Some(5));
    let again: Header = serde_json::from_value(serde_json::to_value(header).unwrap()).unwrap();
    assert_eq!(&again, header);
    assert_eq!(again.extra["colour"], "red");
}

#[test]
fn tolerates_a_torn_last_line() {
    let history = read(&format!("{INVOKE}\n{}", &OK[..40])).unwrap();
    assert_eq!(history.ops().len(), 1);
}

#[test]
fn reports_the_number_of_a_malformed_line() {
    let error = read_error(&format!("{INVOKE}\nnonsense\n{OK}\n"));
    assert_eq!(error.line, 2);
    assert_eq!(read_error(&format!("{INVOKE}\nnonsense\n")).line, 2);
}

#[test]
fn rejects_deep_nesting() {
    let deep = "[".repeat(100_000);
    for field in ["value", "error", "extra", "reads", "process"] {
        let line = format!(r#"{{"process":1,"type":"invoke","f":"send","{field}":{deep}"#);
        assert_eq!(read_error(&format!("{line}\n")).line, 1, "{field}");
    }
}

#[test]
fn rejects_out_of_range_numbers_except_in_opaque_values() {
    for process in ["-1", "1e400", "99999999999999999999999", "1.5"] {
        let line = format!(r#"{{"process":{process},"type":"invoke","f":"send"}}"#);
        assert_eq!(read_error(&format!("{line}\n")).line, 1, "{process}");
    }
    let sent = r#"{"process":1,"type":"invoke","f":"send","value":[["send","x",99999999999999999999999]]}"#;
    assert_eq!(read_error(&format!("{sent}\n")).line, 1);
    let opaque = r#"{"process":1,"type":"invoke","f":"write","value":99999999999999999999999}"#;
    let history = read(&format!("{opaque}\n")).unwrap();
    assert!(matches!(history.ops()[0].value, Value::Other(_)));
}

#[test]
fn rejects_oversized_lines() {
    let mut reader = HistoryReader::new();
    let chunk = vec![b'x'; 1 << 20];
    let mut rejection = None;
    for _ in 0..10 {
        if let Err(error) = reader.push_bytes(&chunk) {
            rejection = Some(error);
            break;
        }
    }
    assert_eq!(rejection.unwrap().line, 1);
}

#[test]
fn rejects_invalid_utf8() {
    let mut reader = HistoryReader::new();
    assert!(reader.push_line(b"\xff\xfe{}").is_err());
}

#[test]
fn rejects_a_process_with_two_open_ops() {
    let second = INVOKE
        .replace("\"index\":0", "\"index\":1")
        .replace("17", "18");
    let error = read_error(&format!("{INVOKE}\n{second}\n"));
    assert_eq!(error.line, 2);
    assert!(error.reason.contains("open"), "{error}");
}

#[test]
fn rejects_a_completion_without_an_invocation() {
    assert_eq!(read_error(&format!("{OK}\n")).line, 1);
}

#[test]
fn rejects_a_completion_of_a_different_operation() {
    let other = OK.replace("\"f\":\"send\"", "\"f\":\"poll\"");
    assert_eq!(read_error(&format!("{INVOKE}\n{other}\n")).line, 2);
}

#[test]
fn clamps_backward_timestamps_and_keeps_the_originals() {
    let early = OK.replace("\"time\":2", "\"time\":0");
    let history = read(&format!("\n{INVOKE}\n\n{early}\n")).unwrap();
    let times: Vec<u64> = history.ops().iter().map(|op| op.time).collect();
    assert_eq!(times, [1, 1]);
    let recorded: Vec<u64> = history.recorded_ops().map(|op| op.time).collect();
    assert_eq!(recorded, [1, 0]);
    let regressions = history.time_regressions().expect("one time goes back");
    assert_eq!(
        (
            regressions.lines,
            regressions.first_line,
            regressions.max_ns
        ),
        (1, 4, 1)
    );
    assert!(
        read(&format!("{INVOKE}\n{OK}\n"))
            .unwrap()
            .time_regressions()
            .is_none()
    );
}

#[test]
fn rejects_a_repeated_index() {
    let repeated = OK.replace("\"index\":1", "\"index\":0");
    assert_eq!(read_error(&format!("{INVOKE}\n{repeated}\n")).line, 2);
}

#[test]
fn rejects_repeated_values_except_barriers() {
    let again = r#"{"index":2,"time":3,"process":4,"type":"invoke","f":"send","value":[["send","log-0",17]]}"#;
    assert_eq!(read_error(&format!("{INVOKE}\n{OK}\n{again}\n")).line, 3);
    let barrier = again.replace("\"f\":\"send\"", "\"f\":\"barrier\"");
    assert!(read(&format!("{INVOKE}\n{OK}\n{barrier}\n")).is_ok());
}

#[test]
fn only_third_party_processes_may_continue_after_info() {
    let info = OK.replace("\"ok\"", "\"info\"");
    let next = r#"{"index":2,"time":3,"process":3,"type":"invoke","f":"send","value":[["send","log-0",18]]}"#;
    assert!(read(&format!("{INVOKE}\n{info}\n{next}\n")).is_ok());
    let guarantees = Guarantees::resolve(&settings(), FaultClasses::default(), false);
    let header = serde_json::json!({"plimsoll": 1, "guarantees": guarantees});
    let error = read_error(&format!("{header}\n{INVOKE}\n{info}\n{next}\n"));
    assert_eq!(error.line, 4);
}

#[test]
fn blank_lines_count_toward_line_numbers() {
    let text = format!("\r\n{INVOKE}\r\n \t\r\n\r\n{OK}\r\n\r\n");
    let history = read(&text).unwrap();
    assert_eq!([history.line_of(0), history.line_of(1)], [2, 5]);
    assert_eq!(read_error(&format!("{text}{{}}\n")).line, 7);
    assert_eq!(read_error(&format!("{text}{OK}\n")).line, 7);
}

#[test]
fn reports_a_torn_last_line_and_rejects_a_torn_only_line() {
    let torn = read(&format!("{INVOKE}\n{}", &OK[..40])).unwrap();
    assert_eq!((torn.ops().len(), torn.torn_line()), (1, Some(2)));
    let whole = read(&format!("{INVOKE}\n{OK}")).unwrap();
    assert_eq!((whole.ops().len(), whole.torn_line()), (2, None));
    assert_eq!(read_error(&INVOKE[..40]).line, 1);
    assert_eq!(read_error("{\"plimsoll\":1,\"mod").line, 1);
    assert!(read("").unwrap().ops().is_empty());
}

#[test]
fn named_processes_get_unused_numbers() {
    let named = |text: &str, name: &str| text.replace("\"process\":3", name);
    let text = format!(
        "{}\n{INVOKE}\n{}\n",
        named(INVOKE, "\"process\":\"ada\"").replace("17", "18"),
        named(OK, "\"process\":\"ada\"").replace("17", "18"),
    );
    let history = read(&text.replace("\"index\":", "\"odd\":")).unwrap();
    let processes: Vec<Process> = history.ops().iter().map(|op| op.process).collect();
    assert_eq!(processes, [4, 3, 4].map(Process::Client));
    assert_eq!(history.ops()[2].client.as_deref(), Some("ada"));
    let digits = read(&named(INVOKE, "\"process\":\"12\"")).unwrap();
    assert_eq!(digits.ops()[0].process, Process::Client(12));
}

#[test]
fn fills_in_missing_indices_and_times() {
    let op = |index: &str, time: &str, kind: &str| {
        format!(
            "{{\"process\":1,\"type\":\"{kind}\",\"f\":\"read\",\"index\":{index},\"time\":{time}}}\n"
        )
    };
    let text = op("-1", "1.5", "invoke") + &op("null", "-1", "ok") + &op("7", "\"noon\"", "invoke");
    let history = read(&text).unwrap();
    let index_and_time = |op: &Op| (op.index, op.time);
    let actual: Vec<(u64, u64)> = history.ops().iter().map(index_and_time).collect();
    assert_eq!(
        actual,
        [(0, 1_500_000_000), (1, 1_500_000_000), (7, 1_500_000_000)]
    );
    assert!(
        read_error(&op("1.5", "0", "invoke"))
            .reason
            .contains("index")
    );
}

#[test]
fn rejects_malformed_record_values() {
    for value in [
        r#"[["send","log-0",[42,"too-long-a-word"]]]"#,
        r#"[["send","log-0",[42,7.5]]]"#,
        r#"[["send","log-0",[42,18446744073709551616]]]"#,
        "[]",
        "null",
    ] {
        let ok = OK.replace(r#"[["send","log-0",[42,17]]]"#, value);
        let error = read_error(&format!("{INVOKE}\n{ok}\n"));
        assert_eq!(error.line, 2, "{value}");
    }
    let poll = r#"{"index":0,"time":1,"process":3,"type":"invoke","f":"poll","value":[["poll"]]}
{"index":1,"time":2,"process":3,"type":"ok","f":"poll","value":[["poll",{"log-0":[[0,"too-long-a-word"]]}]]}"#;
    assert_eq!(read_error(&format!("{poll}\n")).line, 2);
}
