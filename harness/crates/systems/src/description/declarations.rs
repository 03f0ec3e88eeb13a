//! Validates a description's protocol, dependencies, lists and failover options.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_workloads::clients::registers::StoreProtocol;
use toml::Spanned;

use super::dry_run::BUILT_IN_VARIABLES;
use super::raw::{RawDescription, RawFailover, RawList, RawProgram};
use super::validator::{Validated, Validator};
use super::{FailoverOptions, ListTemplate, Protocol};
use crate::maven::Artifact;
use crate::{GoModule, ProgramSource};

/// The values of `speaks`.
const PROTOCOLS: [(&str, Protocol); 7] = [
    ("kafka", Protocol::Kafka),
    ("nats", Protocol::Nats),
    ("etcd", Protocol::Store(StoreProtocol::Etcd)),
    ("redis", Protocol::Store(StoreProtocol::Redis)),
    ("zookeeper", Protocol::Store(StoreProtocol::Zookeeper)),
    ("cassandra", Protocol::Store(StoreProtocol::Cassandra)),
    ("postgresql", Protocol::Store(StoreProtocol::Postgresql)),
];

impl Validator<'_> {
    pub(super) fn speaks(
        &self,
        speaks: Option<&Spanned<String>>,
        has_admin: bool,
    ) -> Validated<Protocol> {
        let Some(speaks) = speaks else {
            return Ok(Protocol::Kafka);
        };
        let name = speaks.get_ref();
        match PROTOCOLS.iter().find(|(known, _)| known == name) {
            Some((_, Protocol::Nats)) if !has_admin => {
                let reason = "\"nats\" needs ports.admin, the HTTP monitoring port";
                self.error("speaks", speaks, reason)
            }
            Some((_, protocol)) => Ok(*protocol),
            None => {
                let known = PROTOCOLS.map(|(known, _)| known).join(", ");
                let reason = format!("unknown protocol \"{name}\"; available: {known}");
                self.error("speaks", speaks, &reason)
            }
        }
    }

    /// Rejects duplicate variable names, which would silently shadow each other.
    pub(super) fn check_unique_names(&self, raw: &RawDescription) -> Validated<()> {
        let vars = raw.vars.keys().map(|key| ("vars", key));
        let programs = raw.programs.keys().map(|key| ("programs", key));
        let lists = raw.lists.keys().map(|key| ("lists", key));
        let mut given = BTreeSet::new();
        for (table, key) in vars.chain(programs).chain(lists) {
            let name = key.get_ref();
            let reason = if BUILT_IN_VARIABLES.iter().any(|(known, _)| known == name) {
                "redefines a built-in variable"
            } else if !given.insert(name) {
                "is already defined in this file"
            } else {
                continue;
            };
            return self.error(&format!("{table}.{name}"), key, reason);
        }
        Ok(())
    }

    pub(super) fn jars(&self, jars: &[Spanned<String>]) -> Validated<Vec<Artifact>> {
        let parse = |jar: &Spanned<String>| self.parse("jars", jar, Artifact::parse);
        jars.iter().map(parse).collect()
    }

    pub(super) fn programs(
        &self,
        programs: &BTreeMap<Spanned<String>, RawProgram>,
    ) -> Validated<Vec<(String, ProgramSource)>> {
        let checked = programs.iter().map(|(key, raw)| {
            let name = key.get_ref();
            let file = raw.file.as_ref().unwrap_or(key);
            if file.get_ref().is_empty() || file.get_ref().contains(['/', '\0']) {
                let reason = "must be a file name; list directories in `places`";
                return self.error(&format!("programs.{name}"), file, reason);
            }
            for place in &raw.places {
                if !place.get_ref().starts_with('/') || place.get_ref().matches('*').count() > 1 {
                    let reason = "must be an absolute path with at most one *";
                    return self.error(&format!("programs.{name}.places"), place, reason);
                }
            }
            let places = raw.places.iter().map(|place| place.get_ref().clone());
            let source = ProgramSource {
                file: file.get_ref().clone(),
                package: raw.package.clone().unwrap_or_default(),
                go: self.go_module(key, raw)?,
                places: places.collect(),
                version: raw.version.clone(),
            };
            Ok((name.clone(), source))
        });
        checked.collect()
    }

    fn go_module(&self, key: &Spanned<String>, raw: &RawProgram) -> Validated<Option<GoModule>> {
        let field = format!("programs.{}", key.get_ref());
        match (&raw.package, &raw.go) {
            (Some(_), None) => Ok(None),
            (None, Some(module)) => self.parse(&field, module, GoModule::parse).map(Some),
            _ => self.error(&field, key, "needs either `package` or `go`"),
        }
    }

    pub(super) fn failover_manager(
        &self,
        raw: Option<&RawFailover>,
    ) -> Validated<Option<FailoverOptions>> {
        let Some(raw) = raw else {
            return Ok(None);
        };
        Ok(Some(FailoverOptions {
            fencing: self.template("keeper.fencing", &raw.fencing)?,
            synchronous: self.template("keeper.synchronous", &raw.synchronous)?,
        }))
    }

    pub(super) fn lists(
        &self,
        lists: &BTreeMap<Spanned<String>, RawList>,
    ) -> Validated<Vec<(String, ListTemplate)>> {
        let checked = lists.iter().map(|(key, raw)| {
            let field = format!("lists.{}", key.get_ref());
            let text = self.template(&field, &raw.text)?;
            let is_list = |used: &&str| lists.keys().any(|key| key.get_ref() == used);
            if let Some(other) = text.names().find(is_list) {
                let reason = format!("uses the list {{{other}}}; lists cannot be nested");
                return self.error(&field, &raw.text, &reason);
            }
            let list = ListTemplate {
                each: self.each(&field, &raw.each)?,
                text,
                between: raw.between.clone(),
            };
            Ok((key.get_ref().clone(), list))
        });
        checked.collect()
    }
}
