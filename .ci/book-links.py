"""An mdBook preprocessor that makes the links of docs/, which are written for GitHub, work in the book.

- A link to a README.md in docs/ goes to the index page that mdBook makes of it.
- A link that leaves docs/ goes to the file in this clone. If `output.html.git-repository-url` is set,
  as it should be for a book that is published, it goes to the file in that repository instead.
"""

import json
import os
import re
import sys
from pathlib import Path

# The path of an inline link or a link definition. A URL has a colon, and so does not match.
LINK = re.compile(r"(\]\(|^\[[^]]+\]: +)([^\s#:)]+)(?=[#)]|$)", re.MULTILINE)


def rewrite(link, page, context):
    """Returns what replaces `link` in `page`, whose path is relative to docs/."""
    root, config = Path(context["root"]), context["config"]
    docs = root / config["book"]["src"]
    target = Path(os.path.normpath(docs / page.parent / link))
    if target.is_relative_to(docs):
        return re.sub(r"README\.md$", "index.md", link)
    if repository := config["output"]["html"].get("git-repository-url"):
        return f"{repository}/blob/HEAD/{target.relative_to(root)}"
    path = os.path.relpath(target, root / config["build"]["build-dir"] / page.parent)
    # mdBook would replace a plain ".md" with ".html".
    return path.replace(".md", "%2Emd")


def rewrite_chapters(items, context):
    for chapter in [item["Chapter"] for item in items if "Chapter" in item]:
        page = Path(chapter["path"])
        chapter["content"] = LINK.sub(lambda link: link[1] + rewrite(link[2], page, context), chapter["content"])
        rewrite_chapters(chapter["sub_items"], context)


def main():
    # mdBook first asks whether its renderer is supported, and exit code 0 says that it is.
    if sys.argv[1:2] == ["supports"]:
        return
    context, book = json.load(sys.stdin)
    rewrite_chapters(book["items"], context)
    json.dump(book, sys.stdout)


if __name__ == "__main__":
    main()
