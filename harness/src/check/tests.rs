//! Tests of `plimsoll check` on well-formed and malformed history files.

use std::io::Write;
use std::path::{Path, PathBuf};

use plimsoll_checkers::Validity;
use plimsoll_checkers::history::Observation;
use plimsoll_checkers::history::request_log::{Api, Request, RequestLog, Response};
use plimsoll_checkers::models::Model;
use plimsoll_engine::usage::UsageError;
use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};

use super::file::run;
use super::output::CheckOutput;
use super::*;

fn golden(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../checkers/tests/golden/{name}.jsonl"))
}

fn args(file: &Path) -> CheckArgs {
    CheckArgs {
        files: vec![file.to_owned()],
        independent: None,
        failed_cas: None,
        model: None,
        initial: None,
        guarantees: None,
        strict: false,
        stream: false,
        format: Format::Json,
        html: None,
    }
}

fn check_one(args: &CheckArgs) -> Result<CheckOutput, UsageError> {
    run(args, &args.files[0], Some(Screen::PLAIN))
}

fn validity_of(args: &CheckArgs) -> Validity {
    run(args, &args.files[0], Some(Screen::PLAIN))
        .expect("a readable history")
        .validity
}

const PERMITTED: &str = "lost-write-permitted-with-acks-1";

#[test]
fn reports_valid_invalid_and_unknown_histories() {
    for (name, expected) in [
        ("lost-write-valid", Validity::Valid),
        ("lost-write-invalid", Validity::Invalid),
        ("lost-write-unknown-without-final-reads", Validity::Unknown),
        (PERMITTED, Validity::Valid),
    ] {
        assert_eq!(validity_of(&args(&golden(name))), expected, "{name}");
    }
}

#[test]
fn strict_counts_a_permitted_loss_as_a_violation() {
    let mut args = args(&golden(PERMITTED));
    args.strict = true;
    assert_eq!(validity_of(&args), Validity::Invalid);
}

#[test]
fn a_strict_check_is_repeated_by_itself_and_not_by_the_run() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("history.jsonl");
    let text = std::fs::read_to_string(golden(PERMITTED)).expect("a golden history");
    let text = text.replacen('{', r#"{"replay":"plimsoll test","#, 1);
    std::fs::write(&file, text).expect("a writable directory");
    let mut args = args(&file);
    for (strict, ending) in [(false, "plimsoll test"), (true, "history.jsonl --strict")] {
        args.strict = strict;
        let output = check_one(&args).expect("a readable history").output;
        let json: serde_json::Value = serde_json::from_str(&output).expect("one object");
        let command = json["replay"].as_str().expect("a command");
        assert!(command.ends_with(ending), "{command}");
    }
}

#[test]
fn a_guarantees_file_overrides_the_header() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("guarantees.json");
    let header = std::fs::read_to_string(golden("lost-write-valid")).expect("a golden history");
    let header: serde_json::Value =
        serde_json::from_str(header.lines().next().expect("a header")).expect("JSON");
    let bare = &header["guarantees"];
    let verdict = serde_json::json!({ "guarantees": bare });
    let mut args = args(&golden(PERMITTED));
    args.guarantees = Some(file.clone());
    for json in [bare, &header, &verdict] {
        std::fs::write(&file, json.to_string()).expect("a writable file");
        assert_eq!(validity_of(&args), Validity::Invalid);
    }
}

#[test]
fn a_producer_that_closes_does_not_make_its_history_unreadable() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("history.jsonl");
    let mut text = std::fs::read_to_string(golden("lost-write-invalid")).expect("a golden history");
    for (index, kind) in [(22, "invoke"), (23, "ok")] {
        let close = serde_json::json!({
            "index": index, "time": index * 1_000_000 + 1, "process": 101, "type": kind, "f": "close",
        });
        text.push_str(&format!("{close}\n"));
    }
    std::fs::write(&file, text).expect("a writable directory");
    assert_eq!(validity_of(&args(&file)), Validity::Invalid);
}

