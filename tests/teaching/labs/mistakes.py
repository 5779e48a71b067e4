"""Wrong solutions, as small patches of correct ones, with the visible check and the reason that must reject them."""

from pathlib import Path
from typing import NamedTuple

SOLUTIONS = Path(__file__).with_name("solutions")


class Mistake(NamedTuple):
    name: str
    solution: str
    check: int
    reason: str
    patch: tuple[str, ...]  # old text, new text, old text, ...

    @property
    def lab(self):
        return name_lab(self.solution)

    @property
    def source(self):
        text = (SOLUTIONS / self.solution).read_text()
        for old, new in zip(self.patch[::2], self.patch[1::2], strict=True):
            assert old in text, old
            text = text.replace(old, new, 1)
        return text


def name_lab(solution):
    return "-".join(Path(solution).stem.split("_")[:2])


def patches(solution, *rows):
    return [Mistake(name, solution, check, reason, tuple(patch)) for name, check, reason, *patch in rows]


AGAIN, ORDER, STALL = "at_most_once", "linearizable", "No progress"
WRONG = "Violates"
FAILS = ""  # whether a violation or a stall shows first depends on the search


def exempt_ack(condition):
    """Patch primary_backup_typed.py to accept an acknowledgement of any view if it satisfies a condition."""
    old = "ack: Ack) -> None:\n        if not self.is_current(ack.view)"
    return (
        old,
        f"ack: Ack, sender: NodeId) -> None:\n        if not (self.is_current(ack.view) or {condition})",
    )


def save_with(statement):
    """Patch raft_election_typed.py to keep its vote in a field that only `statement` makes durable."""
    return (
        "voted_for: Durable[NodeId | None] = None", "voted_for: NodeId | None = None\n    saved: Durable[NodeId | None] = None",
        "def start(self) -> None:", "def start(self) -> None:\n        self.voted_for = self.saved",
        '"follower", None\n', '"follower", None\n            self.saved = None\n',
        "self.voted_for = sender", f"self.voted_for = sender\n            {statement}",
    )  # fmt: skip


