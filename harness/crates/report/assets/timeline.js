// Adds a cursor, zooming and keyboard control to the timeline. All times are in seconds.
addEventListener("DOMContentLoaded", () => {
  const find = (selector, root = document) => root.querySelector(selector);
  const findAll = (selector, root = document) => [...root.querySelectorAll(selector)];
  const bounds = (element) => element.getBoundingClientRect();
  const [timeline, canvas, overlay, cursor, selection] =
    [".tl", ".canvas", ".over", ".cursor", ".selection"].map((selector) => find(selector));
  const end = +timeline.dataset.end;
  const readouts = findAll("[data-steps]").map((output) => ({
    output,
    steps: JSON.parse(output.dataset.steps).map(([ns, text]) => ({ time: ns / 1e9, text })),
  }));
  const events = readouts
    .filter(({ output }) => output.closest(".faults, .node"))
    .flatMap(({ steps }) => steps.map((step) => step.time))
    .sort((a, b) => a - b);

  let zoom = 1;
  let cursorTime = null;
  let pinnedTime = null; // Set by a key or link, and stored in the URL.
  let dragStart = null;
  let saveTimer = 0;

  const clamp = (time) => Math.max(0, Math.min(end, time));
  const percent = (time) => `${(time / end) * 100}%`;
  const timeAt = (event) => clamp(((event.clientX - bounds(overlay).left) / bounds(overlay).width) * end);
  const selectedLog = () => findAll(".log-plot")[find("[name=partition]:checked")?.value];

  function visibleRange() {
    const from = (timeline.scrollLeft / bounds(overlay).width) * end;
    return [from, from + end / zoom];
  }

  // Rounds up to 1, 2 or 5 times a power of ten.
  function roundStep(minimum) {
    const power = 10 ** Math.floor(Math.log10(minimum));
    return [1, 2, 5, 10].map((factor) => factor * power).find((step) => step >= minimum);
  }

  // Reads a curve back from its SVG path, as offsets with the intervals in which they hold.
  function intervals(path) {
    if (path.intervals) return path.intervals;
    const { top, scale } = path.closest(".log-plot").dataset;
    const parsed = [];
    for (const [, command, x, y] of path.getAttribute("d").matchAll(/([MLHV])([-\d.]+) ?([-\d.]*)/g)) {
      const last = parsed.at(-1);
      const time = command === "V" ? last.from : x / 1000;
      if (command !== "M") last.to = time;
      parsed.push({ from: time, to: time, offset: command === "H" ? last.offset : top - (y || x) / scale });
    }
    return (path.intervals = parsed);
  }

  function offsetsBetween(path, from, to) {
    return intervals(path).filter((part) => part.from <= to && part.to >= from).map((part) => part.offset);
  }

  // Fits the y axis of the log lane to the visible offsets.
  function rescaleLog(plot) {
    const { top, scale } = plot.dataset;
    const visible = findAll("[data-name]", plot).flatMap((path) => offsetsBetween(path, ...visibleRange()));
    const offsets = zoom > 1 && visible.length ? visible : [0, +top];
    const low = Math.min(...offsets);
    const high = Math.max(low + 1, ...offsets);
    const y = (offset) => (high - offset) / (high - low);
    find("svg", plot).setAttribute("viewBox", `0 ${(top - high) * scale} ${end * 1000} ${(high - low) * scale}`);
    const step = roundStep(Math.max(1, (high - low) / 4.5));
    let labels = "";
    for (let offset = Math.ceil(low / step) * step; offset < high; offset += step) {
      labels += `<span class="y" style="--y:${y(offset)}">${offset.toLocaleString("en-US")}</span>`;
    }
    find(".y-axis", plot).innerHTML = labels;
    for (const note of findAll("[data-offset]", plot)) {
      note.style.setProperty("--y", y(note.dataset.offset));
      note.hidden = note.dataset.offset < low || note.dataset.offset > high;
    }
  }

  function drawTicks() {
    const step = roundStep(Math.max(end / zoom / 13, end / 4000));
    const times = Array.from({ length: Math.ceil(end / step) }, (_, index) => index * step);
    const draw = (name, text) =>
      times.map((time) => `<span class="${name}" style="left:${percent(time)}">${text(time)}</span>`).join("");
    find("#ticks").innerHTML = draw("tick", (time) => `${+time.toFixed(4)} s`);
    find("#grid").innerHTML = draw("gridline", () => "");
  }

  // Hides the labels that are partly scrolled out of view or are under the cursor's time.
  function hidePartialLabels() {
    const left = bounds(overlay).left + timeline.scrollLeft - 1;
    const right = bounds(timeline).right;
    const flag = bounds(cursor.firstChild);
    const labels = findAll("[class^=ge], .beside, .tick, .note", timeline);
    const hidden = labels.map(bounds).map((box) => {
      const isCovered = box.top < flag.bottom && box.left < flag.right && box.right > flag.left;
      return isCovered || box.left < left || box.right > right;
    });
    labels.forEach((label, index) => (label.style.visibility = hidden[index] ? "hidden" : ""));
  }

  function saveView() {
    const parts = [];
    if (zoom > 1.001) parts.push(`z=${visibleRange().map((time) => +time.toFixed(3)).join("-")}`);
    if (pinnedTime !== null) parts.push(`t=${+pinnedTime.toFixed(3)}`);
    // Keep a link to a finding or a table row.
    if (!parts.length && !location.hash.includes("=")) return;
    try {
      history.replaceState(null, "", parts.length ? `#${parts.join("&")}` : location.pathname + location.search);
    } catch {
      // A sandboxed frame cannot change its URL.
    }
  }

  function refresh() {
    if (selectedLog()) rescaleLog(selectedLog());
    hidePartialLabels();
    clearTimeout(saveTimer);
    saveTimer = setTimeout(saveView, 150);
  }

  function showCursor(time) {
    cursorTime = time;
    timeline.classList.add("has-cursor");
    cursor.style.left = percent(time);
    cursor.firstChild.textContent = `${time.toFixed(zoom > 8 ? 3 : zoom > 2 ? 2 : 1)} s`;
    cursor.firstChild.style.translate = percent((visibleRange()[0] - time) * zoom);
    for (const { output, steps } of readouts) {
      output.textContent = steps.findLast((step) => step.time <= time)?.text ?? "";
    }
    if (selectedLog()) {
      const line = (path) => `${path.dataset.name} ${offsetsBetween(path, time, time).at(-1) ?? "unknown"}`;
      find(".logs output").textContent = findAll("[data-name]", selectedLog()).map(line).join("\n");
    }
    hidePartialLabels();
  }

  // Moves the cursor, keeps it in view, and announces its values to screen readers.
  function pinCursor(time) {
    pinnedTime = clamp(time);
    const [from, to] = visibleRange();
    if (pinnedTime < from || pinnedTime > to) scrollToTime(pinnedTime - (to - from) / 2);
    showCursor(pinnedTime);
    refresh();
    const values = readouts.map(({ output }) => `${output.previousSibling.textContent}: ${output.value || "none"}`);
    find("#live").textContent = [cursor.textContent, ...values].join(". ");
  }

  function hideCursor() {
    timeline.classList.remove("has-cursor");
    hidePartialLabels();
  }

  function scrollToTime(time) {
    timeline.scrollLeft = (time / end) * bounds(overlay).width;
  }

  function showRange(from, to) {
    zoom = Math.max(1, end / Math.max(Math.min(0.5, end / 8), to - from));
    timeline.style.setProperty("--zoom", zoom);
    drawTicks();
    scrollToTime(from);
    refresh();
  }

  function zoomBy(factor, center) {
    const [from, to] = visibleRange();
    center ??= (from + to) / 2;
    showRange(center - (center - from) / factor, center + (to - center) / factor);
  }

  // Applies a fragment such as #z=4-24&t=15.3, and returns whether there was one.
  function restoreView() {
    const view = new URLSearchParams(location.hash.slice(1));
    const [from, to] = (view.get("z") ?? "").split("-").map(Number);
    if (to > from) showRange(from, to);
    if (parseFloat(view.get("t")) >= 0) pinCursor(parseFloat(view.get("t")));
    return view.has("z") || view.has("t");
  }

  canvas.onpointerdown = (event) => {
    if (event.button || event.target.closest(".lane-label, a")) return;
    if (event.pointerType === "touch") return showCursor(timeAt(event));
    dragStart = timeAt(event);
    event.preventDefault();
    timeline.focus({ preventScroll: true });
  };
  canvas.onpointermove = (event) => {
    if (event.target.closest(".lane-label")) return;
    showCursor(timeAt(event));
    if (dragStart === null) return;
    selection.style.left = percent(Math.min(dragStart, cursorTime));
    selection.style.width = percent(Math.abs(dragStart - cursorTime));
  };
  addEventListener("pointerup", (event) => {
    if (bounds(selection).width > 6) showRange(...[dragStart, timeAt(event)].sort((a, b) => a - b));
    dragStart = null;
    selection.style.width = 0;
  });
  canvas.ondblclick = () => showRange(0, end);
  timeline.onpointerleave = (event) => {
    if (event.pointerType !== "touch" && document.activeElement !== timeline) hideCursor();
  };
  timeline.onblur = hideCursor;
  timeline.onscroll = refresh;
  timeline.onchange = () => {
    hideCursor();
    refresh();
  };
  timeline.onkeydown = (event) => {
    const time = cursorTime ?? visibleRange()[0];
    const step = ((event.shiftKey ? 0.1 : 0.01) * end) / zoom;
    const action = {
      ArrowLeft: () => pinCursor(time - step),
      ArrowRight: () => pinCursor(time + step),
      Home: () => pinCursor(0),
      End: () => pinCursor(end),
      n: () => pinCursor(events.find((other) => other > time) ?? time),
      p: () => pinCursor(events.findLast((other) => other < time) ?? time),
      "+": () => zoomBy(2, time),
      "=": () => zoomBy(2, time),
      "-": () => zoomBy(0.5, time),
      0: () => showRange(0, end),
      Escape: () => showRange(0, end),
    }[event.key];
    if (!action || event.target !== timeline || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    action();
  };
  for (const button of findAll("[data-z]")) {
    const factor = { in: 2, out: 0.5 }[button.dataset.z];
    button.onclick = () => (factor ? zoomBy(factor) : showRange(...button.dataset.z.split("-").map(Number)));
  }
  for (const link of findAll("a[data-t]")) {
    link.onclick = (event) => {
      event.preventDefault();
      const time = +link.dataset.t;
      showRange(clamp(time - 2), clamp(time + 2));
      pinCursor(time);
      timeline.scrollIntoView({ block: "nearest" });
    };
  }
  addEventListener("hashchange", restoreView);
  addEventListener("resize", refresh);
  addEventListener("beforeprint", () => showRange(0, end));

  // Skip a setup phase that takes more than a fifth of the run.
  const start = timeline.dataset.setupEnd - end / 50;
  if (!restoreView()) showRange(start > end / 5 ? start : 0, end);
});
