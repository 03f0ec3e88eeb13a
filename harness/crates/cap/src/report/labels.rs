//! Positions chart labels so that they do not overlap.

/// Returns positions in `0..=height` that are at least `gap` from each other and as close as
/// possible to `preferred`, which must be sorted.
pub(crate) fn spread(preferred: &[f64], gap: f64, height: f64) -> Vec<f64> {
    let mut clusters: Vec<Cluster> = Vec::new();
    for &position in preferred {
        let mut cluster = Cluster {
            sum: position,
            labels: 1,
        };
        while let Some(above) =
            clusters.pop_if(|above| above.end(gap, height) > cluster.start(gap, height))
        {
            cluster = above.merge(&cluster, gap);
        }
        clusters.push(cluster);
    }
    let positions = clusters.iter().flat_map(|cluster| {
        let start = cluster.start(gap, height);
        (0..cluster.labels).map(move |label| start + f64::from(label) * gap)
    });
    positions.collect()
}

/// A run of adjacent labels.
struct Cluster {
    /// The sum, over all labels, of the cluster start that would be ideal for that label.
    sum: f64,
    labels: u32,
}

impl Cluster {
    fn start(&self, gap: f64, height: f64) -> f64 {
        let last = height - f64::from(self.labels - 1) * gap;
        (self.sum / f64::from(self.labels)).min(last).max(0.0)
    }

    /// Returns the first free position below the cluster.
    fn end(&self, gap: f64, height: f64) -> f64 {
        self.start(gap, height) + f64::from(self.labels) * gap
    }

    fn merge(&self, below: &Cluster, gap: f64) -> Cluster {
        let shift = f64::from(self.labels) * gap * f64::from(below.labels);
        Cluster {
            sum: self.sum + below.sum - shift,
            labels: self.labels + below.labels,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::spread;

    #[test]
    fn distant_labels_do_not_move() {
        assert_eq!(spread(&[10.0, 40.0, 90.0], 16.0, 100.0), [10.0, 40.0, 90.0]);
    }

    #[test]
    fn overlapping_labels_spread_around_their_mean() {
        assert_eq!(spread(&[50.0, 50.0, 50.0], 10.0, 100.0), [40.0, 50.0, 60.0]);
    }

    #[test]
    fn labels_stay_in_bounds_without_overlapping() {
        let preferred = [0.0, 1.0, 95.0, 99.0, 99.5, 100.0, 100.0];
        let positions = spread(&preferred, 12.0, 100.0);
        assert_eq!(positions.len(), preferred.len());
        assert!(
            positions
                .windows(2)
                .all(|pair| pair[1] - pair[0] >= 12.0 - 1e-9),
            "{positions:?}"
        );
        assert!(
            positions
                .iter()
                .all(|position| (0.0..=100.0).contains(position)),
            "{positions:?}"
        );
    }
}
