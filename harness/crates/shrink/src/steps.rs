//! Removes steps from a scenario for as long as it still reproduces an anomaly.
//!
//! A run on a real system takes a minute, so the candidates that remove the most come first: whole fault
//! groups, then all faults, each fault, and the other steps. A *fault group* is a stretch of steps that
//! injects some faults and heals them. It ends when all faults have been healed and the next one is
//! prepared, or when the wait for the next fault's turn begins.

use std::ops::Range;

use plimsoll_nemesis::schedule::script::{Action, ApplicationState, Condition, Step, is_timed};

/// More fault groups than this are removed in batches before they are tried one by one.
const FEW_GROUPS: usize = 8;
/// More steps than this that start no fault are removed in batches before they are tried one by
/// one.
const FEW_STEPS: usize = 8;

/// Returns whether a scenario with these steps reproduces the anomaly.
pub type Test<'a> = dyn FnMut(&[Step]) -> anyhow::Result<bool> + 'a;

/// Returns the fewest steps found for which `reproduces` holds. It must hold for `steps`.
///
/// # Errors
/// The first error of `reproduces`.
pub fn reduce_steps(steps: Vec<Step>, reproduces: &mut Test<'_>) -> anyhow::Result<Vec<Step>> {
    let mut reduction = Reduction { steps, reproduces };
    reduction.remove_batches_of_groups()?;
    reduction.keep_one_group()?;
    reduction.remove_each_group()?;
    reduction.remove_all_faults()?;
    reduction.remove_each_step(starts_fault)?;
    reduction.remove_batches_of_other_steps()?;
    reduction.remove_each_step(|step| !starts_fault(step))?;
    reduction.reduce_concurrent_steps()?;
    reduction.reduce_bursts()?;
    Ok(reduction.steps)
}

/// The fewest steps so far that reproduce the anomaly.
struct Reduction<'a, 'b> {
    steps: Vec<Step>,
    reproduces: &'a mut Test<'b>,
}

impl Reduction<'_, '_> {
    /// Adopts `candidate` if it reproduces the anomaly, and ends its run in the same way.
    fn try_candidate(&mut self, candidate: Vec<Step>) -> anyhow::Result<bool> {
        if is_timed(&candidate) != is_timed(&self.steps) || !(self.reproduces)(&candidate)? {
            return Ok(false);
        }
        self.steps = candidate;
        Ok(true)
    }

    /// Tries to remove each range, from the last to the first so that the earlier ones stay valid.
    fn remove_each(&mut self, ranges: &[Range<usize>]) -> anyhow::Result<()> {
        for range in ranges.iter().rev() {
            self.try_candidate(retain(&self.steps, |index| !range.contains(&index)))?;
        }
        Ok(())
    }

    /// Removes batches of fault groups of decreasing size (delta debugging; Zeller and Hildebrandt 2002).
    fn remove_batches_of_groups(&mut self) -> anyhow::Result<()> {
        let mut size = usize::MAX;
        loop {
            let groups = fault_groups(&self.steps);
            size = size.min(groups.len()).div_ceil(2);
            if groups.len() <= FEW_GROUPS || size == 1 {
                return Ok(());
            }
            let batches = groups
                .chunks(size)
                .map(|batch| batch[0].start..batch[batch.len() - 1].end);
            self.remove_each(&Vec::from_iter(batches))?;
        }
    }

    fn keep_one_group(&mut self) -> anyhow::Result<()> {
        let groups = fault_groups(&self.steps);
        if !(2..=FEW_GROUPS).contains(&groups.len()) {
            return Ok(());
        }
        for group in &groups {
            if self.try_candidate(with_warm_up(&self.steps, group))? {
                break;
            }
        }
        Ok(())
    }

    fn remove_each_group(&mut self) -> anyhow::Result<()> {
        let groups = fault_groups(&self.steps);
        if groups.len() > 1 {
            self.remove_each(&groups)?;
        }
        Ok(())
    }

    fn remove_all_faults(&mut self) -> anyhow::Result<()> {
        let faults = self.steps.iter().filter(|step| starts_fault(step));
        if faults.count() > 1 {
            self.try_candidate(retain(&self.steps, |index| {
                !starts_fault(&self.steps[index])
            }))?;
        }
        Ok(())
    }

