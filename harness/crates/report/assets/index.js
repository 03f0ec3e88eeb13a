// Filters, sorts and draws the entries of the results index. Entries are untrusted, so they are
// only ever inserted as text.
(() => {
  const PAGE_ROWS = 100;
  const TREND_SOAKS = 60;
  const BAR_PX = 76;
  const all = (selector) => [...document.querySelectorAll(selector)];
  const byId = (id) => document.getElementById(id);
  const count = (number) => number.toLocaleString("en-US");
  const date = (entry) => entry.started.replace("T", " ").replace("Z", "") || "not recorded";
  const compare = (a, b) => (a < b ? -1 : a > b ? 1 : 0);

  const outcomes = new Map(
    all("[data-outcome]").map(({ dataset, content }, rank) => [dataset.outcome, { content, rank, label: content.textContent }]),
  );
  const entries = JSON.parse(byId("plimsoll-index").textContent);
  for (const entry of entries) {
    const { label } = outcomes.get(entry.outcome);
    entry.text = [date(entry), label, entry.kind, entry.system, entry.settings, entry.summary, entry.name].join(" ").toLowerCase();
  }
  entries.sort((a, b) => compare(b.started, a.started) || compare(b.name, a.name));

  function element(tag, className, ...children) {
    const node = document.createElement(tag);
    if (className) node.className = className;
    node.append(...children);
    return node;
  }

  function link(entry, className, ...children) {
    const node = element(entry.link ? "a" : "span", className, ...children);
    // The prefix and the encoding keep a name from being read as a scheme, query or fragment.
    if (entry.link) node.setAttribute("href", "./" + entry.link.split("/").map(encodeURIComponent).join("/"));
    return node;
  }

  // Table

  const view = { key: "started", direction: -1, limit: PAGE_ROWS };
  const selects = all("[data-filter]");
  const sortValue = (entry, key) => (key === "outcome" ? outcomes.get(entry.outcome).rank : entry[key]);

  function row(entry) {
    const summary = entry.link ? entry.summary : `${entry.summary} (files deleted)`;
    const result = outcomes.get(entry.outcome).content.cloneNode(true);
    // Each span keeps an option and its value on one line.
    const options = element("div", "", ...entry.settings.split(/( )(?=--)/).map((part) => (part === " " ? part : element("span", "", part))));
    const cells = [link(entry, "", date(entry)), result, entry.kind, entry.system || "not recorded", options, summary];
    return element("tr", "", ...cells.map((cell) => element("td", "", cell)));
  }

  function drawTable() {
    // Commas separate phrases, so that "acks 1" does not match every row with "acks" and a 1.
    const phrases = byId("search").value.toLowerCase().split(",").map((phrase) => phrase.trim());
    const chosen = selects.filter((select) => select.value).map((select) => [select.dataset.filter, select.value]);
    const matches = entries.filter(
      (entry) => chosen.every(([key, value]) => entry[key] === value) && phrases.every((phrase) => entry.text.includes(phrase)),
    );
    matches.sort((a, b) => view.direction * compare(sortValue(a, view.key), sortValue(b, view.key)));
    const shown = matches.slice(0, view.limit);
    byId("results").tBodies[0].replaceChildren(...shown.map(row));
    const isPartial = shown.length < matches.length;
    byId("more").hidden = !isPartial;
    byId("count").textContent =
      `${count(matches.length)} of ${count(entries.length)} match` + (isPartial ? `; showing the first ${count(shown.length)}.` : ".");
    for (const button of all("[data-sort]")) {
      const order = view.direction > 0 ? "ascending" : "descending";
      button.parentNode.setAttribute("aria-sort", button.dataset.sort === view.key ? order : "none");
    }
  }

  function change(update) {
    Object.assign(view, { limit: PAGE_ROWS }, update);
    drawTable();
  }

  for (const select of selects) {
    const key = select.dataset.filter;
    const examples = new Map(entries.filter((entry) => entry[key]).map((entry) => [entry[key], entry]));
    for (const [value] of [...examples].sort(([, a], [, b]) => compare(sortValue(a, key), sortValue(b, key)))) {
      select.add(new Option(key === "outcome" ? outcomes.get(value).label : value, value));
    }
    select.onchange = () => change();
  }
  for (const button of all("[data-sort]")) {
    const key = button.dataset.sort;
    button.onclick = () => change({ key, direction: key === view.key ? -view.direction : key === "started" ? -1 : 1 });
  }
  byId("search").oninput = () => change();
  byId("more").onclick = () => change({ limit: view.limit + 5 * PAGE_ROWS });
  drawTable();
  // When the user navigates back, the browser restores the controls after this script has run.
  if (performance.getEntriesByType("navigation")[0]?.type === "back_forward") {
    addEventListener("pageshow", () => setTimeout(drawTable));
  }

  // Trend

  const MARKS = { "canary-missed": "×", incomplete: "?" };
  const SEGMENTS = { valid: "passed or permitted", inconclusive: "inconclusive or harness failed", invalid: "forbidden" };
  const runs = ({ valid, invalid, inconclusive }) => valid + invalid + inconclusive;
  const seconds = (ms) => (ms === null ? "not measured" : `${(ms / 1000).toFixed(1)} s`);

  // `describe` returns a soak's text, its segments as [class, size], and a mark to put above them.
  function chart(caption, soaks, max, describe) {
    const bars = soaks.map((soak) => {
      const { text, segments, mark = "" } = describe(soak);
      const bar = link(soak, "bar");
      for (const [className, size] of segments.filter(([, size]) => size > 0)) {
        bar.appendChild(element("i", className)).style.height = `${(BAR_PX * size) / max}px`;
      }
      bar.append(mark);
      bar.title = `${date(soak)}: ${text}`;
      return bar;
    });
    const days = [soaks[0], soaks.at(-1)].map((soak) => element("span", "", soak.started.slice(0, 10)));
    return element("figure", "", element("figcaption", "cap", caption), element("div", "bars", ...bars), element("div", "dates", ...days));
  }

  function runsChart(soaks) {
    const max = Math.max(...soaks.map((soak) => runs(soak.trend)));
    return chart(`Runs (up to ${count(max)})`, soaks, max, ({ outcome, trend }) => {
      const segments = Object.keys(SEGMENTS).map((name) => [name, trend[name]]);
      const counts = segments.map(([name, size]) => `${count(size)} ${SEGMENTS[name]}`);
      return { text: [outcomes.get(outcome).label, ...counts].join("; "), segments, mark: MARKS[outcome] };
    });
  }

  function outageChart(soaks) {
    const measured = soaks.map((soak) => soak.trend.outage_ms_max).filter((ms) => ms !== null);
    const max = Math.max(0, ...measured);
    const scale = measured.length ? `up to ${seconds(max)}` : "not measured";
    const note = measured.length && measured.length < soaks.length ? "; – is not measured" : "";
    return chart(`Worst write downtime (${scale}${note})`, soaks, max, ({ trend: { outage_ms_max: ms } }) => (
      { text: seconds(ms), segments: [["outage", ms]], mark: ms === null ? "–" : "" }
    ));
  }

  const trends = new Map();
  for (const soak of entries.filter((entry) => entry.trend)) {
    const title = `${soak.trend.suite} on ${soak.system}`;
    if (!trends.has(title)) trends.set(title, []);
    if (trends.get(title).length < TREND_SOAKS) trends.get(title).unshift(soak);
  }
  for (const [title, soaks] of trends) {
    if (soaks.length < 2) continue;
    const tally = [...outcomes].flatMap(([name, { label }]) => {
      const number = soaks.filter((soak) => soak.outcome === name).length;
      return number ? [`${number} ${label}`] : [];
    });
    const heading = element("h3", "", `${title}, last ${soaks.length} soaks: ${tally.join("; ")}`);
    byId("trends").append(element("div", "trend", heading, element("div", "columns", runsChart(soaks), outageChart(soaks))));
    byId("trends").hidden = false;
  }
})();
