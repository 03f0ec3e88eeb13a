//! Writes a page and a scenario file for each finding. The page is for the component's maintainer.

use std::collections::BTreeSet;
use std::path::Path;

use plimsoll_checkers::CauseKind;
use plimsoll_checkers::cause::Cause;
use plimsoll_checkers::clients::library_causes::ExampleFinding;
use plimsoll_console::numbers::{NOT_MEASURED, count, counted};
use plimsoll_console::text::{join, text_if};
use plimsoll_report::document::{Block, Cell, Document, Fact, Headline, Link, Section};
use plimsoll_report::render;
use plimsoll_run::setting_label;
use plimsoll_spec::Invocation;
use plimsoll_spec::options::{Key, Setting, shell_quote};
use plimsoll_spec::scenario::Scenario;

use super::{FindingGroup, FindingGroups, wording};
use crate::broker_log::{LineKind, keep_unusual};
use crate::evidence::{Evidence, ReplayResult, ReplayTarget, Triage};
use crate::manifest::{SoakDir, SoakManifest};
use crate::signature::signature_list;
use plimsoll_driver::entries;

const TRACK_RECORD: &str = "docs/reference/track-record.md";
const NO_FAULT: &str = "No fault is needed: none happened in a run that showed it. The clients may still leave, stall, abort or be fenced, as the settings \"churn\" and \"txn faults\" say.";
const PERMITTED: &str = "The settings permit this loss, so it is not a violation.";
const BROKER_LINES_MAX: usize = 25;
/// The subdirectory of a soak that has the pages.
const DIRECTORY: &str = "findings";

/// Returns the path of a file of the finding with this `name`, relative to the soak's directory.
pub fn page_file(name: &str, extension: &str) -> String {
    format!("{DIRECTORY}/{}", file_name(name, extension))
}

pub(super) fn file_name(name: &str, extension: &str) -> String {
    let is_safe = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '.';
    format!("{}.{extension}", name.replace(|c| !is_safe(c), "-"))
}

impl FindingGroup {
    /// Returns the path of one of the finding's files, relative to the soak's directory.
    pub fn file(&self, extension: &str) -> String {
        page_file(&self.name, extension)
    }

    /// Returns a scenario that repeats the finding without any other option, if it was generated.
    pub(super) fn scenario(&self, manifest: &SoakManifest) -> Option<Scenario> {
        let (steps, settings, seed) = match &self.triage {
            Some(triage) if !triage.steps.is_empty() => {
                (triage.steps.clone(), &triage.settings, triage.seed)
            }
            _ => {
                let plan = self.first.plan.as_ref()?;
                (
                    plan.steps().cloned().collect(),
                    &plan.settings,
                    self.first.seed,
                )
            }
        };
        let given = manifest.options.clone();
        Some(Scenario {
            title: format!("Found by a soak: {}", self.signature),
            options: given.with_all(settings).with(Setting::Seed(seed)),
            steps,
            ..Scenario::default()
        })
    }

    /// Returns the path of a file of the first run, relative to the soak's directory, if it still exists.
    pub fn run_file(&self, soak_dir: &Path, name: &str) -> Option<String> {
        let path = format!("{}/{name}", self.first.dir.as_ref()?);
        soak_dir.join(&path).exists().then_some(path)
    }

    /// Returns the bug of the track record that the finding matches, with a link to its report.
    pub fn known_bug_fact(&self) -> Option<Fact> {
        let bug = self.known_bug()?;
        let cell = match bug.link() {
            Some(link) => Cell::from(format!("{}: {link}", bug.name())).link(link),
            None => Cell::from(format!("{}, in {TRACK_RECORD}", bug.name())),
        };
        Some(Fact::new("Likely cause", cell))
    }
}

/// The page of one finding.
struct Page<'a> {
    finding: &'a FindingGroup,
    evidence: &'a Evidence,
    example: Option<&'a ExampleFinding>,
    scenario: Option<&'a Scenario>,
    manifest: &'a SoakManifest,
    soak_dir: &'a Path,
    usual_lines: &'a BTreeSet<LineKind>,
}

