//! The settings that each client recognizes.
//!
//! The Java client only logs an unknown name, and an `exec:` producer may ignore it, so names are
//! checked here, before a cluster starts. Sources: `ProducerConfig` of kafka-clients 4.4 and
//! librdkafka's CONFIGURATION.md.

use plimsoll_systems::client_library::{ClientChoice, Library};

/// The number of requests that a producer sends on a connection without waiting.
pub const MAX_IN_FLIGHT: &str = "max.in.flight.requests.per.connection";
/// A setting of the harness: the deadline of the context that is passed with each send.
pub const CANCEL_AFTER: &str = "cancel.after.ms";

const EVERY_CLIENT: &str = "\
    acks client.rack compression.type enable.idempotence max.in.flight.requests.per.connection
    request.timeout.ms retries";

const BOTH_LIBRARIES: &str = "\
    batch.size client.dns.lookup client.id connections.max.idle.ms delivery.timeout.ms
    enable.metrics.push linger.ms metadata.max.age.ms metadata.recovery.rebootstrap.trigger.ms
    metadata.recovery.strategy reconnect.backoff.max.ms reconnect.backoff.ms retry.backoff.max.ms
    retry.backoff.ms socket.connection.setup.timeout.ms transaction.timeout.ms";

const JAVA: &str = "\
    bootstrap.resolve.timeout.ms buffer.memory buffer.memory.allocation.strategy
    compression.gzip.level compression.lz4.level compression.zstd.level interceptor.classes
    max.block.ms max.request.size metadata.max.idle.ms metric.reporters metrics.num.samples
    metrics.recording.level metrics.sample.window.ms receive.buffer.bytes send.buffer.bytes
    socket.connection.setup.timeout.max.ms";

const LIBRDKAFKA: &str = "\
    allow.auto.create.topics api.version.fallback.ms api.version.request
    api.version.request.timeout.ms batch.num.messages broker.address.family broker.address.ttl
    broker.version.fallback compression.level debug enable.gapless.guarantee enable.random.seed
    log.connection.close log.queue log.thread.name log_level message.copy.max.bytes
    message.max.bytes plugin.library.paths queue.buffering.backpressure.threshold
    queue.buffering.max.kbytes queue.buffering.max.messages receive.message.max.bytes
    socket.keepalive.enable socket.max.fails socket.nagle.disable socket.receive.buffer.bytes
    socket.send.buffer.bytes socket.timeout.ms statistics.interval.ms
    sticky.partitioning.linger.ms topic.blacklist topic.metadata.propagation.max.ms
    topic.metadata.refresh.fast.interval.ms topic.metadata.refresh.interval.ms
    topic.metadata.refresh.sparse";

/// The producer settings that every adapter without Kafka's property names translates.
const TRANSLATED: &str = "client.id metadata.max.age.ms retry.backoff.ms transaction.timeout.ms";

const EVERY_CONSUMER: &str = "\
    auto.commit.interval.ms auto.offset.reset enable.auto.commit
    fetch.max.wait.ms fetch.min.bytes group.id group.instance.id group.protocol
    heartbeat.interval.ms isolation.level max.partition.fetch.bytes max.poll.interval.ms
    max.poll.records partition.assignment.strategy session.timeout.ms";

const BOTH_CONSUMERS: &str =
    "check.crcs default.api.timeout.ms fetch.max.bytes group.remote.assignor";

const LIBRDKAFKA_CONSUMER: &str = "\
    coordinator.query.interval.ms enable.auto.offset.store fetch.error.backoff.ms
    fetch.queue.backoff.ms queued.max.messages.kbytes queued.min.messages";

/// Prefixes of the settings that a consumer does not have.
const PRODUCER_PREFIXES: &str = "\
    acks batch. buffer. cancel. compression. delivery. enable.gapless. enable.idempotence linger.
    max.block. max.in.flight. max.request. metadata.max.idle. queue. retries sticky. transaction";

/// Returns the names that a client recognizes. An `exec:` client may use any library.
pub fn known(client: &ClientChoice) -> impl Iterator<Item = &'static str> {
    let lists: &[&str] = match client.bundled() {
        Some(Library::Java) => &[BOTH_LIBRARIES, BOTH_CONSUMERS, JAVA],
        Some(Library::ConfluentKafka) => &[
            BOTH_LIBRARIES,
            BOTH_CONSUMERS,
            LIBRDKAFKA,
            LIBRDKAFKA_CONSUMER,
        ],
        Some(Library::FranzGo) => &[
            TRANSLATED,
            CANCEL_AFTER,
            "default.api.timeout.ms delivery.timeout.ms linger.ms",
            "message.max.bytes queue.buffering.max.messages",
        ],
        Some(Library::Sarama) => &[TRANSLATED, "batch.num.messages linger.ms message.max.bytes"],
        Some(Library::KafkaJs) => &[TRANSLATED],
        None if client.is_library() => &[
            BOTH_LIBRARIES,
            BOTH_CONSUMERS,
            JAVA,
            LIBRDKAFKA,
            LIBRDKAFKA_CONSUMER,
            CANCEL_AFTER,
        ],
        None => &["delivery.timeout.ms metadata.max.age.ms"],
    };
    let shared = [EVERY_CLIENT]
        .into_iter()
        .chain(client.is_library().then_some(EVERY_CONSUMER));
    shared
        .chain(lists.iter().copied())
        .flat_map(str::split_whitespace)
}

/// Returns whether only a consumer has this setting.
pub fn is_consumer_only(name: &str) -> bool {
    let lists = [EVERY_CONSUMER, BOTH_CONSUMERS, LIBRDKAFKA_CONSUMER];
    lists
        .into_iter()
        .flat_map(str::split_whitespace)
        .any(|known| known == name)
}

/// Returns whether only a producer has this setting.
pub fn is_producer_only(name: &str) -> bool {
    PRODUCER_PREFIXES
        .split_whitespace()
        .any(|prefix| name.starts_with(prefix))
}

/// Returns whether any supported client recognizes the name.
pub fn is_standard(name: &str) -> bool {
    known(&ClientChoice::Exec(Vec::new())).any(|known| known == name)
}

/// Resolves librdkafka's aliases, which would otherwise change a guarantee unnoticed.
pub fn canonical(name: &str) -> &str {
    match name {
        "request.required.acks" => "acks",
        "message.send.max.retries" => "retries",
        "max.in.flight" => MAX_IN_FLIGHT,
        "message.timeout.ms" => "delivery.timeout.ms",
        "queue.buffering.max.ms" => "linger.ms",
        "fetch.wait.max.ms" => "fetch.max.wait.ms",
        "compression.codec" => "compression.type",
        "metadata.broker.list" => "bootstrap.servers",
        // librdkafka also accepts its per-topic settings with this prefix.
        other => other
            .strip_prefix("topic.")
            .filter(|rest| !rest.starts_with("topic."))
            .map(canonical)
            .filter(|name| is_standard(name))
            .unwrap_or(other),
    }
}

/// Returns whether the harness controls this setting. It sends raw bytes to explicit partitions
/// over the plaintext listeners of the cluster under test, never to a cluster named in the file.
pub fn is_ignored(name: &str) -> bool {
    let family = name.trim_start_matches("enable.").split('.').next();
    matches!(family, Some("security" | "sasl" | "ssl" | "partitioner"))
        || matches!(
            name,
            "bootstrap.servers"
                | "key.deserializer"
                | "value.deserializer"
                | "key.serializer"
                | "value.serializer"
                | "delivery.report.only.error"
        )
}
