//! Options with several values, whose combinations a campaign compares.

use serde::{Deserialize, Serialize};

use super::declarations::{Key, Setting};
use super::overrides::{Overrides, PER_RUN_OPTIONS, flags};

/// Distinct settings in the order given. An option that has several is an *axis*.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Matrix(Vec<Setting>);

impl Matrix {
    /// Returns the matrix without the options in `keys`.
    #[must_use]
    pub fn without(mut self, keys: &[Key]) -> Self {
        self.0.retain(|it| !keys.contains(&it.key()));
        self
    }

    /// Iterates over all settings.
    pub fn iter(&self) -> impl Iterator<Item = &Setting> {
        self.0.iter()
    }

    /// Iterates over the settings of an option.
    pub fn values(&self, key: Key) -> impl Iterator<Item = &Setting> {
        self.0.iter().filter(move |it| it.key() == key)
    }

    /// Returns the last setting of each option.
    pub fn last(&self) -> Overrides {
        self.0.iter().cloned().collect()
    }

    /// Returns the options that have several values, in order of first occurrence.
    pub fn axes(&self) -> Vec<Key> {
        let is_axis = |key: &Key| self.values(*key).nth(1).is_some();
        self.last()
            .iter()
            .map(Setting::key)
            .filter(is_axis)
            .collect()
    }

    /// Returns every combination of values, with the last axis varying fastest, or `None` if there
    /// are more than `max`.
    pub fn combinations(&self, max: usize) -> Option<Vec<Overrides>> {
        self.axes()
            .into_iter()
            .try_fold(vec![self.last()], |partial, key| {
                let vary = |base: Overrides| {
                    self.values(key)
                        .map(move |it| base.clone().with(it.clone()))
                };
                let extended = Vec::from_iter(partial.into_iter().flat_map(vary).take(max + 1));
                (extended.len() <= max).then_some(extended)
            })
    }

    /// Returns the settings as flags, each after a space, for display.
    pub fn flags(&self) -> String {
        flags(self.0.iter())
    }
}

impl FromIterator<Setting> for Matrix {
    fn from_iter<I: IntoIterator<Item = Setting>>(settings: I) -> Self {
        let mut distinct = Vec::new();
        for setting in settings {
            // Scripts append these to a replay command, so their last value wins.
            if PER_RUN_OPTIONS.contains(&setting.key()) {
                distinct.retain(|it: &Setting| it.key() != setting.key());
            }
            if !distinct.contains(&setting) {
                distinct.push(setting);
            }
        }
        Self(distinct)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_axis_varies_fastest() {
        let settings = "acks=0 nodes=5 rate=5 acks=1 rate=6 acks=0 nodes=5".split(' ');
        let matrix = Matrix::from_iter(settings.map(|it| it.parse().unwrap()));
        let combinations = matrix.combinations(4).expect("four combinations");
        assert_eq!(combinations[1].flags(), " --acks 0 --nodes 5 --rate 6");
        assert!(matrix.combinations(3).is_none());
    }
}
