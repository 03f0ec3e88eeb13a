//! Checks that the table in `golden/README.md` matches the histories and their verdict files.

use std::path::{Path, PathBuf};

use serde_json::Value as Json;

fn dir() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden")
}

/// Returns the paths of all histories: logs first, then the directories of the other models.
fn histories() -> Vec<PathBuf> {
    let entries = |parent: &Path| -> Vec<PathBuf> {
        let entries = std::fs::read_dir(parent).unwrap();
        let mut paths: Vec<PathBuf> = entries.map(|entry| entry.unwrap().path()).collect();
        paths.sort();
        paths
    };
    let (dirs, mut files): (Vec<PathBuf>, Vec<PathBuf>) =
        entries(&dir()).into_iter().partition(|path| path.is_dir());
    files.extend(dirs.iter().flat_map(|dir| entries(dir)));
    files.retain(|path| path.extension().is_some_and(|end| end == "jsonl"));
    files
}

/// Summarizes the guarantees in a history's header.
fn guarantees(history: &str) -> String {
    let first = history.lines().next().unwrap_or_default();
    let header: Json = serde_json::from_str(first).unwrap_or(Json::Null);
    if header.get("plimsoll").is_none() {
        return "none: strict".to_owned();
    }
    if let Some(model) = header["model"].as_str() {
        return model.to_owned();
    }
    let guarantees = &header["guarantees"];
    let settings = &guarantees["settings"];
    let text = |value: &Json| {
        value
            .as_str()
            .map_or_else(|| value.to_string(), str::to_owned)
    };
    let mut parts = match settings {
        Json::Null => vec!["no settings".to_owned()],
        settings => vec![
            format!("acks={}", text(&settings["acks"])),
            format!("min ISR {}", settings["min_insync"]),
        ],
    };
    let flags = [
        (&settings["unclean_elections"], "unclean elections"),
        (&settings["idempotent"], "idempotent"),
        (&guarantees["classes"]["process"], "K"),
        (&guarantees["classes"]["disk"], "D"),
        (&guarantees["strict"], "strict"),
        (&guarantees["linearizable_reads"], "linearizable reads"),
        (&guarantees["eventual"], "eventual"),
    ];
    let set = flags.iter().filter(|(flag, _)| **flag == true);
    parts.extend(set.map(|(_, name)| (*name).to_owned()));
    parts.join(", ")
}

fn anomalies(verdict: &Json) -> String {
    let Some(counts) = verdict["anomaly_counts"].as_object() else {
        return "not compared".to_owned();
    };
    let labels: Vec<String> = counts
        .iter()
        .map(|(name, count)| match count.as_u64() {
            Some(1) => name.clone(),
            _ => format!("{name} ×{count}"),
        })
        .collect();
    match labels.is_empty() {
        true => "–".to_owned(),
        false => labels.join(", "),
    }
}

fn row(path: &Path) -> String {
    let history = std::fs::read_to_string(path).unwrap();
    let verdict = std::fs::read_to_string(path.with_extension("verdict.json")).unwrap();
    let verdict: Json = serde_json::from_str(&verdict).unwrap();
    let link = path.strip_prefix(dir()).unwrap().display().to_string();
    let title = path
        .file_stem()
        .unwrap()
        .to_string_lossy()
        .replace('-', " ");
    let valid = match &verdict["valid"] {
        Json::Bool(true) => "valid",
        Json::Bool(false) => "invalid",
        _ => "unknown",
    };
    let note = verdict["note"]
        .as_str()
        .map_or_else(String::new, |note| format!(". {note}"));
    format!(
        "| [{title}]({link}){note} | {} | {valid} | {} |",
        guarantees(&history),
        anomalies(&verdict)
    )
}

#[test]
fn the_table_has_one_line_for_each_history() {
    let readme = std::fs::read_to_string(dir().join("README.md")).unwrap();
    let is_row = |line: &&str| line.contains(".jsonl)") && line.starts_with("| [");
    let written: Vec<&str> = readme.lines().filter(is_row).collect();
    let expected: Vec<String> = histories().iter().map(|path| row(path)).collect();
    assert!(expected.len() >= 250, "only {} histories", expected.len());
    if written != expected {
        let dir = dir();
        panic!(
            "replace the rows of {}/README.md with these:\n{}",
            dir.display(),
            expected.join("\n")
        );
    }
}

#[test]
fn every_history_has_a_verdict_and_every_verdict_a_history() {
    let verdicts = |parent: &Path| -> usize {
        let entries = std::fs::read_dir(parent).unwrap();
        let names = entries.map(|entry| entry.unwrap().file_name());
        names
            .filter(|name| name.to_string_lossy().ends_with(".verdict.json"))
            .count()
    };
    let all = histories();
    let dirs: std::collections::BTreeSet<&Path> =
        all.iter().map(|path| path.parent().unwrap()).collect();
    let counted: usize = dirs.into_iter().map(verdicts).sum();
    assert_eq!(all.len(), counted);
    for path in all {
        assert!(
            path.with_extension("verdict.json").is_file(),
            "{}",
            path.display()
        );
    }
}
