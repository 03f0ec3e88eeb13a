//! Keeps the commands, the sample output and the pictures of the documentation current.
//!
//! Simulation is deterministic, so a page's simulated commands are run and compared with the output
//! that it shows. Other commands must at least have known subcommands and flags. `CONTRIBUTING.md`
//! describes the conventions for authors.

mod page;
mod pictures;
mod sample;
mod shell;

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::{env, thread};

use regex_lite::Regex;

use self::page::{Block, Page, sample_after};
use self::shell::{Shell, commands, needs_no_cluster};

/// Returns whether `block` is run. `sample` is the output that the page shows for it.
fn is_run(block: &Block, sample: Option<&Block>) -> bool {
    if block.language != "sh" || block.is_marked_not_run() || block.file_name().is_some() {
        return false;
    }
    // A walkthrough is simulated without the flag.
    let is_walkthrough = |command: &[String]| {
        sample.is_some() && command.len() == 3 && command[..2] == ["plimsoll", "scenario"]
    };
    block.is_marked_run()
        || commands(&block.text)
            .iter()
            .all(|command| needs_no_cluster(command) || is_walkthrough(command))
}

/// Runs the blocks of `page` in order, and returns its problems.
fn run_page(page: &Page) -> Vec<String> {
    let is_updating = env::var_os("PLIMSOLL_UPDATE_DOCS").is_some();
    let shell = Shell::new();
    let blocks = page.blocks();
    let mut problems = Vec::new();
    let mut updates = Vec::new();
    for (index, block) in blocks.iter().enumerate() {
        if let Some(name) = block.file_name() {
            shell.save(name, &block.text);
        }
        let shown = sample_after(&blocks, index);
        if !is_run(block, shown) {
            continue;
        }
        let output = shell.run(&block.text);
        if !output.has_failed && !is_updating {
            problems.extend(pictures::problems_after(block, &shell));
        }
        match shown {
            None if !output.has_failed => {}
            Some(shown) if sample::shows(&output.text, &shown.text) => {}
            // A command that has broken must not replace its sample with an error message.
            Some(shown) if is_updating && !output.has_failed => {
                updates.push((shown, sample::updated(&output.text, &shown.text)));
            }
            _ => problems.push(format!(
                "{}:{}: these commands\n\n{}\nnow print:\n\n{}",
                page.path, block.line, block.text, output.text
            )),
        }
    }
    if !updates.is_empty() {
        page.write(&page.with_replaced(&updates));
    }
    problems
}

/// Returns the flags of a subcommand, or `None` if it does not exist.
fn flags_of(shell: &Shell, subcommand: &str) -> Option<Vec<String>> {
    let help = shell.run(&format!("plimsoll help {subcommand}"));
    if help.has_failed {
        return None;
    }
    let definition = Regex::new(r"(?m)^(?:  -\w, | {6})(--[\w-]+)").unwrap();
    let flags = definition
        .captures_iter(&help.text)
        .map(|captures| captures[1].to_owned())
        .collect();
    Some(flags)
}

/// Returns the first of `arguments` that is a flag, but not one of `flags`.
fn unknown_flag<'a>(arguments: &'a [String], flags: &[String]) -> Option<&'a str> {
    arguments
        .iter()
        .filter(|argument| argument.starts_with("--"))
        .filter_map(|argument| argument.split('=').next())
        .find(|name| !flags.iter().any(|flag| flag == name))
}

#[track_caller]
fn assert_no_problems(problems: &[String]) {
    assert!(
        problems.is_empty(),
        "\n{}\n\nSee \"Documentation\" in CONTRIBUTING.md.",
        problems.join("\n")
    );
}

#[test]
#[ignore = "slow: runs every simulated command of the documentation"]
fn samples_are_current() {
    let filter = env::var("PLIMSOLL_TEST_PAGE").unwrap_or_default();
    let mut pages = Page::all();
    pages.retain(|page| page.path.contains(&filter));
    assert!(!pages.is_empty(), "no page has {filter} in its path");
    let queue = Mutex::new(pages.iter());
    let next_page = || queue.lock().unwrap().next();
    let problems = Mutex::new(Vec::<String>::new());
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().unwrap().get() {
            scope.spawn(|| {
                while let Some(page) = next_page() {
                    let found = run_page(page);
                    problems.lock().unwrap().extend(found);
                }
            });
        }
    });
    assert_no_problems(&problems.into_inner().unwrap());
}

#[test]
fn no_simulated_sample_is_left_out_by_accident() {
    let mut problems = Vec::new();
    let mut checked = 0;
    for page in Page::all() {
        let blocks = page.blocks();
        for (index, block) in blocks.iter().enumerate() {
            let Some(shown) = sample_after(&blocks, index) else {
                continue;
            };
            let place = format!("{}:{}", page.path, block.line);
            if is_run(block, Some(shown)) {
                checked += 1;
            } else if sample::is_placeholder(&shown.text) {
                problems.push(format!("{place}: this is not run, so paste its output"));
            } else if block.text.contains("--simulate") && !block.is_marked_not_run() {
                problems.push(format!("{place}: this cannot be run; split it or mark it"));
            }
        }
    }
    assert!(checked > 0, "no page has a simulated sample");
    assert_no_problems(&problems);
}

#[test]
fn every_documented_subcommand_and_flag_exists() {
    let shell = Shell::new();
    let mut known_flags = BTreeMap::new();
    let mut problems = Vec::new();
    for page in Page::all() {
        for (line, command) in page.plimsoll_commands() {
            // Anything but a lowercase word is a placeholder, or a flag such as `--version`.
            let is_subcommand = |word: &&String| word.chars().all(|c| c.is_ascii_lowercase());
            let Some(name) = command.get(1).filter(is_subcommand) else {
                continue;
            };
            let flags = known_flags
                .entry(name.clone())
                .or_insert_with(|| flags_of(&shell, name));
            let place = format!("{}:{line}: `plimsoll {name}`", page.path);
            let Some(flags) = flags else {
                problems.push(format!("{place} does not exist"));
                continue;
            };
            if let Some(flag) = unknown_flag(&command[2..], flags) {
                problems.push(format!("{place} has no flag {flag}"));
            }
        }
    }
    assert_no_problems(&problems);
}

#[test]
fn an_unknown_subcommand_or_flag_is_detected() {
    let shell = Shell::new();
    assert_eq!(flags_of(&shell, "tset"), None);
    let flags = flags_of(&shell, "test").unwrap();
    let arguments = ["--acks", "1", "--seed=7", "--verbose", "--sede=7"].map(str::to_owned);
    assert_eq!(unknown_flag(&arguments, &flags), Some("--sede"));
}
