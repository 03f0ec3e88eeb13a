//! Tables and their cells.

use std::ops::RangeBounds;

/// Builds a table row from any mix of strings and [`Cell`]s.
#[macro_export]
macro_rules! row {
    ($($cell:expr),* $(,)?) => {
        vec![$($crate::document::Cell::from($cell)),*]
    };
}

/// A table with one header row.
#[derive(Debug, Clone, Default)]
pub struct Table {
    pub(crate) header: Vec<String>,
    pub(crate) right_aligned: Vec<bool>,
    pub(crate) rows: Vec<Vec<Cell>>,
    /// The number of leading columns that identify a row. A table that is too wide for the
    /// terminal is split into parts, and each part repeats these columns. The default is 1.
    pub key_columns: usize,
    /// The HTML layout on a phone.
    pub narrow_layout: NarrowLayout,
}

/// The layout of an HTML table on a narrow screen.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum NarrowLayout {
    /// Each row becomes a grid of labeled values.
    #[default]
    Grid,
    /// Each row becomes a wrapped line of labeled values.
    Inline,
    /// The table keeps its columns and scrolls horizontally.
    Scroll,
}

impl Table {
    /// Returns an empty table with left-aligned columns.
    pub fn new(header: &[impl AsRef<str>]) -> Self {
        Self {
            header: header.iter().map(|name| name.as_ref().into()).collect(),
            right_aligned: vec![false; header.len()],
            key_columns: 1,
            ..Self::default()
        }
    }

    /// Right-aligns the columns with these indices.
    pub fn align_right(mut self, columns: impl RangeBounds<usize>) -> Self {
        for (index, is_right) in self.right_aligned.iter_mut().enumerate() {
            *is_right |= columns.contains(&index);
        }
        self
    }

    /// Appends a row, padded or truncated to the number of columns.
    pub fn push(&mut self, mut row: Vec<Cell>) {
        row.resize_with(self.header.len(), Cell::default);
        self.rows.push(row);
    }

    /// Returns a copy that has only the columns whose index satisfies `keep`.
    pub fn select(&self, keep: &dyn Fn(usize) -> bool) -> Self {
        fn filter<T: Clone>(row: &[T], keep: &dyn Fn(usize) -> bool) -> Vec<T> {
            let kept = row.iter().enumerate().filter(|(index, _)| keep(*index));
            kept.map(|(_, value)| value.clone()).collect()
        }
        Self {
            header: filter(&self.header, keep),
            right_aligned: filter(&self.right_aligned, keep),
            rows: self.rows.iter().map(|row| filter(row, keep)).collect(),
            ..*self
        }
    }
}

/// A formatted value in a table or fact. Any string converts to a cell.
#[derive(Debug, Clone, Default)]
pub struct Cell {
    pub(crate) text: String,
    pub(crate) link: Option<String>,
    pub(crate) id: Option<String>,
    pub(crate) is_alert: bool,
}

impl Cell {
    /// Links the cell to a relative path or a fragment in HTML. `target` must be trusted.
    pub fn link(mut self, target: impl Into<String>) -> Self {
        self.link = Some(target.into());
        self
    }

    /// Highlights the value as a problem if `condition` holds.
    pub fn alert_if(mut self, condition: bool) -> Self {
        self.is_alert = condition;
        self
    }
}

impl<T: Into<String>> From<T> for Cell {
    fn from(text: T) -> Self {
        Self {
            text: text.into(),
            ..Self::default()
        }
    }
}
