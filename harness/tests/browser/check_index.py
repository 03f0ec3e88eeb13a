"""Uses the results index in headless Chromium. `tests/integration/index.rs` provides the page."""

import sys
from pathlib import Path

from check_pages import find_chromium
from playwright.sync_api import expect, sync_playwright


def column(page, number):
    return page.locator(f"tbody td:nth-child({number})").all_text_contents()


def check_paging(page):
    expect(page.locator("#count")).to_have_text("10,004 of 10,004 match; showing the first 100.")
    dates = column(page, 1)
    assert len(dates) == 100 and dates == sorted(dates, reverse=True), dates
    page.click("#more")
    assert len(column(page, 1)) == 600


def check_filters(page):
    count = page.locator("#count")
    page.fill("#search", "ACKS 1")
    expect(count).to_contain_text("2,500 of")
    page.fill("#search", "acks 1, seed 9996")
    assert column(page, 5) == ["--acks 1 --seed 9996"]
    page.fill("#search", "")
    page.select_option("[data-filter=outcome]", label="loss, forbidden")
    assert column(page, 2) == ["loss, forbidden"] * 11
    page.select_option("[data-filter=system]", "kafka")
    assert column(page, 3) == ["soak"]
    page.select_option("[data-filter=kind]", "test")
    expect(count).to_have_text("0 of 10,004 match.")
    for select in page.locator("select").all():
        select.select_option("")


def check_sorting(page):
    page.click("[data-sort=outcome]")
    assert column(page, 2)[:13] == ["loss, forbidden"] * 11 + ["canary missed", "passed"]
    page.click("[data-sort=started]")
    page.click("[data-sort=started]")
    assert column(page, 1)[0] == "2026-01-01 00:00:00"
    expect(page.locator("[aria-sort=ascending]")).to_have_text("started (UTC)")


def check_trend(page):
    tally = "1 loss, forbidden; 1 canary missed; 2 passed"
    expect(page.locator(".trend h3")).to_have_text(f"<b>Nightly on kafka, last 4 soaks: {tally}")
    runs, outages = page.locator(".bars").all()
    heights = "bars => bars.map((bar) => bar.getBoundingClientRect().height)"
    valid = runs.locator(".valid").evaluate_all(heights)
    assert [round(height / valid[0]) for height in valid] == [1, 2, 3, 4], valid
    violation = runs.locator(".bar").nth(1).locator(".invalid")
    assert runs.locator(".invalid").count() == 1 and violation.bounding_box()["height"] >= 3
    assert runs.locator(".bar").all_text_contents() == ["", "", "×", ""]
    titles = outages.locator(".bar").evaluate_all("bars => bars.map((bar) => bar.title.split(': ')[1])")
    assert titles == ["1.0 s", "4.0 s", "not measured", "2.0 s"], titles
    # The first soak's directory was deleted.
    assert runs.locator("a").count() == 3


def check_hostile_text(page, path):
    assert column(page, 6)[0] == "</script><img src=x onerror=alert(1)>"
    assert page.locator("img").count() == 0
    target = page.locator("tbody a").first.evaluate("link => link.href")
    assert target == (path.parent / "javascript:alert(1)#?/summary.html").as_uri().replace("%28", "(").replace("%29", ")")


def main():
    path = Path(sys.argv[1])
    with sync_playwright() as playwright:
        page = playwright.chromium.launch(executable_path=find_chromium(), args=["--disable-gpu"]).new_page()
        problems = []
        for event in ["pageerror", "dialog"]:
            page.on(event, lambda problem: problems.append(problem.message))
        page.goto(path.as_uri())
        check_hostile_text(page, path)
        for check in [check_paging, check_filters, check_sorting, check_trend]:
            check(page)
        assert not problems, problems


if __name__ == "__main__":
    main()
