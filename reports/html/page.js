// The page is complete without this script, which adds every control.
"use strict";

const all = (selector, root = document) => [...root.querySelectorAll(selector)];

function addButton(parent, text, action, className = "action") {
  const button = Object.assign(document.createElement("button"), { type: "button", textContent: text, className });
  button.addEventListener("click", () => action(button));
  parent.append(button);
}

// Tables sort by the unrounded value. Text such as "growing" is above all numbers, and "-" comes last.
const collator = new Intl.Collator("en", { numeric: true });
const ascending = (a, b) =>
  isNaN(a.value) - isNaN(b.value) || (isNaN(a.value) ? collator.compare(a.text, b.text) : a.value - b.value);

function sortBy(header) {
  const table = header.closest("table");
  const sign = header.getAttribute("aria-sort") === "ascending" ? -1 : 1;
  all("th", table).forEach(th => th.removeAttribute("aria-sort"));
  header.setAttribute("aria-sort", sign > 0 ? "ascending" : "descending");
  for (const group of table.tBodies) {
    const rows = all("tr:has(td)", group).map(row => {
      const cell = row.cells[header.cellIndex];
      return { row, text: cell.textContent, value: Number(cell.dataset.value?.replace("Inf", "Infinity")) };
    });
    rows.sort((a, b) => (a.text === "-") - (b.text === "-") || sign * ascending(a, b));
    group.append(...rows.map(r => r.row));
  }
}

for (const header of all("table:has(tbody tr + tr) thead th")) {
  const name = header.textContent;
  header.textContent = "";
  if (name) addButton(header, name, () => sortBy(header), "");
}

for (const command of navigator.clipboard ? all(".command") : []) {
  addButton(command, "Copy", async button => {
    const code = command.querySelector("code");
    try {
      await navigator.clipboard.writeText(code.textContent);
      button.textContent = "Copied";
      setTimeout(() => button.textContent = "Copy", 2000);
    } catch {
      getSelection().selectAllChildren(code); // The reader can still copy by hand.
    }
  });
}

// The tooltip takes the title of a mark while it is shown. Otherwise the browser would add its own.
const tooltip = Object.assign(document.createElement("div"), { className: "tooltip", role: "status" });
document.querySelector("main").append(tooltip);
let current = null;

function showValue(mark, x, y) {
  if (mark !== current?.mark) {
    current?.mark.append(current.title);
    current?.mark.classList.remove("current");
    current = mark ? { mark, title: mark.querySelector("title") } : null;
    current?.title.remove();
    mark?.classList.add("current");
    tooltip.textContent = current?.title.textContent ?? "";
  }
  if (!mark) return;
  const { offsetWidth: width, offsetHeight: height } = tooltip;
  tooltip.style.left = Math.max(8, Math.min(x - width / 2, document.documentElement.clientWidth - width - 8)) + "px";
  tooltip.style.top = (y > height + 24 ? y - height - 16 : y + 24) + "px";
}

for (const type of ["pointermove", "pointerdown"]) {
  addEventListener(type, event => showValue(event.target.closest?.(".value"), event.clientX, event.clientY));
}
for (const type of ["scroll", "beforeprint"]) addEventListener(type, () => showValue(null));
addEventListener("keydown", event => ["Escape", "Tab"].includes(event.key) && showValue(null));

for (const chart of all("figure > div:has(.value)")) {
  Object.assign(chart, { tabIndex: 0, role: "group", ariaLabel: "Chart. The left and right arrow keys show values." });
  chart.addEventListener("keydown", event => {
    const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (!step || event.altKey || event.metaKey) return;
    event.preventDefault();
    const marks = all(".value", chart);
    const index = marks.indexOf(current?.mark);
    const mark = marks.at(index < 0 ? Math.min(step, 0) : (index + step) % marks.length);
    const box = mark.getBoundingClientRect();
    showValue(mark, box.x + box.width / 2, box.y + box.height / 2);
  });
}

for (const figure of all("figure")) {
  addButton(figure, "Download SVG", () => {
    showValue(null);
    const svg = new XMLSerializer().serializeToString(figure.querySelector(".wide svg"));
    const href = URL.createObjectURL(new Blob([svg], { type: "image/svg+xml" }));
    const download = figure.dataset.name.replace(/[^\w.-]+/g, "-").slice(0, 100) + ".svg";
    Object.assign(document.createElement("a"), { href, download }).click();
  });
}
