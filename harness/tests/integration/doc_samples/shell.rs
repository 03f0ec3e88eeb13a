//! Splits the `sh` blocks of a page into commands, and runs them.

use std::os::unix::fs::symlink;
use std::process::{Command, Stdio};
use std::{env, fs};

use regex_lite::Regex;

use crate::binary::PLIMSOLL;
use crate::fixtures::repository_path;
use crate::sandbox::Sandbox;

/// The subcommands that only read or write files.
const FILE_SUBCOMMANDS: [&str; 6] = ["check", "convert", "index", "list", "merge", "status"];
const UTILITIES: [&str; 6] = ["cat", "echo", "grep", "head", "ls", "tail"];
/// The directories of a clone that a documented command may read.
const LINKED_DIRS: [&str; 5] = ["checkers", "contrib", "examples", "harness", "systems"];
/// Precedes each script. Exit codes 1 and 2 are results, and a higher one is a failure.
const PROLOGUE: &str = "\
exec 2>&1
PATH=$PWD/.bin:$PATH
trap 'code=$?; [ $code -le 2 ] || exit $code' ERR
";

/// Returns the words of each command in `script`, from the name of its program on.
pub fn commands(script: &str) -> Vec<Vec<String>> {
    let is_operator = |word: &String| matches!(word.as_str(), "|" | "||" | "&&" | "&" | ";");
    // A variable may be set for one command, and a step of a workflow starts with `- run:`.
    let is_prefix = |word: &String| word.contains('=') || word == "-" || word == "run:";
    let mut commands: Vec<Vec<String>> = Vec::new();
    let mut pending = String::new();
    for line in script.lines() {
        pending += &line.replace("; ", " ; ");
        // The line is incomplete after a backslash, or inside quotes.
        let Some(mut words) = shlex::split(&pending) else {
            pending.push('\n');
            continue;
        };
        pending.clear();
        words.retain(|word| !word.is_empty());
        for command in words.split(is_operator) {
            if let Some(program) = command.iter().position(|word| !is_prefix(word)) {
                commands.push(command[program..].to_vec());
            }
        }
    }
    commands
}

/// Returns whether `command` can run anywhere, and prints the same each time.
pub fn needs_no_cluster(command: &[String]) -> bool {
    let words: Vec<&str> = command.iter().map(String::as_str).collect();
    let has = |flag: &str| command.iter().any(|word| word == flag);
    let is_absolute_path = |word: &&str| word.trim_start_matches('>').starts_with('/');
    if words.iter().any(is_absolute_path) {
        return false;
    }
    match words.as_slice() {
        ["plimsoll", ..] if has("--help") => true,
        // Any other soak lasts for its time budget.
        ["plimsoll", "soak", ..] => {
            has("--simulate") && (has("--runs") || (has("--bug") && has("--stop-on-violation")))
        }
        ["plimsoll", "shrink", ..] => !has("--real"),
        ["plimsoll", name, ..] => has("--simulate") || FILE_SUBCOMMANDS.contains(name),
        [program, ..] => UTILITIES.contains(program),
        [] => false,
    }
}

/// What a script printed.
pub struct Printed {
    /// Its stdout and stderr, without status lines, and with paths relative to the working directory.
    pub text: String,
    /// Whether a command could not do its work, as after a usage error.
    pub has_failed: bool,
}

/// A working directory in which scripts run one after another.
pub struct Shell {
    sandbox: Sandbox,
}

impl Shell {
    /// Creates a shell whose `plimsoll` is the one under test, or `PLIMSOLL_TEST_BINARY`.
    pub fn new() -> Self {
        let sandbox = Sandbox::new();
        let binary = env::var("PLIMSOLL_TEST_BINARY").unwrap_or_else(|_| PLIMSOLL.to_owned());
        let link = sandbox.path().join(".bin/plimsoll");
        fs::create_dir(link.parent().unwrap()).unwrap();
        symlink(repository_path(binary), link).unwrap();
        for dir in LINKED_DIRS {
            symlink(repository_path(dir), sandbox.path().join(dir)).unwrap();
        }
        Self { sandbox }
    }

    pub fn save(&self, name: &str, text: &str) {
        fs::write(self.sandbox.path().join(name), text).unwrap();
    }

    pub fn read(&self, path: &str) -> String {
        fs::read_to_string(self.sandbox.path().join(path)).expect(path)
    }

    pub fn run(&self, script: &str) -> Printed {
        let dir = self.sandbox.path().canonicalize().unwrap();
        let output = Command::new("bash")
            .arg("-c")
            .arg(format!("{PROLOGUE}{script}"))
            .current_dir(&dir)
            .env_clear()
            .env("PATH", env::var_os("PATH").unwrap_or_default())
            .env("HOME", &dir)
            .env("COLUMNS", "100")
            .stdin(Stdio::null())
            .output()
            .unwrap();
        // After a long silence, a command prints a line that starts with the elapsed time.
        let status_line = Regex::new(r"(?m)^\[\d+:\d\d.*\n").unwrap();
        let text = String::from_utf8_lossy(&output.stdout);
        let text = status_line.replace_all(&text, "");
        Printed {
            text: text.replace(&format!("{}/", dir.display()), ""),
            has_failed: !matches!(output.status.code(), Some(0..=2)),
        }
    }
}

#[test]
fn a_script_is_split_at_lines_and_operators_but_not_inside_quotes() {
    let script = "A=1 plimsoll test \\\n  --app 'a |\nb'; echo $?  # why\n\nls | head\n";
    let expected = [
        vec!["plimsoll", "test", "--app", "a |\nb"],
        vec!["echo", "$?"],
        vec!["ls"],
        vec!["head"],
    ];
    assert_eq!(commands(script), expected);
}

#[test]
fn only_commands_that_repeat_exactly_are_run() {
    for (script, expected) in [
        ("plimsoll test --simulate", true),
        ("plimsoll soak --simulate --runs 5", true),
        ("plimsoll check results/latest", true),
        ("plimsoll test", false),
        ("plimsoll soak --simulate --time-budget 8h", false),
        ("echo 0 >/proc/sys/user/max_user_namespaces", false),
        ("docker compose up", false),
    ] {
        assert_eq!(needs_no_cluster(&commands(script)[0]), expected, "{script}");
    }
}

#[test]
fn a_usage_error_fails_a_script_but_a_result_does_not() {
    let shell = Shell::new();
    let result = shell.run("false; echo $? $PWD/results >&2");
    assert_eq!(result.text, "1 results\n");
    assert!(!result.has_failed);
    assert!(shell.run("plimsoll test --sede 7\necho done").has_failed);
}
