//! A time axis that omits long idle periods.
//!
//! The axis consists of segments with separate scales, so that operations that are far apart stay
//! readable. The gaps between segments have a fixed width.

const MAX_SEGMENTS: usize = 6;
/// An idle period is omitted only if it takes at least this share of the whole axis, or
/// `DOMINANT_SHARE` of its segment.
const MIN_SHARE_OF_AXIS: f64 = 0.001;
/// An idle period that takes this share of its segment can be omitted even if it is shorter than
/// `MIN_SHARE_OF_AXIS`.
const DOMINANT_SHARE: f64 = 0.95;
/// The width of a gap, in percent of the axis.
const GAP: f64 = 4.0;
/// The margin on each side of a segment, as a share of its duration.
const PADDING: f64 = 0.06;
/// The width of a segment is proportional to its number of events, clamped to this range.
const WEIGHTS: (usize, usize) = (3, 14);
/// The width of the plot on a phone, and of an average character in a wide font.
const PHONE_PX: f64 = 330.0;
const CHAR_PX: f64 = 7.3;

/// Estimates the width of `text` with its spacing, in percent of the axis on a phone.
pub(super) fn text_width(text: &str) -> f64 {
    (text.chars().count() + 1) as f64 * CHAR_PX / PHONE_PX * 100.0
}

/// Formats a position or width as an SVG attribute value.
pub(super) fn percent(value: f64) -> String {
    format!("{value:.2}%")
}

/// Maps the times `from..=to` to the positions `left..=right`, in percent.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Segment {
    pub from: f64,
    pub to: f64,
    pub left: f64,
    pub right: f64,
}

/// The segments from left to right.
#[derive(Default)]
pub(super) struct Axis {
    pub segments: Vec<Segment>,
}

impl Axis {
    /// Returns an axis that separates `times`. A lone event gets a segment of `default_span`.
    pub fn new(mut times: Vec<f64>, default_span: f64) -> Self {
        times.sort_by(f64::total_cmp);
        times.dedup();
        if times.is_empty() {
            times.push(0.0);
        }
        let parts = split(&times);
        let weight = |part: &&[f64]| part.len().clamp(WEIGHTS.0, WEIGHTS.1) as f64;
        let weights: f64 = parts.iter().map(weight).sum();
        let room = 100.0 - GAP * (parts.len() - 1) as f64;
        let default_span = smallest_span(&parts).unwrap_or(default_span);
        let mut left = 0.0;
        let mut segments = Vec::with_capacity(parts.len());
        for (index, part) in parts.iter().enumerate() {
            let before = index.checked_sub(1).map(|before| last(parts[before]));
            let after = parts.get(index + 1).map(|after| after[0]);
            let (from, to) = padded(part, before, after, default_span);
            let right = left + room * weight(part) / weights;
            segments.push(Segment {
                from,
                to,
                left,
                right,
            });
            left = right + GAP;
        }
        Self { segments }
    }

    /// Returns the position of the time `at` in percent, clamped to the axis.
    pub fn x(&self, at: f64) -> f64 {
        let mut before: Option<&Segment> = None;
        for segment in &self.segments {
            if at < segment.from {
                return match before {
                    None => segment.left,
                    Some(gap) => interpolate(at, (gap.to, segment.from), (gap.right, segment.left)),
                };
            }
            if at <= segment.to {
                let ends = (segment.left, segment.right);
                return interpolate(at, (segment.from, segment.to), ends);
            }
            before = Some(segment);
        }
        100.0
    }

    /// Returns the right edge of the segment that contains or follows the time `at`.
    pub fn segment_end(&self, at: f64) -> f64 {
        let segment = self.segments.iter().find(|segment| at <= segment.to);
        segment.map_or(100.0, |segment| segment.right)
    }

    /// Returns the time from `from..=to` to the nearest segment, or `None` if it is off the axis.
    pub fn distance(&self, from: f64, to: f64) -> Option<f64> {
        if to < self.segments.first()?.from || from > self.segments.last()?.to {
            return None;
        }
        let distance = |segment: &Segment| (segment.from - to).max(from - segment.to).max(0.0);
        self.segments.iter().map(distance).reduce(f64::min)
    }

    /// Returns the segments before and after each gap.
    pub fn gaps(&self) -> impl Iterator<Item = (&Segment, &Segment)> {
        self.segments.iter().zip(self.segments.iter().skip(1))
    }
}

fn interpolate(at: f64, (from, to): (f64, f64), (left, right): (f64, f64)) -> f64 {
    if to > from {
        left + (at - from) / (to - from) * (right - left)
    } else {
        (left + right) / 2.0
    }
}

