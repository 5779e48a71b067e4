//! A register on one node of raft-rs 0.3.0 or 0.3.1 that speaks Quorate's adapter protocol.
//!
//! The library's ids count from 1, here also in views and in changes such as "remove 2".

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::panic::{catch_unwind, AssertUnwindSafe};

use protobuf::ProtobufEnum;
use raft::{prelude::*, Error, StateRole, StorageError};
use serde::{de::DeserializeOwned, Deserialize, Serialize};
use serde_json::{json, Value};

/// What `-o NAME=VALUE` can set.
#[derive(Clone, Copy, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Options {
    pre_vote: bool,
    /// Leaders remove voters and promote learners.
    membership: bool,
    /// The number of nodes that boot as learners.
    learners: u64,
    /// A timer replaces the applied entries by a snapshot.
    compaction: bool,
    /// Nodes boot from a snapshot at index 1, so that no log is ever empty.
    first_snapshot: bool,
    /// Sync only if the library sets `Ready::must_sync`, and not after every write.
    must_sync: bool,
}

/// The register and the configuration after the entry with this index and term.
#[derive(Clone, Default, Hash, PartialEq, Serialize, Deserialize)]
struct Checkpoint {
    index: u64,
    term: u64,
    value: Option<u64>,
    voters: Vec<u64>,
    learners: Vec<u64>,
}

/// A term and a command: the value of a write, a change, or "" for a no-op.
type Record = (u64, String);

/// The content of the node's only file. The log begins after the snapshot.
#[derive(Clone, Default, Hash, PartialEq, Serialize, Deserialize)]
struct Disk {
    term: u64,
    vote: u64,
    commit: u64,
    snapshot: Checkpoint,
    log: Vec<Record>,
}

impl Disk {
    /// Returns what a node begins with until it has a file.
    fn new(nodes: u64, options: Options) -> Disk {
        let (voters, first) = (nodes - options.learners, options.first_snapshot as u64);
        let mut disk = Disk::default();
        (disk.term, disk.commit) = (1, first);
        (disk.snapshot.term, disk.snapshot.index) = (first, first);
        disk.snapshot.voters = (1..=voters).collect();
        disk.snapshot.learners = (voters + 1..=nodes).collect();
        disk
    }

    fn position(&self, index: u64) -> raft::Result<usize> {
        match index.checked_sub(self.snapshot.index + 1) {
            Some(position) => Ok(position as usize),
            None => Err(Error::Store(StorageError::Compacted)),
        }
    }
}

impl Storage for Disk {
    fn initial_state(&self) -> raft::Result<RaftState> {
        let mut hard = HardState::new();
        (hard.term, hard.vote, hard.commit) = (self.term, self.vote, self.commit);
        Ok(RaftState {
            hard_state: hard,
            conf_state: self.snapshot()?.take_metadata().take_conf_state(),
        })
    }

    fn entries(&self, low: u64, high: u64, _max_size: u64) -> raft::Result<Vec<Entry>> {
        let records = &self.log[self.position(low)?..self.position(high)?];
        Ok(decode_entries(low, records))
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        if index == self.snapshot.index {
            return Ok(self.snapshot.term);
        }
        Ok(self.log[self.position(index)?].0)
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.snapshot.index + 1)
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.snapshot.index + self.log.len() as u64)
    }

    fn snapshot(&self) -> raft::Result<Snapshot> {
        Ok(decode_snapshot(self.snapshot.clone()))
    }
}

struct Node {
    raw: RawNode<Disk>,
    nodes: u64,
    options: Options,
    value: Option<u64>,
    /// The writes that were proposed here and have no reply yet.
    writes: BTreeSet<u64>,
    /// What the current step has done, in order.
    outputs: Vec<Value>,
}

