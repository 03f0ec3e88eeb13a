//! Assigns consecutive IDs to strings.

use std::collections::BTreeMap;

#[derive(Debug, Default)]
pub(crate) struct Interner {
    names: Vec<String>,
    known: BTreeMap<String, u32>,
}

impl Interner {
    /// Returns the ID of `name`, assigning one if it is new.
    pub fn number(&mut self, name: &str) -> u32 {
        if let Some(&number) = self.known.get(name) {
            return number;
        }
        let number = self.names.len() as u32;
        self.names.push(name.to_owned());
        self.known.insert(name.to_owned(), number);
        number
    }

    /// Returns the string with this ID, or an empty string if there is none.
    pub fn name(&self, number: u32) -> &str {
        self.names.get(number as usize).map_or("", String::as_str)
    }

    pub fn len(&self) -> usize {
        self.names.len()
    }

    pub fn iter(&self) -> impl Iterator<Item = &str> {
        self.names.iter().map(String::as_str)
    }
}
