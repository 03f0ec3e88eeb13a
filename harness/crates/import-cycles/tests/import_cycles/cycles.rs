//! Builds the graph of dependencies between files, and finds its cycles.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::{Path, PathBuf};

use crate::modules::ModuleTree;
use crate::resolve::definition;

/// For each file, the files that it depends on and the names that it takes from each.
type Graph = BTreeMap<PathBuf, BTreeMap<PathBuf, BTreeSet<String>>>;

/// A largest set of files in which each depends on all others, directly or indirectly.
pub(crate) struct Cycle {
    /// The dependencies among these files.
    graph: Graph,
}

pub(crate) fn find(tree: &ModuleTree) -> Vec<Cycle> {
    let graph = dependencies(tree);
    let reachable: BTreeMap<&Path, BTreeSet<&Path>> = graph
        .keys()
        .map(|file| (file.as_path(), reachable_from(&graph, file)))
        .collect();
    let mut groups = BTreeSet::new();
    for (file, targets) in &reachable {
        let leading_back = targets
            .iter()
            .filter(|target| reachable[*target].contains(file));
        groups.insert(BTreeSet::from_iter(leading_back.copied()));
    }
    let groups = groups.iter().filter(|files| !files.is_empty());
    groups.map(|files| Cycle::among(files, &graph)).collect()
}

fn dependencies(tree: &ModuleTree) -> Graph {
    let mut graph = Graph::new();
    for (path, module) in &tree.modules {
        let targets = graph.entry(module.file.clone()).or_default();
        let items = module
            .uses
            .iter()
            .filter_map(|used| definition(tree, path, used));
        for item in items {
            let file = &tree.modules[&item.module].file;
            let mut enclosing = (0..=path.len()).map(|depth| &tree.modules[&path[..depth]]);
            if !enclosing.any(|outer| outer.file == *file) {
                targets.entry(file.clone()).or_default().insert(item.name);
            }
        }
    }
    graph
}

/// Returns the files that `start` depends on. It is among them only if it is part of a cycle.
fn reachable_from<'a>(graph: &'a Graph, start: &'a Path) -> BTreeSet<&'a Path> {
    let mut reached = BTreeSet::new();
    let mut pending = vec![start];
    while let Some(file) = pending.pop() {
        for target in graph[file].keys() {
            if reached.insert(target.as_path()) {
                pending.push(target);
            }
        }
    }
    reached
}

impl Cycle {
    fn among(files: &BTreeSet<&Path>, whole: &Graph) -> Cycle {
        let mut graph = Graph::new();
        for &file in files {
            let mut targets = whole[file].clone();
            targets.retain(|target, _| files.contains(target.as_path()));
            graph.insert(file.to_owned(), targets);
        }
        Cycle { graph }
    }
}

impl fmt::Display for Cycle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "An import cycle ties {} files:", self.graph.len())?;
        for (file, targets) in &self.graph {
            for (target, names) in targets {
                let names = Vec::from_iter(names.iter().map(String::as_str)).join(", ");
                writeln!(f, "  {} -> {}: {names}", file.display(), target.display())?;
            }
        }
        Ok(())
    }
}
