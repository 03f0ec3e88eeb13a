"""Prints how long a results index takes to load, filter and sort in headless Chromium.

Usage: page_speed.py INDEX_HTML RUNS
"""

import shutil
import statistics
import sys
from pathlib import Path

from playwright.sync_api import sync_playwright

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from record import record

ROUNDS = 5
# Evaluates to the page's clock once the next frame has been painted.
PAINTED = "await new Promise((done) => requestAnimationFrame(() => setTimeout(() => done(performance.now()))))"
ACTIONS = {
    "sort": "document.querySelector('[data-sort=settings]').click()",
    "filter": "search.value = 'acks 1'; search.dispatchEvent(new Event('input'))",
}

times = {name: [] for name in ["load", *ACTIONS]}
with sync_playwright() as playwright:
    browser = playwright.chromium.launch(executable_path=shutil.which("chromium"), args=["--disable-gpu"])
    for _ in range(ROUNDS):
        with browser.new_page() as page:
            page.goto(Path(sys.argv[1]).as_uri())
            times["load"].append(page.evaluate(f"async () => {PAINTED}"))
            for name, action in ACTIONS.items():
                before = page.inner_text("tbody")
                script = f"async () => {{ const start = performance.now(); {action}; return {PAINTED} - start }}"
                times[name].append(page.evaluate(script))
                assert page.inner_text("tbody") != before, f"{name} had no effect"
for name, values in times.items():
    print(f"{name} in Chromium: {statistics.median(values):.0f} ms")
    record("index", runs=sys.argv[2], measurement=f"{name} in Chromium", ms=statistics.median(values), kb_read=None)
