// The page's controller: holds the current view, mirrors it in the URL, and handles buttons and keys.
import { fill, h, prose, words } from "./dom.js";
import { ask, isLive, opening, saved } from "./source.js";
import { stateParts } from "./state.js";
import { chartParts } from "./chart.js";
import { faultParts } from "./faults.js";
import { lightParts } from "./lights.js";
import { createPlayer } from "./player.js";
import { drawComparison, drawScene, verdictParts } from "./stage.js";
import { asked, forget, hunt, toolParts } from "./tools.js";

const MAX_COMPARED = 100; // a longer trace, or one of free play, is drawn side by side one state at a time

const query = new URLSearchParams(location.search);
const isExercise = query.has("exercise");
const isEmbedded = query.get("embed") === "1";
const byId = (id) => document.getElementById(id);

let view = null;
let opened = { name: null, said: "", lines: [] };
let turn = 0; // request counter: only the response to the latest request is shown
let aim = null; // the step that repeated key presses are heading for while a request is in flight
let revealed = null; // the trace whose decisive step is revealed; hidden by default because exercises ask for it
let other = ""; // the name of the model that plays beside this one
let comparison = null; // the trace as that model plays it
let pending = Promise.resolve(); // settles once the steps and faults that were pressed so far have happened

const mayRun = isLive && !isExercise && !isEmbedded;
const player = createPlayer({ here, last: () => view.chart.rows.length - 1, go, advance, canRun: () => mayRun && view.verdict.status !== "violated", wantsCounterexample, playCounterexample });

const act = {
  take: (step) => enqueue(() => change("look", { take: step })),
  lose: (packet) => enqueue(() => change("lose", { packet })),
  begin: (step) => change("look", { take: step, anew: true }),
  choose: (constants) => change("choose", { constants }),
  crash: (node) => injectFault("crash", () => ({ node })),
  partition: (regroup) => injectFault("partition", () => ({ nodes: regroup(view.scene.isolated) })),
  request: () => injectFault("request", () => ({})),
  refuse(why, bound, step) {
    announce(why);
    const written = bound.slice(bound.lastIndexOf("(")); // the bound as written in the spec, without the field name before it
    const constant = view.about.constants.find((candidate) => new RegExp(`\\b${candidate.name}\\b`).test(written));
    if (!constant) return;
    const isChosen = constant.chosen || view.about.given.some((text) => text.split("=")[0].trim() === constant.name);
    if (step && mayRun && view.about.cluster && !view.about.lifted && !isChosen) return change("look", { take: step, lift: true });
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
        const next = await ask("look", { run: longer.run, at });
        if (here !== turn) return;
        show(next, true);
      } else draw();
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
  beside: compare,
  async forbidden() {
    if (asked.forbidden) return;
    asked.forbidden = (await tryAsk("refused", { run: view.run, at: view.at }))?.forbidden || [];
    tools();
  },
};

async function tryAsk(question, data) {
  return ask(question, data).catch((error) => showError(error));
}

async function change(question, data, shouldRun = false) {
  const request = ++turn;
  aim = null;
  player.pause();
  try {
    const next = await ask(question, { run: view.run, at: view.at, ...data });
    if (request !== turn) return;
    forget();
    if (shouldRun) player.run();
    show(next, true);
  } catch (error) {
    showError(error);
  }
}

// A step or a fault applies to the state that the previous one leaves.
function enqueue(run) {
  pending = pending.then(run);
}

// A cluster that was running, or had run to a stop, goes on after a fault.
function injectFault(question, describe) {
  enqueue(() => change(question, describe(), player.isRunning() || Boolean(view.stopped)));
}

// Free play injects no faults, so it would rarely show what is wrong with a broken variant.
function wantsCounterexample() {
  return mayRun && view.about.broken && view.about.cluster && view.chart.rows.length === 1 && !view.scene.isolated.length;
}

async function playCounterexample() {
  await pending;
  if (asked.hunting) return;
  if (!wantsCounterexample()) return player.toggle();
  const story = view.about.has_default_constants && view.stories[0]; // it has constants of its own
  const done = story ? change("look", { run: story.run, at: 0 }) : act.hunt();
  const request = turn;
  await done;
  if (request !== turn) return;
  if (view.chart.rows.length === 1) return showTools();
  setDrawer(false);
  player.toggle();
}

