//! What checkers, reports and soaks need to know about an anomaly in order to treat it correctly.

/// Something that is true of some anomalies. Each row of the table lists its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Property {
    // Whether a finding is a violation.
    /// It is a lack of progress. No history of finite length can prove that to be a violation.
    AboutProgress,
    /// Some configuration of Kafka permits it in a log.
    Configurable,
    /// It cannot follow from lost records, reused offsets or vanished commits. It is a violation even
    /// if the settings permit those, so it stops a long run at once.
    UnrelatedToLoss,
    /// It can be a client's correct wait for a new leader of the partition.
    WaitsForLeader,
    /// It is something that stopped during a watch, perhaps because an operator meant it to.
    Stoppage,

    // Whether another finding explains it.
    /// It follows when the logs of two replicas no longer match.
    FollowsDivergence,
    /// It follows from a lost or duplicated record, which then seems to be in the wrong place.
    FollowsMisplacedRecord,

    // Which consistency levels it rules out.
    /// No order of the operations can explain it, so the consistency is at best eventual.
    RefutesEveryOrder,
    /// The replicas of a log did not come to agree, so the consistency is not even eventual.
    RefutesConvergence,

    // How reports show it.
    /// It concerns the data in a key-value store, whichever kind of read found it.
    AboutStoredData,
    /// The summary of an application, a group or a mirror counts the records that it affected.
    CountedInSummary,
    /// Its findings in a log name no record, so they are left out of the file of affected records.
    WithoutRecord,

    // How a soak treats it.
    /// It is complete at the last event that it cites, so a soak can drop the later steps. Others may
    /// cite only the writes of records that a later fault lost, or the start of a stall.
    Immediate,
    /// It is a loss that fails a soak only with `--strict`.
    NeedsStrict,
    /// The cluster or its clients did not recover. Each such anomaly can be the cause of those that
    /// come after it in the table.
    NoRecovery,
    /// A group does not consume a partition. One bug can show as any of these anomalies.
    Unconsumed,
}
