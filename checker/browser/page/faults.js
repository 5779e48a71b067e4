// The buttons that crash, restart and partition the nodes of a cluster, and give it more work.
import { h } from "./dom.js";

export function faultParts(view, act) {
  const nodes = view.state.cards.filter((card) => card.node);
  const { isolated } = view.scene;
  const button = (key, text, label, isPressed, onclick) => h("button", { type: "button", "data-key": key, "aria-label": label, title: label, "aria-pressed": String(isPressed), onclick }, text);
  const move = (name) => {
    const group = isolated.includes(name) ? isolated.filter((other) => other !== name) : [...isolated, name];
    act.partition(group.length < nodes.length ? group : []);
  };
  // A crash may raise the model's limit, and a violation must not seem to happen within the old one.
  const limit = view.about.constants.find(({ name, chosen, value }) => name === "crashes" && chosen && value !== "0");
  const requests = Number(view.about.constants.find(({ name }) => name === "requests").value);
  return [
    view.about.has_requests && h("span", {}, h("button", { type: "button", "data-key": "request", title: `Let the clients send one more request than ${requests}`, onclick: () => act.allowRequests(requests + 1) }, "+ Request")),
    h("span", {}, "Crash", limit && h("small", {}, `(crashes=${limit.value})`), nodes.map(({ name, down }) => button("crash " + name, name, `${down ? "Restart" : "Crash"} ${name}`, down, () => act.crash(name)))),
    nodes.length > 1 && h("span", {}, "Isolate", nodes.map(({ name }) => button("isolate " + name, name, `Isolate ${name}`, isolated.includes(name), () => move(name))), h("button", { type: "button", disabled: !isolated.length, onclick: () => act.partition([]) }, "Heal")),
  ];
}
