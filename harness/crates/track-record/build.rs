//! Embeds the descriptions and scenarios in the repository's directory `bugs`.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

const BUGS: &str = "../../../bugs";
const DESCRIPTION: &str = "bug.toml";

/// The generated code, as one element of a list per entry.
#[derive(Default)]
struct Lists {
    directories: String,
    scenarios: String,
    command_tests: String,
}

fn main() {
    println!("cargo::rerun-if-changed={BUGS}");
    if let Err(error) = generate() {
        println!("cargo::error={error}");
    }
}

fn generate() -> Result<(), Box<dyn Error>> {
    let root = Path::new(&env::var("CARGO_MANIFEST_DIR")?).join(BUGS);
    let names = visible_names(&root).map_err(|error| format!("cannot list bugs/: {error}"))?;
    let mut lists = Lists::default();
    for name in names.iter().filter(|name| root.join(name).is_dir()) {
        lists.add(name, &root.join(name))?;
    }
    let out_dir = PathBuf::from(env::var("OUT_DIR")?);
    for (file, code) in [
        ("directories.rs", format!("&[{}]", lists.directories)),
        ("scenarios.rs", format!("&[{}]", lists.scenarios)),
        ("command_tests.rs", tests_macro(&lists.command_tests)),
    ] {
        fs::write(out_dir.join(file), code)?;
    }
    Ok(())
}

/// Each command needs a test function of its own, so that it can be selected and timed by itself.
fn tests_macro(calls: &str) -> String {
    format!(
        "/// Expands to `$test!(FUNCTION_NAME, ID);` for each bug that has a [`Command`].
        #[macro_export]
        macro_rules! for_each_command {{ ($test:ident) => {{ {calls} }}; }}"
    )
}

impl Lists {
    fn add(&mut self, id: &str, dir: &Path) -> Result<(), Box<dyn Error>> {
        let is_allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
        if !id.chars().all(is_allowed) {
            let rule = "the name may have only lowercase letters, digits and hyphens";
            return Err(format!("bugs/{id}: {rule}").into());
        }
        let read = |file: &str| {
            fs::read_to_string(dir.join(file))
                .map_err(|error| format!("cannot read bugs/{id}/{file}: {error}"))
        };
        let (description, files) = (read(DESCRIPTION)?, visible_names(dir)?);
        self.directories += &format!(
            "Directory {{ id: {id:?}, description: {description:?}, files: &{files:?} }},\n"
        );
        for file in files.iter().filter(|file| *file != DESCRIPTION) {
            if let Some(name) = file.strip_suffix(".toml") {
                self.scenarios += &format!("({name:?}, {:?}),\n", read(file)?);
            }
        }
        if description.lines().any(|line| line == "[command]") {
            let test = format!("nightly_{}", id.replace('-', "_"));
            self.command_tests += &format!("$test!({test}, {id:?});\n");
        }
        Ok(())
    }
}

/// Returns the sorted names in `dir`, without hidden files and Python's caches.
fn visible_names(dir: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(dir)? {
        names.push(entry?.file_name().to_string_lossy().into_owned());
    }
    names.retain(|name| !name.starts_with(['.', '_']));
    names.sort();
    Ok(names)
}