#[test]
fn the_requests_of_a_client_library_show_that_the_broker_lost_a_record() {
    let acknowledged = Some(Response::default());
    let mut produce = Request {
        api: Api::Produce,
        partition: Some("log-0".to_owned()),
        is_forwarded: true,
        response: acknowledged.clone(),
        received: acknowledged,
        ..Request::default()
    };
    produce.fields.values = vec![2];
    let request_log = RequestLog {
        requests: vec![produce],
        has_gaps: false,
    };
    let mut event = request_log.to_op();
    (event.index, event.time) = (22, 23_000_000);
    let event = serde_json::to_string(&event).expect("a line");

    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("history.jsonl");
    let text = std::fs::read_to_string(golden("lost-write-invalid")).expect("a golden history");
    let text = text.replacen('{', r#"{"setup":{"uses_client_library":true},"#, 1);
    for (ending, component) in [("", "unknown"), (event.as_str(), "broker")] {
        std::fs::write(&file, format!("{text}{ending}\n")).expect("a writable directory");
        let output = check_one(&args(&file)).expect("a readable history").output;
        let json: serde_json::Value = serde_json::from_str(&output).expect("one object");
        assert_eq!(
            json["findings"][0]["cause"]["component"], component,
            "{json:#}"
        );
    }
}

#[test]
fn compression_is_detected_from_the_magic_number() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("history.bin");
    let plain = std::fs::read(golden("lost-write-invalid")).expect("a golden history");
    let compressed = zstd::stream::encode_all(&plain[..], 3).expect("compressed");
    std::fs::write(&file, compressed).expect("a writable file");
    assert_eq!(validity_of(&args(&file)), Validity::Invalid);
}

#[test]
fn checks_the_readable_part_of_a_truncated_file() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("history.jsonl.zst");
    let plain = std::fs::read(golden("lost-write-valid")).expect("a golden history");
    let mut compressed = Vec::new();
    let mut encoder = zstd::stream::Encoder::new(&mut compressed, 3).expect("an encoder");
    encoder.write_all(&plain).expect("compressed");
    encoder.flush().expect("a whole block");
    drop(encoder);
    std::fs::write(&file, compressed).expect("a writable file");
    assert_eq!(validity_of(&args(&file)), Validity::Valid);
}

#[test]
fn parse_errors_include_the_line_and_reason() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("history.jsonl");
    std::fs::write(
        &file,
        "{\"process\":1,\"type\":\"invoke\",\"f\":\"send\"}\nnonsense\n{}\n",
    )
    .expect("a writable file");
    let error = check_one(&args(&file)).expect_err("malformed");
    let text = error.to_string();
    assert!(
        text.contains("line 2") && text.contains("malformed"),
        "{text}"
    );
}

#[test]
fn a_bit_flip_in_compressed_data_is_reported_as_corruption() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("history");
    // Pad the file so that the parser fails long before the decoder reaches the checksum.
    let mut log = include_bytes!("valid_log.jsonl").to_vec();
    let blank = [&[b' '; 9999][..], b"\n"].concat();
    log.extend(blank.repeat(150));
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    gzip.write_all(&log).expect("compressed");
    let mut zstd = zstd::stream::Encoder::new(Vec::new(), 3).expect("an encoder");
    zstd.include_checksum(true).expect("a checksum");
    zstd.write_all(&log).expect("compressed");
    for compressed in [
        gzip.finish().expect("compressed"),
        zstd.finish().expect("compressed"),
    ] {
        for at in [100, 300, 700] {
            let mut compressed = compressed.clone();
            compressed[at] ^= 4;
            std::fs::write(&file, &compressed).expect("a writable file");
            for stream in [false, true] {
                let args = CheckArgs {
                    stream,
                    ..args(&file)
                };
                let message = check_one(&args).expect_err("damaged").to_string();
                assert!(
                    message.contains("is damaged") && message.contains("again"),
                    "{at}: {message}"
                );
            }
        }
    }
}

#[test]
fn streaming_and_full_checks_report_the_same_malformed_line() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("history.jsonl");
    let log = include_str!("valid_log.jsonl");
    let header = log.lines().next().expect("a header");
    let ops = "{\"process\":1000000,\"type\":\"ok\",\"f\":\"send\",\"value\":[[\"send\",\"log-0\",[0,1]]]}\n\
               {\"process\":0,\"type\":\"ok\",\"f\":\"send\",\"value\":[[\"send\",\"log-0\",[0,1]]]}\n";
    std::fs::write(&file, format!("{header}\n{ops}")).expect("a writable file");
    let full = args(&file);
    let streamed = CheckArgs {
        stream: true,
        ..args(&file)
    };
    let message = [full, streamed].map(|args| {
        check_one(&args)
            .expect_err("a missing invocation")
            .to_string()
    });
    assert!(
        message[0].contains("line 2: process 1000000"),
        "{}",
        message[0]
    );
    assert_eq!(message[0], message[1]);
}

