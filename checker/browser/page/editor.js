// The static site's editor: the user edits a protocol, checks it, and sees the counterexample.
// Only the text in the editor is executed, and only when the user presses Check. A URL never carries source code.
import { h, words } from "./dom.js";
import { check, prepareSearch, progress, sources, spec, stopSearch } from "./source.js";

const place = document.getElementById("editor");
const store = "quorate " + spec;
let files = [];
let texts = {}; // files that differ from the library's, by name
let shown = null;

const area = h("textarea", { spellcheck: "false", autocomplete: "off", autocapitalize: "off", wrap: "off", "aria-label": "source", oninput: typed, onkeydown: indent });
const fileChoice = h("select", { "aria-label": "file", onchange: () => open(fileChoice.value) });
const partChoice = h("select", { "aria-label": "go to a definition", onchange: () => mark(Number(partChoice.value)) });
const run = h("button", { type: "button", class: "main", onclick: start }, "Check");
const reset = h("button", { type: "button", onclick: original }, "Back to the original");
const state = h("span", { class: "faint", role: "status" });
const answer = h("div", { class: "checked" });
let busy = false;

place.append(
  h(
    "details",
    { class: "panel tool", ontoggle: begin },
    h("summary", {}, "Change this protocol, and check it again"),
    h("p", { class: "faint small" }, "Change a condition, and press Check. Python runs in this page, and your text stays in this browser."),
    h("p", { class: "choices" }, fileChoice, partChoice),
    area,
    h("p", { class: "choices" }, run, reset, state),
    answer,
  ),
);

async function begin(event) {
  if (!event.target.open || files.length) return;
  state.textContent = "Loading the source …";
  try {
    const found = await sources();
    files = found.files;
    texts = loadEdits();
    fileChoice.replaceChildren(...files.map((file) => h("option", { value: file.name }, file.name)));
    fileChoice.hidden = files.length < 2;
    open(files[0].name);
    const line = area.value.split("\n").findIndex((text) => text.startsWith(`class ${found.class}`));
    if (line >= 0) mark(line + 1, false);
    prepareSearch();
    showStatus();
  } catch (error) {
    showError(error);
  }
}

function loadEdits() {
  try {
    const found = JSON.parse(sessionStorage.getItem(store) || "{}");
    return Object.fromEntries(Object.entries(found).filter(([name, text]) => typeof text === "string" && files.some((file) => file.name === name)));
  } catch {
    return {};
  }
}

const libraryText = (name) => files.find((file) => file.name === name).text;

function open(name) {
  shown = fileChoice.value = name;
  area.value = texts[name] ?? libraryText(name);
  parts();
}

function typed() {
  if (area.value === libraryText(shown)) delete texts[shown];
  else texts[shown] = area.value;
  sessionStorage.setItem(store, JSON.stringify(texts));
  showStatus();
}

function showStatus() {
  const names = Object.keys(texts);
  state.textContent = names.length ? "changed: " + names.map((name) => name.split("/").pop()).join(", ") : "as in the library";
  reset.disabled = !names.length;
}

function original() {
  texts = {};
  sessionStorage.removeItem(store);
  open(shown);
  showStatus();
}

// Fill the "go to" list with the file's classes and methods.
function parts() {
  const found = [...area.value.matchAll(/^( *)(?:class|def) (\w+)/gm)].map((match) => ({ line: area.value.slice(0, match.index).split("\n").length, name: (match[1] ? "\u00a0\u00a0" : "") + match[2] }));
  partChoice.replaceChildren(h("option", { value: "1" }, "go to …"), ...found.map((one) => h("option", { value: one.line }, one.name)));
}

function mark(line, focus = true) {
  const lines = area.value.split("\n");
  const start = lines.slice(0, line - 1).join("\n").length + (line > 1 ? 1 : 0);
  area.setSelectionRange(start, start + (lines[line - 1] || "").length);
  area.scrollTop = Math.max(0, line - 4) * parseFloat(getComputedStyle(area).lineHeight);
  if (focus) area.focus({ preventScroll: true });
}

// Enter keeps the indentation of the previous line; Ctrl+Enter starts the check.
function indent(event) {
  if (event.key !== "Enter" || event.isComposing) return;
  event.preventDefault();
  if (event.ctrlKey || event.metaKey) return void start();
  const line = area.value.slice(0, area.selectionStart).split("\n").pop();
  area.setRangeText("\n" + line.match(/^ */)[0] + (line.trimEnd().endsWith(":") ? "    " : ""), area.selectionStart, area.selectionEnd, "end");
  typed();
}

async function start() {
  if (busy) return stopSearch();
  busy = true;
  run.textContent = "Stop";
  answer.replaceChildren();
  const began = performance.now();
  const clock = setInterval(() => {
    const seen = progress();
    state.textContent = seen ? `${seen.states.toLocaleString("en")} states …` : "Checking …";
  }, 250);
  try {
    const here = new URLSearchParams(location.hash.slice(1)).get("run") || "";
    const result = await check(texts, here);
    if (result.stopped) answer.replaceChildren(h("p", {}, "The check was stopped."));
    else {
      const seconds = ((performance.now() - began) / 1000).toFixed(1);
      answer.replaceChildren(...renderResult(result), h("p", { class: "faint small" }, `${seconds} s in this browser`));
      const broken = result.properties.find((one) => one.state === "violated" && one.run);
      show(broken ? broken.run : here);
    }
  } catch (error) {
    showError(error);
  } finally {
    clearInterval(clock);
    busy = false;
    run.textContent = "Check";
    showStatus();
  }
}

function renderResult(result) {
  return [
    h("p", { class: "verdict " + (result.bad ? "bad" : result.good ? "good" : "") }, words(result.said.replaceAll("`", ""))),
    result.notes.length > 0 && h("ul", { class: "small" }, result.notes.map((note) => h("li", {}, note))),
    h("ul", { class: "properties" }, result.properties.map(property)),
  ].filter(Boolean);
}

function property(one) {
  const sign = { violated: "✖", holds: "✔", open: "?" }[one.state];
  return h(
    "li",
    { class: one.state },
    h("span", { class: "sign", "aria-hidden": "true" }, sign),
    h("span", {}, h("strong", {}, words(one.name)), " ", h("span", { class: "faint" }, one.evidence), one.why.length > 0 && h("pre", {}, one.why.join("\n"))),
    one.run && h("button", { type: "button", onclick: () => show(one.run) }, `Show the trace: ${one.steps} step${one.steps === 1 ? "" : "s"}`),
  );
}

// Make the page reload the trace from the URL, using the edited protocol.
function show(link) {
  history.pushState(null, "", link ? "#run=" + link : location.pathname + location.search);
  dispatchEvent(new PopStateEvent("popstate"));
}

function showError(error) {
  const at = error.at && files.find((file) => file.name === error.at.file) ? error.at : null;
  if (at) {
    if (at.file !== shown) open(at.file);
    mark(at.line);
  }
  answer.replaceChildren(h("p", { class: "verdict bad", role: "alert" }, at ? `Line ${at.line}: ` : "", error.what || String(error)), h("p", {}, error.why || "", " ", error.instead || ""));
}
