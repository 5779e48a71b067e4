// Draws the nodes in two rows, and the messages in the network between them.
// Everything is laid out by the browser, so nothing overlaps. What does not fit is left to the drawer, and counted.
import { glue, h, prose, svg, words } from "./dom.js";
import { value } from "./values.js";

const MAX_WAITING = 2; // older messages that are shown beside those of the current step
const MAX_AGE = 3; // in steps; a message in flight for longer is only counted
const MAX_ITEMS = 4;
const TRAVEL_MS = 650;

// A picture may write "n1" for n1.
const resolveName = (frame, name) => frame.state.cards.find((card) => `'${card.name}'` === name)?.name ?? name;

const findRoles = (frame) => new Map(frame.picture.filter((view) => view.view === "role").map((view) => [resolveName(frame, view.node), view]));

// The nodes as a list, and the messages of the step, for half a stage. Nothing is drawn unless every node has a role.
export function drawRoster(frame) {
  const roles = findRoles(frame);
  const cards = frame.state.cards.filter((card) => card.node);
  if (!cards.length || !cards.every((card) => roles.has(card.name))) return null;
  const groups = Map.groupBy(frame.scene.messages.filter((message) => message.fate !== "waiting"), ({ from, text, fate }) => JSON.stringify([from, text, fate]));
  const packets = [...groups.values()].map((group) => drawMessage({ ...group[0], to: group.map((message) => message.to).join(", ") }, new Map(), {}));
  const roster = h("div", { class: "roster" }, h("div", {}, cards.map((card) => drawNode(frame, card, roles.get(card.name), {}))), h("div", {}, packets));
  whenLaidOut(roster, () => fit(roster, [], [1, 0.9, 0.8]));
  return roster;
}

export function drawCluster(frame, motion, controls) {
  const resolve = (name) => resolveName(frame, name);
  const roles = findRoles(frame);
  const added = [...roles.keys()].filter((name) => !frame.state.cards.some((card) => card.name === name));
  const cards = [...added.map((name) => ({ name, marks: [], hint: [], fields: [] })), ...frame.state.cards];
  // Beside a picture, a process shows only how far it is. Its line and its locals are in the drawer.
  if (frame.picture.length) for (const card of cards) if (card.progress && !roles.has(card.name)) roles.set(card.name, { status: card.progress });
  const services = cards.filter((card) => card.service).length;
  const nodes = new Map(cards.map((card) => [card.name, drawNode(frame, card, roles.get(card.name), controls)]));
  const isIsolated = (name) => frame.scene.isolated.includes(name);
  const all = frame.scene.messages.map((message) => ({ ...message, from: resolve(message.from), to: resolve(message.to), isHeld: "index" in message && isIsolated(message.from) !== isIsolated(message.to) }));
  const recent = all.filter((message) => message.fate === "waiting" && !message.isHeld && message.age <= MAX_AGE).slice(0, MAX_WAITING);
  const messages = all.filter((message) => message.fate !== "waiting" || recent.includes(message)).map((message) => ({ ...message, element: drawMessage(message, nodes, controls) }));
  const count = h("span", { class: "older" });
  const network = h("div", { class: "traffic" });
  const wires = svg("svg", { class: "wires", "aria-hidden": "true" });
  // The isolated nodes are above the partition, with the messages that they have sent.
  const upper = h("div", { class: "traffic upper" });
  const held = all.reduce((sum, message) => sum + (message.isHeld ? message.copies : 0), 0);
  const isolatedCount = [...nodes.keys()].filter(isIsolated).length;
  const partition = isolatedCount > 0 && [upper, h("div", { class: "partition" }, h("b", {}, "partition" + (held ? `: ${held} held back` : "")))];
  const elements = [...nodes.keys()].toSorted((a, b) => isIsolated(b) - isIsolated(a)).map((name) => nodes.get(name));
  // Calls go from the processes above to the services below.
  const half = isolatedCount || (services && cards.length - services) || (frame.state.cards.length && added.length) || Math.max(1, Math.floor(elements.length / 2));
  const cluster = h("div", { class: "cluster" + (partition ? " partitioned" : "") }, wires, h("div", { class: "nodes" }, elements.slice(0, half)), partition, network, h("div", { class: "nodes" }, elements.slice(half)), count);

  let speed = matchMedia("(prefers-reduced-motion: reduce)").matches ? 0 : motion;
  whenLaidOut(cluster, () => {
    const middle = (message) => [message.from, message.to].reduce((sum, name) => sum + (nodes.has(name) ? center(nodes.get(name)).x : 0), 0);
    // Messages between the same two nodes share a column, so that no label lies on the wire of another pair.
    const links = new Map();
    for (const message of messages.toSorted((a, b) => middle(a) - middle(b))) {
      // A request and its reply get a column each, or their wires would lie on each other.
      const pair = JSON.stringify([[message.from, message.to].sort(), message.reply, isIsolated(message.from)]);
      if (!links.has(pair)) links.set(pair, h("div", { class: "link" + (isIsolated(message.from) ? " isolated" : "") }));
      links.get(pair).append(message.element);
    }
    network.replaceChildren(...links.values());
    upper.replaceChildren(...network.querySelectorAll(".isolated"));
    const shown = [...messages];
    const updateCount = () => {
      const hidden = all.filter((message) => "index" in message && !message.isHeld && !shown.some((other) => other.index === message.index)).length;
      count.textContent = hidden ? `+${hidden} in flight` : "";
    };
    const dropMessage = (isDispensable) => () => {
      if (!shown.length || !isDispensable(shown.at(-1))) return false;
      shown.pop().element.remove();
      updateCount();
      return true;
    };
    updateCount();
    const dropWaiting = dropMessage((message) => message.fate === "waiting");
    cluster.style.fontSize = "";
    while (wraps(network) && dropWaiting());
    fit(cluster, [dropWaiting, () => dropField(cluster), dropMessage((message) => shown.length > 1 && message.fate === "sent")]);
    wires.replaceChildren(...shown.filter((message) => message.fate !== "waiting").map((message) => drawWire(message, nodes)));
    if (speed) animate(shown, nodes, wires, TRAVEL_MS / speed);
    speed = 0;
  });
  return cluster;
}

