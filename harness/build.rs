//! Has the linker merge identical functions in a release build, which saves 7% of the binary.
//!
//! lld, gold and mold can do that, but GNU ld rejects the option, so the linker is tried first.

use std::path::Path;
use std::process::{Command, Stdio};
use std::{env, fs};

const MERGE_IDENTICAL_CODE: &str = "-Wl,--icf=all";

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let is_release = env::var("PROFILE").is_ok_and(|profile| profile == "release");
    if is_release && links_with(MERGE_IDENTICAL_CODE).unwrap_or(false) {
        println!("cargo::rustc-link-arg-bins={MERGE_IDENTICAL_CODE}");
    }
}

/// Returns whether an empty program links with `option`, using the linker and flags of this build.
fn links_with(option: &str) -> Result<bool, Box<dyn std::error::Error>> {
    let out_dir = env::var("OUT_DIR")?;
    let source = Path::new(&out_dir).join("empty.rs");
    fs::write(&source, "fn main() {}")?;

    let mut rustc = Command::new(env::var("RUSTC")?);
    rustc.arg(source).args(["--out-dir", &out_dir]);
    rustc.args(["--target", &env::var("TARGET")?]);
    rustc.arg(format!("-Clink-arg={option}"));
    if let Ok(linker) = env::var("RUSTC_LINKER") {
        rustc.arg(format!("-Clinker={linker}"));
    }
    let flags = env::var("CARGO_ENCODED_RUSTFLAGS")?;
    rustc.args(flags.split('\x1f').filter(|flag| !flag.is_empty()));
    Ok(rustc.stderr(Stdio::null()).status()?.success())
}
