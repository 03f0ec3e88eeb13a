//! Reads and checks the `bug.toml` of each bug.

use serde::{Deserialize, Serialize};

use crate::recognition::Pattern;

/// What the build script embeds of one directory in `bugs`.
pub(crate) struct Directory {
    pub id: &'static str,
    /// The text of `bug.toml`.
    pub description: &'static str,
    pub files: &'static [&'static str],
}

/// A malformed `bug.toml`.
#[derive(Clone, Debug, thiserror::Error)]
#[error("bugs/{id}/bug.toml: {problem}\nbugs/README.md describes the format.")]
pub struct DescriptionError {
    id: &'static str,
    problem: String,
}

/// One bug of the track record.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct Bug {
    /// The name of its directory.
    #[serde(skip)]
    pub id: &'static str,
    /// What a soak calls it, if no report gives it a name.
    #[serde(rename = "name")]
    pub own_name: Option<String>,
    /// The affected software, as its users call it.
    pub software: String,
    /// The versions in which it was seen, in words.
    pub versions: String,
    /// What goes wrong, in complete sentences of Markdown.
    pub summary: String,
    /// Who found it first.
    pub origin: Origin,
    /// The reports of this bug, or of similar ones.
    #[serde(default)]
    pub reports: Vec<Report>,
    /// The file in its directory that shows it without plimsoll's checkers.
    pub reproducer: Option<String>,
    /// The command of plimsoll that shows it reliably.
    pub command: Option<Command>,
    /// Another way to see it, or a remark on the reproducer or the command, in Markdown.
    pub how_to_see: Option<String>,
    #[serde(default, rename = "signature")]
    patterns: Vec<Pattern>,
}

/// Who found a bug first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Origin {
    /// plimsoll found it, and we know of no earlier report.
    Discovered,
    /// Someone else reported it.
    Published,
    /// Someone else reported a similar bug, which may be the same.
    Similar,
}

/// An issue or an article by someone else.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Report {
    /// Such as `KAFKA-6361`.
    pub name: String,
    /// Its URL.
    pub link: String,
}

/// A command of plimsoll that shows a bug in its first run. A nightly test runs it.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Command {
    /// The arguments that the affected run and the fixed one share.
    pub run: String,
    /// The further options of the run that shows the bug.
    #[serde(default)]
    pub affected: String,
    /// An anomaly of that run, or a part of the reason why it is inconclusive.
    pub symptom: String,
    /// The further options of a run that passes, if a fix is known.
    pub fixed: Option<String>,
}

impl Command {
    /// Returns the command line that shows the bug.
    pub fn line(&self) -> String {
        let line = format!("plimsoll {} {}", self.run, self.affected);
        line.trim_end().to_owned()
    }
}

impl Bug {
    /// Returns what a soak calls it: its own name, or else that of its first report or its directory.
    pub fn name(&self) -> &str {
        let reported = self.reports.first().map(|report| report.name.as_str());
        self.own_name.as_deref().or(reported).unwrap_or(self.id)
    }

    /// Returns the URL of its first report.
    pub fn link(&self) -> Option<&str> {
        self.reports.first().map(|report| report.link.as_str())
    }

    /// Returns whether a soak can tell it from a new bug.
    pub fn is_recognizable(&self) -> bool {
        self.own_patterns().next().is_some()
    }

    /// Returns the signatures that only this bug is known to have.
    pub(crate) fn own_patterns(&self) -> impl Iterator<Item = &Pattern> {
        self.patterns.iter().filter(|pattern| !pattern.shared)
    }

    /// Returns the signatures that other bugs can have too.
    pub(crate) fn shared_patterns(&self) -> impl Iterator<Item = &Pattern> {
        self.patterns.iter().filter(|pattern| pattern.shared)
    }

    fn parse(directory: &Directory, earlier: &[Bug]) -> Result<Self, String> {
        let parsed = toml::from_str(directory.description)
            .map_err(|error| error.to_string().trim_end().to_owned())?;
        let bug = Self {
            id: directory.id,
            ..parsed
        };
        bug.check_origin(directory)?;
        bug.check_ways_to_see(directory)?;
        bug.patterns.iter().try_for_each(Pattern::check)?;
        for other in earlier {
            bug.check_distinct_from(other)?;
        }
        Ok(bug)
    }

