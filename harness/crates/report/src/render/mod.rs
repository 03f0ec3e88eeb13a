//! Converts documents to each output format. Every renderer escapes its input.

mod csv;
pub mod html;
mod junit;
pub mod layout;
mod markdown;
mod terminal;

pub use self::csv::csv;
pub(crate) use self::csv::write_csv;
pub use html::html;
pub use junit::junit;
pub use markdown::{markdown, markdown_blocks};
pub use terminal::{one_screen, paint, terminal, terminal_blocks};
