//! Selects the operations and faults to draw for a finding, and arranges them in lanes.

use std::collections::BTreeSet;

use plimsoll_checkers::history::{History, Process};
use plimsoll_checkers::{FaultWindow, quantile};

use super::axis::Axis;
use super::elements::elements;
use super::focus::Focus;
use super::neighbors::{nearby, with_same_value};
use super::span::Span;

pub(super) const MAX_NAME_CHARS: usize = 40;
const MAX_WITNESSES: usize = 24;
/// Only witnesses can add lanes beyond this number.
const MAX_LANES: usize = 14;
/// A neighbor affects the axis only if it is at most this many times as long as a witness.
const MAX_LENGTH_RATIO: f64 = 2.0;
/// The maximum number of faults to show that were active only during omitted time.
const MAX_FAULTS_IN_GAPS: usize = 4;

/// The reason that an operation is shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    /// It is the witness with this number, counting from 1.
    Witness(usize),
    SameValue,
    Nearby,
}

impl Role {
    pub fn is_witness(self) -> bool {
        matches!(self, Self::Witness(_))
    }
}

/// The operations of one client, in order of invocation.
#[derive(Debug, Default)]
pub(super) struct Lane {
    pub name: String,
    /// The process numbers that a named client used.
    pub processes: BTreeSet<u64>,
    pub bars: Vec<(Span, Role)>,
}

impl Lane {
    pub fn has_witness(&self) -> bool {
        self.bars.iter().any(|(_, role)| role.is_witness())
    }
}

/// The content of one finding's figure.
pub(super) struct Scene<'h> {
    pub history: &'h History,
    pub focus: Focus<'h>,
    /// Whether the axis is in nanoseconds. A history without times uses positions instead.
    pub has_times: bool,
    pub axis: Axis,
    /// The lanes, with those that have a witness first.
    pub lanes: Vec<Lane>,
    pub faults: Vec<&'h FaultWindow>,
    /// The position of each witness in the history, and the number of its bar.
    pub witnesses: Vec<(usize, usize)>,
    /// The scalar values of the witnesses.
    pub elements: Vec<&'h serde_json::Value>,
    /// The number of witnesses that are not shown.
    pub omitted: usize,
}

impl<'h> Scene<'h> {
    /// Returns `None` if the history has none of the operations with the indices in `ops`.
    pub fn new(
        history: &'h History,
        faults: &'h [FaultWindow],
        ops: &[u64],
        focus: Focus<'h>,
    ) -> Option<Self> {
        let find = |index: &u64| history.position_of(*index);
        let positions: BTreeSet<usize> = ops.iter().filter_map(find).collect();
        let shown = || positions.iter().copied().take(MAX_WITNESSES);
        let spans: BTreeSet<Span> = shown().map(|at| Span::at(history, at)).collect();
        let number = |position| spans.range(..=Span::at(history, position)).count();
        let mut scene = Self {
            history,
            focus,
            has_times: history.ops().last()?.time > 0,
            axis: Axis::default(),
            lanes: Vec::new(),
            faults: Vec::new(),
            witnesses: shown().map(|at| (at, number(at))).collect(),
            elements: elements(history, &spans),
            omitted: positions.len().saturating_sub(MAX_WITNESSES),
        };
        for (span, number) in spans.iter().zip(1..) {
            scene.add(*span, Role::Witness(number));
        }
        if focus.key.is_none() {
            for span in with_same_value(history, &scene.elements) {
                scene.add(span, Role::SameValue);
            }
        }
        for span in nearby(history, &spans, focus) {
            scene.add(span, Role::Nearby);
        }
        scene.fit_axis();
        if scene.has_times {
            scene.select_faults(faults);
        }
        (!spans.is_empty()).then_some(scene)
    }

    /// Adds a bar to its client's lane, unless the operation already has one.
    fn add(&mut self, span: Span, role: Role) {
        let invoke = span.invoke(self.history);
        let client = invoke.client.as_ref();
        let client = client.or_else(|| span.completion(self.history)?.client.as_ref());
        let name = match (client, invoke.process) {
            (Some(client), _) => self.client_name(client),
            (None, Process::Nemesis) => "nemesis".to_owned(),
            (None, Process::Client(number)) => format!("process {number}"),
        };
        let existing = self.lanes.iter().position(|lane| lane.name == name);
        let index = existing.unwrap_or(self.lanes.len());
        if existing.is_none() && (index < MAX_LANES || role.is_witness()) {
            self.lanes.push(Lane {
                name,
                ..Lane::default()
            });
        }
        if let Some(lane) = self.lanes.get_mut(index)
            && let Err(at) = lane.bars.binary_search_by_key(&span, |(span, _)| *span)
        {
            lane.bars.insert(at, (span, role));
            if let (Some(_), Process::Client(number)) = (client, invoke.process) {
                lane.processes.insert(number);
            }
        }
    }

