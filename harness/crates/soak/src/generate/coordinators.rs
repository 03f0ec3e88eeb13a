//! The template of steps in which group and transaction coordinators lose their state and load it again.
//!
//! A coordinator is the leader of a partition of `__consumer_offsets` or `__transaction_state`. The next
//! election repairs a bad load and so hides it, which is why each part ends soon after its last one.

use plimsoll_nemesis::schedule::script::Condition::{InIsr, OutOfIsr};
use plimsoll_nemesis::schedule::script::Span::{self, Millis, PercentOfSession};
use rand::seq::SliceRandom;

use super::builder::Builder;
use super::failure::{Failure, Target};
use super::nodes;

/// Long enough for a transaction to time out, which makes its coordinator send markers.
const BLOCKED: Span = Millis(6000);

/// Two brokers lose their roles to each other and regain them, while their requests to a third hang.
///
/// No process restarts, so the responses reach a coordinator that has been loaded again since it asked.
/// With fewer brokers, they all restart instead.
pub(crate) fn handovers(b: &mut Builder<'_>) {
    let mut others = b.replicas();
    if others.len() < 3 || !b.can_lag() {
        return nodes::outage(b);
    }
    b.label("handovers");
    // The lagging broker is never deposed and keeps its coordinator roles, so the search must try
    // each follower as that broker.
    let lagging = others.remove(b.choose(&[(1, "without B", 1), (1, "without C", 2)]));
    b.inject(Failure::Lag, lagging);
    b.react(OutOfIsr(lagging.role()));
    b.sleep(BLOCKED);
    others.shuffle(b.rng);
    let count = b.pick(&[2, 2, 3]);
    for node in others.into_iter().cycle().take(count) {
        depose(b, node);
    }
}

/// Pauses a broker until the controller has fenced it, and lets it rejoin.
fn depose(b: &mut Builder<'_>, node: Target) {
    let pause = b.inject(Failure::PAUSE, node);
    b.react(OutOfIsr(node.role()));
    // A leader can drop a follower from the ISR before its session has expired.
    b.sleep(PercentOfSession(100));
    b.heal(&pause);
    b.react(InIsr(node.role()));
    // The internal topics are not observed, and may take a little longer.
    b.sleep(PercentOfSession(50));
}
