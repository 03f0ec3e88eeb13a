//! Finds the election at which a record was lost.
//!
//! A record is appended in one term, its *origin*. It is gone once a later leader's log is too short,
//! or another record has its offset, unless the first leader returns with it. Only the elections in
//! between can have lost it, so a fault before or after them permits nothing.

use std::collections::BTreeSet;

use super::election::Election;
use super::quorum::after;
use crate::cause::{CauseKind, LossCause, MissingRecord, OffsetState, Quorum};
use crate::finding::Permitted;
use crate::guarantees::{Acks, Flush, Replication, Settings};
use crate::history::events::topic_of;
use crate::history::{DataLoss, FaultEffect};
use crate::statistics::seconds;
use crate::timeline::{
    Deletion, FaultWindow, METADATA_LAG_NS, MONITOR_LAG_NS, PartitionLeaders, Term, Timeline,
};

/// How many terms back a deposed leader is assumed to be able to acknowledge.
const STALE_TERMS_MAX: usize = 64;

/// One record and the terms of its partition.
struct Search<'t> {
    timeline: &'t Timeline,
    key: &'t str,
    terms: &'t [Term],
    missing: &'t MissingRecord,
}

/// The terms in which a record can have been lost.
struct Window {
    /// Indices of terms with a leader.
    terms: Vec<usize>,
    /// Whether the record is known to have been gone by the last of them.
    is_bounded: bool,
}

impl Timeline {
    /// Returns the only node that can have acknowledged the record. Client libraries do not say.
    pub fn acknowledger(&self, key: &str, missing: &MissingRecord) -> Option<String> {
        let search = self.search(key, missing);
        let mut origins = search.origins();
        let was_succeeded = |origin: &usize| search.window(*origin).is_proof();
        if origins.iter().any(was_succeeded) {
            origins.retain(was_succeeded);
        }
        let leaders = BTreeSet::from_iter(
            origins
                .iter()
                .filter_map(|index| search.terms[*index].leader),
        );
        if leaders.len() != 1 {
            return None;
        }
        leaders.first().map(|id| self.nodes.name(*id))
    }

    /// Explains the loss of a record of the partition `key`.
    pub fn explain(&self, settings: &Settings, key: &str, missing: &MissingRecord) -> LossCause {
        let deletion = self.topics.deletion_after(key, missing.sent_ns);
        if let Some(deletion) = deletion.filter(|deletion| !deletion.is_requested) {
            return self.explain_in_deleted_topic(settings, key, missing, deletion);
        }
        let search = self.search(key, missing);
        let cause = match missing.offset_state {
            OffsetState::Deleted { log_start, seen_ns } if !search.is_truncated() => search
                .explain_by_lost_tier_metadata(settings, log_start, seen_ns)
                .unwrap_or_else(|| self.deletion(key, log_start)),
            OffsetState::TopicGone(_) => search.explain_vanished(settings),
            _ => search.explain_by_protocol(settings),
        };
        match deletion {
            // Just after a client's deletion, a broker may still have appended to the old topic.
            Some(deletion) if cause.kind == CauseKind::Unknown => deleted_topic(key, deletion),
            _ => cause,
        }
    }

    /// Explains the loss of a record whose topic was later deleted. The final log belongs to a
    /// newer topic, so only the monitor's observations can prove that the record was lost before
    /// the deletion.
    fn explain_in_deleted_topic(
        &self,
        settings: &Settings,
        key: &str,
        missing: &MissingRecord,
        deletion: &Deletion,
    ) -> LossCause {
        let missing = MissingRecord {
            offset_state: OffsetState::TopicGone(deletion.seen_ns),
            ..missing.clone()
        };
        let terms = self
            .terms
            .get(key)
            .and_then(|terms| terms.deleted.get(&deletion.op));
        let search = Search {
            terms: terms.map_or(&[], Vec::as_slice),
            ..self.search(key, &missing)
        };
        let origins = search.origins();
        if !origins.is_empty()
            && origins
                .iter()
                .all(|origin| search.window(*origin).is_proof())
        {
            return search.explain_by_protocol(settings);
        }
        let (from_ns, seen_ns) = (deletion.from_ns, deletion.seen_ns);
        let mut earlier = self.faults.during(0, seen_ns);
        let was_in_fault = self.faults.around(from_ns, seen_ns).next().is_some();
        let may_be_forgotten = was_in_fault && !self.is_from_proxy
            || earlier.any(|fault| fault.description.can_destroy_data());
        if may_be_forgotten && !self.is_shared {
            return search.explain_vanished(settings);
        }
        deleted_topic(key, deletion)
    }

