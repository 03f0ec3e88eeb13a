//! Enumerates sequences of choices in which later options depend on earlier choices.

/// The choices made in the current pass.
#[derive(Debug)]
pub(super) struct Choices {
    /// The chosen index and the number of options at each decision point.
    picked: Vec<(usize, usize)>,
    next: usize,
}

impl Choices {
    pub fn new() -> Self {
        Self {
            picked: Vec::new(),
            next: 0,
        }
    }

    /// Returns the index to use at the next decision point, which has `options` alternatives.
    pub fn pick(&mut self, options: usize) -> usize {
        if self.next == self.picked.len() {
            self.picked.push((0, options));
        }
        let (choice, _) = self.picked[self.next];
        self.next += 1;
        choice
    }

    /// Advances to the next combination. Returns false after the last one.
    pub fn advance(&mut self) -> bool {
        self.next = 0;
        while let Some((picked, options)) = self.picked.pop() {
            if picked + 1 < options {
                self.picked.push((picked + 1, options));
                return true;
            }
        }
        false
    }
}
