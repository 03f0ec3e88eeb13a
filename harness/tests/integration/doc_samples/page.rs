//! Finds the Markdown pages, and their code blocks and commands.
//!
//! Only fences and code spans matter here, and a sample is rewritten line by line, so this reads lines
//! instead of using a Markdown parser.

use std::fs;
use std::path::PathBuf;

use regex_lite::Regex;

use super::shell::commands;
use crate::fixtures::repository_path;

/// A Markdown file.
pub struct Page {
    /// The path from the root of the repository.
    pub path: String,
    pub text: String,
}

/// A fenced code block.
pub struct Block {
    pub language: String,
    /// The content, without the indentation of the fence.
    pub text: String,
    /// The line number of the opening fence, which is also the index of the first line of `text`.
    pub line: usize,
    indentation: String,
    /// Everything between the previous block and this one.
    prose: String,
}

impl Page {
    /// Returns the README, the guide for contributors, and every page in `docs`.
    pub fn all() -> Vec<Self> {
        let mut pending = Vec::from(["docs", "CONTRIBUTING.md", "README.md"].map(PathBuf::from));
        let mut pages = Vec::new();
        while let Some(path) = pending.pop() {
            let file = repository_path(&path);
            if file.is_dir() {
                let entries = fs::read_dir(file).unwrap();
                pending.extend(entries.map(|entry| path.join(entry.unwrap().file_name())));
            } else if path.extension().is_some_and(|extension| extension == "md") {
                pages.push(Self {
                    path: path.display().to_string(),
                    text: fs::read_to_string(file).unwrap(),
                });
            }
        }
        pages
    }

    pub fn blocks(&self) -> Vec<Block> {
        let mut blocks = Vec::new();
        let mut prose = String::new();
        let mut lines = self.text.lines().enumerate();
        while let Some((index, line)) = lines.next() {
            let language = line.trim().trim_start_matches('`');
            let fence = line.trim().strip_suffix(language).unwrap();
            if fence.len() < 3 {
                prose.extend([line.trim(), "\n"]);
                continue;
            }
            let indentation = line.strip_suffix(line.trim_start()).unwrap();
            let text = lines
                .by_ref()
                .map(|(_, line)| line)
                .take_while(|line| line.trim() != fence)
                .flat_map(|line| [line.strip_prefix(indentation).unwrap_or(line), "\n"])
                .collect();
            blocks.push(Block {
                language: language.to_owned(),
                text,
                line: index + 1,
                indentation: indentation.to_owned(),
                prose: std::mem::take(&mut prose),
            });
        }
        blocks
    }

    /// Returns the line and the words of each `plimsoll` command in a script, a workflow or a code span.
    ///
    /// It leaves out the blocks that are marked to be run, so that a page can show a usage error.
    pub fn plimsoll_commands(&self) -> Vec<(usize, Vec<String>)> {
        let mut scripts = Vec::new();
        for block in self.blocks() {
            if matches!(block.language.as_str(), "sh" | "yaml") && !block.is_marked_run() {
                scripts.push((block.line, block.text));
            }
        }
        let code_span = Regex::new(r"`plimsoll\s[^`]+`").unwrap();
        for span in code_span.find_iter(&self.text) {
            let line = self.text[..span.end()].lines().count();
            scripts.push((line, span.as_str().replace(['`', '\n'], " ")));
        }
        let mut found: Vec<(usize, Vec<String>)> = Vec::new();
        for (line, script) in scripts {
            found.extend(commands(&script).into_iter().map(|command| (line, command)));
        }
        found.retain(|(_, command)| command[0] == "plimsoll");
        found
    }

    /// Returns the text of the page with new content in some of its blocks, which must be in order.
    pub fn with_replaced(&self, contents: &[(&Block, String)]) -> String {
        let mut lines: Vec<String> = self.text.lines().map(str::to_owned).collect();
        for (block, content) in contents.iter().rev() {
            let indent = |line: &str| format!("{}{line}", block.indentation).trim_end().to_owned();
            let end = block.line + block.text.lines().count();
            lines.splice(block.line..end, content.lines().map(indent));
        }
        lines.join("\n") + "\n"
    }

    pub fn write(&self, text: &str) {
        fs::write(repository_path(&self.path), text).unwrap();
    }
}

impl Block {
    /// Returns the name under which the paragraph above the block tells the reader to save it.
    pub fn file_name(&self) -> Option<&str> {
        let instruction = Regex::new(r"(?s)\b[Ss]ave\b.*\bas\s+`([\w.-]+)`:$").unwrap();
        let paragraph = self.prose.trim_end().rsplit("\n\n").next()?;
        let name = instruction.captures(paragraph)?.get(1)?;
        Some(name.as_str())
    }

    pub fn is_marked_run(&self) -> bool {
        self.line_above() == "<!-- run -->"
    }

    pub fn is_marked_not_run(&self) -> bool {
        self.line_above().starts_with("<!-- not run:")
    }

    fn line_above(&self) -> &str {
        self.prose.trim_end().lines().last().unwrap_or_default()
    }
}

/// Returns the output that a page shows for `blocks[index]`: the next block of the same section, if
/// that is `text`.
pub fn sample_after(blocks: &[Block], index: usize) -> Option<&Block> {
    let next = blocks.get(index + 1)?;
    let is_in_new_section = next.prose.lines().any(|line| line.starts_with('#'));
    if is_in_new_section || next.language != "text" || next.file_name().is_some() {
        return None;
    }
    Some(next)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "\
Save this as `a.toml`:

```toml
acks = 1
```

1. Try `plimsoll list
   faults`, and then:

   <!-- not run: it needs Kafka -->
   ```sh
   plimsoll test
   ```

   ```text
   old
   ```
";

    fn page() -> Page {
        Page {
            path: String::new(),
            text: TEXT.to_owned(),
        }
    }

    #[test]
    fn the_text_above_a_block_says_what_to_do_with_it() {
        let blocks = page().blocks();
        assert_eq!(blocks[0].file_name(), Some("a.toml"));
        assert_eq!(blocks[1].file_name(), None);
        assert!(blocks[1].is_marked_not_run());
        assert_eq!(sample_after(&blocks, 1).unwrap().text, "old\n");
    }

    #[test]
    fn commands_are_found_in_blocks_and_in_prose() {
        let found = page().plimsoll_commands();
        assert_eq!(found.len(), 2);
        assert_eq!(found[0].1, ["plimsoll", "test"]);
        assert_eq!(found[1].1, ["plimsoll", "list", "faults"]);
    }

    #[test]
    fn a_replaced_block_keeps_its_indentation() {
        let page = page();
        let blocks = page.blocks();
        let text = page.with_replaced(&[(&blocks[2], "new\n\nlines\n".to_owned())]);
        assert_eq!(text, TEXT.replace("   old\n", "   new\n\n   lines\n"));
    }
}
