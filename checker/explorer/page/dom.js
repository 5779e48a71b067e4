// DOM helpers. Strings become text nodes, so user input is never parsed as markup.

export function h(tag, options, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(options || {})) {
    if (value === null || value === undefined || value === false) continue;
    if (name.startsWith("on")) element.addEventListener(name.slice(2), value);
    else element.setAttribute(name, value === true ? "" : value);
  }
  element.append(...children.flat(4).filter((child) => child !== null && child !== undefined && child !== false));
  return element;
}

export function svg(tag, options, ...children) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(options || {})) element.setAttribute(name, value);
  element.append(...children.flat());
  return element;
}

// Make a label such as `timer_fires ELECTION` or `Vote(yes=True)` readable. Source code in backticks stays as it
// is, and so do the fields of real nodes, as in `log_term=1 node_id=2`, which would run together.
export function words(text) {
  const reword = (part) =>
    part
      .replace(/(\w)\(\)/g, "$1")
      .replace(/(\(|, )(\w+)=(True|False|None)?/g, (_, start, name, constant) => `${start}${name}: ${CONSTANTS[constant] ?? ""}`)
      .replace(/(\w)\(/g, "$1 (")
      .replace(/\b[a-z][a-z0-9]*(_[a-z0-9]+)+\b(?![=.]\w)/g, (name) => name.replaceAll("_", " "));
  return text.split("`").map((part, index) => (index % 2 ? part : reword(part))).join("`");
}

const CONSTANTS = { True: "yes", False: "no", None: "none" };

// Keep a number on the line of its field's name.
export const glue = (text) => text.replace(/([a-z]) (?=-?\d)/g, "$1\u00a0");

// Turn the `code` spans of a sentence into elements.
export function prose(text) {
  return text.split("`").map((part, index) => (index % 2 ? h("code", {}, part) : part));
}

// Replace the content of a section, preserving the keyboard focus.
export function fill(id, ...children) {
  const place = document.getElementById(id);
  const active = place.contains(document.activeElement) ? document.activeElement : null;
  const key = active && active.dataset.key;
  const group = active && active.closest("[data-group]");
  place.replaceChildren(...children.flat(4).filter(Boolean));
  if (!active) return;
  const same = key && place.querySelector(`[data-key="${CSS.escape(key)}"]:not(:disabled)`);
  const near = group && place.querySelector(`[data-group="${CSS.escape(group.dataset.group)}"] button:not(:disabled)`);
  const next = same || near || place; // never focus a different button, which the next key press would activate by accident
  if (next === place) place.tabIndex = -1;
  next.focus({ preventScroll: true });
}
