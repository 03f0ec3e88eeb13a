//! The measurements of the `app`, `group` and `txn` workloads, such as consumer lag.

use super::run_verdict::{RunVerdict, StoredMetric};

/// Returns each metric's mean over the runs that measured it, in order of first occurrence.
pub fn means(runs: &[&RunVerdict]) -> Vec<StoredMetric> {
    let all = || runs.iter().flat_map(|run| &run.detail.0.metrics);
    let mut means: Vec<StoredMetric> = Vec::new();
    for metric in all() {
        if means.iter().all(|mean| mean.label != metric.label) {
            let same = all().filter(|other| other.label == metric.label);
            let values = Vec::from_iter(same.filter_map(|other| other.value));
            let sum = values.iter().copied().reduce(u64::saturating_add);
            means.push(StoredMetric {
                // Rounding up keeps a rare event from being shown as 0.
                value: sum.map(|sum| sum.div_ceil(values.len() as u64)),
                ..metric.clone()
            });
        }
    }
    means
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers::models::Unit;

    use super::*;

    #[test]
    fn an_unmeasured_value_does_not_lower_the_mean() {
        let runs = [Some(10), None, Some(20)].map(|value| {
            let mut run = crate::compare::samples::run(0, 0);
            let (label, unit) = ("max lag".to_owned(), Unit::Count);
            run.detail.0.metrics = vec![StoredMetric { label, value, unit }];
            run
        });
        assert_eq!(means(&runs.each_ref())[0].value, Some(15));
        assert_eq!(means(&[&runs[1]])[0].value, None);
    }
}
