//! Puts ids into an application's inputs, and takes them out of its outputs.

use std::borrow::Cow;
use std::cell::RefCell;
use std::collections::{BTreeSet, HashSet};

use anyhow::{Context, Result};
use plimsoll_checkers::history::pipeline::{ControlRuns, RecordForm};

use super::schemas::{SchemaSettings, Schemas};
use super::search::{self, Seen};
use super::{OutputId, RecordTemplate, envelope, id_field, samples, uuid};
use crate::pipeline::Record;

/// The input header that holds the id, for frameworks that copy headers to their output.
const ID_HEADER: &str = "plimsoll-id";
/// The header that distinguishes the later parts of a join from the first part. Without it, their
/// records could be identical.
const PART_HEADER: &str = "plimsoll-part";

/// What the user has said about the records of an application.
#[derive(Clone, Debug)]
pub struct RecordSettings {
    /// The value of each input record.
    pub template: RecordTemplate,
    /// The user's own records, which replace the template unless there are none.
    pub samples: Vec<Vec<u8>>,
    /// Where an output has its id.
    pub output_id: OutputId,
    /// Where the schemas come from.
    pub schemas: SchemaSettings,
}

/// The records of one run.
pub struct Records {
    settings: RecordSettings,
    /// What earlier runs have found out.
    form: RecordForm,
    /// The place that the user named, or else the one that a search found.
    output_id: OutputId,
    schemas: Schemas,
    /// In a search, the ids that the inputs have shown.
    sent: RefCell<BTreeSet<i64>>,
    /// In a search, the outputs.
    seen: RefCell<HashSet<Record>>,
}

impl Records {
    /// Combines the `settings` with what the `control_runs` have shown so far.
    pub fn after(mut settings: RecordSettings, control_runs: Option<&ControlRuns>) -> Self {
        let form = control_runs
            .map(|runs| runs.form.clone())
            .unwrap_or_default();
        let has_registry = form.registry.is_some() || settings.schemas.registry.is_some();
        // Outputs can be compared with those of a control run only if both are decoded, or neither is.
        if !has_registry && control_runs.is_some_and(|runs| runs.inputs > 0) {
            settings.schemas.dependencies.clear();
        }
        Self::new(settings, form)
    }

    fn new(settings: RecordSettings, form: RecordForm) -> Self {
        let found = form.output_id.as_ref().and_then(|text| text.parse().ok());
        Self {
            output_id: match (&settings.output_id, found) {
                (OutputId::Value, Some(found)) => found,
                (named, _) => named.clone(),
            },
            schemas: Schemas::new(settings.schemas.clone(), form.registry.as_deref()),
            sent: RefCell::default(),
            seen: RefCell::default(),
            settings,
            form,
        }
    }

    /// Returns the value of the input `id` for a reader, to whom Avro and Protobuf are shown as JSON.
    pub fn readable_value(&self, id: i64) -> Option<Vec<u8>> {
        let value = self.unencoded_value(id, id).ok()?;
        let decoded = self.schemas.decode(&value);
        Some(decoded.map_or(value, |json| json.to_string().into()))
    }

    /// Returns the input `id` without its key. The application is to see `shared_id` in it, which differs
    /// only in the later parts of a join.
    pub(super) fn input(&self, id: i64, shared_id: i64) -> Result<Record> {
        let mut shown_id = shared_id;
        if self.form.is_search {
            shown_id += search::OFFSET;
            self.sent.borrow_mut().insert(shown_id);
        }
        let header = |name: &str, number: i64| (name.to_owned(), number.to_string().into());
        let mut headers = vec![header(ID_HEADER, shown_id)];
        if id != shared_id {
            headers.push(header(PART_HEADER, id - shared_id + 1));
        }
        let value = self.unencoded_value(id, shown_id)?;
        Ok(Record {
            key: None,
            value: Some(self.schemas.encode(id, value)?),
            headers,
        })
    }

