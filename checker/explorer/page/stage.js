// Draws the stage: one protocol with its nodes and its picture, or two protocols side by side.
import { drawCluster, drawFields, drawRoster } from "./cluster.js";
import { h, prose, words } from "./dom.js";
import { drawListing } from "./listing.js";
import { drawPicture } from "./pictures.js";

const SIGNS = { violated: "✖", blocked: "■", bounded: "▲", stopped: "■" };

const hasPicture = (frame) => frame.picture.some((view) => !["role", "message"].includes(view.view));

// `motion` is the speed at which messages travel, or 0. With `pictureOnly`, the nodes are only listed beside a picture.
export function drawScene(frame, motion, controls, pictureOnly = false) {
  const isDrawn = frame.picture.some((view) => !["role", "message", "banner"].includes(view.view));
  // A spec's own picture shows its services, and takes the room of the source.
  const cards = frame.state.cards.filter((card) => !(isDrawn && card.service));
  const { shared } = frame.state;
  const hasListing = !isDrawn && !pictureOnly && frame.listing.length > 0;
  const messages = isDrawn || frame.scene.messages.length ? frame.scene.messages : frame.scene.calls;
  const shown = { ...frame, state: { cards, shared }, scene: { ...frame.scene, messages } };
  const hasNodes = cards.length > 0 || frame.picture.some((view) => view.view === "role");
  const nodes = pictureOnly && isDrawn ? drawRoster(shown) : hasNodes && drawCluster(shown, motion, controls);
  const panels = [
    hasListing && drawListing(frame.listing, frame.scene.actor),
    !isDrawn && shared.length > 0 && drawFields(shared),
    hasPicture(frame) && h("div", { class: "picture" }, drawPicture(frame.picture)),
  ].filter(Boolean);
  return h("div", { class: "scene" + (nodes && panels.length ? " split" : "") }, nodes, panels.length > 0 && h("div", { class: "board" }, panels));
}

export function verdictParts({ status, title, text }) {
  return [title && h("strong", {}, h("span", { "aria-hidden": "true" }, SIGNS[status] + " "), title), title && " ", text && h("span", {}, prose(text))];
}

export function drawComparison(view, name, comparison, otherName, motion) {
  const { divergence, frames, parted } = comparison;
  const hasDiverged = divergence !== null && view.at >= divergence.step;
  const hasStopped = view.at >= frames.length;
  const frame = frames[Math.min(view.at, frames.length - 1)];
  const stopped = hasStopped && { status: "stopped", title: "", text: parted.step ? `Step ${parted.step} cannot happen here.` : "With its own constants, it cannot take this trace: the first step is already impossible." };
  const side = (index, title, isBroken, shown, verdict, speed) =>
    h(
      "section",
      { class: "side " + (isBroken ? "broken" : "correct") },
      h("h2", {}, h("b", {}, isBroken ? "Broken" : shown?.verdict.status === "violated" ? "Fails here" : "Original"), " ", title.split(/[\\/]/).pop()),
      shown ? drawScene(shown, speed, {}, true) : h("div"),
      hasDiverged && divergence.method ? drawSource(divergence, index) : drawConstants(comparison.constants[index]) || drawCode(shown),
      h("p", { class: "strip " + verdict.status }, verdictParts(verdict.status === "violated" ? { ...verdict, text: "" } : verdict)),
    );
  const note = !hasDiverged ? (divergence ? "In step: both are in the same state." : "In step: they never diverge on this trace.") : view.at === divergence.step ? "They diverge at this step." : `They diverged at step ${divergence.step}.`;
  const unclaimed = comparison.unclaimed.length > 0 && ` The protocol on the right does not claim: ${comparison.unclaimed.map(words).join(", ")}.`;
  return h(
    "div",
    { class: "pair-of-sides" + (divergence?.step === view.at ? " diverging" : "") },
    side(0, name, view.about.broken, view, view.verdict, motion),
    side(1, otherName, comparison.broken, frame, stopped || frame.verdict, hasStopped ? 0 : motion),
    h("p", { class: "divergence" }, note, unclaimed),
  );
}

function drawConstants(lines) {
  return lines.length ? h("div", { class: "source" }, lines.map((line) => h("mark", { class: "line" }, line))) : null;
}

// The listing has the room of the differing method until that is shown.
function drawCode(frame) {
  return frame?.listing.length && !frame.picture.length ? h("div", { class: "source" }, drawListing(frame.listing, frame.scene.actor)) : h("div");
}

function drawSource({ method, sources }, index) {
  const source = sources[index];
  if (!source) return h("div", { class: "source" }, h("p", {}, "It has no ", h("code", {}, method), "."));
  return h(
    "div",
    { class: "source" },
    h("p", {}, h("span", {}, h("code", {}, method), source.result !== null && [" returns ", h("b", {}, source.result)]), h("span", { class: "faint" }, `${source.file}:${(source.lines.find((line) => line.differs) ?? source.lines[0]).number}`)),
    source.lines.map((line) => h(line.differs ? "mark" : "div", { class: "line" }, line.text)),
  );
}
