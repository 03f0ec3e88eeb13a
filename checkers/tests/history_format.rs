//! The form of a history: what is read, what is written, what is refused.

use plimsoll_checkers::history::{
    Header, History, HistoryError, HistoryReader, Op, OpType, Process, ReadInfo, SendMop, Value,
};
use plimsoll_checkers::promise::{Acks, FaultClasses, Flush, Promise, Replication, Settings};

fn read(text: &str) -> Result<History, HistoryError> {
    let mut reader = HistoryReader::new();
    reader.push_bytes(text.as_bytes())?;
    reader.finish()
}

fn refusal(text: &str) -> HistoryError {
    read(text).expect_err("must be refused")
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
fn a_line_is_written_as_it_was_read_with_unknown_fields_kept() {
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
fn polls_with_their_circumstances_survive_a_round_trip() {
    let mut op = Op::new(
        Process::Client(1),
        OpType::Invoke,
        "poll",
        Value::Poll(Some([("log-0".to_owned(), vec![(1, 2), (3, -4)])].into())),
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
fn a_send_of_either_form_and_keys_of_either_form_are_read() {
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
    let promise = Promise::resolve(&settings(), FaultClasses::default(), false);
    let text = serde_json::json!({
        "plimsoll": 1, "promise": promise, "system": "builtin", "seed": 7,
        "topics": {"log-0": {"replication_factor": 3, "barrier": 5}}, "colour": "red",
    });
    let history = read(&format!("{text}\n{INVOKE}\n")).unwrap();
    let header = history.header().unwrap();
    assert_eq!(header.promise, promise);
    assert_eq!(header.topics["log-0"].barrier, Some(5));
    let again: Header = serde_json::from_value(serde_json::to_value(header).unwrap()).unwrap();
    assert_eq!(&again, header);
    assert_eq!(again.extra["colour"], "red");
}

#[test]
fn a_torn_last_line_is_forgiven() {
    let history = read(&format!("{INVOKE}\n{}", &OK[..40])).unwrap();
    assert_eq!(history.ops().len(), 1);
}

#[test]
fn a_malformed_line_is_an_error_with_its_number_even_at_the_end() {
    let error = refusal(&format!("{INVOKE}\nnonsense\n{OK}\n"));
    assert_eq!(error.line, 2);
    assert_eq!(refusal(&format!("{INVOKE}\nnonsense\n")).line, 2);
}

#[test]
fn deep_nesting_ends_in_an_error() {
    let deep = "[".repeat(100_000);
    for field in ["value", "error", "extra", "reads", "process"] {
        let line = format!(r#"{{"process":1,"type":"invoke","f":"send","{field}":{deep}"#);
        assert_eq!(refusal(&format!("{line}\n")).line, 1, "{field}");
    }
}

#[test]
fn numbers_beyond_their_type_end_in_an_error_or_are_kept_as_they_are() {
    for process in ["-1", "1e400", "99999999999999999999999", "1.5"] {
        let line = format!(r#"{{"process":{process},"type":"invoke","f":"send"}}"#);
        assert_eq!(refusal(&format!("{line}\n")).line, 1, "{process}");
    }
    let sent = r#"{"process":1,"type":"invoke","f":"send","value":[["send","x",99999999999999999999999]]}"#;
    assert_eq!(refusal(&format!("{sent}\n")).line, 1);
    let foreign = r#"{"process":1,"type":"invoke","f":"write","value":99999999999999999999999}"#;
    let history = read(&format!("{foreign}\n")).unwrap();
    assert!(matches!(history.ops()[0].value, Value::Other(_)));
}

#[test]
fn a_line_of_ten_megabytes_ends_in_an_error_without_being_kept() {
    let mut reader = HistoryReader::new();
    let chunk = vec![b'x'; 1 << 20];
    let mut refused = None;
    for _ in 0..10 {
        if let Err(error) = reader.push_bytes(&chunk) {
            refused = Some(error);
            break;
        }
    }
    assert_eq!(refused.unwrap().line, 1);
}

#[test]
fn bytes_that_are_no_text_end_in_an_error() {
    let mut reader = HistoryReader::new();
    assert!(reader.push_line(b"\xff\xfe{}").is_err());
}

#[test]
fn a_process_with_two_open_ops_is_refused() {
    let second = INVOKE
        .replace("\"index\":0", "\"index\":1")
        .replace("17", "18");
    let error = refusal(&format!("{INVOKE}\n{second}\n"));
    assert_eq!(error.line, 2);
    assert!(error.reason.contains("open"), "{error}");
}

#[test]
fn a_completion_without_its_invoke_is_refused() {
    assert_eq!(refusal(&format!("{OK}\n")).line, 1);
}

#[test]
fn a_completion_of_another_kind_is_refused() {
    let other = OK.replace("\"f\":\"send\"", "\"f\":\"poll\"");
    assert_eq!(refusal(&format!("{INVOKE}\n{other}\n")).line, 2);
}

#[test]
fn times_that_go_back_follow_the_lines_and_are_kept_as_they_were_recorded() {
    let early = OK.replace("\"time\":2", "\"time\":0");
    let history = read(&format!("\n{INVOKE}\n\n{early}\n")).unwrap();
    let times: Vec<u64> = history.ops().iter().map(|op| op.time).collect();
    assert_eq!(times, [1, 1]);
    let recorded: Vec<u64> = history.recorded_ops().map(|op| op.time).collect();
    assert_eq!(recorded, [1, 0]);
    let back = history.times_back().expect("one time goes back");
    assert_eq!((back.lines, back.first_line, back.most_ns), (1, 4, 1));
    assert!(
        read(&format!("{INVOKE}\n{OK}\n"))
            .unwrap()
            .times_back()
            .is_none()
    );
}

#[test]
fn an_index_that_stands_is_refused() {
    let stands = OK.replace("\"index\":1", "\"index\":0");
    assert_eq!(refusal(&format!("{INVOKE}\n{stands}\n")).line, 2);
}

#[test]
fn a_value_sent_twice_is_refused_but_a_barrier_is_not() {
    let again = r#"{"index":2,"time":3,"process":4,"type":"invoke","f":"send","value":[["send","log-0",17]]}"#;
    assert_eq!(refusal(&format!("{INVOKE}\n{OK}\n{again}\n")).line, 3);
    let barrier = again.replace("\"f\":\"send\"", "\"f\":\"barrier\"");
    assert!(read(&format!("{INVOKE}\n{OK}\n{barrier}\n")).is_ok());
}

#[test]
fn our_processes_stop_after_an_indeterminate_op_and_foreign_ones_may_go_on() {
    let info = OK.replace("\"ok\"", "\"info\"");
    let on = r#"{"index":2,"time":3,"process":3,"type":"invoke","f":"send","value":[["send","log-0",18]]}"#;
    assert!(read(&format!("{INVOKE}\n{info}\n{on}\n")).is_ok());
    let promise = Promise::resolve(&settings(), FaultClasses::default(), false);
    let header = serde_json::json!({"plimsoll": 1, "promise": promise});
    let error = refusal(&format!("{header}\n{INVOKE}\n{info}\n{on}\n"));
    assert_eq!(error.line, 4);
}

#[test]
fn blank_lines_are_passed_over_and_counted() {
    let text = format!("\r\n{INVOKE}\r\n \t\r\n\r\n{OK}\r\n\r\n");
    let history = read(&text).unwrap();
    assert_eq!([history.line_of(0), history.line_of(1)], [2, 5]);
    assert_eq!(refusal(&format!("{text}{{}}\n")).line, 7);
    assert_eq!(refusal(&format!("{text}{OK}\n")).line, 7);
}

#[test]
fn a_torn_last_line_is_left_out_and_told_where_something_stands_before_it() {
    let torn = read(&format!("{INVOKE}\n{}", &OK[..40])).unwrap();
    assert_eq!((torn.ops().len(), torn.torn_line()), (1, Some(2)));
    let whole = read(&format!("{INVOKE}\n{OK}")).unwrap();
    assert_eq!((whole.ops().len(), whole.torn_line()), (2, None));
    assert_eq!(refusal(&INVOKE[..40]).line, 1);
    assert_eq!(refusal("{\"plimsoll\":1,\"mod").line, 1);
    assert!(read("").unwrap().ops().is_empty());
}

#[test]
fn processes_with_names_get_numbers_that_no_other_has() {
    let named = |text: &str, name: &str| text.replace("\"process\":3", name);
    let text = format!(
        "{}\n{INVOKE}\n{}\n",
        named(INVOKE, "\"process\":\"ada\"").replace("17", "18"),
        named(OK, "\"process\":\"ada\"").replace("17", "18"),
    );
    let history = read(&text.replace("\"index\":", "\"odd\":")).unwrap();
    let who: Vec<Process> = history.ops().iter().map(|op| op.process).collect();
    assert_eq!(who, [4, 3, 4].map(Process::Client));
    assert_eq!(history.ops()[2].client.as_deref(), Some("ada"));
    let digits = read(&named(INVOKE, "\"process\":\"12\"")).unwrap();
    assert_eq!(digits.ops()[0].process, Process::Client(12));
}

#[test]
fn positions_and_times_that_others_leave_out_are_filled_in() {
    let op = |index: &str, time: &str, kind: &str| {
        format!(
            "{{\"process\":1,\"type\":\"{kind}\",\"f\":\"read\",\"index\":{index},\"time\":{time}}}\n"
        )
    };
    let text = op("-1", "1.5", "invoke") + &op("null", "-1", "ok") + &op("7", "\"noon\"", "invoke");
    let history = read(&text).unwrap();
    let of = |op: &Op| (op.index, op.time);
    let placed: Vec<(u64, u64)> = history.ops().iter().map(of).collect();
    assert_eq!(
        placed,
        [(0, 1_500_000_000), (1, 1_500_000_000), (7, 1_500_000_000)]
    );
    assert!(refusal(&op("1.5", "0", "invoke")).reason.contains("index"));
}

#[test]
fn an_acknowledged_value_that_cannot_be_read_is_refused_and_not_passed_over() {
    for value in [
        r#"[["send","log-0",[42,"too-long-a-word"]]]"#,
        r#"[["send","log-0",[42,7.5]]]"#,
        r#"[["send","log-0",[42,18446744073709551616]]]"#,
        "[]",
        "null",
    ] {
        let ok = OK.replace(r#"[["send","log-0",[42,17]]]"#, value);
        let error = refusal(&format!("{INVOKE}\n{ok}\n"));
        assert_eq!(error.line, 2, "{value}");
    }
    let poll = r#"{"index":0,"time":1,"process":3,"type":"invoke","f":"poll","value":[["poll"]]}
{"index":1,"time":2,"process":3,"type":"ok","f":"poll","value":[["poll",{"log-0":[[0,"too-long-a-word"]]}]]}"#;
    assert_eq!(refusal(&format!("{poll}\n")).line, 2);
}