    fn check_origin(&self, directory: &Directory) -> Result<(), &'static str> {
        match self.origin {
            Origin::Discovered if !directory.files.contains(&"README.md") => {
                Err("a discovered bug needs a README.md for its maker's tracker")
            }
            Origin::Similar if self.reports.is_empty() => {
                Err("`reports` must name the bug that this one is similar to")
            }
            _ => Ok(()),
        }
    }

    fn check_ways_to_see(&self, directory: &Directory) -> Result<(), String> {
        if let Some(file) = &self.reproducer
            && !directory.files.contains(&file.as_str())
        {
            return Err(format!("the reproducer {file} is not in this directory"));
        }
        if self.reproducer.is_none() && self.command.is_none() && self.how_to_see.is_none() {
            return Err("it needs `reproducer`, `[command]` or `how-to-see`".to_owned());
        }
        Ok(())
    }

    fn check_distinct_from(&self, other: &Bug) -> Result<(), String> {
        let id = other.id;
        if self.is_recognizable() && other.is_recognizable() && self.name() == other.name() {
            let name = self.name();
            return Err(format!("bugs/{id} is called {name} too; set `name`"));
        }
        let is_taken = |own: &Pattern| other.own_patterns().any(|other| own.overlaps(other));
        if self.own_patterns().any(is_taken) {
            return Err(format!(
                "a [[signature]] also matches bugs/{id}, so a soak could not tell the two apart"
            ));
        }
        Ok(())
    }
}

pub(crate) fn parse_all(directories: &[Directory]) -> Result<Vec<Bug>, DescriptionError> {
    let mut bugs = Vec::new();
    for directory in directories {
        let id = directory.id;
        let parsed = Bug::parse(directory, &bugs);
        bugs.push(parsed.map_err(|problem| DescriptionError { id, problem })?);
    }
    bugs.sort_by_cached_key(|bug| {
        let software = bug.software.to_lowercase();
        (software != "kafka", software, bug.origin)
    });
    Ok(bugs)
}

#[cfg(test)]
mod tests {
    use super::*;

    const VALID: &str = r#"
        software = "Kafka"
        versions = "4.4.0"
        summary = "A record is lost."
        origin = "published"
        reproducer = "loss.py"

        [[signature]]
        software = "kafka"
        last-version = "4.4.0"
        workload = "log"
        anomalies = ["lost-write"]
        causes = ["reused-sequence"]
    "#;

    fn directory(id: &'static str, description: String) -> Directory {
        Directory {
            id,
            description: description.leak(),
            files: &["bug.toml", "loss.py"],
        }
    }

    #[test]
    fn every_bundled_description_is_well_formed() {
        if let Err(error) = crate::bugs() {
            panic!("{error}");
        }
    }

    #[test]
    fn a_malformed_description_is_named_with_its_mistake() {
        assert!(parse_all(&[directory("loss", VALID.to_owned())]).is_ok());
        for (right, wrong, message) in [
            ("summary", "sumary", "unknown field `sumary`"),
            ("loss.py", "lose.py", "lose.py is not in this directory"),
            ("reproducer = \"loss.py\"", "", "it needs `reproducer`"),
            ("published", "discovered", "needs a README.md"),
            ("published", "similar", "`reports` must name"),
            ("\"kafka\"", "\"kafak\"", "unknown software \"kafak\""),
            ("n = \"4.4.0\"", "n = \"4.4\"", "three numbers"),
            ("last-", "first-version = '5.0.0'\nlast-", "is after"),
            ("\"log\"", "\"lag\"", "unknown workload \"lag\""),
            ("lost-write", "lost-writ", "unknown anomaly \"lost-writ\""),
            ("\"lost-write\"", "", "at least one anomaly"),
            ("reused-sequence", "reuse", "unknown variant `reuse`"),
            ("\"reused-sequence\"", "", "`causes` or `damage`"),
        ] {
            let malformed = directory("loss", VALID.replace(right, wrong));
            let error = parse_all(&[malformed]).unwrap_err().to_string();
            assert!(error.starts_with("bugs/loss/bug.toml: "), "{error}");
            assert!(error.contains(message), "{error}");
        }
    }

    #[test]
    fn two_bugs_may_share_a_signature_only_in_different_versions() {
        let parse = |first_version: &str| {
            let versions = format!("first-version = '{first_version}'\nlast-version = '5.0.0'");
            let later = VALID.replace("last-version = \"4.4.0\"", &versions);
            parse_all(&[directory("old", VALID.to_owned()), directory("new", later)])
        };
        assert!(parse("4.4.1").is_ok());
        let error = parse("4.4.0").unwrap_err().to_string();
        assert!(error.contains("also matches bugs/old"), "{error}");
    }

    #[test]
    fn two_recognizable_bugs_have_different_names() {
        let named = format!("name = 'Loss'\n{VALID}");
        let other = named.replace("lost-write", "duplicate");
        let error = parse_all(&[directory("a", named), directory("b", other)]).unwrap_err();
        assert!(error.to_string().contains("is called Loss too"), "{error}");
    }

    #[test]
    fn every_command_has_a_nightly_test() {
        let mut tested = Vec::new();
        macro_rules! note {
            ($function:ident, $id:literal) => {
                tested.extend([$id]);
            };
        }
        for_each_command!(note);
        for bug in crate::bugs().unwrap() {
            assert_eq!(
                bug.command.is_some(),
                tested.contains(&bug.id),
                "bugs/{}/bug.toml: write `[command]` on a line of its own",
                bug.id
            );
        }
    }
}