impl Page<'_> {
    fn document(&self) -> Document {
        let finding = self.finding;
        let mut document = Document::new(Headline {
            explanation: format!("Signature: {}", finding.signature),
            cause: finding.cause(),
            fix: finding.fix_in(self.manifest),
            system: finding.system().to_string(),
            context: "a finding of plimsoll soak".to_owned(),
            ..Headline::new(finding.outcome(), finding.title())
        });
        document.links.push(Link {
            text: "Soak".to_owned(),
            href: "../summary.html".to_owned(),
        });
        // A run without a violation lists what its settings permit instead.
        let first_run = if finding.first.is_invalid() {
            "Violations in the first run"
        } else {
            "Anomalies in the first run"
        };
        document.summary = vec![
            Block::Paragraph(self.what_happened()),
            Block::Paragraph(join([finding.strict_note(), finding.stalls_note()], " ")),
            Block::Facts(self.facts()),
            Block::Note(finding.standing_note()),
        ];
        document.sections = vec![
            Section::new("Faults", self.faults()),
            Section::new("Consumer calls", self.calls()),
            Section::new("Requests and responses", self.requests()),
            Section::new("Client settings", self.client_settings()),
            Section::new("Client log", self.client_log()),
            Section::new("Broker logs", self.broker_logs()),
            Section::new(first_run, self.first_run()),
            Section::new("Steps to reproduce", self.steps()),
            Section::new("Settings of the test", self.settings()),
            Section::new("How a soak recognizes it", self.identity()),
        ];
        document
    }

    fn what_happened(&self) -> String {
        match self.example {
            Some(example) => example.violation.message.clone(),
            None if self.finding.is_permitted_loss() => {
                join([PERMITTED, self.evidence.decision.as_str()], " ")
            }
            None => {
                let sentence = self.finding.sentence();
                text_if(!sentence.ends_with(&self.finding.cause()), sentence)
            }
        }
    }

    fn facts(&self) -> Vec<Fact> {
        let finding = self.finding;
        let mut facts = Vec::new();
        if let Some(example) = self.example {
            facts.push(Fact::new(
                "Component",
                describe_component(&example.violation.cause),
            ));
        }
        facts.extend(finding.known_bug_fact());
        if finding.suspects_client() {
            facts.push(Fact::new(
                "On Apache Kafka",
                self.replay(ReplayTarget::ApacheKafka),
            ));
            facts.push(Fact::new(
                "Newest version",
                self.replay(ReplayTarget::NewestVersion),
            ));
        }
        let seen = format!(
            "{}, and this page describes run {}",
            counted(finding.runs, "run"),
            finding.first.nth
        );
        facts.push(Fact::new("Seen in", seen));
        facts.push(Fact::new(
            "Hit rate",
            finding.hit_rate().unwrap_or(NOT_MEASURED.to_owned()),
        ));
        if let Some(triage) = &finding.triage
            && triage.is_shrunk()
        {
            let shrunk = format!(
                "from {} steps to {}",
                triage.original_steps,
                triage.steps.len()
            );
            facts.push(Fact::new("Shrunk", shrunk));
        }
        facts.push(Fact::new("plimsoll", self.manifest.header.version.clone()));
        facts
    }

    /// Says what the replay on `target` showed.
    fn replay(&self, target: ReplayTarget) -> String {
        let describe =
            |result: &ReplayResult| wording::replay(result, &self.finding.identity.signatures);
        let triage = self.finding.triage.as_ref();
        let replays = triage.into_iter().flat_map(|triage| &triage.replays);
        let mut replays = replays.chain(&self.evidence.tested);
        let Some(replay) = replays.find(|replay| replay.target == target) else {
            return describe(&ReplayResult::NotTried(self.why_not_replayed().to_owned()));
        };
        let text = format!("{} ({})", describe(&replay.result), replay.subject);
        let is_rare = triage.is_some_and(|triage| triage.runs > 0 && triage.hits == 0);
        if is_rare && matches!(replay.result, ReplayResult::Missed { .. }) {
            return format!("{text}, but the finding did not recur where it was found either");
        }
        text
    }

    fn why_not_replayed(&self) -> &'static str {
        if self.finding.is_known() {
            self.finding.why_known()
        } else if self.finding.is_recognized() && !self.finding.is_tiny() {
            "it matches a known bug"
        } else if self.scenario.is_none() {
            "only generated scenarios are repeated"
        } else if self.finding.triage.is_none() {
            "the soak has had no time for it"
        } else {
            "the library has no bundled adapter, or the triage failed"
        }
    }

    /// Lists the faults that the history of a run has. A scenario may plan more.
    fn faults(&self) -> Vec<Block> {
        let triage = self.finding.triage.as_ref();
        let shrunk = triage.filter(|triage| triage.is_shrunk());
        let (faults, text) = match shrunk.and_then(|triage| triage.hit.as_ref()) {
            Some(hit) => (
                &hit.faults,
                "These faults happened in the smallest scenario that showed it:",
            ),
            None => (
                &self.finding.first.injected,
                "These faults happened in the first run. It may not need all of them:",
            ),
        };
        if faults.is_empty() {
            return vec![Block::Paragraph(NO_FAULT.to_owned())];
        }
        let items = faults.descriptions.iter().map(|fault| fault.clone().into());
        vec![
            Block::Paragraph(join([need_for_faults(triage).as_str(), text], " ")),
            Block::List(items.collect()),
        ]
    }

    fn identity(&self) -> Vec<Block> {
        let finding = self.finding;
        if finding.is_known() {
            return Vec::new();
        }
        let command = format!(
            "{} accept {} {}",
            Invocation::current().program,
            shell_quote(&self.soak_dir.to_string_lossy()),
            shell_quote(&finding.name)
        );
        vec![
            Block::Paragraph(finding.recognition()),
            Block::Listing(
                "Its signatures".into(),
                signature_list(&finding.identity.signatures, "\n"),
            ),
            Block::Command("To accept it".into(), command),
        ]
    }

    fn calls(&self) -> Vec<Block> {
        let cited = self.example.map_or(&[][..], |example| &example.calls);
        let note = "The calls in bold took part in the violation. Of the other polls in a row, only the last with records of the partition is shown.";
        vec![
            Block::Note(text_if(!cited.is_empty(), note)),
            wording::calls(cited).into(),
        ]
    }

    fn requests(&self) -> Vec<Block> {
        let cited = self.example.map_or(&[][..], |example| &example.requests);
        let note = match cited {
            [] => text_if(self.finding.suspects_client(), "No request was recorded near the violation."),
            _ => "As a proxy between the client and the brokers saw them in the first run. Those in bold took part in the violation. A record is named by the number in its value.".to_owned(),
        };
        let all = self.link("History with the request log", "history.jsonl.zst");
        vec![
            Block::Note(note),
            wording::requests(cited).into(),
            Block::Facts(all.into_iter().collect()),
        ]
    }

    fn client_settings(&self) -> Vec<Block> {
        let Some(client) = &self.evidence.client else {
            return Vec::new();
        };
        let sections = [
            ("Producer", &client.producer),
            ("Consumer", &client.consumer),
        ];
        let sections = sections
            .into_iter()
            .filter(|(_, settings)| !settings.is_empty());
        let listings = sections.map(|(title, settings)| {
            let lines = settings
                .iter()
                .map(|(name, value)| format!("{name}={value}"));
            Block::Listing(title.to_owned(), join(lines, "\n"))
        });
        let note = "The adapter was given these, and translates the names that the library does not have. It keeps the library's other defaults, except as docs/reference/clients.md describes.";
        listings.chain([Block::Note(note.to_owned())]).collect()
    }

    fn client_log(&self) -> Vec<Block> {
        let evidence = self.evidence;
        let signature = &self.finding.signature;
        let cited = evidence.cited_logs.get(signature);
        let lines = cited.unwrap_or(&evidence.client_log).iter();
        let lines = lines.map(|line| format!("{:>6}x  {}", count(line.count), line.text));
        let caption = "The first line of each kind in the first run, and how often it occurred";
        let last_lines = evidence.last_lines.get(signature).cloned();
        vec![
            Block::Listing(
                "The last output of the process that exited".to_owned(),
                last_lines.unwrap_or_default(),
            ),
            Block::Listing(caption.to_owned(), join(lines, "\n")),
        ]
    }

    fn broker_logs(&self) -> Vec<Block> {
        let stored = self.evidence.broker_logs.get(&self.finding.signature);
        let mut lines = stored.cloned().unwrap_or_default();
        keep_unusual(&mut lines, self.usual_lines, BROKER_LINES_MAX);
        let lines = lines.iter().map(|line| {
            let seconds = line.time_ms as f64 / 1000.0;
            let (node, count) = (&line.node, count(line.count));
            format!("{seconds:>6.1} s  {node}  {count:>4}x  {}", line.text)
        });
        let caption = if self.usual_lines.is_empty() {
            "Some lines near the violation. The soak has had no healthy run to compare them with"
        } else {
            "The lines near the violation that no healthy run has: the first of each kind, and how often it occurred"
        };
        vec![Block::Listing(caption.to_owned(), join(lines, "\n"))]
    }

    fn first_run(&self) -> Vec<Block> {
        let sentences = self
            .evidence
            .sentences
            .iter()
            .map(|sentence| sentence.clone().into());
        let report = self.link("Report and timeline", "report.html");
        let files = self.link("History and logs", "");
        vec![
            Block::Paragraph(text_if(
                !self.finding.is_permitted_loss(),
                &self.evidence.decision,
            )),
            Block::List(sentences.collect()),
            Block::Facts(report.into_iter().chain(files).collect()),
        ]
    }

    fn link(&self, label: &str, name: &str) -> Option<Fact> {
        let path = format!("../{}", self.finding.run_file(self.soak_dir, name)?);
        Some(Fact::new(label, Cell::from(&path).link(path)))
    }

    fn steps(&self) -> Vec<Block> {
        let Some(scenario) = self.scenario else {
            let replay = self.finding.first.replay.clone();
            return vec![Block::Command("Command".into(), replay)];
        };
        let command = format!(
            "{} {}",
            Invocation::current().command("scenario"),
            shell_quote(&self.finding.file("toml"))
        );
        vec![
            Block::Command("In the soak's directory".into(), command),
            Block::Listing("The scenario".into(), scenario.to_toml()),
        ]
    }

    fn settings(&self) -> Vec<Block> {
        let settings = self.evidence.settings.iter();
        let shown = settings
            .filter(|(name, value)| *value != "none" && *name != setting_label(Key::Faults))
            .map(|(name, value)| Fact::new(name, value.clone()));
        vec![Block::Settings(shown.collect())]
    }
}

