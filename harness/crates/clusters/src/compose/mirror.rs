//! The backup cluster and the mirror of a compose file that has two clusters.

use std::time::Duration;

use anyhow::{Context, ensure};
use nix::sys::signal::Signal;
use plimsoll_checkers::history::mirror::MirrorLog;
use plimsoll_nemesis::inject::Target;

use super::discovery::{Member, swap_clusters};
use super::{ComposeCluster, Container, docker, mirror_log};
use crate::info::Backup;

const KILL_TIMEOUT: Duration = Duration::from_secs(30);

impl ComposeCluster {
    /// Starts the gateway of the backup, if there is one. `service` is the mirror's.
    ///
    /// # Errors
    /// If no loopback port can be bound.
    pub(crate) fn open_backup(
        &self,
        service: &str,
        is_two_way: bool,
    ) -> anyhow::Result<Option<Backup>> {
        let Some(backup) = self.topology.backup.as_deref() else {
            return Ok(None);
        };
        let port = self.forward(backup, Member::kafka_route, false, None);
        Ok(Some(Backup {
            layout: backup.layout(),
            port: self.runtime.block_on(port)?,
            site: "backup".to_owned(),
            mirror: service.to_owned(),
            is_two_way,
        }))
    }

    /// Makes the backup the primary, and the primary the backup.
    pub(super) fn swap_clusters(&mut self) -> anyhow::Result<()> {
        self.topology = swap_clusters(&self.topology)?;
        let renamed = self.topology.all_nodes().map(|(spec, member)| {
            let mut containers = self.containers.iter();
            let container = containers.find(|container| container.id() == member.container.id);
            Some(container?.renamed(&spec.name))
        });
        let renamed: Option<Vec<_>> = renamed.collect();
        self.containers = renamed.context("a node has no container")?;
        Ok(())
    }

    pub(super) fn mirror(&self) -> anyhow::Result<&Container> {
        self.instances.first().context("there is no mirror")
    }

    /// Summarizes what the mirror has printed since the harness last shut it down.
    ///
    /// # Errors
    /// If there is no mirror.
    pub(crate) fn mirror_log(&self, topic: &str) -> anyhow::Result<MirrorLog> {
        // Some logging drivers cannot be read, which leaves the mirror without a log.
        let (control, log) = self.mirror()?.logs_around_shutdown().unwrap_or_default();
        Ok(mirror_log::summarize(&log, &control, topic))
    }

    /// Formats the end of the mirror's output for an error message.
    ///
    /// # Errors
    /// If there is no mirror.
    pub(crate) fn mirror_log_tail(&self) -> anyhow::Result<String> {
        Ok(docker::log_tail(&self.mirror()?.id()))
    }

    /// Kills the mirror, whose supervisor must have ended.
    ///
    /// # Errors
    /// If it keeps running.
    pub(crate) fn kill_mirror(&self) -> anyhow::Result<()> {
        let mut mirror = self.mirror()?.clone();
        mirror.signal(Signal::SIGKILL as i32)?;
        ensure!(
            mirror.wait_for_exit(KILL_TIMEOUT)?,
            "the mirror is still running after SIGKILL"
        );
        Ok(())
    }
}
