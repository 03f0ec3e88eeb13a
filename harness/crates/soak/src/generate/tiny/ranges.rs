//! The settings of tiny runs. None of them configures a broker.
//!
//! A range reaches from the smallest value to the largest that people use. An empty choice leaves the
//! library's default, or the short timer that plimsoll gives to every run. Where it does that, the usual
//! defaults are among the values. Repeats are weights.
//!
//! A run's choices are validated one by one, so two lists of a run must not have values that conflict.
//! Settings that depend on each other therefore share a list.

use crate::generate::profile::Choices;

pub(super) const CODECS: Choices = &[
    "",
    "",
    "",
    "",
    "client-config=compression.type=gzip",
    "client-config=compression.type=snappy",
    "client-config=compression.type=lz4",
    "client-config=compression.type=zstd",
];

pub(super) const BACKOFFS: Choices = &[
    "",
    "",
    "",
    "client-config=retry.backoff.ms=10",
    "client-config=retry.backoff.ms=10",
    "client-config=retry.backoff.ms=1000",
];

/// A periodic refresh repairs a client that has failed to ask for metadata, and so hides that bug.
pub(super) const METADATA_AGES: Choices = &[
    "",
    "client-config=metadata.max.age.ms=500",
    "client-config=metadata.max.age.ms=1500,topic.metadata.refresh.interval.ms=500",
    "client-config=metadata.max.age.ms=300000",
    "client-config=metadata.max.age.ms=900000",
];

/// The guarantees of a producer. Some libraries allow only one request in flight with idempotence.
pub(super) const DELIVERIES: Choices = &[
    "",
    "idempotent=true",
    "idempotent=true",
    "idempotent=true retries=1",
    "idempotent=true retries=20",
    "idempotent=true retries=1000",
    "idempotent=true retries=20 client-config=max.in.flight.requests.per.connection=1",
    "idempotent=false retries=0",
    "acks=all idempotent=false retries=5 client-config=max.in.flight.requests.per.connection=1",
    "acks=all idempotent=false retries=50 client-config=max.in.flight.requests.per.connection=1",
    "acks=all idempotent=false retries=20 client-config=max.in.flight.requests.per.connection=100",
    "acks=1 idempotent=false retries=5 client-config=max.in.flight.requests.per.connection=1",
];

pub(super) const MOSTLY_IDEMPOTENT: Choices = &[
    "idempotent=true",
    "idempotent=true",
    "idempotent=true",
    "idempotent=true retries=20",
    "acks=all idempotent=false retries=5 client-config=max.in.flight.requests.per.connection=1",
];

/// The traffic of a producer, and the limits of its batches and buffers that this traffic reaches.
pub(super) const SENDS: Choices = &[
    "partitions=1 concurrency=2 rate=50",
    "partitions=3 concurrency=2 rate=50",
    "partitions=1 concurrency=400 rate=100",
    "partitions=1 concurrency=400 rate=100 client-config=linger.ms=5",
    "partitions=3 concurrency=400 rate=100",
    "partitions=3 concurrency=400 rate=100 client-config=linger.ms=10",
    "partitions=2 concurrency=64 rate=600",
    "partitions=32 concurrency=400 rate=400 client-config=linger.ms=5",
    "partitions=2 concurrency=400 rate=100 client-config=linger.ms=100",
    "partitions=2 concurrency=400 rate=50 client-config=linger.ms=1000",
    "partitions=2 concurrency=400 rate=100 client-config=batch.size=1",
    "partitions=2 concurrency=400 rate=100 client-config=batch.size=200,linger.ms=50",
    "partitions=2 concurrency=400 rate=100 client-config=batch.num.messages=1",
    "partitions=2 concurrency=400 rate=100 client-config=batch.num.messages=3,linger.ms=50",
    "partitions=2 concurrency=64 rate=100 client-config=buffer.memory=32768,max.block.ms=10",
    "partitions=2 concurrency=64 rate=100 client-config=queue.buffering.max.messages=3",
    "partitions=3 concurrency=64 rate=100 record-size=up-to-2KiB",
    "partitions=1 concurrency=24 rate=10 record-size=up-to-96KiB",
    "partitions=1 concurrency=24 rate=40 record-size=up-to-24KiB topic-config=max.message.bytes=20000",
    "partitions=1 concurrency=24 rate=40 record-size=up-to-24KiB client-config=max.request.size=20000",
    "partitions=1 concurrency=24 rate=40 record-size=up-to-24KiB client-config=message.max.bytes=20000",
];

