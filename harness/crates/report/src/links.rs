//! The links from a page to the pages above it: its campaign's and the results index.
//!
//! A page links only to pages that exist when it is written, because a run's files never change
//! afterward. So the pages above come first: a campaign writes [`unfinished_page`] when it starts, and
//! a results directory gets an [empty index](index::create_if_missing) with its first result.
//!
//! All links are relative, so a results directory can be moved as a whole.

use std::path::Path;

use crate::document::{Document, Headline, Link};
use crate::outcome::Outcome;
use crate::{index, render};

/// The commands that keep their runs two levels below their page, and the text of a link to it.
const CAMPAIGNS: [(&str, &str); 4] = [
    ("audit", "Audit"),
    ("compare", "Comparison"),
    ("soak", "Soak"),
    ("cap", "Replication schemes"),
];

/// The subdirectory in which a soak's runs execute. A run in it is one level further below the
/// soak's page than a run that the soak has kept.
const RUNNING: &str = "running";

/// Returns the file name of the page of a campaign that `command` runs.
pub fn campaign_page(command: &str) -> String {
    match command {
        "soak" => "summary.html".to_owned(),
        _ => format!("{command}.html"),
    }
}

/// Renders the page that a campaign in `dir` has until it writes its report.
pub fn unfinished_page(command: &str, dir: &Path) -> String {
    let text = format!("plimsoll {command} is still running, or it ended without a report.");
    let mut document = Document::new(Headline::new(Outcome::Incomplete, text));
    document.links = from_campaign(dir);
    render::html(&document)
}

/// Returns the links of a page in the campaign directory `dir`.
pub fn from_campaign(dir: &Path) -> Vec<Link> {
    let dir = dir.canonicalize().unwrap_or_default();
    Vec::from_iter(index_link(&dir, ""))
}

/// Returns the links of the page in the run directory `dir`.
pub(crate) fn from_run(dir: &Path) -> Vec<Link> {
    let dir = dir.canonicalize().unwrap_or_default();
    if let Some(link) = index_link(&dir, "") {
        return vec![link];
    }
    let mut candidates = dir.ancestors().skip(2);
    let Some(campaign) = candidates.find(|candidate| !candidate.ends_with(RUNNING)) else {
        return Vec::new();
    };
    let Some(link) = campaign_link(campaign) else {
        return Vec::new();
    };
    let index = index_link(campaign, "../../");
    index.into_iter().chain([link]).collect()
}

/// Returns the link to the index that lists `result`. `to_result` leads from the page to that directory.
fn index_link(result: &Path, to_result: &str) -> Option<Link> {
    index::exists_in(result.parent()?).then(|| Link {
        text: "All results".to_owned(),
        href: format!("{to_result}../{}", index::FILE),
    })
}

fn campaign_link(campaign: &Path) -> Option<Link> {
    CAMPAIGNS.into_iter().find_map(|(command, text)| {
        let page = campaign_page(command);
        campaign.join(&page).is_file().then(|| Link {
            text: text.to_owned(),
            href: format!("../../{page}"),
        })
    })
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn run_links(results: &Path, run: &str) -> Vec<String> {
        let dir = results.join(run);
        fs::create_dir_all(&dir).unwrap();
        from_run(&dir).into_iter().map(|link| link.href).collect()
    }

    #[test]
    fn a_run_links_only_to_pages_that_exist() {
        let results = tempfile::tempdir().unwrap();
        let results = results.path();
        assert!(run_links(results, "a/runs/1").is_empty());
        fs::write(results.join("a/audit.html"), "").unwrap();
        fs::write(results.join(index::FILE), "<title>My site</title>").unwrap();
        assert_eq!(run_links(results, "a/runs/1"), ["../../audit.html"]);
        assert!(from_campaign(&results.join("a")).is_empty());

        fs::write(results.join(index::FILE), index::render(&[])).unwrap();
        assert_eq!(
            run_links(results, "a/runs/1"),
            ["../../../index.html", "../../audit.html"]
        );
        assert_eq!(run_links(results, "alone"), ["../index.html"]);
        assert_eq!(from_campaign(&results.join("a"))[0].href, "../index.html");
    }

    #[test]
    fn a_run_of_a_soak_has_the_links_of_the_place_where_it_is_kept() {
        let results = tempfile::tempdir().unwrap();
        let results = results.path();
        fs::create_dir(results.join("s")).unwrap();
        fs::write(results.join("s/summary.html"), "").unwrap();
        for run in ["s/running/run-1/log", "s/kept/1"] {
            assert_eq!(run_links(results, run), ["../../summary.html"]);
        }
    }
}
