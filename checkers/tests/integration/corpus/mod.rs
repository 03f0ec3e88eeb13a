//! Third-party histories with published verdicts. They are not distributed with this repository.
//!
//! Set `PLIMSOLL_CORPUS` to the absolute path of a directory with this layout:
//!
//! | path | contents |
//! |---|---|
//! | `data/etcd/` | 60 etcd logs from Porcupine, and `expected.tsv` with `NAME<tab>true` or `false` |
//! | `data/kv/` | Porcupine's six key-value histories |
//! | `data/knossos/cas-register/{good,bad}/` | Knossos's CAS register histories |
//! | `cases/jepsen-verdicts.jsonl` | Jepsen's test cases as `{id, source, history, expected}` |
//!
//! They come from the tests of [Porcupine](https://github.com/anishathalye/porcupine),
//! [Knossos](https://github.com/jepsen-io/knossos) and [Jepsen](https://github.com/jepsen-io/jepsen).

mod explanations;
mod jepsen_cases;
mod verdicts;

use std::path::PathBuf;

use serde_json::Value as Json;

/// Returns the path of a corpus entry, and panics if it does not exist.
fn corpus_path(name: &str) -> PathBuf {
    let Some(root) = std::env::var_os("PLIMSOLL_CORPUS") else {
        panic!(
            "set PLIMSOLL_CORPUS to the corpus directory; see {}",
            file!()
        );
    };
    let path = PathBuf::from(root).join(name);
    assert!(
        path.exists(),
        "{} is missing; see {}",
        path.display(),
        file!()
    );
    path
}

/// Returns the Jepsen cases whose `expected` field matches, and panics if there are none.
fn select_cases(matches: impl Fn(&Json) -> bool) -> Vec<Json> {
    let text = std::fs::read_to_string(corpus_path("cases/jepsen-verdicts.jsonl")).unwrap();
    let all = text
        .lines()
        .map(|line| serde_json::from_str::<Json>(line).unwrap());
    let cases: Vec<Json> = all.filter(|case| matches(&case["expected"])).collect();
    assert!(!cases.is_empty(), "the corpus has no matching case");
    cases
}
