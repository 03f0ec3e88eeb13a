//! Looks up schemas through the REST API of Confluent's registry, which Karapace, Redpanda and Apicurio have too.
//!
//! A lookup blocks the caller, because records are decoded in the middle of synchronous code. Each schema is
//! requested only once.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, anyhow};
use url::Url;

use crate::schema::Schema;
use crate::source::{Import, Source};

/// How long a server gets that may not be a registry at all.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
const TIMEOUT: Duration = Duration::from_secs(10);
/// Binary data can start like a record of a registry by chance, with ever new ids.
const FAILED_LOOKUPS_MAX: usize = 16;
/// Limits a chain of references, which a faulty registry could close to a cycle.
const IMPORT_DEPTH_MAX: usize = 32;

/// Why there is no schema.
#[derive(Clone, Debug, thiserror::Error)]
pub enum LookupError {
    /// The registry did not respond, or failed. The same lookup may succeed at another time.
    #[error("the schema registry at {0}")]
    Unavailable(String),
    /// The registry does not have the schema, or the schema cannot be parsed.
    #[error("{0}")]
    Unknown(String),
}

/// A schema registry, or the servers that may be one.
pub struct Registry {
    /// The registry's address, once it is known.
    url: RefCell<Option<Url>>,
    candidates: Vec<Url>,
    schemas: RefCell<BTreeMap<u32, Result<Rc<Schema>, LookupError>>>,
}

impl Registry {
    /// Returns the registry at `url`.
    pub fn at(url: Url) -> Self {
        Self {
            url: Some(url).into(),
            ..Self::among(Vec::new())
        }
    }

    /// Returns the first of some servers that turns out to have a schema. None is asked before one is needed.
    pub fn among(candidates: Vec<Url>) -> Self {
        Self {
            url: RefCell::default(),
            candidates,
            schemas: RefCell::default(),
        }
    }

    /// Returns the registry's address, if that was given or has been found.
    pub fn url(&self) -> Option<Url> {
        self.url.borrow().clone()
    }

    /// Returns the schema with this id.
    ///
    /// # Errors
    /// If it cannot be had. A later call returns the same error.
    pub fn schema(&self, id: u32) -> Result<Rc<Schema>, LookupError> {
        let mut schemas = self.schemas.borrow_mut();
        if let Some(known) = schemas.get(&id) {
            return known.clone();
        }
        if schemas.values().filter(|schema| schema.is_err()).count() >= FAILED_LOOKUPS_MAX {
            return Err(no_registry(id));
        }
        let schema = self.look_up(id).map(Rc::new);
        schemas.insert(id, schema.clone());
        schema
    }

    /// Returns the newest schema of `subject`. The registry's address must be known.
    ///
    /// # Errors
    /// If it cannot be had.
    pub fn latest(&self, subject: &str) -> Result<Schema, LookupError> {
        let unknown = |problem: &str| LookupError::Unknown(format!("subject {subject} {problem}"));
        let url = self.url().ok_or_else(|| unknown("needs a registry"))?;
        let source = get(&url, &["subjects", subject, "versions", "latest"], TIMEOUT)?;
        let id = source.id.ok_or_else(|| unknown("has no schema id"))?;
        parse(&url, id, &source)
    }

    fn look_up(&self, id: u32) -> Result<Schema, LookupError> {
        let path = ["schemas", "ids", &id.to_string()];
        if let Some(url) = self.url() {
            return parse(&url, id, &get(&url, &path, TIMEOUT)?);
        }
        for url in &self.candidates {
            if let Ok(source) = get(url, &path, PROBE_TIMEOUT) {
                self.url.replace(Some(url.clone()));
                return parse(url, id, &source);
            }
        }
        Err(no_registry(id))
    }
}

fn no_registry(id: u32) -> LookupError {
    LookupError::Unknown(format!("no schema registry has schema {id}"))
}

fn parse(url: &Url, id: u32, source: &Source) -> Result<Schema, LookupError> {
    let mut imports = Vec::new();
    add_imports(url, source, IMPORT_DEPTH_MAX, &mut imports)?;
    Schema::parse(id, source, &imports).map_err(|error| {
        LookupError::Unknown(format!(
            "cannot parse schema {id} of the registry: {error:#}"
        ))
    })
}

/// Adds the schemas that `source` uses, each after those that it uses itself.
fn add_imports(
    url: &Url,
    source: &Source,
    depth_left: usize,
    imports: &mut Vec<Import>,
) -> Result<(), LookupError> {
    for reference in source.references.iter().flatten() {
        if depth_left == 0 || imports.iter().any(|import| import.name == reference.name) {
            continue;
        }
        let version = reference.version.to_string();
        let path = ["subjects", &reference.subject, "versions", &version];
        let imported = get(url, &path, TIMEOUT)?;
        add_imports(url, &imported, depth_left - 1, imports)?;
        imports.push(Import {
            name: reference.name.clone(),
            text: imported.schema,
        });
    }
    Ok(())
}

fn get(base: &Url, path: &[&str], timeout: Duration) -> Result<Source, LookupError> {
    let mut url = base.clone();
    if let Ok(mut segments) = url.path_segments_mut() {
        segments.pop_if_empty().extend(path);
    }
    let resource = url.path().to_owned();
    match block_on(request(url, timeout)) {
        Ok(Some(source)) => Ok(source),
        Ok(None) => Err(LookupError::Unknown(format!(
            "the schema registry has no {resource}"
        ))),
        Err(error) => Err(LookupError::Unavailable(format!(
            "{base} did not return {resource}: {}",
            error.root_cause()
        ))),
    }
}

/// Returns `None` if the registry says that there is no such schema.
async fn request(url: Url, timeout: Duration) -> anyhow::Result<Option<Source>> {
    let client = reqwest::Client::builder().no_proxy().timeout(timeout);
    let response = client.build()?.get(url).send().await?;
    if response.status() == reqwest::StatusCode::NOT_FOUND {
        return Ok(None);
    }
    Ok(Some(response.error_for_status()?.json().await?))
}

/// Runs `work` on a thread of its own, because the caller's thread may already be in a runtime.
fn block_on<T: Send>(work: impl Future<Output = anyhow::Result<T>> + Send) -> anyhow::Result<T> {
    let run = || {
        let mut builder = tokio::runtime::Builder::new_current_thread();
        let runtime = builder.enable_all().build().context("starting a runtime")?;
        runtime.block_on(work)
    };
    let result = std::thread::scope(|scope| scope.spawn(run).join());
    result.unwrap_or_else(|_| Err(anyhow!("the request panicked")))
}
