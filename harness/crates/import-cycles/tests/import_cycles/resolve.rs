//! Follows a path through imports and re-exports to the module that defines its item.

use crate::modules::{ItemPath, ModuleTree};

/// An item of the crate.
pub(crate) struct Definition {
    pub(crate) module: ItemPath,
    pub(crate) name: String,
}

/// Returns the item that `path` names in `module`, or that it leads through, as `Op::new` does.
///
/// Returns `None` for a module, a local name or an item of another crate.
pub(crate) fn definition(
    tree: &ModuleTree,
    module: &[String],
    path: &[String],
) -> Option<Definition> {
    let mut resolver = Resolver {
        tree,
        following: Vec::new(),
    };
    match resolver.resolve(module, path, Wanted::Item)? {
        Meaning::Item(definition) => Some(definition),
        Meaning::Module(_) | Meaning::External => None,
    }
}

enum Meaning {
    Module(ItemPath),
    Item(Definition),
    /// Something that was imported from another crate.
    External,
}

/// What to prefer when a module and a function have the same name, as after `pub use parse::parse`.
#[derive(Clone, Copy, PartialEq)]
enum Wanted {
    Module,
    Item,
}

/// A name in the scope of a module.
#[derive(PartialEq)]
struct Lookup {
    module: ItemPath,
    name: String,
}

struct Resolver<'a> {
    tree: &'a ModuleTree,
    /// The lookups whose imports are being followed. Glob imports can lead back to them.
    following: Vec<Lookup>,
}

impl Resolver<'_> {
    fn resolve(&mut self, start: &[String], path: &[String], wanted: Wanted) -> Option<Meaning> {
        let mut module = start.to_vec();
        for (index, name) in path.iter().enumerate() {
            let is_last = index + 1 == path.len();
            let wanted = if is_last { wanted } else { Wanted::Module };
            match self.look_up(&module, name, wanted) {
                Some(Meaning::Module(next)) => module = next,
                Some(other) => return Some(other),
                None if index == 0 => return None,
                // The crate compiles, so a macro must define this name.
                None => {
                    let name = name.clone();
                    return Some(Meaning::Item(Definition { module, name }));
                }
            }
        }
        Some(Meaning::Module(module))
    }

    fn look_up(&mut self, module: &[String], name: &str, wanted: Wanted) -> Option<Meaning> {
        match name {
            "crate" => return Some(Meaning::Module(Vec::new())),
            "self" => return Some(Meaning::Module(module.to_vec())),
            "super" => return Some(Meaning::Module(module.split_last()?.1.to_vec())),
            _ => {}
        }
        let child = [module, &[name.to_owned()]].concat();
        let has_child = self.tree.modules.contains_key(&child);
        if has_child && wanted == Wanted::Module {
            return Some(Meaning::Module(child));
        }
        let is_defined = self.tree.modules[module].definitions.contains(name);
        let item = is_defined.then(|| {
            Meaning::Item(Definition {
                module: module.to_vec(),
                name: name.to_owned(),
            })
        });
        let found = match wanted {
            Wanted::Item => item.or_else(|| self.follow_imports(module, name, wanted)),
            Wanted::Module => self.follow_imports(module, name, wanted).or(item),
        };
        found.or(has_child.then_some(Meaning::Module(child)))
    }

    fn follow_imports(&mut self, module: &[String], name: &str, wanted: Wanted) -> Option<Meaning> {
        let lookup = Lookup {
            module: module.to_vec(),
            name: name.to_owned(),
        };
        if self.following.contains(&lookup) {
            return None;
        }
        self.following.push(lookup);
        let scope = &self.tree.modules[module];
        let found = match scope.imports.get(name) {
            Some(path) => Some(
                self.resolve(module, path, wanted)
                    .unwrap_or(Meaning::External),
            ),
            // A definition hides the names of a glob import.
            None if scope.definitions.contains(name) => None,
            None => scope.globs.iter().find_map(|glob| {
                match self.resolve(module, glob, Wanted::Module)? {
                    Meaning::Module(source) => self.look_up(&source, name, wanted),
                    Meaning::Item(_) | Meaning::External => None,
                }
            }),
        };
        self.following.pop();
        found
    }
}
