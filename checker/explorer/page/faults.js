// The buttons that crash, restart and partition the nodes of a cluster, and give it more work.
import { h } from "./dom.js";

export function faultParts(view, act) {
  const nodes = view.state.cards.filter((card) => card.node);
  const { isolated } = view.scene;
  const button = (key, text, label, isPressed, onclick) => h("button", { type: "button", "data-key": key, "aria-label": label, title: label, "aria-pressed": String(isPressed), onclick }, text);
  const move = (name) =>
    act.partition((current) => {
      const group = current.includes(name) ? current.filter((other) => other !== name) : [...current, name];
      return group.length < nodes.length ? group : [];
    });
  // A violation must not seem to happen within the number of crashes that the spec declares.
  const isUnlimited = Boolean(view.about.lifted?.crashes);
  return [
    view.about.has_requests && h("span", {}, h("button", { type: "button", "data-key": "request", title: "Let a client send a request now", onclick: act.request }, "+ Request")),
    h("span", {}, "Crash", isUnlimited && h("small", {}, "(no limit)"), nodes.map(({ name, down }) => button("crash " + name, name, `${down ? "Restart" : "Crash"} ${name}`, down, () => act.crash(name)))),
    nodes.length > 1 && h("span", {}, "Isolate", nodes.map(({ name }) => button("isolate " + name, name, `Isolate ${name}`, isolated.includes(name), () => move(name))), h("button", { type: "button", disabled: !isolated.length, onclick: () => act.partition(() => []) }, "Heal")),
  ];
}
