// Tools for the current state: search for a violation, compare with another model, list the disabled steps.
import { h, prose, words } from "./dom.js";
import { ask } from "./source.js";

const FOUND = { hunting: false, answer: null, progress: "", relatives: null, forbidden: null };
export const asked = { ...FOUND };

// Clear the results, which only apply to one state.
export function forget() {
  Object.assign(asked, { hunting: false, answer: null, progress: "", forbidden: null });
}

// In an exercise, a search or a comparison would give the answer away.
export function toolParts(view, act, { isExercise, other, comparison }) {
  return [!isExercise && [huntPart(act), besidePart(act, other, comparison)], forbiddenPart(act), constantsPart(view, act)];
}

function tool(name, title, opened, ...parts) {
  return h("details", { class: "panel tool live", "data-keep": name, ontoggle: opened }, h("summary", {}, title), ...parts);
}

function huntPart(act) {
  const { hunting, answer, progress } = asked;
  return h(
    "div",
    { class: "panel tool live hunt", "data-group": "hunt" },
    h("button", { type: "button", class: "main", "data-key": "hunt", onclick: hunting ? act.endHunt : act.hunt }, hunting ? "Stop the search" : "Can it still go wrong from here?"),
    hunting && h("p", { class: "faint" }, progress || "Starting the search. A large protocol is compiled first, which takes a while the first time."),
    answer && h("div", { class: "answer " + (answer.found ? "bad" : "") }, h("p", {}, prose(answer.said)), answer.found && h("p", {}, "The steps were added to the trace. Press Play to see them."), answer.more.length > 0 && h("details", {}, h("summary", {}, answer.found ? "Deciding conditions" : "bounds"), h("pre", {}, answer.more.join("\n")))),
  );
}

export async function hunt(run, at, show) {
  let found = await ask("hunt", { run, at });
  while (!found.answer) {
    if (found.states) asked.progress = `${found.states.toLocaleString("en")} states, up to ${Math.max(0, found.depth - 1)} steps from here …`;
    show();
    await new Promise((resolve) => setTimeout(resolve, 250));
    found = await ask("hunted", {});
  }
  return found.answer;
}

function besidePart(act, other, beside) {
  const { relatives } = asked;
  return tool(
    "beside",
    "The same steps in another protocol",
    (event) => event.target.open && act.relatives(),
    !relatives && h("p", { class: "faint" }, "Looking for variants …"),
    relatives && !relatives.length && h("p", { class: "faint" }, "This protocol has no variants."),
    relatives && relatives.length > 0 && h(
      "p",
      {},
      h("select", { "aria-label": "protocol", "data-key": "other", onchange: (event) => act.beside(event.target.value) }, h("option", { value: "" }, "choose …"), relatives.map((relative) => h("option", { value: relative.name, selected: relative.name === other }, relative.name + (relative.broken ? " (broken)" : "")))),
    ),
    beside && besideAnswer(beside),
  );
}

function besideAnswer(beside) {
  const { differs, parted, steps, doc, name } = beside;
  const bad = beside.lights.filter((light) => light.state === "violated");
  return h(
    "div",
    { class: "answer" },
    h("p", { class: "faint" }, doc.split("\n")[0]),
    parted ? [h("p", {}, h("strong", {}, `They diverge at step ${parted.step}. `), `${name} cannot ${parted.what}.`), h("pre", {}, parted.why.join("\n"))] : h("p", {}, `${name} takes ${steps === 1 ? "this step" : `all ${steps} steps`} as well.`),
    differs && [h("p", {}, `Since step ${differs.step} their states differ:`), h("table", {}, h("thead", {}, h("tr", {}, ["", "here", name].map((text) => h("th", { scope: "col" }, text)))), h("tbody", {}, differs.changes.map((change) => h("tr", {}, h("th", { scope: "row" }, change.where), h("td", {}, change.here || "–"), h("td", {}, change.there || "–")))))],
    h("p", {}, bad.length ? "Violated there: " + bad.map((light) => words(light.name)).join(", ") + "." : "No property is violated there."),
  );
}

function forbiddenPart(act) {
  const { forbidden } = asked;
  return tool(
    "forbidden",
    "Disabled steps and their guards",
    (event) => event.target.open && act.forbidden(),
    !forbidden && h("p", { class: "faint" }, "Evaluating the guards …"),
    forbidden && !forbidden.length && h("p", { class: "faint" }, "No step is disabled here."),
    forbidden && h("ul", { class: "forbidden" }, forbidden.map((group) => h("li", {}, h("span", {}, group.steps.map((step) => h("s", {}, words(step)))), h("small", {}, group.why)))),
  );
}

function constantsPart(view, act) {
  if (!view.about.constants.length) return null;
  const fields = view.about.constants.map((constant) =>
    h("label", {}, h("span", {}, constant.name.replaceAll("_", " ")), constant.type === "bool" ? h("select", { name: constant.name }, ["False", "True"].map((text) => h("option", { value: text, selected: text === constant.value }, text === "True" ? "yes" : "no"))) : h("input", { name: constant.name, value: constant.value, title: constant.type, autocomplete: "off", spellcheck: "false" })),
  );
  const chosen = (event) => {
    event.preventDefault();
    const changed = view.about.constants.filter((constant) => event.target.elements[constant.name].value !== constant.value);
    act.choose(Object.fromEntries(changed.map((constant) => [constant.name, event.target.elements[constant.name].value])));
  };
  return tool("constants", "How many nodes, crashes, terms …", null, h("form", { onsubmit: chosen }, fields, h("button", { type: "submit", "data-key": "choose" }, "Use these")), h("p", { class: "faint small" }, "The trace is replayed with these constants, up to the first impossible step."));
}
