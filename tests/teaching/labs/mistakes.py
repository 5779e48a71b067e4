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
IN_VIEW = 'message["view"] == self.view:'

# fmt: off
MISTAKES = [
    *patches(
        "exactly_once_counter.py",
        ("no retries", 0, STALL, "if self.pending:", "if False:"),
        ("no duplicate table", 0, AGAIN, 'message["seq"] > seq', "True"),
        ("old requests run again", 0, AGAIN, 'message["seq"] > seq', 'message["seq"] != seq'),
        ("duplicates get no reply", 0, STALL, '        self.send(sender, {', '            self.send(sender, {'),
        ("any reply is taken", 0, ORDER, ' and message["seq"] == self.disk["seq"]', ""),
        ("a call returns twice", 0, "one_result_per_call", "            self.pending = None\n", ""),
        ("duplicates get the current string", 1, ORDER, '"result": result', '"result": self.text'),
        ("one table entry for all clients", 1, FAILS, "last.get(sender,", "last.get(0,", "last[sender]", "last[0]"),
        ("the table is volatile", 2, AGAIN, 'self.disk.setdefault("last", {})', "{}"),
        ("the string is volatile", 2, ORDER, 'self.disk.get("text", "")', '""'),
        ("the call's id is the sequence number", 3, FAILS, 'self.disk.get("seq", 0) + 1', "id"),
        ("no gaps in sequence numbers", 3, STALL, 'message["seq"] > seq', 'message["seq"] == seq + 1'),
        ("a stale reply raises", 0, "no_exception", "self.pending and message", "message"),
    ),
    *patches(
        "exactly_once_log.py",
        ("appends are told apart by their letter", 0, ORDER, "letter is not None:", "letter and letter not in log.values():"),
        ("incarnations are not counted", 3, ORDER, 'self.disk.get("boots", 0) + 1', "1"),
    ),
    *patches(
        "primary_backup_forwarding.py",
        ("no replication", 1, ORDER, "elif self.backup is None:", "elif True:"),
        ("the reply does not wait for the backup", 1, ORDER,
         "self.pending = call\n            self.forward()",
         "self.pending = call\n            self.forward()\n            self.send(client, dict(type='reply', id=call[1], value=self.text + call[2]))"),
        ("a deposed primary serves reads", 1, ORDER, "elif self.backup is None:",
         "elif not call[2]:\n            self.send(client, dict(type='reply', id=call[1], value=self.text))\n        elif self.backup is None:"),
        ("a backup serves requests", 0, ORDER, "if self.primary != self.me or not self.synced:",
         "if self.backup == self.me and not message['value']:\n            self.send(client, dict(type='reply', id=message['id'], value=''))\n        if self.primary != self.me or not self.synced:"),
        ("forwards of an old view are accepted", 1, FAILS, IN_VIEW, f'kind == "forward" or {IN_VIEW}'),
        ("no state transfer", 1, ORDER, 'self.text, self.last = message["text"], message["last"]', "pass"),
        ("a transfer of an old view is accepted", 2, FAILS, IN_VIEW, f'kind == "transfer" or {IN_VIEW}'),
        ("a duplicate transfer is applied", 1, ORDER, "if not self.synced:\n            self.text", "if True:\n            self.text"),
        ("the table is not transferred", 2, FAILS, 'message["text"], message["last"]', 'message["text"], self.last'),
        ("the table is not replicated", 1, AGAIN, 'self.execute(message["call"])', 'self.count += 1\n            self.text += message["call"][2]'),
        ("ready before the transfer", 2, FAILS, "if self.synced:", 'self.send(self.service, {"type": "ready", "view": self.view})\n            if self.synced:'),
        ("requests are served before the transfer", 1, ORDER, " or not self.synced:", ":"),
        ("forwards are applied in any order", 1, WRONG, 'if message["n"] == self.count + 1:', "if True:"),
        ("an ack of an earlier view counts", 2, ORDER, IN_VIEW, f'kind == "ack" or {IN_VIEW}'),
        ("an ack of an earlier view from the same backup counts", 2, ORDER, IN_VIEW, f'(kind, sender) == ("ack", self.backup) or {IN_VIEW}'),
        ("an ack of another request counts", 1, ORDER, 'self.pending and message["n"] == self.count + 1', "self.pending"),
        ("an ack of an earlier transfer counts", 2, FAILS, IN_VIEW, f'(kind, sender) == ("transferred", self.backup) or {IN_VIEW}'),
        ("old views are adopted", 1, FAILS, 'message["view"] > self.view', 'message["view"] != self.view'),
        ("only the last id is a duplicate", 0, FAILS, "call[1] <= self.last", "call[1] == self.last"),
        ("the same backup gets no transfer", 2, FAILS, "            self.view, self.primary, self.backup = m",
         "            same = (self.primary, self.backup) == (message['primary'], message['backup'])\n            self.view, self.primary, self.backup = m",
         "self.synced = self.backup is None", "self.synced = self.backup is None or same"),
        ("forwards are not repeated", 0, STALL, "if self.pending:", "if False:"),
        ("duplicates get no reply", 0, STALL, "if self.is_done(call):\n            self.answer(call)", "if self.is_done(call):\n            pass"),
        ("ready only in the first view", 1, STALL, "self.synced = self.backup is None", "self.synced = False",
         "self.send(self.backup, {\"type\": \"transfer\"", "self.view > 1 or self.send(self.backup, {\"type\": \"transfer\""),
        ("a reply without an id", 0, "message_format", '"id": id, ', ""),
    ),
    *patches(
        "primary_backup_log.py",
        ("a shorter log replaces a longer one", 1, ORDER, "if (view, len(log)) > self.stamp:", "if True:"),
        ("a longer log of an old view is kept", 2, ORDER, "(view, len(log)) > self.stamp", "len(log) > len(self.log)"),
        ("reordered forwards", 1, ORDER, "self.log, self.stamp = log, (view, len(log))", "self.log += [entry for entry in log[-1:] if entry not in self.log]",
         "(view, len(log)) > self.stamp", "True"),
        ("acks survive a view change", 2, ORDER, "if view > self.view:", "if False:"),
        ("unacknowledged entries are answered", 1, ORDER, "self.log[: self.acked]", "self.log"),
    ),
    *patches(
        "raft_election_roles.py",
        ("votes twice", 0, "one_vote_per_term", " and self.voted_for in (None, sender)", ""),
        ("a candidate forgets its own vote", 0, "one_vote_per_term", '"candidate", self.me,', '"candidate", None,'),
        ("a heartbeat clears the vote", 0, "one_vote_per_term", '                self.role = "follower"', '                self.role, self.voted_for = "follower", None'),
        ("the vote is volatile", 1, "one_vote_per_term", 'self.disk.get("voted_for")', "None"),
        ("a candidacy is not saved", 1, WRONG, '"heartbeat")\n        self.persist()', '"heartbeat")'),
        ("the term is volatile", 1, WRONG, 'self.disk.get("term", 0)', "0"),
        ("stale requests get a vote", 0, "votes_answer_requests", "granted = term == self.term and", "granted ="),
        ("votes of an old term count", 0, "leader_has_majority", ' and term == self.term and message["granted"]', ' and message["granted"]'),
        ("refusals count", 0, "leader_has_majority", ' and message["granted"]', ""),
        ("duplicate votes count", 3, "leader_has_majority", "self.votes.add(sender)", "self.votes.add(-len(self.votes))"),
        ("votes survive into the next election", 3, "leader_has_majority", "self.me, {self.me}", "self.me, self.votes | {self.me}"),
        ("half is a majority", 3, "leader_has_majority", "> self.nodes", ">= self.nodes"),
        ("a leader does not step down", 0, WRONG, 'term, "follower", None', "term, self.role, None"),
        ("terms of replies are ignored", 0, "terms_never_decrease", "if term > self.term:", 'if term > self.term and kind != "heartbeat_reply":'),
        ("no election restriction", 2, "election_restriction", " and is_up_to_date", ""),
        ("the longer log wins", 2, "election_restriction", '(message["last_term"], message["last_index"]) >= self.log', 'message["last_index"] >= self.log[1]'),
        ("only last terms are compared", 2, "election_restriction", '(message["last_term"], message["last_index"]) >= self.log', 'message["last_term"] >= self.log[0]'),
        ("both term and index must be ahead", 2, STALL, ">= self.log", '>= self.log and message["last_index"] >= self.log[1]'),
        ("every vote is needed", 0, STALL, "2 * len(self.votes) > self.nodes", "len(self.votes) == self.nodes"),
        ("only one node stands", 0, STALL, 'self.role != "leader"', 'self.role != "leader" and self.me == 0'),
        ("a candidate never tries again", 0, STALL, 'self.role != "leader"', 'self.role == "follower"'),
        ("a single heartbeat", 0, STALL, 'timer == "heartbeat" and', "False and"),
        ("a vote without its answer", 0, "message_format", ', "granted": granted', ""),
    ),
    *patches(
        "log_replication_paper.py",
        ("entries of earlier terms are committed by counting", 1, "committed", " and self.term_at(index) == self.term", ""),
        ("an old append truncates the log", 0, "committed", "        for index, entry in enumerate(", "        del self.log[before:]\n        for index, entry in enumerate("),
        ("conflicting entries are kept", 1, WRONG, " or self.term_at(index) != entry[0]", ""),
        ("the term before is not compared", 1, FAILS, ' or self.term_at(before) != message["before_term"]', ""),
        ("a follower acknowledges its whole log", 1, FAILS, '"stored", end=end', '"stored", end=len(self.log)'),
        ("the longer log wins", 1, WRONG, 'message["last"] >= [self.term_at(len(self.log)), len(self.log)]', 'message["last"][1] >= len(self.log)'),
        ("half is a majority", 4, WRONG, "2 * len(self.votes) > self.nodes", "2 * len(self.votes) >= self.nodes"),
        ("the log is volatile", 2, WRONG, 'self.disk.get("log", [])', "[]"),
        ("the vote is volatile", 2, "election_safety", 'self.disk.get("vote")', "None"),
        ("no search for a match", 1, STALL, "self.next[sender] -= 1\n            self.replicate(sender)", "pass"),
        ("every server is needed", 0, STALL, "[(self.nodes - 1) // 2]", "[0]"),
        ("writes are dropped", 0, "leader_appends", "self.log.append([self.term, value])", "pass"),
    ),
    *patches(
        "exactly_once_sessions.py",
        ("epoch not durable", 3, FAILS,
         'self.disk.get("epoch", 0) + 1',
         '1',
        ),
        ("epoch is a flag", 3, FAILS,
         'self.disk.get("epoch", 0) + 1',
         '2 if "epoch" in self.disk else 1',
        ),
        ("reply ignores epoch", 3, FAILS,
         'tuple(message["stamp"]) != self.call.stamp',
         'message["stamp"][1] != self.call.id',
        ),
        ("resends once", 0, FAILS,
         '        self.ticks = 0\n        self.send(',
         '        self.send(',
        ),
        ("duplicate gets current text", 1, FAILS,
         '"result": self.sessions[sender].result',
         '"result": self.text',
        ),
        ("log emptied by recovery", 2, FAILS,
         '            self.execute(client, call)\n',
         '            self.execute(client, call)\n        self.disk["wal"] = []\n',
        ),
        ("get deletes session", 0, FAILS,
         '"result": self.sessions[sender].result})\n',
         '"result": self.sessions[sender].result})\n        if call.operation == "get":\n            del self.sessions[sender]\n',
        ),
    ),
    *patches(
        "primary_backup_batches.py",
        ("get is local", 1, FAILS,
         '        if op not in self.ops:\n',
         '        if op.operation == "get":\n            text = "".join(o.value or "" for o in self.ops)\n            self.send(sender, {"type": "reply", "id": op.id, "value": text})\n            return\n        if op not in self.ops:\n',
        ),
        ("ready after first batch", 1, FAILS,
         'self.replicated(self.inherited)',
         'self.replicated(0)',
        ),
        ("ack of old view", 1, FAILS,
         '        if message["view"] != self.number:\n            return\n',
         '        if self.role is not Role.PRIMARY:\n            return\n',
        ),
        ("batch of old view", 3, WRONG,
         'message["view"] != self.number or self.role',
         'self.role',
        ),
        ("backup keeps old log", 2, FAILS,
         'else Role.IDLE\n                self.ops = []\n',
         'else Role.IDLE\n',
        ),
        ("acked survives view", 1, FAILS,
         'self.acked, self.waiting = None, {}',
         'self.waiting = {}',
        ),
        ("duplicate batch appended", 1, FAILS,
         'if index == len(self.ops):',
         'if index <= len(self.ops):',
        ),
    ),
    *patches(
        "raft_election_descriptors.py",
        ("vote not durable", 1, FAILS,
         '    voted_for = Durable(None)\n',
         '    voted_for = None\n',
        ),
        ("votes not cleared", 3, FAILS,
         'self.votes = {self.me}',
         'self.votes.add(self.me)',
        ),
        ("heartbeat clears vote", 1, FAILS,
         '            self.role = Role.FOLLOWER\n        self.send',
         '            self.role, self.voted_for = Role.FOLLOWER, None\n        self.send',
        ),
        ("needs term and index", 2, FAILS,
         '(message["last_term"], message["last_index"]) >= self.last',
         'message["last_term"] >= self.last[0] and message["last_index"] >= self.last[1]',
        ),
        ("reply term ignored", 0, FAILS,
         'if message["term"] > self.term:',
         'if message["term"] > self.term and message["type"] != "heartbeat_reply":',
        ),
    ),
    *patches(
        "log_replication_noop.py",
        ("commits old terms", 1, FAILS,
         ' and self.s.term_at(stored) == self.s.term:',
         ':',
        ),
        ("always truncates", 0, FAILS,
         '        for index, entry in enumerate(map',
         '        del log[prev:]\n        for index, entry in enumerate(map',
        ),
        ("commit capped by log", 1, FAILS,
         'min(message["commit"], match)',
         'min(message["commit"], len(log))',
        ),
        ("acks whole log", 1, FAILS,
         '"accept", match=match',
         '"accept", match=len(log)',
        ),
        ("hint off by one", 0, FAILS,
         'hint=len(log) + 1',
         'hint=len(log) + 2',
        ),
        ("longer log wins", 1, FAILS,
         'tuple(message["last"]) >= self.s.last()',
         'message["last"][1] >= len(self.s.log)',
        ),
    ),
    *patches(
        "exactly_once_typed.py",
        ("a timer is set only once", 0, STALL, '        self.set_timer("tick")\n', "", "        self.tick()", '        self.set_timer("tick")'),
        ("a timer is never set", 0, STALL, '        self.set_timer("tick")\n', ""),
        ("a timer is not cancelled", 0, "no_exception", 'self.cancel_timer("tick")', "pass", "Request(self.seq, ", "Request(self.pending.id, "),
        ("the table is not Durable", 2, AGAIN, "Durable[dict[NodeId, Reply]]", "dict[NodeId, Reply]"),
        ("the number is not Durable", 3, FAILS, "Durable[int]", "int"),
    ),
    *patches(
        "primary_backup_typed.py",
        ("the primary answers alone", 1, ORDER, "elif self.view.backup is None:", "elif True:"),
        ("a Transfer has no table", 2, FAILS, "self.text, self.last))", "self.text, {}))"),
        ("any Ack counts", 1, ORDER, "self.pending and ack.number == self.count + 1", "self.pending"),
    ),
    *patches(
        "raft_election_typed.py",
        ("the vote is not Durable", 1, "one_vote_per_term", "Durable[NodeId | None]", "NodeId | None"),
        ("the log's end is no Constant", 2, "election_restriction", "last_term: Constant[int]", "last_term: int"),
        ("the heartbeat timer is not set again", 0, STALL, '        self.set_timer("heartbeat")\n', ""),
    ),
    *patches(
        "log_replication_typed.py",
        ("the log is not Durable", 2, WRONG, "Durable[list[Entry]]", "list[Entry]"),
        ("every Append truncates", 0, "committed", "        for index, entry in", "        del self.log[before:]\n        for index, entry in"),
        ("old terms are committed by counting", 1, "committed", " and self.term_at(index) == self.term", ""),
    ),
    *patches(
        "log_replication_pipeline.py",
        ("the term of the last entry decides a commit", 1, "committed", "self.position(agreed)[0]", "self.position(len(self.log))[0]"),
        ("a reply of an earlier term counts", 3, "committed", 'if message["term"] == self.term:', 'if message["term"] == self.term or message["type"] == "have":'),
        ("a replaced entry is not saved", 2, WRONG, '        self.log = self.disk["log"] = log',
         '        if len(log) > len(self.log):\n            self.disk["log"] = log\n        self.log = log'),
    ),
    *patches(
        "log_replication_lazy.py",
        ("a follower commits up to the end of its log", 1, WRONG, "min(m.leader_commit, index)", "min(m.leader_commit, len(self.log))"),
        ("an old reply counts if the log is long enough", 3, "committed", 'if m.term == self.term and self.role == "leader":', 'if self.role == "leader" and m.match_index <= len(self.log):'),
        ("a new leader keeps its match_index", 3, "committed", "self.votes, self.next_index, self.match_index = set(), {}, {}", "self.votes = set()", "dict.fromkeys(self.peers, 0)", "dict.fromkeys(self.peers, 0) | self.match_index"),
    ),
    *patches(
        "primary_backup_chain.py",
        ("a backup takes the state of the view before", 2, WRONG, 'version[0] == self.config["view"]', 'version[0] >= self.config["view"] - (self.config["backup"] == self.me)'),
    ),
    *patches(
        "raft_election_roles.py",
        ("only a new term is saved", 1, "one_vote_per_term", "        self.disk.update(", '        if self.term != self.disk.get("term"):\n            self.disk.update('),
    ),
    *patches(
        "exactly_once_counter.py",
        ("the number is saved with the reply", 3, FAILS, 'self.disk["seq"] = self.disk.get(', 'self.seq = self.disk.get(', '"seq": self.disk["seq"]', '"seq": self.seq',
         '== self.disk["seq"]:', '== self.seq:\n            self.disk["seq"] = self.seq'),
    ),
]
# fmt: on
