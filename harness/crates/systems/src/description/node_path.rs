//! Confines paths to the node directory, so that a run cannot overwrite other files or read data
//! from an earlier run.

use std::path::{Component, Path};

use anyhow::{Result, anyhow};

/// Checks that `path` refers to an entry below its base directory.
///
/// # Errors
/// If `path` is empty or absolute, or contains `..` or NUL.
pub(crate) fn check_node_path(path: &str) -> Result<()> {
    let reject = |reason: &str| {
        Err(anyhow!(
            "\"{}\" {reason}; use a relative path inside the node directory",
            path.escape_debug()
        ))
    };
    if path.contains('\0') {
        return reject("contains a NUL character");
    }
    let mut named = false;
    for part in Path::new(path).components() {
        match part {
            Component::Normal(_) => named = true,
            Component::CurDir => {}
            Component::ParentDir => return reject("refers to a parent directory"),
            Component::RootDir | Component::Prefix(_) => return reject("is absolute"),
        }
    }
    if named {
        Ok(())
    } else {
        reject("is empty or the directory itself")
    }
}

#[cfg(test)]
mod tests {
    use super::check_node_path;

    #[test]
    fn accepts_only_paths_below_the_base_directory() {
        for inside in ["data", "./data", "a/b.conf", "..data", "a//b"] {
            assert!(check_node_path(inside).is_ok(), "{inside}");
        }
        for outside in ["", ".", "./", "..", "a/../../b", "/data", "a\0b"] {
            assert!(check_node_path(outside).is_err(), "{outside:?}");
        }
    }
}
