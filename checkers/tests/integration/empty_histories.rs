//! A history with no completed client operation is unknown under every model.

use plimsoll_checkers::guarantees::Guarantees;
use plimsoll_checkers::models::{Model, ModelOptions, check_model};
use plimsoll_checkers::{Validity, check, evaluate, formats};

/// An op of each model, and the value with which it is invoked.
const OPS: [(Model, &str, &str); 14] = [
    (Model::Log, "send", r#"[["send","log-0",1]]"#),
    (Model::Register, "write", "1"),
    (Model::CasRegister, "cas", "[1,2]"),
    (Model::VersionedRegister, "write", "[null,1]"),
    (Model::MultiRegister, "txn", r#"[["write","x",1]]"#),
    (Model::Queue, "enqueue", "1"),
    (Model::TotalQueue, "enqueue", "1"),
    (Model::Set, "add", "1"),
    (Model::SetFull, "add", "1"),
    (Model::Counter, "add", "1"),
    (Model::UniqueIds, "generate", "null"),
    (Model::Mutex, "acquire", "null"),
    (Model::Kv, "put", "\"a\""),
    (Model::Stats, "anything", "null"),
];

fn validity(text: &str, model: Model) -> Validity {
    let history = formats::read(text.as_bytes()).unwrap();
    match model {
        Model::Log => evaluate(check(&history), &Guarantees::unspecified()).valid(),
        model => check_model(&history, model, &ModelOptions::default())
            .unwrap()
            .valid(),
    }
}

#[test]
fn history_without_completed_client_ops_is_unknown_in_every_model() {
    assert_eq!(
        OPS.map(|(model, ..)| model),
        Model::NAMES.map(|(_, model)| model)
    );
    let nemesis = r#"{"process":"nemesis","type":"info","f":"kill","value":null}"#;
    let header = r#"{"plimsoll":1}"#;
    for (model, f, value) in OPS {
        let invoked = format!(r#"{{"process":0,"type":"invoke","f":"{f}","value":{value}}}"#);
        for text in [
            String::new(),
            "\n\n".to_owned(),
            format!("{header}\n"),
            format!("{nemesis}\n{nemesis}\n"),
            format!("{invoked}\n"),
            format!("{nemesis}\n{invoked}\n{nemesis}\n"),
        ] {
            assert_eq!(
                validity(&text, model),
                Validity::Unknown,
                "{model:?}: {text}"
            );
        }
    }
}
