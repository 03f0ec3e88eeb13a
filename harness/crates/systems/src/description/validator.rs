//! Validates a description before any node starts. Errors name the file, line and field.

use std::collections::{BTreeMap, BTreeSet};

use nix::sys::signal::Signal;
use plimsoll_engine::duration::{Duration, parse_duration};
use plimsoll_engine::system::Ports;
use toml::Spanned;

use super::dry_run::{self, BUILT_IN_VARIABLES};
use super::node_path::check_node_path;
use super::raw::{RawDescription, RawFile, RawList, RawNode, RawPorts};
use super::template::{Template, Values};
use super::{
    Description, DescriptionError, FileTemplate, NodeSelector, OptionalArgs, Program, Roles, State,
};

/// Additional variables available in `node.partition`.
const PARTITION_VARIABLES: [&str; 2] = ["topic", "partition"];
/// Shorter time limits are rejected as likely typos.
const MIN_LIMIT_MS: u64 = 1000;

/// Validates one description, and keeps its source text to compute line numbers.
pub(super) struct Validator<'a> {
    file: &'a str,
    text: &'a str,
    known: BTreeSet<String>,
}

pub(super) type Validated<T> = Result<T, DescriptionError>;

impl<'a> Validator<'a> {
    pub(super) fn new(file: &'a str, text: &'a str, raw: &RawDescription) -> Validator<'a> {
        let declared = raw
            .vars
            .keys()
            .chain(raw.programs.keys())
            .chain(raw.lists.keys());
        let declared = declared.map(|key| key.get_ref().clone());
        let built_in = BUILT_IN_VARIABLES
            .iter()
            .map(|(name, _)| (*name).to_owned());
        Validator {
            file,
            text,
            known: built_in.chain(declared).collect(),
        }
    }

    pub(super) fn error<T, U>(&self, field: &str, at: &Spanned<U>, reason: &str) -> Validated<T> {
        let before = self.text.get(..at.span().start).unwrap_or_default();
        let line = before.matches('\n').count() + 1;
        Err(DescriptionError(format!(
            "{}: line {line}: {field}: {reason}",
            self.file
        )))
    }

    /// Applies `parse` to a value, and adds the value's location to its error.
    pub(super) fn parse<T, E: std::fmt::Display>(
        &self,
        field: &str,
        text: &Spanned<String>,
        parse: impl FnOnce(&str) -> Result<T, E>,
    ) -> Validated<T> {
        parse(text.get_ref()).or_else(|reason| self.error(field, text, &reason.to_string()))
    }

    /// Returns the choice that `name` names.
    fn one_of<T: Copy>(
        &self,
        field: &str,
        name: &Spanned<String>,
        choices: &[(&str, T)],
    ) -> Validated<T> {
        let given = name.get_ref().as_str();
        if let Some((_, choice)) = choices.iter().find(|(known, _)| *known == given) {
            return Ok(*choice);
        }
        let mut known = Vec::from_iter(choices.iter().map(|(known, _)| *known)).join(", ");
        if let Some(last) = known.rfind(',') {
            known.replace_range(last..=last, " or");
        }
        let reason = format!("unknown value \"{given}\"; use {known}");
        self.error(field, name, &reason)
    }

    pub(super) fn template(&self, field: &str, text: &Spanned<String>) -> Validated<Template> {
        self.template_with(field, text, &[])
    }

    fn template_with(
        &self,
        field: &str,
        text: &Spanned<String>,
        extra: &[&str],
    ) -> Validated<Template> {
        if text.get_ref().contains('\0') {
            return self.error(field, text, "must not contain a NUL character");
        }
        let template = self.parse(field, text, Template::parse)?;
        for name in template.names() {
            if !self.known.contains(name) && !extra.contains(&name) {
                let known: Vec<&str> = self.known.iter().map(String::as_str).collect();
                let known = known.join(", ");
                let reason = format!(
                    "unknown variable {{{name}}}; available: {known}; double a brace to escape it"
                );
                return self.error(field, text, &reason);
            }
        }
        Ok(template)
    }

    fn templates(&self, field: &str, args: &[Spanned<String>]) -> Validated<Vec<Template>> {
        args.iter().map(|arg| self.template(field, arg)).collect()
    }

    fn duration(
        &self,
        field: &str,
        text: Option<&Spanned<String>>,
        default: u64,
    ) -> Validated<Duration> {
        let Some(text) = text else {
            return Ok(Duration { ms: default * 1000 });
        };
        let parse = |text: &str| parse_duration(text).map_err(|error| error.to_string());
        match self.parse(field, text, parse)? {
            duration if duration.ms < MIN_LIMIT_MS => self.error(field, text, "must be 1s or more"),
            duration => Ok(duration),
        }
    }

    pub(super) fn description(&self, raw: RawDescription) -> Validated<Description> {
        let state = self.state(raw.state.as_ref(), raw.ports.admin.is_some())?;
        let needs_kafka = match &raw.needs {
            Some(needs) => self.one_of("needs", needs, &[("kafka", true)])?,
            None => false,
        };
        self.check_unique_names(&raw)?;
        let (programs, jars) = (self.programs(&raw.programs)?, self.jars(&raw.jars)?);
        let vars = self.vars(&raw.vars, &raw.lists)?;
        let lists = self.lists(&raw.lists)?;
        let values = dry_run::values(&vars, &lists, &raw);
        let node = raw.node;
        let controller = raw.controller.as_ref();
        Ok(Description {
            name: self.template("name", &raw.name)?,
            state,
            speaks: self.speaks(raw.speaks.as_ref(), raw.ports.admin.is_some())?,
            guarantees: self.guarantees(&raw.guarantees)?,
            needs_kafka,
            jars,
            programs,
            ports: self.ports(&raw.ports, state)?,
            start_limit: self.duration("limits.start", raw.limits.start.as_ref(), 60)?,
            settle_limit: self.duration("limits.settle", raw.limits.settle.as_ref(), 60)?,
            start_again: match raw.limits.start_again.as_ref() {
                None => None,
                given => Some(self.duration("limits.start_again", given, 0)?),
            },
            options: self.options(&raw.options)?,
            unsupported: raw.unsupported.clone(),
            timers: raw.timers.clone(),
            vars,
            lists,
            failover_manager: self.failover_manager(raw.failover_manager.as_ref())?,
            program: self.program("node", &node.prepare, &node.command, &values)?,
            controller: controller
                .map(|declared| {
                    self.program("controller", &declared.prepare, &declared.command, &values)
                })
                .transpose()?,
            optional: self.optional(&node)?,
            env: self.env(&node.env)?,
            partition: node
                .partition
                .as_ref()
                .map(|p| self.template_with("node.partition", p, &PARTITION_VARIABLES))
                .transpose()?,
            synced: node
                .synced
                .as_ref()
                .map(|text| self.template("node.synced", text))
                .transpose()?,
            record_files: node.record_files,
            other_files: node.files,
            metadata: node.metadata,
            stop: self.stop(node.stop.as_ref())?,
            data: self.data(node.data)?,
            logs: node.logs,
            files: raw
                .file
                .iter()
                .map(|file| self.file(file, &values))
                .collect::<Validated<_>>()?,
        })
    }

    fn ports(&self, raw: &RawPorts, state: State) -> Validated<Ports> {
        let given = [
            ("ports.client", Some(&raw.client)),
            ("ports.replication", raw.replication.as_ref()),
            ("ports.controller", raw.controller.as_ref()),
            ("ports.admin", raw.admin.as_ref()),
        ];
        let given = given.map(|(field, port)| port.map(|port| (field, port)));
        let mut seen: Vec<(&str, u16)> = Vec::new();
        for (field, at) in given.into_iter().flatten() {
            let port = *at.get_ref();
            if port == 0 {
                return self.error(field, at, "is 0; specify the port that nodes listen on");
            }
            // Planes may share a listener, but the admin port must stay reachable during a
            // partition. The built-in broker needs four distinct ports.
            let must_be_unique = field == "ports.admin" || state == State::Admin;
            if let Some((other, _)) = seen
                .iter()
                .find(|(_, taken)| must_be_unique && *taken == port)
            {
                let reason = format!("port {port} is already used by {other}; choose another");
                return self.error(field, at, &reason);
            }
            seen.push((field, port));
        }
        let port = |given: &Option<Spanned<u16>>| given.as_ref().map(|port| *port.get_ref());
        Ok(Ports {
            client: *raw.client.get_ref(),
            replication: port(&raw.replication),
            controller: port(&raw.controller),
            admin: port(&raw.admin),
        })
    }

    /// Converts option values to text. Names and values are validated when the options are
    /// resolved.
    fn options(
        &self,
        options: &BTreeMap<Spanned<String>, toml::Value>,
    ) -> Validated<Vec<(String, String)>> {
        let checked = options.iter().map(|(at, value)| {
            let name = at.get_ref();
            let field = format!("options.{name}");
            if name == "system" || name == "scenario" {
                return self.error(&field, at, "cannot be set by a system description");
            }
            match value {
                toml::Value::String(text) => Ok((name.clone(), text.clone())),
                toml::Value::Array(_) | toml::Value::Table(_) => {
                    self.error(&field, at, "must be a single value")
                }
                scalar => Ok((name.clone(), scalar.to_string())),
            }
        });
        checked.collect()
    }

    fn program(
        &self,
        table: &str,
        prepare: &[Spanned<Vec<Spanned<String>>>],
        command: &Spanned<Vec<Spanned<String>>>,
        values: &Values,
    ) -> Validated<Program> {
        let field = format!("{table}.prepare");
        let prepare = prepare
            .iter()
            .map(|args| self.command(&field, args, values));
        Ok(Program {
            prepare: prepare.collect::<Validated<_>>()?,
            command: self.command(&format!("{table}.command"), command, values)?,
        })
    }

    /// Parses a command, whose first element must render to a program name.
    fn command(
        &self,
        field: &str,
        args: &Spanned<Vec<Spanned<String>>>,
        values: &Values,
    ) -> Validated<Vec<Template>> {
        let templates = self.templates(field, args.get_ref())?;
        let Some((first, arg)) = templates.first().zip(args.get_ref().first()) else {
            return self.error(field, args, "is empty; name a program to start");
        };
        if first.fill(values).is_ok_and(|program| program.is_empty()) {
            let reason = format!(
                "\"{}\" may be empty; the first element must be the program to start",
                arg.get_ref()
            );
            return self.error(field, arg, &reason);
        }
        Ok(templates)
    }

    fn env(
        &self,
        env: &BTreeMap<String, Spanned<String>>,
    ) -> Validated<BTreeMap<String, Template>> {
        let checked = env.iter().map(|(key, value)| {
            if key.is_empty() || key.contains(['=', '\0']) {
                let reason = format!("{key:?} is not a valid environment variable name");
                return self.error("node.env", value, &reason);
            }
            Ok((key.clone(), self.template("node.env", value)?))
        });
        checked.collect()
    }

    /// Requires the data directory to be inside the node directory, so that runs never share data.
    fn data(&self, data: Option<Spanned<String>>) -> Validated<String> {
        let Some(data) = data else {
            return Ok("data".to_owned());
        };
        self.parse("node.data", &data, check_node_path)?;
        Ok(data.into_inner())
    }

    fn state(&self, state: Option<&Spanned<String>>, has_admin: bool) -> Validated<State> {
        let Some(state) = state else {
            return Ok(State::Protocol);
        };
        let choices = [("protocol", State::Protocol), ("admin", State::Admin)];
        match self.one_of("state", state, &choices)? {
            State::Admin if !has_admin => self.error("state", state, "\"admin\" needs ports.admin"),
            other => Ok(other),
        }
    }

    fn vars(
        &self,
        vars: &BTreeMap<Spanned<String>, Spanned<String>>,
        lists: &BTreeMap<Spanned<String>, RawList>,
    ) -> Validated<Vec<(String, Template)>> {
        // Restore file order, because a variable may refer to earlier ones.
        let mut in_order: Vec<_> = vars.iter().collect();
        in_order.sort_by_key(|(key, _)| key.span().start);
        let mut checked: Vec<(String, Template)> = Vec::new();
        for (key, value) in in_order {
            let name = key.get_ref();
            let template = self.template(&format!("vars.{name}"), value)?;
            let is_later = |used: &&str| {
                let declared = vars.keys().chain(lists.keys());
                declared.into_iter().any(|key| key.get_ref() == used)
                    && !checked.iter().any(|(known, _)| known == used)
            };
            if let Some(later) = template.names().find(is_later) {
                return self.error(
                    &format!("vars.{name}"),
                    value,
                    &format!("uses {{{later}}} before it is defined"),
                );
            }
            checked.push((name.clone(), template));
        }
        Ok(checked)
    }

    fn optional(&self, node: &RawNode) -> Validated<Vec<OptionalArgs>> {
        let targets = [("command", false), ("prepare", true)];
        let mut all = Vec::new();
        for raw in &node.optional {
            let when = self.when("node.optional.when", &raw.when)?;
            let to_prepare = match &raw.to {
                None => false,
                Some(to) => self.one_of("node.optional.to", to, &targets)?,
            };
            all.push(OptionalArgs {
                when,
                to_prepare,
                args: self.templates("node.optional.args", &raw.args)?,
            });
        }
        Ok(all)
    }

    /// Checks that a `when` condition names a known variable.
    pub(super) fn when(&self, field: &str, when: &Spanned<String>) -> Validated<String> {
        let name = when.get_ref();
        if self.known.contains(name) {
            return Ok(name.clone());
        }
        self.error(field, when, &format!("unknown variable {name}"))
    }

    pub(super) fn each(&self, field: &str, each: &Spanned<String>) -> Validated<NodeSelector> {
        let choices = [
            ("broker", NodeSelector::Broker),
            ("controller", NodeSelector::Controller),
            ("other", NodeSelector::Other),
        ];
        self.one_of(field, each, &choices)
    }

    fn stop(&self, stop: Option<&Spanned<String>>) -> Validated<Signal> {
        let Some(stop) = stop else {
            return Ok(Signal::SIGTERM);
        };
        let signals = [Signal::SIGTERM, Signal::SIGINT, Signal::SIGQUIT];
        self.one_of(
            "node.stop",
            stop,
            &signals.map(|signal| (signal.as_str(), signal)),
        )
    }

    fn file(&self, raw: &RawFile, values: &Values) -> Validated<FileTemplate> {
        let choices = [
            ("combined", Roles::Combined),
            ("broker", Roles::Broker),
            ("controller", Roles::Controller),
        ];
        let role = |name: &Spanned<String>| self.one_of("file.for", name, &choices);
        let roles = raw.roles.iter().map(role).collect::<Validated<_>>()?;
        let path = self.template("file.path", &raw.path)?;
        // Validate the rendered path, because a variable may contain `/` or `..`.
        let filled = path.fill(values).unwrap_or_default();
        self.parse("file.path", &raw.path, |_| check_node_path(&filled))?;
        let each = raw.each.as_ref();
        let each = each.map(|each| self.each("file.each", each)).transpose()?;
        let when = raw.when.as_ref();
        let when = when.map(|when| self.when("file.when", when)).transpose()?;
        Ok(FileTemplate {
            path,
            roles,
            each,
            when,
            text: self.template("file.text", &raw.text)?,
        })
    }
}