    /// Returns the most permissive cause for any record that was lost in an interval, in any partition.
    /// Unless `is_committed`, the record need not have been replicated.
    pub fn explain_any(
        &self,
        settings: &Settings,
        from_ns: u64,
        to_ns: u64,
        is_committed: bool,
    ) -> LossCause {
        if settings.mode == Replication::Raft {
            let vulnerable_to = vulnerable_to(settings);
            let quorum = majority(settings, &[], vulnerable_to);
            return self.explain_quorum_loss(quorum, from_ns, to_ns);
        }
        let mut causes = Vec::new();
        for (key, terms) in &self.terms {
            let terms = &terms.all;
            let led =
                Vec::from_iter((0..terms.len()).filter(|index| terms[*index].leader.is_some()));
            for pair in led.windows(2) {
                let (old, new) = (&terms[pair[0]], &terms[pair[1]]);
                if new.from_ns <= to_ns && from_ns <= new.seen_ns.saturating_add(MONITOR_LAG_NS) {
                    let missing = MissingRecord {
                        offset: None,
                        sent_ns: old.from_ns,
                        stored_ns: new.seen_ns,
                        node: None,
                        committed_ns: is_committed.then_some(new.seen_ns),
                        offset_state: OffsetState::Missing,
                    };
                    causes.extend(self.search(key, &missing).explain_in(
                        settings,
                        pair[0],
                        &pair[1..],
                    ));
                }
            }
        }
        let undecided_because = self.terms.is_empty().then_some(UNOBSERVED);
        (causes.into_iter().min_by_key(|cause| cause.permitted))
            .unwrap_or_else(|| self.unknown_cause(from_ns, to_ns, undecided_because))
    }

    /// Returns an undecided cause if a Raft majority may have lost data before `time_ns`.
    pub fn possible_raft_inconsistency(
        &self,
        settings: &Settings,
        time_ns: u64,
    ) -> Option<LossCause> {
        if settings.mode != Replication::Raft {
            return None;
        }
        let quorum = majority(settings, &[], vulnerable_to(settings));
        self.possible_inconsistency(quorum, time_ns)
    }

    /// Returns whether a node stopped, or a leader that was replaced still led, in an interval.
    pub fn has_failover(&self, from_ns: u64, to_ns: u64) -> bool {
        let was_replaced = |pair: &[Term]| {
            pair[1].from_ns <= to_ns
                && from_ns
                    <= pair[0]
                        .closed_ns
                        .max(pair[1].seen_ns)
                        .saturating_add(MONITOR_LAG_NS)
        };
        let mut successions = self.terms.values().flat_map(|terms| terms.all.windows(2));
        successions.any(|pair| pair[0].leader.is_some() && was_replaced(pair))
            || self
                .faults
                .around(from_ns, to_ns)
                .any(|fault| fault.description.stops_node())
    }

    fn search<'t>(&'t self, key: &'t str, missing: &'t MissingRecord) -> Search<'t> {
        Search {
            timeline: self,
            key,
            terms: self.terms.get(key).map_or(&[], |terms| &terms.all),
            missing,
        }
    }

    fn deletion(&self, key: &str, log_start: i64) -> LossCause {
        let moved = format!(
            "The log start offset of {key} moved to {log_start}, which retention does not explain."
        );
        if self.is_shared {
            CauseKind::LogStartMoved.because(
                Permitted::Undecided,
                format!(
                    "{moved} Another client may have sent DeleteRecords or changed the retention."
                ),
            )
        } else {
            CauseKind::LogStartMoved.because(Permitted::No, moved)
        }
    }
}

fn deleted_topic(key: &str, deletion: &Deletion) -> LossCause {
    let evidence = describe_deletion(topic_of(key), deletion);
    CauseKind::TopicDeleted.because(Permitted::Undecided, evidence)
}

fn describe_deletion(topic: &str, deletion: &Deletion) -> String {
    if deletion.is_requested {
        let time = seconds(deletion.from_ns);
        return format!("A client was deleting the topic {topic} at {time}.");
    }
    let recreated = deletion.recreated_ns.map_or(String::new(), |time_ns| {
        format!(", and created again by {}", seconds(time_ns))
    });
    format!(
        "The topic {topic} was deleted by {}{recreated}. Another client sent DeleteTopics, or the controllers lost their metadata.",
        seconds(deletion.seen_ns)
    )
}

const UNOBSERVED: &str = "The leader and ISR at that time were not observed.";

