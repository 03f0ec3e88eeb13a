"""Takes the pictures of the documentation, as docs/images/pictures.json describes them.

It runs the commands of all pictures in order, in one temporary directory, so that the last soak has
earlier nights and the index lists everything. It stores the headline of each picture in that file,
where the tests in `tests/integration/doc_samples` compare it with a new run.

Requires the Python packages `playwright` and `pillow`, and Chromium on PATH or in PLIMSOLL_TEST_CHROMIUM.
"""

import argparse
import io
import json
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from check_pages import DEVICES, find_chromium
from PIL import Image
from playwright.sync_api import sync_playwright

IMAGES = Path(__file__).resolve().parents[3] / "docs/images"


def run(command, directory):
    print(command, flush=True)
    environment = {"PATH": f"{directory}/.bin:{os.environ['PATH']}", "HOME": str(directory)}
    result = subprocess.run(["bash", "-c", command], cwd=directory, env=environment, capture_output=True, text=True)
    # Exit codes 1 and 2 are results.
    if result.returncode not in [0, 1, 2]:
        sys.exit(f"it exited with {result.returncode}:\n{result.stderr}")


def save_picture(page, report, picture):
    page.set_viewport_size({**DEVICES["desktop"]["viewport"], "height": picture["height"]})
    page.goto(report.as_uri())
    image = Image.open(io.BytesIO(page.screenshot())).convert("RGB")
    # A report has few colors, so a palette makes the file much smaller.
    image.quantize(method=Image.Quantize.MAXCOVERAGE).save(IMAGES / picture["file"], optimize=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("plimsoll", type=Path, help="the program to run")
    args = parser.parse_args()
    pictures = json.loads((IMAGES / "pictures.json").read_text())
    with tempfile.TemporaryDirectory() as name, sync_playwright() as playwright:
        directory = Path(name)
        (directory / ".bin").mkdir()
        (directory / ".bin/plimsoll").symlink_to(args.plimsoll.resolve(strict=True))
        page = playwright.chromium.launch(executable_path=find_chromium(), args=["--disable-gpu"]).new_page()
        for picture in pictures:
            for command in picture["commands"]:
                run(command, directory)
            report = directory / picture["report"]
            save_picture(page, report, picture)
            picture["headline"] = re.search("<title>plimsoll: (.*?)</title>", report.read_text(), re.DOTALL)[1]
    (IMAGES / "pictures.json").write_text(json.dumps(pictures, indent=2, ensure_ascii=False) + "\n")


if __name__ == "__main__":
    main()
