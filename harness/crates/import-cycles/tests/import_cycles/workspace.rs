//! Asks Cargo for the crates of the workspace.

use std::path::PathBuf;
use std::process::Command;

use serde::Deserialize;

pub(crate) struct Workspace {
    pub(crate) root: PathBuf,
    /// The root file of each library, program, example and build script, relative to `root`.
    pub(crate) crate_roots: Vec<PathBuf>,
}

#[derive(Deserialize)]
struct Metadata {
    workspace_root: PathBuf,
    packages: Vec<Package>,
}

#[derive(Deserialize)]
struct Package {
    targets: Vec<Target>,
}

#[derive(Deserialize)]
struct Target {
    kind: Vec<String>,
    src_path: PathBuf,
}

impl Target {
    fn is_test_code(&self) -> bool {
        self.kind
            .iter()
            .any(|kind| kind == "test" || kind == "bench")
    }
}

impl Workspace {
    pub(crate) fn find() -> Workspace {
        let output = Command::new(env!("CARGO"))
            .args(["metadata", "--format-version=1", "--no-deps", "--offline"])
            .output()
            .expect("cargo runs");
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "cargo metadata: {stderr}");
        let metadata: Metadata = serde_json::from_slice(&output.stdout).expect("metadata");
        let root = metadata.workspace_root;
        let crate_roots = metadata
            .packages
            .iter()
            .flat_map(|package| &package.targets)
            .filter(|target| !target.is_test_code())
            .map(|target| {
                target
                    .src_path
                    .strip_prefix(&root)
                    .expect("a member")
                    .to_owned()
            })
            .collect();
        Workspace { root, crate_roots }
    }
}

#[test]
fn finds_libraries_and_programs_but_not_tests() {
    let roots = Workspace::find().crate_roots;
    let has = |file: &str| roots.contains(&PathBuf::from(file));
    assert!(
        has("nemesis/src/lib.rs") && has("benchmarks/src/main.rs"),
        "{roots:?}"
    );
    assert!(!has(file!()), "{roots:?}");
}
