//! Walkthrough steps. Each prints the action, the replicas' values and the client's result, and
//! fails if that result is unexpected.

use anyhow::ensure;
use plimsoll_broker::core::ids::NodeId;
use plimsoll_broker::core::messages::ReadLevel;
use plimsoll_broker::core::messages::RegisterOperation::{self, Cas, Read, Write};
use plimsoll_console::Screen;
use plimsoll_console::say_result;
use plimsoll_report::render::layout::paragraph;
use plimsoll_spec::options::ModeChoice;

use super::cluster::{Outcome, RegisterCluster};

/// A running walkthrough.
pub struct Script {
    cluster: RegisterCluster,
}

/// The expected result of a step.
pub enum Expect<'a> {
    Values(&'a [&'a str]),
    Success,
    Error,
    Mismatch,
}

impl Expect<'_> {
    fn matches(&self, outcome: &Outcome) -> bool {
        match (self, outcome) {
            (Expect::Values(expected), Outcome::Values(values)) => values == expected,
            (Expect::Success, Outcome::Written)
            | (Expect::Error, Outcome::Error(_))
            | (Expect::Mismatch, Outcome::Mismatch) => true,
            _ => false,
        }
    }
}

impl Script {
    /// Starts a cluster with the given replication mode.
    pub fn start(mode: &str) -> anyhow::Result<Script> {
        Script::start_with(mode, &[])
    }

    /// Starts a cluster with additional topic settings.
    pub fn start_with(mode: &str, settings: &[(&str, &str)]) -> anyhow::Result<Script> {
        let mode = ModeChoice::parse(mode)?;
        let cluster = RegisterCluster::new(&mode, settings)?;
        say_result!(
            "\n== replication.mode {mode}\n(each node is shown with the value that it would return from its own copy)"
        );
        Ok(Script { cluster })
    }

    /// Prints an explanatory paragraph.
    pub fn explain(&self, text: &str) {
        let text = paragraph(text, Screen::stdout().columns.min(100));
        say_result!("{}", text.trim_end());
    }

    /// Returns the nodes, with the leader first if there is one.
    pub fn nodes(&mut self) -> [NodeId; 3] {
        self.cluster.leader_first()
    }

    pub fn write(&mut self, node: NodeId, value: &str, expected: Expect<'_>) -> anyhow::Result<()> {
        let value = value.to_owned();
        let context = None;
        let step = format!("write x = {value} at n{node}");
        self.step(&step, node, Write { value, context }, expected)
    }

    /// Writes with the causal context of the last read.
    pub fn write_with_context(
        &mut self,
        node: NodeId,
        value: &str,
        expected: Expect<'_>,
    ) -> anyhow::Result<()> {
        let value = value.to_owned();
        let context = self.cluster.context.clone();
        let step = format!("write x = {value} at n{node}, with context");
        self.step(&step, node, Write { value, context }, expected)
    }

    pub fn cas(
        &mut self,
        node: NodeId,
        from: &str,
        to: &str,
        expected: Expect<'_>,
    ) -> anyhow::Result<()> {
        let (from, to) = (from.to_owned(), to.to_owned());
        let step = format!("cas x from {from} to {to} at n{node}");
        self.step(&step, node, Cas { from, to }, expected)
    }

    pub fn read(&mut self, node: NodeId, expected: Expect<'_>) -> anyhow::Result<()> {
        let step = format!("read x at n{node}");
        self.step(&step, node, Read(ReadLevel::Newest), expected)
    }

    /// Reads the node's replica without contacting other nodes.
    pub fn read_local(&mut self, node: NodeId, expected: Expect<'_>) -> anyhow::Result<()> {
        let step = format!("read x locally at n{node}");
        self.step(&step, node, Read(ReadLevel::Local), expected)
    }

    pub fn isolate(&mut self, node: NodeId) {
        self.cluster.isolate(node);
        self.print_event(&format!("isolate n{node}"));
    }

    pub fn heal(&mut self) {
        self.cluster.heal();
        self.print_event("heal the partition");
    }

    pub fn wait(&mut self, ms: u64) {
        self.cluster.wait(ms);
        self.print_event(&format!(
            "wait {:.1} s",
            f64::from(u32::try_from(ms).unwrap_or(0)) / 1e3
        ));
    }

    pub fn set_clock_ahead(&mut self, node: NodeId, ms: i64) {
        self.cluster.set_clock_ahead(node, ms);
        self.print_event(&format!("n{node}'s clock is {} s ahead", ms / 1000));
    }

    /// Verifies that every replica has exactly `values`.
    pub fn verify_replicas(&mut self, values: &[&str]) -> anyhow::Result<()> {
        for (node, actual) in self.cluster.replicas() {
            ensure!(
                actual == values,
                "n{node} has {actual:?}, expected {values:?}"
            );
        }
        Ok(())
    }

    fn print_event(&mut self, event: &str) {
        self.print_row(event, "");
    }

    fn step(
        &mut self,
        step: &str,
        node: NodeId,
        operation: RegisterOperation,
        expected: Expect<'_>,
    ) -> anyhow::Result<()> {
        let outcome = self.cluster.execute(node, operation);
        let text = match &outcome {
            Outcome::Values(values) if values.is_empty() => "no value".to_owned(),
            Outcome::Values(values) => values.join(" and "),
            Outcome::Written => "ok".to_owned(),
            Outcome::Mismatch => "rejected: the value has changed".to_owned(),
            Outcome::Error(error) => format!("error: {error}"),
        };
        self.print_row(step, &text);
        ensure!(
            expected.matches(&outcome),
            "unexpected result of step \"{step}\": {outcome:?}"
        );
        Ok(())
    }

    fn print_row(&mut self, step: &str, outcome: &str) {
        let replicas = self.cluster.replicas().into_iter().map(|(node, values)| {
            let values = if values.is_empty() {
                "-".to_owned()
            } else {
                values.join("|")
            };
            format!("n{node}: {values:<5}")
        });
        let replicas = replicas.collect::<Vec<_>>().join(" ");
        say_result!("  {step:<34} {replicas}  {outcome}");
    }
}