fn vulnerable_to(settings: &Settings) -> &'static [DataLoss] {
    match settings.flush {
        Flush::Never => &[DataLoss::Any, DataLoss::Volatile, DataLoss::Unsynced],
        Flush::Batch => &[DataLoss::Any, DataLoss::Volatile],
    }
}

fn majority<'a>(
    settings: &Settings,
    replicas: &'a [&'a str],
    vulnerable_to: &'a [DataLoss],
) -> Quorum<'a> {
    Quorum {
        copies: usize::from(settings.replication_factor / 2 + 1),
        replicas,
        partition: None,
        vulnerable_to,
    }
}

impl Window {
    /// Returns the term by which the record is known to have been gone.
    fn bound(&self) -> Option<usize> {
        if self.is_bounded {
            self.terms.last().copied()
        } else {
            None
        }
    }

    fn is_proof(&self) -> bool {
        self.bound().is_some()
    }
}

impl Search<'_> {
    /// Returns whether a later leader is known to have lacked the record.
    fn is_truncated(&self) -> bool {
        (self.origins().iter()).any(|origin| self.window(*origin).is_proof())
    }

    fn explain_by_protocol(&self, settings: &Settings) -> LossCause {
        if settings.mode == Replication::Raft {
            return self.explain_by_quorum(settings, Some(self.key));
        }
        let origins = self.origins().into_iter();
        let causes = origins.map(|origin| self.explain(settings, origin));
        (causes.min_by_key(|cause| cause.permitted))
            .unwrap_or_else(|| self.explain_unobserved(settings))
    }

    fn is_led_by(&self, term: &Term, node: Option<&String>) -> bool {
        term.leader
            .is_some_and(|id| node.is_none_or(|node| *node == self.timeline.nodes.name(id)))
    }

    /// Returns the terms that can have appended the record, including those of deposed leaders.
    fn origins(&self) -> Vec<usize> {
        let MissingRecord {
            sent_ns,
            stored_ns,
            offset,
            ..
        } = *self.missing;
        let latest_ns = stored_ns.saturating_add(2 * MONITOR_LAG_NS);
        let end = self.terms.partition_point(|term| term.seen_ns <= latest_ns);
        let mut origins =
            Vec::from_iter((end.saturating_sub(STALE_TERMS_MAX)..end).filter(|index| {
                let term = &self.terms[*index];
                // The first term can have begun long before the monitor saw it.
                (term.from_ns <= stored_ns || *index == 0)
                    && sent_ns <= term.closed_ns.saturating_add(METADATA_LAG_NS)
                    && self.is_led_by(term, self.missing.node.as_ref())
            }));
        // A leader's log only grows, so its end must have crossed the offset during the send.
        let has_crossed = |index: &usize| {
            let term = &self.terms[*index];
            let earlier = &term.samples[..term
                .samples
                .partition_point(|sample| sample.time_ns < sent_ns)];
            offset.is_none_or(|offset| {
                earlier.last().is_none_or(|sample| sample.log_end <= offset)
                    && term
                        .sample_after(stored_ns)
                        .is_none_or(|sample| sample.log_end > offset)
            })
        };
        if origins.iter().any(has_crossed) {
            origins.retain(has_crossed);
        } else {
            origins.retain(|origin| !self.is_after_restart(&self.terms[*origin]));
        }
        origins
    }

    /// Returns whether the leader of `term` stopped between the send and its first report. It may
    /// then have appended the record in an earlier term, which ended before any poll.
    fn is_after_restart(&self, term: &Term) -> bool {
        let (Some(leader), Some(first)) = (term.leader, term.samples.first()) else {
            return false;
        };
        let name = self.timeline.nodes.name(leader);
        let sent_ns = self.missing.sent_ns;
        let mut faults = self.timeline.faults.during(sent_ns, first.time_ns);
        faults.any(|fault| {
            fault.installed_ns >= sent_ns
                && fault.description.stops_node()
                && fault.has_target(&name)
        })
    }

    fn window(&self, origin: usize) -> Window {
        let later =
            (origin + 1..self.terms.len()).filter(|index| self.terms[*index].leader.is_some());
        let until_short = |terms: &mut dyn Iterator<Item = usize>| {
            let mut window = Window {
                terms: Vec::new(),
                is_bounded: false,
            };
            let terms = Vec::from_iter(terms);
            for (position, index) in terms.iter().copied().enumerate() {
                window.terms.push(index);
                if self.terms[index].began_before(self.missing.offset)
                    && !self.comes_back(origin, &terms[position..])
                {
                    window.is_bounded = true;
                    break;
                }
            }
            window
        };
        if let OffsetState::Replaced { time_ns, node } = &self.missing.offset_state {
            let has_begun = |index: &usize| {
                let term = &self.terms[*index];
                // If a leader epoch was never reported, any node may have led in it. The term after
                // the gap is then treated as a possible writer of the replacing record.
                let may_be_writer = self.is_led_by(term, node.as_ref())
                    || term.follows_gap(&self.terms[*index - 1]);
                // On a busy machine, the monitor can see a term later than its bounds allow for. Once
                // the record's own term is over, an acknowledgment shows that the next one has begun.
                let is_next_writer = later.clone().next() == Some(*index)
                    && self.terms[origin].closed_ns <= *time_ns
                    && node.is_some()
                    && self.is_led_by(term, node.as_ref());
                term.seen_ns <= *time_ns
                    || term.from_ns <= *time_ns && may_be_writer
                    || is_next_writer
            };
            // One poll can reveal several terms. If a term had begun when the record was replaced,
            // all earlier terms had begun too.
            let last_begun = later.clone().rfind(has_begun);
            let mut begun = later.clone().filter(|index| Some(*index) <= last_begun);
            let terms = until_short(&mut begun).terms;
            let own = &self.terms[origin];
            // The record was replaced only if a later term had begun, or if its own leader wrote
            // the other record. Otherwise the other record is the older one, and reappeared when
            // its leader was elected again.
            let is_replaced = !terms.is_empty()
                || own.seen_ns <= *time_ns && node.is_some() && self.is_led_by(own, node.as_ref());
            let is_restored = !terms.is_empty()
                && terms
                    .iter()
                    .all(|term| self.terms[*term].leader != own.leader)
                && self.comes_back(origin, &Vec::from_iter(later.clone()));
            if is_replaced && !is_restored {
                return Window {
                    terms,
                    is_bounded: true,
                };
            }
        }
        until_short(&mut later.into_iter())
    }

    /// Returns whether the leader of `origin` leads again in one of `terms`, still with the record,
    /// because it was in no ISR while the others led.
    fn comes_back(&self, origin: usize, terms: &[usize]) -> bool {
        let owner = self.terms[origin].leader;
        let has_owner = |term: &&Term| {
            let mut members = term.isrs.iter().flat_map(|isr| &isr.members);
            members.any(|id| Some(*id) == owner)
        };
        let first = terms.iter().map(|term| &self.terms[*term]).find(has_owner);
        first.is_some_and(|term| {
            let end = term.samples.first().map(|sample| sample.log_end);
            term.leader == owner && self.missing.offset.is_some_and(|offset| end > Some(offset))
        })
    }

    /// Returns the settings that apply to the record in the election of `term`. A record was synced or
    /// not when it was acknowledged, and an election follows the rule of its own time. The lowest
    /// `min.insync.replicas` between the send and the election counts.
    fn settings_for(&self, header: &Settings, term: &Term) -> Settings {
        let weakest = |span| self.timeline.topics.weakest(header, self.key, span);
        let (sent_ns, stored_ns) = (self.missing.sent_ns, self.missing.stored_ns);
        Settings {
            flush: weakest((sent_ns, stored_ns)).flush,
            unclean_elections: weakest((term.from_ns, term.seen_ns)).unclean_elections,
            ..weakest((sent_ns, term.seen_ns))
        }
    }

    fn election(&self, settings: &Settings, origin: usize, index: usize) -> Option<Election<'_>> {
        let term = &self.terms[index];
        Some(Election {
            timeline: self.timeline,
            settings: self.settings_for(settings, term),
            key: self.key,
            since: &self.terms[origin..index],
            before: &self.terms[..index],
            term,
            leader: term.leader?,
            offset: self.missing.offset,
            sent_ns: self.missing.sent_ns,
            committed_ns: self.committed_ns(origin).unwrap_or(self.missing.stored_ns),
        })
    }

    /// Returns when the record was first known to be on every in-sync replica.
    fn committed_ns(&self, origin: usize) -> Option<u64> {
        self.missing.committed_ns.or_else(|| {
            let offset = self.missing.offset?;
            let samples = &self.terms[origin].samples;
            let later = &samples[samples.partition_point(|sample| sample.log_end <= offset)..];
            let commit = later
                .iter()
                .find(|sample| sample.high_watermark > Some(offset))?;
            Some(commit.time_ns)
        })
    }

    fn explain(&self, settings: &Settings, origin: usize) -> LossCause {
        let window = self.window(origin);
        let missing = self.missing;
        let premature = self.premature_acknowledgment(settings, origin);
        let is_premature = premature.is_some();
        if !is_premature && let Some(mut cause) = self.explain_in(settings, origin, &window.terms) {
            let is_older =
                !window.is_bounded && matches!(missing.offset_state, OffsetState::Replaced { .. });
            if is_older && cause.kind.is_storage() {
                cause.permitted = cause.permitted.max(Permitted::Undecided);
            }
            return cause;
        }
        let last = window.bound();
        let gone_ns = last.map_or(missing.gone_ns(), |index| {
            self.terms[index].seen_ns.max(missing.stored_ns)
        });
        // A leader can have come and gone between two observations.
        let observed = &self.terms[origin..=last.unwrap_or(origin)];
        let has_skipped_epoch = observed
            .windows(2)
            .all(|pair| pair[0].leader == pair[1].leader)
            && observed
                .windows(2)
                .any(|pair| pair[1].follows_gap(&pair[0]));
        let mut cause = match window.terms[..] {
            [only] if window.is_bounded => {
                self.leader_change(settings, origin, only, Permitted::No)
            }
            _ => None,
        }
        .unwrap_or_else(|| {
            self.timeline.unknown_cause(
                missing.sent_ns,
                gone_ns,
                (has_skipped_epoch && !is_premature).then_some(UNOBSERVED),
            )
        });
        cause.evidence.extend(premature);
        let election = last.and_then(|index| self.election(settings, origin, index));
        let shortened = election.as_ref().and_then(Election::shortened_log);
        (cause.evidence).extend(shortened.map(|log| format!(" {}", log.describe())));
        cause
    }

    /// Explains the loss by the elections that began the terms in `window`.
    fn explain_in(
        &self,
        settings: &Settings,
        origin: usize,
        window: &[usize],
    ) -> Option<LossCause> {
        let elections = || {
            window
                .iter()
                .filter_map(|index| self.election(settings, origin, *index))
        };
        let mut best: Option<LossCause> = None;
        for cause in elections().rev().filter_map(|election| election.explain()) {
            if best
                .as_ref()
                .is_none_or(|best| cause.permitted < best.permitted)
            {
                best = Some(cause);
            }
            if best
                .as_ref()
                .is_some_and(|best| best.permitted == Permitted::Yes)
            {
                break;
            }
        }
        let needs_one_copy = settings.mode == Replication::PrimaryAsync
            || settings.effective_acks() != Acks::All && self.committed_ns(origin).is_none();
        // Only the leader that appended the record is known to have had a copy to lose.
        let lost_its_copy = |node| elections().any(|election| election.damage(node).is_some());
        let is_destroyed = |cause: &LossCause| {
            cause.kind.is_storage()
                && cause.permitted == Permitted::Yes
                && self.terms[origin].leader.is_some_and(lost_its_copy)
        };
        if !needs_one_copy || best.as_ref().is_some_and(is_destroyed) {
            return best;
        }
        let mut changes = window.iter();
        let change = changes
            .find_map(|change| self.leader_change(settings, origin, *change, Permitted::Yes));
        let own_damage = || {
            elections().find_map(|election| {
                let isr = self.terms[origin].isrs.last()?;
                Some(election.damaged(election.damage(election.leader)?, isr, Permitted::Yes))
            })
        };
        // A record that was never known to be committed need not have survived a restart.
        if let Some(cause) = best
            .as_mut()
            .filter(|cause| cause.is_disk_loss_without_fault())
        {
            cause.permitted = Permitted::Undecided;
        }
        change.or_else(own_damage).or(best)
    }

    /// With `acks=all`, a leader responds only after every in-sync replica has the record. Returns the
    /// evidence that it did not wait, as a sentence that starts with a space.
    fn premature_acknowledgment(&self, settings: &Settings, origin: usize) -> Option<&'static str> {
        let missing = self.missing;
        if (settings.mode, settings.acks) != (Replication::Isr, Acks::All) || missing.node.is_none()
        {
            return None;
        }
        let later = self.terms[origin].sample_after(missing.stored_ns);
        if later
            .and_then(|sample| sample.high_watermark)
            .is_some_and(|high_watermark| Some(high_watermark) <= missing.offset)
        {
            return Some(
                " The records were acknowledged before the leader knew that every in-sync replica had them.",
            );
        }
        let next = (origin + 1..self.terms.len())
            .find_map(|index| self.election(settings, origin, index))?;
        next.never_had(missing.offset)
            .then_some(" An in-sync replica did not have the records after they were acknowledged.")
    }

    /// Describes the election of term `index`, unless it kept the leader of `origin`.
    fn leader_change(
        &self,
        settings: &Settings,
        origin: usize,
        index: usize,
        permitted: Permitted,
    ) -> Option<LossCause> {
        let election = self.election(settings, origin, index)?;
        let old = self.terms[origin]
            .leader
            .filter(|old| *old != election.leader)?;
        let (old, new) = (
            self.timeline.nodes.name(old),
            self.timeline.nodes.name(election.leader),
        );
        let faults = &self.timeline.faults;
        let seen_ns = election.term.seen_ns;
        let stops_replication = |fault: &&FaultWindow| {
            let effect = fault.description.effect;
            fault.from_ns <= seen_ns
                && (fault.separates(&old, &new)
                    || fault.has_target(&old) && effect != FaultEffect::Clock)
        };
        let from_ns = self.missing.sent_ns.min(election.term.from_ns);
        let involved = Vec::from_iter(faults.during(from_ns, seen_ns).filter(stops_replication));
        let replaced = format!("{} without the last writes of {old}.", election.summary());
        let evidence = after(&involved, replaced);
        Some(LossCause {
            faults: involved.iter().map(|fault| fault.id).collect(),
            ..CauseKind::LeaderChange.because(permitted, evidence)
        })
    }

    fn explain_by_quorum(&self, settings: &Settings, partition: Option<&str>) -> LossCause {
        let missing = self.missing;
        // Raft's term numbers can start over after a loss of data, so terms are selected by their
        // start time instead of their number.
        let short = self
            .terms
            .iter()
            .filter(|term| term.from_ns > missing.stored_ns && term.began_before(missing.offset));
        let gone_ns = short
            .map(|term| term.seen_ns)
            .fold(missing.gone_ns(), u64::min);
        let leaders = self.timeline.leaders.of(self.key);
        let replicas = Vec::from_iter(leaders.into_iter().flat_map(PartitionLeaders::replicas));
        let quorum = Quorum {
            partition,
            ..majority(settings, &replicas, vulnerable_to(settings))
        };
        self.timeline
            .explain_quorum_loss(quorum, missing.sent_ns, gone_ns)
    }

    /// Brokers list the segments of the remote tier in a topic of their own (KIP-405). If storage faults destroy
    /// every copy of that list, the log starts at its local part, however old the records before it are.
    fn explain_by_lost_tier_metadata(
        &self,
        settings: &Settings,
        log_start: i64,
        seen_ns: Option<u64>,
    ) -> Option<LossCause> {
        if !self.timeline.nodes.is_tiered(self.key) {
            return None;
        }
        let every_copy = Quorum {
            copies: settings.replication_factor.into(),
            ..majority(settings, &[], vulnerable_to(settings))
        };
        let span_ns = (self.missing.sent_ns, seen_ns.unwrap_or(u64::MAX));
        let mut cause = self.timeline.quorum_damage(every_copy, span_ns, 0)?;
        cause.evidence += &format!(
            " That can destroy the list of the remote tier's segments, and {} then started at offset {log_start}.",
            self.key
        );
        Some(cause)
    }

    fn explain_vanished(&self, settings: &Settings) -> LossCause {
        // A topic vanishes with its metadata, even if its records were spared.
        let cause = self.explain_by_quorum(settings, None);
        let evidence = format!("{} No node had {} afterward.", cause.evidence, self.key);
        let kind = if cause.kind.is_storage() {
            cause.kind
        } else {
            CauseKind::TopicVanished
        };
        LossCause {
            kind,
            evidence,
            ..cause
        }
    }

    /// Without the monitor, only the clients' responses can show a leader change.
    fn explain_unobserved(&self, settings: &Settings) -> LossCause {
        let missing = self.missing;
        match (&missing.node, &missing.offset_state) {
            (
                Some(old),
                OffsetState::Replaced {
                    node: Some(new), ..
                },
            ) if old != new
                && missing.committed_ns.is_none()
                && settings.effective_acks() == Acks::Leader =>
            {
                let evidence = format!("{new} led {} without the last writes of {old}.", self.key);
                CauseKind::LeaderChange.because(Permitted::Yes, evidence)
            }
            _ => self
                .timeline
                .unknown_cause(missing.sent_ns, missing.gone_ns(), Some(UNOBSERVED)),
        }
    }
}
