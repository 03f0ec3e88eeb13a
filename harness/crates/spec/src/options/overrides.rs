//! The options that one source sets, such as the command line or a scenario file.

use std::str::FromStr;

use plimsoll_checkers::shell_quote;
use plimsoll_engine::usage::UsageError;
use plimsoll_systems::{BrokerConfig, SystemChoice};
use serde::{Deserialize, Serialize};

use super::declarations::{Key, Options, Setting};
use crate::invocation::Invocation;

/// Options that a campaign chooses for each of its runs.
pub const PER_RUN_OPTIONS: [Key; 3] = [Key::Seed, Key::Out, Key::Format];

/// Settings in the order given, with at most one for each option.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Overrides(Vec<Setting>);

impl Overrides {
    /// Returns the setting of an option.
    pub fn get(&self, key: Key) -> Option<&Setting> {
        self.iter().find(|setting| setting.key() == key)
    }

    /// Returns whether the option is set.
    pub fn contains(&self, key: Key) -> bool {
        self.get(key).is_some()
    }

    /// Returns the first of `keys` that is set.
    pub fn first_of(&self, keys: &[Key]) -> Option<Key> {
        keys.iter().copied().find(|key| self.contains(*key))
    }

    /// Iterates over the settings.
    pub fn iter(&self) -> impl Iterator<Item = &Setting> {
        self.0.iter()
    }

    /// Sets an option. An option that is already set keeps its position.
    pub fn set(&mut self, setting: Setting) {
        match self.0.iter_mut().find(|other| other.key() == setting.key()) {
            Some(existing) => *existing = setting,
            None => self.0.push(setting),
        }
    }

    /// Returns these overrides with one option added or replaced.
    #[must_use]
    pub fn with(mut self, setting: Setting) -> Self {
        self.set(setting);
        self
    }

    /// Returns these overrides with all of `others` added or replaced.
    #[must_use]
    pub fn with_all(self, others: &Overrides) -> Self {
        others.iter().cloned().fold(self, Self::with)
    }

    /// Like [`Self::with_all`], but lists of Kafka settings are combined.
    #[must_use]
    pub fn merged(self, others: &Overrides) -> Self {
        others.iter().fold(self, |all, added| {
            let merged = all.get(added.key()).and_then(|old| {
                let (old, new) = (old.pairs()?, added.pairs()?);
                let both = new
                    .iter()
                    .fold(old, |pairs, (name, value)| pairs.with(name, value));
                added.key().parse(&both.to_pairs()).ok()
            });
            all.with(merged.unwrap_or_else(|| added.clone()))
        })
    }

    /// Returns the settings as `NAME=VALUE`, with one for each entry of a list of Kafka settings.
    pub fn parts(&self) -> Vec<String> {
        let parts = |setting: &Setting| match setting.pairs() {
            Some(pairs) => Vec::from_iter(pairs.iter().map(|(name, value)| {
                let pair = BrokerConfig::default().with(name, value);
                format!("{}={}", setting.key().name(), pair.to_pairs())
            })),
            None => vec![setting.to_string()],
        };
        self.iter().flat_map(parts).collect()
    }

    /// Returns these overrides without the options in `keys`.
    #[must_use]
    pub fn without(mut self, keys: &[Key]) -> Self {
        self.0.retain(|setting| !keys.contains(&setting.key()));
        self
    }

    /// Adds the numbers of nodes that a list of sites implies, unless they are set.
    #[must_use]
    pub fn with_implied_nodes(mut self) -> Self {
        let counts = match self.get(Key::Sites) {
            Some(Setting::Sites(sites)) => sites.node_counts(),
            _ => None,
        };
        if let Some((brokers, controllers)) = counts {
            for setting in [Setting::Nodes(brokers), Setting::Controllers(controllers)] {
                if !self.contains(setting.key()) {
                    self.set(setting);
                }
            }
        }
        self
    }

    /// Returns the declared defaults with these settings, without a scenario or any validation.
    pub fn options(&self) -> Options {
        self.iter().cloned().collect()
    }

