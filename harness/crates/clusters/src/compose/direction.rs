//! Observes in which direction a mirror copies, before its clusters are called primary and backup.
//!
//! Both clusters get a topic with probes, and the mirror runs until a probe of one has arrived in the
//! other. It is then killed, because it may look for the topic of a test only when it starts.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use plimsoll_checkers::and_list;
use plimsoll_engine::usage::{UsageError, caused_by};
use plimsoll_nemesis::inject::Target;
use plimsoll_spec::options::Key;

use super::discovery::{Member, Topology};
use super::probe_topic::ProbeTopic;
use super::{ComposeCluster, Container, MirrorService, docker};

/// Each round reads all topics of both clusters, while the mirror needs the CPU to start.
const ROUND_INTERVAL: Duration = Duration::from_secs(1);
/// How long a mirror may show no progress. One that is starting creates topics for its own state.
const IDLE_MAX: Duration = Duration::from_secs(120);
/// How long after the first direction a second one may begin.
const SECOND_DIRECTION_DELAY_MAX: Duration = Duration::from_secs(10);
/// How long a cluster may take to create or delete a topic.
const TOPIC_TIMEOUT: Duration = Duration::from_secs(60);
/// A mirror that exits this often before it has copied anything will not start.
const EXITS_MAX: u32 = 3;

/// Where the probes went, relative to the order in which the clusters were discovered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Direction {
    Forward,
    Backward,
    Both,
}

impl Direction {
    /// Returns the direction once it is certain. `has_copy` says for each cluster whether a probe has
    /// arrived there, and `waited` is the time since the first did.
    fn decide(has_copy: [bool; 2], waited: Duration, is_first_labeled: bool) -> Option<Self> {
        // The label says that the first cluster is the primary, so wait as long as possible for a
        // copy in that direction.
        let forward_delay_max = if is_first_labeled {
            IDLE_MAX
        } else {
            SECOND_DIRECTION_DELAY_MAX
        };
        match has_copy {
            [true, true] => Some(Self::Both),
            [false, true] if waited >= SECOND_DIRECTION_DELAY_MAX => Some(Self::Forward),
            [true, false] if waited >= forward_delay_max => Some(Self::Backward),
            _ => None,
        }
    }
}

/// One of the two clusters.
struct Side<'a> {
    /// The services of its brokers.
    name: String,
    topic: ProbeTopic<'a>,
    /// Its topics before the first probe.
    initial_topics: BTreeSet<String>,
    /// The topics that have appeared since the first probe, except the probe topic itself.
    new_topics: BTreeSet<String>,
    /// The topic in which a probe of the other cluster has arrived.
    copy: Option<String>,
}

impl Side<'_> {
    /// Writes a probe and looks for the `other` cluster's. Returns whether a topic has appeared.
    fn exchange(&mut self, other: &str) -> bool {
        let (topics, count) = (self.topic.refresh(), self.new_topics.len());
        let new_topics = topics.difference(&self.initial_topics);
        let new_topics = new_topics.filter(|topic| **topic != self.topic.name);
        self.new_topics.extend(new_topics.cloned());
        // A mirror that starts at the end of the log misses the earlier probes.
        self.topic.write();
        if self.copy.is_none() {
            self.copy = self.topic.search(other);
        }
        self.new_topics.len() > count
    }

    fn describe_new_topics(&self) -> String {
        if self.new_topics.is_empty() {
            return format!("No topic appeared in {}", self.name);
        }
        let topics = and_list(&Vec::from_iter(&self.new_topics));
        format!("New topics in {}: {topics}", self.name)
    }
}

/// The mirror while it is being observed.
struct RunningMirror<'a> {
    service: &'a MirrorService,
    container: Container,
    exits: u32,
    has_started_dependents: bool,
}

impl ComposeCluster {
    /// Makes the cluster from which `mirror` copies the primary, and returns whether it also copies back.
    ///
    /// `topic` is that of the test, if it must have this exact name. The probes then use it too, and it
    /// is deleted afterward.
    ///
    /// # Errors
    /// A usage error if the mirror copies no probe. Any other if a cluster or Docker fails.
    pub(crate) fn observe_mirror(
        &mut self,
        mirror: &MirrorService,
        topic: Option<&str>,
    ) -> Result<bool> {
        let direction = self.observe_direction(mirror, topic)?;
        if direction == Direction::Backward {
            self.swap_clusters()?;
        }
        Ok(direction == Direction::Both)
    }