#[test]
fn the_error_for_a_missing_file_includes_its_path() {
    let error = check_one(&args(Path::new("/nowhere/history.jsonl"))).expect_err("no file");
    assert!(error.to_string().contains("/nowhere/history.jsonl"));
}

#[test]
fn rejects_a_single_line_zstd_bomb() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("bomb.zst");
    let sink = std::fs::File::create(&file).expect("a file");
    let mut encoder = zstd::stream::Encoder::new(sink, 3).expect("an encoder");
    let megabyte = vec![b' '; 1 << 20];
    for _ in 0..64 {
        encoder.write_all(&megabyte).expect("compressed");
    }
    encoder.finish().expect("finished");
    let error = check_one(&args(&file)).expect_err("a bomb");
    assert!(error.to_string().contains("longer than"), "{error}");
}

#[test]
fn json_output_is_one_object_with_a_replay_command() {
    let result = check_one(&args(&golden(PERMITTED))).expect("a readable history");
    let json: serde_json::Value = serde_json::from_str(&result.output).expect("one object");
    assert_eq!(json["valid"], true);
    assert_eq!(json["lost_acked"], 1);
    assert!(
        json["replay"]
            .as_str()
            .expect("a command")
            .starts_with("plimsoll check")
    );
}

#[test]
fn a_history_without_guarantees_is_checked_strictly() {
    let mut args = args(&golden("lost-write-without-header-is-checked-strictly"));
    args.format = Format::Human;
    let result = run(&args, &args.files[0], Some(Screen::PLAIN)).expect("a readable history");
    assert_eq!(result.validity, Validity::Invalid);
    assert!(
        result.output.contains("specifies no guarantees"),
        "{}",
        result.output
    );
}

/// Set `PLIMSOLL_FUZZ_SECONDS` to run for that long instead of a fixed number of rounds.
#[test]
fn mutated_compressed_histories_do_not_panic() {
    let seconds = std::env::var("PLIMSOLL_FUZZ_SECONDS").ok();
    let seconds = seconds.map(|seconds| seconds.parse().expect("a number of seconds"));
    let start = std::time::Instant::now();
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("history");
    let plain = std::fs::read(golden("lost-write-invalid")).expect("a golden history");
    let compressed =
        [1, 3, 19].map(|level| zstd::stream::encode_all(&plain[..], level).expect("compressed"));
    let mut rng = Xoshiro256PlusPlus::seed_from_u64(5);
    let mut read = 0_u64;
    let mut rounds = 0_u64;
    while seconds.map_or(rounds < 400, |seconds| start.elapsed().as_secs() < seconds) {
        let mut bytes = compressed[rng.random_range(0..compressed.len())].clone();
        for _ in 0..=rng.random_range(0..3) {
            let at = rng.random_range(0..bytes.len().max(1));
            match rng.random_range(0..4) {
                0 => bytes.truncate(at),
                1 => bytes.splice(at..at, [rng.random()]).for_each(drop),
                _ => bytes
                    .iter_mut()
                    .skip(at)
                    .take(1)
                    .for_each(|byte| *byte ^= 1 << (at % 8)),
            }
        }
        std::fs::write(&file, &bytes).expect("a writable file");
        read += u64::from(load(&file, None).is_ok());
        rounds += 1;
    }
    println!("{rounds} compressed histories, {read} of them read");
    assert!(read < rounds);
}

#[test]
fn streaming_and_full_checks_agree_on_every_golden_history() {
    let mut compared = 0;
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../checkers/tests/golden");
    for entry in std::fs::read_dir(dir).expect("golden histories") {
        let path = entry.expect("an entry").path();
        if path.extension().is_none_or(|end| end != "jsonl") {
            continue;
        }
        let full = args(&path);
        let streamed = CheckArgs {
            stream: true,
            ..args(&path)
        };
        assert_eq!(validity_of(&full), validity_of(&streamed), "{path:?}");
        compared += 1;
    }
    assert!(compared > 100, "{compared}");
}

