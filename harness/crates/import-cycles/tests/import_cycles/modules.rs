//! Parses a crate into its modules, with the names that each defines, imports and uses.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use proc_macro2::{TokenStream, TokenTree};
use syn::visit::{self, Visit};
use syn::{Attribute, Ident, ImplItem, Item, ItemMod, Meta, UseTree, Visibility};

/// The segments of a path such as `crate::history::Op`.
pub(crate) type ItemPath = Vec<String>;

/// Returns the text of a source file, or `None` if it does not exist.
pub(crate) type ReadFile<'a> = &'a dyn Fn(&Path) -> Option<String>;

/// The keywords that precede the name of a new item in the input of a macro.
const ITEM_KEYWORDS: [&str; 7] = ["const", "enum", "fn", "static", "struct", "trait", "type"];

/// The modules of a crate, by their path from its root.
pub(crate) struct ModuleTree {
    pub(crate) modules: BTreeMap<ItemPath, Module>,
}

#[derive(Default)]
pub(crate) struct Module {
    pub(crate) file: PathBuf,
    pub(crate) definitions: BTreeSet<String>,
    /// The paths of all `use` declarations, by the name that each introduces.
    pub(crate) imports: BTreeMap<String, ItemPath>,
    /// The paths before the `*` of glob imports.
    pub(crate) globs: Vec<ItemPath>,
    /// The paths in code and in private `use` declarations, as they are written.
    pub(crate) uses: BTreeSet<ItemPath>,
}

/// Where a module's source is.
struct Location {
    path: ItemPath,
    file: PathBuf,
    /// The directory that holds the files of its child modules.
    child_dir: PathBuf,
}

impl ModuleTree {
    pub(crate) fn parse(crate_root: &Path, read: ReadFile<'_>) -> ModuleTree {
        let mut tree = ModuleTree {
            modules: BTreeMap::new(),
        };
        let root = Location {
            path: Vec::new(),
            file: crate_root.to_owned(),
            child_dir: crate_root.parent().expect("a file").to_owned(),
        };
        tree.add_file(root, read);
        tree
    }

    fn add_file(&mut self, location: Location, read: ReadFile<'_>) {
        let name = location.file.display();
        let text = read(&location.file).unwrap_or_else(|| panic!("cannot read {name}"));
        let syntax = syn::parse_file(&text).unwrap_or_else(|error| panic!("{name}: {error}"));
        self.add_module(location, &syntax.items, read);
    }

    fn add_module(&mut self, location: Location, items: &[Item], read: ReadFile<'_>) {
        let mut collector = Collector::default();
        for item in items.iter().filter(|item| !is_test_only(attributes(item))) {
            if let Item::Mod(child) = item {
                self.add_child(&location, child, read);
            } else {
                collector.module.definitions.extend(defined_names(item));
                collector.visit_item(item);
            }
        }
        self.modules
            .insert(location.path, collector.finish(location.file));
    }

    fn add_child(&mut self, parent: &Location, child: &ItemMod, read: ReadFile<'_>) {
        let name = child.ident.to_string();
        let mut location = Location {
            child_dir: parent.child_dir.join(name.trim_start_matches("r#")),
            path: [parent.path.clone(), vec![name]].concat(),
            file: parent.file.clone(),
        };
        if let Some((_, items)) = &child.content {
            return self.add_module(location, items, read);
        }
        location.file = location.child_dir.with_extension("rs");
        if read(&location.file).is_none() {
            location.file = location.child_dir.join("mod.rs");
        }
        self.add_file(location, read);
    }
}

/// Collects the imports and the paths of one module.
#[derive(Default)]
struct Collector {
    module: Module,
    variables: BTreeSet<String>,
}

impl Collector {
    fn finish(mut self, file: PathBuf) -> Module {
        // A variable may have the name of a re-exported function without using it.
        for variable in self.variables {
            self.module.uses.remove(&vec![variable]);
        }
        Module {
            file,
            ..self.module
        }
    }

    fn add_use_tree(&mut self, prefix: &[String], tree: &UseTree, is_reexport: bool) {
        let extended = |segment: &Ident| {
            let mut path = prefix.to_vec();
            if segment != "self" || prefix.is_empty() {
                path.push(segment.to_string());
            }
            path
        };
        let path = match tree {
            UseTree::Path(parent) => {
                return self.add_use_tree(&extended(&parent.ident), &parent.tree, is_reexport);
            }
            UseTree::Group(group) => {
                for member in &group.items {
                    self.add_use_tree(prefix, member, is_reexport);
                }
                return;
            }
            UseTree::Glob(_) => return self.module.globs.push(prefix.to_vec()),
            UseTree::Name(leaf) => {
                let path = extended(&leaf.ident);
                let name = path.last().expect("a segment").clone();
                self.module.imports.insert(name, path.clone());
                path
            }
            UseTree::Rename(leaf) => {
                let path = extended(&leaf.ident);
                self.module
                    .imports
                    .insert(leaf.rename.to_string(), path.clone());
                path
            }
        };
        if !is_reexport {
            self.module.uses.insert(path);
        }
    }
}

