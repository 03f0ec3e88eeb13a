//! Converts between Avro's binary encoding and JSON.

use anyhow::{Context, Result, bail, ensure};
use apache_avro::Schema;
use apache_avro::reader::datum::GenericDatumReader;
use apache_avro::types::Value;
use apache_avro::writer::datum::GenericDatumWriter;
use serde_json::Value as Json;

use crate::source::Import;

pub(crate) struct AvroSchema {
    root: Schema,
    imports: Vec<Schema>,
}

impl AvroSchema {
    /// Each of the `imports` must come after those that it uses.
    pub fn parse(text: &str, imports: &[Import]) -> Result<Self> {
        let texts = imports.iter().map(|import| &import.text);
        let (root, imports) = Schema::parse_str_with_list(text, texts)?;
        Ok(Self { root, imports })
    }

    pub fn decode(&self, data: &[u8]) -> Result<Json> {
        Ok(self.read(data)?.try_into()?)
    }

    pub fn encode(&self, json: Json) -> Result<Vec<u8>> {
        self.write(json.try_into()?)
    }

    /// Changes one field. The others do not pass through JSON, which has no decimals, for example.
    pub fn replace(&self, data: &[u8], pointer: &str, new: Json) -> Result<Vec<u8>> {
        let mut value = self.read(data)?;
        let mut field = &mut value;
        for name in pointer.split('/').skip(1) {
            field = member(field, name).with_context(|| format!("it has no field {pointer}"))?;
        }
        *field = new.try_into()?;
        self.write(value)
    }

    fn read(&self, mut data: &[u8]) -> Result<Value> {
        let reader = GenericDatumReader::builder(&self.root).writer_schemata(self.all())?;
        let value = reader.build()?.read_value(&mut data)?;
        // Avro has no tags, so this is often the only sign of a wrong schema.
        ensure!(data.is_empty(), "bytes remain after the last field");
        Ok(value)
    }

    fn write(&self, value: Value) -> Result<Vec<u8>> {
        let value = value.resolve_schemata(&self.root, self.all())?;
        let writer = GenericDatumWriter::builder(&self.root).schemata(self.all())?;
        Ok(writer.build()?.write_value_to_vec(value)?)
    }

    fn all(&self) -> Vec<&Schema> {
        self.imports.iter().chain([&self.root]).collect()
    }
}

fn member<'v>(value: &'v mut Value, name: &str) -> Option<&'v mut Value> {
    match value {
        Value::Union(_, value) => member(value, name),
        Value::Map(members) => members.get_mut(name),
        Value::Record(fields) => {
            let (_, value) = fields.iter_mut().find(|(field, _)| field == name)?;
            Some(value)
        }
        _ => None,
    }
}

/// Takes a variable-length zigzag number from the start of `data`.
pub(crate) fn read_long(data: &mut &[u8]) -> Result<i64> {
    let reader = GenericDatumReader::builder(&Schema::Long).build()?;
    match reader.read_value(data)? {
        Value::Long(number) => Ok(number),
        other => bail!("{other:?} is not a number"),
    }
}

pub(crate) fn write_long(number: i64) -> Result<Vec<u8>> {
    let writer = GenericDatumWriter::builder(&Schema::Long).build()?;
    Ok(writer.write_value_to_vec(number)?)
}
