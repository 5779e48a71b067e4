// Shows an exercise next to the explorer: the question, the answer field and the grade.
import { createCodeField, markOutdated } from "./code.js";
import { h, prose, words } from "./dom.js";
import { exercise, grade, stopSearch } from "./source.js";

const INSTRUCTIONS = {
  predict: "Type a number, a name, or a set such as {a, b}.",
  reach: "Take steps with the controls, then submit the trace.",
  "too late": "Step through the trace, and type the number of the step.",
  fix: "Ctrl+Enter submits. Escape and then Tab leaves the editor.",
  assumptions: "Type the numbers of the assumptions, as in 1 3, or none.",
};

// The grader's advice for these errors names a command, which the site replaces with a button.
const NEEDS_STARTER = ["exercise/other-class", "exercise/no-method", "exercise/does-not-load"];

if (exercise) show(document.getElementById("exercise"));

async function show(section) {
  const { kind } = exercise;
  const field = kind === "fix" ? h("div", { class: "code" }) : kind !== "reach" && h("input", { "aria-label": "your answer", autocomplete: "off", spellcheck: "false", autocapitalize: "off", required: true, oninput: () => markOutdated(result) });
  const label = kind === "reach" ? "Submit this trace" : "Submit my answer";
  const button = h("button", { type: "submit", class: "main" }, label);
  const result = h("div", { class: "checked", role: "status" });
  let readAnswer = () => (kind === "reach" ? location.hash : field.value);
  let isGrading = false;

  async function submit(event) {
    event?.preventDefault();
    if (isGrading) return event && stopSearch(); // the button says Stop, but the shortcut only submits
    isGrading = true;
    button.textContent = "Stop";
    result.replaceChildren(h("p", { class: "faint" }, kind === "fix" ? "Grading … If it does not end, press Stop and look for an endless loop." : "Grading …"));
    const answer = readAnswer();
    const parts = await grade(answer).then(gradeParts, errorParts);
    result.replaceChildren(...parts.filter(Boolean));
    if (answer !== readAnswer() && field) markOutdated(result);
    result.firstChild.scrollIntoView({ block: "nearest" });
    button.textContent = label;
    isGrading = false;
  }

  section.hidden = false;
  section.classList.toggle("wide", kind === "fix");
  section.append(
    h(
      "form",
      { class: "panel workbench", onsubmit: submit },
      h("h2", {}, exercise.title),
      h("p", {}, prose(exercise.question)),
      exercise.next && h("p", {}, "The next step is ", h("code", {}, exercise.next), "."),
      exercise.hints.length > 0 && h("details", {}, h("summary", {}, "Hint"), exercise.hints.map((hint) => h("p", {}, prose(hint)))),
      exercise.source && h("details", {}, h("summary", {}, "The spec"), h("pre", { class: "listing", tabindex: 0 }, exercise.source)),
      field,
      h("p", { class: "faint small" }, INSTRUCTIONS[kind]),
      h("p", { class: "choices" }, button, h("a", { href: "exercises.html" }, "All exercises")),
      result,
    ),
  );
  if (kind !== "fix") return;
  const store = "quorate exercise " + exercise.file;
  const onChange = () => {
    sessionStorage.setItem(store, code.text());
    markOutdated(result);
  };
  const code = await createCodeField(field, { label: "your program", onChange, onSubmit: submit });
  code.load(sessionStorage.getItem(store) || exercise.start.trimStart());
  readAnswer = code.text;
  const restart = () => {
    if (!confirm("Replace your answer with the starter code?")) return;
    code.load(exercise.start.trimStart());
    onChange();
  };
  button.after(h("button", { type: "button", onclick: restart }, "Start again"));
}

function gradeParts({ stopped, right, said, steps, run }) {
  if (stopped) return [h("p", {}, "The grading was stopped.")];
  const success = exercise.hasHiddenChecks ? "Passes the visible checks" : "Right";
  return [
    h("p", { class: "verdict " + (right ? "good" : "bad") }, right ? success : "Not yet"),
    h("p", {}, prose(said + ".")),
    run && h("p", {}, h("a", { href: "#at=0&run=" + run }, "Show the trace")),
    !run && steps.length > 0 && h("p", { class: "faint" }, "The stage runs the spec without your answer, so it cannot play these steps:"),
    steps.length > 0 && h("ol", {}, steps.map((step) => h("li", {}, words(step)))),
  ];
}

function errorParts(error) {
  const instead = NEEDS_STARTER.includes(error.code) ? "“Start again” restores the starter code." : error.instead;
  return [h("p", { class: "verdict bad" }, prose(error.what || String(error))), h("p", {}, prose(`${error.why || ""} ${instead || ""}`))];
}