impl Node {
    fn start(id: u64, nodes: u64, options: Options, file: Option<Disk>) -> Node {
        let disk = file.unwrap_or_else(|| Disk::new(nodes, options));
        let config = Config {
            id,
            election_tick: 10,
            heartbeat_tick: 1,
            max_inflight_msgs: 256,
            max_size_per_msg: raft::NO_LIMIT,
            applied: disk.snapshot.index,
            pre_vote: options.pre_vote,
            ..Config::default()
        };
        Node {
            value: disk.snapshot.value,
            raw: RawNode::new(&config, disk, vec![]).unwrap(),
            nodes,
            options,
            writes: BTreeSet::new(),
            outputs: vec![],
        }
    }

    /// Handles one event and runs until idle. A refused message or request is simply lost.
    fn handle(&mut self, event: &Value) {
        let id = self.raw.raft.id;
        let name = event.get("timer").or(event.get("operation"));
        match name.unwrap_or(&event["type"]).as_str().unwrap() {
            "boot" => {}
            "restart" => {
                let file = parse(&event["files"]["raft"]);
                *self = Node::start(id, self.nodes, self.options, file);
            }
            _ if self.is_removed() => {}
            "receive" => {
                let mut message = decode(&event["message"]);
                (message.from, message.to) = (parse::<u64>(&event["sender"]) + 1, id);
                _ = self.raw.step(message);
            }
            "election" => _ = self.raw.campaign(),
            "heartbeat" => _ = self.raw.tick(),
            "compact" => self.compact(),
            "read" => self.raw.read_index(event["id"].to_string().into()),
            "write" => {
                self.writes.insert(parse(&event["id"])); // which is also its value
                _ = self.raw.propose(event["id"].to_string().into(), vec![]);
            }
            command => {
                let change = parse_change(command).unwrap();
                _ = self.raw.propose_conf_change(command.into(), change);
            }
        }
        while self.raw.has_ready() {
            self.process_ready();
        }
    }

    /// The library leaves it to its user to shut down a removed node, even a leader.
    fn is_removed(&self) -> bool {
        self.raw.raft.prs().get(self.raw.raft.id).is_none()
    }

    /// Persists, sends and applies, in the order that the library requires.
    fn process_ready(&mut self) {
        let mut ready = self.raw.ready();
        let has_snapshot = !raft::is_empty_snap(&ready.snapshot);
        let disk = self.raw.mut_store();
        let before = disk.clone();
        if has_snapshot {
            disk.snapshot = serde_json::from_slice(&ready.snapshot.data).unwrap();
            disk.log.clear();
            self.value = disk.snapshot.value;
        }
        for entry in &ready.entries {
            disk.log.truncate(disk.position(entry.index).unwrap());
            disk.log.push(encode_entry(entry));
        }
        if let Some(hard) = &ready.hs {
            (disk.term, disk.vote, disk.commit) = (hard.term, hard.vote, hard.commit);
        }
        if *disk != before {
            self.persist(ready.must_sync || has_snapshot || !self.options.must_sync);
        }
        ready.messages.sort_by_key(|message| message.to); // they come in the order of a hash map
        for message in &ready.messages {
            self.output(json!({"type": "send", "to": message.to - 1, "message": encode(message)}));
            if message.has_snapshot() {
                self.raw.report_snapshot(message.to, SnapshotStatus::Finish);
            }
        }
        for entry in ready.committed_entries.iter().flatten() {
            self.apply(entry.index, &text(&entry.context));
        }
        // Only leaders take reads, and by now they have applied the read index.
        for read in &ready.read_states {
            let id: u64 = text(&read.request_ctx).parse().unwrap();
            self.output(json!({"type": "reply", "id": id, "value": self.value}));
        }
        self.raw.advance(ready);
    }

    fn output(&mut self, output: Value) {
        self.outputs.push(output);
    }

    fn persist(&mut self, sync: bool) {
        self.output(json!({"type": "write", "file": "raft", "content": self.raw.get_store()}));
        if sync {
            self.output(json!({"type": "sync"}));
        }
    }

