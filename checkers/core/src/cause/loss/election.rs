//! Decides whether one election can have lost a committed record.
//!
//! Every ISR member has every committed record, so a new leader can lack one in only two ways: it
//! was elected from outside the ISR, or a storage fault destroyed its copy. If a leader epoch was
//! skipped, the same can have happened to a leader that the monitor never saw.
//!
//! Sources: Kafka's design documentation, "Unclean leader election", and KIP-966.

use super::quorum::{after, storage_cause};
use crate::cause::{CauseKind, LossCause};
use crate::finding::Permitted;
use crate::guarantees::{Acks, Flush, Replication, Settings};
use crate::history::{DataLoss, FaultAction, FaultEffect};
use crate::statistics::{and_list, seconds};
use crate::timeline::{
    FaultWindow, Isr, METADATA_LAG_NS, MONITOR_LAG_NS, ShortenedLog, Term, Timeline,
};

/// The start of a term, seen from a record that an earlier term appended.
pub(super) struct Election<'t> {
    pub timeline: &'t Timeline,
    /// The settings that apply to this record in this election.
    pub settings: Settings,
    pub key: &'t str,
    /// The terms from the record's up to, but not including, `term`.
    pub since: &'t [Term],
    /// All terms before `term`.
    pub before: &'t [Term],
    pub term: &'t Term,
    pub leader: i64,
    pub offset: Option<i64>,
    pub sent_ns: u64,
    pub committed_ns: u64,
}

