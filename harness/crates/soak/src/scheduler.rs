//! Starts the tasks of a soak as the machine has room for them.

use std::sync::Mutex;
use std::time::Duration;

use plimsoll_engine::mutex::lock;

use super::capacity::{Capacity, Lane};
use super::runner::Runner;
use super::strategy::{FinishedTask, SoakStrategy, Task};
use plimsoll_driver::load::LoadMeter;
use plimsoll_driver::{Pool, Strategy};

/// The time between two looks for room. The load is sampled as often.
const WAIT: Duration = Duration::from_millis(25);

/// What a worker does next.
enum Assignment<'a> {
    Execute(Lane, Box<Task<'a>>),
    /// There is no room, or no task until another has ended.
    Wait,
}

/// What a worker has done.
enum Report<'a> {
    Finished(Box<FinishedTask<'a>>),
    /// The task has no further result, and its room is free.
    Ended(Lane),
    Waited,
}

struct Scheduler<'s, 'a> {
    strategy: &'s mut SoakStrategy<'a>,
    capacity: Capacity,
    /// `None` if the limits are fixed.
    load: Option<LoadMeter>,
}

/// Executes the tasks of `strategy` until it has none and none is running.
pub(crate) fn run(
    strategy: &mut SoakStrategy<'_>,
    capacity: Capacity,
    runner: &Runner<'_>,
) -> anyhow::Result<()> {
    // One extra worker measures the load even when all the others are busy.
    let pool = Pool::new(capacity.jobs_max() + 1, runner.interrupted);
    // A slow machine does not change the result of a simulation.
    let is_real = !runner.dir.manifest.is_simulated_search();
    let mut scheduler = Scheduler {
        strategy,
        capacity,
        load: is_real.then(LoadMeter::default),
    };
    // Idle workers take turns, so that dozens of them cost no more than one.
    let turn = Mutex::new(());
    pool.run(&mut scheduler, &|assignment, report| match assignment {
        Assignment::Execute(lane, task) => {
            task.execute(runner, &mut |finished| {
                report(Report::Finished(Box::new(finished)));
            });
            report(Report::Ended(lane));
        }
        Assignment::Wait => {
            let _turn = lock(&turn);
            std::thread::sleep(WAIT);
            report(Report::Waited);
        }
    })
}

impl<'a> Strategy for Scheduler<'_, 'a> {
    type Job = Assignment<'a>;
    type Output = Report<'a>;

    fn next_job(&mut self) -> anyhow::Result<Option<Assignment<'a>>> {
        for lane in [Lane::Cluster, Lane::Tiny] {
            if self.capacity.has_room(lane)
                && let Some(task) = self.strategy.next_task(lane, self.capacity.limit(lane))
            {
                self.capacity.start(lane);
                return Ok(Some(Assignment::Execute(lane, Box::new(task))));
            }
        }
        Ok((!self.capacity.is_idle()).then_some(Assignment::Wait))
    }

    fn record(&mut self, report: Report<'a>) -> anyhow::Result<()> {
        match report {
            Report::Finished(finished) => self.strategy.record(*finished)?,
            Report::Ended(lane) => self.capacity.end(lane),
            Report::Waited => {
                let load = self.load.as_mut().and_then(LoadMeter::sample);
                if let Some(message) = load.and_then(|load| self.capacity.adapt(load)) {
                    say!("soak: {message}");
                }
            }
        }
        Ok(())
    }
}
