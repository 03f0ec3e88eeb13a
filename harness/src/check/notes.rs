//! Notes that accompany a verdict: inferred model settings and defects of the history file.

use plimsoll_checkers::history::History;
use plimsoll_checkers::models::{FailedCas, Model, ModelSelection, SettingSource as Source};
use plimsoll_console::escape::printable_json;
use plimsoll_console::numbers;
use plimsoll_report::render::layout::paragraph;
use serde_json::{Map, Value as Json, json};

use super::load::LoadedHistory;

/// Describes how a history was interpreted.
#[derive(Debug, Clone)]
pub(super) struct InputNotes {
    selection: ModelSelection,
    partial: Option<String>,
    notes: Vec<String>,
}

impl InputNotes {
    pub fn new(loaded: &LoadedHistory, selection: ModelSelection) -> Self {
        let mut notes = Self::from_selection(selection, loaded.partial.clone());
        notes.notes.extend(time_regression_note(&loaded.history));
        notes
    }

    /// Creates the notes that do not require the operations to be in memory.
    pub fn from_selection(selection: ModelSelection, partial: Option<String>) -> Self {
        Self {
            selection,
            notes: partial
                .iter()
                .map(|reason| format!("The history is incomplete: {reason}."))
                .collect(),
            partial,
        }
    }

    /// Renders each note as a newline-terminated paragraph.
    pub fn text(&self, columns: usize) -> String {
        let inferred = self.inferred_settings();
        let all = inferred.iter().chain(&self.notes);
        all.map(|note| paragraph(note, columns)).collect()
    }

    /// Prepends the notes as fields to the JSON object `verdict`.
    pub fn prepend_to(&self, verdict: &str) -> String {
        let Ok(Json::Object(mut fields)) = serde_json::to_value(self.selection) else {
            return verdict.to_owned();
        };
        if self.selection.model != Model::Log {
            // The verdict already has this field.
            fields.remove("model");
        } else {
            fields.retain(|name, _| name.starts_with("model"));
        }
        if !matches!(self.selection.model, Model::Register | Model::CasRegister) {
            fields.retain(|name, _| !name.starts_with("failed_cas"));
        }
        fields.insert("partial".to_owned(), json!(self.partial.is_some()));
        if !self.notes.is_empty() {
            fields.insert("history_notes".to_owned(), json!(self.notes));
        }
        prepend_fields(fields, verdict)
    }

    /// Describes the settings that were inferred rather than specified.
    fn inferred_settings(&self) -> Vec<String> {
        let ModelSelection { model, .. } = self.selection;
        let mut notes = Vec::new();
        if self.selection.model_from == Source::Ops && model != Model::Log {
            notes.push(format!(
                "Inferred the {} model from the operations. Use --model to override it.",
                model.name()
            ));
        }
        if self.selection.independent_from == Source::Ops {
            notes.push("Every value is a pair, so pairs were read as jepsen.independent keys and values. Use --independent=false to read them as plain values.".to_owned());
        }
        let observes = self.selection.failed_cas == FailedCas::Observes;
        if observes
            && self.selection.failed_cas_from == Source::Format
            && model == Model::CasRegister
        {
            notes.push("As in Porcupine, a failed compare-and-set is assumed to have observed a different value. Use --failed-cas says-nothing to ignore such operations.".to_owned());
        }
        notes
    }
}

fn time_regression_note(history: &History) -> Option<String> {
    let regressions = history.time_regressions()?;
    let lines = numbers::counted(regressions.lines, "line");
    Some(format!(
        "Timestamps go backward on {lines}, by at most {} ns, first at line {}. The check used the line order; durations use the later timestamp.",
        numbers::count(regressions.max_ns),
        regressions.first_line
    ))
}

/// Prepends `fields` to a pretty-printed JSON object.
fn prepend_fields(fields: Map<String, Json>, object: &str) -> String {
    let Some(rest) = object.strip_prefix("{\n") else {
        return object.to_owned();
    };
    let mut text = "{\n".to_owned();
    for (name, value) in fields {
        text.push_str(&printable_json(&format!(
            "  {}: {value},\n",
            Json::from(name)
        )));
    }
    text + rest
}