impl Election<'_> {
    /// Returns why the new leader may lack the record, or `None` if it must have it.
    pub fn explain(&self) -> Option<LossCause> {
        let eligible = self.eligible()?;
        let observed = self.explain_observed(eligible);
        let skipped = self.possible_skipped_leader(eligible, observed.is_some());
        let causes = observed.into_iter().chain(skipped);
        let mut cause = causes.min_by_key(|cause| cause.permitted)?;
        if self.term.is_deduced {
            cause.evidence +=
                " No broker reported that election, but the next leader epoch shows its result.";
        }
        cause.evidence.extend(self.changed_settings());
        Some(cause)
    }

    fn explain_observed(&self, eligible: &Isr) -> Option<LossCause> {
        let damage = self.damage(self.leader);
        if !eligible.members.contains(&self.leader) {
            return self.explain_outside_isr(eligible, damage.is_some());
        }
        if let Some(damage) = damage {
            return Some(self.damaged(
                damage,
                eligible,
                self.has_no_intact_candidate(damage, eligible),
            ));
        }
        // An unclean election makes its winner the only ISR member.
        let is_alone = self
            .term
            .isrs
            .first()
            .is_some_and(|isr| isr.members == [self.leader]);
        let may_be_unclean = is_alone && eligible.members.len() > 1 && !self.had_record(0);
        if may_be_unclean && self.may_be_unclean() {
            let evidence = format!(
                "{}. It may have left the ISR between two observations.",
                self.summary()
            );
            return Some(CauseKind::Unknown.because(Permitted::Undecided, evidence));
        }
        self.disk_loss_without_fault(eligible)
    }

    /// Explains the election of a replica that was not in the last ISR that the monitor saw.
    fn explain_outside_isr(&self, eligible: &Isr, is_damaged: bool) -> Option<LossCause> {
        if !is_damaged && self.had_record(METADATA_LAG_NS) {
            return None;
        }
        let cause = self.unclean(eligible);
        let may_be_permitted = is_damaged || self.may_be_unclean();
        if cause.kind == CauseKind::UncleanElection
            && may_be_permitted
            && self.has_grown_unseen(eligible)
        {
            let evidence = format!(
                "{}. It may have joined the ISR between two observations.",
                self.summary()
            );
            return Some(CauseKind::Unknown.because(Permitted::Undecided, evidence));
        }
        Some(cause)
    }

    /// Returns whether `isr` was too small to accept the record, and was last seen before its send.
    fn has_grown_unseen(&self, isr: &Isr) -> bool {
        (self.settings.mode, self.settings.acks) == (Replication::Isr, Acks::All)
            && isr.members.len() < self.min_insync()
            && isr.confirmed_ns < self.sent_ns
    }

    /// Returns a disk loss as the cause if the new leader lost its copy in an outage. This applies
    /// only to a shared cluster, because a disk in any other cluster loses data only through an
    /// injected fault.
    fn disk_loss_without_fault(&self, eligible: &Isr) -> Option<LossCause> {
        if !self.timeline.is_shared {
            return None;
        }
        let outage = self.outage_with_data_loss(eligible)?;
        let evidence = format!(
            "{outage} It then led the partition. Its disk was replaced, or lost data, as in a power loss. {} had been in sync.",
            self.names(eligible)
        );
        let is_only_replica = self.is_only_replica(eligible);
        Some(LossCause::disk_loss_without_fault(
            evidence,
            is_only_replica,
        ))
    }

    fn is_only_replica(&self, eligible: &Isr) -> bool {
        self.settings.replication_factor == 1 && eligible.members == [self.leader]
    }

    /// Returns an undecided cause if no broker reported one of the leader epochs, and the leader of
    /// that epoch may have been permitted to lack the record.
    fn possible_skipped_leader(&self, eligible: &Isr, is_explained: bool) -> Option<LossCause> {
        if is_explained && self.is_only_replica(eligible) {
            return None;
        }
        let before = self.term_before_gap()?;
        let mut members = eligible.members.iter();
        let has_damaged_member =
            !is_explained && members.any(|member| self.damage(*member).is_some());
        (self.may_be_unclean() || has_damaged_member).then(|| {
            let evidence = format!(
                "{}. No broker reported leader epoch {}, whose leader may have lacked the records.",
                self.summary(),
                before.epoch + 1
            );
            CauseKind::Unknown.because(Permitted::Undecided, evidence)
        })
    }

    /// Returns the term before a leader epoch that nobody reported, if one came after the last known leader.
    fn term_before_gap(&self) -> Option<&Term> {
        let last_led = self.before.iter().rposition(|term| term.leader.is_some())?;
        let terms = &self.before[last_led..];
        let mut pairs = terms.iter().zip(terms[1..].iter().chain([self.term]));
        let (before, _) = pairs.find(|(before, after)| after.follows_gap(before))?;
        Some(before)
    }

    /// Returns a sentence about an outage in which the new leader can have lost its copy.
    fn outage_with_data_loss(&self, eligible: &Isr) -> Option<String> {
        if let Some(log) = self.shortened_log() {
            return Some(log.describe());
        }
        // The shrinking of a log can go unseen, because an emptied log can grow past its old end
        // between two polls. If the new leader was the only ISR member, it had no replica to
        // recover from, so the outage alone counts as evidence.
        let name = self.timeline.nodes.name(self.leader);
        let span_ns = self.sent_ns..=self.term.seen_ns;
        let down = seconds(self.timeline.nodes.outage_in(&name, span_ns)?);
        (eligible.members == [self.leader]).then(|| {
            format!("{name} stopped responding at {down}, and returned without the records.")
        })
    }

    /// Returns the new leader's log if it shrank in an outage after the send, and has not recovered.
    pub fn shortened_log(&self) -> Option<&ShortenedLog> {
        let name = self.timeline.nodes.name(self.leader);
        let first = self.term.samples.first();
        let began_ns = first.map_or(self.term.seen_ns, |sample| sample.time_ns);
        self.timeline.nodes.shortened.iter().rfind(|log| {
            (log.node.as_str(), log.key.as_str()) == (name.as_str(), self.key)
                && (self.sent_ns..=began_ns).contains(&log.back_ns)
                && first.is_none_or(|sample| sample.log_end < log.end_before)
        })
    }

    /// Returns a sentence that starts with a space, if the topic was reconfigured before the election.
    fn changed_settings(&self) -> Option<String> {
        let changes = self
            .timeline
            .topics
            .changes_before(self.key, self.term.seen_ns);
        let each = Vec::from_iter(changes.iter().map(|(time_ns, change)| {
            format!("{}={} at {}", change.name, change.to, seconds(*time_ns))
        }));
        (!each.is_empty()).then(|| format!(" The topic had been changed to {}.", and_list(&each)))
    }

    /// Formats the election as in "n2 became leader of log-0 at 2.5 s".
    pub fn summary(&self) -> String {
        let name = self.timeline.nodes.name(self.leader);
        let time = seconds(self.term.seen_ns);
        format!("{name} became leader of {} at {time}", self.key)
    }

    /// Returns the size below which an ISR stops committing.
    fn min_insync(&self) -> usize {
        let settings = &self.settings;
        settings.min_insync.min(settings.replication_factor).into()
    }

    /// Returns [`Self::min_insync`] if ELR makes use of it.
    fn elr_minimum(&self) -> Option<usize> {
        self.settings.elr.then(|| self.min_insync())
    }

    /// Returns the replicas that had every committed record before the election.
    fn eligible(&self) -> Option<&Isr> {
        let minimum = self.elr_minimum().unwrap_or(1).max(1);
        let mut isrs = self.before.iter().flat_map(|term| &term.isrs);
        isrs.rfind(|isr| isr.members.len() >= minimum)
    }

    /// Returns whether the new leader appended the record, or was in the ISR at least `margin_ns`
    /// after the commit.
    fn had_record(&self, margin_ns: u64) -> bool {
        let margin_ns = margin_ns + self.timeline.isr_lag_ns;
        let led = self.since.iter().filter(|term| term.leader.is_some());
        let is_origin = self
            .since
            .first()
            .is_some_and(|origin| origin.leader == Some(self.leader));
        is_origin
            || led.flat_map(|term| &term.isrs).any(|isr| {
                isr.confirmed_ns >= self.committed_ns.saturating_add(margin_ns)
                    && isr.members.contains(&self.leader)
            })
    }

    /// Returns the last fault that destroyed the copy on `node`, unless the node caught up again.
    pub fn damage(&self, node: i64) -> Option<&FaultWindow> {
        let name = self.timeline.nodes.name(node);
        let mut faults = self.timeline.faults.during(self.sent_ns, self.term.seen_ns);
        let damage = faults.rfind(|fault| {
            let destroys = match fault.description.data_loss {
                DataLoss::None => false,
                DataLoss::Unsynced => self.settings.flush == Flush::Never,
                DataLoss::Volatile | DataLoss::Any => true,
            };
            destroys
                && fault.has_hit_replica(&name, self.key)
                && !self.had_crashed(fault, &name)
                && !self.has_discarded(fault, &name)
                && !self.had_offloaded(fault, &name)
        })?;
        // Only terms that lasted until the damage ended count. The monitor can see an ISR change
        // late, but a replica cannot have caught up from a leader that had already stopped.
        let mut changes = self
            .since
            .iter()
            .filter(|term| term.leader.is_some() && term.closed_ns >= damage.end_ns())
            .flat_map(|term| term.isrs.windows(2));
        let has_rejoined = changes.any(|pair| {
            pair[1].seen_ns >= damage.end_ns()
                && !pair[1].may_be_stale
                && pair[1].members.contains(&node)
                && !pair[0].members.contains(&node)
        });
        (!has_rejoined).then_some(damage)
    }

    /// Returns whether `fault` had stopped `node` when the record was sent. The monitor can see that
    /// before the fault is verified.
    fn had_crashed(&self, fault: &FaultWindow, node: &str) -> bool {
        let span_ns = fault.from_ns..=self.sent_ns;
        fault.description.effect == FaultEffect::Crash
            && (fault.installed_ns < self.sent_ns
                || self.timeline.nodes.outage_in(node, span_ns).is_some())
    }

    /// Returns whether `fault` corrupted records that `node` no longer had when this one was sent.
    /// Otherwise a restart can cut the log at the corruption, which also removes all later records.
    fn has_discarded(&self, fault: &FaultWindow, node: &str) -> bool {
        let span_ns = fault.from_ns..self.sent_ns;
        fault.description.does(FaultAction::CorruptRecords)
            && self.timeline.nodes.was_empty_in(node, self.key, span_ns)
    }

    /// Returns whether `fault` corrupted the local log of `node` when this record was only in the remote tier.
    fn had_offloaded(&self, fault: &FaultWindow, node: &str) -> bool {
        let nodes = &self.timeline.nodes;
        let local_start = nodes.local_start_at(node, self.key, fault.from_ns);
        fault.description.does(FaultAction::CorruptRecords)
            && self.offset.is_some_and(|offset| Some(offset) < local_start)
    }

    /// Returns whether the winner of a clean election lacked `offset` when the old leader stopped, and
    /// no fault can have destroyed its copy by then.
    pub fn never_had(&self, offset: Option<i64>) -> bool {
        let name = self.timeline.nodes.name(self.leader);
        let origin = self.since.first();
        let Some((origin, sample)) =
            origin.and_then(|leadership| Some((leadership, leadership.orphans.get(&name)?)))
        else {
            return false;
        };
        // A disk fault did not truncate the winner's log if that log still reaches the end that the
        // old leader reported after the fault began.
        let is_uncut = |fault: &FaultWindow| {
            fault.description.effect == FaultEffect::Disk
                && (origin.samples.last()).is_some_and(|last| {
                    fault.from_ns < last.requested_ns && last.log_end <= sample.log_end
                })
        };
        let mut faults = self.timeline.faults.during(self.sent_ns, sample.time_ns);
        Some(sample.log_end) <= offset
            && sample.requested_ns >= self.committed_ns
            && !self.may_be_unclean()
            && self
                .eligible()
                .is_some_and(|isr| isr.members.contains(&self.leader))
            && !faults.any(|fault| {
                fault.description.can_destroy_data()
                    && fault.has_hit_replica(&name, self.key)
                    && !is_uncut(fault)
            })
    }

    fn forced_by(&self) -> Option<&FaultWindow> {
        let (from_ns, to_ns) = (
            self.term.seen_ns.saturating_sub(MONITOR_LAG_NS),
            self.term.seen_ns,
        );
        let mut faults = self.timeline.faults.around(from_ns, to_ns);
        faults.find(|fault| fault.description.does(FaultAction::ForceElection))
    }

    fn may_be_unclean(&self) -> bool {
        self.settings.allows_unclean_election() || self.forced_by().is_some()
    }

    fn unclean(&self, eligible: &Isr) -> LossCause {
        let mut damages = eligible.members.iter().map(|node| self.damage(*node));
        // If every eligible replica had lost its copy, the controller could not have elected a
        // replica that had the record.
        if damages.clone().all(|damage| damage.is_some())
            && let Some(damage) = damages.next().flatten()
            && !self.may_be_unclean()
            && !self.passed_over_synced_copy(eligible)
        {
            return self.damaged(damage, eligible, Permitted::Yes);
        }
        let forced = self.forced_by();
        let faults = &self.timeline.faults;
        let seen_ns = self.term.seen_ns;
        let hits_member = |fault: &&FaultWindow| {
            eligible
                .members
                .iter()
                .any(|id| fault.has_target(&self.timeline.nodes.name(*id)))
        };
        let involved = Vec::from_iter(
            faults
                .during(self.term.from_ns, seen_ns)
                .filter(hits_member),
        );
        let election = format!(
            "{}{}, although only {} had been in sync.",
            self.summary(),
            forced.map_or("", |_| " by a forced election"),
            self.names(eligible)
        );
        let evidence = after(&involved, election);
        LossCause {
            faults: involved
                .into_iter()
                .chain(forced)
                .map(|fault| fault.id)
                .collect(),
            had_one_replica: self.had_one_replica(),
            ..CauseKind::UncleanElection.because(Permitted::from(self.may_be_unclean()), evidence)
        }
    }

    /// Returns whether a replica from outside the ISR took the place of a member that had only lost power.
    ///
    /// That member keeps what it had synced, and only ELR stops a controller from waiting for it. If the new
    /// leader was damaged or an epoch was missed, it may instead have joined the ISR unobserved.
    fn passed_over_synced_copy(&self, eligible: &Isr) -> bool {
        let mut damages = eligible.members.iter().filter_map(|id| self.damage(*id));
        self.settings.mode == Replication::Isr
            && !self.settings.elr
            && damages.any(|fault| fault.description.data_loss == DataLoss::Unsynced)
            && self.damage(self.leader).is_none()
            && self.term_before_gap().is_none()
    }

    /// Decides whether the controller was entitled to elect a replica that had lost data.
    fn has_no_intact_candidate(&self, damage: &FaultWindow, eligible: &Isr) -> Permitted {
        let faults = &self.timeline.faults;
        let seen_ns = self.term.seen_ns;
        if eligible
            .members
            .iter()
            .all(|node| self.damage(*node).is_some())
        {
            return Permitted::Yes;
        }
        let elr_minimum = if self.may_be_unclean() {
            None
        } else {
            self.elr_minimum()
        };
        let Some(minimum) = elr_minimum else {
            // Without ELR, the controller may elect a damaged ISR member if another fault makes the
            // other members unavailable.
            let mut others = faults.around(damage.from_ns, seen_ns);
            return Permitted::from(
                others.any(|other| other.id != damage.id && other.from_ns <= seen_ns),
            );
        };
        // With ELR, a replica stays eligible until it shuts down uncleanly.
        let crashes = faults
            .around(eligible.confirmed_ns.min(damage.from_ns), seen_ns)
            .filter(|fault| fault.description.can_crash_node());
        let crashed =
            std::collections::BTreeSet::from_iter(crashes.flat_map(|fault| &fault.targets));
        let members = eligible.members.iter();
        let crashed_members =
            members.filter(|id| crashed.contains(&self.timeline.nodes.name(**id)));
        if crashed_members.count() >= minimum {
            Permitted::Yes
        } else if crashed.len() >= minimum {
            // A later ISR may have been missed.
            Permitted::Undecided
        } else {
            Permitted::No
        }
    }

    pub fn damaged(&self, damage: &FaultWindow, eligible: &Isr, permitted: Permitted) -> LossCause {
        let others = eligible
            .members
            .iter()
            .filter_map(|node| self.damage(*node));
        let faults = Vec::from_iter(others.chain([damage]));
        let election = self.summary();
        let isr = self.names(eligible);
        let evidence = after(
            &faults,
            format!("{election} without having recovered its data. {isr} had been in sync."),
        );
        LossCause {
            had_one_replica: self.had_one_replica(),
            ..storage_cause(damage, &faults, permitted, evidence)
        }
    }

    /// Returns whether the last leader was the only in-sync replica, and another broker kept its data.
    fn had_one_replica(&self) -> bool {
        let Some(leader) = self.lone_leader() else {
            return false;
        };
        let is_intact = |node: i64| node != leader && self.damage(node).is_none();
        let mut isrs = self.before.iter().flat_map(|term| &term.isrs);
        if let Some(isr) = isrs.rfind(|isr| isr.members.len() > 1) {
            return isr.members.iter().copied().any(is_intact);
        }
        // The partition never had a second copy, but any other broker could have held one.
        self.timeline.nodes.broker_ids().any(is_intact)
    }

    /// Returns the last leader, if it still led after it had become the only member of the ISR. An ISR
    /// also shrinks to one member when all of its brokers fail together.
    fn lone_leader(&self) -> Option<i64> {
        let term = self.before.iter().rfind(|term| term.leader.is_some())?;
        let (isr, report) = (term.isrs.last()?, term.samples.last()?);
        if isr.members.len() == 1 && isr.seen_ns <= report.time_ns {
            term.leader
        } else {
            None
        }
    }

    fn names(&self, isr: &Isr) -> String {
        and_list(&Vec::from_iter(
            isr.members.iter().map(|id| self.timeline.nodes.name(*id)),
        ))
    }
}
