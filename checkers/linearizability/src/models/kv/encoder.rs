//! Encodes one interpretation of a key's gets, puts and appends as register ops.

use super::choices::Choices;
use super::fragments::{EMPTY, Fragments};
use super::parse::{Entry, Kind};
use crate::search::register::{NEVER, NONE, RegisterOp};

/// The strings that grew from one put, or from the empty string.
struct Chain<'h> {
    put: Option<u32>,
    longest: &'h str,
    /// The length and the register value of each known prefix.
    prefixes: Vec<(u32, u32)>,
    /// The latest invocation of any op in the chain so far.
    latest_begin: u32,
}

/// Assigns register values to ops, one get at a time.
pub(super) struct Encoder<'a, 'h> {
    fragments: &'a Fragments<'h>,
    entries: &'a [Entry<'h>],
    ops: Vec<RegisterOp>,
    /// The index in `ops` of each invoked entry.
    op_index: &'a [u32],
    choices: &'a mut Choices,
    /// The chain of each observed put.
    chain_of: Vec<u32>,
    chains: Vec<Chain<'h>>,
    values: u32,
}

impl<'a, 'h> Encoder<'a, 'h> {
    pub fn new(
        fragments: &'a Fragments<'h>,
        entries: &'a [Entry<'h>],
        ops: Vec<RegisterOp>,
        op_index: &'a [u32],
        choices: &'a mut Choices,
    ) -> Self {
        Self {
            fragments,
            entries,
            ops,
            op_index,
            choices,
            chain_of: vec![NONE; entries.len()],
            chains: vec![Chain {
                put: None,
                longest: "",
                prefixes: vec![(0, EMPTY)],
                latest_begin: 0,
            }],
            values: EMPTY + 1,
        }
    }

    /// Returns the ops with their values assigned.
    pub fn run(mut self, indices: &[u32]) -> Vec<RegisterOp> {
        // Process gets in completion order, so that a conflict is reported on the later one.
        let mut gets: Vec<usize> = (0..indices.len())
            .filter(|&at| self.entries[indices[at] as usize].kind == Kind::Get)
            .collect();
        gets.sort_unstable_by_key(|&at| self.ops[at].ret);
        for at in gets {
            let text = self.entries[indices[at] as usize].text;
            let value = self.value_of(at, text);
            self.ops[at].from = value.unwrap_or_else(|| self.fresh());
        }
        for (at, &index) in indices.iter().enumerate() {
            let is_write = self.entries[index as usize].kind != Kind::Get;
            if is_write && self.ops[at].to == NONE {
                self.ops[at].to = self.fresh();
            }
        }
        self.ops
    }

    fn fresh(&mut self) -> u32 {
        self.values += 1;
        self.values - 1
    }

    /// Returns the index of an entry's op, if it was invoked.
    fn started(&self, entry: u32) -> Option<usize> {
        let op_index = self.op_index[entry as usize];
        (op_index != NONE).then_some(op_index as usize)
    }

    /// Returns the register value for `text`, or `None` if no puts and appends can produce it.
    fn value_of(&mut self, get: usize, text: &'h str) -> Option<u32> {
        let at = if text.is_empty() {
            0
        } else {
            self.chain_for(get, text)?
        };
        let chain = &mut self.chains[at];
        if text.len() > chain.longest.len() {
            if !text.starts_with(chain.longest) {
                return None;
            }
            let value = self.grow(at, get, text)?;
            let begin = self.ops[get].inv;
            let chain = &mut self.chains[at];
            chain.latest_begin = chain.latest_begin.max(begin);
            return Some(value);
        }
        if !chain.longest.starts_with(text) {
            return None;
        }
        let length = text.len() as u32;
        let prefix = chain
            .prefixes
            .binary_search_by_key(&length, |(length, _)| *length);
        let (_, value) = chain.prefixes[prefix.ok()?];
        chain.latest_begin = chain.latest_begin.max(self.ops[get].inv);
        Some(value)
    }

    /// Returns the chain of the put that `text` starts with, or the initial chain.
    fn chain_for(&mut self, get: usize, text: &'h str) -> Option<usize> {
        let (piece, writers) = self.fragments.first_piece(text)?;
        let mut starts: Vec<Option<u32>> = Vec::new();
        for &writer in writers {
            let is_put = self.entries[writer as usize].kind == Kind::Put;
            let start = is_put.then_some(writer);
            if self.started(writer).is_some() && !starts.contains(&start) {
                starts.push(start);
            }
        }
        let possible = |start: &Option<u32>| {
            let had_begun = start.is_none_or(|put| self.ops_of(put).inv <= self.ops[get].ret);
            had_begun && !self.put_between(*start, self.ops[get].inv)
        };
        let left: Vec<Option<u32>> = starts.iter().copied().filter(possible).collect();
        let starts = if left.is_empty() { starts } else { left };
        let start = match starts.as_slice() {
            [] => return None,
            [single] => *single,
            several => several[self.choices.pick(several.len())],
        };
        Some(start.map_or(0, |put| self.chain_after(piece, put)))
    }

    fn ops_of(&self, entry: u32) -> RegisterOp {
        let never_begun = RegisterOp {
            inv: NEVER,
            ret: NEVER,
            from: NONE,
            to: NONE,
        };
        self.started(entry).map_or(never_begun, |at| self.ops[at])
    }

    /// Returns whether a put definitely occurred between the start of a chain and `begin`.
    fn put_between(&self, start: Option<u32>, begin: u32) -> bool {
        let after = start.map_or(0, |put| self.ops_of(put).ret);
        let mut puts = self
            .fragments
            .puts
            .iter()
            .filter(|put| Some(**put) != start);
        puts.any(|&put| {
            let put = self.ops_of(put);
            put.ret < begin && (start.is_none() || after < put.inv)
        })
    }

    /// Returns the chain that starts with `put`, creating it if necessary.
    fn chain_after(&mut self, piece: &'h str, put: u32) -> usize {
        if self.chain_of[put as usize] == NONE {
            self.chain_of[put as usize] = self.chains.len() as u32;
            let value = self.fresh();
            let op = self.op_index[put as usize] as usize;
            self.ops[op].to = value;
            self.chains.push(Chain {
                put: Some(put),
                longest: piece,
                prefixes: vec![(piece.len() as u32, value)],
                latest_begin: self.ops[op].inv,
            });
        }
        self.chain_of[put as usize] as usize
    }

    /// Splits the rest of `text` into appends. Extends the chain only if all of it can be split.
    fn grow(&mut self, chain: usize, get: usize, text: &'h str) -> Option<u32> {
        let mut length = self.chains[chain].longest.len();
        let mut begin = self.chains[chain].latest_begin;
        let mut appends: Vec<(u32, usize)> = Vec::new();
        while length < text.len() {
            let (piece, writers) = self.fragments.first_piece(&text[length..])?;
            let op = self.append_for(chain, get, writers, begin, &appends)?;
            begin = begin.max(self.ops[op].inv);
            length += piece.len();
            appends.push((length as u32, op));
        }
        for (length, op) in appends {
            let value = self.fresh();
            let prefixes = &mut self.chains[chain].prefixes;
            let before = prefixes.last().map_or(EMPTY, |(_, value)| *value);
            prefixes.push((length, value));
            self.ops[op].from = before;
            self.ops[op].to = value;
        }
        self.chains[chain].longest = text;
        self.chains[chain].latest_begin = begin;
        self.chains[chain].prefixes.last().map(|(_, value)| *value)
    }

    /// Picks the next append of the chain from `writers`. `begin` is the chain's latest invocation.
    fn append_for(
        &mut self,
        chain: usize,
        get: usize,
        writers: &[u32],
        begin: u32,
        taken: &[(u32, usize)],
    ) -> Option<usize> {
        let free = |&writer: &u32| {
            let op = self.started(writer)?;
            let is_append = self.entries[writer as usize].kind == Kind::Append;
            let is_free = self.ops[op].to == NONE && taken.iter().all(|(_, other)| *other != op);
            (is_append && is_free).then_some(op)
        };
        let all: Vec<usize> = writers.iter().filter_map(free).collect();
        if let [] | [_] = all.as_slice() {
            return all.first().copied();
        }
        let start = self.chains[chain].put;
        let possible = |&op: &usize| {
            let op = &self.ops[op];
            let in_time = op.inv <= self.ops[get].ret && op.ret >= begin;
            in_time && !self.put_between(start, op.inv)
        };
        let left: Vec<usize> = all.iter().copied().filter(possible).collect();
        let left = if left.is_empty() { all } else { left };
        match left.as_slice() {
            [single] => Some(*single),
            several => Some(several[self.choices.pick(several.len())]),
        }
    }
}
