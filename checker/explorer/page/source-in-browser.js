// Replaces source.js on the static site. Recordings answer what they can, at once; the rest goes to Python in two web workers.
// One handles requests about the trace. The other runs searches, so the page stays responsive; terminating it cancels a search.
import { exercises, specs } from "./catalog.js";
import { h } from "./dom.js";
import { replay } from "./recording.js";

const query = new URLSearchParams(location.search);
const lookUp = (table, key) => (Object.hasOwn(table, key) ? table[key] : null);
const isFile = location.protocol === "file:";

export const exercise = lookUp(exercises, query.get("exercise"));
export const spec = exercise?.spec ?? (query.get("spec") || "reference-two-phase-commit");
// Taking the next step would answer a prediction, and a changed trace has another point of no return.
export const saved = ["predict", "too late"].includes(exercise?.kind);
export const isLive = !saved && !isFile;
export const opening = { at: exercise?.kind === "predict" ? null : 0, drawer: !saved && exercise?.kind !== "fix" };

export const entry = query.has("exercise") ? exercise : lookUp(specs, spec);
const recordings = loadRecordings(entry?.recordings);

// A script, because a page on file:// cannot fetch.
function loadRecordings(src) {
  return src ? new Promise((resolve) => document.head.append(h("script", { src, onload: () => resolve(window.quorateRecordings), onerror: () => resolve([]) }))) : [];
}

let changed = {}; // the files that the user has edited, by name
export const isEdited = () => Object.keys(changed).length > 0;

class Python {
  constructor() {
    this.worker = null;
    this.waiting = new Map();
    this.number = 0;
    this.seen = null;
    this.ready = false;
  }

  start() {
    if (this.worker || isFile) return;
    this.worker = new Worker("worker.js", { type: "module" });
    this.worker.onmessage = ({ data }) => {
      if (data.ready) return void ((this.ready = true), showLoading());
      if (data.id === undefined) return void (this.seen = data);
      this.waiting.get(data.id)(data.answer);
      this.waiting.delete(data.id);
      showLoading();
    };
    this.worker.onerror = () => this.end({ error: { what: "This browser cannot run Python in the page.", why: "That needs WebAssembly and module workers." } });
    if (isEdited()) this.ask("change", { texts: changed }).catch(() => {});
  }

  async ask(question, data) {
    if (isFile) throw { what: "A page that is opened as a file plays only recorded traces.", instead: "For everything else, serve its folder: `python3 -m http.server --bind 127.0.0.1`." };
    this.start();
    const id = this.number++;
    const answer = await new Promise((resolve) => {
      this.waiting.set(id, resolve);
      this.worker.postMessage({ id, question, spec, data: data || {} });
      showLoading();
    });
    if (answer.error) throw answer.error;
    return answer;
  }

  // Terminate the worker, and resolve all pending requests with this answer.
  end(answer) {
    this.worker?.terminate();
    this.worker = this.seen = null;
    this.ready = false;
    for (const resolve of this.waiting.values()) resolve(answer);
    this.waiting.clear();
    showLoading();
  }
}

let answers = new Python();
let searches = new Python();
let found = null; // the result of the background search, once it has finished
let turn = 0;

function showLoading() {
  const isWaiting = [answers, searches].some((python) => !python.ready && python.waiting.size);
  document.getElementById("loading").textContent = isWaiting ? "Starting Python …" : "";
}

// A page of the book has several embedded explorers, which only play recordings.
if (entry && query.get("embed") !== "1") Promise.resolve(recordings).then(() => answers.start());

async function findRecording({ trace, run }) {
  if (isEdited()) return undefined;
  return (await recordings).find((each) => (trace ? each.name === trace : [each.link, each.common.run].includes(run)));
}

export async function ask(question, request) {
  if (!entry) throw { what: `This site has no ${query.has("exercise") ? "such exercise" : "such protocol"}.`, instead: "Choose one on the start page." };
  const data = { ...request, run: request.run || exercise?.run || "" };
  const recording = await findRecording(data);
  const recorded = recording && replay(recording, question, data);
  if (recorded) return recorded;
  if (question === "hunt") return hunt(data);
  if (question !== "hunted") return answers.ask(question, data);
  if (data.stop) stopSearch();
  return found || { answer: null, ...searches.seen };
}

// Python takes seconds to start, so a search uses the worker that started first, and the two workers swap roles.
function freeToSearch() {
  if (searches.waiting.size) stopSearch();
  if (!searches.ready && !answers.waiting.size) [answers, searches] = [searches, answers];
  if (!saved) answers.start();
  searches.seen = null;
  return searches;
}

function hunt(data) {
  const free = freeToSearch();
  const mine = ++turn;
  found = null;
  free
    .ask("hunt", data)
    .catch((error) => ({ answer: { found: false, said: error.what, more: [error.why || ""] } }))
    .then((answer) => mine === turn && (found = answer));
  return { answer: null, states: 0, depth: 0 };
}

// -- for the editor and for exercises --

export const sources = () => answers.ask("sources");
export const prepareSearch = () => searches.start();
export const progress = () => searches.seen;
export const stopSearch = () => searches.end({ answer: { found: false, said: "The search was stopped.", more: [] }, stopped: true });

export function grade(answer) {
  return freeToSearch().ask("grade", { file: exercise.file, answer });
}

// Check the spec with edited files. If they load, the whole page switches to them.
export async function check(texts, run) {
  const free = freeToSearch();
  try {
    const tried = await free.ask("change", { texts });
    const result = tried.stopped ? tried : await free.ask("check", { run });
    if (!result.stopped) useSources(texts, [answers]);
    return result;
  } catch (error) {
    useSources(changed, [free]);
    throw error;
  }
}

// Later requests queue behind the change. A worker that is not running gets the files when it starts.
export function useSources(texts, pythons = [answers, searches]) {
  changed = texts;
  for (const python of pythons) if (python.worker) python.ask("change", { texts }).catch(() => {});
}