#[test]
fn the_fast_path_produces_the_same_report_as_the_full_check() {
    let log = include_str!("valid_log.jsonl");
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("history.jsonl");
    std::fs::write(&path, log).expect("a writable file");
    for format in [Format::Json, Format::Human] {
        let args = CheckArgs {
            format,
            ..args(&path)
        };
        let streamed = streaming::run(&args, &path).expect("a readable file");
        let streamed = streamed.expect("the fast path applies");
        let full = file::check_in_memory(&args, &path).expect("a readable history");
        let [streamed, full] =
            [streamed, full].map(|checked| checked.render(&args, &path, Some(Screen::PLAIN)));
        assert_eq!(streamed.output, full.output);
        assert_eq!(streamed.validity, Validity::Valid);
    }
    // A changed record is an anomaly, which requires the full checker.
    std::fs::write(&path, log.replacen("[0,1]", "[0,7]", 1)).expect("a writable file");
    let streamed = streaming::run(&args(&path), &path);
    assert!(matches!(streamed, Ok(None)));
}

/// A kill with no client operations in its window, and an ISR of size one.
const KILLED: &str = r#"{"process":"nemesis","type":"info","f":"kill","value":{"id":1,"phase":"installed","targets":["n1"]}}
{"process":"nemesis","type":"info","f":"observe","value":{"node":"n1","partitions":[{"key":"log-0","role":"leader","leader":1,"leader_epoch":0,"leo":1,"isr":[1]}]}}
{"process":"nemesis","type":"info","f":"kill","value":{"id":1,"phase":"healed"}}
"#;

#[test]
fn a_streaming_check_reports_faults_and_unmeasured_fields() {
    let log = include_str!("valid_log.jsonl");
    let header = r#"{"fault_kinds":["kill","pause"],"plimsoll":1"#;
    let log = log.replacen(r#"{"plimsoll":1"#, header, 1) + KILLED;
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("history.jsonl");
    std::fs::write(&file, log).expect("a writable file");
    let [full, streamed] = [false, true].map(|stream| {
        let args = CheckArgs {
            stream,
            ..args(&file)
        };
        let result = check_one(&args).expect("a readable history");
        let json: serde_json::Value = serde_json::from_str(&result.output).expect("one object");
        json
    });
    assert_eq!(
        streamed["unmeasured"],
        serde_json::json!(["to_first_ack_ms"])
    );
    assert_eq!(streamed["fault_windows"], full["fault_windows"]);
    let report = &streamed["loss_report"];
    assert_eq!(report["smallest_isr"], 1);
    assert_eq!(report["uninjected"].as_array().map(Vec::len), Some(1));
    for field in ["smallest_isr", "uninjected", "narrative", "questions"] {
        assert_eq!(report[field], full["loss_report"][field], "{field}");
    }
}

/// A key-value history in which the replicas lost an acknowledged write.
const STORE: &str = r#"{"plimsoll":1,"model":"cas-register","nodes":["n1"],"store":{"mode":"raft","guarantees":{"level":"linearizable"}}}
{"process":0,"type":"invoke","f":"write","key":"k7","value":1}
{"process":0,"type":"ok","f":"write","key":"k7","value":1}
{"process":0,"type":"invoke","f":"read","key":"k7","level":"newest","value":null}
{"process":0,"type":"ok","f":"read","key":"k7","level":"newest","value":1}
{"process":"nemesis","type":"info","f":"replica","value":{"node":"n1","round":0,"values":{}}}
"#;

#[test]
fn key_value_guarantees_apply_unless_a_model_is_given() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("history.jsonl");
    std::fs::write(&file, STORE).expect("a writable file");
    let mut args = args(&file);
    let result = check_one(&args).expect("a readable history");
    let json: serde_json::Value = serde_json::from_str(&result.output).expect("one object");
    assert_eq!(
        (result.validity, &json["mode"]),
        (Validity::Invalid, &"raft".into())
    );
    assert_eq!(
        json["violations"],
        serde_json::json!(["lost-write", "not-linearizable"])
    );
    args.model = Some(Model::CasRegister);
    assert_eq!(validity_of(&args), Validity::Valid);
    args.model = None;
    args.stream = true;
    let error = check_one(&args)
        .expect_err("--stream requires a log history")
        .to_string();
    assert!(error.contains("--stream does not apply"), "{error}");
}
