//! Known bugs of real replicated systems, each enabled with `--bug NAME`.
//!
//! All bugs are off by default but always compiled in, so that the harness's detection rate is
//! measured on the binary that is shipped.

use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// A deliberate deviation from correct behavior. See [`Bug::info`] for its source.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Bug {
    /// An `acks=all` write is acknowledged after the leader's local append.
    AckAllOnLocalAppend,
    /// Appends are treated as durable without an fsync.
    AckBeforeFsync,
    /// A failed disk write is treated as successful.
    AppendAfterIoError,
    /// A controller that lost its quorum keeps committing entries.
    ControllerNeverResigns,
    /// Producer state is not rolled back when the log is truncated.
    DedupSurvivesTruncation,
    /// The fetch offset of a diverged follower counts as replication progress.
    DivergingFetchIsProgress,
    /// A follower truncates to an epoch end offset without checking which epoch it belongs to.
    EpochEndWithoutEpoch,
    /// A new leader does not record the start offset of its epoch.
    EpochNotCached,
    /// Hints count toward the write quorum.
    HintsCountAsWrites,
    /// A follower adopts the leader's high watermark before truncating.
    HwBeforeTruncate,
    /// The high watermark advances while the ISR is below `min.insync.replicas`.
    HwBelowMinIsr,
    /// The high watermark checkpoint is ignored on restart.
    HwZeroedOnRestart,
    /// The high watermark ignores a replica whose addition to the ISR is pending.
    IgnorePendingExpand,
    /// A leader ignores metadata records that revoke its leadership.
    IgnoresDeposition,
    /// A replica joins the ISR before reaching the start offset of the leader's epoch.
    JoinIsrOnHwOnly,
    /// A follower that lags by more than one message is removed from the ISR.
    LagMaxMessagesBurst,
    /// The last ISR member stays electable after an unclean shutdown.
    LastReplicaAlwaysElectable,
    /// Last-write-wins uses the raw wall clock and breaks ties by arrival order.
    LwwWallClock,
    /// A fetch with a stale broker epoch can add a restarted broker to the ISR.
    NoBrokerEpochCheck,
    /// A leader does not validate the epochs in a follower's fetch.
    NoEpochCheckOnFetch,
    /// The ISR size is not rechecked before an `acks=all` write is acknowledged.
    NoPostAppendCheck,
    /// A new group coordinator does not load the committed offsets.
    OffsetsNotLoaded,
    /// A primary keeps serving requests after its lease expires.
    OldPrimaryUnfenced,
    /// Followers do not track producer state.
    ProducerStateNotReplicated,
    /// A Raft leader commits entries of earlier terms by counting replicas.
    RaftCommitPriorTerm,
    /// A voter keeps entries that conflict with the leader's.
    RaftNoTailTruncation,
    /// A Raft leader serves reads without confirming its leadership.
    RaftReadWithoutQuorum,
    /// A vote for another node is not persisted.
    RaftVoteNotDurable,
    /// Consumers can read above the high watermark.
    ReadAboveHw,
    /// Read repair writes back the oldest value.
    ReadRepairOldest,
    /// A leader applies an ISR shrink before the controller confirms it.
    ShrinkBeforeConfirm,
    /// A follower skips the divergence check if the same node leads the new epoch.
    SkipTruncationSameLeader,
    /// A synchronous primary stops waiting for an unresponsive backup.
    SyncDegradesToAsync,
    /// A follower truncates its log to its own high watermark.
    TruncateToHw,
    /// A follower truncates to its own high watermark and skips the divergence check.
    TruncateToHwUnsynced,
    /// Unclean elections happen regardless of the topic configuration.
    UncleanAlways,
    /// An unknown producer may start at any sequence number.
    UnknownProducerAnySequence,
    /// A coordinator does not increment its vector clock entry.
    VclockNoIncrement,
}

