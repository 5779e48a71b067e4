// Replaces source.js on the static site, where requests go to Python in two web workers.
// One handles requests about the trace. The other runs searches, so the page stays responsive; terminating it cancels a search.

export const saved = null;
export const spec = new URLSearchParams(location.search).get("spec") || "two-phase-commit";

let changed = {}; // the library files that the user has edited, by name

class Python {
  constructor() {
    this.worker = null;
    this.waiting = new Map();
    this.number = 0;
    this.seen = null;
    this.ready = false;
  }

  start() {
    if (this.worker) return;
    this.worker = new Worker("worker.js", { type: "module" });
    this.worker.onmessage = ({ data }) => {
      if (data.ready) return void (this.ready = true);
      if (data.id === undefined) return void (this.seen = data);
      this.waiting.get(data.id)(data.answer);
      this.waiting.delete(data.id);
    };
    this.worker.onerror = () => this.end({ error: { what: "This browser cannot run Python in the page.", why: "It is too old, or the page was opened as a file.", instead: "Open the folder through a web server, such as `python3 -m http.server --bind 127.0.0.1`." } });
    if (Object.keys(changed).length) this.ask("change", { texts: changed }).catch(() => {});
  }

  async ask(question, data) {
    this.start();
    const id = this.number++;
    const answer = await new Promise((resolve) => {
      this.waiting.set(id, resolve);
      this.worker.postMessage({ id, question, spec, data: data || {} });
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
  }
}

let answers = new Python();
let searches = new Python();
let found = null; // the result of the background search, once it has finished
let turn = 0;

export async function ask(question, data) {
  if (question === "hunt") return hunt(data);
  if (question !== "hunted") return answers.ask(question, data);
  if (data.stop) stopSearch();
  return found || { answer: null, ...searches.seen };
}

// Python takes seconds to start, so a search uses the worker that is ready, and the two workers swap roles.
function freeToSearch() {
  if (searches.waiting.size) stopSearch();
  if (!searches.ready && answers.ready && !answers.waiting.size) [answers, searches] = [searches, answers];
  answers.start();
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

// -- for the editor --

export const sources = () => answers.ask("sources");
export const prepareSearch = () => searches.start();
export const progress = () => searches.seen;
export const stopSearch = () => searches.end({ answer: { found: false, said: "The search was stopped.", more: [] }, stopped: true });

export function judge(exercise, answer) {
  return freeToSearch().ask("judge", { exercise, answer });
}

// Check the spec with edited files. If they load, the whole page switches to them.
export async function check(texts, run) {
  const free = freeToSearch();
  const tried = await free.ask("change", { texts });
  if (tried.stopped) return tried;
  const result = await free.ask("check", { run });
  if (!result.stopped) {
    changed = texts;
    answers.ask("change", { texts }).catch(() => {}); // later requests queue behind this one
  }
  return result;
}
