// Draws the trace as a sequence chart: a lane per node, a row per step, and an arrow per message.
import { h, svg, words } from "./dom.js";

const NARROW = 30;
const MAX_WIDTH = 190;
const LETTER = 8;
const CLEARANCE = 8; // between an arrow and the centre of a dot
// The control points of an arrow's curve, as shares of its width and height. The first gives a straight line.
const BENDS = [0.5, 0.3, 0.7, 0.1, 0.9].flatMap((along) => [0.5, 0.7, 0.3, 0.9, 0.1].map((across) => [across, along]));
const NEAR = 100; // only this many steps before and after the current one are drawn

// `tell` reveals the decisive step; it is null once the step is revealed.
export function chartParts(view, go, tell) {
  const fits = view.chart.lanes.length * widthOf(view.chart.lanes) <= MAX_WIDTH;
  const lanes = fits ? view.chart.lanes : []; // without lanes, each row names its node
  const rows = tell ? view.chart.rows.map((row) => ({ ...row, late: "" })) : view.chart.rows;
  const lane = widthOf(lanes);
  const first = Math.max(0, view.at - NEAR);
  const near = rows.slice(first, view.at + NEAR + 1);
  const list = h(
    "ol",
    { class: "rows", start: String(first) },
    near.map((row, index) => {
      const place = first + index;
      const kind = (place === view.at ? " here" : "") + (place > view.at ? " ahead" : "") + (row.broken.length ? " broken" : "") + (row.late ? " late" : "") + (row.fault ? " fault" : "");
      const where = row.at ? (row.from ? `${row.from} to ${row.at}: ` : `${row.at}: `) : "";
      const label = place ? words(row.label) : "start";
      return h(
        "li",
        { class: kind },
        h(
          "button",
          { type: "button", "data-key": "row " + place, "aria-current": place === view.at ? "step" : null, "aria-label": `step ${place}, ${where}${label}`, title: row.label, onclick: () => go(place) },
          h("span", { class: "number" }, String(place)),
          h("span", { class: "lanes" }),
          h("span", { class: "label" }, h("span", {}, lanes.includes(row.at) ? label : where + label), (row.late || row.broken.length > 0) && h("em", { title: row.late }, row.late && h("strong", {}, "decisive "), row.broken.length > 0 && "✖ " + row.broken.map(words).join(", "))),
        ),
      );
    }),
  );
  for (const room of list.querySelectorAll(".lanes")) room.style.width = lanes.length * lane + "px";
  const drawn = h("div", { class: "drawn" }, list);
  // Rows are as high as their text needs, so the arrows are drawn once the rows are laid out.
  const observer = new ResizeObserver(() => {
    if (!list.isConnected) return observer.disconnect();
    drawn.querySelector("svg")?.remove();
    drawn.prepend(arrowsOf(view, lanes, near, first, lane, list));
  });
  if (lanes.length) observer.observe(list);
  return [
    h("h2", {}, "Trace", h("span", { class: "count" }, `${rows.length - 1} step${rows.length === 2 ? "" : "s"}`)),
    tell && view.chart.rows.some((row) => row.late) && h("p", {}, h("button", { type: "button", "data-key": "late", onclick: tell }, "When was it too late?")),
    h("div", { class: "chart" }, lanes.length ? namesOf(lanes, lane) : null, drawn),
  ];
}

const widthOf = (lanes) => Math.max(NARROW, LETTER + LETTER * Math.max(0, ...lanes.map((name) => name.length)));

function namesOf(lanes, lane) {
  const names = h("div", { class: "names", "aria-hidden": "true" }, lanes.map((lane) => h("span", {}, lane)));
  for (const name of names.children) name.style.width = lane + "px";
  return names;
}

function arrowsOf(view, lanes, rows, first, width, list) {
  const x = (lane) => lanes.indexOf(lane) * width + width / 2;
  const y = (place) => (place < first ? 0 : list.children[place - first].offsetTop + list.children[place - first].offsetHeight / 2);
  const height = list.offsetHeight;
  const parts = lanes.map((lane) => svg("line", { class: "life", x1: x(lane), x2: x(lane), y1: 0, y2: height }));
  const dots = rows.flatMap((row, index) => (lanes.includes(row.at) ? [{ row, place: first + index, x: x(row.at), y: y(first + index) }] : []));
  for (const dot of dots) {
    const { row, place } = dot;
    const kind = place > view.at ? " ahead" : place === view.at ? " here" : "";
    if (lanes.includes(row.from)) parts.push(arrow({ x: x(row.from), y: y(row.sent === null ? place : row.sent) }, dot, dots, kind));
    parts.push(svg("circle", { class: "dot" + kind + (row.fault ? " fault" : ""), cx: dot.x, cy: dot.y, r: 5 }));
  }
  return svg("svg", { class: "arrows", width: lanes.length * width, height, "aria-hidden": "true" }, parts);
}

// An arrow takes the flattest curve that keeps clear of the other steps' dots, or else the one that comes nearest to that.
function arrow(start, end, dots, kind) {
  const others = dots.filter((dot) => dot.y > start.y && dot.y < end.y);
  const at = (control, t) => (axis) => (1 - t) ** 2 * start[axis] + 2 * t * (1 - t) * control[axis] + t ** 2 * end[axis];
  const count = Math.ceil((end.y - start.y) / 4);
  const clearance = (control) => {
    const points = Array.from({ length: count }, (_, index) => at(control, index / count)).map((point) => [point("x"), point("y")]);
    return Math.min(CLEARANCE, ...others.map((dot) => Math.min(...points.map(([x, y]) => Math.hypot(x - dot.x, y - dot.y)))));
  };
  let best = { room: -1 };
  for (const [across, along] of BENDS) {
    const control = { x: start.x + across * (end.x - start.x || NARROW), y: start.y + along * (end.y - start.y) };
    const room = clearance(control);
    if (room > best.room) best = { room, control };
    if (room === CLEARANCE) break;
  }
  const { control } = best;
  const length = Math.hypot(end.x - control.x, end.y - control.y) || 1;
  const [dx, dy] = [(end.x - control.x) / length, (end.y - control.y) / length];
  const [ex, ey] = [end.x - dx * 7, end.y - dy * 7];
  const head = `M${ex} ${ey} l${-dx * 7 - dy * 3.5} ${-dy * 7 + dx * 3.5} l${dy * 7} ${-dx * 7} z`;
  return svg("g", { class: "arrow" + kind }, svg("path", { class: "shaft", d: `M${start.x} ${start.y} Q${control.x} ${control.y} ${ex} ${ey}` }), svg("path", { d: head }));
}
