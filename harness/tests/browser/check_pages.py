"""Opens HTML pages in headless Chromium at desktop and phone width, and prints their problems.

A page must log no errors, request no other resource, show its text in full and have working
controls. The exit code is 1 if any page has a problem.

Requires the Python package `playwright`, and Chromium on PATH or in PLIMSOLL_TEST_CHROMIUM.
"""

import argparse
import os
import shutil
import sys
from pathlib import Path
from urllib.parse import unquote, urlparse

from playwright.sync_api import Error, sync_playwright

DEVICES = {
    "desktop": {"viewport": {"width": 1280, "height": 900}},
    "phone": {"viewport": {"width": 390, "height": 844}, "has_touch": True},
}
LAYOUT = Path(__file__).with_name("layout.js").read_text()
ACTION_TIMEOUT_MS = 20_000
# Long lists repeat one control for each finding or record.
MAX_REPEATED_CONTROLS = 3
# Captures the markup and what is visible, once pending animation frames have run.
SNAPSHOT = """async () => {
  await new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
  const elements = [...document.body.querySelectorAll("*")];
  const visible = elements.map((element) => +element.checkVisibility({ visibilityProperty: true }));
  return document.documentElement.outerHTML + visible.join("");
}"""


def find_chromium():
    configured = os.environ.get("PLIMSOLL_TEST_CHROMIUM")
    for name in [configured] if configured else ["chromium", "chromium-browser", "google-chrome"]:
        if path := shutil.which(name):
            return path
    sys.exit("Chromium was not found; install it or set PLIMSOLL_TEST_CHROMIUM")


def changes_page(page, control, action):
    """Returns whether `action` has an effect beyond that of hovering and focusing `control`."""
    control.hover()
    control.focus()
    before = page.evaluate(SNAPSHOT)
    action()
    return page.evaluate(SNAPSHOT) != before


def visible(page, selector):
    return page.query_selector_all(f":is({selector}):visible")


def dead(control):
    return f"dead control: {control.evaluate('element => element.outerHTML')[:100]}"


def check_disclosures(page):
    for summary in visible(page, "summary")[:MAX_REPEATED_CONTROLS]:
        if not changes_page(page, summary, summary.click):
            yield dead(summary)
        summary.click()


def check_inputs(page):
    for control in visible(page, "[type=checkbox], [type=radio]:not(:checked)")[:MAX_REPEATED_CONTROLS]:
        if not changes_page(page, control, control.click):
            yield dead(control)
        yield from page.evaluate(LAYOUT)


def check_buttons(page):
    buttons = visible(page, "button:not([data-copy])")
    for button in buttons:
        # "Zoom out" has an effect only after "Zoom in".
        for preparation in [None, *buttons]:
            if preparation:
                preparation.click()
            if changes_page(page, button, button.click):
                break
        else:
            yield dead(button)


def check_timeline(page):
    for whole_run in visible(page, "button[data-z^='0-']")[:1]:
        whole_run.click()
        yield from page.evaluate(LAYOUT)
        timeline = page.locator(".tl").first
        for key in ["ArrowRight", "+", "0"]:
            if not changes_page(page, timeline, lambda: page.keyboard.press(key)):
                yield f"dead control: key {key} on the timeline"
    for link in visible(page, "a[data-t]")[:1]:
        if not changes_page(page, link, link.click):
            yield dead(link)


def check_copy_buttons(page):
    for button in visible(page, "[data-copy]"):
        page.evaluate("navigator.clipboard.writeText('')")
        button.click()
        page.evaluate(SNAPSHOT)
        expected = page.text_content(button.get_attribute("data-copy"))
        if page.evaluate("navigator.clipboard.readText()") != expected:
            yield dead(button)


def check_links(page, path):
    ids = page.eval_on_selector_all("[id]", "elements => elements.map(element => element.id)")
    hrefs = page.eval_on_selector_all("a[href]", "links => links.map(link => link.getAttribute('href'))")
    for href in hrefs:
        url = urlparse(href)
        if url.scheme:
            continue
        if url.path:
            exists = (path.parent / unquote(url.path)).exists()
        else:
            # A fragment such as #t=1.5 holds the state of the timeline.
            exists = "=" in url.fragment or unquote(url.fragment) in ["", *ids]
        if not exists:
            yield f"broken link: {href}"


def save_screenshots(page, prefix):
    # Light comes last, because the checks run in it.
    for scheme in ["dark", "light"]:
        page.emulate_media(color_scheme=scheme)
        page.screenshot(path=f"{prefix}-{scheme}.png", full_page=True)


def check_page(page, path, screenshot):
    """Returns the distinct problems of one page on one device."""
    problems = []

    def on_request(route):
        if route.request.url == path.as_uri():
            route.continue_()
        else:
            problems.append(f"network request: {route.request.url}")
            route.abort()

    def on_console(message):
        if message.type == "error":
            problems.append(f"console error: {message.text}")

    page.route("**/*", on_request)
    page.on("console", on_console)
    page.on("pageerror", lambda error: problems.append(f"uncaught exception: {error.message}"))
    page.set_default_timeout(ACTION_TIMEOUT_MS)
    try:
        page.goto(path.as_uri())
        if screenshot:
            save_screenshots(page, screenshot)
        problems.extend(check_links(page, path))
        problems.extend(check_disclosures(page))
        page.eval_on_selector_all("details", "all => all.forEach(details => details.open = true)")
        page.mouse.move(0, 0)
        problems.extend(page.evaluate(LAYOUT))
        for check in [check_inputs, check_buttons, check_timeline, check_copy_buttons]:
            problems.extend(check(page))
    except Error as error:
        problems.append(f"browser action failed: {error.message}")
    return list(dict.fromkeys(problems))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pages", nargs="+", type=Path)
    parser.add_argument("--screenshots", type=Path, metavar="DIR", help="save each page here, in light and dark")
    args = parser.parse_args()
    count = 0
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=find_chromium(), args=["--disable-gpu"])
        for device, options in DEVICES.items():
            context = browser.new_context(permissions=["clipboard-read", "clipboard-write"], **options)
            for index, path in enumerate(args.pages):
                screenshot = args.screenshots and args.screenshots / f"{index}-{path.stem}-{device}"
                with context.new_page() as page:
                    for problem in check_page(page, path.resolve(), screenshot):
                        print(f"{path} ({device}): {problem}", flush=True)
                        count += 1
    print(f"problems: {count}, pages: {len(args.pages)}")
    return 1 if count else 0


if __name__ == "__main__":
    sys.exit(main())