/// With one send at a time, batches have the same size. With many, they expire at different times.
pub(super) const EXPIRING_SENDS: Choices = &[
    "partitions=1 concurrency=2 rate=50",
    "partitions=1 concurrency=2 rate=50",
    "partitions=1 concurrency=400 rate=40",
    "partitions=3 concurrency=400 rate=40",
];

/// Limits that let a burst become a few large batches, or many small ones.
pub(super) const BURST_SENDS: Choices = &[
    "partitions=1 concurrency=24 rate=20",
    "partitions=3 concurrency=24 rate=50 client-config=linger.ms=5",
    "partitions=1 concurrency=24 rate=20 client-config=linger.ms=500",
    "partitions=1 concurrency=24 rate=20 client-config=linger.ms=100,batch.size=1000000",
    "partitions=1 concurrency=24 rate=20 client-config=linger.ms=100,batch.num.messages=100000",
    "partitions=1 concurrency=24 rate=20 client-config=linger.ms=100 topic-config=max.message.bytes=4000",
];

/// Each outlasts the longest `linger.ms` of [`SENDS`], or else no record would ever be sent.
pub(super) const SEND_TIMEOUTS: Choices = &[
    "",
    "",
    "client-config=request.timeout.ms=30000",
    "client-config=request.timeout.ms=30000,delivery.timeout.ms=120000",
    "client-config=delivery.timeout.ms=4000",
    "client-config=cancel.after.ms=1500",
];

/// The ways to make a producer give up on a record.
pub(super) const SEND_DEADLINES: Choices = &[
    "client-config=delivery.timeout.ms=2000",
    "client-config=delivery.timeout.ms=4000",
    "client-config=cancel.after.ms=500",
    "client-config=cancel.after.ms=1000",
    "client-config=cancel.after.ms=1000",
];

/// A client learns of a new partition only when its metadata expires.
pub(super) const CHANGING_TOPICS: Choices = &[
    "churn=topics",
    "churn=topics client-config=metadata.max.age.ms=2000",
    "churn=topics client-config=topic.metadata.refresh.interval.ms=2000",
];

/// The members of a group, their input, and limits of their fetches with which they can keep up.
pub(super) const INPUTS: Choices = &[
    "app-instances=1 partitions=1 rate=20",
    "app-instances=1 partitions=1 rate=20",
    "app-instances=1 partitions=3 rate=50",
    "app-instances=1 partitions=3 rate=50 record-size=up-to-2KiB",
    "app-instances=1 partitions=32 rate=100",
    "app-instances=1 partitions=1 rate=5 record-size=up-to-96KiB",
    "app-instances=1 partitions=1 rate=5 client-config=max.poll.records=1",
    "app-instances=1 partitions=2 rate=20 client-config=max.partition.fetch.bytes=200",
    "app-instances=1 partitions=2 rate=30 client-config=fetch.min.bytes=100000,fetch.max.wait.ms=300",
    "app-instances=2 partitions=1 rate=20",
    "app-instances=2 partitions=2 rate=30 client-config=fetch.max.wait.ms=50",
    "app-instances=2 partitions=4 rate=50",
    "app-instances=2 partitions=4 rate=50 client-config=max.poll.records=10",
    "app-instances=3 partitions=6 rate=60",
];

/// Groups of two or three members. With three, a rebalance involves the group's leader, a new
/// member, and a third member that owns partitions and can fall behind.
pub(super) const SEVERAL_MEMBERS: Choices = &[
    "app-instances=2 partitions=4 rate=100",
    "app-instances=2 partitions=4 rate=100",
    "app-instances=3 partitions=6 rate=100",
];

pub(super) const ONE_MEMBER: Choices = &[
    "app-instances=1 partitions=1 rate=50",
    "app-instances=1 partitions=3 rate=100",
];

