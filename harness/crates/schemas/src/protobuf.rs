//! Converts between Protobuf and JSON.
//!
//! A schema is a file with any number of messages. The data of a record therefore starts with the indexes
//! that lead to its message, and with their number. These are encoded as Avro encodes a `long`.

use anyhow::{Context, Result};
use prost_reflect::prost::Message;
use prost_reflect::{DynamicMessage, FileDescriptor, MessageDescriptor, SerializeOptions};
use protox::Compiler;
use protox::file::{File, FileResolver, GoogleFileResolver};
use serde_json::Value as Json;

use crate::avro::{read_long, write_long};
use crate::source::Import;

const ROOT_FILE: &str = "registry-schema.proto";

pub(crate) struct ProtobufSchema {
    file: FileDescriptor,
}

/// The files of a schema. Like a registry, it also knows Google's well-known types.
struct Files(Vec<Import>);

impl FileResolver for Files {
    fn open_file(&self, name: &str) -> Result<File, protox::Error> {
        match self.0.iter().find(|import| import.name == name) {
            Some(import) => File::from_source(name, &import.text),
            None => GoogleFileResolver::new().open_file(name),
        }
    }
}

impl ProtobufSchema {
    pub fn parse(text: &str, imports: &[Import]) -> Result<Self> {
        let mut files = imports.to_vec();
        files.push(Import {
            name: ROOT_FILE.to_owned(),
            text: text.to_owned(),
        });
        let mut compiler = Compiler::with_file_resolver(Files(files));
        let pool = compiler.open_file(ROOT_FILE)?.descriptor_pool();
        let file = pool.get_file_by_name(ROOT_FILE).context("it is empty")?;
        Ok(Self { file })
    }

    pub fn decode(&self, mut data: &[u8]) -> Result<Json> {
        let descriptor = self.read_indexes(&mut data)?;
        to_json(&DynamicMessage::decode(descriptor, data)?)
    }

    /// Encodes the top-level message with this `name`, or else the first.
    pub fn encode(&self, json: Json, name: Option<&str>) -> Result<Vec<u8>> {
        let is_named = |message: &MessageDescriptor| {
            name.is_none_or(|name| message.name() == name || message.full_name() == name)
        };
        let (index, descriptor) = (0..)
            .zip(self.file.messages())
            .find(|(_, message)| is_named(message))
            .with_context(|| format!("it has no message {}", name.unwrap_or("at all")))?;
        let indexes = match index {
            0 => write_long(0)?,
            _ => [write_long(1)?, write_long(index)?].concat(),
        };
        Ok([indexes, from_json(descriptor, json)?].concat())
    }

    pub fn replace(&self, data: &[u8], pointer: &str, new: Json) -> Result<Vec<u8>> {
        let mut message = data;
        let descriptor = self.read_indexes(&mut message)?;
        let indexes = &data[..data.len() - message.len()];
        let mut json = self.decode(data)?;
        let field = json.pointer_mut(pointer);
        *field.with_context(|| format!("it has no field {pointer}"))? = new;
        Ok([indexes, &from_json(descriptor, json)?].concat())
    }

    /// Takes the indexes from the start of `data`, and returns their message. None at all stand for the first.
    fn read_indexes(&self, data: &mut &[u8]) -> Result<MessageDescriptor> {
        let count = read_long(data)?;
        let mut next_index = || anyhow::Ok(usize::try_from(read_long(data)?)?);
        let first = if count == 0 { 0 } else { next_index()? };
        let unknown = "the record names a message that the schema does not have";
        let mut message = self.file.messages().nth(first).context(unknown)?;
        for _ in 1..count {
            let nested = message.child_messages().nth(next_index()?);
            message = nested.context(unknown)?;
        }
        Ok(message)
    }
}

fn to_json(message: &DynamicMessage) -> Result<Json> {
    let options = SerializeOptions::new()
        .use_proto_field_name(true)
        .stringify_64_bit_integers(false)
        // An amount of 0 must be compared like any other.
        .skip_default_fields(false);
    Ok(message.serialize_with_options(serde_json::value::Serializer, &options)?)
}

fn from_json(descriptor: MessageDescriptor, json: Json) -> Result<Vec<u8>> {
    Ok(DynamicMessage::deserialize(descriptor, json)?.encode_to_vec())
}
