//! Encodes inputs and decodes outputs with the schemas of the application's registry.
//!
//! The application reaches its registry through a forwarded port. Unless the user names the registry, those
//! ports are asked for the first schema that a record needs. The harness's own requests meet no faults.

use std::cell::RefCell;
use std::rc::Rc;

use anyhow::{Context, Result, anyhow, bail};
use plimsoll_schemas::{LookupError, Registry, Schema, schema_id};
use serde_json::Value as Json;
use url::Url;

/// Where the schemas come from.
#[derive(Clone, Debug, Default)]
pub struct SchemaSettings {
    /// The registry that the user named.
    pub registry: Option<Url>,
    /// For each input topic, the subject whose schema encodes JSON inputs. `#NAME` selects a Protobuf message.
    /// It is empty if the inputs are sent as they are.
    pub subjects: Vec<String>,
    /// The dependencies as `HOST:PORT`, each with the address at which this process reaches it.
    pub dependencies: Vec<(String, String)>,
}

impl SchemaSettings {
    fn url_of(&self, dependency: &str) -> Option<Url> {
        let mut dependencies = self.dependencies.iter();
        let (_, address) = dependencies.find(|(name, _)| name == dependency)?;
        format!("http://{address}").parse().ok()
    }

    /// Returns the URL at which this process reaches the registry that the user named.
    fn named_url(&self) -> Option<Url> {
        let named = self.registry.as_ref()?;
        let host = named.host_str()?.replace("127.0.0.1", "localhost");
        let forwarded = self.url_of(&format!("{host}:{}", named.port_or_known_default()?));
        let forwarded = forwarded.and_then(|url| url.join(named.path()).ok());
        Some(forwarded.unwrap_or_else(|| named.clone()))
    }
}

/// The schemas of one run.
pub(super) struct Schemas {
    settings: SchemaSettings,
    registry: Registry,
    /// The newest schema of each of the subjects, once it is needed.
    of_inputs: RefCell<Vec<Rc<Schema>>>,
    /// The first reason why a record could not be decoded. One in which the registry failed takes precedence.
    problem: RefCell<Option<LookupError>>,
}

impl Schemas {
    /// `known` is the dependency that was the registry in an earlier run.
    pub fn new(settings: SchemaSettings, known: Option<&str>) -> Self {
        let known = known.and_then(|dependency| settings.url_of(dependency));
        let registry = match settings.named_url().or(known) {
            Some(url) => Registry::at(url),
            None => {
                let dependencies = settings.dependencies.iter();
                let urls = dependencies.filter_map(|(name, _)| settings.url_of(name));
                Registry::among(urls.collect())
            }
        };
        Self {
            settings,
            registry,
            of_inputs: RefCell::default(),
            problem: RefCell::default(),
        }
    }

    /// Returns the dependency that has turned out to be the registry.
    pub fn dependency(&self) -> Option<String> {
        let url = self.registry.url()?;
        let mut names = self.settings.dependencies.iter().map(|(name, _)| name);
        let found = names.find(|name| self.settings.url_of(name).as_ref() == Some(&url));
        found.cloned()
    }

    /// Returns why a record of the registry could not be decoded.
    ///
    /// # Errors
    /// If the registry failed. The outputs would then differ from those of other runs for no fault of the application.
    pub fn problem(&self) -> Result<Option<String>> {
        match self.problem.borrow().clone() {
            Some(error @ LookupError::Unavailable(_)) => {
                bail!("{error}; keep it running, and forward its port with --app-forward")
            }
            // Without a registry, the data only happens to start with a zero.
            Some(LookupError::Unknown(problem)) => Ok(self.registry.url().map(|_| problem)),
            None => Ok(None),
        }
    }

    /// Returns the contents of `value`, if it is a record of the registry.
    pub fn decode(&self, value: &[u8]) -> Option<Json> {
        let decoded = self.registry.schema(schema_id(value)?).and_then(|schema| {
            let json = schema.decode(value);
            json.map_err(|error| LookupError::Unknown(error.to_string()))
        });
        if let Err(error) = &decoded {
            let mut problem = self.problem.borrow_mut();
            if problem.is_none() || matches!(error, LookupError::Unavailable(_)) {
                *problem = Some(error.clone());
            }
        }
        decoded.ok()
    }

