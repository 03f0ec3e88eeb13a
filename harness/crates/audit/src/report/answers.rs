//! The lines below an audit's headline: the cause, the fix, its cost and the system.

use plimsoll_checkers::guarantees::SaferSetting;
use plimsoll_checkers::{Coverage, NotTested, Recommendation as RunRecommendation};
use plimsoll_console::numbers::counted;
use plimsoll_console::text::{and_list, group, join, sentence, text_if};
use plimsoll_report::{Effect, Outcome};

use super::application::occurrence;
use super::inputs::Report;
use crate::change::{self, Change};
use crate::findings::ApplicationBug;
use crate::manifest::AuditManifest;
use crate::result::{IncidentResult, Recommendation};
use plimsoll_driver::progress::PlanProgress;
use plimsoll_driver::resume_command;

impl Report<'_> {
    /// Returns the incidents that prevent a pass because they were not tested, each with the reason.
    pub(super) fn untested(&self) -> Vec<(&str, NotTested)> {
        let mut untested = Vec::new();
        for incident in &self.result.incidents {
            if let Coverage::NotTested(reason) = self.manifest.coverage(&incident.summary) {
                untested.push((incident.name.as_str(), reason));
            }
        }
        untested
    }

    pub(super) fn cause(&self, outcome: Outcome) -> String {
        if outcome == Outcome::Inconclusive
            && let Some(reason) = self.why_untested()
        {
            return reason;
        }
        if let Some(finding) = self.main_finding() {
            return join(
                [sentence(finding.example.kind.title()), occurrence(finding)],
                " ",
            );
        }
        let Some(incident) = self.worst_incident() else {
            return String::new();
        };
        // A run that passed has no cause to give, although it can exceed a limit.
        let has_cause = !incident.cause.is_empty() && incident.summary.result != Outcome::Passed;
        let cause = if has_cause {
            incident.cause.clone()
        } else {
            sentence(&incident.reasons())
        };
        text_if(!cause.is_empty(), format!("In {}: {cause}", incident.name))
    }

    /// Returns the incidents that fail the audit, or all of them if none does.
    pub(super) fn incidents_to_fix(&self) -> impl Iterator<Item = &IncidentResult> {
        let incidents = self.result.incidents.iter();
        incidents.filter(move |incident| !self.result.is_accepted_beside_failure(incident))
    }

    /// Returns the first bug of the application that needs no fault, or that is in an incident to fix.
    fn main_finding(&self) -> Option<&ApplicationBug> {
        self.result.findings.iter().find(|finding| {
            let mut incidents = self.incidents_to_fix();
            finding.needs_no_fault()
                || incidents.any(|incident| finding.incidents.contains(&incident.name))
        })
    }

    /// Returns the worst of the incidents that fail the audit, or else of those that did not pass.
    fn worst_incident(&self) -> Option<&IncidentResult> {
        let tested = self.result.tested().filter(|incident| !incident.is_clean());
        let failing = self.result.failing();
        failing
            .min_by_key(|incident| incident.summary.result)
            .or_else(|| tested.min_by_key(|incident| incident.summary.result))
    }

    /// Gives the first reason that an incident was not tested. The list of incidents has all of them.
    fn why_untested(&self) -> Option<String> {
        let untested = self.untested();
        let (_, first) = untested.first()?;
        let same = untested.iter().filter(|(_, reason)| reason == first);
        let names = Vec::from_iter(same.map(|(name, _)| *name));
        let others = text_if(
            names.len() < untested.len(),
            " Each incident is listed with its reason.",
        );
        Some(format!(
            "Could not test {}: {}.{others}",
            and_list(&names),
            first.missing.trim_end_matches('.')
        ))
    }

    /// Points to a rerun that found a bug, which the audit's own result does not count.
    pub(super) fn rerun_to_read(&self) -> String {
        let Some(record) = &self.result.rerun_with_bug else {
            return String::new();
        };
        let name = self.manifest.name(&record.key);
        let path = self.dir.join(record.report().unwrap_or_default());
        format!(
            "The violation was in {name}. Read {} first, which also says how to repeat it.",
            path.display()
        )
    }

    pub(super) fn fix(&self, outcome: Outcome) -> String {
        if outcome == Outcome::Incomplete {
            let command = resume_command::<AuditManifest>(self.dir);
            return format!("Continue the audit with `{command}`.");
        }
        let untested = Vec::from_iter(self.untested().into_iter().map(|(name, _)| name));
        if outcome == Outcome::Inconclusive && !untested.is_empty() {
            let can_skip = self.result.tested().next().is_some();
            let skip = format!(" Or accept the gap with --skip {}.", untested.join(","));
            let fix = self.storage_fix();
            let fix = fix.unwrap_or("Remove the cause, and run the audit again.");
            return fix.to_owned() + &text_if(can_skip, skip);
        }
        if let Some(finding) = self.main_finding() {
            let recommendation = finding.example.recommendation();
            let mut related = finding.related.iter();
            let has_more =
                related.any(|kind| finding.needs_own_fix(*kind)) || self.result.findings.len() > 1;
            let more = text_if(
                has_more,
                "The report has further causes to fix, under \"Findings\".",
            );
            return join([recommendation.unwrap_or_default(), more.as_str()], " ");
        }
        let mut fix = self.changes_to_make();
        if fix.is_empty() {
            fix = self.fix_for_accepted(outcome);
        }
        let weak = self.result.weak_settings.len() as u64;
        let weak_fix = format!(
            "To protect other topics, change the {} under Recommendations in the report.",
            counted(weak, "broker setting")
        );
        // The line also names changes that are optional or not verified.
        let (_, mut named) = self.recommended(|_| true);
        named.extend(&self.result.changes);
        let warning = self.data_warning(&named);
        let storage = self.storage_fix().unwrap_or_default().to_owned();
        join([warning, storage, fix, text_if(weak > 0, weak_fix)], " ")
    }

    /// Returns the incidents whose recommendation satisfies `is_wanted`, and all their changes.
    fn recommended(&self, is_wanted: fn(&Recommendation) -> bool) -> (Vec<&str>, Vec<Change>) {
        let mut names = Vec::new();
        let mut changes = Vec::new();
        for incident in self.incidents_to_fix() {
            if let Some(recommendation) = &incident.recommendation
                && is_wanted(recommendation)
            {
                names.push(incident.name.as_str());
                changes.extend_from_slice(&recommendation.changes);
            }
        }
        (names, change::combine(&changes))
    }

    fn changes_to_make(&self) -> String {
        let mut sentences = Vec::new();
        let (_, changes) = self.recommended(|fix| fix.verified && !fix.is_costly());
        if !changes.is_empty() {
            let proof = match &self.result.new_cluster {
                Some(together) if !together.verified && together.too_long_down.is_empty() => {
                    "verified, but not in combination"
                }
                _ => "verified",
            };
            sentences.push(sentence(&format!(
                "{} ({proof})",
                self.instruction(&changes)
            )));
        }
        sentences.extend(self.separate_changes());
        let has_room = sentences.is_empty();
        let (_, all) = self.recommended(|_| true);
        if self.names_kafka_settings && all.contains(&Change::EligibleLeaderReplicas) {
            sentences.push(SaferSetting::EligibleLeaderReplicas.cost().to_owned());
            sentences.push(SaferSetting::WITHOUT_ELR.to_owned());
        }
        let (names, _) = self.recommended(Recommendation::leaves_loss);
        if !names.is_empty() {
            sentences.push(format!(
                "Even with the fix, {} lost records, which --max-lost accepts.",
                and_list(&names)
            ));
        }
        let names = self.still_too_long_down();
        if !names.is_empty() {
            sentences.push(format!(
                "Even with the fix, the downtime in {} is above --max-downtime.",
                and_list(&names)
            ));
        }
        sentences.push(self.fix_in_words(has_room));
        join(sentences, " ")
    }

    /// Returns the incidents that exceed the limit on downtime with their own fix, or with all changes.
    fn still_too_long_down(&self) -> Vec<&str> {
        let (mut names, _) = self.recommended(Recommendation::leaves_downtime);
        let together = self.result.new_cluster.iter();
        for name in together.flat_map(|together| &together.too_long_down) {
            if !names.contains(&name.as_str()) {
                names.push(name);
            }
        }
        names
    }

    /// Returns a sentence for each set of changes that is optional or not verified, with its incidents.
    fn separate_changes(&self) -> Vec<String> {
        let clauses = self.incidents_to_fix().filter_map(|incident| {
            let fix = incident.recommendation.as_ref()?;
            let is_separate = !fix.changes.is_empty() && (!fix.verified || fix.is_costly());
            is_separate.then(|| (self.change_clause(fix), incident.name.as_str()))
        });
        group(clauses)
            .into_iter()
            .map(|(clause, names)| format!("For {}, {clause}.", and_list(&names)))
            .collect()
    }

    /// Returns a clause such as "set flush.messages=1 (verified), which slows every write".
    fn change_clause(&self, fix: &Recommendation) -> String {
        let changes = self.describe(&fix.changes);
        let drawbacks = fix.changes.iter().filter_map(|change| change.drawback());
        let clauses = Vec::from_iter(drawbacks.map(|drawback| drawback.clause));
        let which = text_if(fix.is_costly(), format!(", which {}", and_list(&clauses)));
        if fix.verified {
            format!("set {changes} (verified){which}")
        } else {
            format!("try {changes} (not verified){which}")
        }
    }

    /// Points to the recommendations that are only text, for incidents that no change fixes. If the
    /// line `has_room`, it quotes the first of them instead of naming the incidents.
    fn fix_in_words(&self, has_room: bool) -> String {
        let (names, _) = self.recommended(|fix| fix.text.is_some());
        let mut incidents = self.incidents_to_fix();
        let first = incidents.find_map(|incident| incident.recommendation.as_ref()?.text.as_ref());
        match (first, names.first()) {
            (Some(text), Some(name)) if has_room => format!("For {name}: {text}"),
            (Some(_), _) => format!(
                "For {}, see Recommendations in the report.",
                and_list(&names)
            ),
            (None, _) => String::new(),
        }
    }

    /// Says what could be done about a result that fails no incident.
    fn fix_for_accepted(&self, outcome: Outcome) -> String {
        let incidents = self.result.incidents.iter();
        let mut mirrors = incidents.filter_map(|incident| incident.summary.mirror.as_ref());
        if mirrors.any(|mirror| mirror.tail > 0) {
            return RunRecommendation::AlertOnMirrorLag.to_string();
        }
        let has_accepted_duplicates = self.catalog().tests_application
            && outcome == Outcome::Permitted(Effect::Duplicates)
            && self.result.failing().next().is_none();
        text_if(has_accepted_duplicates, self.duplicates_fix())
    }

    /// Names the system as the report of the first run does, and the application if there is one.
    pub(super) fn system(&self) -> String {
        let Some(run) = &self.result.setup else {
            return String::new();
        };
        let delivery = self.options.expect.name();
        let order = self.order_clause();
        let application = self.application_name().map(|name| {
            format!("The application is {name}, checked for {delivery} delivery{order}.")
        });
        join(
            [
                run.tested_system.to_string(),
                application.unwrap_or_default(),
            ],
            " ",
        )
    }
}
