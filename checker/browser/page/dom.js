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

// Make a label such as `timer_fires ELECTION` readable. Only lower-case names are split into words,
// except those of fields, as in `log_term=1 node_id=2`, which would run together.
export function words(text) {
  return text.replace(/\b[a-z][a-z0-9]*(_[a-z0-9]+)+\b(?!=)/g, (name) => name.replaceAll("_", " ")).replace(/\(\)$/, "");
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