// The fields that belong to no node, for a spec without a picture.
export function drawFields(fields) {
  const panel = h("div", { class: "variables" }, h("div", { class: "fields" }, fields.map(drawField), h("span", { class: "more" })));
  whenLaidOut(panel, () => fit(panel, [() => dropField(panel)]));
  return panel;
}

function drawNode(frame, card, role, controls) {
  const timers = frame.scene.timers.filter((timer) => timer.node === card.name);
  const isBlocked = frame.verdict.blocked?.includes(card.name);
  const marks = card.marks.filter((mark) => mark !== "down");
  const isDownShown = role && /\b(down|crashed)\b/.test(`${role.role} ${role.status}`);
  const hint = card.hint.filter((part) => part !== "" && part.row?.length !== 0);
  const fields = card.fields.filter((field) => !field.position && !(timers.length && field.name === "timers")); // the listing shows where a process is
  const details = role
    ? [role.role && h("span", { class: "role" }, role.role), role.status && h("span", {}, role.status)]
    : h("span", { class: "fields" }, card.progress && h("span", { class: "field faint" }, card.progress), marks.length > 0 && h("span", { class: "field role" }, marks.join(", ")), hint.length ? hint.map((part) => h("span", { class: "field" }, value(typeof part === "string" ? words(part) : part))) : fields.map(drawField), h("span", { class: "more" }));
  const options = { class: `node tone-${card.down ? "muted" : isBlocked ? "bad" : (role?.tone ?? "plain")}` + (card.down ? " crashed" : "") + (card.name === frame.scene.actor ? " actor" : "") + (frame.scene.isolated.includes(card.name) ? " isolated" : "") + (card.service ? " service" : ""), "data-node": card.name };
  const nameParts = nodeName(card.name).split(/(?=\[)/).map((part) => [part, h("wbr")]); // `replicas[n1]` may wrap at its key
  const button = controls.select && { type: "button", "data-key": "node " + card.name, title: "Show its steps and fields", onclick: () => controls.select(card.name) };
  return h(button ? "button" : "div", { ...options, ...button }, h("b", { class: "name" }, card.down && h("span", { class: "cross" }, "✖ "), nameParts), card.down && !isDownShown && h("span", { class: "role cross" }, "crashed"), details, isBlocked && h("span", { class: "role" }, "■ blocked"), timers.length > 0 && h("span", { class: "timers" }, timers.map(drawTimer)));
}

// The dial shows how much of the timer's wait is left.
function drawTimer({ text, next, ticks, left }) {
  const dial = h("span", { class: "countdown", "aria-hidden": "true" });
  dial.style.setProperty("--left", `${100 * left}%`);
  return h("span", { class: "timer" + (next ? " next" : ""), title: next ? "This timer fires next." : "This timer is set." }, dial, next && "next: ", words(text), ticks !== undefined && (ticks > 0 ? ` in ${ticks}` : " due"));
}

export function nodeName(name) {
  return /^[A-Z_]{2,}$/.test(name) ? name.toLowerCase().replaceAll("_", " ") : name.replace(/^(\w*)\(?'([^']*)'\)?$/, "$1 $2").trim();
}

function drawField(field) {
  return h("span", { class: "field" + (field.changed ? " changed" : "") }, h("span", { class: "faint" }, field.name), " ", value(shorten(field.value)));
}

// A log grows without limit in free play, so the stage has room only for its end.
function shorten(data) {
  const kind = data.row ? "row" : "set";
  return data[kind]?.length > MAX_ITEMS + 1 ? { [kind]: [`${data[kind].length - MAX_ITEMS} more`, ...data[kind].slice(-MAX_ITEMS)] } : data;
}

function drawMessage(message, nodes, controls) {
  const isLost = message.fate === "lost";
  const button = controls.deliver && "index" in message && { type: "button", title: "Deliver this message", onclick: () => controls.deliver(message.index) };
  const needsRoute = "index" in message || !nodes.has(message.from) || !nodes.has(message.to);
  const route = isLost ? `✖ lost, to ${message.to}` : needsRoute && `${message.from} → ${message.to}` + (message.copies > 1 ? ` ×${message.copies}` : "");
  return h(button ? "button" : "div", { class: "packet " + message.fate + (message.isHeld ? " held" : ""), ...button }, h("b", {}, prose(glue(words(message.text)))), route && h("span", {}, route));
}

// -- fitting --

export function whenLaidOut(element, layOut) {
  const observer = new ResizeObserver(() => (element.isConnected ? layOut() : observer.disconnect()));
  observer.observe(element);
}

function wraps(row) {
  const [first, ...others] = [...row.children].filter((child) => child.offsetHeight);
  return others.some((child) => child.offsetTop >= first.offsetTop + first.offsetHeight);
}

function isBrokenWord(text) {
  return !/\s/.test(text.textContent) && text.offsetHeight > 2 * parseFloat(getComputedStyle(text).fontSize);
}

// Use the largest text that fits, down to the stage's base size. Then leave things out, with each reducer in turn.
// Only if that is not enough does the text get smaller.
function fit(element, reducers, scales = [1.25, 1.12, 1]) {
  const overflows = () => element.scrollHeight > element.clientHeight + 1 || element.scrollWidth > element.clientWidth + 1;
  const rows = [...element.querySelectorAll(".nodes, .traffic")];
  for (const row of rows) row.classList.remove("tight");
  for (const field of element.querySelectorAll(".field")) field.hidden = false;
  for (const note of element.querySelectorAll(".more")) note.textContent = "";
  for (const scale of scales) {
    element.style.fontSize = `${scale}em`;
    if (!overflows() && !rows.some(wraps) && ![...element.querySelectorAll(".field .text")].some(isBrokenWord)) return;
  }
  for (const row of rows.filter(wraps)) row.classList.add("tight");
  for (const reduce of reducers) while (overflows() && reduce());
  for (const factor of [0.9, 0.8, 0.7]) if (overflows()) element.style.fontSize = `max(11px, ${factor * scales.at(-1)}em)`;
}

// Hide one field of the highest list: the last one that the step has not changed, if there is one.
function dropField(element) {
  const visible = (list) => [...list.querySelectorAll(".field:not([hidden])")];
  const [list] = [...element.querySelectorAll(".fields")].filter((each) => visible(each).length).sort((a, b) => b.offsetHeight - a.offsetHeight);
  if (!list) return false;
  (visible(list).findLast((field) => !field.matches(".changed")) ?? visible(list).at(-1)).hidden = true;
  list.querySelector(".more").textContent = `+${list.querySelectorAll(".field[hidden]").length} in Controls`;
  return true;
}

// -- wires and motion --

// The position within the cluster. Unlike getBoundingClientRect, offsets ignore the transform of a travelling message.
function center({ offsetLeft, offsetTop, offsetWidth: width, offsetHeight: height }) {
  return { x: offsetLeft + width / 2, y: offsetTop + height / 2, width, height };
}

// An arrow from the sender through the message to the receiver. That of a lost or held message ends at the message.
function drawWire(message, nodes) {
  const packet = center(message.element);
  const point = (x, y) => `${x} ${y}`;
  const port = (name, gap) => {
    const node = center(nodes.get(name));
    const side = node.y < packet.y ? 1 : -1;
    const reach = node.width * 0.35;
    const isRight = message.reply ?? gap > 0; // a reply keeps to the right of its request at both ends
    const shift = (isRight ? 1 : -1) * node.width * 0.08;
    return { x: node.x + Math.max(-reach, Math.min(reach, (packet.x - node.x) / 3 + shift)), y: node.y + side * (node.height / 2 + gap), side };
  };
  const curve = (end) => `M${point(packet.x, packet.y)} C${point((packet.x + end.x) / 2, packet.y)} ${point(end.x, (packet.y + end.y) / 2)} ${point(end.x, end.y)}`;
  const parts = nodes.has(message.from) ? [svg("path", { d: curve(port(message.from, 0)) })] : [];
  if (message.fate !== "lost" && !message.isHeld && nodes.has(message.to)) {
    const end = port(message.to, 18);
    parts.push(svg("path", { d: curve(end) }), svg("path", { class: "tip", d: `M${point(end.x - 9, end.y)} h18 l-9 ${-15 * end.side} z` }));
  }
  return svg("g", { class: "wire " + message.fate }, parts);
}

// The received messages travel first, one after another. Then what the node sends leaves it.
function animate(messages, nodes, wires, duration) {
  const offset = (element, name) => {
    const [from, to] = [center(element), center(nodes.get(name) ?? element)];
    return `translate(${to.x - from.x}px, ${to.y - from.y}px) scale(0.5)`;
  };
  let delay = 0;
  for (const { element, fate, from, to } of messages) {
    if (fate === "received") {
      const [start, end] = [offset(element, from), offset(element, to)];
      element.animate([{ transform: start, opacity: 0 }, { transform: "none", opacity: 1, offset: 0.3 }, { transform: end, opacity: 1, offset: 0.65 }, { transform: end, opacity: 0, offset: 0.7 }, { transform: "none", opacity: 0, offset: 0.71 }, { transform: "none", opacity: 1 }], { duration: duration * 1.6, delay, fill: "backwards" });
      delay += duration;
    } else if (fate !== "waiting") {
      element.animate([{ transform: offset(element, from), opacity: 0 }, { opacity: 1, offset: 0.2 }, { transform: "none" }], { duration, delay, easing: "ease-out", fill: "backwards" });
    }
  }
  for (const wire of wires.querySelectorAll(".sent, .lost")) wire.animate({ opacity: [0, 1] }, { duration, delay, fill: "backwards" });
}