fn last(part: &[f64]) -> f64 {
    part.last().copied().unwrap_or(0.0)
}

/// Splits sorted times at their longest idle periods.
fn split(times: &[f64]) -> Vec<&[f64]> {
    let total = last(times) - times[0];
    let mut parts = vec![times];
    while parts.len() < MAX_SEGMENTS {
        let widest = parts.iter().enumerate().filter_map(|(index, part)| {
            let (at, share) = widest_gap(part)?;
            // With few events, even evenly spaced ones have wide gaps.
            let threshold = f64::max(0.4, 2.5 / part.len() as f64);
            let gap = part[at] - part[at - 1];
            let breaks =
                share >= threshold && (gap >= total * MIN_SHARE_OF_AXIS || share >= DOMINANT_SHARE);
            breaks.then_some((index, at, share))
        });
        let Some((index, at, _)) = widest.max_by(|(.., one), (.., other)| one.total_cmp(other))
        else {
            break;
        };
        let (head, tail) = parts[index].split_at(at);
        parts.splice(index..=index, [head, tail]);
    }
    parts
}

/// Returns the index after the widest gap in `part`, and the gap's share of the part.
fn widest_gap(part: &[f64]) -> Option<(usize, f64)> {
    let span = last(part) - part.first()?;
    let gaps = part.windows(2).enumerate();
    let gaps = gaps.map(|(index, pair)| (index + 1, (pair[1] - pair[0]) / span));
    gaps.max_by(|(_, one), (_, other)| one.total_cmp(other))
}

/// Returns the shortest nonzero duration among `parts`.
fn smallest_span(parts: &[&[f64]]) -> Option<f64> {
    let spans = parts.iter().map(|part| last(part) - part[0]);
    spans.filter(|span| *span > 0.0).reduce(f64::min)
}

/// Returns the time range of `part` with margins that do not reach the adjacent parts.
fn padded(part: &[f64], before: Option<f64>, after: Option<f64>, default_span: f64) -> (f64, f64) {
    let (from, to) = (part[0], last(part));
    let margin = if to > from {
        (to - from) * PADDING
    } else {
        default_span / 2.0
    };
    let room = |gap: Option<f64>| gap.map_or(margin, |gap| margin.min(gap / 3.0));
    let left = room(before.map(|before| from - before));
    let right = room(after.map(|after| after - to));
    (from - left, to + right)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn distant_events_get_separate_segments() {
        let axis = Axis::new(vec![1.0, 2.0, 3.0, 4.0, 9_001.0, 9_010.0, 9_020.0], 1.0);
        assert_eq!(axis.segments.len(), 2);
        assert!(axis.x(4.0) - axis.x(1.0) > 30.0);
        assert!(axis.x(9_020.0) - axis.x(9_001.0) > 30.0);
        let inside = axis.x(5_000.0);
        assert!(axis.segments[0].right < inside && inside < axis.segments[1].left);
    }

    #[test]
    fn evenly_spaced_events_share_a_segment() {
        for count in [1, 2, 3, 5, 30] {
            let axis = Axis::new((0..count).map(f64::from).collect(), 1.0);
            assert_eq!(axis.segments.len(), 1, "{count}");
        }
    }

    #[test]
    fn short_idle_period_is_omitted_only_if_it_dominates_its_segment() {
        let far = [1e9, 1e9 + 1.0, 1e9 + 2.0];
        let axis = |near: &[f64]| Axis::new([near, &far].concat(), 1.0);
        let halved = [0.0, 1.0, 2.0, 3.0, 10.0, 11.0, 12.0, 13.0];
        assert_eq!(axis(&halved).segments.len(), 2);
        let squeezed = [0.0, 1.0, 2.0, 3.0, 900.0, 901.0, 902.0, 903.0];
        assert_eq!(axis(&squeezed).segments.len(), 3);
    }

    #[test]
    fn positions_increase_with_time_and_stay_on_the_axis() {
        for times in [
            vec![],
            vec![5.0],
            vec![5.0, 5.0],
            vec![0.0, 1e18],
            vec![0.0, 1.0, 1e6, 1e6 + 1.0, 1e12, 1e15, 1e18],
        ] {
            let axis = Axis::new(times.clone(), 1.0);
            let mut before = -1.0;
            for at in [-1.0, 0.0, 0.5, 1.0, 5.0, 1e3, 1e6, 1e9, 1e12, 1e17, 1e19] {
                let x = axis.x(at);
                assert!((0.0..=100.0001).contains(&x), "{times:?} {at} {x}");
                assert!(x >= before - 1e-9, "{times:?} {at}");
                before = x;
            }
        }
    }
}