/// The description of a bug and how to reproduce it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct BugInfo {
    /// The name accepted by `--bug`.
    pub name: &'static str,
    /// The incorrect behavior.
    #[serde(rename = "does")]
    pub description: &'static str,
    /// The issue, KIP or paper that describes the original bug.
    #[serde(rename = "seen")]
    pub source: &'static str,
    /// The anomalies that the bug can cause.
    #[serde(rename = "shows")]
    pub anomalies: &'static [&'static str],
    /// The `plimsoll soak --simulate` options that find the bug. They include `--bug` only if other bugs
    /// must be enabled as well.
    #[serde(rename = "found_by")]
    pub search_options: Option<&'static str>,
    /// The lowest seed, starting from 1, at which those options find the bug.
    pub seed: u64,
    /// The `plimsoll test` options that reproduce the bug on real processes within a few runs.
    #[serde(rename = "on_processes")]
    pub test_options: Option<&'static str>,
    /// The reason why no run detects the bug, if none does.
    #[serde(rename = "unseen")]
    pub undetected_reason: Option<&'static str>,
}

impl BugInfo {
    /// Returns the `plimsoll soak --simulate` options that find the bug, including `--bug`.
    #[must_use]
    pub fn search(&self) -> Option<String> {
        let options = self.search_options?;
        Some(if options.starts_with("--bug") {
            options.to_owned()
        } else {
            format!("--bug {} {options}", self.name)
        })
    }
}

impl Bug {
    /// All bugs, sorted by name.
    pub const ALL: [Bug; 38] = [
        Bug::AckAllOnLocalAppend,
        Bug::AckBeforeFsync,
        Bug::AppendAfterIoError,
        Bug::ControllerNeverResigns,
        Bug::DedupSurvivesTruncation,
        Bug::DivergingFetchIsProgress,
        Bug::EpochEndWithoutEpoch,
        Bug::EpochNotCached,
        Bug::HintsCountAsWrites,
        Bug::HwBeforeTruncate,
        Bug::HwBelowMinIsr,
        Bug::HwZeroedOnRestart,
        Bug::IgnorePendingExpand,
        Bug::IgnoresDeposition,
        Bug::JoinIsrOnHwOnly,
        Bug::LagMaxMessagesBurst,
        Bug::LastReplicaAlwaysElectable,
        Bug::LwwWallClock,
        Bug::NoBrokerEpochCheck,
        Bug::NoEpochCheckOnFetch,
        Bug::NoPostAppendCheck,
        Bug::OffsetsNotLoaded,
        Bug::OldPrimaryUnfenced,
        Bug::ProducerStateNotReplicated,
        Bug::RaftCommitPriorTerm,
        Bug::RaftNoTailTruncation,
        Bug::RaftReadWithoutQuorum,
        Bug::RaftVoteNotDurable,
        Bug::ReadAboveHw,
        Bug::ReadRepairOldest,
        Bug::ShrinkBeforeConfirm,
        Bug::SkipTruncationSameLeader,
        Bug::SyncDegradesToAsync,
        Bug::TruncateToHw,
        Bug::TruncateToHwUnsynced,
        Bug::UncleanAlways,
        Bug::UnknownProducerAnySequence,
        Bug::VclockNoIncrement,
    ];

