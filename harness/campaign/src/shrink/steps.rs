//! Removes steps from a scenario for as long as it still reproduces an anomaly.
//!
//! A run on a real system takes a minute, so the candidates that remove the most come first: single
//! episodes, then faults, then the other steps. An *episode* ends when all faults have been healed and
//! the next one is prepared.

use std::ops::Range;

use toml::Table;

/// Returns whether a scenario with these steps reproduces the anomaly.
pub type Test<'a> = dyn FnMut(&[Table]) -> anyhow::Result<bool> + 'a;

/// Returns the fewest steps found for which `reproduces` holds. It must hold for `steps`.
pub fn reduce_steps(
    mut steps: Vec<Table>,
    reproduces: &mut Test<'_>,
) -> anyhow::Result<Vec<Table>> {
    let episodes = episodes(&steps);
    let warm_up = episodes.first().map_or(0, |it| it.start);
    for episode in episodes.iter().filter(|_| episodes.len() > 1) {
        let alone = retain(&steps, |index| index < warm_up || episode.contains(&index));
        if reproduces(&alone)? {
            steps = alone;
            break;
        }
    }
    let remaining = self::episodes(&steps);
    if remaining.len() > 1 {
        remove_each(&mut steps, remaining, reproduces)?;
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

/// Tries to remove each range, from the last to the first so that the earlier ones stay valid.
fn remove_each(
    steps: &mut Vec<Table>,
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

fn starts_fault(step: &Table) -> bool {
    step.contains_key("inject") || step.contains_key("operation")
}

fn healed_name(step: &Table) -> Option<&str> {
    step.get("heal")?.as_str()
}

fn episodes(steps: &[Table]) -> Vec<Range<usize>> {
    let (mut starts, mut is_healed) = (Vec::new(), true);
    for (index, step) in steps.iter().enumerate() {
        if is_healed && (starts_fault(step) || step.contains_key("assign")) {
            starts.push(index);
            is_healed = false;
        }
        is_healed |= healed_name(step) == Some("all");
    }
    let ends = starts.iter().skip(1).copied().chain([steps.len()]);
    starts
        .iter()
        .zip(ends)
        .map(|(start, end)| *start..end)
        .collect()
}

/// Returns the selected steps, without those that heal a fault that is no longer injected.
fn retain(steps: &[Table], keeps: impl Fn(usize) -> bool) -> Vec<Table> {
    let mut kept: Vec<Table> = Vec::new();
    for (_, step) in steps.iter().enumerate().filter(|(index, _)| keeps(*index)) {
        let is_injected = |name| {
            kept.iter()
                .any(|it| it.get("name").and_then(|it| it.as_str()) == Some(name))
        };
        if healed_name(step).is_none_or(|name| name == "all" || is_injected(name)) {
            kept.push(step.clone());
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use plimsoll_spec::scenario::Scenario;

    use super::*;

    fn steps(text: &str) -> Vec<Table> {
        let text = format!("title = 't'\nsteps = [{text}]");
        Scenario::parse("t", &text).unwrap().source
    }

    #[test]
    fn the_episode_with_the_anomaly_is_tried_alone_and_then_loses_its_other_steps() {
        let all = steps(
            "{wait='isr-full'}, {inject='kill'}, {heal='all'}, {wait='writes'},
             {inject='pause', name='a'}, {inject='power', name='b'}, {heal='a'}, {heal='b'}, {heal='all'}",
        );
        let (needed, mut sizes) = (steps("{inject='power', name='b'}, {heal='b'}"), Vec::new());
        let reduced = reduce_steps(all, &mut |steps| {
            sizes.push(steps.len());
            Ok(needed.iter().all(|it| steps.contains(it)))
        });
        assert_eq!(reduced.unwrap(), needed);
        assert_eq!(sizes[..2], [4, 6]);
    }
}
