//! One run has the same result and the same figures in every command and format that can show it.
//!
//! A seed determines a simulated run, so each command repeats the run that `scenario` made first.

use std::fs;
use std::process::Output;

use plimsoll_console::numbers::{count, outage_ms};
use plimsoll_report::figures::LossFigure;
use plimsoll_report::{Effect, Outcome, index};
use serde_json::Value;

use crate::binary::{assert_exit_code, printed, stdout_json};
use crate::sandbox::Sandbox;

/// `audit` and `compare` would add the timers by themselves, and `compare` would vary the minimum.
const SHARED: &str =
    "--simulate --seed 1 --rate 50 --partitions 1 --min-insync 2 --set default-timers=true";

/// The JSON pointers to the acknowledged records, the lost ones and the write downtime.
const RUN_KEYS: [&str; 3] = ["/acked", "/lost_acked", "/figures/write_downtime/ms"];
const INCIDENT_KEYS: [&str; 3] = ["/acked", "/lost_acked", "/write_downtime/ms"];
const CSV_COLUMNS: [&str; 3] = ["acked", "lost_acked", "write_downtime_ms"];
/// A soak has the totals, which predict nothing.
const TOTAL_KEYS: [&str; 3] = ["/acked", "/lost_acked", "/unavailable_ms"];
const SOAK_KEYS: [&str; 3] = ["/acked", "/lost_acked", "/writes_unavailable_ms_max"];

/// Returns the numbers at `keys`. A downtime that is open has none, and counts as 0.
fn numbers(json: &Value, keys: [&str; 3]) -> [u64; 3] {
    keys.map(|key| json.pointer(key).and_then(Value::as_u64).unwrap_or(0))
}

/// A run, and what is known about it beforehand.
struct Case {
    incident: &'static str,
    options: &'static str,
    result: Outcome,
    exit_code: i32,
    /// An audit accepts no loss, even if the settings permit it.
    audit_exit_code: i32,
}

/// How much of a run a format shows. Each includes the one before it.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Shows {
    Result,
    Loss,
    Downtime,
}

/// A case whose figures are known from its first run.
struct Expected {
    case: Case,
    sandbox: Sandbox,
    /// The acknowledged records, the lost ones and the write downtime in milliseconds.
    figures: [u64; 3],
    /// The same with the downtime during a staged lag.
    totals: [u64; 3],
    /// What a table may say in place of the number of lost records.
    loss: String,
}

impl Expected {
    /// Runs the case as a scenario, and checks the reports of that run.
    fn from_scenario(case: Case) -> Self {
        let sandbox = Sandbox::new();
        let line = format!("scenario {} {SHARED} {}", case.incident, case.options);
        let output = run(&sandbox, &line, case.exit_code);
        let verdict = fs::read_to_string(sandbox.results().join("latest/verdict.json")).unwrap();
        let verdict: Value = serde_json::from_str(&verdict).unwrap();
        let expected = Self {
            figures: numbers(&verdict, RUN_KEYS),
            totals: numbers(&verdict, TOTAL_KEYS),
            loss: serde_json::from_value::<Option<LossFigure>>(verdict["figures"]["loss"].clone())
                .unwrap()
                .map(|loss| loss.to_string())
                .unwrap_or_default(),
            case,
            sandbox,
        };
        expected.assert_result(&verdict);
        expected.assert_terminal(&output, Shows::Downtime);
        expected.assert_files(&["report.html", "report.md"], Shows::Downtime);
        expected.assert_files(&["junit.xml"], Shows::Loss);
        expected.assert_index("scenario", Shows::Downtime);
        expected
    }

    fn check(&self) {
        let line = "check results/latest/";
        let output = run(&self.sandbox, line, self.case.exit_code);
        self.assert_terminal(&output, Shows::Downtime);
        let line = format!("{line} --format json");
        let verdict = stdout_json(&run(&self.sandbox, &line, self.case.exit_code));
        self.assert_result(&verdict);
        self.assert_figures(&verdict, RUN_KEYS);
    }