    /// Returns the bug's description and reproduction options.
    #[must_use]
    pub fn info(self) -> BugInfo {
        match self {
            Bug::AckAllOnLocalAppend => BugInfo {
                name: "ack-all-on-local-append",
                description: "acks=all is acknowledged after the leader's local append, before any \
                       follower has the record",
                source: "common replication mistake",
                anomalies: &["lost-write"],
                search_options: Some("--faults kill,partition"),
                seed: 3,
                test_options: Some(
                    "--faults kill,pause,partition --fault-target leader --time-limit 20 --fault-interval 3",
                ),
                undetected_reason: None,
            },
            Bug::AckBeforeFsync => BugInfo {
                name: "ack-before-fsync",
                description: "records are acknowledged without an fsync despite flush.messages=1, so a \
                       power failure loses them",
                source: "nats-server #7564",
                anomalies: &["lost-write", "vanished-read"],
                search_options: Some("--flush batch --faults power --fault-target all"),
                seed: 1,
                test_options: None,
                undetected_reason: None,
            },
            Bug::AppendAfterIoError => BugInfo {
                name: "append-after-io-error",
                description: "a node treats a failed disk write as successful and keeps running",
                source: "KAFKA-10778",
                anomalies: &["lost-write", "vanished-read", "divergent-replicas"],
                search_options: Some("--min-insync 1 --faults io-error,kill --fault-target leader"),
                seed: 16,
                test_options: None,
                undetected_reason: None,
            },
            Bug::ControllerNeverResigns => BugInfo {
                name: "controller-never-resigns",
                description: "a controller that lost its quorum stays active and commits metadata \
                       without a majority",
                source: "KAFKA-15489",
                anomalies: &["two-leaders", "lost-write", "divergent-replicas"],
                search_options: Some("--min-insync 1 --faults kill,partition --fault-interval 1"),
                seed: 2,
                test_options: None,
                undetected_reason: None,
            },
            Bug::DedupSurvivesTruncation => BugInfo {
                name: "dedup-survives-truncation",
                description: "producer state survives truncation, so the retry of a truncated batch is \
                       acknowledged but not written",
                source: "KAFKA-12153",
                anomalies: &["lost-write", "duplicate"],
                search_options: Some("--idempotent --retries 20 --faults kill,partition"),
                seed: 46,
                test_options: None,
                undetected_reason: None,
            },
            Bug::DivergingFetchIsProgress => BugInfo {
                name: "diverging-fetch-is-progress",
                description: "the fetch offset of a diverged follower counts as progress, so the high \
                       watermark advances too far",
                source: "KAFKA-13141",
                anomalies: &["lost-write", "vanished-read"],
                search_options: Some("--faults kill,partition"),
                seed: 115,
                test_options: None,
                undetected_reason: None,
            },
            Bug::EpochEndWithoutEpoch => BugInfo {
                name: "epoch-end-without-epoch",
                description: "a follower truncates once to an epoch end offset without checking which \
                       epoch it belongs to",
                source: "KIP-279",
                anomalies: &["divergent-replicas", "lost-write"],
                search_options: Some(
                    "--nodes 2 --replication-factor 2 --partitions 8 --min-insync 1 --acks 1 --unclean-elections --faults kill,partition --fault-target leader --set fault-plane=replication --fault-interval 1",
                ),
                seed: 8,
                test_options: None,
                undetected_reason: None,
            },
            Bug::EpochNotCached => BugInfo {
                name: "epoch-not-cached",
                description: "a leader does not record the start offset of its epoch, so followers \
                       truncate to the wrong offset",
                source: "KAFKA-7415",
                anomalies: &["lost-write", "divergent-replicas"],
                search_options: Some("--faults kill,partition"),
                seed: 3,
                test_options: Some(
                    "--faults kill,partition --fault-target leader --time-limit 20 --fault-interval 3",
                ),
                undetected_reason: None,
            },
            Bug::HintsCountAsWrites => BugInfo {
                name: "hints-count-as-writes",
                description: "with replication.mode=quorum, hints count toward W, so R + W > N no longer \
                       prevents stale reads",
                source: "Dynamo's sloppy quorum, mistaken for a strict one",
                anomalies: &["stale-read"],
                search_options: Some(
                    "--workload register --mode quorum --set client-placement=pinned --faults partition",
                ),
                seed: 1,
                test_options: Some(
                    "--workload register --mode quorum --set client-placement=pinned --faults partition --fault-target leader --rate 60 --time-limit 15 --fault-interval 3",
                ),
                undetected_reason: None,
            },
            Bug::LwwWallClock => BugInfo {
                name: "lww-wall-clock",
                description: "last-write-wins uses the coordinator's raw wall clock, and each replica \
                       breaks ties by arrival order",
                source: "Jepsen: Cassandra (2013)",
                anomalies: &["diverged", "lost-write"],
                search_options: Some(
                    "--workload register --mode quorum:last-write-wins --faults clock-jump",
                ),
                seed: 22,
                test_options: None,
                undetected_reason: None,
            },
            Bug::OffsetsNotLoaded => BugInfo {
                name: "offsets-not-loaded",
                description: "a new group coordinator does not load the committed offsets",
                source: "apache/kafka #2436",
                anomalies: &["lost-commit", "redelivery"],
                search_options: None,
                seed: 1,
                test_options: Some(
                    "--workload group --faults kill --fault-target coordinator --time-limit 20",
                ),
                undetected_reason: None,
            },
            Bug::OldPrimaryUnfenced => BugInfo {
                name: "old-primary-unfenced",
                description: "a primary keeps serving reads and writes after its lease expires, although \
                       it may have been replaced",
                source: "Jepsen: Redis (2013)",
                anomalies: &["stale-read", "lost-write"],
                search_options: Some(
                    "--workload register --mode isr --set client-placement=pinned --faults partition",
                ),
                seed: 1,
                test_options: Some(
                    "--workload register --mode isr --set client-placement=pinned --faults partition --fault-target leader --time-limit 15 --fault-interval 3",
                ),
                undetected_reason: None,
            },
            Bug::RaftReadWithoutQuorum => BugInfo {
                name: "raft-read-without-quorum",
                description: "a Raft leader serves reads from local state without confirming that it is \
                       still the leader",
                source: "consul #54, etcd #20418",
                anomalies: &["stale-read"],
                search_options: Some(
                    "--workload register --mode raft --set client-placement=pinned --faults pause,partition --fault-target leader",
                ),
                seed: 12,
                test_options: Some(
                    "--workload register --mode raft --set client-placement=pinned --faults pause,partition --fault-target leader --partitions 1 --rate 100 --set concurrency=120 --time-limit 20 --fault-interval 1",
                ),
                undetected_reason: None,
            },
            Bug::ReadRepairOldest => BugInfo {
                name: "read-repair-oldest",
                description: "read repair writes the oldest value back as a new version",
                source: "common read repair mistake",
                anomalies: &["lost-write", "stale-read"],
                search_options: Some("--workload register --mode quorum --faults partition"),
                seed: 2,
                test_options: Some(
                    "--workload register --mode quorum --set client-placement=pinned --faults partition --fault-target leader --time-limit 15 --fault-interval 3",
                ),
                undetected_reason: None,
            },
            Bug::SyncDegradesToAsync => BugInfo {
                name: "sync-degrades-to-async",
                description: "a synchronous primary falls back to asynchronous replication when a backup \
                       stops responding",
                source: "MySQL semisynchronous replication",
                anomalies: &["lost-write", "stale-read"],
                search_options: Some(
                    "--workload register --mode primary-sync --set client-placement=pinned --faults kill,partition",
                ),
                seed: 1,
                test_options: Some(
                    "--workload register --mode primary-sync --set client-placement=pinned --faults partition --fault-target leader --time-limit 20 --fault-interval 2",
                ),
                undetected_reason: None,
            },
            Bug::VclockNoIncrement => BugInfo {
                name: "vclock-no-increment",
                description: "a coordinator does not increment its vector clock entry, so two writes get \
                       the same version",
                source: "Dynamo-like stores",
                anomalies: &["lost-write", "diverged"],
                search_options: Some("--workload register --mode quorum --faults partition"),
                seed: 1,
                test_options: Some(
                    "--workload register --mode quorum --set client-placement=pinned --faults partition --fault-target leader --time-limit 15 --fault-interval 3",
                ),
                undetected_reason: None,
            },
            Bug::HwBeforeTruncate => BugInfo {
                name: "hw-before-truncate",
                description: "a follower adopts the leader's high watermark before truncating its \
                       divergent records",
                source: "KAFKA-14704",
                anomalies: &["vanished-read", "inconsistent-offsets"],
                search_options: Some("--faults kill,partition"),
                seed: 176,
                test_options: None,
                undetected_reason: None,
            },
            Bug::HwBelowMinIsr => BugInfo {
                name: "hw-below-min-isr",
                description: "with --elr, the high watermark advances while the ISR is below its \
                       minimum, so eligible replicas miss committed records",
                source: "KIP-966",
                anomalies: &["vanished-read", "inconsistent-offsets"],
                search_options: Some("--elr --acks 1 --faults kill,partition"),
                seed: 4,
                test_options: None,
                undetected_reason: None,
            },
            Bug::HwZeroedOnRestart => BugInfo {
                name: "hw-zeroed-on-restart",
                description: "a restarted replica ignores its checkpoint and starts with a high \
                       watermark of 0",
                source: "KAFKA-769",
                anomalies: &["hw-regression"],
                search_options: None,
                seed: 1,
                test_options: None,
                undetected_reason: Some(
                    "by itself, it only delays consumers: leadership, ISR membership and \
                     truncation depend on log offsets and leader epochs, not on the recovered \
                     high watermark",
                ),
            },
            Bug::IgnorePendingExpand => BugInfo {
                name: "ignore-pending-expand",
                description: "the high watermark advances past a replica whose addition to the ISR is \
                       pending",
                source: "KIP-497",
                anomalies: &["lost-write"],
                search_options: Some("--min-insync 1 --faults kill,partition --fault-interval 1"),
                seed: 5,
                test_options: None,
                undetected_reason: None,
            },
            Bug::IgnoresDeposition => BugInfo {
                name: "ignores-deposition",
                description: "a leader ignores metadata records that revoke its leadership, even after \
                       the network heals",
                source: "common replication mistake",
                anomalies: &["two-leaders", "lost-write", "divergent-replicas"],
                search_options: Some("--faults kill,partition"),
                seed: 9,
                test_options: Some(
                    "--faults partition --fault-target leader --time-limit 20 --fault-interval 3",
                ),
                undetected_reason: None,
            },
            Bug::JoinIsrOnHwOnly => BugInfo {
                name: "join-isr-on-hw-only",
                description: "a replica joins the ISR on reaching a new leader's high watermark, which \
                       may be below the committed offset",
                source: "KAFKA-7128",
                anomalies: &["lost-write"],
                search_options: Some("--scenario isr-expand-stale-watermark"),
                seed: 1,
                test_options: None,
                undetected_reason: None,
            },
            Bug::LagMaxMessagesBurst => BugInfo {
                name: "lag-max-messages-burst",
                description: "followers are removed from the ISR by message lag, so a burst shrinks it \
                       to the leader and acks=all degrades to acks=1",
                source: "Kafka before 0.9, KAFKA-1546",
                anomalies: &["lost-write"],
                search_options: Some(
                    "--min-insync 1 --unclean-elections --strict --faults kill --fault-target leader",
                ),
                seed: 13,
                test_options: Some(
                    "--min-insync 1 --unclean-elections --strict --faults kill --fault-target leader --time-limit 20 --fault-interval 3",
                ),
                undetected_reason: None,
            },
            Bug::LastReplicaAlwaysElectable => BugInfo {
                name: "last-replica-always-electable",
                description: "with --elr, the last ISR member is reelected although it lost part of its \
                       log in a power failure",
                source: "KIP-966",
                anomalies: &["lost-write", "vanished-read"],
                search_options: Some("--scenario last-isr-loses-power"),
                seed: 1,
                test_options: None,
                undetected_reason: None,
            },
            Bug::NoBrokerEpochCheck => BugInfo {
                name: "no-broker-epoch-check",
                description: "a fetch with a stale broker epoch adds a restarted broker to the ISR, \
                       although its disk may have been wiped",
                source: "KIP-903",
                anomalies: &["lost-write"],
                search_options: Some("--scenario wiped-follower-returns"),
                seed: 1,
                test_options: None,
                undetected_reason: None,
            },
            Bug::NoEpochCheckOnFetch => BugInfo {
                name: "no-epoch-check-on-fetch",
                description: "a leader validates neither the current leader epoch nor the last fetched \
                       epoch of a follower's fetch",
                source: "KIP-320",
                anomalies: &["lost-write", "divergent-replicas"],
                search_options: Some("--faults kill,partition"),
                seed: 3,
                test_options: Some(
                    "--faults kill,partition --fault-target leader --time-limit 20 --fault-interval 3",
                ),
                undetected_reason: None,
            },
            Bug::NoPostAppendCheck => BugInfo {
                name: "no-post-append-check",
                description: "acks=all succeeds although the ISR fell below its minimum after the \
                       append; observable only with --elr and hw-below-min-isr",
                source: "Kafka's NOT_ENOUGH_REPLICAS_AFTER_APPEND",
                anomalies: &["lost-write"],
                search_options: Some(
                    "--bug hw-below-min-isr,no-post-append-check --elr --faults kill,partition",
                ),
                seed: 4,
                test_options: None,
                undetected_reason: None,
            },
            Bug::ProducerStateNotReplicated => BugInfo {
                name: "producer-state-not-replicated",
                description: "followers do not track producer state, so a new leader appends a retried \
                       batch a second time",
                source: "AutoMQ #437",
                anomalies: &["duplicate"],
                search_options: Some("--idempotent --retries 20 --faults kill,partition"),
                seed: 3,
                test_options: None,
                undetected_reason: None,
            },
            Bug::RaftCommitPriorTerm => BugInfo {
                name: "raft-commit-prior-term",
                description: "a new Raft leader appends no entry of its own term and commits older \
                       entries once a majority has them",
                source: "Raft paper, figure 8",
                anomalies: &["two-leaders", "divergent-replicas", "lost-write"],
                search_options: None,
                seed: 1,
                test_options: None,
                undetected_reason: Some(
                    "it requires a specific sequence of failures of three voters within \
                     milliseconds; the randomized tests in core/raft detect it",
                ),
            },
            Bug::RaftNoTailTruncation => BugInfo {
                name: "raft-no-tail-truncation",
                description: "a Raft follower keeps entries that conflict with the leader's log",
                source: "common Raft mistake",
                anomalies: &["two-leaders", "divergent-replicas", "lost-write"],
                search_options: Some(
                    "--set broker-session-timeout=400ms --faults partition --fault-target controller",
                ),
                seed: 2,
                test_options: None,
                undetected_reason: None,
            },
            Bug::RaftVoteNotDurable => BugInfo {
                name: "raft-vote-not-durable",
                description: "a voter responds without persisting its vote and may vote again in the \
                       same term after a restart",
                source: "common Raft mistake",
                anomalies: &["two-leaders", "lost-write"],
                search_options: None,
                seed: 1,
                test_options: None,
                undetected_reason: Some(
                    "it requires a restart between a vote and the first entry of the new term; \
                     the randomized tests in core/raft detect it",
                ),
            },
            Bug::ReadAboveHw => BugInfo {
                name: "read-above-hw",
                description: "consumers can read uncommitted records above the high watermark",
                source: "KAFKA-9835",
                anomalies: &["read-above-hw", "vanished-read"],
                search_options: Some("--faults kill,partition"),
                seed: 1,
                test_options: Some(
                    "--faults partition --fault-target leader --partitions 2 --time-limit 20 --fault-interval 3",
                ),
                undetected_reason: None,
            },
            Bug::ShrinkBeforeConfirm => BugInfo {
                name: "shrink-before-confirm",
                description: "a leader applies an ISR shrink as soon as it proposes it, although the \
                       controller may never confirm it",
                source: "KIP-497",
                anomalies: &["lost-write", "vanished-read"],
                search_options: Some("--faults kill,partition"),
                seed: 10,
                test_options: Some("--scenario leader-isolated-beyond-lag"),
                undetected_reason: None,
            },
            Bug::SkipTruncationSameLeader => BugInfo {
                name: "skip-truncation-same-leader",
                description: "a follower skips the divergence check if the same node leads the new epoch",
                source: "KAFKA-7164",
                anomalies: &["divergent-replicas"],
                search_options: Some(
                    "--replication-factor 2 --min-insync 1 --acks 1 --unclean-elections --faults power,partition --set fault-plane=controller --fault-interval 1",
                ),
                seed: 481,
                test_options: None,
                undetected_reason: None,
            },
            Bug::TruncateToHw => BugInfo {
                name: "truncate-to-hw",
                description: "a new follower truncates to its own high watermark, which may be below the \
                       committed offset",
                source: "KIP-101",
                anomalies: &["lost-write", "vanished-read"],
                search_options: Some("--faults kill,partition"),
                seed: 16,
                test_options: Some("--scenario truncation-then-leader-lost"),
                undetected_reason: None,
            },
            Bug::TruncateToHwUnsynced => BugInfo {
                name: "truncate-to-hw-unsynced",
                description: "a new follower truncates to its own high watermark and assumes that the \
                       rest matches the leader, which may be false after a power failure",
                source: "KIP-101, second scenario",
                anomalies: &["divergent-replicas", "lost-write", "vanished-read"],
                search_options: Some("--faults kill,partition"),
                seed: 16,
                test_options: None,
                undetected_reason: None,
            },
            Bug::UncleanAlways => BugInfo {
                name: "unclean-always",
                description: "any live replica is elected when no ISR member is available, even if \
                       unclean elections are disabled",
                source: "KIP-106",
                anomalies: &["lost-write"],
                search_options: Some("--faults kill,partition"),
                seed: 30,
                test_options: Some("--scenario last-isr-restarts-last"),
                undetected_reason: None,
            },
            Bug::UnknownProducerAnySequence => BugInfo {
                name: "unknown-producer-any-sequence",
                description: "a leader accepts any sequence number from an unknown producer, so an \
                       earlier batch may be missing",
                source: "confluent-kafka-go #921",
                anomalies: &["lost-write", "duplicate"],
                search_options: None,
                seed: 1,
                test_options: None,
                undetected_reason: Some(
                    "it requires several in-flight requests per producer, with the first one \
                     lost; the built-in client sends one at a time",
                ),
            },
        }
    }

