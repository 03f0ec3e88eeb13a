//! One schema of the registry, in any of its three formats.

use anyhow::{Context, Result};
use serde_json::Value as Json;

use crate::avro::AvroSchema;
use crate::protobuf::ProtobufSchema;
use crate::source::{Import, SchemaType, Source};
use crate::wire;

/// Converts between JSON and whole records, which include their header.
pub struct Schema {
    id: u32,
    format: Format,
}

enum Format {
    Avro(Box<AvroSchema>),
    Protobuf(ProtobufSchema),
    /// The data is JSON already. It is the application that validates it.
    Json,
}

impl Schema {
    pub(crate) fn parse(id: u32, source: &Source, imports: &[Import]) -> Result<Self> {
        let text = &source.schema;
        let format = match source.schema_type {
            SchemaType::Avro => Format::Avro(Box::new(AvroSchema::parse(text, imports)?)),
            SchemaType::Protobuf => Format::Protobuf(ProtobufSchema::parse(text, imports)?),
            SchemaType::Json => Format::Json,
        };
        Ok(Self { id, format })
    }

    /// Returns the contents of `record`.
    ///
    /// # Errors
    /// If it was not written with this schema.
    pub fn decode(&self, record: &[u8]) -> Result<Json> {
        let data = data(record)?;
        let json = match &self.format {
            Format::Avro(schema) => schema.decode(data),
            Format::Protobuf(schema) => schema.decode(data),
            Format::Json => serde_json::from_slice(data).map_err(Into::into),
        };
        json.with_context(|| self.mismatch())
    }

    /// Returns a record with the contents `json`. In Protobuf, it is the `message` of that name, or else the
    /// first of the schema.
    ///
    /// # Errors
    /// If `json` does not fit the schema.
    pub fn encode(&self, json: Json, message: Option<&str>) -> Result<Vec<u8>> {
        let data = match &self.format {
            Format::Avro(schema) => schema.encode(json),
            Format::Protobuf(schema) => schema.encode(json, message),
            Format::Json => Ok(json.to_string().into()),
        };
        Ok(wire::join(self.id, &data.with_context(|| self.mismatch())?))
    }

    /// Returns a copy of `record` in which the field at a JSON `pointer` has a `new` value.
    ///
    /// # Errors
    /// If the record has no such field, or the value does not fit it.
    pub fn replace(&self, record: &[u8], pointer: &str, new: Json) -> Result<Vec<u8>> {
        let data = match &self.format {
            Format::Avro(schema) => schema.replace(data(record)?, pointer, new),
            Format::Protobuf(schema) => schema.replace(data(record)?, pointer, new),
            Format::Json => {
                let mut json = self.decode(record)?;
                let field = json.pointer_mut(pointer);
                *field.with_context(|| format!("it has no field {pointer}"))? = new;
                return self.encode(json, None);
            }
        };
        Ok(wire::join(self.id, &data.with_context(|| self.mismatch())?))
    }

    fn mismatch(&self) -> String {
        format!("a record does not fit schema {} of the registry", self.id)
    }
}

fn data(record: &[u8]) -> Result<&[u8]> {
    let (_, data) = wire::split(record).context("the record has no schema id")?;
    Ok(data)
}