pub(super) const BURST_INPUTS: Choices = &[
    "app-instances=1 partitions=1 rate=20",
    "app-instances=2 partitions=4 rate=50",
    "app-instances=1 partitions=3 rate=50 client-config=max.partition.fetch.bytes=4096",
    "app-instances=1 partitions=1 rate=20 client-config=max.poll.records=5000,max.partition.fetch.bytes=10485760",
];

/// With KIP-848 these are settings of the broker, and do not apply.
pub(super) const HEARTBEATS: Choices = &[
    "",
    "client-config=heartbeat.interval.ms=100",
    "client-config=heartbeat.interval.ms=250",
    "client-config=heartbeat.interval.ms=250",
    "client-config=heartbeat.interval.ms=250",
    "client-config=heartbeat.interval.ms=3000,session.timeout.ms=10000,max.poll.interval.ms=10000,request.timeout.ms=30000",
];

/// Like `HEARTBEATS`, but without `request.timeout.ms`. That setting would also apply to the
/// producer, and exceed the delivery timeout of [`TXN_DEADLINES`].
pub(super) const TXN_HEARTBEATS: Choices = &[
    "",
    "client-config=heartbeat.interval.ms=100",
    "client-config=heartbeat.interval.ms=250",
    "client-config=heartbeat.interval.ms=250",
    "client-config=heartbeat.interval.ms=250",
    "client-config=heartbeat.interval.ms=3000,session.timeout.ms=10000,max.poll.interval.ms=10000",
];

pub(super) const ASSIGNORS: Choices = &["", "client-config=partition.assignment.strategy=range"];

pub(super) const MEMBERSHIPS: Choices = &["", "", "", "", "static-membership=true"];

pub(super) const COMMITS: Choices = &[
    "commit=after",
    "commit=after",
    "commit=async",
    "commit=auto",
    "commit=auto client-config=auto.commit.interval.ms=100",
    "commit=auto client-config=auto.commit.interval.ms=100",
    "commit=auto client-config=auto.commit.interval.ms=250",
    "commit=auto client-config=auto.commit.interval.ms=5000",
];

/// With these, a member has uncommitted records at most times.
pub(super) const LATE_COMMITS: Choices = &[
    "commit=auto",
    "commit=auto",
    "commit=auto client-config=auto.commit.interval.ms=5000",
    "commit=async",
];

/// Members that leave or stall cause rebalances.
pub(super) const CHURNS: Choices = &[
    "churn=leave fault-interval=1s",
    "churn=leave fault-interval=2s",
    "churn=leave fault-interval=2s",
    "churn=all fault-interval=2s",
];

pub(super) const PROTOCOLS: Choices = &[
    "client-config=heartbeat.interval.ms=250",
    "rebalance=cooperative client-config=heartbeat.interval.ms=250",
    "rebalance=consumer",
];

/// The run's seed chooses between the other policies.
pub(super) const RESETS: Choices = &["", "", "client-config=auto.offset.reset=none"];

pub(super) const TXN_LINGERS: Choices = &[
    "",
    "",
    "client-config=linger.ms=0",
    "client-config=linger.ms=100",
];

/// With the libraries' default timeout, a transaction outlives its faults.
pub(super) const TXN_ENDINGS: Choices = &[
    "txn-faults=none client-config=transaction.timeout.ms=60000",
    "txn-faults=abort client-config=transaction.timeout.ms=60000",
    "txn-faults=abort client-config=transaction.timeout.ms=60000,request.timeout.ms=30000",
    "txn-faults=empty client-config=transaction.timeout.ms=60000",
    "txn-faults=abort",
];

pub(super) const TXN_TAKEOVERS: Choices = &["txn-faults=fence", "txn-faults=timeout"];

/// Sends expire before their transaction does.
pub(super) const TXN_DEADLINES: Choices =
    &["client-config=delivery.timeout.ms=4000,transaction.timeout.ms=15000"];

pub(super) const AFTER_ABORTS: Choices = &[
    "txn-faults=none after-abort=restart",
    "txn-faults=none after-abort=restart",
    "txn-faults=none after-abort=rewind",
];
