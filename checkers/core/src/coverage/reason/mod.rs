//! Why something was not tested.
//!
//! A checker or a command reports a [`Reason`] with the facts that belong to it, and writes no sentence
//! itself. `table.rs` has the words of every reason, so that they can be read and kept consistent together.

/// Declares [`Reason`] with one variant per row.
///
/// A row has the variant, a clause that says what was not tested, and optionally a sentence that says how
/// to test it. Both are format strings over the fields of the variant, and neither has a final period.
macro_rules! reasons {
    ($($name:ident $({ $($field:ident: $type:ty),+ })? => $missing:literal $(, fix $fix:literal)?;)+) => {
        /// Why a result does not cover something. It is displayed as a clause without a final period.
        #[derive(Debug, Clone, PartialEq, Eq)]
        pub enum Reason {$(
            #[doc = concat!("Reads \"", $missing, "\".")]
            $name $({$(
                #[doc = concat!("Replaces `{", stringify!($field), "}`.")]
                $field: $type,
            )+})?,
        )+}

        impl std::fmt::Display for Reason {
            #[expect(unused_variables, reason = "some fields are only for the recommendation")]
            fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                match self {$(
                    Self::$name $({ $($field),+ })? => out.write_fmt(format_args!($missing)),
                )+}
            }
        }

        impl Reason {
            /// Returns a sentence that says how to test it, if that is known and the clause does not say it.
            #[expect(unused_variables, reason = "a recommendation need not use every field")]
            pub fn recommendation(&self) -> Option<String> {
                match self {$(
                    Self::$name $({ $($field),+ })? => recommendation!($($fix)?),
                )+}
            }
        }
    };
}

/// Formats the recommendation of a row, if it has one.
macro_rules! recommendation {
    () => {
        None
    };
    ($fix:literal) => {
        Some(std::fmt::format(format_args!($fix)))
    };
}

mod table;

pub use self::table::Reason;

impl Reason {
    /// Passes on a reason that is already in words, such as the one in the stored result of a run.
    pub fn quoted(text: impl Into<String>) -> Self {
        Self::Quoted { text: text.into() }
    }
}
