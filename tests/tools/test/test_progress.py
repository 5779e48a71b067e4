"""Goals: a cluster that is stuck fails, and one that an unlucky schedule delays does not."""

import json

import pytest
from attrs import evolve

from checker.lang import eventually
from checker.lang.errors import CallError
from checker.tools.test.api import check_implementation
from specs.consensus import raft
from tests.tools.test import toys

QUICK = 0.01


class NeverBacksOff(toys.ToyRaft):
    """Only a new leader can repair a follower that has missed an entry."""

    def receive(self, sender, message):
        if message["type"] != "AppendReply" or message["success"]:
            super().receive(sender, message)


class NeedsAllVotes(toys.ToyRaft):
    class spec(raft.Raft):  # noqa: N801 -- the attribute's name
        def is_majority(self, *arguments):
            return len(arguments[-1]) == self.nodes


class DropsSecondWrite(toys.ToyRaft):
    def request(self, id, operation, value):
        if all(entry.term < self.state.current_term for entry in self.state.log):
            super().request(id, operation, value)


class KeepsOldVote(toys.ToyRaft):
    """A node that has voted ignores all later candidates, so terms grow forever."""

    def receive(self, sender, message):
        if message["type"] != "RequestVote" or self.state.voted_for is None:
            super().receive(sender, message)


class ForwardsNoReads(toys.Register):
    def request(self, id, operation, value):
        if not self.me or operation != "read":
            super().request(id, operation, value)


class MustForwardReads(ForwardsNoReads):
    must_answer = ("read",)


class NeverAnswersReads(toys.Register):
    def reply(self, id, value=None):
        if value is None:
            super().reply(id, value)


class NeedsNodeZero(toys.Register):
    nodes, progress_with = 3, "majority"


class Patient(toys.Toy):
    """Reaches its goal only if one timer fires 20 times without the other."""

    nodes, restarts = 1, False

    def boot(self):
        self.state = 0

    def timers(self):
        return ["heartbeat", "give up"] if self.state < 20 else []

    def timeout(self, timer):
        self.state = self.state + 1 if timer == "heartbeat" else 0

    def view(self):
        return self.state

    @eventually
    def finishes(self, views):
        return views[0] == 20


class HidesItsCount(Patient):
    def timers(self):
        return ["heartbeat"]

    def view(self):
        return 20 * (self.state >= 20)

    def fingerprint(self):
        return self.view()

    def save(self):
        return None


class PassesToken(Patient):
    """Its network is never quiet."""

    nodes = 3

    def timeout(self, timer):
        super().timeout(timer)
        if (self.me, self.state) == (0, 1):
            self.send(1, "token")

    def timers(self):
        return ["heartbeat"] if self.state < 20 else []

    def receive(self, sender, message):
        self.send((self.me + 1) % 3, message)


class Floods(PassesToken):
    def timeout(self, timer):
        for peer in self.peers:
            self.send(peer, "rumour")

    def receive(self, sender, message):
        self.timeout("heartbeat")


@pytest.mark.parametrize(
    ("adapter", "goal", "reason"),
    [
        (toys.NeverCampaigns, "leader_is_elected", "no timer has any effect"),
        (NeedsAllVotes, "leader_is_elected", "cut off"),
        (KeepsOldVote, "leader_is_elected", "perhaps with other numbers"),
        (NeverBacksOff, "followers_catch_up", "lacks entries of the leader"),
        (DropsSecondWrite, "writes_commit", "does not enter the leader's log"),
        (toys.NeverInquires, "participants_decide", "has voted yes, and has not decided"),
        (toys.NeverCatchesUp, "backup_catches_up", "forever"),
        (NeverAnswersReads, "requests_are_answered", "`read` at any of them gets no reply"),
        (MustForwardReads, "requests_are_answered", "`read` at n2 gets no reply"),
        (NeedsNodeZero, "requests_are_answered", "n1 cut off"),
        (Floods, "finishes", "stays false"),
    ],
)
def test_a_stuck_cluster_violates_a_goal(adapter, goal, reason, monkeypatch):
    monkeypatch.setattr("checker.tools.test.progress.MAX_MESSAGES", 8)  # a flood fills the network up to this
    monkeypatch.setattr("checker.engine.simulation.ending.MAX_DELIVERIES", 40)
    (violated,) = check_implementation(adapter, effort=0.05).violated
    assert (violated.name, violated.kind) == (goal, "temporal")
    assert reason in "\n".join(violated.why)


def test_the_trace_shows_the_faults_and_then_the_loop():
    trace = check_implementation(toys.NeverCatchesUp, effort=QUICK)["backup_catches_up"].trace
    assert [step.action for step in trace.steps[1:]] == ["request", "request", *["timeout", "deliver"] * 2]
    assert "(lost)" in trace.steps[1].event.label
    assert trace.steps[3].event.label.startswith("no more faults")
    assert trace.steps[trace.loop].state == evolve(trace.steps[-1].state)


@pytest.mark.parametrize("adapter", [toys.Backup, toys.TwoPhase, Patient, ForwardsNoReads])
def test_a_cluster_that_can_recover_passes(adapter):
    result = check_implementation(adapter, effort=QUICK)
    assert result
    assert all("progress in" in prop.evidence for prop in result.properties if prop.kind == "temporal")
    assert any(prop.kind == "temporal" for prop in result.properties)


def test_a_network_that_is_never_quiet_is_no_stall():
    goal = check_implementation(PassesToken, effort=QUICK)["finishes"]
    assert (goal.trace, "progress in" in goal.evidence) == (None, True)


def test_a_pass_describes_its_goals_for_requests_and_groups():
    text = " ".join(check_implementation(ForwardsNoReads, effort=QUICK).notes)
    assert "must_answer" in text
    assert "all with every node connected" in text


def test_a_count_that_the_fingerprint_lacks_is_no_stall():
    with pytest.raises(CallError) as caught:
        check_implementation(HidesItsCount, effort=QUICK)
    assert caught.value.problem.code == "test/fingerprint"


def test_a_saved_stall_fails_again_and_passes_after_the_fix(tmp_path):
    file = tmp_path / "trace.json"
    assert check_implementation(toys.NeverCatchesUp, effort=QUICK, save=file).violated
    assert json.loads(file.read_text())["connected"] == [0, 1]
    assert check_implementation(toys.NeverCatchesUp, replay=file)["backup_catches_up"].trace
    assert check_implementation(toys.Backup, replay=file)


@pytest.mark.parametrize(("groups", "holds"), [([{0, 2}], True), ([{0, 1}, {1, 2}], False)])
def test_the_user_names_the_groups(groups, holds):
    owner = type("Groups", (), {"progress_groups": lambda self, views: groups})
    assert bool(check_implementation(NeedsNodeZero, properties_from=owner, effort=QUICK)) == holds


@pytest.mark.parametrize("groups", [None, [0, 1], [{7}], [set()]])
def test_malformed_groups_are_an_error(groups):
    owner = type("Groups", (), {"progress_groups": lambda self, views: groups})
    with pytest.raises(CallError, match="`progress_groups` returned"):
        check_implementation(toys.Register, properties_from=owner, effort=QUICK)


def test_a_goal_that_no_ending_has_checked_is_undecided():
    owner = type("Groups", (), {"progress_groups": lambda self, views: []})
    result = check_implementation(toys.Backup, properties_from=owner, effort=QUICK)
    assert (result.exit_code, bool(result["backup_catches_up"].hints)) == (3, True)