fn describe_component(cause: &Cause) -> String {
    let component = cause.component.name();
    // Do not repeat the headline, which has the description of a known cause, and otherwise the
    // evidence.
    match cause.kind.known().map(CauseKind::description) {
        Some(description) if description == cause.evidence => {
            format!("{component}, as its requests show.")
        }
        Some(_) => format!("{component}. {}", cause.evidence),
        None => component.to_owned(),
    }
}

/// Says what the runs without faults showed. Their misses mean nothing if the runs with faults missed too.
fn need_for_faults(triage: Option<&Triage>) -> String {
    match triage {
        Some(triage) if triage.hits > 0 && triage.misses_without_faults > 0 => {
            format!(
                "It did not recur in {} without faults.",
                counted(triage.misses_without_faults, "run")
            )
        }
        _ => String::new(),
    }
}

/// Replaces the files of every finding, and removes those of findings that turned out to be another.
pub fn write_pages(findings: &FindingGroups, dir: &SoakDir) -> anyhow::Result<()> {
    for file in entries(&dir.path().join(DIRECTORY)) {
        let extension = file.extension().unwrap_or_default().to_string_lossy();
        let is_own = |finding: &FindingGroup| file.ends_with(finding.file(&extension));
        if matches!(&*extension, "toml" | "md" | "html") && !findings.iter().any(is_own) {
            std::fs::remove_file(&file)?;
        }
    }
    for finding in findings.iter() {
        std::fs::create_dir_all(dir.path().join(DIRECTORY))?;
        let scenario = finding.scenario(&dir.manifest);
        if let Some(scenario) = &scenario {
            dir.write(&finding.file("toml"), &scenario.to_toml())?;
        }
        let none = Evidence::default();
        let page = Page {
            finding,
            evidence: finding.first.evidence.as_ref().unwrap_or(&none),
            example: finding.example(),
            scenario: scenario.as_ref(),
            manifest: &dir.manifest,
            soak_dir: dir.path(),
            usual_lines: &findings.usual_lines,
        };
        let document = page.document();
        dir.write(&finding.file("md"), &render::markdown(&document))?;
        dir.write(&finding.file("html"), &render::html(&document))?;
    }
    Ok(())
}

