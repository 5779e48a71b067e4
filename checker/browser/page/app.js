// The page's controller: holds the current view, mirrors it in the URL, and handles buttons and keys.
import { fill, h, words } from "./dom.js";
import { ask, saved } from "./source.js";
import { stateParts } from "./state.js";
import { chartParts } from "./chart.js";
import { lightParts } from "./lights.js";
import { asked, forget, hunt, toolParts } from "./tools.js";

let view = null;
let opened = { name: null, said: "", lines: [] };
let turn = 0; // request counter: only the response to the latest request is shown
let aim = null; // the step that repeated key presses are heading for while a request is in flight
let revealed = null; // the trace whose decisive step is revealed; hidden by default because exercises ask for it

const act = {
  take: (step) => change("look", { take: step }),
  lose: (packet) => change("lose", { packet }),
  begin: (step) => change("look", { take: step, anew: true }),
  choose: (constants) => change("choose", { constants }),
  refuse(why, bound) {
    announce(why);
    const written = bound.slice(bound.lastIndexOf("(")); // the bound as written in the spec, without the field name before it
    const constant = view.about.constants.find((one) => new RegExp(`\\b${one.name}\\b`).test(written));
    if (!constant) return;
    document.querySelector('[data-keep="constants"]').open = true;
    const field = document.querySelector(`[data-keep="constants"] [name="${constant.name}"]`);
    field.focus();
    field.select?.();
  },
  async hunt() {
    Object.assign(asked, { hunting: true, answer: null, progress: "" });
    draw();
    const here = turn;
    try {
      const answer = await hunt(view.run, view.at, () => here === turn && tools());
      if (here !== turn) return;
      Object.assign(asked, { hunting: false, answer });
      if (answer.found && answer.steps.length) {
        const at = view.at;
        const longer = await ask("append", { run: view.run, at, steps: answer.steps });
        show(await ask("look", { run: longer.run, at }), true);
      } else tools();
      announce(answer.said);
    } catch (error) {
      asked.hunting = false;
      showError(error);
    }
  },
  endHunt: () => ask("hunted", { stop: true }),
  async relatives() {
    if (asked.relatives) return;
    asked.relatives = (await tryAsk("relatives", {}))?.relatives || [];
    tools();
  },
  async beside(other) {
    asked.other = other;
    asked.beside = other ? await tryAsk("beside", { run: view.run, other }) : null;
    tools();
  },
  async forbidden() {
    if (asked.forbidden) return;
    asked.forbidden = (await tryAsk("refused", { run: view.run, at: view.at }))?.forbidden || [];
    tools();
  },
};

async function tryAsk(question, data) {
  return ask(question, data).catch((error) => showError(error));
}

async function change(question, data) {
  const request = ++turn;
  aim = null;
  try {
    const next = await ask(question, { run: view.run, at: view.at, ...data });
    if (request !== turn) return;
    forget();
    show(next, true);
    const row = view.chart.rows[view.at];
    const broken = row.broken.length ? ` Violated: ${row.broken.map(words).join(", ")}.` : "";
    announce(`Step ${view.at}: ${row.at ? row.at + " " : ""}${words(row.label)}.${broken}`);
  } catch (error) {
    showError(error);
  }
}

async function go(at) {
  if (!view || at < 0 || at >= view.chart.rows.length || at === here()) return;
  const request = ++turn;
  aim = at;
  const next = await tryAsk("look", { run: view.run, at });
  if (request !== turn) return;
  aim = null;
  if (!next) return;
  forget();
  show(next, false);
  announce(`Step ${at} of ${view.chart.rows.length - 1}`);
}

function here() {
  return aim ?? view.at;
}

function show(next, push) {
  view = next;
  showError(null);
  if (!saved) {
    const last = view.chart.rows.length - 1;
    const link = "#" + (view.at === last ? "" : `at=${view.at}&`) + "run=" + view.run;
    if (link !== location.hash) history[push ? "pushState" : "replaceState"](null, "", link);
  }
  if (opened.name) explain(opened.name);
  draw();
}

async function explain(name) {
  const request = turn;
  const answer = await tryAsk("why", { run: view.run, at: view.at, property: name });
  if (!answer || request !== turn) return;
  opened = { name, ...answer };
  lights();
}

function toggle(name) {
  if (opened.name !== name) return explain(name);
  opened = { name: null, said: "", lines: [] };
  lights();
}

// -- drawing --

function lights() {
  redraw("lights", () => lightParts(view, opened, toggle));
}

function tools() {
  redraw("tools", () => toolParts(view, act));
}

// Redraw a section, keeping its expanded <details> elements open.
function redraw(id, parts) {
  const open = new Set([...document.querySelectorAll(`#${id} details[open][data-keep]`)].map((one) => one.dataset.keep));
  const made = [parts()].flat(4).filter(Boolean);
  for (const part of made) for (const one of [part, ...part.querySelectorAll("details")]) if (open.has(one.dataset.keep)) one.open = true;
  fill(id, made);
}

