//! Options with several values, whose combinations a campaign compares.

use plimsoll_engine::usage::UsageError;
use serde::{Deserialize, Serialize};

use super::overrides::{Overrides, decode_args};

/// Option names, each with one or more distinct values, in order of first occurrence.
///
/// The serialized form is the argument list from [`Self::to_args`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(try_from = "Vec<String>", into = "Vec<String>")]
pub struct Matrix(Vec<(String, Vec<String>)>);

impl Matrix {
    /// Adds a value to the option `name`, unless it is already present.
    pub fn add(&mut self, name: &str, value: &str) {
        match self.0.iter_mut().find(|(key, _)| key == name) {
            Some((_, values)) if values.iter().any(|existing| existing == value) => {}
            Some((_, values)) => values.push(value.to_owned()),
            None => self.0.push((name.to_owned(), vec![value.to_owned()])),
        }
    }

    /// Removes the option `name` and returns its last value.
    pub fn remove(&mut self, name: &str) -> Option<String> {
        let index = self.0.iter().position(|(key, _)| key == name)?;
        self.0.remove(index).1.pop()
    }

    /// Returns the values of the option `name`.
    pub fn values(&self, name: &str) -> &[String] {
        let option = self.0.iter().find(|(key, _)| key == name);
        option.map_or(&[], |(_, values)| values)
    }

    /// Returns the names of the options that have several values.
    pub fn axes(&self) -> Vec<String> {
        let varying = self.0.iter().filter(|(_, values)| values.len() > 1);
        varying.map(|(name, _)| name.clone()).collect()
    }

    /// Returns every combination of values, with the last axis varying fastest, or `None` if there
    /// are more than `max`.
    pub fn combinations(&self, max: usize) -> Option<Vec<Overrides>> {
        self.0
            .iter()
            .try_fold(vec![Overrides::default()], |partial, (name, values)| {
                let extended = partial.iter().flat_map(|base| {
                    values
                        .iter()
                        .map(move |value| base.clone().with(name, value))
                });
                (partial.len() * values.len() <= max).then(|| extended.collect())
            })
    }

    /// Returns the equivalent command-line arguments, repeating an option for each value.
    pub fn to_args(&self) -> Vec<String> {
        let pairs = self
            .0
            .iter()
            .flat_map(|(name, values)| std::iter::repeat(name).zip(values));
        pairs
            .flat_map(|pair| Overrides::from_iter([pair]).to_args())
            .collect()
    }
}

impl TryFrom<Vec<String>> for Matrix {
    type Error = UsageError;

    fn try_from(args: Vec<String>) -> Result<Self, UsageError> {
        let mut matrix = Self::default();
        for (name, value) in decode_args(&args)? {
            matrix.add(name, value);
        }
        Ok(matrix)
    }
}

impl From<Matrix> for Vec<String> {
    fn from(matrix: Matrix) -> Self {
        matrix.to_args()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_axis_varies_fastest() {
        let args = ["--acks=0", "--rate=5", "--acks=1", "--rate=6", "--acks=0"].map(str::to_owned);
        let matrix = Matrix::try_from(args.to_vec()).expect("valid arguments");
        let combinations = matrix.combinations(4).expect("four combinations");
        assert_eq!(combinations[1].to_args(), ["--acks", "0", "--rate", "6"]);
        assert!(matrix.combinations(3).is_none());
    }
}
