//! Tests of the adapter handle against recorded output.

use std::io::Cursor;
use std::sync::mpsc::{Receiver, channel};

use super::*;

async fn replay(lines: &[&str]) -> (Adapter, Receiver<Rebalance>) {
    let ready = r#"{"ready":"mine 1.0","supports":["group","future"]}"#;
    let output = Cursor::new(format!("{ready}\n{}", lines.join("\n")));
    let (sender, events) = channel();
    let listener = move |event| drop(sender.send(event));
    let adapter = Adapter::connect(tokio::io::sink(), output, &Hello::default(), listener).await;
    (adapter.expect("a handshake"), events)
}

#[tokio::test]
async fn matches_responses_by_id_and_keeps_events_in_order() {
    let (mut adapter, events) = replay(&[
        r#"{"id":1,"ok":{"offset":7}}"#,
        r#"{"id":2,"error":"FENCED","kind":"fenced"}"#,
        r#"{"event":"lost","partitions":[],"generation":-1}"#,
        "",
    ])
    .await;
    let send = adapter
        .start_send(&NewRecord::default())
        .await
        .expect("a ticket");
    assert_eq!(adapter.try_wait(send), None);
    let error = adapter.commit_transaction().await.expect_err("fenced");
    assert_eq!((error.kind, error.certain), (ErrorKind::Fenced, false));
    assert_eq!(adapter.try_wait(send), Some(Ok(Some(7))));
    assert!(events.try_recv().is_err());
    assert_eq!(
        adapter.close().await.map_err(|e| e.kind),
        Err(ErrorKind::Exited)
    );
    let event = events.try_recv().expect("an event");
    assert_eq!((event.kind, event.generation), (RebalanceKind::Lost, None));
}

#[tokio::test]
async fn a_truncated_line_is_an_exit_and_other_bad_lines_are_protocol_errors() {
    for (line, kind) in [
        ("{\"id\":1,\"o", ErrorKind::Exited),
        ("{\"id\":1}\n", ErrorKind::Protocol),
        ("{\"id\":9,\"ok\":{}}\n", ErrorKind::Protocol),
        (
            "{\"id\":1,\"ok\":{},\"error\":\"E\"}\n",
            ErrorKind::Protocol,
        ),
        ("SLF4J: no logger\n", ErrorKind::Protocol),
    ] {
        let error = replay(&[line]).await.0.rewind().await.expect_err(line);
        assert_eq!((error.kind, error.certain), (kind, false), "{line}");
    }
}

#[tokio::test]
async fn a_missing_feature_is_named() {
    let (adapter, _) = replay(&[]).await;
    let error = adapter
        .ready()
        .require(&[Feature::Group, Feature::Transactions]);
    assert!(error.is_err_and(|e| {
        e.to_string()
            .starts_with("mine 1.0 does not support transactions")
    }));
}

const FAILURE: &str = r#"{"adapter_error":"KeyError\n  at poll"}"#;

#[tokio::test]
async fn an_error_of_the_adapter_fails_every_later_call_with_its_stack_trace() {
    let (mut adapter, _) = replay(&[FAILURE, r#"{"id":2,"ok":{}}"#, ""]).await;
    for _ in 0..3 {
        let error = adapter.rewind().await.unwrap_err();
        assert_eq!((error.kind, error.certain), (ErrorKind::Protocol, false));
        assert!(error.message.ends_with("KeyError\n  at poll"), "{error}");
    }
}

#[tokio::test]
async fn an_error_of_the_adapter_is_found_after_the_last_call() {
    let event = r#"{"event":"lost","partitions":[]}"#;
    let (mut adapter, events) = replay(&[event, FAILURE, ""]).await;
    assert!(adapter.discard_output().await.is_err());
    assert!(events.try_recv().is_err());
}

#[tokio::test]
async fn an_error_or_an_exit_of_the_library_is_not_one_of_the_adapter() {
    let (mut adapter, _) = replay(&[r#"{"id":1,"error":"adapter_error"}"#, "{\"id\":2,"]).await;
    assert_eq!(adapter.rewind().await.unwrap_err().kind, ErrorKind::Other);
    assert_eq!(adapter.discard_output().await, Ok(()));
}
