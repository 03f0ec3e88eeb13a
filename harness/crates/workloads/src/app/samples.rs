//! Reads the user's own records for `--input-file`.

use std::path::Path;
use std::{fs, io};

use plimsoll_engine::usage::UsageError;

use super::template::{fill_in, has_placeholder};

/// Returns the lines of a file, or the contents of the files of a directory in order of their names.
///
/// # Errors
/// If `path` is unreadable or has no records.
pub fn read_samples(path: &Path) -> Result<Vec<Vec<u8>>, UsageError> {
    let samples = if path.is_dir() {
        read_files(path)
    } else {
        read_lines(path)
    };
    let name = path.display();
    let samples =
        samples.map_err(|error| UsageError(format!("cannot read --input-file {name}: {error}")))?;
    if samples.is_empty() {
        return Err(UsageError(format!("--input-file {name} has no records")));
    }
    Ok(samples)
}

fn read_lines(file: &Path) -> io::Result<Vec<Vec<u8>>> {
    let text = fs::read(file)?;
    let lines = text
        .split(|byte| *byte == b'\n')
        .map(|line| line.strip_suffix(b"\r").unwrap_or(line))
        .filter(|line| !line.is_empty());
    Ok(lines.map(Vec::from).collect())
}

fn read_files(dir: &Path) -> io::Result<Vec<Vec<u8>>> {
    let mut paths = Vec::new();
    for entry in dir.read_dir()? {
        paths.push(entry?.path());
    }
    paths.sort();
    paths
        .iter()
        .filter(|path| path.is_file())
        .map(fs::read)
        .collect()
}

/// Returns the value of input `id`. The samples are used in turn, with `shared_id` in any placeholder.
pub(super) fn render(samples: &[Vec<u8>], id: i64, shared_id: i64) -> Option<Vec<u8>> {
    let sample = &samples[usize::try_from(id - 1).ok()?.checked_rem(samples.len())?];
    Some(match std::str::from_utf8(sample) {
        Ok(text) => fill_in(text, shared_id).into(),
        Err(_) => sample.clone(),
    })
}

/// Returns whether the inputs have an id that an output could repeat.
pub fn have_ids(samples: &[Vec<u8>]) -> bool {
    samples
        .iter()
        .all(|sample| std::str::from_utf8(sample).is_ok_and(has_placeholder))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeats_text_and_binary_samples() {
        let samples = [b"order {id}".to_vec(), b"\xff\n".to_vec()];
        let rendered = [2, 3].map(|id| render(&samples, id, id).unwrap());
        assert_eq!(rendered, [&b"\xff\n"[..], b"order 3"]);
        assert_eq!(render(&samples, 3, 1).unwrap(), b"order 1");
        assert!(have_ids(&samples[..1]) && !have_ids(&samples));
    }
}