    /// Returns the template or the sample of the input `id`, with `shown_id` in it.
    fn unencoded_value(&self, id: i64, shown_id: i64) -> Result<Vec<u8>> {
        let Some(sample) = samples::render(&self.settings.samples, id, shown_id) else {
            return Ok(self.settings.template.render(shown_id).into());
        };
        let Some(pointer) = &self.form.input_id else {
            return Ok(sample);
        };
        let contents = self.schemas.contents(&sample);
        self.schemas.problem()?;
        let keeps_length = self.form.long_id.is_some();
        let new = contents
            .and_then(|json| id_field::with_id(json.pointer(pointer)?, shown_id, keeps_length))
            .with_context(|| {
                format!("a record of --input-file has no id in {pointer}, unlike those of the control runs")
            })?;
        self.schemas.replace(&sample, pointer, new)
    }

    /// Returns whether the values of the inputs have their ids.
    fn have_ids(&self) -> bool {
        samples::have_ids(&self.settings.samples) || self.form.input_id.is_some()
    }

    /// Returns whether the user has named a place for the id that the inputs can fill.
    pub(super) fn require_output_ids(&self) -> bool {
        let can_have_ids = match self.settings.output_id {
            OutputId::Value => false,
            OutputId::Key | OutputId::Header(_) => true,
            _ => self.have_ids(),
        };
        can_have_ids && !self.form.is_search
    }

