//! Generates sends and polls for the log workload.
//!
//! Producers append unique values. Consumers read at explicit offsets, usually from the leader.
//! Operations arrive at random with a given mean rate, and those missed while all clients are busy
//! are skipped.

use plimsoll_engine::session::ClientId;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

/// Which replica serves a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadFrom {
    Leader,
    /// The replica at this index, modulo the number of replicas.
    Any(u64),
}

/// One operation for one client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    Send { partition: i32, value: i64 },
    Poll { partition: i32, from: ReadFrom },
}

impl Action {
    pub fn partition(&self) -> i32 {
        match self {
            Self::Send { partition, .. } | Self::Poll { partition, .. } => *partition,
        }
    }
}

/// The input to the generator.
pub struct Context<'a> {
    pub now_ns: u64,
    /// Producers without an open operation.
    pub free_producers: &'a [ClientId],
    /// Consumers without an open operation.
    pub free_consumers: &'a [ClientId],
}

/// The result of polling the generator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Next {
    Op {
        client: ClientId,
        action: Action,
    },
    /// No operation is due before this time.
    Pending {
        until_ns: u64,
    },
    /// All clients are busy.
    Busy,
}

/// The percentage of operations that are sends.
const SENDS_PERCENT: u32 = 65;
/// The percentage of polls that target the leader.
const LEADER_READS_PERCENT: u32 = 75;

/// The settings of a [`LogGenerator`].
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct LogSettings {
    pub partitions: i32,
    pub clients: usize,
    /// The mean rate in operations per second. Infinity means unthrottled.
    pub rate: f64,
    /// Whether some polls go to a random replica.
    pub reads_any_replica: bool,
}

/// The purpose of a random stream. Each operation has a separate stream, so for a given seed a
/// value goes to the same partition regardless of timing.
#[derive(Clone, Copy)]
enum Stream {
    Operation = 1,
    Send = 2,
    Poll = 3,
}

/// A seeded source of log operations.
pub struct LogGenerator {
    settings: LogSettings,
    seed: u64,
    operations: u64,
    polls: u64,
    next_value: i64,
    due_ns: u64,
}

impl LogGenerator {
    pub fn new(seed: u64, settings: LogSettings, start_ns: u64) -> LogGenerator {
        LogGenerator {
            settings,
            seed,
            operations: 0,
            polls: 0,
            next_value: 1,
            due_ns: start_ns,
        }
    }

    /// Numbers the records from `value` on.
    pub fn starting_at(mut self, value: i64) -> Self {
        self.next_value = value;
        self
    }

    fn rng_for(&self, stream: Stream, number: u64) -> ChaCha8Rng {
        let stream_id = number << 2 | stream as u64;
        ChaCha8Rng::seed_from_u64(self.seed ^ stream_id.wrapping_mul(0x9e37_79b9_7f4a_7c15))
    }

    fn action(&mut self, context: &Context<'_>, rng: &mut ChaCha8Rng) -> Option<Next> {
        let wants_send = rng.random_range(0..100) < SENDS_PERCENT;
        let sends = match (
            context.free_producers.is_empty(),
            context.free_consumers.is_empty(),
        ) {
            (true, true) => return None,
            (true, false) => false,
            (false, true) => true,
            (false, false) => wants_send,
        };
        Some(if sends {
            self.send(context.free_producers)
        } else {
            self.poll(context.free_consumers)
        })
    }

    /// Takes the next value, and returns it with its random stream.
    fn take_value(&mut self) -> (i64, ChaCha8Rng) {
        let value = self.next_value;
        self.next_value += 1;
        (value, self.rng_for(Stream::Send, value.unsigned_abs()))
    }

    /// Returns the partition and the value of a record that is sent in addition to the rate.
    pub fn record(&mut self) -> (i32, i64) {
        let (value, mut rng) = self.take_value();
        (self.partition(&mut rng), value)
    }

    fn send(&mut self, free: &[ClientId]) -> Next {
        let (value, mut rng) = self.take_value();
        let partition = self.partition(&mut rng);
        let client = self.client(free, &mut rng);
        let action = Action::Send { partition, value };
        Next::Op { client, action }
    }

    fn poll(&mut self, free: &[ClientId]) -> Next {
        self.polls += 1;
        let mut rng = self.rng_for(Stream::Poll, self.polls);
        let partition = self.partition(&mut rng);
        let client = self.client(free, &mut rng);
        let leader = rng.random_range(0..100) < LEADER_READS_PERCENT;
        let from = if leader || !self.settings.reads_any_replica {
            ReadFrom::Leader
        } else {
            ReadFrom::Any(rng.random())
        };
        let action = Action::Poll { partition, from };
        Next::Op { client, action }
    }

