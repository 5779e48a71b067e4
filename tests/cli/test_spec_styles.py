"""Every tool works on a protocol however it is written, and finds the same in each."""

import json
import re
from pathlib import Path

import pytest
from click.testing import CliRunner

from checker.cli.app import group
from checker.explorer.stepper import Stepper
from checker.library.discovery import find
from impl.cluster import local

HEAD = """
from dataclasses import dataclass
from typing import Annotated
from quorate import *

Amount = Annotated[int, Between(0, 2)]

@dataclass(frozen=True)
class Bid:
    amount: Amount

def encode(amount):
    return amount
"""

PROTOCOL = """
class Name(Sort, label="n"): ...

{state}
    best: Durable[Amount]{default}

@frozen
class Auction(Cluster[Name, Local, Bid, None, Bid, Bid]):
    nodes: Size[Name] = 2

    def boot(self, me):
        return Local(best=0)

    def request(self, me, node, bid):
        if bid.amount <= node.best:
            return None
        {assign}bid.amount - 0{close}
        return node, {effects}([Reply(bid), *(Send(n, Bid(encode(node.best))) for n in self.every(Name) if n != me)])

    def receive(self, me, node, sender, bid):
        {assign}max(node.best, encode(bid.amount)){close}
        return node, {effects}()
"""

CLASSES = """
class Bidder({base}, replies=Bid):
    best: Durable[Amount] = 0

    @on_request
    def bid(self, bid: Bid) -> None:
        if bid.amount > self.best:
            self.best = bid.amount - 0
            self.reply(bid)
            self.broadcast(Bid(encode(self.best)))

    @on_message
    def hear(self, bid: Bid) -> None:
        self.best = max(self.best, encode(bid.amount))

{more}

@frozen
class Auction(System[{nodes}]):
    nodes: int = 2
"""

PROPERTIES = """
    crashes: int = 1

    @always
    def nothing_is_forgotten(self, w) -> bool:
        return all(any(node.best >= bid.amount for node in w.nodes.values()) for bid in w.replies)

    @always
    def nothing_is_invented(self, w) -> bool:
        return w.crashes > 0 or all(n.best == 0 or Bid(n.best) in w.replies for n in w.nodes.values())

    @sometimes
    def all_know(self, w) -> bool:
        return all(node.best > 0 for node in w.nodes.values())

    @final
    def is_quiet(self, w) -> bool:
        return True

    @fairness
    def messages_arrive(self):
        return weakly_fair(self.network_delivers)

    @temporal
    def bids_spread(self):
        return leads_to(lambda w: w.requests > 0, lambda w: w.crashes > 0 or self.all_know(w))
"""

IN_PLACE = {"assign": "node.best = ", "close": "", "effects": "list"}
STYLES = {
    "frozen": PROTOCOL.format(
        state="@frozen\nclass Local:",
        default="",
        assign="node = evolve(node, best=",
        close=")",
        effects="tuple",
    ),
    "dataclass": PROTOCOL.format(state="@dataclass\nclass Local:", default="", **IN_PLACE),
    "shared": PROTOCOL.format(state="class Local(Shared):", default=" = 0", **IN_PLACE),
    "node class": CLASSES.format(base="BaseNode", more="", nodes="Bidder"),
    "roles": CLASSES.format(
        base="Role", more="class Host(Bidder, count=1):\n    order: Ordering", nodes="Host | Bidder"
    ),
}

FORGETS = "bid.amount - 0", "bid.amount - 1"
STATES = 62
CHOICES = {"roles": 4}
"""Two choices of the host and two orders multiply the states."""