    /// Returns `record` with JSON in place of a value that has a schema.
    pub(super) fn decode<'r>(&self, record: &'r Record) -> Cow<'r, Record> {
        let value = record.value.as_deref();
        match value.and_then(|value| self.schemas.decode(value)) {
            Some(json) => Cow::Owned(Record {
                value: Some(json.to_string().into()),
                ..record.clone()
            }),
            None => Cow::Borrowed(record),
        }
    }

    pub(super) fn output_ids(&self, record: &Record) -> Vec<i64> {
        if self.form.is_search {
            self.seen.borrow_mut().insert(record.clone());
        }
        self.ids_at(&self.output_id, record)
    }

    fn ids_at(&self, place: &OutputId, record: &Record) -> Vec<i64> {
        // A number in one of the user's records is not the id of an input.
        if self.form.is_search || matches!(place, OutputId::Value) && !self.have_ids() {
            return Vec::new();
        }
        place.extract(record, &self.decode(record), &self.settings.template)
    }

    pub(super) fn line_ids(&self, line: &str) -> Vec<i64> {
        if !matches!(self.output_id, OutputId::Value) {
            return self.output_ids(&Record {
                value: Some(line.into()),
                ..Record::default()
            });
        }
        // A footer such as "(17 rows)" must not count as an output.
        let line = line.trim();
        let id = (self.settings.template.id_in(line))
            .or_else(|| uuid::id_in(line))
            .or_else(|| line.parse().ok());
        Vec::from_iter(id)
    }

    /// A dead letter has the headers of its input, or its value, which may be wrapped. A record that only names
    /// an input can be a line of a log, from which nobody could replay it. It counts only in a topic that
    /// `is_known` to take inputs or outputs.
    pub(super) fn diverted_ids(&self, record: &Record, is_known: bool) -> Vec<i64> {
        let by_header = self.ids_at(&OutputId::Header(ID_HEADER.to_owned()), record);
        if !by_header.is_empty() || self.form.is_search {
            return by_header;
        }
        let decoded = self.decode(record);
        let value = String::from_utf8_lossy(decoded.value.as_deref().unwrap_or_default());
        let input = |id| self.readable_value(id).unwrap_or_default();
        let is_quoted = |id: &i64| value.contains(&*String::from_utf8_lossy(&input(*id)));
        let by_value = (self.settings.template.id_in(&value))
            .or_else(|| uuid::id_in(&value).filter(|id| is_known || is_quoted(id)))
            .or_else(|| envelope::find_input(&value, &input));
        match by_value {
            Some(id) => vec![id],
            None if is_known => self.ids_at(&self.output_id, record),
            None => Vec::new(),
        }
    }

    /// Returns what is known about the records at the end of the run.
    pub(super) fn form(&self) -> Result<RecordForm> {
        let mut form = self.form.clone();
        if form.is_search {
            form.output_id = self.search().map(|place| place.to_string());
            form.long_id = self.long_id();
        } else if !self.have_ids() {
            let samples = self.settings.samples.iter();
            let contents: Option<Vec<_>> =
                samples.map(|value| self.schemas.contents(value)).collect();
            form.input_id_candidates = id_field::candidates(&contents.unwrap_or_default());
        }
        form.registry = self.schemas.dependency();
        form.decoding_problem = self.schemas.problem()?;
        Ok(form)
    }

    /// Returns the first long id that the samples have in the field that identifies them.
    fn long_id(&self) -> Option<String> {
        let pointer = self.form.input_id.as_ref()?;
        self.settings.samples.iter().find_map(|sample| {
            let contents = self.schemas.contents(sample)?;
            let field = contents.pointer(pointer)?;
            id_field::is_long(field).then(|| field.to_string())
        })
    }

    fn search(&self) -> Option<OutputId> {
        let sent = self.sent.borrow();
        let outputs = Vec::from_iter(self.seen.take().into_iter().map(|stored| Seen {
            decoded: self.decode(&stored).into_owned(),
            stored,
        }));
        let mut places = match &self.output_id {
            OutputId::Value => search::candidates(&outputs, &sent),
            named => vec![named.clone()],
        };
        // Our own header would not show whether the field that got the id is the right one.
        if self.form.input_id.is_some() {
            places.retain(|place| !matches!(place, OutputId::Header(name) if name == ID_HEADER));
        }
        search::best(places, &outputs, &sent, &self.settings.template)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value as Json, json};

    use super::*;

    fn records(samples: &[Json], form: RecordForm) -> Records {
        let settings = RecordSettings {
            template: r#"{"event":"{uuid}"}"#.parse().unwrap(),
            samples: samples.iter().map(|json| json.to_string().into()).collect(),
            output_id: OutputId::Value,
            schemas: SchemaSettings::default(),
        };
        Records::new(settings, form)
    }

    /// Returns the output of an application that copies the field `event`, and adds a serial number.
    fn process(records: &Records, id: i64) -> Record {
        let input = records.input(id, id).unwrap().value.unwrap();
        let input: Json = serde_json::from_slice(&input).unwrap();
        Record {
            value: Some(
                json!({"serial": id, "source": input["event"]})
                    .to_string()
                    .into(),
            ),
            ..Record::default()
        }
    }

    #[test]
    fn a_uuid_is_found_in_an_output_and_in_a_line_without_a_search() {
        let records = records(&[], RecordForm::default());
        assert_eq!(records.output_ids(&process(&records, 17)), [17]);
        assert_eq!(records.diverted_ids(&process(&records, 17), true), [17]);
        assert_eq!(records.line_ids(&format!("3|{}", uuid::of(17))), [17]);
    }

    #[test]
    fn a_record_in_an_unknown_topic_stands_for_an_input_only_if_it_has_its_value() {
        let records = records(&[], RecordForm::default());
        assert!(
            records
                .diverted_ids(&process(&records, 17), false)
                .is_empty()
        );
        let input = String::from_utf8(records.readable_value(17).unwrap()).unwrap();
        for text in [
            format!("failed: {input}"),
            json!({"raw": input}).to_string(),
        ] {
            let record = Record {
                value: Some(text.into()),
                ..Record::default()
            };
            assert_eq!(records.diverted_ids(&record, false), [17]);
        }
    }

    #[test]
    fn dumped_records_get_their_ids_in_the_field_that_the_outputs_repeat() {
        let samples = [900, 901].map(|n| json!({"id": n, "event": uuid::of(n)}));
        let first = records(&samples, RecordForm::default());
        assert!(first.output_ids(&process(&first, 1)).is_empty());
        let candidates = first.form().unwrap().input_id_candidates;
        assert_eq!(candidates, ["/id", "/event"]);

        let forms = Vec::from_iter(candidates.into_iter().map(|pointer| {
            let form = RecordForm {
                input_id: Some(pointer),
                is_search: true,
                ..RecordForm::default()
            };
            let search = records(&samples, form);
            for id in 1..=20 {
                search.output_ids(&process(&search, id));
            }
            search.form().unwrap()
        }));
        assert_eq!(forms[0].output_id, None);
        assert_eq!(forms[1].output_id.as_deref(), Some("json:/source"));

        let form = RecordForm {
            is_search: false,
            ..forms[1].clone()
        };
        let later = records(&samples, form);
        assert_eq!(later.output_ids(&process(&later, 17)), [17]);
    }
}
