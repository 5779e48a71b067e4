// Draws the state: node cards, messages in flight and shared fields. Each step is a button next to what it
// affects.
import { h, words } from "./dom.js";
import { value } from "./values.js";

export function stateParts(view, act) {
  const { cards, shared } = view.state;
  const { messages, others } = view.steps;
  return [
    networkOf(view, messages, act),
    cards.length > 0 && h("div", { class: "cards" }, cards.map((card) => cardOf(card, view.steps.cards[card.name] || [], act))),
    shared.length > 0 && h("div", { class: "shared panel" }, h("h2", {}, cards.length ? "The rest of the state" : "State"), fieldsOf(shared)),
    othersOf(view, others, cards, act),
  ];
}

function cardOf(card, steps, act) {
  const folded = card.hint.length > 0;
  return h(
    "article",
    { class: "card panel" + (card.down ? " down" : ""), "data-group": card.name, "aria-label": card.name },
    h("h2", {}, card.name, card.role && h("span", { class: "faint" }, " ", card.role), card.down && h("span", { class: "mark bad" }, "down"), card.marks.filter((mark) => mark !== "down").map((mark) => h("span", { class: "mark" }, mark))),
    folded && h("p", { class: "hint" }, card.hint.map((item) => (item.row && !item.row.length ? h("span", { class: "faint", title: "nothing yet" }, "[ ]") : value(item)))),
    folded ? h("details", { "data-keep": "fields " + card.name }, h("summary", {}, "all fields"), fieldsOf(card.fields, card.down)) : fieldsOf(card.fields, card.down),
    h("div", { class: "steps live" }, steps.map((step) => stepButton(step, card.name, act))),
  );
}

function fieldsOf(fields, down) {
  return h(
    "dl",
    {},
    fields.map((field) => {
      const kind = (field.changed ? "changed" : "") + (down && field.volatile ? " wiped" : "");
      const was = field.changed && field.was !== "None" ? "before: " + field.was : null;
      return [h("dt", { class: kind }, field.name), h("dd", { class: kind, title: was }, value(field.value), field.changed && h("span", { class: "unseen" }, " (changed)"))];
    }),
  );
}

export function stepButton(step, group, act) {
  const label = words(step.label);
  const why = step.bound ? "This step would exceed a bound: " + step.bound : step.idle ? "This would change nothing." : null;
  return h(
    "button",
    {
      type: "button",
      class: "step" + (step.fault ? " fault" : "") + (why ? " closed" : ""),
      "data-key": group + " " + step.label,
      "aria-label": group ? `${group}: ${label}` + (why ? `. ${why}` : "") : null,
      "aria-disabled": why && !step.bound ? "true" : null,
      title: (step.bound ? why + ". Press to raise it." : why) || step.label,
      onclick: () => (why ? act.refuse(why, step.bound, step.do) : act.take(step.do)),
    },
    step.from ? [h("b", {}, step.from), " → "] : null,
    label,
    !why && step.caption ? h("small", {}, step.caption) : null,
    why && h("small", {}, step.bound ? "bound: " + step.bound : "changes nothing"),
  );
}

function networkOf(view, messages, act) {
  if (!view.about.cluster) return null;
  return h(
    "div",
    { class: "network panel", "data-group": "network" },
    h("h2", {}, "In flight", h("span", { class: "count" }, String(messages.length))),
    messages.length ? h("ul", {}, messages.map((message) => messageOf(message, act))) : h("p", { class: "faint" }, "No messages are in flight."),
  );
}

function messageOf(message, act) {
  const name = `${message.text} from ${message.from} to ${message.to}`;
  const key = `${message.from} ${message.to} ${message.text}`;
  const button = (label, said, run, title) => h("button", { type: "button", "data-key": `${label} ${key}`, "aria-label": `${said} ${name}`, title, onclick: run }, label);
  const open = (step) => step && !step.bound && !step.idle;
  return h(
    "li",
    {},
    h("span", { class: "route" }, h("b", {}, message.from), h("span", { "aria-hidden": "true" }, " → "), h("span", { class: "unseen" }, " to "), h("b", {}, message.to)),
    h("span", { class: "message", title: message.whole }, message.text, message.copies > 1 && h("span", { class: "count" }, "× " + message.copies)),
    h(
      "span",
      { class: "steps live" },
      open(message.deliver) ? button("deliver", "deliver", () => act.take(message.deliver.do), "The message arrives now.") : whyNot(message.deliver, message.waits),
      open(message.again) && button("repeat", "deliver, and keep a copy of,", () => act.take(message.again.do), "The message arrives, and will arrive again."),
      message.lossy && button("lose", "lose", () => act.lose(message.packet), `The message was lost as it was sent, at step ${message.since}.`),
    ),
  );
}

function whyNot(step, waits) {
  return h("small", { class: "faint" }, step && step.bound ? "bound: " + step.bound : step && step.idle ? "its arrival would change nothing" : waits);
}

function othersOf(view, others, cards, act) {
  const named = new Set(cards.map((card) => card.name));
  const withoutCard = Object.entries(view.steps.cards).filter(([name]) => !named.has(name));
  if (!others.length && !withoutCard.length) return null;
  return h(
    "div",
    { class: "others panel live", "data-group": "others" },
    h("h2", {}, cards.length ? "Other steps" : "Steps"),
    h("div", { class: "steps" }, others.map((step) => stepButton(step, "", act)), withoutCard.map(([name, steps]) => steps.map((step) => stepButton({ ...step, label: `${name}: ${step.label}` }, "", act)))),
  );
}
