//! Spreads the replicas of a new topic over racks, as Kafka does (KIP-36), for brokers that do not.

use super::NewTopic;

/// A broker's id and its rack.
type Broker = (i32, String);

impl NewTopic {
    /// Returns the replicas of each partition, with the preferred leader first. It is empty if the
    /// cluster should place them, or reject the topic.
    pub(crate) fn assignment(&self) -> Vec<Vec<i32>> {
        let replicas = usize::try_from(self.replication_factor).unwrap_or(0);
        if !(1..=self.broker_racks.len()).contains(&replicas) {
            return Vec::new();
        }
        let mut brokers = alternate_racks(&self.broker_racks);
        let mut assignment = Vec::new();
        for _ in 0..self.partitions {
            assignment.push(choose(brokers.clone(), replicas));
            brokers.rotate_left(1);
        }
        assignment
    }
}

/// Orders the brokers so that the leaders of consecutive partitions are in different racks.
fn alternate_racks(brokers: &[Broker]) -> Vec<&Broker> {
    let mut ranked = Vec::new();
    for (index, broker) in brokers.iter().enumerate() {
        let (_, rack) = broker;
        let earlier_in_rack = brokers[..index].iter().filter(|(_, other)| other == rack);
        ranked.push((earlier_in_rack.count(), broker));
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, broker)| broker).collect()
}

/// Gives each replica to the first of the `free` brokers whose rack has the fewest so far.
fn choose(mut free: Vec<&Broker>, replicas: usize) -> Vec<i32> {
    let mut chosen: Vec<&Broker> = Vec::new();
    while chosen.len() < replicas {
        let in_rack = |index: &usize| {
            let (_, rack) = free[*index];
            chosen.iter().filter(|(_, other)| other == rack).count()
        };
        let Some(next) = (0..free.len()).min_by_key(in_rack) else {
            break;
        };
        chosen.push(free.remove(next));
    }
    chosen.iter().map(|(id, _)| *id).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `racks` has one letter for each broker, whose ids start at 1.
    fn assignment(racks: &str, replication_factor: i16) -> Vec<Vec<i32>> {
        let topic = NewTopic {
            name: "log".to_owned(),
            partitions: 4,
            replication_factor,
            configs: Vec::new(),
            broker_racks: (1..).zip(racks.chars().map(String::from)).collect(),
        };
        topic.assignment()
    }

    #[test]
    fn no_rack_gets_a_second_replica_while_another_has_none() {
        assert_eq!(assignment("aabb", 2), [[1, 3], [3, 2], [2, 4], [4, 1]]);
        assert_eq!(assignment("aaab", 2), [[1, 4], [4, 2], [2, 4], [3, 4]]);
        assert_eq!(assignment("aabbcc", 3)[0], [1, 3, 5]);
    }

    #[test]
    fn the_cluster_decides_without_racks_or_with_too_few_brokers() {
        assert!(assignment("", 2).is_empty());
        assert!(assignment("ab", 3).is_empty());
        assert!(assignment("ab", -1).is_empty());
    }
}
