//! Enumerates the subsets of available adds that have a given sum.

use crate::search::register::Usages;

/// Pending adds of the same amount that will be acknowledged, in completion order.
#[derive(Debug, Default, Clone)]
pub(super) struct PendingAdds {
    pub amount: i128,
    pub slots: Vec<u32>,
}

/// A subset of adds: the slots of acknowledged adds, and the usage of indeterminate ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Subset {
    pub slots: u64,
    pub used: u32,
}

/// Enumerates subsets with a target sum, the most promising first.
pub(super) struct SubsetSearch<'a> {
    pub open: &'a [PendingAdds],
    /// For each class of indeterminate adds, the amount and the number invoked so far.
    pub classes: &'a [(i128, u32)],
    pub usages: &'a mut Usages,
    /// The minimum and maximum sum of the groups from each index onward.
    reach: Vec<(i128, i128)>,
    pub steps: u64,
    pub limit: u64,
}

impl<'a> SubsetSearch<'a> {
    pub fn new(
        open: &'a [PendingAdds],
        classes: &'a [(i128, u32)],
        used: u32,
        usages: &'a mut Usages,
        limit: u64,
    ) -> Self {
        let counts = open
            .iter()
            .map(|open| (open.amount, open.slots.len() as u32));
        let left = (0..).zip(classes).map(|(class, &(amount, started))| {
            (amount, started - usages.count(used, class).min(started))
        });
        let all: Vec<(i128, u32)> = counts.chain(left).collect();
        let mut reach = vec![(0, 0); all.len() + 1];
        for (at, (amount, count)) in all.iter().enumerate().rev() {
            let upper_bound = amount * i128::from(*count);
            let (low, high) = reach[at + 1];
            reach[at] = (low + upper_bound.min(0), high + upper_bound.max(0));
        }
        Self {
            open,
            classes,
            usages,
            reach,
            steps: 0,
            limit,
        }
    }

    /// Calls `found` for each subset. Returns false if `found` returned false or the budget ran
    /// out.
    pub fn each(
        &mut self,
        target: i128,
        from: Subset,
        found: &mut impl FnMut(Subset) -> bool,
    ) -> bool {
        self.from(0, target, from, found)
    }

    fn from(
        &mut self,
        at: usize,
        target: i128,
        taken: Subset,
        found: &mut impl FnMut(Subset) -> bool,
    ) -> bool {
        self.steps += 1;
        if self.steps > self.limit {
            return false;
        }
        let (low, high) = self.reach[at];
        if target < low || target > high {
            return true;
        }
        if target == 0 {
            // Any further adds would sum to zero, and can be applied later instead.
            return found(taken);
        }
        match self.open.get(at) {
            Some(open) => {
                // Try larger subsets first, and prefer the adds that complete soonest.
                for count in (0..=open.slots.len()).rev() {
                    let bits = bits_of(&open.slots[..count]);
                    let next = Subset {
                        slots: taken.slots | bits,
                        ..taken
                    };
                    let left = target - open.amount * count as i128;
                    if !self.from(at + 1, left, next, found) {
                        return false;
                    }
                }
                true
            }
            None => self.classes_from(at, target, taken, found),
        }
    }

    fn classes_from(
        &mut self,
        at: usize,
        target: i128,
        taken: Subset,
        found: &mut impl FnMut(Subset) -> bool,
    ) -> bool {
        let class = (at - self.open.len()) as u32;
        let Some(&(amount, started)) = self.classes.get(class as usize) else {
            return true;
        };
        // Prefer an acknowledged add of the same amount, because it must be applied anyway.
        let mut acknowledged = self.open.iter().filter(|open| open.amount == amount);
        let has_better = acknowledged.any(|open| bits_of(&open.slots) & !taken.slots != 0);
        let mut next = taken;
        let mut left = target;
        loop {
            if !self.from(at + 1, left, next, found) {
                return false;
            }
            if has_better || self.usages.count(next.used, class) >= started {
                return true;
            }
            next.used = self.usages.with(next.used, class);
            left -= amount;
        }
    }
}

fn bits_of(slots: &[u32]) -> u64 {
    slots.iter().fold(0, |bits, slot| bits | 1_u64 << slot)
}