    fn apply(&mut self, index: u64, command: &str) {
        self.output(json!({"type": "applied", "index": index, "command": command}));
        if let Some(change) = parse_change(command) {
            self.raw.apply_conf_change(&change);
        } else if let Ok(value) = command.parse() {
            self.value = Some(value);
            if self.writes.remove(&value) {
                self.output(json!({"type": "reply", "id": value}));
            }
        }
    }

    fn compact(&mut self) {
        let raft = &self.raw.raft;
        let snapshot = Checkpoint {
            index: raft.raft_log.applied,
            term: raft.raft_log.term(raft.raft_log.applied).unwrap(),
            value: self.value,
            voters: raft.prs().nodes(),
            learners: raft.prs().learner_nodes(),
        };
        let disk = self.raw.mut_store();
        disk.log.drain(..=disk.position(snapshot.index).unwrap());
        disk.snapshot = snapshot;
        self.persist(true);
    }

    /// Leaves out the tick counters, since the search fires the timers, and the window of 256
    /// messages in flight, which never fills.
    fn fingerprint(&self) -> String {
        let (raft, hasher) = (&self.raw.raft, &mut DefaultHasher::new());
        let applied = raft.raft_log.applied;
        (raft.get_store(), self.value, &self.writes, applied).hash(hasher);
        (raft.state as u8, raft.leader_id, raft.is_learner).hash(hasher);
        raft.pending_conf_index.max(applied).hash(hasher);
        BTreeMap::from_iter(&raft.votes).hash(hasher);
        for (id, peer) in BTreeMap::from_iter(raft.prs().iter()) {
            (id, peer.is_learner, peer.matched).hash(hasher);
            if raft.state == StateRole::Leader {
                (peer.state as u8, peer.next_idx, peer.paused).hash(hasher);
                (peer.pending_snapshot, peer.recent_active).hash(hasher);
            }
        }
        for id in &raft.read_only.read_index_queue {
            let read = &raft.read_only.pending_read_index[id];
            (id, read.index, BTreeSet::from_iter(&read.acks)).hash(hasher);
        }
        format!("{:x}", hasher.finish())
    }

    fn answer(&self) -> Value {
        let (raft, disk) = (&self.raw.raft, self.raw.get_store());
        let (voters, learners) = (raft.prs().nodes(), raft.prs().learner_nodes());
        let (mut timers, mut operations) = (vec![], vec![]);
        if raft.promotable() && raft.state == StateRole::Leader {
            timers.push("heartbeat");
            operations.extend(["write", "read"].map(String::from));
            if self.options.membership {
                operations.extend(learners.iter().map(|id| format!("promote {id}")));
                // Of two voters, one may stop before the other learns that it is alone.
                if voters.len() > 2 {
                    operations.extend(voters.iter().map(|id| format!("remove {id}")));
                }
            }
        } else if raft.promotable() {
            timers.push("election");
        }
        let can_compact = raft.raft_log.applied > disk.snapshot.index && !self.is_removed();
        if self.options.compaction && can_compact {
            timers.push("compact");
        }
        let mut view = json!({
            "role": format!("{:?}", raft.state), "term": raft.term, "log": disk.log,
            "commit": disk.commit, "compacted": [disk.snapshot.index, disk.snapshot.term],
        });
        if self.options.membership || self.options.learners > 0 {
            (view["voters"], view["learners"]) = (json!(voters), json!(learners));
        }
        json!({
            "fingerprint": self.fingerprint(), "view": view, "timers": timers,
            "operations": operations, "outputs": self.outputs,
        })
    }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into()
}

/// Converts a JSON value. A missing one is zero or empty.
fn parse<T: DeserializeOwned + Default>(value: &Value) -> T {
    Option::deserialize(value).unwrap().unwrap_or_default()
}

fn parse_change(command: &str) -> Option<ConfChange> {
    let (verb, id) = command.split_once(' ')?;
    let mut change = ConfChange::new();
    change.node_id = id.parse().unwrap();
    change.change_type = match verb {
        "remove" => ConfChangeType::RemoveNode,
        _ => ConfChangeType::AddNode,
    };
    Some(change)
}

