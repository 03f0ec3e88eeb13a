//! Every reason for which something was not tested, with its words.

use crate::finding::Anomaly;

reasons! {
    // Runs that were cut short.
    HarnessFailed { cause: String } => "the harness failed: {cause}";
    FailedRestart { node: String, cause: String }
        => "{node} did not restart after a storage fault: {cause}",
        fix "See the end of that node's log. It stays down until you repair its files or replace its disk";
    DirOffline { node: String, dir: String }
        => "{node} keeps a log directory offline after a storage fault: {dir}",
        fix "See that node's log. Its replicas there stay offline until you repair the files or replace the disk";
    ProducerFailed { error: String }
        => "the run was cut short, because the producer reported a fatal error and must be replaced: {error}";
    ScenarioIncomplete { reason: String } => "the scenario did not finish: {reason}";
    Stopped { description: String } => "{description}";
    TruncatedHistory => "the history is truncated";
    NoFinalReads => "the run ended before its final reads";
    NotRecovered => "the cluster did not recover after its faults were healed";
    MissingFeatures { explanation: String } => "{explanation}";

    // Runs that did nothing that could be checked.
    NoSuccess { kind: &'static str, last_error: String }
        => "no {kind} succeeded, so nothing was tested{last_error}";
    NothingTested => "nothing was tested";
    NoOperations => "the history contains no client operations";
    NoSendsOrPolls => "the history contains no sends or polls";
    NothingAcknowledged => "nothing was acknowledged, so nothing was tested";
    CommonSendError { error: String } => "the most common send error was: {error}";

    // Faults that missed their goal.
    NoChangeUnderWatch
        => "the probe topic lost no broker and changed no leader or ISR while the clients ran, so fault tolerance was not tested",
        fix "Do your maintenance, such as restarting the brokers, while plimsoll watches, or run with --faults none for a baseline";
    NoRandomFault
        => "none of the random faults was injected, so nothing was tested",
        fix "Keep the clients running for longer, or lower fault-interval";
    NoFault { time_limit_s: u64 }
        => "no fault was injected, so nothing was tested",
        fix "Run with --time-limit {time_limit_s} or another --fault-target, or with --faults none for a baseline";
    IdleNetworkFaults
        => "no write met any of the network faults, so nothing was tested",
        fix "Raise --rate or --fault-interval";
    NoInstanceFault { time_limit_s: u64 }
        => "no fault hit an instance, so its recovery was not tested",
        fix "Run with --time-limit {time_limit_s}, or with --fault-target broker to test only broker failures";
    FewFaultsDuringWork { faults: u64, needed: u64, time_limit_s: u64 }
        => "only {faults} of the faults hit an instance that was processing records, and a verdict needs {needed}",
        fix "Run `plimsoll audit` with the same options, or run with --time-limit {time_limit_s}";
    FaultsTooShort { missing: &'static str, longest: String, expected: String, time_limit_s: u64 }
        => "faults targeted leaders, but no {missing} happened. The longest fault lasted {longest}, and the cluster needs about {expected} to detect one",
        fix "Run with --time-limit {time_limit_s}";
    FaultsWithoutEffect { missing: &'static str, longest: String, expected: String, time_limit_s: u64 }
        => "faults targeted leaders, but no {missing} happened. The longest fault lasted {longest}, and the cluster needs about {expected} to detect one",
        fix "Check that a majority of the voting nodes remains without the leader. If the report marks the timers as assumed, set `broker-session-timeout` and `replica-lag-time-max`. Otherwise run with --time-limit {time_limit_s}";
    FaultsNotInjected { failed: String }
        => "these faults could not be injected: {failed}",
        fix "Remove the cause, raise --time-limit, or remove them from --faults";

    // Faults that met none of the requests of the user's own clients.
    DeletedAfterFault { topic: String }
        => "a client deleted {topic} after a fault on its leader, which hides any loss",
        fix "Check before you delete it, or name the topics to check";
    IncompleteRequestLog { fault: String }
        => "the request log is incomplete, so it is unknown whether {fault} met a request";
    OnlyUncheckedWrites { fault: String }
        => "from {fault} on, clients have written only to unchecked topics",
        fix "Keep other producers from using up the fault";
    FaultMetNoRequest { fault: String }
        => "{fault} met no request for a checked topic, and put no earlier record at risk",
        fix "Send records before the fault and while it lasts";
    FaultHitNoReplica { fault: String }
        => "{fault} hit no replica of a checked topic, and no request for one",
        fix "Target the leader of a partition that the test writes to";
    NoWriteDuringFault { fault: String }
        => "no client sent a record during {fault}, so that fault tested no write",
        fix "Send records while the fault lasts. A client on an asyncio event loop cannot send during a blocking call, so await the methods of kafka.aio there";
    NoCheckedWriteDuringFault { fault: String }
        => "no client sent a record to a checked topic during {fault}, so that fault tested no write",
        fix "Write to one while the fault lasts, or also check the topics that were written";
    RequestsToOtherBrokers { fault: String, requests: &'static str, action: &'static str, topic: String }
        => "during {fault}, clients sent {requests} only to other brokers",
        fix "Before the failover, {action} a partition of {topic} that the target leads";
    UnwrittenTopic { name: String }
        => "the topic {name} has no record to check",
        fix "Check its name, and flush its producer";

    // Logs.
    NotSettled { unsettled: String } => "not recovered at the settle limit: {unsettled}";
    UnreadRecords { unread: u64 } => "{unread} acknowledged records were never read";
    AllRecordsRemoved
        => "every acknowledged record was removed before it was read; raise the retention limits";
    NoBarrier { key: String } => "{key} has no acknowledged barrier";
    NotReadToBarrier { key: String, last_error: String } => "{key} was not read to its barrier{last_error}";
    UncoveredOffset { key: String, offset: i64 }
        => "a final read of {key} did not cover offset {offset}, which is known to have held a record";
    UnreadReplicas { key: String, complete: usize, expected: usize }
        => "only {complete} of {expected} replicas of {key} were read to its barrier";
    NoChangingTopicRead => "no changing topic could be read after the faults";
    UnwritableTopic { key: String } => "the producer could not write to {key} after the faults";

    // Watches.
    WatchWithoutAcks
        => "acks=0 acknowledges nothing, so the loss of acknowledged records was not tested",
        fix "Watch with --acks all";
    OfflineReplicas { nodes: String }
        => "{nodes} stayed offline, so some replicas were not checked",
        fix "Watch until every broker has returned, or its replicas have been reassigned";
    StoppedDuringWatch { evidence: String, names: String }
        => "{evidence}",
        fix "If this was intended, pass --may-stop {names} to the next watch";
    WatchEndedEarly
        => "the watch ended before its final check of the other topics",
        fix "End it with one Ctrl-C, and wait for the report";
    TopicsNotListed
        => "no broker listed the other topics in time",
        fix "Watch from a machine that is closer to the cluster";
    GroupsNotListed
        => "no broker listed its groups in time",
        fix "Watch from a machine that is closer to the cluster";
    HiddenTopics { topics: String }
        => "could not check {topics}, because the Describe permission was withdrawn during the watch",
        fix "Check that the new ACLs still admit your own clients, and grant Describe to this one";
    TopicsWithoutLeader { topics: String }
        => "could not check {topics}, because a partition had no leader at the end",
        fix "Watch until every partition has one";
    TopicsWithoutOffsets { topics: String }
        => "could not check {topics}, because a leader did not report its offsets at the end",
        fix "Watch until the brokers have recovered";
    TopicsWithoutBaseline { topics: String }
        => "could not check {topics}, because a partition was offline at the start",
        fix "Start the watch while every partition has a leader";
    TopicsWithoutEpochs { topics: String }
        => "could not check {topics}, because the brokers report no leader epochs",
        fix "Upgrade them to Kafka 2.1 or later";

    // Mirrors.
    NothingMirrored => "the mirror copied no record";
    MirrorBypassed
        => "records reached the backup while the mirror was cut off from the primary. Look for a second mirror, or for a route through a published port";
    BackupNotRead => "the backup was not read to its end";
    MissingCopyWithoutOffset
        => "a record is not in the backup, and the client reported no offset for it";
    UnreadableTail
        => "the backup lacks the last records, but the mirror may have been unable to read them";
    NoGroupOffsetsMirrored
        => "the mirror neither synced the group's offsets nor wrote a checkpoint, so the group does not know where to continue";
    NoTranslatedOffset { key: String } => "the mirror translated no offset for {key}";
    MirrorKeptUp
        => "the mirror did not fall behind the group, although its link was slowed. Raise --rate";
    NoGap => "the mirror had copied every record that was deleted, so no gap was tested";
    UnclearGapWarning
        => "the mirror exited or warned after the gap, but perhaps for another reason. A warning counts if it names the topic and the offset at which the gap starts or ends, and a restart alone does not cause it";
    NoMirrorLog
        => "the mirror printed no log with levels such as INFO and WARN, so it is unknown whether it reports a gap. Make it write one to its standard output";

    // Inputs and outputs.
    EndedBeforeDrain => "the run ended before the input was processed";
    NotDrained { reason: String, blocked: String }
        => "the input was not fully processed: {reason}{blocked}";
    FinalReadFailed { key: String, error: String } => "the final read of {key} failed: {error}";
    FinalReadUnfinished => "the final read did not finish";
    MisreadIds { outputs: u64, matched: u64, inputs: u64 }
        => "the {outputs} outputs match only {matched} of {inputs} inputs, so their ids may come from the wrong field; check --output-id";
    NoOutputIds => "no output has the id of an input, so nothing was compared";
    UnknownNeedForOutput { missing: u64 }
        => "{missing} inputs have no output, but it is not known whether they need one";
    OutputsRemoved { missing: u64, key: String }
        => "{missing} inputs have no output, but retention or compaction may have removed it from {key}";
    OutputsWithoutIds { missing: u64, unrecognized: u64 }
        => "{missing} inputs have no output, but {unrecognized} outputs have no recognizable id; check --output-id";
    InputsRemoved { inputs: u64 }
        => "{inputs} inputs without an output were removed by retention or compaction, or were not awaited";
    NoOrderToCompare
        => "no output partition has separate outputs with the same key, so order was not tested; lower `keys`, or print one output per line";

    // Applications.
    ControlRun
        => "this is a control run, so its outputs were not checked",
        fix "None is needed. An audit compares its other runs with this one";
    BacklogNotCommitted { inputs: String }
        => "the application committed nothing of a backlog of {inputs} inputs per partition";
    PossibleCache { missing: u64 }
        => "{missing} outputs are missing, but the runs without faults were too slow to show whether a cache merges totals; repeat the test on a less busy machine";
    UnrecognizedRecords { missing: u64, count: u64, topic: String }
        => "{missing} outputs are missing, but {count} records in topic {topic} contain no recognizable input; copy the input's value or headers there";
    OrderWithoutIds => "--ordered requires an output with an id for each input";
    LastOutputsIncomparable { inputs: usize }
        => "{inputs} inputs of the control runs were not stored, so the last outputs cannot be compared";
    AllFieldsIgnored => "`ignore-fields` lists every field that could be compared";
    SumsIncomparable { excused: u64 }
        => "{excused} inputs of the control runs were not stored or went to another topic, so the sums cannot be compared";
    ReplacedUpdates { inputs: usize, first: String }
        => "{inputs} inputs were committed without an output (first id {first}), and only later inputs replaced them; a key that had stayed quiet would have lost its last update";
    LatePause
        => "the instance was paused only after it had sent its offsets, so no other instance could repeat its work, but those offsets had no generation to fence it; send them with the consumer's group metadata";
    RestartedTooSoon { problem: String }
        => "{problem}; raise `settle-limit` to see whether it retries them by itself";
    OrderKeptByChance
        => "the producer is not idempotent and had several writes of one key in flight, so it kept their order only because no error hit the earlier one alone; set enable.idempotence=true";
    AimedCrashMissed { seen: String }
        => "{seen}, but no crash hit such a moment",
        fix "Commit an input only after its outputs are acknowledged. If the application has another way to recover them, repeat the run";
    RandomCrashesMissed { seen: String }
        => "{seen}, but no crash hit such a moment",
        fix "Run an audit, whose incident post-commit-crash aims a crash at one";

    // Consumer groups and transactions.
    NothingReceived => "no member received a record";
    OnlyRoutineCalls => "the members only subscribed, polled and committed";
    PendingMembers { pending: String } => "the run ended without progress from {pending}";
    AwaitedEpoch { partition: String }
        => "a fault returned FENCED_LEADER_EPOCH, and no newer epoch of {partition} was observed after its heal, so a correct client may still be waiting for one (KIP-320)";
    NoCommit => "no commit was acknowledged, so nothing was tested";
    ReaderBehind { reader: String, key: String }
        => "the {reader} consumer did not reach the end of {key}";
    OpenTransaction { key: String } => "a transaction in {key} was open during the final read";
    CompactedTopicUnchecked { reason: String } => "the compacted topic was not checked: {reason}";
    NoTombstoneRemoved => "the log cleaner removed no tombstone; make the run longer";

    // Key-value stores.
    NoWriteAcknowledged => "no write was acknowledged, so nothing was tested";
    ReplicasNotRead => "the replicas were not read at the end of the run";
    ReplicasPartlyRead => "the final read did not finish on every replica";
    NoCoveredRead { level: &'static str }
        => "no successful read is covered by the guarantee of {level} reads";
    UndeterminedLevel { level: &'static str }
        => "the checker could not determine whether reads were {level}";
    SessionsWithoutRead => "no read succeeded, so the session guarantees were not tested";
    LateWrites { keys: usize }
        => "{keys} keys were still being written when the replicas were last compared";

    // Models of concurrent objects.
    NothingCompleted => "no operation in the history completed";
    RefutableByLaterOperations
        => "the history is truncated, and later operations could explain what seems wrong";
    QueueNotDrained => "the queue was not drained; pass a `drain` request to `finally`";
    PossiblyStillStored { reason: Box<Reason> }
        => "{reason}, so elements that seem lost may still be stored";
    RepeatedElement { element: String }
        => "element {element} was added more than once, which would hide its loss; add unique elements, for example from `Generator::unique`";
    WithdrawnFindings { reason: Box<Reason>, withdrawn: u64, anomaly: Anomaly }
        => "{reason} ({withdrawn} apparent {anomaly} findings)";
    SetNeverRead => "the set was never read";
    AddAfterLastRead { name: String }
        => "element {name} was acknowledged after the last read had begun";
    UnreadElements { unread: usize } => "{unread} acknowledged elements were never read";
    NoStableElement => "no element was observed to be stable";
    PossiblyDequeued { elements: u64 }
        => "{elements} elements are missing, but indeterminate dequeues may have removed them";
    NoGenerate => "the history contains no generate operations";
    WriteWithoutRevision => "a write was acknowledged without a revision and never read";
    AmbiguousRead => "a read returned a value that several indeterminate ops may have written";
    CasAfterUnknownRevision => "a cas may follow a write whose revision was never observed";
    OutOfBudget { steps: u64 } => "the search budget ran out after {steps} steps";
    CounterOutOfBudget { by_sums: String }
        => "the search gave up before it found a linearization; {by_sums}, and no two reads contradict each other";
    KeysOutOfBudget { steps: u64, undecided: usize, keys: usize }
        => "the search budget ran out after {steps} steps with {undecided} of {keys} keys unchecked; raise it, or check a shorter history";
    InconclusiveKeys { count: usize, first: Box<Reason> }
        => "{count} keys are inconclusive; {first}";
    ViolationTooLarge
        => "a likely violation involves too many operations to be confirmed; test again with fewer clients or a shorter run";

    // Checkers that could not decide, or that contradict themselves.
    ViolationRefuted
        => "a second search refuted a violation; this is a bug in the checker, please report it";
    UnverifiedLogFindings { findings: usize, anomalies: String }
        => "{findings} findings ({anomalies}) could not be verified against the history; this is a bug in the checker";
    UnverifiedLoss => "missing records could not be verified; this is a bug in the checker";
    UnverifiedStoreFindings { findings: u64, anomalies: String }
        => "{findings} findings ({anomalies}) failed verification; this is a bug in the checker";
    UndecidedFindings { anomaly: Anomaly, count: usize, reason: String }
        => "the observations do not show whether {anomaly} ({count}) is permitted. {reason}";
    ProgressStopped { checker: String, anomaly: Anomaly }
        => "{checker}: progress stopped ({anomaly})";
    NothingExamined { checker: String } => "{checker}: no operation was examined";
    CustomChecker { checker: String, reason: String } => "{checker}: {reason}";

    // Parts of a verdict that have a verdict of their own.
    InOutputTopic { topic: String, missing: String } => "in output topic {topic}, {missing}";
    OnKey { key: String, missing: String } => "on key {key}, {missing}";

    // Audits and comparisons.
    UnknownTopics { problem: String }
        => "some of the project's topics may be missing; fix the job, or choose the topic with --like-topic. {problem}";
    WeakApplicationAcks { acks: u16 }
        => "the application produces with acks={acks}, so it loses outputs if a leader fails while its followers lag; set acks=all";
    RegisterHidesLoss => "a later write to a register hides a lost one; use --workload set";
    MissedRecordsAtRisk
        => "the followers happened to have every record when the leader crashed, but writes do not wait for them, so another crash can lose records; set acks=all";
    InconclusiveRun => "the run is inconclusive";
    IncidentWithoutFault => "no fault was injected";
    IdleApplication
        => "the application had no unfinished input when the fault hit; raise --rate, or for a filter use an --input-file in which most records have an output";
    WriteDowntimeUnmeasured => "--max-downtime is set, but write downtime was not measured";
    ReadDowntimeUnmeasured
        => "--max-downtime is set, but consumers committed or received records too rarely to measure their downtime";
    SparedSite
        => "--max-downtime is set, but a site was not destroyed, because the controller quorum needs it; spread the controllers over three sites";
    DuplicatesUnmeasured => "--max-duplicates is set, but duplicates were not measured";
    EarlyCommitsWithoutCrash
        => "commits passed inputs whose outputs had not been acknowledged, and no crash hit such a moment; post-commit-crash aims at those that need no other fault";
    RunsMissing => "not every run has ended";
    InconclusiveScheme => "a run was not conclusive";
    ComparisonInterrupted => "the comparison was interrupted";

    // Soaks.
    SoakRunning
        => "the soak has not finished",
        fix "Wait for it, or continue it with --resume if it was killed";
    SoakInterrupted
        => "the soak was interrupted",
        fix "Continue it with --resume";
    IncompleteShards { description: String }
        => "{description}",
        fix "Run or resume them, and merge again";
    UndecidedSoakFinding { title: String }
        => "the finding \"{title}\" was neither confirmed nor ruled out",
        fix "Read its page and repeat its scenario, or accept it by its name with `plimsoll accept`";
    BusyMachine { runs: String }
        => "the machine may be too busy: in {runs}, the cluster lost a leader and stalled although no fault was injected",
        fix "Lower --jobs, or use a machine with more idle cores";
    NoConclusiveRun { configuration: String, reason: String }
        => "no run of \"{configuration}\" was conclusive{reason}",
        fix "Remove the cause, or resume the soak with more runs";
    ManyInconclusiveRuns { inconclusive: String, total: String, runs: &'static str, reason: String }
        => "{inconclusive} of {total} {runs} were not conclusive{reason}",
        fix "Remove the cause, or resume the soak with more runs";
    RefusedProfiles { names: String, reason: String }
        => "these profiles could not run: {names} ({reason})",
        fix "Remove the cause, or narrow the soak with --workload or --faults";
    RefusedFault { fault: String, reason: String }
        => "no {fault} fault could be injected ({reason})",
        fix "Remove the cause, or choose the faults with --faults";
    SoakWithoutFault
        => "no fault was recorded, so fault tolerance was not tested",
        fix "Resume the soak with more runs";
    SoakWithoutAcks
        => "acks=0 acknowledges nothing, so the loss of acknowledged records was not tested",
        fix "Use --acks 1 or all, or measure acks=0 with `plimsoll compare`";

    // A reason that is already in words, because a history or the stored result of another run has it.
    Quoted { text: String } => "{text}";
}
