// The playback bar: play and pause, single steps, the scrubber and the speed, with their keys.
import { h, svg } from "./dom.js";

const SPEEDS = [0.5, 1, 2, 4];
const STEP_MS = 1400; // the time that a step's messages take
const CHARACTER_MS = 35; // the time to read a character of its caption

const ICONS = {
  first: "M5 5h3v14H5zM20 5v14L9 12z",
  back: "M15 4l2 2-6 6 6 6-2 2-8-8z",
  forward: "M9 4L7 6l6 6-6 6 2 2 8-8z",
  last: "M16 5h3v14h-3zM4 5v14l11-7z",
  play: "M7 4v16l13-8z",
  pause: "M6 5h4v14H6zM14 5h4v14h-4z",
  screen: "M4 4h6v2H6v4H4zM14 4h6v6h-2V6h-4zM4 14h2v4h4v2H4zM18 14h2v6h-6v-2h4z",
};

const icon = (name) => svg("svg", { viewBox: "0 0 24 24", "aria-hidden": "true" }, svg("path", { d: ICONS[name] }));

// `trace` has the current position `here()`, the `last()` one, and `go(position)`, after which `update` is called.
// If it `canRun()`, then `advance()` adds a step at its end. If it `wantsCounterexample()`, Play calls `playCounterexample()` instead.
export function createPlayer(trace) {
  let isPlaying = false;
  let isRunning = false; // true in free play; a trace that is only played back pauses at its end
  let speed = 1;
  let timer = null;

  const seek = (position) => {
    pause();
    trace.go(position);
  };
  const moves = { first: () => seek(0), back: () => seek(trace.here() - 1), forward: () => seek(trace.here() + 1), last: () => seek(trace.last()) };
  const labels = { first: "to the beginning", back: "one step back", forward: "one step forward", last: "to the end" };
  // aria-disabled, because a disabled button would lose the keyboard focus at the end of the trace.
  const buttons = Object.fromEntries(Object.keys(moves).map((name) => [name, h("button", { type: "button", class: name, "aria-label": labels[name], title: labels[name], onclick: moves[name] }, icon(name))]));
  const play = h("button", { type: "button", class: "main", id: "play", onclick: toggle });
  const scrubber = h("input", { type: "range", id: "scrubber", min: 0, max: 0, value: 0, "aria-label": "step", oninput: () => seek(Number(scrubber.value)) });
  const position = h("span", { id: "position" });
  const speedButton = h("button", { type: "button", id: "speed", title: "Speed (+ and -)", onclick: () => setSpeed((SPEEDS.indexOf(speed) + 1) % SPEEDS.length) });
  const screen = h("button", { type: "button", id: "full-screen", "aria-label": "Full screen", title: "Full screen (F)" }, icon("screen"));
  const copy = h("button", { type: "button", class: "live", id: "copy", title: "Copy a link to this step" }, "Copy link");
  const bar = document.getElementById("bar");
  bar.append(buttons.first, buttons.back, play, buttons.forward, buttons.last, scrubber, position, speedButton, copy, screen);
  bar.hidden = true;
  setSpeed(SPEEDS.indexOf(speed));
  pause();

  function setSpeed(index) {
    speed = SPEEDS[index] ?? speed;
    speedButton.textContent = `${speed}×`;
    speedButton.setAttribute("aria-label", `speed ${speed}×`);
  }

  function setPlaying(value) {
    isPlaying = value;
    isRunning = false;
    clearTimeout(timer);
    play.replaceChildren(icon(value ? "pause" : "play"));
    play.setAttribute("aria-label", value ? "Pause" : "Play");
  }

  function pause() {
    setPlaying(false);
  }

  function run() {
    setPlaying(true);
    isRunning = true;
  }

  function toggle() {
    if (!isPlaying && trace.wantsCounterexample()) return trace.playCounterexample();
    if (!isPlaying && trace.here() === trace.last() && trace.canRun()) return run(), trace.advance();
    setPlaying(!isPlaying && trace.last() > 0);
    if (isPlaying) trace.go(trace.here() < trace.last() ? trace.here() + 1 : 0);
  }

  function update(captionLength) {
    const [here, last] = [trace.here(), trace.last()];
    bar.hidden = false;
    Object.assign(scrubber, { max: last, value: here });
    position.textContent = `step ${here} of ${last}`;
    for (const name of ["first", "back"]) buttons[name].setAttribute("aria-disabled", String(here === 0));
    for (const name of ["forward", "last"]) buttons[name].setAttribute("aria-disabled", String(here === last));
    play.setAttribute("aria-disabled", String(last === 0 && !trace.canRun()));
    clearTimeout(timer);
    if (here === last && !isRunning) pause();
    if (isRunning) timer = setTimeout(trace.advance, STEP_MS / speed);
    else if (isPlaying) timer = setTimeout(() => trace.go(trace.here() + 1), (STEP_MS + CHARACTER_MS * captionLength) / speed);
  }

  const faster = () => setSpeed(SPEEDS.indexOf(speed) + 1);
  const keys = { " ": toggle, ArrowRight: moves.forward, PageDown: moves.forward, ArrowLeft: moves.back, PageUp: moves.back, Home: moves.first, End: moves.last, "+": faster, "=": faster, "-": () => setSpeed(SPEEDS.indexOf(speed) - 1) };
  return { update, pause, run, toggle, keys, isRunning: () => isRunning, speed: () => speed };
}