    fn audit(&self) {
        let output = self.campaign("audit --no-reruns --incident", self.case.audit_exit_code);
        let json = stdout_json(&output);
        self.assert_result(&json);
        self.assert_result(&json["incidents"][0]);
        self.assert_figures(&json["incidents"][0], INCIDENT_KEYS);
        self.assert_terminal(&output, Shows::Downtime);
        self.assert_files(&["audit.html", "audit.md"], Shows::Downtime);
        self.assert_files(&["junit.xml"], Shows::Loss);
        self.assert_status();
        self.assert_index("audit", Shows::Result);
    }

    fn compare(&self) {
        let output = self.campaign("compare --runs 1 --incident", self.case.exit_code);
        let json = stdout_json(&output);
        self.assert_result(&json);
        self.assert_result(&json["results"][0]);
        self.assert_figures(&json["results"][0], INCIDENT_KEYS);
        self.assert_terminal(&output, Shows::Downtime);
        self.assert_files(&["compare.html", "compare.md"], Shows::Downtime);
        self.assert_status();
        self.assert_index("compare", Shows::Result);

        let csv = self.read("compare.csv");
        let mut lines = csv.lines().map(|line| Vec::from_iter(line.split(',')));
        let (names, values) = (lines.next().unwrap(), lines.next().unwrap());
        let field = |name: &str| values[names.iter().position(|other| *other == name).unwrap()];
        assert_eq!(field("result"), self.case.result.name());
        let figures = CSV_COLUMNS.map(|key| field(key).parse::<u64>().unwrap_or(0));
        assert_eq!(figures, self.figures, "{csv}");
    }

    /// The first run of a simulated soak has the soak's own seed.
    fn soak(mut self) {
        let output = self.campaign("soak --runs 1 --scenario", self.case.exit_code);
        let json = stdout_json(&output);
        let configuration = &json["configurations"][0];
        assert_eq!(configuration["results"][self.case.result.name()], 1);
        assert_eq!(numbers(configuration, SOAK_KEYS), self.totals, "{json:#}");
        self.assert_files(&["summary.html", "summary.md"], Shows::Result);

        // The soak itself says whether anything is new, and what the settings permit is not.
        if matches!(self.case.result, Outcome::Permitted(_)) {
            self.case.result = Outcome::Passed;
        }
        self.assert_result(&json);
        self.assert_terminal(&output, Shows::Result);
        self.assert_files(&["summary.html", "summary.md", "junit.xml"], Shows::Result);
        self.assert_status();
        self.assert_index("soak", Shows::Result);
    }