    /// Returns the shell command that a report suggests for running `subcommand` with these options.
    /// A test of a scenario is written as `plimsoll scenario NAME`.
    pub fn command_line(&self, subcommand: &str) -> String {
        let invocation = Invocation::current();
        if subcommand != "test" {
            return invocation.command(subcommand) + &self.flags();
        }
        // Only the runs of a campaign have a timeout.
        let test = self.clone().without(&[Key::RunTimeout]);
        match self.get(Key::Scenario).map(Setting::text) {
            // An argument that starts with a dash would be read as a flag.
            Some(name) if !name.starts_with('-') => {
                let command = invocation.command("scenario");
                let others = test.without(&[Key::Scenario]).flags();
                format!("{command} {}{others}", shell_quote(&name))
            }
            _ => invocation.command(subcommand) + &test.flags(),
        }
    }

    /// Returns the command that repeats a run, without its output options.
    pub fn replay_command(&self, seed: u64) -> String {
        let overrides = self.clone().without(&PER_RUN_OPTIONS);
        overrides
            .with(Setting::Seed(seed))
            .command_line(self.subcommand())
    }

    /// Returns the subcommand that runs one test with these options.
    pub fn subcommand(&self) -> &'static str {
        if self.contains(Key::BootstrapServer) {
            "watch"
        } else if self.options().workload.is_external() {
            "up"
        } else {
            "test"
        }
    }

    /// Returns the settings as flags, each after a space, for display.
    pub fn flags(&self) -> String {
        flags(self.iter())
    }
}

impl Setting {
    /// Returns the entries of a list of Kafka settings, unless they are in a file.
    fn pairs(&self) -> Option<BrokerConfig> {
        let lists = [Key::BrokerConfig, Key::TopicConfig, Key::ClientConfig];
        if !lists.contains(&self.key()) {
            return None;
        }
        BrokerConfig::parse(&self.text()).ok()
    }

    /// Returns whether the setting selects a part that the running program supplies itself.
    pub fn is_custom(&self) -> bool {
        match self {
            Self::System(system) => *system == SystemChoice::CUSTOM,
            Self::Workload(workload) => workload.properties().is_supplied,
            _ => false,
        }
    }
}

pub(super) fn flags<'a>(settings: impl Iterator<Item = &'a Setting>) -> String {
    let flag = |setting: &Setting| {
        let key = setting.key();
        let text = setting.text();
        let info = key.info();
        if !info.has_flag {
            format!(" --set {}", shell_quote(&setting.to_string()))
        } else if info.is_boolean() && text == "true" {
            format!(" {key}")
        } else if info.is_boolean() || text.starts_with('-') {
            format!(" {key}={}", shell_quote(&text))
        } else {
            format!(" {key} {}", shell_quote(&text))
        }
    };
    settings
        .filter(|setting| !setting.is_custom())
        .map(flag)
        .collect()
}

/// The last setting of a repeated option wins.
impl FromIterator<Setting> for Overrides {
    fn from_iter<I: IntoIterator<Item = Setting>>(settings: I) -> Self {
        settings.into_iter().fold(Self::default(), Self::with)
    }
}

/// Parses `NAME=VALUE` settings that are separated by whitespace, for tests and benchmarks.
impl FromStr for Overrides {
    type Err = UsageError;

    fn from_str(text: &str) -> Result<Self, UsageError> {
        text.split_whitespace()
            .map(|word| Ok(word.parse::<Setting>()?))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_argument_with_a_line_break_is_quoted_on_one_line() {
        let arg = "it's\nPASSED: a\\n $HOME";
        let command = format!("printf %s {}", shell_quote(arg));
        assert!(!command.contains('\n'), "{command}");
        let output = std::process::Command::new("bash")
            .args(["-c", &command])
            .output();
        assert_eq!(output.unwrap().stdout, arg.as_bytes());
    }

    #[test]
    fn merging_combines_lists_and_replaces_other_values() {
        let parse = |text: &str| text.parse::<Overrides>().unwrap();
        let merged =
            parse("rate=1 topic-config=a=1,b=[2,3]").merged(&parse("rate=2 topic-config=a=4"));
        assert_eq!(
            merged.parts(),
            ["rate=2", "topic-config=b=[2,3]", "topic-config=a=4"]
        );
    }

    #[test]
    fn the_replay_command_is_quoted_and_omits_output_options() {
        let given: Overrides = "seed=3 out=x run-timeout=9s format=json strict elr=false keys=2"
            .parse()
            .unwrap();
        assert_eq!(
            given
                .with(Setting::Scenario("my file's".into()))
                .replay_command(7),
            "plimsoll scenario 'my file'\\''s' --strict --elr=false --set keys=2 --seed 7"
        );
    }
}
