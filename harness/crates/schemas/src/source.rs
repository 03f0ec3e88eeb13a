//! A schema as the registry's REST API returns it.

use serde::Deserialize;

#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub(crate) enum SchemaType {
    /// The registry leaves out the type of an Avro schema.
    #[default]
    Avro,
    Protobuf,
    Json,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Source {
    /// It is absent if the request named it.
    pub id: Option<u32>,
    #[serde(default)]
    pub schema_type: SchemaType,
    pub schema: String,
    pub references: Option<Vec<Reference>>,
}

/// Another schema that a [`Source`] uses.
#[derive(Debug, Deserialize)]
pub(crate) struct Reference {
    /// The full name of an Avro type, or the path of a Protobuf import.
    pub name: String,
    pub subject: String,
    pub version: i32,
}

/// The text of a [`Reference`].
#[derive(Clone)]
pub(crate) struct Import {
    pub name: String,
    pub text: String,
}
