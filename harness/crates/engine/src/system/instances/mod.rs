//! Client instances: copies of an application or a group member that are under test.
//!
//! They are supervised as an orchestrator would. An instance that exits is restarted with backoff,
//! and one that ignores SIGTERM is killed after a grace period. Neither is a harness failure.

mod instance;
mod launch;
#[cfg(test)]
mod tests;

use std::io;
use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use plimsoll_nemesis::faults::instance_name;
use plimsoll_nemesis::inject::Target;
use plimsoll_nemesis::lab::Lab;

pub use self::instance::{Instance, InstanceProcess, InstanceStatus};
use self::launch::LocalProcess;
pub use self::launch::{Launch, Pipes};
use crate::runner::real::Messages;

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The instances `app-1` to `app-N`, and a spare that runs only during a `rescale` fault. Clones
/// share their state. The default is empty.
#[derive(Clone, Default)]
pub struct Instances {
    all: Arc<[Instance]>,
}

impl Instances {
    /// Returns the names of `count` instances and their spare.
    pub fn names(count: usize) -> Vec<String> {
        (1..=count + 1).map(instance_name).collect()
    }

    /// Prepares `count` instances and a spare, whose logs go to `dir`. No process is started.
    ///
    /// # Errors
    /// If `dir` cannot be created, or `lab` has no namespace for an instance.
    pub fn new(count: usize, lab: Option<&Lab>, dir: &Path) -> anyhow::Result<Self> {
        std::fs::create_dir_all(dir)?;
        let instance = |number| {
            let netns = lab.map(|lab| lab.netns(&instance_name(number)).cloned());
            Ok(Instance::new(
                number,
                number > count,
                netns.transpose()?,
                dir,
            ))
        };
        Ok(Self {
            all: (1..=count + 1)
                .map(instance)
                .collect::<anyhow::Result<_>>()?,
        })
    }

    /// Uses stopped `processes`, such as containers, as instances. Any beyond `count` is the spare.
    ///
    /// # Errors
    /// If `dir` cannot be created.
    pub fn attach(
        count: usize,
        processes: Vec<Box<dyn InstanceProcess>>,
        dir: &Path,
    ) -> io::Result<Self> {
        std::fs::create_dir_all(dir)?;
        let all = processes.into_iter().zip(1..).map(|(process, number)| {
            let instance = Instance::new(number, number > count, None, dir);
            instance.use_process(process);
            instance
        });
        Ok(Self { all: all.collect() })
    }

    /// Starts all instances but the spare. Call this once, from a thread that outlives the run.
    /// Attached instances ignore `launch`.
    ///
    /// # Errors
    /// If a process or its supervisor thread cannot be started.
    pub fn start(&self, launch: Launch) -> io::Result<()> {
        let launch = Arc::new(launch);
        for instance in self.iter() {
            let mut instance = instance.clone();
            if !instance.start_in_background() {
                instance.use_process(Box::new(LocalProcess::new(Arc::clone(&launch))));

                if !instance.is_spare() {
                    instance.restart()?;
                }
            }
            supervise_in_background(instance)?;
        }
        Ok(())
    }

    /// Like [`Self::start`], for instances that were [attached](Self::attach).
    pub(crate) fn start_attached(&self) -> io::Result<()> {
        for instance in self.iter() {
            if instance.start_in_background() {
                supervise_in_background(instance.clone())?;
            }
        }
        Ok(())
    }

    /// Iterates over the instances, including the spare.
    pub fn iter(&self) -> impl Iterator<Item = &Instance> {
        self.all.iter()
    }

    /// Returns the instance with this name.
    pub fn get(&self, name: &str) -> Option<&Instance> {
        self.iter().find(|instance| instance.name() == name)
    }

    /// Finds an instance by the client host that a broker reports, such as `/10.77.2.5`. Instances
    /// on the host's network cannot be told apart.
    pub fn by_host(&self, client_host: &str) -> Option<&Instance> {
        let addr: Ipv4Addr = client_host.rsplit('/').next()?.parse().ok()?;
        // A stopped container's address may have been reassigned.
        self.iter()
            .filter(|instance| instance.status().addr == Some(addr))
            .max_by_key(|instance| instance.status().is_running)
    }

    /// Begins a graceful shutdown of all instances, which are then not restarted. No SIGKILL
    /// follows, because it would discard output that they are still flushing.
    pub fn stop(&self) {
        self.iter().for_each(Instance::stop);
    }

    /// Stops all instances but the spare as an orchestrator would, and starts them again.
    pub fn restart(&self) {
        let regular = self.iter().filter(|instance| !instance.is_spare());
        regular.for_each(Instance::stop_and_start);
    }

    /// Returns whether any instance has a process.
    pub fn is_any_running(&self) -> bool {
        self.iter().any(|instance| instance.status().is_running)
    }

    /// Sends all later starts and exits to the session.
    pub(crate) fn report_to(&self, messages: &Messages) {
        self.iter()
            .for_each(|instance| instance.report_to(messages));
    }

    pub(super) fn end(&self) {
        self.iter().for_each(Instance::end);
    }
}

fn supervise_in_background(instance: Instance) -> io::Result<()> {
    let thread = std::thread::Builder::new().name(instance.name().to_owned());
    thread.spawn(move || {
        while instance.supervise() {
            std::thread::sleep(POLL_INTERVAL);
        }
    })?;
    Ok(())
}