# fmt: off
MISTAKES = [
    *patches(
        "exactly_once_typed.py",
        ("a timer is set only once", 0, STALL, '        self.set_timer("tick")\n', "", "        self.tick()", '        self.set_timer("tick")'),
        ("a timer is never set", 0, STALL, '        self.set_timer("tick")\n', ""),
        ("a timer is not cancelled", 0, "no_exception", 'self.cancel_timer("tick")', "pass", "Request(self.seq, ", "Request(self.pending.id, "),
        ("no duplicate table", 0, AGAIN, "request.seq > self.last[sender].seq", "True"),
        ("old requests run again", 0, AGAIN, "request.seq >", "request.seq !="),
        ("duplicates get no reply", 0, STALL, "        self.send(sender,", "            self.send(sender,"),
        ("any reply is taken", 0, ORDER, " and reply.seq == self.seq", ""),
        ("a call returns twice", 0, "one_result_per_call", "            self.pending = None\n", ""),
        ("duplicates get the current string", 1, ORDER, "sender, self.last[sender])", "sender, Reply(self.last[sender].seq, self.text))"),
        ("one table entry for all clients", 1, FAILS, "self.last[sender] = Reply(request.seq, self.text)", "self.last = dict.fromkeys(self.nodes, Reply(request.seq, self.text))"),
        ("the table is not Durable", 2, AGAIN, "Durable[dict[NodeId, Reply]]", "dict[NodeId, Reply]"),
        ("the string is volatile", 2, ORDER, "Durable[str]", "str"),
        ("the number is not Durable", 3, FAILS, "Durable[int]", "int"),
        ("no gaps in sequence numbers", 3, STALL, "request.seq > self.last[sender].seq", "request.seq == self.last[sender].seq + 1"),
        ("the number is saved with the reply", 3, FAILS, "seq: Durable[int] = 0", "seq: int = 0\n    saved: Durable[int] = 0",
         "= self.seq + 1,", "= self.saved + 1,", "self.pending = None", "self.pending, self.saved = None, self.seq"),
    ),
    *patches(
        "exactly_once_log.py",
        ("appends are told apart by their letter", 0, ORDER, "request not in self.log", "all(entry.letter != request.letter for entry in self.log)"),
        ("incarnations are not counted", 3, ORDER, "self.boots += 1", "self.boots = 1"),
    ),
    *patches(
        "exactly_once_sessions.py",
        ("epoch is a flag", 3, FAILS, "self.epoch += 1", "self.epoch = 2 if self.epoch else 1"),
        ("reply ignores epoch", 3, FAILS, "session.stamp == self.call.stamp", "session.stamp[1] == self.call.stamp[1]"),
        ("resends once", 0, FAILS, "        self.ticks = 0\n", ""),
        ("log emptied by recovery", 2, FAILS, "            self.execute(client, call)\n", "            self.execute(client, call)\n        self.wal = []\n"),
        ("get deletes session", 0, FAILS, "self.sessions[sender])\n", "self.sessions[sender])\n            if not call.letter:\n                del self.sessions[sender]\n"),
    ),
    *patches(
        "primary_backup_typed.py",
        ("no replication", 1, ORDER, "elif self.view.backup is None:", "elif True:"),
        ("the reply does not wait for the backup", 1, ORDER, "self.pending = call\n", "self.pending = call\n            self.send(sender, Reply(call.id, self.text + call.letter))\n"),
        ("a deposed primary serves reads", 1, ORDER, "elif self.view.backup is None:",
         "elif not call.letter:\n            self.send(sender, Reply(call.id, self.text))\n        elif self.view.backup is None:"),
        ("a backup serves requests", 0, ORDER, "if not self.synced or",
         "if self.view and self.view.backup == self.me and not request.value:\n            self.send(sender, Reply(request.id, ''))\n        if not self.synced or"),
        ("forwards of an old view are accepted", 1, FAILS, "self.is_current(forward.view)", "True"),
        ("no state transfer", 1, ORDER, "self.text, self.last, self.synced = transfer.text, transfer.last, True", "self.synced = True"),
        ("a transfer of an old view is accepted", 2, FAILS, "self.is_current(transfer.view)", "self.view and transfer.view <= self.view.view"),
        ("a duplicate transfer is applied", 1, ORDER, "if not self.synced:\n", "if True:\n"),
        ("a Transfer has no table", 2, FAILS, "self.text, self.last))", "self.text, {}))"),
        ("the table is not replicated", 1, AGAIN, "self.execute(forward.call)", "self.count, self.text = self.count + 1, self.text + forward.call.letter"),
        ("ready before the transfer", 2, FAILS, "if self.synced:", "self.send(sender, Ready(self.view.view))\n            if self.synced:"),
        ("requests are served before the transfer", 1, ORDER, "if not self.synced or", "if not self.view or"),
        ("forwards are applied in any order", 1, WRONG, "if forward.number == self.count + 1:", "if True:"),
        ("an ack of an earlier view counts", 2, ORDER, *exempt_ack("ack.number > 0")),
        ("an ack of an earlier view from the same backup counts", 2, ORDER, *exempt_ack("(ack.number > 0 and sender == self.view.backup)")),
        ("an ack of an earlier transfer counts", 2, FAILS, *exempt_ack("(ack.number == 0 and sender == self.view.backup)"), "Ready(ack.view)", "Ready(self.view.view)"),
        ("any Ack counts", 1, ORDER, "self.pending and ack.number == self.count + 1", "self.pending"),
        ("old views are adopted", 1, FAILS, "view.view > self.view.view", "view.view != self.view.view"),
        ("only the last id is a duplicate", 0, FAILS, "call.id <= self.last", "call.id == self.last"),
        ("the same backup gets no transfer", 2, FAILS, "sender, view.backup is None",
         "sender, view.backup is None or bool(self.view and (self.view.primary, self.view.backup) == (view.primary, view.backup))"),
        ("forwards are not repeated", 0, STALL, '        self.set_timer("tick")\n', ""),
        ("duplicates get no reply", 0, STALL, "self.send(sender, self.last[sender])", "pass"),
        ("ready only in the first view", 1, STALL, "sender, view.backup is None", "sender, False", "self.send(self.view.backup, Transfer", "self.view.view > 1 or self.send(self.view.backup, Transfer"),
        ("a reply without an id", 0, "message_format", "class Reply:\n    id", "class Reply:\n    number", "self.last[sender].id", "self.last[sender].number"),
    ),
    *patches(
        "primary_backup_log.py",
        ("a shorter log replaces a longer one", 1, ORDER, "if (view, len(log)) > self.stamp:", "if True:"),
        ("a longer log of an old view is kept", 2, ORDER, "(view, len(log)) > self.stamp", "len(log) > len(self.log)"),
        ("reordered forwards", 1, ORDER, "self.log, self.stamp = log, (view, len(log))", "self.log += [entry for entry in log[-1:] if entry not in self.log]",
         "(view, len(log)) > self.stamp", "True"),
        ("acks survive a view change", 2, ORDER, "if view > self.number:", "if False:"),
        ("unacknowledged entries are answered", 1, ORDER, "self.log[: self.acked]", "self.log"),
    ),
    *patches(
        "primary_backup_batches.py",
        ("get is local", 1, FAILS, "if (sender, request) not in self.ops:",
         "if request.value is None:\n            return self.send(sender, Reply(request.id, self.read(None)))\n        if (sender, request) not in self.ops:"),
        ("ready after first batch", 1, FAILS, "self.replicated(self.inherited)", "self.replicated(0)"),
        ("ack of old view", 1, FAILS, "ack.view == self.number", 'self.role == "primary"'),
        ("batch of old view", 3, WRONG, "batch.view != self.number or ", ""),
        ("backup keeps old log", 2, FAILS, "                self.ops = []\n", ""),
        ("acked survives view", 1, FAILS, "self.acked, self.waiting = None, set()", "self.waiting = set()"),
        ("duplicate batch appended", 1, FAILS, "if index == len(self.ops):", "if index <= len(self.ops):"),
    ),
    *patches(
        "primary_backup_chain.py",
        ("a backup takes the state of the view before", 2, WRONG, "state.version[0] == self.number", "state.version[0] >= self.number - (self.backup == self.me)"),
    ),
    *patches(
        "raft_election_typed.py",
        ("votes twice", 0, "one_vote_per_term", " and self.voted_for in (None, sender)", ""),
        ("a candidate forgets its own vote", 0, "one_vote_per_term", '"candidate", self.me,', '"candidate", None,'),
        ("a heartbeat clears the vote", 0, "one_vote_per_term", '            self.role = "follower"', '            self.role, self.voted_for = "follower", None'),
        ("the vote is not Durable", 1, "one_vote_per_term", "Durable[NodeId | None]", "NodeId | None"),
        ("the vote is volatile", 1, "one_vote_per_term", *save_with("pass"), "            self.broadcast(RequestVote", "            self.saved = self.me\n            self.broadcast(RequestVote"),
        ("a candidacy is not saved", 1, WRONG, *save_with("self.saved = sender")),
        ("only a new term is saved", 1, "one_vote_per_term", *save_with("self.saved = sender if self.is_new else self.saved"),
         "    votes: set", "    is_new: bool = False\n    votes: set", "if message.term > self.term:", "self.is_new = message.term > self.term\n        if self.is_new:",
         "            self.broadcast(RequestVote", "            self.saved = self.me\n            self.broadcast(RequestVote"),
        ("the term is volatile", 1, WRONG, "Durable[int]", "int"),
        ("stale requests get a vote", 0, "votes_answer_requests", "granted = request.term == self.term and", "granted ="),
        ("votes of an old term count", 0, "leader_has_majority", " and vote.term == self.term", ""),
        ("refusals count", 0, "leader_has_majority", " and vote.granted", ""),
        ("duplicate votes count", 3, "leader_has_majority", "self.votes.add(sender)", "self.votes.add(next(node for node in self.nodes if node not in self.votes))"),
        ("votes survive into the next election", 3, "leader_has_majority", "self.me, {self.me}", "self.me, self.votes | {self.me}"),
        ("half is a majority", 3, "leader_has_majority", "self.is_majority(self.votes)", "2 * len(self.votes) >= len(self.nodes)"),
        ("a leader does not step down", 0, WRONG, 'message.term, "follower", None', "message.term, self.role, None", 'self.cancel_timer("heartbeat")', "pass"),
        ("terms of replies are ignored", 0, "terms_never_decrease", "if message.term > self.term:", "if message.term > self.term and not isinstance(message, HeartbeatReply):"),
        ("no election restriction", 2, "election_restriction", " and is_up_to_date", ""),
        ("the log's end is no Constant", 2, "election_restriction", "last_term: Constant[int]", "last_term: int"),
        ("the longer log wins", 2, "election_restriction", "(request.last_term, request.last_index) >= (self.last_term, self.last_index)", "request.last_index >= self.last_index"),
        ("only last terms are compared", 2, "election_restriction", "(request.last_term, request.last_index) >= (self.last_term, self.last_index)", "request.last_term >= self.last_term"),
        ("both term and index must be ahead", 2, STALL, " and is_up_to_date", " and is_up_to_date and request.last_index >= self.last_index"),
        ("every vote is needed", 0, STALL, "self.is_majority(self.votes)", "self.votes == self.nodes"),
        ("only one node stands", 0, STALL, 'self.role != "leader"', 'self.role != "leader" and self.me == NodeId(1)'),
        ("a candidate never tries again", 0, STALL, 'self.role != "leader"', 'self.role == "follower"'),
        ("the heartbeat timer is not set again", 0, STALL, '        self.set_timer("heartbeat")\n', ""),
        ("a vote without its answer", 0, "message_format", "    granted: bool\n", "", "Vote(self.term, granted)", "Vote(self.term)"),
    ),
    *patches(
        "raft_election_ballots.py",
        ("vote not durable", 1, FAILS, "Durable[NodeId | None]", "NodeId | None"),
    ),
    *patches(
        "log_replication_typed.py",
        ("the log is not Durable", 2, WRONG, "Durable[list[Entry]]", "list[Entry]"),
        ("the vote is volatile", 2, "election_safety", "Durable[NodeId | None]", "NodeId | None"),
        ("every Append truncates", 0, "committed", "        for index, entry in", "        del self.log[before:]\n        for index, entry in"),
        ("old terms are committed by counting", 1, "committed", " and self.term_at(index) == self.term", ""),
        ("conflicting entries are kept", 1, WRONG, " or self.term_at(index) != entry.term", ""),
        ("the term before is not compared", 1, FAILS, " or self.term_at(before) != append.before_term", ""),
        ("a follower acknowledges its whole log", 1, FAILS, "Stored(self.term, end)", "Stored(self.term, len(self.log))"),
        ("the longer log wins", 1, WRONG, "request.last >= self.last()", "request.last[1] >= len(self.log)"),
        ("half is a majority", 4, WRONG, "self.is_majority(self.votes)", "2 * len(self.votes) >= len(self.nodes)"),
        ("no search for a match", 1, STALL, "self.next[sender] -= 1\n            self.replicate(sender)", "pass"),
        ("every server is needed", 0, STALL, "[(len(self.nodes) - 1) // 2]", "[0]"),
        ("writes are dropped", 0, "leader_appends", "self.log.append(Entry(self.term, request.value))", "pass"),
    ),
    *patches(
        "log_replication_noop.py",
        ("commits old terms", 1, FAILS, " and self.term_at(stored) == self.term:", ":"),
        ("always truncates", 0, FAILS, "        for index, entry in", "        del log[m.prev :]\n        for index, entry in"),
        ("commit capped by log", 1, FAILS, "min(m.commit, match)", "min(m.commit, len(log))"),
        ("acks whole log", 1, FAILS, "Accept(self.term, match)", "Accept(self.term, len(log))"),
        ("hint off by one", 0, FAILS, "Reject(self.term, len(log) + 1)", "Reject(self.term, len(log) + 2)"),
        ("longer log wins", 1, FAILS, "m.last >= self.last()", "m.last[1] >= len(self.log)"),
    ),
    *patches(
        "log_replication_pipeline.py",
        ("the term of the last entry decides a commit", 1, "committed", "self.position(agreed)[0]", "self.position(len(self.log))[0]"),
        ("a reply of an earlier term counts", 3, "committed", "case Have(self.term)", "case Have()"),
        ("a replaced entry is not saved", 2, WRONG, "log: Durable[tuple[tuple[int, int], ...]] = ()",
         "log: tuple[tuple[int, int], ...] = ()\n    saved: Durable[tuple[tuple[int, int], ...]] = ()",
         "def start(self):", "def start(self):\n        self.log = self.saved",
         "request.value),)", "request.value),)\n        self.saved = self.log",
         "self.log = (*self.log[:length], entry)", "if length == len(self.log):\n                    self.saved = (*self.log, entry)\n                self.log = (*self.log[:length], entry)"),
    ),
    *patches(
        "log_replication_lazy.py",
        ("a follower commits up to the end of its log", 1, WRONG, "min(m.leader_commit, index)", "min(m.leader_commit, len(self.log))"),
        ("an old reply counts if the log is long enough", 3, "committed", 'if m.term == self.term and self.role == "leader":', 'if self.role == "leader" and m.match_index <= len(self.log):'),
        ("a new leader keeps its match_index", 3, "committed", "self.votes, self.next_index, self.match_index = set(), {}, {}", "self.votes = set()", "dict.fromkeys(self.peers, 0)", "dict.fromkeys(self.peers, 0) | self.match_index"),
    ),
]
# fmt: on
