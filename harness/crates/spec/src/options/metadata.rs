//! Option metadata, and the macro that derives it and the option types from one declaration.

/// The name, syntax and documentation of an option.
#[derive(Clone, Copy, Debug)]
pub struct OptionInfo {
    /// The long name without dashes, which is also the key in TOML files.
    pub name: &'static str,
    /// The help text. Its first sentence is the summary.
    pub help: &'static str,
    /// The section of the help that lists the option.
    pub heading: &'static str,
    /// The default value, if it is fixed.
    pub default: Option<&'static str>,
    /// The placeholder for the value in the help, or `None` for a boolean flag.
    pub value_name: Option<&'static str>,
    /// The accepted values, if they form a fixed set.
    pub choices: &'static [&'static str],
    /// Whether the short help lists the option.
    pub is_common: bool,
    /// Whether the option applies to every system and workload.
    pub is_generic: bool,
    /// Whether the option has a flag of its own. The others are set in a file or with `--set`.
    pub has_flag: bool,
    pub(super) syntax: Syntax,
}

/// The form of an option's value, which decides what a comma or a TOML array means.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Syntax {
    /// A number, name or path. Commas and arrays separate values to compare.
    Word,
    /// A list, whose items commas and arrays separate.
    List,
    /// Free text, which may contain commas.
    Text,
    /// A list if the value has `NAME=VALUE` pairs, and otherwise a word.
    WordOrPairs,
}

/// Describes a boolean option, which is written `--name` or `--name=BOOL`.
pub(super) const fn switch() -> OptionInfo {
    OptionInfo {
        name: "",
        help: "",
        heading: "",
        default: None,
        value_name: None,
        choices: &[],
        is_common: false,
        is_generic: false,
        has_flag: true,
        syntax: Syntax::Word,
    }
}

/// Describes an option that requires a value.
pub(super) const fn value(value_name: &'static str) -> OptionInfo {
    OptionInfo {
        value_name: Some(value_name),
        ..switch()
    }
}

impl OptionInfo {
    /// Returns whether the option is a boolean whose value defaults to `true` when omitted.
    pub fn is_boolean(&self) -> bool {
        self.value_name.is_none()
    }

    /// Returns the form of the value `text`.
    pub(super) fn syntax_of(&self, text: &str) -> Syntax {
        match self.syntax {
            Syntax::WordOrPairs if text.contains('=') => Syntax::List,
            Syntax::WordOrPairs => Syntax::Word,
            syntax => syntax,
        }
    }

    pub(super) const fn one_of(mut self, choices: &'static [&'static str]) -> Self {
        self.choices = choices;
        self
    }

    pub(super) const fn list(mut self) -> Self {
        self.syntax = Syntax::List;
        self
    }

    pub(super) const fn text(mut self) -> Self {
        self.syntax = Syntax::Text;
        self
    }

    pub(super) const fn word_or_pairs(mut self) -> Self {
        self.syntax = Syntax::WordOrPairs;
        self
    }

    pub(super) const fn common(mut self) -> Self {
        self.is_common = true;
        self
    }

    pub(super) const fn tuning(mut self) -> Self {
        self.has_flag = false;
        self
    }

    pub(super) const fn generic(mut self) -> Self {
        self.is_generic = true;
        self
    }
}

/// Defines `Options`, `Key` and `Setting` from sections of the following form. Without a default, the
/// field is an `Option`.
///
/// ```text
/// "Heading" {
///     /// Help text
///     Variant field: Type = "default" => "option-name", parser, value("PLACEHOLDER");
/// }
/// ```
macro_rules! declare_options {
    (@type $type:ty) => { Option<$type> };
    (@type $type:ty, $default:literal) => { $type };
    (@initial $parser:expr) => { None };
    (@initial $parser:expr, $default:literal) => { $parser($default).expect("declared defaults are valid") };
    ($($heading:literal {$(
        $(#[doc = $help:literal])+
        $variant:ident $field:ident: $type:ty $(= $default:literal)? => $name:literal, $parser:expr, $info:expr;
    )+})+) => {
        /// The value of every test option. The serialized form lists them as `NAME=VALUE`.
        #[derive(Clone, Debug)]
        pub struct Options {
            $($($(#[doc = $help])+ pub $field: declare_options!(@type $type $(, $default)?),)+)+
        }

        /// Identifies an option.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Key {
            $($($(#[doc = $help])+ $variant,)+)+
        }

        /// One option with its value.
        #[derive(Clone, Debug)]
        pub enum Setting {
            $($($(#[doc = $help])+ $variant($type),)+)+
        }

        impl Default for Options {
            fn default() -> Self {
                Self { $($($field: declare_options!(@initial $parser $(, $default)?),)+)+ }
            }
        }

        impl Options {
            /// Assigns one option. Conflicts are not checked.
            pub fn set(&mut self, setting: Setting) {
                match setting { $($(Setting::$variant(value) => self.$field = value.into(),)+)+ }
            }

            /// Returns an option's value, if it has one.
            pub fn get(&self, key: Key) -> Option<Setting> {
                match key { $($(Key::$variant => Option::<$type>::from(self.$field.clone()).map(Setting::$variant),)+)+ }
            }
        }

        impl Key {
            /// Every option, in help order.
            pub const ALL: &[Key] = &[$($(Key::$variant,)+)+];

            /// Returns the option's name, syntax and documentation.
            pub fn info(self) -> &'static OptionInfo {
                const ALL: &[OptionInfo] = &[$($(OptionInfo {
                    name: $name,
                    help: concat!($($help),+).trim_ascii(),
                    heading: $heading,
                    $(default: Some($default),)?
                    ..$info
                },)+)+];
                &ALL[self as usize]
            }

            /// Parses a value of this option.
            ///
            /// # Errors
            /// The reason that `text` is invalid, without the option's name.
            pub fn parse(self, text: &str) -> Result<Setting, ValueError> {
                match self { $($(Key::$variant => Ok(Setting::$variant($parser(text)?)),)+)+ }
            }
        }

        impl Setting {
            /// Returns the option.
            pub fn key(&self) -> Key {
                match self { $($(Setting::$variant(_) => Key::$variant,)+)+ }
            }

            /// Returns the value in the syntax that [`Key::parse`] accepts, with any secrets.
            pub(crate) fn exposed_text(&self) -> String {
                match self { $($(Setting::$variant(value) => value.text(),)+)+ }
            }
        }
    };
}

pub(super) use declare_options;