    /// Builds an axis on which long neighbors do not compress the witnesses, and removes the bars
    /// that are not on it.
    fn fit_axis(&mut self) {
        let mut lanes = std::mem::take(&mut self.lanes);
        let bars = || lanes.iter().flat_map(|lane| &lane.bars);
        let length = |span: &Span| Some(self.time(span.to?) - self.time(span.from));
        let length_quantile = |witnesses: bool, q| {
            let bars = bars().filter(|(_, role)| role.is_witness() == witnesses);
            let mut lengths = Vec::from_iter(bars.filter_map(|(span, _)| length(span)));
            lengths.sort_by(f64::total_cmp);
            quantile(&lengths, q).filter(|length| *length > 0.0)
        };
        // Nemesis operations have no duration, so fall back to the median neighbor.
        let reference = length_quantile(true, 1.0).or_else(|| length_quantile(false, 0.5));
        let max_length = MAX_LENGTH_RATIO * reference.unwrap_or(0.0);
        let is_short = |span| length(span).is_some_and(|length| length <= max_length);
        let anchors = bars().filter(|(span, role)| *role != Role::Nearby || is_short(span));
        let positions = anchors.flat_map(|(span, _)| span.to.into_iter().chain([span.from]));
        let times = positions.map(|position| self.time(position)).collect();
        self.axis = Axis::new(times, if self.has_times { 1e6 } else { 2.0 });
        for lane in &mut lanes {
            lane.bars.retain(|(span, _)| {
                let end = span.to.map_or(f64::INFINITY, |to| self.time(to));
                self.axis.distance(self.time(span.from), end) == Some(0.0)
            });
        }
        lanes.retain(|lane| !lane.bars.is_empty());
        self.lanes = lanes;
    }

    /// Selects the visible faults, and the nearest ones in gaps, which often explain a finding.
    fn select_faults(&mut self, faults: &'h [FaultWindow]) {
        let mut in_gaps = Vec::new();
        for fault in faults {
            let end_ns = fault.to_ns.unwrap_or(u64::MAX);
            match self.axis.distance(fault.from_ns as f64, end_ns as f64) {
                Some(0.0) => self.faults.push(fault),
                distance => in_gaps.extend(distance.map(|distance| (distance, fault))),
            }
        }
        in_gaps.sort_by(|(one, _), (other, _)| one.total_cmp(other));
        in_gaps.truncate(MAX_FAULTS_IN_GAPS);
        self.faults.extend(in_gaps.iter().map(|(_, fault)| fault));
        self.faults.sort_by_key(|fault| fault.from_ns);
    }

    /// Returns the axis value of the operation at `position`.
    pub fn time(&self, position: usize) -> f64 {
        if self.has_times {
            self.history.ops()[position].time as f64
        } else {
            position as f64
        }
    }

    /// Returns the horizontal position of the operation at `position`, in percent.
    pub fn x(&self, position: usize) -> f64 {
        self.axis.x(self.time(position))
    }

    /// Formats a distance on the axis.
    pub fn format_length(&self, length: f64) -> String {
        if !self.has_times {
            return format!("{length:.0} ops");
        }
        let (number, unit) = match length {
            ..1e3 => return format!("{length:.0} ns"),
            ..1e6 => (length / 1e3, "µs"),
            ..1e9 => (length / 1e6, "ms"),
            ..120e9 => (length / 1e9, "s"),
            _ => (length / 60e9, "min"),
        };
        format!("{number:.*} {unit}", usize::from(number < 9.95))
    }

    /// Expands a name such as `p7`, which looks like a partition, to "producer 7".
    pub fn client_name(&self, client: &str) -> String {
        let expanded = self.history.header().and_then(|header| {
            let role = header.clients.get(client)?.role.as_ref()?;
            let number: u32 = client.strip_prefix(role.get(..1)?)?.parse().ok()?;
            Some(format!("{role} {number}"))
        });
        expanded.unwrap_or_else(|| client.to_owned())
    }
}