/// Commands are in the entries' contexts, where even a change is readable text.
fn encode_entry(entry: &Entry) -> Record {
    (entry.term, text(&entry.context))
}

fn decode_entries(first: u64, records: &[Record]) -> Vec<Entry> {
    let decode_entry = |(index, (term, command)): (u64, &Record)| {
        let mut entry = Entry::new();
        (entry.index, entry.term, entry.context) = (index, *term, command.clone().into());
        if parse_change(command).is_some() {
            entry.entry_type = EntryType::EntryConfChange;
        }
        entry
    };
    (first..).zip(records).map(decode_entry).collect()
}

fn decode_snapshot(checkpoint: Checkpoint) -> Snapshot {
    let mut snapshot = Snapshot::new();
    snapshot.data = serde_json::to_vec(&checkpoint).unwrap();
    let metadata = snapshot.mut_metadata();
    (metadata.index, metadata.term) = (checkpoint.index, checkpoint.term);
    metadata.mut_conf_state().nodes = checkpoint.voters;
    metadata.mut_conf_state().learners = checkpoint.learners;
    snapshot
}

/// Returns the fields that are set, since traces show them.
fn encode(message: &Message) -> Value {
    let mut fields = json!({
        "type": format!("{:?}", message.msg_type), "term": message.term,
        "log_term": message.log_term, "index": message.index, "commit": message.commit,
        "reject": message.reject, "hint": message.reject_hint, "context": text(&message.context),
        "entries": Vec::from_iter(message.entries.iter().map(encode_entry)),
        "snapshot": serde_json::from_slice::<Value>(&message.get_snapshot().data).ok(),
    });
    let unset = [json!(0), json!(false), json!(""), json!([]), json!(null)];
    let object = fields.as_object_mut().unwrap();
    object.retain(|_, value| !unset.contains(value));
    fields
}

fn decode(fields: &Value) -> Message {
    let is_named = |each: &&MessageType| fields["type"] == format!("{each:?}");
    let mut message = Message::new();
    message.msg_type = *MessageType::values().iter().find(is_named).unwrap();
    message.term = parse(&fields["term"]);
    message.log_term = parse(&fields["log_term"]);
    message.index = parse(&fields["index"]);
    message.commit = parse(&fields["commit"]);
    message.reject = parse(&fields["reject"]);
    message.reject_hint = parse(&fields["hint"]);
    message.context = parse::<String>(&fields["context"]).into();
    let records: Vec<Record> = parse(&fields["entries"]);
    message.entries = decode_entries(message.index + 1, &records).into();
    if let Some(checkpoint) = fields.get("snapshot") {
        message.set_snapshot(decode_snapshot(parse(checkpoint)));
    }
    message
}

fn main() {
    let manifest = json!({
        "protocol": 2, "name": "raft-rs 0.3", "network": "fifo", "family": "raft",
        "object": "register", "max_nodes": 5, "fakes": ["transport", "storage", "clock"],
    });
    println!("{manifest}");
    let mut current = None;
    for line in std::io::stdin().lines() {
        let event: Value = serde_json::from_str(&line.unwrap()).unwrap();
        if event["type"] == "boot" {
            let (id, nodes) = (parse::<u64>(&event["me"]) + 1, parse(&event["nodes"]));
            current = Some(Node::start(id, nodes, parse(&event["options"]), None));
        }
        let node = current.as_mut().unwrap();
        let result = catch_unwind(AssertUnwindSafe(|| node.handle(&event)));
        if event["quiet"] != true {
            let answer = result.map(|()| node.answer()).unwrap_or_else(|cause| {
                let error = cause.downcast_ref::<String>().map(String::as_str);
                let error = error.or(cause.downcast_ref().copied()).unwrap_or("panic");
                json!({"outputs": [{"type": "exception", "error": error}]})
            });
            println!("{answer}");
        }
        node.outputs.clear();
    }
}
