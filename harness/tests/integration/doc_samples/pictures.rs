//! Checks that each picture in `docs/images` shows what its command produces now.
//!
//! `tests/browser/take_pictures.py` takes the pictures, and stores their headlines in `pictures.json`.

use std::fs;

use regex_lite::Regex;
use serde::Deserialize;

use super::page::{Block, Page, sample_after};
use super::sample::normalize;
use super::shell::{Shell, commands};
use super::{assert_no_problems, is_run};
use crate::fixtures::repository_path;

/// An entry of `pictures.json`.
#[derive(Deserialize)]
struct Picture {
    file: String,
    /// They run after those of the earlier pictures, in the same directory.
    commands: Vec<String>,
    /// The path of the HTML page that the picture shows.
    report: String,
    /// The title of that page when the picture was taken, as HTML.
    headline: String,
}

fn pictures() -> Vec<Picture> {
    let text = fs::read_to_string(repository_path("docs/images/pictures.json")).unwrap();
    serde_json::from_str(&text).unwrap()
}

impl Picture {
    fn is_made_by(&self, block: &Block) -> bool {
        commands(&block.text) == commands(&self.commands.join("\n"))
    }

    /// Returns the problem if the report that `shell` has just written is not the one in the picture.
    fn problem_in(&self, shell: &Shell) -> Option<String> {
        let html = shell.read(&self.report);
        let (_, title) = html.split_once("<title>plimsoll: ").unwrap();
        let (headline, _) = title.split_once("</title>").unwrap();
        if normalize(headline) == normalize(&self.headline) {
            return None;
        }
        Some(format!(
            "{} shows {:?}, but its report now says {headline:?}; take the pictures again",
            self.file, self.headline
        ))
    }
}

/// Returns the problems of the pictures that `block` makes, which `shell` has just run.
pub fn problems_after(block: &Block, shell: &Shell) -> Vec<String> {
    pictures()
        .iter()
        .filter(|picture| picture.is_made_by(block))
        .filter_map(|picture| picture.problem_in(shell))
        .collect()
}

fn is_made_by_a_page(picture: &Picture) -> bool {
    Page::all().iter().any(|page| {
        let blocks = page.blocks();
        blocks.iter().enumerate().any(|(index, block)| {
            picture.is_made_by(block) && is_run(block, sample_after(&blocks, index))
        })
    })
}

/// `samples_are_current` checks the other pictures, so that their commands run only once.
#[test]
#[ignore = "slow: runs the commands of some pictures"]
fn pictures_that_no_page_makes_are_current() {
    let shell = Shell::new();
    let mut problems = Vec::new();
    for picture in pictures() {
        if is_made_by_a_page(&picture) {
            continue;
        }
        let output = shell.run(&picture.commands.join("\n"));
        assert!(!output.has_failed, "{}:\n{}", picture.file, output.text);
        problems.extend(picture.problem_in(&shell));
    }
    assert_no_problems(&problems);
}

#[test]
fn a_page_shows_the_command_of_each_of_its_pictures() {
    let pictures = pictures();
    let image = Regex::new(r"images/([\w-]+\.png)").unwrap();
    let mut problems = Vec::new();
    for page in Page::all() {
        let shown = page.plimsoll_commands();
        for captures in image.captures_iter(&page.text) {
            let (path, file) = (&page.path, &captures[1]);
            let Some(picture) = pictures.iter().find(|picture| picture.file == file) else {
                problems.push(format!("{path}: {file} is not in pictures.json"));
                continue;
            };
            let command = picture.commands.last().unwrap();
            let expected = commands(command).remove(0);
            if !shown.iter().any(|(_, words)| *words == expected) {
                problems.push(format!("{path} has {file}, but not `{command}`"));
            }
        }
    }
    assert_no_problems(&problems);
}