#[cfg(test)]
#[test]
fn the_page_of_a_crash_names_the_library_and_has_only_its_own_log() {
    use plimsoll_report::{Effect, Outcome};
    use serde_json::json;

    use crate::signature::tests::sig;
    use crate::soak_run::SoakRun;

    const CRASH: &str = "client-crash.group.in-close.confluent-kafka";
    let log = |text: &str| json!([{"text": text, "count": 2}]);
    let violation = json!({
        "anomaly": "client-crash", "key": "", "values": [], "ops": [], "time_ns": 0,
        "message": "app-2 exited.", "permitted": false,
        "cause": {"kind": "unknown", "component": "client", "evidence": ""},
    });
    let calls = json!([{
        "time_ns": 0, "member": "app-2", "name": "unsubscribe", "arguments": null,
        "result": "the client exited", "is_involved": true,
    }]);
    let evidence = json!({
        "system": "Apache Kafka 4.4.0",
        "upgrade_version": "", "settings": {}, "sentences": [], "tested": [],
        "client": {"title": "confluent-kafka 2.10.0", "producer": {}, "consumer": {}, "logs": ""},
        "definitions": {"client-crash": "a process exited"},
        "examples": {CRASH: {"violation": violation, "requests": [], "calls": calls}},
        "decision": "3 records were lost.",
        "client_log": log("unrelated line"),
        "cited_logs": {CRASH: log("own line"), "other.group.unclassified": log("unrelated line")},
        "broker_logs": {CRASH: [
            {"kind": 1, "node": "n1", "time_ms": 1000, "count": 1, "text": "unrelated election"},
            {"kind": 2, "node": "n2", "time_ms": 2500, "count": 3, "text": "no leader endpoint"},
        ]},
        "last_lines": {CRASH: "assert: subscription"},
    });
    let evidence: Evidence = serde_json::from_value(evidence).unwrap();
    let mut findings = FindingGroups::default();
    findings.add_run(&SoakRun {
        summary: plimsoll_report::RunSummary {
            result: Outcome::Forbidden(Effect::Anomaly),
            ..crate::soak_run::tests::Ending::Invalid.summary()
        },
        signatures: vec![sig(CRASH)],
        injected: plimsoll_run::InjectedFaults {
            classes: ["Fetch error".to_owned()].into(),
            descriptions: vec!["A Fetch request was rejected.".to_owned()],
        },
        evidence: Some(evidence.clone()),
        ..SoakRun::default()
    });
    findings.add_run(&SoakRun {
        usual_lines: serde_json::from_value(json!([1])).unwrap(),
        ..SoakRun::default()
    });
    let page = Page {
        finding: findings.iter().next().unwrap(),
        evidence: &evidence,
        example: findings.iter().next().unwrap().example(),
        scenario: None,
        manifest: &crate::manifest::tests::manifest(),
        soak_dir: Path::new(""),
        usual_lines: &findings.usual_lines,
    };
    let text = render::markdown(&page.document());
    for expected in [
        "Anomaly, forbidden: A process exited (cause: in close; group workload; with confluent-kafka)\n\nSignature: client-crash.",
        "**System:** Apache Kafka 4.4.0. The client library is confluent-kafka 2.10.0.\n",
        "```text\nassert: subscription\n",
        "2x  own line\n",
        "2.5 s  n2     3x  no leader endpoint\n",
        "A Fetch request was rejected.",
        "**unsubscribe**",
        "3 records were lost.",
    ] {
        assert!(text.contains(expected), "{expected}: {text}");
    }
    assert!(!text.contains("unrelated"), "{text}");
    assert!(render::html(&page.document()).contains("href=\"../summary.html\""));
}

