//! Tests the check itself on small crates.

use std::path::Path;

use crate::cycles;
use crate::modules::ModuleTree;

/// Returns the report on a crate that is given as lines of the form `FILE: SOURCE`.
fn report(sample: &str) -> String {
    let read = |file: &Path| {
        let prefix = format!("{}:", file.display());
        let source = sample
            .lines()
            .find_map(|line| line.trim().strip_prefix(&prefix));
        source.map(str::to_owned)
    };
    let tree = ModuleTree::parse(Path::new("lib.rs"), &read);
    cycles::find(&tree)
        .iter()
        .map(ToString::to_string)
        .collect()
}

/// Returns whether there is a cycle if `a.rs` uses `b.rs`, and `b.rs` contains `source`.
fn closes_cycle(source: &str) -> bool {
    let sample = format!(
        "lib.rs: mod a; mod b; pub use a::{{A as Renamed, a}};
         a.rs: use crate::b::B; pub struct A; pub fn a() {{}} declare! {{ Generated }}
         b.rs: pub struct B; {source}"
    );
    !report(&sample).is_empty()
}

#[test]
fn a_cycle_is_reported_with_its_imports_and_without_bystanders() {
    let sample = "
        lib.rs: mod a; mod b; mod c; mod leaf; mod user;
        a.rs: use crate::{b::{B, make}, leaf::Leaf}; pub struct A;
        b.rs: use super::c::C; pub struct B; pub fn make() {}
        c.rs: pub struct C(crate::a::A);
        leaf.rs: pub struct Leaf;
        user.rs: use crate::a::A;";
    let expected = "An import cycle ties 3 files:
  a.rs -> b.rs: B, make
  b.rs -> c.rs: C
  c.rs -> a.rs: A
";
    assert_eq!(report(sample), expected);
}

#[test]
fn a_diamond_is_not_a_cycle() {
    let sample = "
        lib.rs: mod top; mod left; mod right; mod bottom;
        top.rs: use crate::{left::Left, right::Right};
        left.rs: use crate::bottom::Bottom; pub struct Left;
        right.rs: use crate::bottom::Bottom; pub struct Right;
        bottom.rs: use std::fmt; pub struct Bottom;";
    assert_eq!(report(sample), "");
}

#[test]
fn every_way_to_name_an_item_is_a_dependency() {
    for source in [
        "use crate::a::A;",
        "use super::a::{self as other}; fn f(_: other::A) {}",
        "use crate::a::*; fn f(_: A) {}",
        "use crate::Renamed;",
        "use crate::a::Generated;",
        "pub use crate::a::A; fn f(_: A) {}",
        "fn f() { use crate::a::A; }",
        "fn f() { crate::a(); }",
        "fn f() -> Vec<crate::a::A> {}",
        "fn f() { println!(\"{}\", [super::a::A::new()]); }",
        "#[derive(Parser)] struct Args { #[arg(value_parser = crate::a::a)] field: u8 }",
        "mod inline { use super::super::a::A; }",
        "#[cfg(not(test))] use crate::a::A;",
    ] {
        assert!(closes_cycle(source), "{source}");
    }
}

#[test]
fn tests_comments_and_reexports_are_not_dependencies() {
    for source in [
        "#[cfg(test)] use crate::a::A;",
        "#[cfg(test)] mod tests { use crate::a::A; }",
        "#[cfg(test)] mod tests;",
        "impl B { #[cfg(test)] fn f(_: crate::a::A) {} }",
        "/** See [`crate::a::A`]. */ fn f() {}",
        "pub use crate::a::A;",
        "pub use crate::a::a; fn f(a: u8) -> u8 { a }",
        "use other_crate::a::A;",
    ] {
        assert!(!closes_cycle(source), "{source}");
    }
}

#[test]
fn a_reexport_is_followed_to_the_defining_file() {
    let sample = "
        lib.rs: mod dir; mod outside;
        dir/mod.rs: mod high; mod low; pub use high::*; pub use self::low::Low;
        dir/high.rs: use crate::outside::Outside; choice_enum! { pub enum High {} }
        dir/low.rs: pub struct Low;
        outside.rs: use crate::dir::Low; pub struct Outside;";
    assert_eq!(report(sample), "");
    let expected = "An import cycle ties 2 files:
  dir/high.rs -> outside.rs: Outside
  outside.rs -> dir/high.rs: High
";
    assert_eq!(report(&sample.replace("dir::Low", "dir::High")), expected);
}

#[test]
fn a_child_may_use_its_parent_but_not_a_file_that_uses_its_parent() {
    let sample = "
        lib.rs: mod dir; mod outside;
        dir/mod.rs: mod child; pub struct Parent(child::Child);
        dir/child.rs: use super::Parent; pub struct Child;
        outside.rs: use crate::dir::Parent; pub struct Outside;";
    assert_eq!(report(sample), "");
    let expected = "An import cycle ties 3 files:
  dir/child.rs -> outside.rs: Outside
  dir/mod.rs -> dir/child.rs: Child
  outside.rs -> dir/mod.rs: Parent
";
    let sample = sample.replace("super::Parent", "crate::outside::Outside");
    assert_eq!(report(&sample), expected);
}
