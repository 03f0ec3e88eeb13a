//! What a monitor follows, and therefore how much it asks of the brokers.

/// The subject of a monitor's polls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Focus {
    /// The run's topic.
    Topic,
    /// The run's topic, on a single broker that the run does not disturb. Once the topic has a
    /// leader, it is polled rarely, because many such runs can share the broker.
    SteadyTopic,
    /// The run's topic, which has a remote tier.
    TieredTopic,
    /// All topics.
    AllTopics,
}