async function advance() {
  await pending;
  const request = ++turn;
  const isFirst = view.chart.rows.length === 1;
  const next = await tryAsk("advance", { run: view.run, at: view.at, seed: Math.floor(Math.random() * 2 ** 31) });
  if (!next || request !== turn || !player.isRunning()) return;
  if (next.stopped || next.verdict.status === "violated") player.pause();
  if (isFirst) setDrawer(false);
  forget();
  show(next, isFirst);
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
}

function here() {
  return aim ?? view.at;
}

function show(next, push) {
  const isNextStep = view !== null && next.at === view.at + 1;
  if (view?.run !== next.run || comparison?.frames[Math.min(next.at, comparison.frames.length - 1)] === null) comparison = null;
  view = next;
  showError(null);
  updateAddress(push);
  if (opened.name) explain(opened.name);
  draw(isNextStep);
  announce(`Step ${view.at} of ${view.chart.rows.length - 1}. ${byId("caption").firstChild.textContent} ${view.verdict.title}`);
  if (other && !comparison) compare(other);
}

function updateAddress(push) {
  const at = view.at === view.chart.rows.length - 1 ? "" : `at=${view.at}&`;
  const link = `#${at}${other && `beside=${encodeURIComponent(other)}&`}run=${view.run}`;
  const address = new URL(link, location.href);
  address.searchParams.delete("compare"); // the fragment says so now, and a reload must not undo a change
  if (!saved && address.href !== location.href) history[push ? "pushState" : "replaceState"](null, "", address);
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

// -- side by side --

async function compare(name) {
  other = name;
  comparison = null;
  if (name) {
    const { run, at } = view;
    const isPartial = view.about.lifted || view.chart.rows.length > MAX_COMPARED;
    const answer = await tryAsk("beside", { run, other: name, ...(isPartial && { at }) });
    if (name !== other || run !== view.run || (isPartial && at !== view.at)) return;
    if (answer) comparison = answer;
    else other = "";
  }
  updateAddress(false);
  draw();
}

function toggleComparison() {
  if (!isExercise && (other || view.about.correct)) compare(other ? "" : view.about.correct);
}

// -- drawing --

function lights() {
  redraw("lights", () => lightParts(view, opened, toggle));
}

function tools() {
  redraw("tools", () => toolParts(view, act, { isExercise, other, comparison }));
}

// Redraw a section, keeping its expanded <details> elements open.
function redraw(id, parts) {
  const open = new Set([...document.querySelectorAll(`#${id} details[open][data-keep]`)].map((details) => details.dataset.keep));
  const made = [parts()].flat(4).filter(Boolean);
  for (const part of made) for (const details of [part, ...part.querySelectorAll("details")]) if (open.has(details.dataset.keep)) details.open = true;
  fill(id, made);
}

function draw(isNextStep = false) {
  const { about, at } = view;
  const name = about.spec.split(/[\\/]/).pop();
  document.title = `${name} – step ${at} – Quorate`;
  fill("title", name, about.broken && h("span", { class: "mark bad" }, "broken on purpose"));
  byId("compare").hidden = isExercise || !(other || about.correct);
  byId("compare").setAttribute("aria-pressed", String(Boolean(other)));
  const motion = isNextStep ? player.speed() : 0;
  const controls = saved || isEmbedded ? {} : { deliver, select };
  fill("stage", comparison ? drawComparison(view, name, comparison, other, motion) : drawScene(view, motion, controls));
  fill("caption", captionParts());
  byId("verdict").hidden = Boolean(comparison);
  byId("verdict").className = "strip " + view.verdict.status;
  fill("verdict", verdictParts(view.verdict), view.verdict.bound && h("button", { type: "button", onclick: changeBound }, "Change the bound"));
  fill("faults", mayRun && about.cluster && faultParts(view, act));
  fill("refusal", view.parted && refusalPart());
  redraw("about", aboutParts);
  lights();
  redraw("state", () => [decisive(), view.starts.length > 1 && startsPart(), ...stateParts(view, act)]);
  const scrolled = document.querySelector("#run .chart")?.scrollTop ?? 0;
  redraw("run", () => chartParts(isExercise ? withoutDecisiveStep(view) : view, go, isRevealed() ? null : revealDecisive));
  tools();
  player.update(byId("caption").textContent.length);
  showRow(scrolled);
}

function showTools() {
  setDrawer(true);
  byId("tools").scrollIntoView({ block: "nearest" });
}

function changeBound() {
  setDrawer(true);
  act.refuse(view.verdict.text, view.verdict.bound);
}

const paragraphs = () => (isExercise ? [] : view.about.doc.replace(/^Broken:\s*(.)/, (_, first) => first.toUpperCase()).split("\n\n").filter(Boolean));
const withoutDecisiveStep = (all) => ({ ...all, chart: { ...all.chart, rows: all.chart.rows.map((row) => ({ ...row, late: "" })) } });

function captionParts() {
  const { caption, narration, handler } = view.scene;
  const text = (!isExercise && narration) || (view.at === 0 && paragraphs()[0]) || caption;
  const isEmpty = view.chart.rows.length === 1 && !saved;
  const advice = asked.hunting ? "Searching for a counterexample …" : `Press Play to ${wantsCounterexample() ? "see it fail" : "let it run"}, or choose its steps in Controls.`;
  const hint = mayRun && h("p", { class: "featured faint" }, advice);
  const rule = text === caption && handler && h("p", { class: "handler" }, prose(handler));
  return [h("p", {}, prose(text)), rule, tasksPart(), isEmpty && (featuredPart() || hint)];
}

// What the tasks do in this step, and where each waits after it.
function tasksPart() {
  const { story = [], stacks = [] } = view.scene;
  const row = (kind, task, text, place, lanes = "") => h("tr", { class: kind }, h("td", { class: "task-lanes", "aria-hidden": "true" }, lanes), h("th", {}, task), h("td", {}, text), h("td", { class: "faint" }, place));
  const events = story.map((event) => row(`task-${event.kind}`, event.task, prose(event.text), event.place, event.lanes));
  const frames = stacks.flatMap(({ task, frames }) => frames.map((frame, index) => row("", index ? "" : task, [`${frame.function}: `, h("code", {}, frame.text)], frame.place)));
  const waiting = frames.length > 0 && h("details", { open: view.verdict.status !== "calm" || !story.length }, h("summary", {}, "Where the tasks wait"), h("table", {}, frames));
  return (story.length > 0 || waiting) && h("div", { class: "tasks", tabindex: 0 }, h("table", {}, events), waiting);
}

function featuredPart() {
  if (isExercise || !view.stories.length) return null;
  return h("p", { class: "featured" }, view.stories.map((story) => h("a", { href: `#at=0&run=${story.run}`, onclick: () => setDrawer(false) }, "Watch: " + story.name.replaceAll("-", " "))));
}

function aboutParts() {
  return [paragraphs().length > 0 && h("p", { class: "faint" }, prose(paragraphs()[0])), view.chart.rows.length > 1 && featuredPart()];
}

// Scroll the chart to the current step without scrolling the page.
function showRow(scrolled) {
  const chart = document.querySelector("#run .chart");
  const row = chart.querySelector("li.here");
  const lowest = row.offsetTop + 3 * row.offsetHeight - chart.clientHeight;
  chart.scrollTop = Math.min(row.offsetTop, Math.max(scrolled, lowest));
}

const isRevealed = () => Boolean(saved) || revealed === view.run;

function revealDecisive() {
  revealed = view.run;
  const step = view.chart.rows.findIndex((row) => row.late);
  byId("drawer").scrollTop = 0;
  if (step === view.at) draw();
  else go(step);
}

// Show what the original protocol would do, followed by the variant's own description of its bug.
function decisive() {
  const { late } = view.chart.rows[view.at];
  if (!late || isExercise || !isRevealed()) return null;
  return h("div", { class: "welcome" }, h("p", {}, h("strong", {}, "This is the decisive step. "), `The original protocol behaves differently: ${late}. It could take all the later steps.`), paragraphs().slice(1).map((text) => h("p", {}, prose(text))));
}

function refusalPart() {
  const { step, what, why } = view.parted;
  return h("div", { class: "panel answer bad", role: "alert" }, h("p", {}, h("strong", {}, `The trace ends before step ${step}. `), `The protocol cannot ${words(what)} here.`), h("pre", {}, why.join("\n")));
}

function startsPart() {
  return h("p", { class: "live" }, h("label", {}, "Initial state ", h("select", { "data-key": "start", onchange: (event) => act.begin(view.starts[event.target.value].do) }, view.starts.map((start, index) => h("option", { value: index, selected: start.label === view.chart.rows[0].label }, words(start.label))))));
}

function announce(text) {
  byId("news").textContent = text;
}

function showError(error) {
  const alert = byId("trouble");
  alert.hidden = !error;
  if (error) player.pause();
  if (error) alert.scrollIntoView({ block: "nearest" });
  alert.replaceChildren(...(error ? [h("strong", {}, prose(error.what || String(error))), ...prose(` ${error.why || ""} ${error.instead || ""}`)] : []));
}

// -- the drawer, and steps taken on the stage --

export function setDrawer(isOpen) {
  const drawer = byId("drawer");
  if (!isOpen && drawer.contains(document.activeElement)) byId("drawer-button").focus();
  drawer.hidden = !isOpen || isEmbedded;
  byId("drawer-button").setAttribute("aria-expanded", String(!drawer.hidden));
}

function toggleDrawer() {
  setDrawer(byId("drawer").hidden);
  if (!byId("drawer").hidden) byId("drawer").scrollIntoView({ block: "nearest" });
  if (view) showRow(0);
}

function select(group) {
  setDrawer(true);
  const card = document.querySelector(`#state [data-group="${CSS.escape(group)}"]`) ?? byId("state").lastElementChild;
  card?.scrollIntoView({ block: "nearest" });
  card?.querySelector("button")?.focus({ preventScroll: true });
}

function deliver(index) {
  const step = view.steps.messages[index].deliver;
  if (step && !step.bound && !step.idle) act.take(step.do);
  else select("network"); // the list says why it cannot arrive
}

async function copy(event) {
  const button = event.currentTarget;
  try {
    await navigator.clipboard.writeText(location.href);
  } catch {
    return showError({ what: "The browser denied access to the clipboard.", instead: "Copy the URL instead: it contains the trace." });
  }
  button.textContent = "Copied";
  setTimeout(() => (button.textContent = "Copy link"), 1500);
}

function toggleFullScreen() {
  if (document.fullscreenElement) document.exitFullscreen();
  else if (document.fullscreenEnabled) document.documentElement.requestFullscreen().catch(() => {});
}

// -- keys, links --

const KEYS = {
  ...player.keys,
  f: toggleFullScreen,
  d: toggleDrawer,
  c: toggleComparison,
  "?": () => byId("help").showModal(),
  Escape: () => setDrawer(false),
};

document.addEventListener("keydown", (event) => {
  const { target } = event;
  if (!view || event.ctrlKey || event.metaKey || event.altKey || byId("help").open) return;
  if (target.closest("input:not([type=range]), select, textarea, [contenteditable], #editor, #exercise")) return;
  if (event.key === " " && target.closest("button, summary")) return;
  const handler = KEYS[event.key.length === 1 ? event.key.toLowerCase() : event.key];
  if (!handler) return;
  event.preventDefault();
  handler();
});

// After a click with the mouse, the space bar should play, and not press the same button again.
for (const id of ["head", "bar"]) byId(id).addEventListener("click", (event) => event.detail > 0 && event.target.closest("#head button, #bar > button")?.blur());

for (const [id, handler] of Object.entries({ "drawer-button": toggleDrawer, compare: toggleComparison, "full-screen": toggleFullScreen, "help-button": KEYS["?"], "help-close": () => byId("help").close(), copy })) {
  byId(id).addEventListener("click", handler);
}

document.querySelector(".skip").addEventListener("click", (event) => {
  event.preventDefault(); // the URL fragment holds the trace
  setDrawer(true);
  byId("state").focus();
});

async function open() {
  const given = new URLSearchParams(location.hash.slice(1));
  const featured = !given.has("run") && !isExercise && query.get("trace");
  const linked = { run: given.get("run") || "", at: given.has("at") ? Number(given.get("at")) : null };
  const request = ++turn;
  const isFirst = !view;
  player.pause();
  try {
    const next = await ask("look", saved ? { at: opening.at } : featured ? { trace: featured, at: 0 } : linked);
    if (request !== turn) return;
    forget();
    aim = comparison = null; // the editor may have changed the protocol
    if (isFirst) setDrawer(next.chart.rows.length === 1 && opening.drawer);
    if ((isFirst || given.has("beside")) && !isExercise) other = given.get("beside") || (query.get("compare") === "1" && next.about.correct) || "";
    show(next, false);
  } catch (error) {
    if (!view && (featured || linked.run)) await ask("look", {}).then((next) => show(next, true), () => {});
    if (!view) fill("caption");
    showError(error);
  }
}

document.body.classList.toggle("saved", Boolean(saved));
document.body.classList.toggle("embedded", isEmbedded);
byId("full-screen").hidden = !document.fullscreenEnabled;
window.addEventListener("popstate", open);
open();