#[cfg(test)]
#[test]
fn a_miss_without_faults_is_reported_only_if_a_run_with_them_hit() {
    for (hits, is_reported) in [(1, true), (0, false)] {
        let triage = Triage {
            hits,
            misses_without_faults: 1,
            ..Triage::default()
        };
        let text = need_for_faults(Some(&triage));
        assert_eq!(text.contains("did not recur"), is_reported, "{text}");
    }
}

#[cfg(test)]
#[test]
fn the_page_of_a_permitted_loss_has_the_decision_and_no_violations() {
    use crate::signature::tests::sig;
    use crate::soak_run::SoakRun;
    use crate::soak_run::tests::Ending;

    let evidence = Evidence {
        sentences: vec!["lost-write: Record 32 is missing.".to_owned()],
        decision: "Power loss without fsync permits this; flush.messages=1 prevents it.".to_owned(),
        loss_cause: Some(CauseKind::PowerLoss),
        loss_fix: Some(plimsoll_checkers::Recommendation::SyncWrites),
        ..Evidence::default()
    };
    let mut findings = FindingGroups::default();
    findings.add_run(&SoakRun {
        summary: Ending::PermittedLoss.summary(),
        signatures: vec![sig("permitted-loss-one-node.log.power-loss")],
        evidence: Some(evidence.clone()),
        ..SoakRun::default()
    });
    let page = Page {
        finding: findings.iter().next().unwrap(),
        evidence: &evidence,
        example: None,
        scenario: None,
        manifest: &crate::manifest::tests::manifest(),
        soak_dir: Path::new(""),
        usual_lines: &findings.usual_lines,
    };
    let text = render::markdown(&page.document());
    for expected in [
        PERMITTED,
        "flush.messages=1 prevents it",
        "Record 32",
        "**Cause:** A power loss discarded",
        "**Fix:** Make the store sync",
    ] {
        assert!(text.contains(expected), "{expected}: {text}");
    }
    assert!(!text.contains("Violations"), "{text}");
}
