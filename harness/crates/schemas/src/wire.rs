//! The header that precedes the data of a record.

const MAGIC: u8 = 0;

/// Returns the id of the schema of `record`, if that starts as a record of a schema registry does.
pub fn schema_id(record: &[u8]) -> Option<u32> {
    let (id, _) = split(record)?;
    Some(id)
}

/// Returns the first field of an Avro `record` whose schema is not known, on the assumption that it is an
/// `int` or a `long`. No other field can be found without the schema.
pub fn first_avro_number(record: &[u8]) -> Option<i64> {
    let (_, data) = split(record)?;
    crate::avro::read_long(&mut &*data).ok()
}

/// Returns the schema id and the data.
pub(crate) fn split(record: &[u8]) -> Option<(u32, &[u8])> {
    let (id, data) = record.strip_prefix(&[MAGIC])?.split_first_chunk()?;
    let id = u32::from_be_bytes(*id);
    // Registries count from 1, and every small number in eight bytes would have schema 0.
    (id > 0).then_some((id, data))
}

pub(crate) fn join(schema_id: u32, data: &[u8]) -> Vec<u8> {
    [&[MAGIC][..], &schema_id.to_be_bytes(), data].concat()
}
