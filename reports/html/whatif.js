// The controls rescale loads that the page already has. With fixed routing, a consumer's utilisation is proportional to
// the rate and inversely proportional to its throughput. Everything else is marked as out of date.
function addWhatIf(form) {
  const [rate, throughput] = all("input", form);
  const limit = Number(form.dataset.limit);
  const writeLimit = Number(form.dataset.writeLimit);
  const cells = all("[data-rescale]");
  const charts = all("figure svg:has(.bars)");
  const originals = [...cells, ...charts].map(element => ({ element, copy: element.cloneNode(true) }));

  const needsRun = "needs a new run";
  const labels = { "fine": "within the target", "at-risk": "above the target", "overloaded": "overloaded" };
  const verdicts = { "fine": "works", "at-risk": "above the target", "overloaded": "overloaded" };
  const rounding = 1e-9;
  const toneOf = (x, highest = limit) => x > 1 + rounding ? "overloaded" : x > highest + rounding ? "at-risk" : "fine";
  const round = (x, digits) => Number(x.toPrecision(digits));
  const roundPercent = (x, decimals) => Math.round(round(100 * x * 10 ** decimals, 12)) / 10 ** decimals;
  function limitPercent(x) {
    const [exact, short] = [round(100 * x, 10), round(100 * x, 3)];
    return exact === round(100 * x, 14) || short === 100 ? exact : short;
  }
  // This is units.FormatUtilisation for a utilisation that is not negative. That function explains the rules.
  function percent(x, highest = limit) {
    const fixed = (shown, decimals) =>
      shown.toLocaleString("en", { minimumFractionDigits: decimals, maximumFractionDigits: decimals }) + "%";
    const tenths = roundPercent(x, 1);
    if (x > 0 && tenths === 0 && !(0 < highest && highest < 0.001)) return "<0.1%";
    if (x < 1 - rounding && tenths === 100 && !(0.999 < highest && highest < 1)) return ">99.9%";
    if (x === 0) return "0%";
    const isAbove = x > highest + rounding;
    const isFull = Math.abs(x - 1) <= rounding;
    const shownLimit = limitPercent(highest);
    for (let decimals = tenths < 10 ? 1 : 0; decimals <= 12; decimals++) {
      const shown = roundPercent(isAbove ? x : Math.min(x, highest), decimals);
      if ((shown > shownLimit) === isAbove && (shown === 100) === isFull && shown !== 0) return fixed(shown, decimals);
    }
    return isAbove ? fixed(shownLimit + 0.01, 2) : percent(x, 0);
  }
  const unit = rate.dataset.unit.replace(/^\w/, " $&");
  const inUnit = (x, digits) => x.toLocaleString("en", { maximumSignificantDigits: digits }) + unit;
  const colour = name => getComputedStyle(form).getPropertyValue("--" + name);
  // An input shows a rounded value, so the exact one applies until the reader changes it.
  const factorOf = input => input.value === input.defaultValue ? 1 : input.valueAsNumber / input.dataset.exact;

  function verdictOf({ consumer, write, caveat, unconfirmed }) {
    let tone = toneOf(consumer);
    let text = verdicts[tone];
    if (toneOf(write, writeLimit) !== "fine" && write > consumer) {
      tone = toneOf(write, writeLimit);
      text = "above the write limit";
    }
    if (tone === "fine" && unconfirmed) return { text: needsRun };
    if (tone === "fine" && caveat) return { text: `keeps up; ${caveat}`, tone: "" };
    return { text, tone };
  }

  function figureOf(load) {
    switch (load.shows) {
      case "utilisation":
        return { text: percent(load.consumer), value: load.consumer, tone: toneOf(load.consumer) };
      case "verdict":
        return verdictOf(load);
      case "rate": {
        const value = rate.dataset.exact * factorOf(rate) / Math.max(load.consumer / limit, load.write / writeLimit);
        return { text: inUnit(value, 3), value, tone: "" };
      }
    }
    return { text: needsRun };
  }

  function rescaleCell(cell, factor) {
    const load = { consumer: 0, write: 0, ...JSON.parse(cell.dataset.rescale) };
    load.consumer *= factor;
    load.write *= factorOf(rate);
    const { text, value = NaN, tone = "stale" } = figureOf(load);
    const keepsValue = tone === "stale" && cell.matches(".number") && /\d/.test(cell.textContent);
    cell.textContent = keepsValue ? `was ${cell.firstChild.textContent}` : text;
    Object.assign(cell.dataset, { value, tone });
  }

  function relabel(group, text) {
    const [first, ...others] = all("text", group);
    others.forEach(line => line.remove());
    first?.replaceChildren(text);
    first?.removeAttribute("textLength");
  }

  function addShape(group, name, attributes, style, text = "") {
    const shape = document.createElementNS(group.namespaceURI, name);
    Object.entries(attributes).forEach(([attribute, value]) => shape.setAttribute(attribute, value));
    Object.assign(shape.style, style);
    shape.textContent = text;
    group.append(shape);
  }

  // These rules for a scale and for its cut bars are those of figures/loads.go, which explains them.
  const [cutAbove, breakAt, highestWhole] = [4, 0.9, 0.8];
  function scaleEnd(values) {
    const end = Math.max(1, ...values.filter(value => value <= cutAbove));
    return values.some(value => value > cutAbove) ? Math.max(2, end / highestWhole) : 1.02 * end;
  }
  const heightOf = (value, end, { bottom, top }) => Number(bottom) + Math.min(1, value / end) * (top - bottom);

  function drawBars(panel, end) {
    const y = value => -heightOf(value, end, panel);
    const box = (left, right, from, to, slant = 0) =>
      `M${left},${from - slant}L${right},${from + slant}V${to + slant}L${left},${to - slant}Z`;
    let [others, highlighted, breaks] = ["", "", ""];
    for (const [left, right, value, part] of panel.bars) {
      const isCut = value > cutAbove;
      const rest = part > 0 && isCut ? Math.min(value - part, breakAt * end) : value - part;
      others += box(left, right, y(0), y(isCut && part === 0 ? end : Math.max(0, rest)));
      if (part > 0) highlighted += box(left, right, y(Math.max(0, rest)), y(isCut ? end : value));
      if (isCut) breaks += box(left - 0.3, right + 0.3, y(breakAt * end) - 2, y(breakAt * end) + 2, -2);
    }
    panel.group.replaceChildren();
    addShape(panel.group, "path", { d: others }, { fill: colour("bar") });
    addShape(panel.group, "path", { d: highlighted }, { fill: colour("hot-key") });
    addShape(panel.group, "path", { d: breaks }, { fill: "#fff" });
  }

  // The highest value takes the place of the figures, which need a new run.
  function writePeak({ group, bars, follows, free: [x, y] }) {
    const highest = follows === "write" ? writeLimit : limit;
    const peak = Math.max(...bars.map(bar => bar[2]));
    const tone = toneOf(peak, highest);
    const [text, ink] = follows ? [`${percent(peak, highest)}, ${labels[tone]}`, tone + "-ink"] : [needsRun, "muted"];
    const style = { fill: colour(ink), fontSize: "14px", fontWeight: "bold", textAnchor: "middle", dominantBaseline: "central" };
    addShape(group.parentNode, "text", { x, y: -y, class: "peak" }, style, text);
  }

  // The label of capacity moves up, and that of the target down, as far as they would otherwise overlap.
  function moveRule(rule, end, gap) {
    const [value, line, label] = [Number(rule.dataset.value), rule.querySelector("path"), rule.querySelector("text")];
    const y = heightOf(value, end, rule.dataset);
    const nudge = Math.max(0, 8 - (heightOf(1, end, rule.dataset) - heightOf(1 - gap, end, rule.dataset)) / 2);
    line.setAttribute("d", line.getAttribute("d").replace(/,[^ML]+/g, "," + y));
    label?.setAttribute("y", 5 - y + (value === 1 ? -nudge : nudge));
  }

  function rescaleChart(svg, factor, title) {
    const panels = all(".bars", svg).map(group => {
      const panel = JSON.parse(group.dataset.panel);
      const growth = { consumer: factor, write: factorOf(rate) }[panel.follows] ?? 0;
      return { ...panel, group, bars: panel.bars.map(([left, right, value, part]) => [left, right, value * growth, part * growth]) };
    });
    const end = scaleEnd(panels.flatMap(panel => panel.bars.map(bar => bar[2])));
    panels.forEach(panel => drawBars(panel, end));
    panels.forEach(writePeak);
    const rules = all(".rule", svg);
    const gap = 1 - Math.min(...rules.map(rule => rule.dataset.value));
    rules.forEach(rule => moveRule(rule, end, gap));
    all(".reviewed, .value", svg).forEach(outdated => outdated.remove());
    relabel(svg.querySelector(".title"), title);
    relabel(svg.querySelector(".subtitle"), "Rescaled. The other figures need a new run.");
    svg.ariaLabel = title;
  }

  // The table after the controls starts with the name of each option, and its verdict.
  function optionsWith(tone) {
    return all("tbody tr", form.nextElementSibling)
      .filter(row => row.cells[1].dataset.tone === tone)
      .map(row => row.cells[0].firstChild.textContent)
      .join("; ");
  }

  function restore() {
    showValue(null);
    for (const { element, copy } of originals) {
      element.getAttributeNames().forEach(name => element.removeAttribute(name));
      [...copy.attributes].forEach(attribute => element.setAttributeNodeNS(attribute.cloneNode()));
      element.replaceChildren(...copy.cloneNode(true).childNodes);
    }
  }

  function update() {
    const factor = factorOf(rate) / factorOf(throughput);
    const valid = factorOf(rate) > 0 && factor > 0 && isFinite(factor);
    const changed = valid && (factorOf(rate) !== 1 || factorOf(throughput) !== 1);
    const output = form.querySelector("output");
    restore();
    document.body.classList.toggle("rescaled", changed);
    output.textContent = valid ? "" : "Enter two numbers above 0. The page shows the reviewed rates.";
    if (!changed) return;

    const title = `What if: ${inUnit(rate.valueAsNumber, 6)}, throughput ${inUnit(throughput.valueAsNumber, 6)}`;
    cells.forEach(cell => rescaleCell(cell, factor));
    charts.forEach(svg => rescaleChart(svg, factor, title));
    const [fitting, unknown] = [optionsWith("fine"), optionsWith("stale")];
    const none = `No ${unknown && "other "}allowed plan is within the target at ${inUnit(rate.valueAsNumber, 6)}, as sized below.`;
    output.textContent = unknown && `Unknown without a new run: ${unknown}. `;
    output.textContent += fitting ? `Options that work as sized: ${fitting}.` : none;
  }

  form.addEventListener("input", update);
  addButton(form.querySelector(".inputs"), "Reset", () => {
    [rate, throughput].forEach(input => input.value = input.defaultValue);
    update();
  });
  form.hidden = false;
}

all(".what-if").forEach(addWhatIf);