    fn observe_direction(&self, mirror: &MirrorService, topic: Option<&str>) -> Result<Direction> {
        let Some(second) = self.topology.backup.as_deref() else {
            bail!("a mirror needs two clusters");
        };
        let name = match topic {
            Some(topic) => topic.to_owned(),
            None => format!("{}-probe", self.new_topic(Some(mirror))),
        };
        let mut sides = [
            self.open_side(&self.topology, &name)?,
            self.open_side(second, &name)?,
        ];
        say!(
            "starting {}, to see in which direction it copies the topic {name}",
            mirror.name
        );
        let direction = self.await_direction(mirror, &mut sides, &name)?;
        self.kill_mirror()?;
        let [mut source, mut target] = sides;
        if direction == Direction::Backward {
            std::mem::swap(&mut source, &mut target);
        }
        say!(
            "{} copies from {} to {}",
            mirror.name,
            source.name,
            target.name
        );
        if direction == Direction::Both {
            say!("it also copies in the other direction, which is not tested");
        }
        if topic.is_some() {
            self.delete_probes(&mut source, &mut target, &name)?;
        }
        Ok(direction)
    }

    /// Connects to a cluster, and writes the first probe to its `topic`.
    fn open_side(&self, cluster: &Topology, topic: &str) -> Result<Side<'_>> {
        let port = self.forward(cluster, Member::kafka_route, false, None);
        let port = self.runtime.block_on(port)?;
        let name = cluster.broker_services();
        let probe = format!("probe {} from {name}", self.run_id);
        let mut topic = ProbeTopic::new(&self.runtime, &cluster.layout(), port, topic, probe);
        let initial_topics = topic.refresh();
        self.repeat(&mut topic, &format!("write a probe to {name}"), |topic| {
            topic.refresh();
            topic.write();
            topic.has_probe
        })?;
        Ok(Side {
            name,
            topic,
            initial_topics,
            new_topics: BTreeSet::new(),
            copy: None,
        })
    }

    fn await_direction(
        &self,
        service: &MirrorService,
        sides: &mut [Side<'_>; 2],
        topic: &str,
    ) -> Result<Direction> {
        let mut mirror = RunningMirror {
            service,
            container: self.mirror()?.clone(),
            exits: 0,
            has_started_dependents: service.dependents.is_empty(),
        };
        mirror.container.restart()?;
        let is_first_labeled = self.topology.members().any(Member::is_labeled_primary);
        let (mut progressed_at, mut arrived_at) = (Instant::now(), None);
        let [first, second] = sides;
        loop {
            self.interrupt.check()?;
            let progress = [
                self.supervise_mirror(&mut mirror)?,
                first.exchange(&second.topic.probe),
                second.exchange(&first.topic.probe),
            ];
            if progress.contains(&true) {
                progressed_at = Instant::now();
            }
            let has_copy = [first.copy.is_some(), second.copy.is_some()];
            if has_copy.contains(&true) {
                let waited = arrived_at.get_or_insert_with(Instant::now).elapsed();
                if let Some(direction) = Direction::decide(has_copy, waited, is_first_labeled) {
                    return Ok(direction);
                }
            } else if mirror.exits >= EXITS_MAX || progressed_at.elapsed() > IDLE_MAX {
                let message = mirror.describe_failure([&*first, &*second], topic);
                return Err(caused_by([Key::AppService.name()], UsageError(message)));
            }
            std::thread::sleep(ROUND_INTERVAL);
        }
    }

    /// Restarts a mirror that has exited. Once it is ready for the services that depend on it, starts
    /// those and returns true.
    fn supervise_mirror(&self, mirror: &mut RunningMirror<'_>) -> Result<bool> {
        if mirror.container.wait_for_exit(Duration::ZERO)? {
            mirror.exits += 1;
            if mirror.exits < EXITS_MAX {
                mirror.container.restart()?;
            }
            return Ok(false);
        }
        if mirror.has_started_dependents || !mirror.is_ready()? {
            return Ok(false);
        }
        if let Some(project) = self.containers.first().and_then(Container::project) {
            let services = Vec::from_iter(mirror.service.dependents.iter().map(String::as_str));
            project.start_again(&services, &self.interrupt)?;
        }
        mirror.has_started_dependents = true;
        Ok(true)
    }

    /// The target keeps the topics that it had before, because the mirror may be unable to create them.
    fn delete_probes(
        &self,
        source: &mut Side<'_>,
        target: &mut Side<'_>,
        topic: &str,
    ) -> Result<()> {
        let delete = |side: &mut Side<'_>, name: &str| {
            let goal = format!("delete {name} in {}", side.name);
            self.repeat(&mut side.topic, &goal, |topic| topic.delete(name))
        };
        delete(source, topic)?;
        let copy = target.copy.clone();
        for name in BTreeSet::from_iter(copy.as_deref().into_iter().chain([topic])) {
            if !target.initial_topics.contains(name) {
                delete(target, name)?;
            }
        }
        Ok(())
    }

    /// Calls `attempt` until it returns true.
    fn repeat(
        &self,
        topic: &mut ProbeTopic<'_>,
        goal: &str,
        attempt: impl Fn(&mut ProbeTopic<'_>) -> bool,
    ) -> Result<()> {
        let started = Instant::now();
        while !attempt(topic) {
            self.interrupt.check()?;
            if started.elapsed() > TOPIC_TIMEOUT {
                let error = topic.last_error.as_deref().unwrap_or("no error");
                bail!(
                    "could not {goal} within {} s: {error}",
                    TOPIC_TIMEOUT.as_secs()
                );
            }
            std::thread::sleep(ROUND_INTERVAL);
        }
        Ok(())
    }
}

