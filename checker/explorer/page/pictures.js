// Draws a model's picture from the views that `checker.explorer.pictures` builds.
//
// The picture is HTML, so that text wraps and is never clipped. It takes the largest font size at which it fits
// its container.

import { glue, h, svg } from "./dom.js";

const PIC_COLORS = 6;
const PIC_LEGIBLE_FONT = 18;
const PIC_MIN_FONT = 11;

export function drawPicture(views) {
  const kinds = { grid: picGrid, timeline: picTimeline, hub: picHub, meters: picMeters };
  const parts = views.filter((view) => !["role", "message"].includes(view.view) && view.rows?.length !== 0).map((view) =>
    view.view === "banner"
      ? h("p", { class: `pic-banner tone-${view.tone}` }, view.text)
      : h("figure", { class: "pic-view" }, view.title && h("figcaption", {}, view.title), kinds[view.view](view)));
  const content = h("div", { class: "pic-content" }, parts);
  const picture = h("div", { class: "pic" }, content);
  const observer = new ResizeObserver(() => (picture.isConnected ? picFit(picture, content) : observer.disconnect()));
  observer.observe(picture);
  return picture;
}

function picFit(picture, content) {
  const largest = Math.max(20, Math.round(Math.min(innerHeight / 28, innerWidth / 50)));
  const fits = (from, to) => {
    for (let size = from; size >= to; size -= 1) {
      content.style.fontSize = `${size}px`;
      if (content.scrollWidth <= picture.clientWidth && content.offsetHeight <= picture.clientHeight) return true;
    }
    return false;
  };
  // Titles and spacing give way before the text gets too small for a projector.
  content.classList.remove("pic-compact");
  if (!fits(largest, PIC_LEGIBLE_FONT)) {
    content.classList.add("pic-compact");
    fits(largest, PIC_MIN_FONT);
  }
  for (const arrow of content.querySelectorAll(".pic-arrow")) arrow.place();
}

// The page's content security policy forbids style attributes, but allows the CSS object model.
function picStyle(element, properties) {
  for (const [name, value] of Object.entries(properties)) element.style.setProperty(name, value);
  return element;
}

function picCell(cell, extra = "") {
  const color = cell.color === null ? "" : `pic-color-${((cell.color % PIC_COLORS) + PIC_COLORS) % PIC_COLORS}`;
  const box = h("div", { class: `pic-cell tone-${cell.tone} ${color} ${cell.changed ? "pic-changed" : ""} ${extra}` }, picText(cell));
  if (!cell.was) return box;
  return h("div", { class: "pic-replaced" }, picCell(cell.was, "pic-was"), cell.text && [h("span", {}, "→"), box]);
}

function picText(cell) {
  return [h("b", {}, glue(cell.text)), cell.note && h("small", {}, cell.note)];
}

function picHeading(cell) {
  return h("div", { class: `pic-heading tone-${cell.tone}`, role: "rowheader" }, picText(cell));
}

function picGrid({ rows, columns }) {
  const width = Math.max(1, columns.length, ...rows.map((row) => row.cells.length));
  const each = (draw) => Array.from({ length: width }, (_, index) => draw(index));
  const row = (...cells) => h("div", { class: "pic-row", role: "row" }, cells);
  const header = columns.length > 0 && row(h("div", { role: "cell" }), each((index) => h("small", { class: "pic-column", role: "columnheader" }, columns[index])));
  const body = rows.map(({ heading, cells }) =>
    row(picHeading(heading), each((index) => h("div", { class: "pic-slot", role: "cell" }, cells[index] ? picCell(cells[index]) : h("div", { class: "pic-empty" })))));
  return picStyle(h("div", { class: "pic-grid", role: "table" }, header, body), { "--columns": width });
}

function picTimeline({ rows, arrows, columns, cut }) {
  const at = (element, row, start, end) => picStyle(element, { "grid-area": `${row + 1} / ${start + 2} / ${row + 2} / ${end + 2}` });
  const timeline = h("div", { class: "pic-timeline" }, rows.map(({ heading, bars }, row) => [
    at(picHeading(heading), row, -1, 0),
    at(h("div", { class: "pic-track" }), row, 0, columns + 1),
    bars.map((bar) => at(picCell(bar.cell, "pic-bar"), row, bar.start, bar.end)),
  ]));
  for (const arrow of arrows) {
    const ends = [at(h("i"), arrow.source, arrow.start, arrow.start + 1), at(h("i"), arrow.target, arrow.end, arrow.end + 1)];
    timeline.append(...ends, picArrow(arrow, ...ends));
  }
  timeline.append(at(h("div", { class: "pic-axis" }, h("small", {}, cut ? "… time" : "time")), rows.length, 0, columns + 1));
  return picStyle(timeline, { "--columns": Math.max(1, columns) });
}

// An arrow between two grid areas. Their positions depend on the text, so `place` is called after each layout.
function picArrow(arrow, source, target) {
  const [halo, line, head] = ["pic-halo", "pic-line", "pic-head"].map((name) => svg("path", { class: name }));
  const element = svg("svg", { class: `pic-arrow tone-${arrow.tone}`, "aria-hidden": "true" }, halo, line, head);
  element.place = () => {
    const down = arrow.target > arrow.source;
    const [x1, y1] = [source.offsetLeft + 8, source.offsetTop + (down ? source.offsetHeight : 0)];
    const [x2, y2] = [target.offsetLeft + 16, target.offsetTop + (down ? 0 : target.offsetHeight)];
    const angle = Math.atan2(y2 - y1, x2 - x1);
    const back = (turn, length) => `${x2 - length * Math.cos(angle + turn)},${y2 - length * Math.sin(angle + turn)}`;
    for (const path of [halo, line]) path.setAttribute("d", `M${x1},${y1} L${back(0, 10)}`);
    head.setAttribute("d", `M${x2},${y2} L${back(0.45, 17)} L${back(-0.45, 17)} Z`);
  };
  return element;
}

function picHub({ center, spokes, links }) {
  const lines = svg("svg", { "aria-hidden": "true" }, spokes.map((_, index) =>
    svg("path", { class: `tone-${links[index]?.tone ?? "plain"}`, d: `M50,0 V22 H${(100 * index + 50) / spokes.length} V100` })));
  lines.setAttribute("viewBox", "0 0 100 100");
  lines.setAttribute("preserveAspectRatio", "none");
  const labels = spokes.map((_, index) => h("div", {}, links[index] && h("small", { class: `tone-${links[index].tone}` }, links[index].text)));
  const hub = h("div", { class: "pic-hub" }, picCell(center, "pic-center"), h("div", { class: "pic-links" }, lines, labels), h("div", { class: "pic-spokes" }, spokes.map((spoke) => h("div", {}, picCell(spoke)))));
  return picStyle(hub, { "--columns": Math.max(1, spokes.length) });
}

function picMeters({ rows }) {
  return h("div", { class: "pic-meters" }, rows.map(({ heading, share, cell }) => [
    picHeading(heading),
    h("div", { class: `pic-gauge tone-${cell.tone}` }, picStyle(h("div"), { width: `${100 * share}%` })),
    h("div", { class: `pic-heading pic-reading tone-${cell.tone}` }, picText(cell)),
  ]));
}