    fn partition(&self, rng: &mut ChaCha8Rng) -> i32 {
        rng.random_range(0..self.settings.partitions.max(1))
    }

    /// Picks a random client, or the next free one if it is busy.
    fn client(&self, free: &[ClientId], rng: &mut ChaCha8Rng) -> ClientId {
        let all = self.settings.clients.max(1);
        let preferred = rng.random_range(0..all);
        let after = |client: &&ClientId| (**client + all - preferred) % all;
        free.iter().min_by_key(after).copied().unwrap_or(preferred)
    }

    /// Returns the next operation if one is due and a client is free.
    pub fn next(&mut self, context: &Context<'_>) -> Next {
        if context.now_ns < self.due_ns {
            return Next::Pending {
                until_ns: self.due_ns,
            };
        }
        let mut rng = self.rng_for(Stream::Operation, self.operations);
        match self.action(context, &mut rng) {
            Some(op) => {
                self.operations += 1;
                let rate = self.settings.rate;
                self.due_ns =
                    crate::pacing::next_due_ns(self.due_ns, context.now_ns, rate, &mut rng);
                op
            }
            None => Next::Busy,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn drive(seed: u64, seconds: u64) -> Vec<Next> {
        let settings = LogSettings {
            partitions: 4,
            clients: 4,
            rate: 500.0,
            reads_any_replica: true,
        };
        let mut generator = LogGenerator::new(seed, settings, 0);
        let (mut now_ns, mut ops) = (0, Vec::new());
        while now_ns < seconds * 1_000_000_000 {
            let context = Context {
                now_ns,
                free_producers: &[0, 1],
                free_consumers: &[2, 3],
            };
            match generator.next(&context) {
                Next::Pending { until_ns } => now_ns = until_ns,
                op => ops.push(op),
            }
        }
        ops
    }

    #[test]
    fn the_same_seed_gives_the_same_operations() {
        assert_eq!(drive(5, 2), drive(5, 2));
        assert_ne!(drive(5, 2), drive(6, 2));
    }

    /// Returns each value's partition when the clients in `busy` take turns being unavailable.
    fn sent(busy: &[ClientId]) -> Vec<(i64, i32)> {
        let settings = LogSettings {
            partitions: 4,
            clients: 6,
            rate: f64::INFINITY,
            reads_any_replica: true,
        };
        let mut generator = LogGenerator::new(5, settings, 0);
        let mut sent = Vec::new();
        for turn in 0..400 {
            let free = |all: [ClientId; 3]| -> Vec<ClientId> {
                let is_free = |client: &ClientId| busy[turn % busy.len()] != *client;
                all.into_iter().filter(is_free).collect()
            };
            let context = Context {
                now_ns: 0,
                free_producers: &free([0, 1, 2]),
                free_consumers: &free([3, 4, 5]),
            };
            if let Next::Op {
                action: Action::Send { partition, value },
                ..
            } = generator.next(&context)
            {
                sent.push((value, partition));
            }
        }
        sent
    }

    #[test]
    fn partition_choice_does_not_depend_on_timing() {
        let (first, second) = (sent(&[0, 4, 2]), sent(&[5, 1, 3, 2, 0]));
        let common = first.len().min(second.len());
        assert!(common > 200);
        assert_eq!(first[..common], second[..common]);
    }

    #[test]
    fn matches_the_mean_rate() {
        let count = drive(1, 20).len();
        assert!(
            (9_000..11_000).contains(&count),
            "{count} operations in 20 s at 500 ops/s"
        );
    }

    #[test]
    fn no_value_is_sent_twice() {
        let values: Vec<i64> = drive(2, 5)
            .into_iter()
            .filter_map(|next| match next {
                Next::Op {
                    action: Action::Send { value, .. },
                    ..
                } => Some(value),
                _ => None,
            })
            .collect();
        let distinct: std::collections::BTreeSet<_> = values.iter().collect();
        assert_eq!(distinct.len(), values.len());
    }

    #[test]
    fn yields_nothing_while_all_clients_are_busy() {
        let settings = LogSettings {
            partitions: 1,
            clients: 4,
            rate: f64::INFINITY,
            reads_any_replica: true,
        };
        let mut generator = LogGenerator::new(1, settings, 0);
        let context = Context {
            now_ns: 5,
            free_producers: &[],
            free_consumers: &[],
        };
        assert_eq!(generator.next(&context), Next::Busy);
    }
}
