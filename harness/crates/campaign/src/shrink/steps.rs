//! Removes steps from a scenario for as long as it still reproduces an anomaly.
//!
//! A run on a real system takes a minute, so the candidates that remove the most come first: single
//! episodes, then all faults, each fault, and the other steps. An *episode* ends when all faults have been healed and
//! the next one is prepared.

use std::ops::Range;

use plimsoll_nemesis::schedule::script::{Action, ApplicationState, Condition, Step};

/// Returns whether a scenario with these steps reproduces the anomaly.
pub type Test<'a> = dyn FnMut(&[Step]) -> anyhow::Result<bool> + 'a;

/// Returns the fewest steps found for which `reproduces` holds. It must hold for `steps`.
pub fn reduce_steps(mut steps: Vec<Step>, reproduces: &mut Test<'_>) -> anyhow::Result<Vec<Step>> {
    let episodes = episodes(&steps);
    for episode in episodes.iter().filter(|_| episodes.len() > 1) {
        let alone = with_warm_up(&steps, episode);
        if reproduces(&alone)? {
            steps = alone;
            break;
        }
    }
    let remaining = self::episodes(&steps);
    if remaining.len() > 1 {
        remove_each(&mut steps, remaining, reproduces)?;
    }
    let faults = steps.iter().filter(|it| starts_fault(it)).count();
    let calm = retain(&steps, |index| !starts_fault(&steps[index]));
    if faults > 1 && !calm.is_empty() && reproduces(&calm)? {
        steps = calm;
    }
    for is_fault in [true, false] {
        let mut end = steps.len();
        while let Some(index) = steps[..end]
            .iter()
            .rposition(|it| starts_fault(it) == is_fault)
        {
            remove_each(
                &mut steps,
                Vec::from_iter(Some(index..index + 1)),
                reproduces,
            )?;
            end = index;
        }
    }
    Ok(steps)
}

/// Returns a scenario with only the episode of the step at `index`, unless it has no other.
pub fn episode_alone(steps: &[Step], index: usize) -> Option<Vec<Step>> {
    let episodes = episodes(steps);
    let episode = episodes.iter().find(|it| index < it.end)?;
    (episodes.len() > 1).then(|| with_warm_up(steps, episode))
}

/// Returns the steps up to the one at `index`, and the rest of its episode without further faults.
pub fn cut_after(steps: &[Step], index: usize) -> Vec<Step> {
    let episode = episodes(steps).into_iter().find(|it| index < it.end);
    let end = episode.map_or(steps.len(), |it| it.end);
    retain(steps, |it| {
        it <= index || it < end && !involves_fault(&steps[it])
    })
}

/// Returns the steps that can run if no fault is injected.
pub fn without_faults(steps: &[Step]) -> Vec<Step> {
    retain(steps, |index| !involves_fault(&steps[index]))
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
        Action::ForEach(_, steps) | Action::ForEachDependency(steps) => {
            steps.iter().any(involves_fault)
        }
        _ => starts_fault(step),
    }
}

fn with_warm_up(steps: &[Step], episode: &Range<usize>) -> Vec<Step> {
    let warm_up = episodes(steps).first().map_or(0, |it| it.start);
    retain(steps, |index| index < warm_up || episode.contains(&index))
}

/// Tries to remove each range, from the last to the first so that the earlier ones stay valid.
fn remove_each(
    steps: &mut Vec<Step>,
    ranges: Vec<Range<usize>>,
    reproduces: &mut Test<'_>,
) -> anyhow::Result<()> {
    for range in ranges.into_iter().rev() {
        let fewer = retain(steps, |index| !range.contains(&index));
        if !fewer.is_empty() && reproduces(&fewer)? {
            *steps = fewer;
        }
    }
    Ok(())
}

fn starts_fault(step: &Step) -> bool {
    matches!(step.action, Action::Inject { .. } | Action::Operate { .. })
}

fn episodes(steps: &[Step]) -> Vec<Range<usize>> {
    let (mut starts, mut is_healed) = (Vec::new(), true);
    for (index, step) in steps.iter().enumerate() {
        if is_healed && (starts_fault(step) || matches!(step.action, Action::Assign(_))) {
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

/// Returns the selected steps, without those that heal a fault that is no longer injected.
fn retain(steps: &[Step], keeps: impl Fn(usize) -> bool) -> Vec<Step> {
    let mut kept: Vec<Step> = Vec::new();
    for (_, step) in steps.iter().enumerate().filter(|(index, _)| keeps(*index)) {
        let is_needed = match &step.action {
            Action::Heal(healed @ Some(_)) => kept
                .iter()
                .any(|it| matches!(&it.action, Action::Inject { name, .. } if name == healed)),
            _ => true,
        };
        if is_needed {
            kept.push(step.clone());
        }
    }
    kept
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
    fn the_episode_with_the_anomaly_is_tried_alone_and_then_loses_its_other_steps() {
        let all = steps(
            "{wait='isr-full'}, {inject='kill'}, {heal='all'}, {wait='writes'},
             {inject='pause', name='a'}, {inject='power', name='b'}, {heal='a'}, {heal='b'}, {heal='all'}",
        );
        let (needed, mut sizes) = ([all[5].clone(), all[7].clone()], Vec::new());
        let reduced = reduce_steps(all, &mut |steps| {
            sizes.push(steps.len());
            Ok(needed.iter().all(|it| steps.contains(it)))
        });
        assert_eq!(reduced.unwrap(), needed);
        assert_eq!(sizes[..2], [4, 6]);
    }

    #[test]
    fn a_fault_is_removed_with_its_heal_and_the_wait_for_its_effect() {
        let all = steps(
            "{inject='pause'}, {sleep='1s'}, {inject='kill', name='a'}, {wait='leader-changes'},
             {heal='a'}, {heal='all'}, {wait='writes'}, {inject='power'}, {heal='all'}",
        );
        let select = |indices: &[usize]| Vec::from_iter(indices.iter().map(|it| all[*it].clone()));
        assert_eq!(cut_after(&all, 1), select(&[0, 1, 5, 6]));
        assert_eq!(cut_after(&all, 2), select(&[0, 1, 2, 4, 5, 6]));
        assert_eq!(cut_after(&all, 8), all);
        assert_eq!(without_faults(&all), select(&[1, 5, 6, 8]));
    }

    #[test]
    fn a_step_selects_its_episode() {
        let all =
            steps("{wait='writes'}, {inject='kill'}, {heal='all'}, {inject='pause'}, {heal='all'}");
        let alone = |index| episode_alone(&all, index);
        assert_eq!(alone(0).unwrap(), all[..3]);
        assert_eq!(alone(4).unwrap(), [&all[..1], &all[3..]].concat());
        assert_eq!((alone(5), episode_alone(&all[..3], 1)), (None, None));
    }
}
