"""A lab runs a `BaseNode` as a model does, and reports a mistake in its form with the student's line."""

import pytest

from tests.teaching.labs.mistakes import Mistake
from tests.teaching.labs.test_labs import grade

CALLS, BACKUP = "exactly_once_typed.py", "primary_backup_typed.py"

# The solution, a part of the message, a part of the line that it must name, and the patch.
# fmt: off
FORM_MISTAKES = {
    "no @on_message": (BACKUP, "nothing calls `enter`", "def enter", "@on_message\n    def enter", "def enter"),
    "no @on_request": (CALLS, "nothing calls `call`", "def call", "@on_request\n    def call", "def call"),
    "no @on_timer": (CALLS, "Write @on_timer above `tick`", "self.set_timer", "@on_timer\n    def tick", "def tick"),
    "a misspelt timer": (CALLS, "has no timer 'tock'", "tock", 'set_timer("tick")', 'set_timer("tock")'),
    "a computed timer": (CALLS, "no @on_timer method named 'TICK'", "upper", 'set_timer("tick")', 'set_timer("tick".upper())'),
    "a timer that the lab lacks": (CALLS, "never fires the timer `retry`", "def retry", "    @on_timer\n", "    @on_timer\n    def retry(self): ...\n    @on_timer\n"),
    "an undeclared field": (CALLS, "`txet` is not a field", "txet", "self.text +=", "self.txet ="),
    "no first value": (CALLS, "`seq` has no first value", "seq: Durable", "Durable[int] = 0", "Durable[int]"),
    "an unhandled message": (CALLS, "no node handles the message `Get`", "Get(1)", "sender, self.last[sender])", "sender, Get(1))"),
    "a dict as a message": (CALLS, "no node has an @on_message handler for {}", "sender, {}", "sender, self.last[sender])", "sender, {})"),
    "a message to the wrong role": (CALLS, "`Server` has no handler for the message `reply`", "class Server", "send(sender,", "send(self.me,"),
    "an unhandled request": (CALLS, "no handler for the request `get`", "class Client", "request: Append | Get", "request: Append"),
    "a wrong value": (CALLS, "`Request.letter` is None, but its type is str", "else None", 'else ""', "else None"),
    "a wrong value in a dict": (BACKUP, "`Transfer.last[...][...]` is 0, but its type is NodeId", "{0: ", "self.text, self.last))", 'self.text, {0: Reply(1, "")}))'),
    "a type that the lab does not send": (BACKUP, "gives `View.backup` the value 1, but its type is str", "class View", "backup: NodeId", "backup: str"),
    "a number as the receiver": (CALLS, "the receiver is 0", "send(0", "send(SERVER", "send(0"),
    "a mutable message": (CALLS, "is not a frozen dataclass", "class Request", "(frozen=True)\nclass Request", "\nclass Request"),
    "a reply without an id": (CALLS, "the integer `id`", "self.reply(", "class Result:\n    id", "class Result:\n    number"),
    "a field called type": (CALLS, "has a field `type`", "class Request", "    letter: str", "    letter: str\n    type: int = 0"),
    "a role": (CALLS, "no `Role`", "class Server", "import BaseNode", "import Role, BaseNode", "Server(BaseNode)", "Server(Role)"),
}
# fmt: on


def patch(solution, *texts):
    return Mistake("", solution, 0, "", texts)


@pytest.mark.parametrize("name", FORM_MISTAKES)
def test_a_mistake_of_form_is_reported_with_its_line(name, tmp_path):
    solution, message, text, *texts = FORM_MISTAKES[name]
    mistake = patch(solution, *texts)
    line = next(number for number, line in enumerate(mistake.source.splitlines(), 1) if text in line)
    result = grade(mistake.lab, mistake.source, tmp_path, 0)
    assert result.score == 0
    assert message in result.feedback
    assert f"(mine.py, line {line})" in result.feedback


@pytest.mark.parametrize(
    ("definition", "statement"),
    [
        ("SEEN = set()", "SEEN.add(sender)"),
        ("class Shared: seen = set()", "Shared.seen.add(sender)"),
        ("see = (lambda seen: lambda node: seen.add(node))(set())", "see(sender)"),
    ],
    ids=["global", "class variable", "closure"],
)
def test_state_outside_the_fields_is_refused(definition, statement, tmp_path):
    texts = "SERVER =", f"{definition}\nSERVER =", "self.text +=", f"{statement}; self.text +="
    result = grade("exactly-once", patch(CALLS, *texts).source, tmp_path, 0)
    assert (result.score, "keeps its state in fields" in result.feedback) == (0, True), result.feedback


PROBES = """
class Server(Server):
    order: list[str] = []
    other: list[str] = []
    heard: dict[NodeId, bool] = each(False)

    def start(self):
        assert (self.order, self.heard.keys(), self.peers) == ([], self.nodes, self.nodes - {self.me})
        assert repr(self.me) == "s0"
        self.other = self.order

    @on_message
    def second(self, message: Request, sender: NodeId):
        assert sender in self.last
        self.order.append("second")

    @on_message
    def first(self, message: Request):
        assert (self.order.pop(), self.other) == ("second", [])

@frozen
class Checked(System[Server]):
    lossy = True
"""


def test_a_node_means_what_it_means_in_a_model(tmp_path):
    """Handlers run in order, fields share no objects between steps, and the file may hold the model too."""
    imports = "from quorate import BaseNode, Durable, NodeId, on_message, on_request, on_timer"
    source = patch(CALLS, imports, "from quorate import *").source + PROBES
    result = grade("exactly-once", source, tmp_path, 0)
    assert result.right, result.feedback


@pytest.mark.parametrize(
    "texts",
    [
        ("class Client", "Call = Append | Get\nclass Client"),
        (
            "    text: Durable",
            "    seen: int = 0\n    text: Durable",
            "        if sender",
            "        self.seen += 1\n        if sender",
        ),
    ],
    ids=["an alias of a union", "a count of messages"],
)
def test_equal_states_are_still_merged(texts, tmp_path):
    result = grade("exactly-once", patch(CALLS, *texts).source, tmp_path, 0)
    assert (result.right, "too many states" in result.checks[0].feedback) == (True, False), result.checks