function draw() {
  const { about, at } = view;
  const last = view.chart.rows.length - 1;
  document.title = `${about.spec} – step ${at} – Quorate`;
  fill("head", h("div", {}, h("h1", {}, about.spec, about.broken && h("span", { class: "mark bad" }, "broken on purpose")), h("p", {}, about.doc.split("\n\n")[0].replace(/^Broken:\s*/, ""))), h("button", { type: "button", class: "live", "data-key": "copy", onclick: copy }, "Copy link"));
  lights();
  redraw("state", () => [last === 0 && welcome(), decisive(), view.parted && refusalPart(), view.starts.length > 1 && startsPart(), ...stateParts(view, act)]);
  redraw("run", () => chartParts(view, go, isRevealed() ? null : revealDecisive));
  tools();
  const button = (key, label, said, to, steps) => h("button", { type: "button", "data-key": key, "aria-label": said, disabled: to < 0 || to > last || to === at, onclick: () => go(steps ? here() + steps : to) }, label);
  fill("bar", button("first", "|◀", "to the beginning", 0), button("back", "◀", "one step back", at - 1, -1), h("span", {}, `step ${at} of ${last}`), button("on", "▶", "one step forward", at + 1, 1), button("last", "▶|", "to the end", last));
  showRow();
}

// Scroll the chart to the current step without scrolling the page.
function showRow() {
  const chart = document.querySelector("#run .chart");
  const row = chart.querySelector("li.here");
  const above = row.offsetTop - chart.querySelector(".rows").offsetTop;
  if (above < chart.scrollTop) chart.scrollTop = above;
  else if (above + 3 * row.offsetHeight > chart.scrollTop + chart.clientHeight) chart.scrollTop = above + 3 * row.offsetHeight - chart.clientHeight;
}

const isRevealed = () => Boolean(saved) || revealed === view.run;

function revealDecisive() {
  revealed = view.run;
  const place = view.chart.rows.findIndex((row) => row.late);
  if (place === view.at) draw();
  else go(place);
}

// Show what the correct protocol would do, followed by the variant's own description of its bug.
function decisive() {
  const { late } = view.chart.rows[view.at];
  if (!late || !isRevealed()) return null;
  const why = view.about.doc.split("\n\n").slice(1);
  return h("div", { class: "welcome" }, h("p", {}, h("strong", {}, "This is the decisive step. "), `The correct protocol behaves differently: ${late}. It could take all the later steps.`), why.map((text) => h("p", {}, text)));
}

function welcome() {
  return h("p", { class: "welcome live" }, "This is the initial state. Each button on a card is an enabled step. Try to violate a property.", view.stories.map((story) => h("a", { href: `#at=0&run=${story.run}` }, "Or watch an example: " + story.name.replaceAll("-", " "))));
}

function refusalPart() {
  const { step, what, why } = view.parted;
  return h("div", { class: "panel answer bad", role: "alert" }, h("p", {}, h("strong", {}, `The trace ends before step ${step}. `), `The protocol cannot ${what} here.`), h("pre", {}, why.join("\n")));
}

function startsPart() {
  return h("p", { class: "live" }, h("label", {}, "Initial state ", h("select", { "data-key": "start", onchange: (event) => act.begin(view.starts[event.target.value].do) }, view.starts.map((start, place) => h("option", { value: place, selected: start.label === view.chart.rows[0].label }, words(start.label))))));
}

function announce(text) {
  document.getElementById("news").textContent = text;
}

function showError(error) {
  const place = document.getElementById("trouble");
  place.hidden = !error;
  if (error) place.scrollIntoView({ block: "nearest" });
  place.replaceChildren(...(error ? [h("strong", {}, error.what || String(error)), " ", error.why || "", " ", error.instead || ""] : []));
}

async function copy(event) {
  const button = event.target;
  await navigator.clipboard.writeText(location.href).catch(() => showError({ what: "The browser denied access to the clipboard.", instead: "Copy the URL instead: it contains the trace." }));
  button.textContent = "Copied";
  setTimeout(() => (button.textContent = "Copy link"), 1500);
}

// -- keys, links --

document.addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || event.target.closest("input, select, textarea") || !view) return;
  const to = { ArrowLeft: here() - 1, ArrowRight: here() + 1, Home: 0, End: view.chart.rows.length - 1 }[event.key];
  if (to === undefined) return;
  event.preventDefault();
  go(to);
});

document.querySelector(".skip").addEventListener("click", (event) => {
  event.preventDefault(); // the URL fragment holds the trace
  document.getElementById("state").focus();
});

async function open() {
  const given = new URLSearchParams(location.hash.slice(1));
  const request = ++turn;
  try {
    const next = await ask("look", saved ? { at: 0 } : { run: given.get("run") || "", at: given.has("at") ? Number(given.get("at")) : null });
    if (request === turn) {
      forget();
      show(next, false);
    }
  } catch (error) {
    showError(error);
    if (!view && given.get("run")) show(await ask("look", {}), true), showError(error);
  }
}

if (saved) document.body.classList.add("saved");
window.addEventListener("popstate", open);
open();
