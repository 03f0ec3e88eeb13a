//! The macro behind the tables of anomalies and of causes.

/// Declares an enum with one variant per row, and an enum of the families that the rows are grouped in.
///
/// A row is a comment of one line, a name, and a call for each column that differs from the default.
/// It stands for `Row::new(family, comment)` with those calls, where `Row` is the caller's own type.
macro_rules! table {
    (
        $(#[$family_attribute:meta])*
        $Family:ident;

        $(#[$attribute:meta])*
        $Enum:ident {$(
            $(#[$family_doc:meta])*
            $family:ident {$(
                #[doc = $description:literal]
                $(#[$row_attribute:meta])*
                $row:ident $(.$column:ident($($value:expr),*))*;
            )+}
        )+}

        $($(#[$other_attribute:meta])* $Other:ident($Content:ty) = $other_row:expr;)?
    ) => {
        $(#[$family_attribute])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum $Family {
            $($(#[$family_doc])* $family,)+
        }

        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        $(#[$attribute])*
        pub enum $Enum {
            $($(#[doc = $description] $(#[$row_attribute])* $row,)+)+
            $($(#[$other_attribute])* $Other($Content),)?
        }

        impl $Enum {
            /// The variants that have a row, in the order of the table.
            pub const ROWS: &[Self] = &[$($(Self::$row,)+)+];

            pub(super) fn row(self) -> &'static Row {
                match self {
                    $($(Self::$row => &const {
                        Row::new($Family::$family, $description.trim_ascii())$(.$column($($value),*))*
                    },)+)+
                    $(Self::$Other(_) => &$other_row,)?
                }
            }
        }
    };
}

pub(crate) use table;