impl Visit<'_> for Collector {
    fn visit_item_use(&mut self, item: &syn::ItemUse) {
        let is_reexport = !matches!(item.vis, Visibility::Inherited);
        self.add_use_tree(&[], &item.tree, is_reexport);
    }

    fn visit_impl_item(&mut self, item: &ImplItem) {
        let attributes: &[Attribute] = match item {
            ImplItem::Const(constant) => &constant.attrs,
            ImplItem::Fn(function) => &function.attrs,
            _ => &[],
        };
        if !is_test_only(attributes) {
            visit::visit_impl_item(self, item);
        }
    }

    fn visit_attribute(&mut self, attribute: &Attribute) {
        if let Meta::List(list) = &attribute.meta {
            self.visit_token_stream(&list.tokens);
        }
    }

    fn visit_pat_ident(&mut self, pattern: &syn::PatIdent) {
        self.variables.insert(pattern.ident.to_string());
        visit::visit_pat_ident(self, pattern);
    }

    fn visit_path(&mut self, path: &syn::Path) {
        let segments = path
            .segments
            .iter()
            .map(|segment| segment.ident.to_string());
        self.module.uses.insert(segments.collect());
        visit::visit_path(self, path);
    }

    /// Finds the paths in the input of a macro. A word without `::` could mean anything there.
    fn visit_token_stream(&mut self, tokens: &TokenStream) {
        let tokens = Vec::from_iter(tokens.clone());
        let mut rest = tokens.as_slice();
        while let [first, ..] = rest {
            if let TokenTree::Group(group) = first {
                self.visit_token_stream(&group.stream());
            }
            let path = take_path(&mut rest);
            if path.len() > 1 {
                self.module.uses.insert(path);
            }
        }
    }
}

/// Removes at least one token from the front of `tokens`, and returns the path that began there.
fn take_path(tokens: &mut &[TokenTree]) -> ItemPath {
    let is_colon =
        |token: &TokenTree| matches!(token, TokenTree::Punct(mark) if mark.as_char() == ':');
    let mut path = Vec::new();
    while let Some(TokenTree::Ident(segment)) = tokens.split_off_first() {
        path.push(segment.to_string());
        match *tokens {
            [first, second, rest @ ..] if is_colon(first) && is_colon(second) => *tokens = rest,
            _ => break,
        }
    }
    path
}

fn defined_names(item: &Item) -> Vec<String> {
    let name = match item {
        Item::Const(item) => &item.ident,
        Item::Enum(item) => &item.ident,
        Item::Fn(item) => &item.sig.ident,
        Item::Static(item) => &item.ident,
        Item::Struct(item) => &item.ident,
        Item::Trait(item) => &item.ident,
        Item::Type(item) => &item.ident,
        Item::Union(item) => &item.ident,
        Item::Macro(item) => match &item.ident {
            Some(macro_name) => macro_name,
            None => return names_in_macro_input(&item.mac.tokens),
        },
        _ => return Vec::new(),
    };
    vec![name.to_string()]
}

/// Returns the names that a call such as `choice_enum! { pub enum Acks { .. } }` defines.
fn names_in_macro_input(tokens: &TokenStream) -> Vec<String> {
    let tokens = Vec::from_iter(tokens.clone());
    let names = tokens.windows(2).filter_map(|pair| match pair {
        [TokenTree::Ident(keyword), TokenTree::Ident(name)]
            if ITEM_KEYWORDS.iter().any(|known| keyword == known) =>
        {
            Some(name.to_string())
        }
        _ => None,
    });
    names.collect()
}

fn attributes(item: &Item) -> &[Attribute] {
    match item {
        Item::Const(item) => &item.attrs,
        Item::Enum(item) => &item.attrs,
        Item::Fn(item) => &item.attrs,
        Item::Impl(item) => &item.attrs,
        Item::Macro(item) => &item.attrs,
        Item::Mod(item) => &item.attrs,
        Item::Static(item) => &item.attrs,
        Item::Struct(item) => &item.attrs,
        Item::Trait(item) => &item.attrs,
        Item::Type(item) => &item.attrs,
        Item::Union(item) => &item.attrs,
        Item::Use(item) => &item.attrs,
        _ => &[],
    }
}

fn is_test_only(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| {
        attribute.path().is_ident("cfg")
            && attribute
                .parse_args::<Ident>()
                .is_ok_and(|condition| condition == "test")
    })
}
