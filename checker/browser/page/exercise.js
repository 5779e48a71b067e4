// Shows an exercise next to the explorer: the question, the answer field and the grade.
import { h } from "./dom.js";
import { judge, prepareSearch } from "./source.js";

const place = document.getElementById("exercise");
const id = new URLSearchParams(location.search).get("exercise");

const HOW = {
  predict: "Type the value in the notation that this page uses.",
  reach: "Take the steps below. Then submit the trace.",
  "too late": "Step through the trace, and type the number of the step.",
  fix: "Complete the program, then submit it.",
  assumptions: "Type the numbers of the assumptions, as in 1 3.",
};

if (id) show();

async function show() {
  const known = await fetch("exercises.json").then((answer) => answer.json(), () => ({}));
  if (!Object.hasOwn(known, id)) return;
  const exercise = known[id];
  const field = {
    reach: () => null,
    fix: () => h("textarea", { "aria-label": "your program", spellcheck: "false", autocapitalize: "off", wrap: "off" }),
  }[exercise.kind] || (() => h("input", { "aria-label": "your answer", autocomplete: "off", spellcheck: "false", autocapitalize: "off" }));
  const answer = field();
  if (exercise.kind === "fix") answer.value = exercise.start.trimStart();
  const button = h("button", { type: "submit", class: "main" }, exercise.kind === "reach" ? "Submit this trace" : "Submit my answer");
  const said = h("div", { role: "status" });
  const ask = async (event) => {
    event.preventDefault();
    const run = new URLSearchParams(location.hash.slice(1)).get("run") || "";
    if (exercise.kind === "reach" && !run) return void said.replaceChildren(h("p", {}, "Take a step first."));
    button.disabled = true;
    said.replaceChildren(h("p", { class: "faint" }, "Grading …"));
    try {
      const found = await judge(id, exercise.kind === "reach" ? "#run=" + run : answer.value);
      said.replaceChildren(
        h("p", { class: "verdict " + (found.right ? "good" : "bad") }, found.right ? "Right" : "Not yet"),
        h("p", {}, found.right || exercise.kind !== "predict" ? found.said + "." : "Take the step below to see what happens."),
        found.run ? h("p", {}, h("a", { href: "#run=" + found.run }, "Show the trace")) : "",
      );
    } catch (error) {
      said.replaceChildren(h("p", { class: "verdict bad" }, error.what || String(error)), h("p", {}, error.why || "", " ", error.instead || ""));
    }
    button.disabled = false;
  };
  place.hidden = false;
  place.append(
    h(
      "form",
      { class: "panel", onsubmit: ask },
      h("h2", {}, exercise.title),
      h("p", {}, exercise.question),
      exercise.next && h("p", {}, "The next step is ", h("code", {}, exercise.next), "."),
      h("p", { class: "faint small" }, HOW[exercise.kind]),
      answer,
      h("p", { class: "choices" }, button, h("a", { href: "exercises.html" }, "All exercises")),
      said,
      exercise.hints.length > 0 && h("details", {}, h("summary", {}, "Hint"), exercise.hints.map((hint) => h("p", {}, hint))),
    ),
  );
  prepareSearch();
}
