//! Sorts the records of a partition by what a `read_committed` consumer sees of them.

use std::borrow::Cow;

use plimsoll_checkers::history::pipeline::{Output, PartitionRead};
use plimsoll_console::secret::hide_unmistakable;
use plimsoll_kafka_client::messages::records::{Decided, LogEntry, OpenTransactions};

use super::Record;

/// How much of a record without an id is quoted in an error message.
const SAMPLE_BYTES: usize = 200;

/// Returns the input ids in a record.
pub(super) type IdExtractor<'a> = &'a dyn Fn(&Record) -> Vec<i64>;

/// Returns a record in the form in which its contents are compared.
pub(super) type Decoder<'a> = &'a dyn Fn(&Record) -> Cow<'_, Record>;

/// The contents of a partition.
#[derive(Debug, Default)]
pub(super) struct PartitionLog {
    /// The `(offset, id)` pairs that a `read_committed` consumer receives.
    pub visible: Vec<(i64, i64)>,
    /// The bounds of the log, and the records that such a consumer does not receive.
    pub summary: PartitionRead,
    /// The contents of the committed records, with or without an id, in the order of their commits.
    pub contents: Vec<Output>,
}

/// Sorts entries, given in offset order, into a [`PartitionLog`].
pub(super) struct Classifier<'a> {
    ids: IdExtractor<'a>,
    decode: Decoder<'a>,
    log: PartitionLog,
    undecided: OpenTransactions,
}

impl<'a> Classifier<'a> {
    /// `summary` must have the high watermark and the last stable offset of one response.
    pub fn new(summary: PartitionRead, ids: IdExtractor<'a>, decode: Decoder<'a>) -> Self {
        Self {
            ids,
            decode,
            log: PartitionLog {
                summary,
                ..PartitionLog::default()
            },
            undecided: OpenTransactions::default(),
        }
    }

    pub fn push(&mut self, offset: i64, entry: LogEntry) {
        if offset >= self.log.summary.hw {
            return;
        }
        match self.undecided.push(offset, entry) {
            Some(Decided::Committed(records)) => {
                for (offset, record) in records {
                    self.commit(offset, &record);
                }
            }
            Some(Decided::Aborted(records)) => {
                let aborted = &mut self.log.summary.aborted;
                for (offset, record) in records {
                    aborted.extend(at_offset(offset, (self.ids)(&record)));
                }
            }
            None => {}
        }
    }

    fn commit(&mut self, offset: i64, record: &Record) {
        let PartitionLog {
            visible,
            summary,
            contents,
        } = &mut self.log;
        let ids = (self.ids)(record);
        let record = (self.decode)(record);
        contents.extend(outputs(&ids, &record));
        if ids.is_empty() {
            summary.unrecognized += 1;
            let value = record.value.as_deref().unwrap_or_default();
            let start = &value[..value.len().min(SAMPLE_BYTES)];
            summary
                .sample
                .get_or_insert_with(|| String::from_utf8_lossy(start).into_owned());
        } else if offset < summary.lso {
            visible.extend(at_offset(offset, ids));
        } else {
            // An earlier transaction that is still open hides the record.
            summary.blocked.extend(at_offset(offset, ids));
        }
    }

    pub fn finish(mut self) -> PartitionLog {
        for (offset, record) in std::mem::take(&mut self.undecided).into_records() {
            // A broker that has forgotten a transaction exposes its records.
            if offset < self.log.summary.lso {
                self.commit(offset, &record);
            } else {
                let ids = (self.ids)(&record);
                self.log.summary.open.extend(at_offset(offset, ids));
            }
        }
        let PartitionLog {
            visible, summary, ..
        } = &mut self.log;
        for records in [
            visible,
            &mut summary.aborted,
            &mut summary.open,
            &mut summary.blocked,
        ] {
            records.sort_by_key(|(offset, _)| *offset);
        }
        self.log
    }
}

/// Returns the outputs that a record with these `ids` stands for.
///
/// A record with several ids is a batch, and yields one output per id. Its contents depend on timing, so
/// they are left out.
pub(super) fn outputs(ids: &[i64], record: &Record) -> Vec<Output> {
    if ids.len() > 1 {
        let without_contents = |id: &i64| Output {
            id: Some(*id),
            ..Output::default()
        };
        return ids.iter().map(without_contents).collect();
    }
    let value = without_secrets(record.value.as_deref().unwrap_or_default());
    let key = record.key.as_deref().map(without_secrets);
    let mut output = Output::new(ids.first().copied(), key.as_deref(), &value);
    for (name, value) in &record.headers {
        output.add_header(name, &without_secrets(value));
    }
    vec![output]
}

/// The history hides secrets, and an output must equal that of a control run, which is read from one.
fn without_secrets(bytes: &[u8]) -> Cow<'_, [u8]> {
    match str::from_utf8(bytes).map(hide_unmistakable) {
        Ok(Cow::Owned(hidden)) => hidden.into_bytes().into(),
        _ => bytes.into(),
    }
}

/// Returns the `(offset, id)` pairs of the record at `offset`.
pub(super) fn at_offset(offset: i64, ids: Vec<i64>) -> impl Iterator<Item = (i64, i64)> {
    ids.into_iter().map(move |id| (offset, id))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn separates_interleaved_committed_aborted_and_open_transactions() {
        let data = |transaction, ids: &[u8]| LogEntry::Record {
            transaction,
            record: Record {
                value: Some(ids.to_vec()),
                ..Record::default()
            },
        };
        let marker = |producer_id, committed| LogEntry::Marker {
            producer_id,
            committed,
        };
        let entries = [
            data(Some(1), &[10]),
            data(Some(2), &[11]),
            data(None, &[13, 12]),
            marker(2, false),
            marker(1, true),
            data(None, &[]),
            data(Some(1), &[14]),
            data(Some(2), &[15]),
            marker(2, true),
            // This marker was written after the read began.
            marker(1, true),
        ];
        let ids = |record: &Record| {
            record
                .value
                .iter()
                .flatten()
                .map(|id| i64::from(*id))
                .collect()
        };
        let mut classifier = Classifier::new(
            PartitionRead {
                hw: 9,
                lso: 6,
                ..PartitionRead::default()
            },
            &ids,
            &|record| Cow::Borrowed(record),
        );
        for (offset, entry) in (0..).zip(entries) {
            classifier.push(offset, entry);
        }
        let PartitionLog {
            visible, summary, ..
        } = classifier.finish();
        assert_eq!(visible, [(0, 10), (2, 13), (2, 12)]);
        assert_eq!(summary.aborted, [(1, 11)]);
        assert_eq!(summary.open, [(6, 14)]);
        assert_eq!(summary.blocked, [(7, 15)]);
        assert_eq!(summary.unrecognized, 1);
    }
}
