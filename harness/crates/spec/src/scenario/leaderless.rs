//! Adapts an audit's incident to a system without leaders, such as Cassandra.

use plimsoll_nemesis::faults::TargetRole;
use plimsoll_nemesis::schedule::script::{Action, Condition, Span, Step};

/// Long enough for the other nodes to suspect the failed one.
const DETECTION: Span = Span::PercentOfSession(120);

/// Makes the steps target the first node instead of the leader, and wait for time instead of for
/// elections and ISRs.
pub fn adapt(steps: &mut [Step]) {
    for Step { action, .. } in steps {
        match action {
            Action::Assign(roles) => {
                let leaders = roles
                    .values_mut()
                    .filter(|selector| selector.role == TargetRole::Leader);
                leaders.for_each(|selector| selector.role = TargetRole::Node("n1".to_owned()));
            }
            Action::Wait(wait) if wait.condition == Condition::IsrFull => {
                wait.condition = Condition::Writes
            }
            Action::Wait(wait) if matches!(wait.condition, Condition::NotLeader(_)) => {
                *action = Action::Sleep(DETECTION);
            }
            Action::ForEach(_, body) => adapt(body),
            _ => {}
        }
    }
}
