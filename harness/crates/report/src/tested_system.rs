//! The `System` of a headline: what was tested, and the settings that the result depends on.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use plimsoll_console::text::{and_list, join, text_if};

/// The start of the built-in broker's name, which its version follows.
const BUILT_IN_BROKER: &str = "built-in broker";

/// What a run or a campaign tested. It is displayed as a few sentences, or as nothing if it is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TestedSystem {
    /// The name and version of each system.
    pub names: BTreeSet<String>,
    /// The settings that every run had, such as `acks=all`.
    pub settings: Vec<String>,
    /// The name and version of each client library.
    pub libraries: BTreeSet<String>,
    /// The topic of a compose project whose size and settings were tested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub like_topic: Option<String>,
    /// The defaults of the user's cluster that the tested topic does not have.
    pub overridden_defaults: Option<String>,
    /// The known bug that was enabled.
    pub bug: Option<String>,
    /// Whether the settings are those of a watch's probe topic, and not of the user's topics.
    pub is_probe_topic: bool,
}

impl TestedSystem {
    /// Returns the systems and libraries of all `runs`, with the settings that they have in common.
    pub fn common<'a>(runs: impl IntoIterator<Item = &'a Self>) -> Self {
        let mut runs = runs.into_iter();
        let mut common = runs.next().cloned().unwrap_or_default();
        for run in runs {
            common.names.extend(run.names.iter().cloned());
            common.libraries.extend(run.libraries.iter().cloned());
            common
                .settings
                .retain(|setting| run.settings.contains(setting));
            if common.overridden_defaults != run.overridden_defaults {
                common.overridden_defaults = None;
            }
            if common.like_topic != run.like_topic {
                common.like_topic = None;
            }
            if common.bug != run.bug {
                common.bug = None;
            }
        }
        common
    }

    /// Returns the name and version of the system, without its settings.
    pub fn name(&self) -> String {
        and_list(&present(&self.names))
    }

    /// Returns whether the built-in broker was tested, whose results a reader could take for Kafka's.
    pub(crate) fn has_built_in_broker(&self) -> bool {
        self.names
            .iter()
            .any(|name| name.starts_with(BUILT_IN_BROKER))
    }

    fn systems_sentence(&self) -> String {
        let names = present(&self.names);
        let each = text_if(names.len() > 1, "each ");
        let subject = if self.is_probe_topic {
            ". Its probe topic was tested"
        } else {
            ","
        };
        let with = format!("{subject} {each}with {}", and_list(&self.settings));
        let with = text_if(!self.settings.is_empty(), with);
        text_if(!names.is_empty(), format!("{}{with}.", and_list(&names)))
    }

    fn libraries_sentence(&self) -> String {
        match present(&self.libraries).as_slice() {
            [] => String::new(),
            [library] => format!("The client library is {library}."),
            several => format!("The client libraries are {}.", and_list(several)),
        }
    }
}

impl fmt::Display for TestedSystem {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut sentences = vec![
            self.systems_sentence(),
            text_if(
                self.has_built_in_broker(),
                "The built-in broker is not Kafka, whose downtimes and speeds differ.",
            ),
            self.libraries_sentence(),
        ];
        if let Some(topic) = &self.like_topic {
            sentences.push(format!(
                "The tested topic is modeled on the project's topic {topic}."
            ));
        }
        if let Some(defaults) = &self.overridden_defaults {
            sentences.push(format!(
                "The tested topic overrides this cluster's {defaults}, so a topic with the defaults can have another result."
            ));
        }
        if let Some(bug) = &self.bug {
            sentences.push(format!("A known bug was enabled with --bug {bug}."));
        }
        out.write_str(&join(sentences, " "))
    }
}

/// Returns `names` without the empty string, which stands for an unknown name.
fn present(names: &BTreeSet<String>) -> Vec<&String> {
    names.iter().filter(|name| !name.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn several_runs_have_all_their_software_and_only_their_common_settings() {
        let run = |name: &str, acks: &str, library: &str, bug: Option<&str>| TestedSystem {
            like_topic: None,
            names: [name.to_owned()].into(),
            settings: vec!["replication.factor=3".to_owned(), acks.to_owned()],
            libraries: [library.to_owned()].into(),
            overridden_defaults: None,
            bug: bug.map(str::to_owned),
            is_probe_topic: false,
        };
        let first = run("A 1", "acks=1", "sarama 1.45", Some("truncate-to-hw"));
        assert_eq!(
            first.to_string(),
            "A 1, with replication.factor=3 and acks=1. The client library is sarama 1.45. \
             A known bug was enabled with --bug truncate-to-hw."
        );
        let second = run("B 2", "acks=all", "", None);
        assert_eq!(
            TestedSystem::common([&first, &second]).to_string(),
            "A 1 and B 2, each with replication.factor=3. The client library is sarama 1.45."
        );
        assert_eq!(TestedSystem::default().to_string(), "");
    }
}
