//! Validates a description before any node starts. Errors name the file, line and field.

use std::collections::{BTreeMap, BTreeSet};

use nix::sys::signal::Signal;
use plimsoll_engine::duration::{Duration, parse_duration};
use plimsoll_engine::system::Ports;
use toml::Spanned;

use super::dry_run::{self, BUILT_IN_VARIABLES, DeclaredDependencies};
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

    pub(super) fn error<T>(&self, field: &str, at: usize, reason: &str) -> Validated<T> {
        let before = self.text.get(..at).unwrap_or_default();
        let line = before.matches('\n').count() + 1;
        Err(DescriptionError(format!(
            "{}: line {line}: {field}: {reason}",
            self.file
        )))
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
        let at = text.span().start;
        if text.get_ref().contains('\0') {
            return self.error(field, at, "must not contain a NUL character");
        }
        let template = match Template::parse(text.get_ref()) {
            Ok(template) => template,
            Err(reason) => return self.error(field, at, &reason),
        };
        for name in template.names() {
            if !self.known.contains(name) && !extra.contains(&name) {
                let known: Vec<&str> = self.known.iter().map(String::as_str).collect();
                let known = known.join(", ");
                let reason = format!(
                    "unknown variable {{{name}}}; available: {known}; double a brace to escape it"
                );
                return self.error(field, at, &reason);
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
        match parse_duration(text.get_ref()) {
            Ok(duration) if duration.ms < MIN_LIMIT_MS => {
                self.error(field, text.span().start, "must be 1s or more")
            }
            Ok(duration) => Ok(duration),
            Err(reason) => self.error(field, text.span().start, &reason),
        }
    }

    pub(super) fn description(&self, raw: RawDescription) -> Validated<Description> {
        let state = self.state(raw.state.as_ref(), raw.ports.admin.is_some())?;
        let needs_kafka = self.needs_kafka(raw.needs.as_ref())?;
        self.check_unique_names(&raw)?;
        let (programs, jars) = (self.programs(&raw.programs)?, self.jars(&raw.jars)?);
        let vars = self.vars(&raw.vars, &raw.lists)?;
        let lists = self.lists(&raw.lists)?;
        let needs = DeclaredDependencies {
            kafka: needs_kafka,
            jars: !jars.is_empty(),
            programs: &programs,
        };
        let values = dry_run::values(&vars, &lists, &needs);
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

    fn needs_kafka(&self, needs: Option<&Spanned<String>>) -> Validated<bool> {
        let Some(needs) = needs else {
            return Ok(false);
        };
        match needs.get_ref().as_str() {
            "kafka" => Ok(true),
            other => self.error(
                "needs",
                needs.span().start,
                &format!("unknown value \"{other}\"; use kafka"),
            ),
        }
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
        for (field, port) in given.into_iter().flatten() {
            let (at, port) = (port.span().start, *port.get_ref());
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
        let checked = options.iter().map(|(name, value)| {
            let at = name.span().start;
            let name = name.get_ref();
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
            return self.error(
                field,
                args.span().start,
                "is empty; name a program to start",
            );
        };
        if first.fill(values).is_ok_and(|program| program.is_empty()) {
            let reason = format!(
                "\"{}\" may be empty; the first element must be the program to start",
                arg.get_ref()
            );
            return self.error(field, arg.span().start, &reason);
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
                return self.error("node.env", value.span().start, &reason);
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
        match check_node_path(data.get_ref()) {
            Ok(()) => Ok(data.into_inner()),
            Err(reason) => self.error("node.data", data.span().start, &reason),
        }
    }

    fn state(&self, state: Option<&Spanned<String>>, has_admin: bool) -> Validated<State> {
        let Some(state) = state else {
            return Ok(State::Protocol);
        };
        match (state.get_ref().as_str(), has_admin) {
            ("protocol", _) => Ok(State::Protocol),
            ("admin", true) => Ok(State::Admin),
            ("admin", false) => {
                self.error("state", state.span().start, "\"admin\" needs ports.admin")
            }
            (other, _) => self.error(
                "state",
                state.span().start,
                &format!("unknown value \"{other}\"; use protocol or admin"),
            ),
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
                    value.span().start,
                    &format!("uses {{{later}}} before it is defined"),
                );
            }
            checked.push((name.clone(), template));
        }
        Ok(checked)
    }

    fn optional(&self, node: &RawNode) -> Validated<Vec<OptionalArgs>> {
        let mut all = Vec::new();
        for raw in &node.optional {
            let when = self.when("node.optional.when", &raw.when)?;
            let to_prepare = match &raw.to {
                None => false,
                Some(to) => match to.get_ref().as_str() {
                    "command" => false,
                    "prepare" => true,
                    other => {
                        let reason = format!("unknown value \"{other}\"; use command or prepare");
                        return self.error("node.optional.to", to.span().start, &reason);
                    }
                },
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
        self.error(
            field,
            when.span().start,
            &format!("unknown variable {name}"),
        )
    }

    pub(super) fn each(&self, field: &str, each: &Spanned<String>) -> Validated<NodeSelector> {
        match each.get_ref().as_str() {
            "broker" => Ok(NodeSelector::Broker),
            "controller" => Ok(NodeSelector::Controller),
            "other" => Ok(NodeSelector::Other),
            other => {
                let reason = format!("unknown value \"{other}\"; use broker, controller or other");
                self.error(field, each.span().start, &reason)
            }
        }
    }

    fn stop(&self, stop: Option<&Spanned<String>>) -> Validated<Signal> {
        let Some(stop) = stop else {
            return Ok(Signal::SIGTERM);
        };
        match stop.get_ref().as_str() {
            "SIGTERM" => Ok(Signal::SIGTERM),
            "SIGINT" => Ok(Signal::SIGINT),
            "SIGQUIT" => Ok(Signal::SIGQUIT),
            other => self.error(
                "node.stop",
                stop.span().start,
                &format!("unknown value \"{other}\"; use SIGTERM, SIGINT or SIGQUIT"),
            ),
        }
    }

    fn file(&self, raw: &RawFile, values: &Values) -> Validated<FileTemplate> {
        let mut roles = Vec::new();
        for role in &raw.roles {
            roles.push(match role.get_ref().as_str() {
                "combined" => Roles::Combined,
                "broker" => Roles::Broker,
                "controller" => Roles::Controller,
                other => {
                    return self.error(
                        "file.for",
                        role.span().start,
                        &format!("unknown value \"{other}\"; use combined, broker or controller"),
                    );
                }
            });
        }
        let path = self.template("file.path", &raw.path)?;
        // Validate the rendered path, because a variable may contain `/` or `..`.
        let filled = path.fill(values).unwrap_or_default();
        if let Err(reason) = check_node_path(&filled) {
            return self.error("file.path", raw.path.span().start, &reason);
        }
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