@pytest.fixture(params=STYLES)
def style(request, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("auction.py").write_text(HEAD + STYLES[request.param] + PROPERTIES)
    yield request.param
    if Path("cluster").exists():
        local.stop(tmp_path / "cluster", ("n1", "n2", "n3"))


def run(command, code=0):
    result = CliRunner().invoke(group, command.split())
    assert result.exit_code == code, result.output
    return result.output


def edit(old, new, file="auction.py", to="changed.py"):
    text = Path(file).read_text()
    assert old in text
    Path(to).write_text(text.replace(old, new))


@pytest.mark.parametrize("engine", ["python", "native"])
def test_both_engines_find_the_same_states(style, engine):
    output = run(f"check auction.py --engine {engine} --no-larger-bounds --no-cache")
    assert f" {STATES * CHOICES.get(style, 1)} states" in output.splitlines()[-1]
    edit(*FORGETS)
    assert "FAIL: nothing_is_forgotten is violated" in run(
        f"check changed.py --engine {engine} --property nothing_is_forgotten", 1
    )


def test_the_unbounded_network(style):
    command = "-c nodes=3 --unbounded-network --property nothing_is_forgotten"
    assert "any  holds" in run(f"check auction.py {command}")
    edit(*FORGETS)
    run(f"check changed.py {command}", 1)


def test_liveness(style):
    run("check auction.py --property bids_spread --no-larger-bounds")
    edit("@fairness", "")
    assert "FAIL: bids_spread is" in run("check changed.py --property bids_spread", 1)


@pytest.mark.parametrize("option", ["", "--any-size"])
def test_proofs(style, option):
    command = f"{option} --no-deadlock --property nothing_is_forgotten"
    size = "any" if option or "Bidder" in STYLES[style] else "this"  # node classes try any size first
    assert f"proved for {size} size" in run(f"prove auction.py {command}").splitlines()[-1]
    edit(*FORGETS)
    run(f"prove changed.py {command}", 1)


def test_diff_names_the_method(style):
    edit(*FORGETS)
    output = run("diff auction.py changed.py", 1)
    assert re.search(r"changed: (.*)", output)[1] == (
        "Bidder.bid" if "Bidder" in STYLES[style] else "request"
    )


def test_rolling_upgrades(style):
    edit("return amount", "return (3 - amount) % 3")
    assert "a cluster that mixes both versions violates a property" in run(
        "diff auction.py changed.py --rolling", 1
    )
    edit("return amount", "return amount + 0")
    output = run("diff auction.py changed.py --rolling --verbose", 0)
    assert re.search(r"nothing_is_invented( +\(?ok\)?){3}", output)


def test_mutants(style):
    output = CliRunner().invoke(group, ["mutate", "auction.py", "--verbose"]).output
    killed = re.search(r"^killed.*?\n(?=\n|\S)", output, re.DOTALL | re.MULTILINE)[0]
    assert "`best: Durable` → `best: Volatile`" in killed
    assert ("Bidder.bid" if "Bidder" in STYLES[style] else "Auction.request") in killed
    assert not re.search("System|undecided", output)


def test_the_explorer(style):
    stepper = Stepper(find("auction.py")())
    for _ in range(2 if style == "roles" else 1):  # it first asks for an initial state
        buttons = [button for button in stepper.children[2].children if not button.disabled]
        next((button for button in buttons if "amount=2" in button.description), buttons[0]).click()
    assert "best=2" in stepper.children[1].value


def test_simulation(style):
    assert (
        "invariants held in"
        in run("cluster simulate auction.py -c requests=9 --runs 3 --jobs 1").splitlines()[-1]
    )


def test_sockets_and_their_journals(style):
    run("cluster init --service auction.py --nodes 3")
    edit("service =", "journal = true\nservice =", "cluster/cluster.toml", "cluster/cluster.toml")
    run("cluster start")
    assert run("cluster request --node n1 Bid(2)") == "n1: Bid(amount=2)\n"
    run("cluster stop --kill n1 n2 n3")
    run("cluster start")
    assert '"best": 2' in json.dumps(json.loads(run("cluster state --json n1")))
    run("cluster stop")
    journals = " ".join(map(str, Path("cluster").glob("n*/journal.jsonl")))
    assert "held in" in run(f"validate auction.py {journals}")
    edit("Bid(encode(", "Bid(0 * encode(")
    run(f"validate changed.py {journals}", 1)
