//! Fails if the source files of a crate in the workspace depend on each other in a cycle. Cargo
//! forbids cycles between crates, but Rust allows them between the modules of one.
//!
//! # What counts as a dependency
//!
//! A file depends on the file that *defines* each item that it names, whether in a `use`
//! declaration or in a path in its code. There are three exceptions.
//!
//! - **A module may use the items of the modules that contain it.** A directory is one module that
//!   is split over several files. Its `mod.rs` typically defines a type or a trait, the files below
//!   implement it, and `mod.rs` calls them. That is how Rust splits a large type, so it is no cycle.
//!   The other direction does count: a parent depends on each child whose items it uses. So siblings
//!   must not use each other in a circle, and neither may a directory and a file outside it.
//! - **`mod` and `pub use` are not dependencies.** A file that uses a re-exported name depends on
//!   the file that defines it, and not on the files that re-export it.
//! - **Test code is left out:** items under `#[cfg(test)]`, and test and benchmark targets.
//!
//! The check reads syntax and knows no types, so it does not see which file implements a method.
//!
//! # How to remove a cycle
//!
//! The failure lists the names that each file takes from the others. Usually one of the arrows has
//! only a name or two. Move those items into the file that uses them, or into a new file that both
//! can import. There is no list of exceptions.

mod cycles;
mod modules;
mod resolve;
mod samples;
mod workspace;

use std::fs;
use std::path::Path;

use crate::modules::ModuleTree;

#[test]
fn no_crate_has_an_import_cycle() {
    let workspace = workspace::Workspace::find();
    let read = |file: &Path| fs::read_to_string(workspace.root.join(file)).ok();
    let mut report = String::new();
    for crate_root in &workspace.crate_roots {
        for cycle in cycles::find(&ModuleTree::parse(crate_root, &read)) {
            report += &format!("\n{cycle}");
        }
    }
    assert!(
        report.is_empty(),
        "{report}\nSee {} for the rule, and for how to remove a cycle.",
        file!()
    );
}
