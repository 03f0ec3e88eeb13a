//! Converts a key's history into register histories, one for each interpretation of its strings.

use super::choices::Choices;
use super::encoder::Encoder;
use super::fragments::{EMPTY, Fragments};
use super::parse::{Entry, Kind};
use crate::search::register::{NEVER, NONE, RegisterOp, ZoneResult, unique};

/// The maximum number of interpretations to try.
const MAX_INTERPRETATIONS: usize = 4_096;

/// The register encodings of a history prefix.
pub(super) struct Interpretations {
    /// Index of each op in the entries.
    pub indices: Vec<u32>,
    /// One linearizable interpretation, or all interpretations if none is linearizable.
    pub interpretations: Vec<Vec<RegisterOp>>,
}

/// Encodes the ops up to and including `moment`. Returns `None` if there are too many
/// interpretations.
pub(super) fn interpretations(
    fragments: &Fragments<'_>,
    entries: &[Entry<'_>],
    moment: u32,
) -> Option<Interpretations> {
    let mut blank = Vec::with_capacity(entries.len());
    let mut indices = Vec::with_capacity(entries.len());
    let mut op_index = vec![NONE; entries.len()];
    for (at, entry) in (0..).zip(entries) {
        let ret = if entry.ret <= moment {
            entry.ret
        } else {
            NEVER
        };
        if entry.invoked > moment || (entry.kind == Kind::Get && ret == NEVER) {
            continue;
        }
        op_index[at as usize] = blank.len() as u32;
        indices.push(at);
        let inv = entry.invoked;
        let (from, to) = (NONE, NONE);
        blank.push(RegisterOp { inv, ret, from, to });
    }
    let mut choices = Choices::new();
    let mut invalid = Vec::new();
    loop {
        let encoder = Encoder::new(fragments, entries, blank.clone(), &op_index, &mut choices);
        let ops = encoder.run(&indices);
        if let ZoneResult::Linearizable(_) = unique(&ops, EMPTY) {
            let interpretations = vec![ops];
            return Some(Interpretations {
                indices,
                interpretations,
            });
        }
        invalid.push(ops);
        if !choices.advance() {
            let interpretations = invalid;
            return Some(Interpretations {
                indices,
                interpretations,
            });
        }
        if invalid.len() >= MAX_INTERPRETATIONS {
            return None;
        }
    }
}