    /// Returns the contents of `value`, if it is JSON or a record of the registry.
    pub fn contents(&self, value: &[u8]) -> Option<Json> {
        self.decode(value)
            .or_else(|| serde_json::from_slice(value).ok())
    }

    /// Returns a copy of `value`, which has [contents](Self::contents), with a `new` value at `pointer`.
    pub fn replace(&self, value: &[u8], pointer: &str, new: Json) -> Result<Vec<u8>> {
        if let Some(id) = schema_id(value) {
            return self.registry.schema(id)?.replace(value, pointer, new);
        }
        let mut json: Json = serde_json::from_slice(value)?;
        let field = json.pointer_mut(pointer);
        *field.with_context(|| format!("a record has no field {pointer}"))? = new;
        Ok(json.to_string().into())
    }

    /// Encodes the `value` of the input `id` with the schema of its topic, if that has one and it is not encoded yet.
    pub fn encode(&self, id: i64, value: Vec<u8>) -> Result<Vec<u8>> {
        let subjects = &self.settings.subjects;
        if subjects.is_empty() || schema_id(&value).is_some() {
            return Ok(value);
        }
        self.look_up_subjects()?;
        let turn = usize::try_from(id - 1)? % subjects.len();
        let (subject, message) = split_message(&subjects[turn]);
        let text = String::from_utf8_lossy(&value);
        let encoded = serde_json::from_slice(&value)
            .context("it is not JSON")
            .and_then(|json| self.of_inputs.borrow()[turn].encode(json, message));
        encoded.map_err(|error| {
            anyhow!("cannot encode the input {text} for subject {subject}: {error:#}; correct --record-template or --input-file")
        })
    }

    fn look_up_subjects(&self) -> Result<()> {
        let mut schemas = self.of_inputs.borrow_mut();
        for subject in &self.settings.subjects[schemas.len()..] {
            let (subject, _) = split_message(subject);
            match self.registry.latest(subject) {
                Ok(schema) => schemas.push(Rc::new(schema)),
                Err(error @ LookupError::Unavailable(_)) => {
                    bail!("{error}; start it, and forward its port with --app-forward")
                }
                Err(error) => bail!(
                    "{error}; name the subject of the inputs in `input-subjects`, or set that to none if they have no schema"
                ),
            }
        }
        Ok(())
    }
}

fn split_message(subject: &str) -> (&str, Option<&str>) {
    match subject.split_once('#') {
        Some((subject, message)) => (subject, Some(message)),
        None => (subject, None),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_named_registry_is_reached_through_its_forwarded_port() {
        for (named, expected) in [
            ("http://registry:8081/v7", "http://127.0.0.1:18081/v7"),
            ("http://127.0.0.1:8081", "http://127.0.0.1:8081/"),
            ("http://other:8081", "http://other:8081/"),
        ] {
            let settings = SchemaSettings {
                registry: named.parse().ok(),
                subjects: Vec::new(),
                dependencies: vec![("registry:8081".to_owned(), "127.0.0.1:18081".to_owned())],
            };
            assert_eq!(settings.named_url().unwrap().as_str(), expected);
        }
    }

    #[test]
    fn binary_outputs_are_a_failure_only_if_a_known_registry_is_down() {
        let settings = SchemaSettings {
            dependencies: vec![("db:1".to_owned(), "127.0.0.1:1".to_owned())],
            ..SchemaSettings::default()
        };
        for (known, is_failure) in [(None, false), (Some("db:1"), true)] {
            let schemas = Schemas::new(settings.clone(), known);
            assert_eq!(schemas.decode(b"\0\0\0\0\x01\x02"), None);
            assert_eq!(schemas.problem().ok(), (!is_failure).then_some(None));
        }
    }
}
