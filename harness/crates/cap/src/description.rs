//! Says in sentences what a scheme's run measured. It claims nothing that the tables do not show.

use plimsoll_checkers::Validity;
use plimsoll_console::numbers::{count, counted, duration_ms};
use plimsoll_console::text::{join, text_if};

use super::classification::CapClass;
use super::figures::{Behavior, SideAvailability};

/// Describes how a scheme behaved during the partitions.
pub(crate) fn describe(figures: &Behavior) -> String {
    if CapClass::classify(figures) == CapClass::Unknown {
        let default = "the run did not establish loss, linearizability or the availability of an isolated node";
        let reason = figures.run.reason.as_deref().unwrap_or(default);
        let unclassified = format!("It could not be classified: {reason}.");
        return join([unclassified, anomalies(figures)], " ");
    }
    let sentences = [
        availability(figures),
        anomalies(figures),
        guarantees(figures),
    ];
    join(sentences, " ")
}

/// Formats a fraction as a whole percentage.
pub(crate) fn percent(share: f64) -> String {
    format!("{:.0} %", share * 100.0)
}

fn availability(figures: &Behavior) -> String {
    let partitions = [figures.leader_alone, figures.follower_alone];
    let [leader, follower] = partitions.map(|partition| served(partition.minority));
    let isolated = if leader == follower {
        format!("An isolated node {leader}.")
    } else {
        format!("The isolated leader {leader}. The isolated follower {follower}.")
    };
    let [without_leader, without_follower] = partitions.map(|partition| served(partition.majority));
    if without_leader == without_follower {
        format!("{isolated} The rest of the cluster {without_leader}.")
    } else {
        format!("{isolated} Without the leader, the rest of the cluster {without_leader}.")
    }
}

/// Returns a predicate such as "served reads 29 % of the time, and no writes".
fn served(side: SideAvailability) -> String {
    let (Some(reads), Some(writes)) = (side.reads, side.writes) else {
        return "was not measured in full".to_owned();
    };
    let part = |requests: &str, share: f64| match percent(share).as_str() {
        "0 %" => format!("no {requests}"),
        "100 %" => format!("{requests} throughout"),
        some => format!("{requests} {some} of the time"),
    };
    if percent(reads) == percent(writes) {
        return format!("served {}", part("requests", reads));
    }
    let mut parts = [part("reads", reads), part("writes", writes)];
    if writes > reads {
        parts.reverse();
    }
    format!("served {}", parts.join(", and "))
}

/// Returns a sentence for each kind of anomaly that the run had.
fn anomalies(figures: &Behavior) -> String {
    let age = figures
        .stale_ms_max
        .map(|ms| format!(", by up to {}", duration_ms(ms as f64)));
    let stale = format!(
        "{} of {} reads returned stale data{}.",
        count(figures.stale_reads),
        count(figures.reads),
        age.unwrap_or_default()
    );
    let loss = match figures.lost_of_acked() {
        None => "Loss was not measured.".to_owned(),
        Some((0, _)) => String::new(),
        Some((lost, acked)) => format!(
            "It lost at least {} of {} acknowledged writes.",
            count(lost),
            count(acked)
        ),
    };
    let siblings = format!("{} had siblings.", counted(figures.sibling_keys, "key"));
    let sentences = [
        text_if(figures.stale_reads > 0, stale),
        loss,
        text_if(figures.sibling_keys > 0, siblings),
        text_if(figures.run.is_invalid(), "It violated its guarantees."),
    ];
    join(sentences, " ")
}

fn guarantees(figures: &Behavior) -> String {
    let order = match figures.linearizable {
        Validity::Valid if anomalies(figures).is_empty() => "The run was linearizable.",
        Validity::Invalid => "The run was not linearizable.",
        _ => "",
    };
    let was_lucky =
        figures.run.totals.lost_acked == Some(0) && figures.run.totals.loss_permitted == Some(true);
    let risk = "It lost no write, but this scheme does not guarantee that.";
    join([order.to_owned(), text_if(was_lucky, risk)], " ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::classification::tests::{figures, losing};

    #[test]
    fn description_quantifies_anomalies() {
        let lossy = Behavior {
            stale_reads: 12,
            stale_ms_max: Some(3_400),
            run: losing(7),
            sibling_keys: 5,
            linearizable: Validity::Invalid,
            ..figures(1.0, 1.0)
        };
        let end = "12 of 1,000 reads returned stale data, by up to 3.4 s. It lost at least 7 of 500 \
            acknowledged writes. 5 keys had siblings. The run was not linearizable.";
        assert!(describe(&lossy).ends_with(end), "{}", describe(&lossy));
    }

    #[test]
    fn each_side_is_described_by_what_it_served() {
        for (reads, writes, served) in [
            (0.0, 1.0, "writes throughout, and no reads"),
            (1.0, 0.0, "reads throughout, and no writes"),
            (0.48, 0.48, "requests 48 % of the time"),
            (0.0, 0.0, "no requests"),
        ] {
            let mut run = figures(reads, writes);
            run.leader_alone.majority = run.leader_alone.minority;
            run.follower_alone = run.leader_alone;
            let start = format!(
                "An isolated node served {served}. The rest of the cluster served {served}."
            );
            assert!(describe(&run).starts_with(&start), "{}", describe(&run));
        }
    }

    #[test]
    fn a_scheme_that_may_lose_writes_does_not_look_safe() {
        let mut lucky = figures(0.0, 0.0);
        lucky.run.totals.loss_permitted = Some(true);
        assert!(describe(&lucky).ends_with("this scheme does not guarantee that."));
    }
}
