//! Runs the script on an unchanged copy that has records and a group, and reads the result back.

use std::path::Path;
use std::sync::atomic::AtomicBool;

use anyhow::ensure;
use plimsoll_engine::duration::Duration;
use plimsoll_engine::exit::error_chain;
use plimsoll_run::{Child, Job, child_spec};
use plimsoll_spec::options::{FaultSet, Key, Overrides, Setting, shell_quote};
use plimsoll_systems::kafka_tools;

use super::steps::{RecommendedScript, SCRIPT_FILE, Step, Topics};
use crate::catalog::{self, COORDINATOR_LOSS};
use crate::manifest::AuditDir;
use crate::result::Verification;
use plimsoll_driver::read_text;

const SCRIPT: &str = include_str!("verify.sh");
/// The topic without overrides that [`SCRIPT`] creates.
const DEFAULTS_TOPIC: &str = "plimsoll-defaults";
/// Enough for the group to commit offsets.
const TIME_LIMIT: Duration = Duration { ms: 8_000 };
/// The scripts start a JVM about twenty times.
const TIMEOUT: Duration = Duration { ms: 900_000 };

/// Verifies the [`SCRIPT_FILE`] in `dir`, which must have the text of `script`.
pub(crate) fn verify(
    script: &RecommendedScript,
    dir: &AuditDir,
    interrupted: &AtomicBool,
) -> Verification {
    let observed = run(dir, interrupted).and_then(|(state, topic)| {
        let steps = script.steps.iter();
        let checked = steps.map(|step| step.check(&state, &topic));
        checked.collect::<anyhow::Result<Vec<_>>>()
    });
    match observed {
        Ok(facts) => Verification::passed(format!(
            "the script ran on a copy with the old settings, records and a consumer group. The group kept its offsets, and Kafka's tools then showed {}",
            facts.join("; ")
        )),
        Err(error) => Verification::failed(error_chain(&error)),
    }
}

/// Returns the cluster's state after the script, and the topic that was passed to it.
fn run(dir: &AuditDir, interrupted: &AtomicBool) -> anyhow::Result<(String, String)> {
    ensure!(dir.manifest.reruns, "--no-reruns is set");
    say!("audit: running {SCRIPT_FILE} on a copy that has data");
    let _activity = plimsoll_driver::progress::running(SCRIPT_FILE);
    let quote = |path: &Path| shell_quote(&path.to_string_lossy());
    let tools = quote(&kafka_tools()?);
    let path = quote(&std::path::absolute(dir.path().join(SCRIPT_FILE))?);
    let spec = child_spec(&test(&dir.manifest.overrides)?, &dir.runs_dir())?;
    let topic = spec.options().topic.clone();
    let mut job = Job::new(vec![spec]);
    job.follow_up = Some(format!("PATH={tools}:$PATH recommended={path}\n{SCRIPT}"));
    let child = Child::new(job)?;
    let run = child.run_one(child.command()?, interrupted)?.finished()?;
    let state = run.dir.join("state.txt");
    Ok((read_text(&state)?, topic))
}

/// Returns the test that fills the copy. It has the workload of the incident that needs a group.
fn test(setup: &Overrides) -> anyhow::Result<Overrides> {
    let group = catalog::for_incident(setup, COORDINATOR_LOSS, None)?.without(&[Key::Scenario]);
    let test = Overrides::from_iter([Setting::RunTimeout(TIMEOUT)]).with_all(&group);
    Ok(test
        .with(Setting::Faults(FaultSet::default()))
        .with(Setting::TimeLimit(TIME_LIMIT)))
}

impl Step {
    /// Describes the step's effect if `state` shows it. `given` was passed to the script.
    fn check(&self, state: &str, given: &str) -> anyhow::Result<String> {
        let select = |topics: &Topics| match *topics {
            Topics::All => None,
            Topics::Given => Some(given),
            Topics::Internal(name) => Some(name),
        };
        let require = |topic: Option<&str>, name: &str, is_expected: &dyn Fn(&str) -> bool| {
            let rows = state.lines().map(|line| Vec::from_iter(line.split(' ')));
            let mut is_reported = false;
            for row in rows {
                if let [of, setting, value] = row[..]
                    && setting == name
                    && topic.is_none_or(|topic| topic == of)
                {
                    let problem = format!("after the script, {of} still had {name}={value}");
                    ensure!(is_expected(value), problem);
                    is_reported = true;
                }
            }
            let topic = topic.unwrap_or("every topic, including internal ones");
            ensure!(is_reported, "the copy did not report {name} for {topic}");
            Ok(topic.to_owned())
        };
        Ok(match self {
            Self::AddReplicas(topics, count) => {
                let is_enough =
                    |text: &str| text.parse().is_ok_and(|in_sync: u16| in_sync >= *count);
                let topic = require(select(topics), "in-sync-replicas", &is_enough)?;
                format!("{count} in-sync replicas of {topic}")
            }
            Self::SetDefault(name, value) => {
                require(Some(DEFAULTS_TOPIC), name, &|reported| reported == value)?;
                format!("{name}={value} on a topic that inherits it")
            }
            Self::ReplaceOverrides(name, old, _) => {
                require(None, name, &|reported| reported != old)?;
                format!("no topic with {name}={old}")
            }
            Self::SetOnTopics(topics, name, value) => {
                let topic = require(select(topics), name, &|reported| reported == value)?;
                format!("{name}={value} on {topic}")
            }
            Self::UpgradeFeature(name, level) => {
                require(Some("cluster"), name, &|reported| reported == level)?;
                format!("{name}={level}")
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::super::steps::tests::script;
    use crate::change::Change;

    #[test]
    fn a_step_is_verified_only_if_the_cluster_reports_its_effect() {
        let steps = script("system=compose:x.yml", &[Change::MinInsync(2)]).steps;
        let passes = |state: &str| steps.iter().all(|step| step.check(state, "log").is_ok());
        let state = "__consumer_offsets in-sync-replicas 3\n\
                     log min.insync.replicas 2\n\
                     plimsoll-defaults min.insync.replicas 2";
        assert!(passes(state) && !passes(""));
        for (good, bad) in [
            ("in-sync-replicas 3", "in-sync-replicas 1"),
            ("log min.insync.replicas 2", "log min.insync.replicas 1"),
            ("plimsoll-defaults", "other"),
        ] {
            assert!(!passes(&state.replace(good, bad)), "{bad}");
        }
    }
}