    /// Removes batches of decreasing size of the steps that start no fault. Once the faults are gone, most of
    /// those are idle.
    fn remove_batches_of_other_steps(&mut self) -> anyhow::Result<()> {
        let mut size = usize::MAX;
        loop {
            let others = self.steps.iter().filter(|step| !starts_fault(step)).count();
            size = size.min(self.steps.len()).div_ceil(2);
            if others <= FEW_STEPS || size == 1 {
                return Ok(());
            }
            for start in (0..self.steps.len()).step_by(size).rev() {
                let is_kept = |index| {
                    !(start..start + size).contains(&index) || starts_fault(&self.steps[index])
                };
                let candidate = retain(&self.steps, is_kept);
                if candidate.len() < self.steps.len() {
                    self.try_candidate(candidate)?;
                }
            }
        }
    }

    /// Tries to remove each selected step, from the last to the first.
    fn remove_each_step(&mut self, is_selected: fn(&Step) -> bool) -> anyhow::Result<()> {
        for removed in (0..self.steps.len()).rev() {
            if self.steps.get(removed).is_some_and(is_selected) {
                self.try_candidate(retain(&self.steps, |index| index != removed))?;
            }
        }
        Ok(())
    }

    /// Divides each burst by ten for as long as that is possible.
    fn reduce_bursts(&mut self) -> anyhow::Result<()> {
        for index in 0..self.steps.len() {
            while let Action::Burst(count @ 10..) = self.steps[index].action {
                let mut candidate = self.steps.clone();
                candidate[index].action = Action::Burst(count / 10);
                if !self.try_candidate(candidate)? {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Reduces the steps inside each `meanwhile`.
    fn reduce_concurrent_steps(&mut self) -> anyhow::Result<()> {
        for index in 0..self.steps.len() {
            let Action::Meanwhile(body) = self.steps[index].action.clone() else {
                continue;
            };
            reduce_steps(body, &mut |body| {
                let mut candidate = self.steps.clone();
                candidate[index].action = Action::Meanwhile(body.to_vec());
                self.try_candidate(candidate)
            })?;
        }
        Ok(())
    }
}

/// Returns a scenario with only the fault group of the step at `index`, unless it has no other.
pub fn fault_group_alone(steps: &[Step], index: usize) -> Option<Vec<Step>> {
    let groups = fault_groups(steps);
    let group = groups.iter().find(|group| index < group.end)?;
    (groups.len() > 1).then(|| with_warm_up(steps, group))
}

/// Returns the steps up to the one at `index`, and the rest of its fault group without further faults.
pub fn cut_after(steps: &[Step], index: usize) -> Vec<Step> {
    let group = fault_groups(steps)
        .into_iter()
        .find(|group| index < group.end);
    let end = group.map_or(steps.len(), |group| group.end);
    retain(steps, |other| {
        other <= index || (other < end && !involves_fault(&steps[other]))
    })
}

/// Returns the steps that can run if no fault is injected.
pub fn without_faults(steps: &[Step]) -> Vec<Step> {
    retain(steps, |index| !involves_fault(&steps[index]))
}

/// Tidies a scenario whose faults were removed. It drops the heals, and each sleep or wait that
/// repeats an earlier one with no active step in between.
pub fn without_idle_steps(faultless: &[Step]) -> Vec<Step> {
    let mut kept: Vec<Step> = Vec::new();
    for step in faultless {
        let mut since_action = kept.iter().rev().take_while(|earlier| is_passive(earlier));
        let is_repetition = since_action.any(|earlier| match (&earlier.action, &step.action) {
            (Action::Sleep(_), Action::Sleep(_)) => true,
            (earlier, action) => earlier == action,
        });
        if !is_repetition && !matches!(step.action, Action::Heal(_)) {
            kept.push(step.clone());
        }
    }
    kept
}

fn is_passive(step: &Step) -> bool {
    matches!(
        step.action,
        Action::Assign(_) | Action::Sleep(_) | Action::Wait(_)
    )
}

/// Returns whether `step` starts a fault, or waits for a reaction that would not come without one.
fn involves_fault(step: &Step) -> bool {
    match &step.action {
        Action::Wait(wait) => matches!(
            wait.condition,
            Condition::IsrShrinks(_)
                | Condition::IsrSplits(_)
                | Condition::OutOfIsr(_)
                | Condition::CatchingUp(_)
                | Condition::LeaderChanges
                | Condition::Leader(_)
                | Condition::NotLeader(_)
                | Condition::Application(ApplicationState::Rebalancing)
        ),
        Action::ForEach(_, steps)
        | Action::ForEachDependency(steps)
        | Action::ForEachTopic(steps) => steps.iter().any(involves_fault),
        _ => starts_fault(step),
    }
}

/// Returns the steps of `group`, after those that precede the first fault group.
fn with_warm_up(steps: &[Step], group: &Range<usize>) -> Vec<Step> {
    let warm_up = fault_groups(steps).first().map_or(0, |first| first.start);
    retain(steps, |index| index < warm_up || group.contains(&index))
}

fn starts_fault(step: &Step) -> bool {
    matches!(
        step.action,
        Action::Inject { .. } | Action::Operate { .. } | Action::Meanwhile(_)
    )
}

/// Returns whether `step` begins the wait for the next fault's turn.
fn begins_turn(step: &Step) -> bool {
    match &step.action {
        Action::At(_) => true,
        Action::Wait(wait) => matches!(wait.condition, Condition::Working { .. }),
        _ => false,
    }
}

/// Returns whether the only purpose of `step` is to delay the fault after it.
fn only_delays_fault(step: &Step) -> bool {
    if let Action::Wait(wait) = &step.action
        && matches!(
            wait.condition,
            Condition::Recovered { .. } | Condition::Replicated
        )
    {
        return wait.is_optional;
    }
    begins_turn(step)
}

/// Returns the indices of the steps of each fault group.
fn fault_groups(steps: &[Step]) -> Vec<Range<usize>> {
    let mut starts = Vec::new();
    let mut is_healed = true;
    for (index, step) in steps.iter().enumerate() {
        let prepares_fault = starts_fault(step) || matches!(step.action, Action::Assign(_));
        if begins_turn(step) || (is_healed && prepares_fault) {
            starts.push(index);
            is_healed = false;
        }
        is_healed |= step.action == Action::Heal(None);
    }
    let ends = starts.iter().skip(1).copied().chain([steps.len()]);
    starts
        .iter()
        .zip(ends)
        .map(|(start, end)| *start..end)
        .collect()
}

/// Returns the selected steps, without those that heal or delay a fault that is no longer injected.
pub(super) fn retain(steps: &[Step], keeps: impl Fn(usize) -> bool) -> Vec<Step> {
    let mut kept: Vec<Step> = Vec::new();
    for (index, step) in steps.iter().enumerate() {
        if !keeps(index) || heals_nothing(step, &kept) {
            continue;
        }
        if begins_turn(step) {
            drop_trailing_delays(&mut kept);
        }
        kept.push(step.clone());
    }
    drop_trailing_delays(&mut kept);
    kept
}

/// Returns whether `step` heals a name that no `earlier` step injects.
fn heals_nothing(step: &Step, earlier: &[Step]) -> bool {
    let Action::Heal(healed @ Some(_)) = &step.action else {
        return false;
    };
    let injects =
        |step: &Step| matches!(&step.action, Action::Inject { name, .. } if name == healed);
    !earlier.iter().any(injects)
}

fn drop_trailing_delays(steps: &mut Vec<Step>) {
    while steps.last().is_some_and(only_delays_fault) {
        steps.pop();
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_spec::scenario::Scenario;

    use super::*;

    fn steps(text: &str) -> Vec<Step> {
        let text = format!("title = 't'\nsteps = [{text}]");
        Scenario::parse("t", &text).unwrap().steps
    }

    #[test]
    fn the_fault_group_with_the_anomaly_is_tried_alone_and_then_loses_its_other_steps() {
        let all = steps(
            "{wait='isr-full'}, {inject='kill'}, {heal='all'}, {wait='writes'},
             {inject='pause', name='a'}, {inject='power', name='b'}, {heal='a'}, {heal='b'}, {heal='all'}",
        );
        let (needed, mut sizes) = ([all[5].clone(), all[7].clone()], Vec::new());
        let reduced = reduce_steps(all, &mut |steps| {
            sizes.push(steps.len());
            Ok(needed.iter().all(|step| steps.contains(step)))
        });
        assert_eq!(reduced.unwrap(), needed);
        assert_eq!(sizes[..2], [4, 6]);
    }

    #[test]
    fn many_timed_faults_are_removed_in_groups_and_take_their_times_with_them() {
        let turns = (1..=64).map(|second| {
            format!(
                "{{at={second}}}, {{wait='recovered', optional=true}}, {{inject='kill', lasts=1}}"
            )
        });
        let all = steps(&Vec::from_iter(turns).join(","));
        let (faults, mut runs) = ([all[14].clone(), all[152].clone()], 0);
        let reduced = reduce_steps(all.clone(), &mut |steps| {
            runs += 1;
            Ok(faults.iter().all(|fault| steps.contains(fault)))
        });
        // The second fault can start together with the first.
        assert_eq!(
            reduced.unwrap(),
            [12, 14, 152].map(|index| all[index].clone())
        );
        assert!(runs < 40, "{runs}");
    }

    #[test]
    fn the_steps_that_run_beside_the_others_are_reduced_too() {
        let all = steps(
            "{at=0}, {meanwhile=[{wait='working'}, {inject='kill'}, {wait='working'}, {inject='pause'}]},
             {at=1}, {inject='power'}",
        );
        let needed = all[1].action.body()[3].clone();
        let reduced = reduce_steps(all.clone(), &mut |steps| {
            Ok(steps
                .iter()
                .any(|step| step.action.body().contains(&needed)))
        });
        let actions = Vec::from_iter(reduced.unwrap().into_iter().map(|step| step.action));
        assert_eq!(actions, [Action::At(0), Action::Meanwhile(vec![needed])]);
    }

    #[test]
    fn a_fault_is_removed_with_its_heal_and_the_wait_for_its_effect() {
        let all = steps(
            "{inject='pause'}, {sleep='1s'}, {inject='kill', name='a'}, {wait='leader-changes'},
             {heal='a'}, {heal='all'}, {wait='writes'}, {inject='power'}, {heal='all'}",
        );
        let select =
            |indices: &[usize]| Vec::from_iter(indices.iter().map(|index| all[*index].clone()));
        assert_eq!(cut_after(&all, 1), select(&[0, 1, 5, 6]));
        assert_eq!(cut_after(&all, 2), select(&[0, 1, 2, 4, 5, 6]));
        assert_eq!(cut_after(&all, 8), all);
        assert_eq!(without_faults(&all), select(&[1, 5, 6, 8]));
    }

    #[test]
    fn a_burst_shrinks_to_the_size_that_is_needed_and_an_idle_close_is_removed() {
        let all = steps("{clients='start'}, {burst=5000}, {clients='close'}");
        let start = all[0].clone();
        let reduced = reduce_steps(all, &mut |steps| {
            let is_large = |step: &Step| matches!(step.action, Action::Burst(20..));
            Ok(steps.contains(&start) && steps.iter().any(is_large))
        });
        let actions = Vec::from_iter(reduced.unwrap().into_iter().map(|step| step.action));
        assert_eq!(actions, [start.action, Action::Burst(50)]);
    }

    #[test]
    fn a_scenario_that_has_lost_its_faults_loses_its_idle_steps() {
        let group =
            "{sleep='1s'}, {inject='kill'}, {heal='all'}, {wait='isr-full'}, {wait='writes'}";
        let all = steps(&format!(
            "{}, {{burst=5}}, {{wait='writes'}}",
            [group; 15].join(",")
        ));
        let faultless = without_faults(&all);
        let expected = [0, 3, 4, 75, 76].map(|index| all[index].clone());
        assert_eq!(without_idle_steps(&faultless), expected);

        let mut runs = 0;
        let reduced = reduce_steps(faultless, &mut |steps| {
            runs += 1;
            Ok(steps.contains(&all[75]))
        });
        assert_eq!(reduced.unwrap(), [all[75].clone()]);
        assert!(runs < 20, "{runs}");
    }

    #[test]
    fn a_step_selects_its_fault_group() {
        let all =
            steps("{wait='writes'}, {inject='kill'}, {heal='all'}, {inject='pause'}, {heal='all'}");
        let alone = |index| fault_group_alone(&all, index);
        assert_eq!(alone(0).unwrap(), all[..3]);
        assert_eq!(alone(4).unwrap(), [&all[..1], &all[3..]].concat());
        assert_eq!((alone(5), fault_group_alone(&all[..3], 1)), (None, None));
    }
}