    /// Returns the name accepted by `--bug`.
    #[must_use]
    pub fn name(self) -> &'static str {
        self.info().name
    }
}

impl FromStr for Bug {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let known = Self::ALL.map(Bug::name).join(", ");
        Self::ALL
            .into_iter()
            .find(|bug| bug.name() == name)
            .ok_or_else(|| format!("unknown bug {name:?}; known bugs: {known}"))
    }
}

/// The set of bugs enabled on a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Bugs(Vec<Bug>);

impl Bugs {
    /// Creates a set that enables exactly `bugs`.
    #[must_use]
    pub fn new(bugs: Vec<Bug>) -> Self {
        Self(bugs)
    }

    /// Returns `true` if no bug is enabled.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns `true` if `bug` is enabled.
    #[must_use]
    pub fn has(&self, bug: Bug) -> bool {
        self.0.contains(&bug)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_bug_parses_from_its_name() {
        for bug in Bug::ALL {
            assert_eq!(bug.name().parse::<Bug>(), Ok(bug));
        }
        assert!(Bug::ALL.is_sorted_by_key(|bug| bug.name()));
        let is_documented = |info: BugInfo| {
            info.search_options.or(info.test_options).is_some() != info.undetected_reason.is_some()
        };
        assert!(Bug::ALL.map(Bug::info).into_iter().all(is_documented));
    }

    #[test]
    fn unknown_bug_error_lists_known_bugs() {
        let error = "truncate".parse::<Bug>().unwrap_err();
        assert!(error.contains("ack-all-on-local-append"), "{error}");
    }
}
