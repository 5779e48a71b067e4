// Shows an exercise next to the explorer: the question, the answer field and the grade.
import { createCodeField } from "./code.js";
import { h, prose, words } from "./dom.js";
import { exercise, grade, stopSearch } from "./source.js";

const INSTRUCTIONS = {
  predict: "Type a number, a name, or a set such as {a, b}.",
  reach: "Take steps with the controls, then submit the trace.",
  "too late": "Step through the trace, and type the number of the step.",
  fix: "Ctrl+Enter submits. Escape and then Tab leaves the editor.",
  assumptions: "Type the numbers of the assumptions, as in 1 3, or none.",
};

if (exercise) show(document.getElementById("exercise"));

async function show(section) {
  const { kind } = exercise;
  const field = kind === "fix" ? h("div", { class: "code" }) : kind !== "reach" && h("input", { "aria-label": "your answer", autocomplete: "off", spellcheck: "false", autocapitalize: "off", required: true });
  const label = kind === "reach" ? "Submit this trace" : "Submit my answer";
  const button = h("button", { type: "submit", class: "main" }, label);
  const result = h("div", { class: "checked", role: "status" });
  let readAnswer = () => (kind === "reach" ? location.hash : field.value);
  let isGrading = false;

  async function submit(event) {
    event?.preventDefault();
    if (isGrading) return stopSearch();
    isGrading = true;
    button.textContent = "Stop";
    result.replaceChildren(h("p", { class: "faint" }, "Grading …"));
    const parts = await grade(readAnswer()).then(gradeParts, errorParts);
    result.replaceChildren(...parts.filter(Boolean));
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
      field,
      h("p", { class: "faint small" }, INSTRUCTIONS[kind]),
      h("p", { class: "choices" }, button, h("a", { href: "exercises.html" }, "All exercises")),
      result,
    ),
  );
  if (kind !== "fix") return;
  const store = "quorate exercise " + exercise.file;
  const code = await createCodeField(field, { label: "your program", onChange: () => sessionStorage.setItem(store, code.text()), onSubmit: submit });
  code.load(sessionStorage.getItem(store) || exercise.start.trimStart());
  readAnswer = code.text;
}

function gradeParts({ stopped, right, said, steps, run }) {
  if (stopped) return [h("p", {}, "The grading was stopped.")];
  const success = exercise.hasHiddenChecks ? "Passes the visible checks" : "Right";
  return [
    h("p", { class: "verdict " + (right ? "good" : "bad") }, right ? success : "Not yet"),
    h("p", {}, prose(said + ".")),
    run && h("p", {}, h("a", { href: "#at=0&run=" + run }, "Show the trace")),
    steps.length > 0 && h("ol", { class: "small" }, steps.map((step) => h("li", {}, words(step)))),
  ];
}

function errorParts(error) {
  return [h("p", { class: "verdict bad" }, prose(error.what || String(error))), h("p", {}, prose(`${error.why || ""} ${error.instead || ""}`))];
}
