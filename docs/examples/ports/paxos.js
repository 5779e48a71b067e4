// A port of specs/consensus/paxos_node.py, and its adapter. See docs/ports.md.
"use strict";

// -- the port --

class PaxosNode {
  // `disk` survives a crash. `send(to, message)` puts a message on the network.
  constructor(nodes, disk, send) {
    Object.assign(this, { nodes, disk, send });
    this.wants = null; // the client's value
    this.last = null; // in phase 1: the highest vote reported
    this.proposed = null; // in phase 2: the proposed value
    this.heard = new Set(); // the acceptors that have replied in the current phase
    this.learned = null;
    this.retryTimer = false;
  }

  static emptyDisk(ballots) {
    return { promised: -1, voted: null, mine: ballots, tried: -1 };
  }

  request(value) {
    if (this.wants !== null || this.learned !== null || this.ballotsLeft().length === 0) return;
    this.wants = value;
    this.startBallot();
  }

  timeout() {
    this.retryTimer = false;
    if (this.ballotsLeft().length > 0) this.startBallot();
  }

  receive(sender, message) {
    this[`on${message.type}`](sender, message);
  }

  // proposer

  ballotsLeft() {
    return this.disk.mine.filter((bal) => bal > this.disk.tried);
  }

  startBallot() {
    this.disk.tried = Math.min(...this.ballotsLeft());
    this.last = this.proposed = null;
    this.heard.clear();
    this.broadcast({ type: "Prepare", bal: this.disk.tried });
    this.retryTimer = true;
  }

  onPromise(sender, { bal, last }) {
    if (this.wants === null || bal !== this.disk.tried || this.proposed !== null) return;
    this.heard.add(sender);
    if (last !== null && (this.last === null || last.bal > this.last.bal)) this.last = last;
    if (!this.hasQuorum()) return;
    this.proposed = this.last === null ? this.wants : this.last.val;
    this.last = null;
    this.heard.clear();
    this.broadcast({ type: "Accept", bal, val: this.proposed });
  }

  onAccepted(sender, { bal }) {
    if (this.proposed === null || bal !== this.disk.tried) return;
    this.heard.add(sender);
    if (!this.hasQuorum()) return;
    this.learned = this.proposed;
    this.wants = this.proposed = null;
    this.heard.clear();
    this.retryTimer = false;
  }

  hasQuorum() {
    return 2 * this.heard.size > this.nodes;
  }

  broadcast(message) {
    for (let to = 0; to < this.nodes; to++) this.send(to, message);
  }

  // acceptor

  onPrepare(sender, { bal }) {
    if (bal <= this.disk.promised) return;
    this.disk.promised = bal;
    this.send(sender, { type: "Promise", bal, last: this.disk.voted });
  }

  onAccept(sender, { bal, val }) {
    if (bal < this.disk.promised) return;
    this.disk.promised = bal;
    this.disk.voted = { bal, val };
    this.send(sender, { type: "Accepted", bal });
  }
}

// -- the adapter --

let node, sends;
const send = (to, message) => sends.push({ to, message });
const print = (data) => process.stdout.write(JSON.stringify(data) + "\n");

const handlers = {
  boot({ nodes, options }) {
    node = new PaxosNode(nodes, PaxosNode.emptyDisk(options.initial?.mine ?? []), send);
  },
  restart() {
    node = new PaxosNode(node.nodes, node.disk, send);
  },
  receive: ({ sender, message }) => node.receive(sender, message),
  timeout: () => node.timeout(),
  request: ({ value }) => node.request(value),
};

function describe(outputs) {
  const { disk, wants, last, proposed, heard, learned, retryTimer } = node;
  const view = { ...disk, wants, last, proposed, heard: [...heard].sort(), learned };
  const timers = retryTimer ? ["RETRY"] : [];
  const fingerprint = JSON.stringify({ ...node, heard: view.heard });
  return { fingerprint, view, timers, operations: ["request"], sends, outputs };
}

print({ protocol: 1, name: "paxos.js", network: "unordered", fakes: ["network", "clock", "disk"] });
require("readline").createInterface({ input: process.stdin }).on("line", (line) => {
  const request = JSON.parse(line);
  const outputs = [];
  sends = [];
  try {
    handlers[request.type](request);
  } catch (error) {
    outputs.push({ type: "exception", error: String(error), stack: error.stack });
  }
  if (!request.quiet) print(describe(outputs));
});