impl RunningMirror<'_> {
    fn is_ready(&self) -> Result<bool> {
        Ok(!self.service.has_health_condition
            || self.container.inspect()?.health.as_deref() == Some("healthy"))
    }

    /// Says what was tried, and what the user can change.
    fn describe_failure(&self, [first, second]: [&Side<'_>; 2], topic: &str) -> String {
        let MirrorService {
            name, dependents, ..
        } = self.service;
        let log = docker::log_tail(&self.container.id());
        if self.exits >= EXITS_MAX {
            return format!("{name} exited {EXITS_MAX} times before it had copied a record; {log}");
        }
        let seconds = IDLE_MAX.as_secs();
        if !self.has_started_dependents {
            let dependents = and_list(dependents);
            return format!(
                "{name} did not become healthy within {seconds} s, so {dependents} could not start; {log}"
            );
        }
        let sentences = [
            format!(
                "{name} copied nothing in either direction, and made no progress for {seconds} s"
            ),
            format!(
                "plimsoll wrote probes to the topic {topic} in {} and in {}, and searched all topics of both for them",
                first.name, second.name
            ),
            first.describe_new_topics(),
            second.describe_new_topics(),
            "If the mirror copies only some topics, name one with --set topic=NAME".to_owned(),
            "On Kafka Connect, a service of the file must register the connectors, and they need ByteArrayConverter".to_owned(),
        ];
        format!("{}. As for {name}, {log}", sentences.join(". "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_direction_is_certain_only_after_the_other_had_its_time() {
        let (soon, later) = (Duration::ZERO, SECOND_DIRECTION_DELAY_MAX);
        for (has_copy, waited, is_labeled, expected) in [
            ([true, true], soon, false, Some(Direction::Both)),
            ([false, true], soon, false, None),
            ([false, true], later, true, Some(Direction::Forward)),
            ([true, false], later, false, Some(Direction::Backward)),
            ([true, false], later, true, None),
            // A label does not override what was observed.
            ([true, false], IDLE_MAX, true, Some(Direction::Backward)),
        ] {
            assert_eq!(Direction::decide(has_copy, waited, is_labeled), expected);
        }
    }
}
