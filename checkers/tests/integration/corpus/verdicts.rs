//! Public histories get their published verdicts and survive an EDN round trip.

use std::path::{Path, PathBuf};

use plimsoll_checkers::Validity;
use plimsoll_checkers::formats::{self, edn};
use plimsoll_checkers::history::{History, Process};
use plimsoll_checkers::models::{Model, ModelOptions, check_model};
use serde_json::{Value as Json, json};

use super::corpus_path;

fn files(dir: &Path, end: &str) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(dir).unwrap();
    let paths = entries.map(|entry| entry.unwrap().path());
    let mut files: Vec<_> = paths
        .filter(|path| path.extension().is_some_and(|found| found == end))
        .collect();
    files.sort();
    files
}

fn read(path: &Path) -> History {
    let history = formats::read(&std::fs::read(path).unwrap());
    history.unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Checks files and collects those with an unexpected verdict.
struct Comparison {
    model: Model,
    options: ModelOptions,
    wrong: Vec<String>,
    right: usize,
}

impl Comparison {
    fn new(model: Model, initial: Option<Json>) -> Self {
        Self {
            model,
            options: ModelOptions {
                initial,
                ..ModelOptions::default()
            },
            wrong: Vec::new(),
            right: 0,
        }
    }

    fn expect(&mut self, path: &Path, valid: bool) {
        let history = read(path);
        let is_empty = history
            .ops()
            .iter()
            .all(|op| op.process == Process::Nemesis);
        let expected = match valid {
            // Unlike Knossos, Plimsoll treats an empty history as unknown.
            _ if is_empty => Validity::Unknown,
            true => Validity::Valid,
            false => Validity::Invalid,
        };
        let verdict = check_model(&history, self.model, &self.options)
            .unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        if verdict.valid() == expected {
            self.right += 1;
        } else {
            let reason = verdict.reason().unwrap_or_default();
            let line = format!("{}: {:?} {reason}", path.display(), verdict.valid());
            self.wrong.push(line);
        }
    }

    fn finish(self, files: usize) {
        assert!(self.wrong.is_empty(), "{}", self.wrong.join("\n"));
        assert_eq!(self.right, files);
    }
}

#[test]
#[ignore = "requires the third-party corpus in PLIMSOLL_CORPUS"]
fn etcd_logs_get_their_published_verdicts() {
    let dir = corpus_path("data/etcd");
    let expected = std::fs::read_to_string(dir.join("expected.tsv")).unwrap();
    let mut comparison = Comparison::new(Model::CasRegister, Some(Json::Null));
    let mut files = 0;
    for line in expected.lines() {
        let (name, valid) = line.split_once('\t').unwrap();
        comparison.expect(&dir.join(format!("{name}.log")), valid == "true");
        files += 1;
    }
    assert_eq!(files, 60);
    comparison.finish(files);
}

#[test]
#[ignore = "requires the third-party corpus in PLIMSOLL_CORPUS"]
fn key_value_histories_get_their_published_verdicts() {
    let dir = corpus_path("data/kv");
    let mut comparison = Comparison::new(Model::Kv, None);
    let files = files(&dir, "txt");
    for path in &files {
        let valid = path.to_str().unwrap().ends_with("ok.txt");
        comparison.expect(path, valid);
    }
    assert_eq!(files.len(), 6);
    comparison.finish(6);
}

#[test]
#[ignore = "requires the third-party corpus in PLIMSOLL_CORPUS"]
fn knossos_histories_get_their_published_verdicts() {
    let dir = corpus_path("data/knossos/cas-register");
    let mut comparison = Comparison::new(Model::CasRegister, Some(json!(0)));
    let (good, bad) = (
        files(&dir.join("good"), "edn"),
        files(&dir.join("bad"), "edn"),
    );
    good.iter().for_each(|path| comparison.expect(path, true));
    bad.iter().for_each(|path| comparison.expect(path, false));
    assert!(good.len() > 40 && bad.len() == 3);
    comparison.finish(good.len() + bad.len());
}

/// Returns the path of every public history.
fn all(data: &Path) -> Vec<PathBuf> {
    let knossos = data.join("knossos/cas-register");
    [
        files(&data.join("etcd"), "log"),
        files(&data.join("kv"), "txt"),
        files(&knossos.join("good"), "edn"),
        files(&knossos.join("bad"), "edn"),
    ]
    .concat()
}

#[test]
#[ignore = "requires the third-party corpus in PLIMSOLL_CORPUS"]
fn public_histories_round_trip_through_edn() {
    let data = corpus_path("data");
    for path in all(&data) {
        let text = std::fs::read_to_string(&path).unwrap();
        let history = read(&path);
        let op_marker = if path.extension().is_some_and(|end| end == "log") {
            "jepsen.util"
        } else {
            ":process"
        };
        let expected = text.matches(op_marker).count();
        assert_eq!(history.ops().len(), expected, "{}", path.display());
        let mut written = String::new();
        history
            .ops()
            .iter()
            .for_each(|op| edn::write_op(op, &mut written));
        let again = formats::read(written.as_bytes()).unwrap();
        assert_eq!(again.ops(), history.ops(), "{}", path.display());
    }
}