    /// Runs a campaign of this one run. `command` ends with the option that names the incident.
    fn campaign(&self, command: &str, exit_code: i32) -> Output {
        let Case {
            incident, options, ..
        } = self.case;
        let line = format!("{command} {incident} {SHARED} {options} --format json");
        run(&self.sandbox, &line, exit_code)
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.sandbox.results().join("latest").join(name)).expect(name)
    }

    #[track_caller]
    fn assert_result(&self, json: &Value) {
        assert_eq!(json["result"], self.case.result.name(), "{json:#}");
    }

    #[track_caller]
    fn assert_figures(&self, json: &Value, keys: [&str; 3]) {
        assert_eq!(numbers(json, keys), self.figures, "{json:#}");
    }

    #[track_caller]
    fn assert_terminal(&self, output: &Output, shows: Shows) {
        let text = printed(output);
        let label = self.case.result.to_string().to_uppercase();
        let has_headline = text.lines().any(|line| line.starts_with(&label));
        assert!(has_headline, "no line starts with {label}:\n{text}");
        self.assert_text("the terminal", &text, shows);
    }

    #[track_caller]
    fn assert_files(&self, names: &[&str], shows: Shows) {
        for name in names {
            let text = self.read(name);
            match text.split_once("<main>") {
                Some((_, body)) => self.assert_text(name, &without_tags(body), shows),
                None => self.assert_text(name, &text, shows),
            }
        }
    }

    #[track_caller]
    fn assert_status(&self) {
        let output = run(&self.sandbox, "status results/latest", 0);
        let text = String::from_utf8_lossy(&output.stdout);
        self.assert_text("status", &text, Shows::Result);
    }

    #[track_caller]
    fn assert_index(&self, command: &str, shows: Shows) {
        let page = fs::read_to_string(self.sandbox.results().join(index::FILE)).unwrap();
        let entries = index::entries(&page).unwrap();
        let entry = entries.iter().find(|entry| entry.kind == command).unwrap();
        assert_eq!(entry.outcome, self.case.result, "{entry:?}");
        let row = format!("{} {}", entry.outcome, entry.summary);
        self.assert_text("the index", &row, shows);
    }

    /// Asserts that `text` has the words of the result, and the figures that are not zero.
    #[track_caller]
    fn assert_text(&self, place: &str, text: &str, shows: Shows) {
        let [acked, lost, downtime_ms] = self.figures;
        let mut parts = vec![self.case.result.to_string()];
        let found = words(text);
        if shows >= Shows::Loss && lost > 0 && !found.contains(&words(&self.loss)) {
            parts.extend([count(acked), count(lost)]);
        }
        if shows >= Shows::Downtime && downtime_ms > 0 {
            parts.push(outage_ms(downtime_ms));
        }
        for part in parts {
            assert!(
                found.contains(&words(&part)),
                "{place} lacks {part:?}:\n{text}"
            );
        }
    }
}

#[track_caller]
fn run(sandbox: &Sandbox, line: &str, exit_code: i32) -> Output {
    // A narrow table would break the words of a result over two lines.
    let output = sandbox
        .command(line)
        .env("COLUMNS", "200")
        .output()
        .unwrap();
    assert_exit_code(&output, exit_code);
    output
}

fn without_tags(html: &str) -> String {
    let texts = html
        .split('<')
        .map(|part| part.split_once('>').map_or(part, |(_, text)| text));
    Vec::from_iter(texts).join(" ")
}

/// Returns the words and numbers of `text` in lowercase, each between spaces, so that only whole ones match.
fn words(text: &str) -> String {
    let parts = text.split(|c: char| !c.is_alphanumeric() && c != '.' && c != ',');
    let parts = parts.map(|part| part.trim_matches(['.', ',']));
    let words = Vec::from_iter(parts.filter(|word| !word.is_empty()));
    format!(" {} ", words.join(" ").to_lowercase())
}

fn assert_same_everywhere(case: Case) {
    let expected = Expected::from_scenario(case);
    let [acked, lost, downtime_ms] = expected.figures;
    let has_figures = acked > lost && lost > 0 && downtime_ms > 0;
    assert_eq!(has_figures, expected.case.result.effect().is_some());
    expected.check();
    expected.audit();
    expected.compare();
    expected.soak();
}

#[test]
fn a_forbidden_loss_is_the_same_everywhere() {
    assert_same_everywhere(Case {
        incident: "forced-election",
        options: "--set sites=3 --acks all --bug ack-all-on-local-append",
        result: Outcome::Forbidden(Effect::Loss),
        exit_code: 1,
        audit_exit_code: 1,
    });
}

#[test]
fn a_permitted_loss_is_the_same_everywhere() {
    assert_same_everywhere(Case {
        incident: "forced-election",
        options: "--set sites=3 --acks 1",
        result: Outcome::Permitted(Effect::Loss),
        exit_code: 0,
        audit_exit_code: 1,
    });
}

/// The scenario cannot finish, because the controller quorum needs both sites.
#[test]
fn an_inconclusive_run_is_the_same_everywhere() {
    assert_same_everywhere(Case {
        incident: "site-destroyed",
        options: "--set sites=2 --nodes 4 --replication-factor 4 --acks all",
        result: Outcome::Inconclusive,
        exit_code: 2,
        audit_exit_code: 2,
    });
}
