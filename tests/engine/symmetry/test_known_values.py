"""Formatting a scalar and picking from a list keep symmetry. The same code loses it for an identity or a set."""

from pathlib import Path
from textwrap import indent

import pytest

from checker.engine.declare import declare
from checker.engine.symmetry.named_members import find_named_sorts, order_dependent_choices
from checker.frontend.declared import Declaration
from tests.frontend.processes.comparisons import load
from tests.one_search import check

SPEC = """
from quorate import Map
KEYS, PREFIX, TEMPLATE = ["a", "b"], "job", "job:{}"
log = logging.getLogger("spec")

class Client(Sort): ...

class Conflict(Exception):
    def __init__(self, seen):
        super().__init__(f"saw {seen}")

@dataclass
class Row:
    n: int

class Store(Service):
    items: list[int] = [1, 2]

    async def read(self):
        return self.items

    async def label(self, value):
        return f"label:{value}"

class Lock:
    def __init__(self, store, name: str):
        self.store, self.key = store, f"lock:{name}"

    async def acquire(self):
        await self.store.read()
        return self.key

class State(Shared):
    db: Store
    n: int = 0
    text: str = ""
    owner: Client | None = None
    levels: dict[Client, int] = each(0)

def key(name: str):
    return f"{PREFIX}:{name}"

def head(items: list):
    first, *rest = items
    return first

@frozen
class Spec(Model[State]):
    clients: Size[Client] = 2

    @process
    async def client(self, s, me: Client):
"""

FORMATS = [
    's.text = f"{s.n}:{self.clients}:{VALUE}"',
    'x = VALUE\nawait step()\ns.text = f"{x}" * round(s.n)',
    's.text = "job:%s" % VALUE',
    's.text = f"job:{VALUE}"',
    'x = VALUE\nawait step()\ns.text = f"{x!r:>3}"',
    "s.text = key(1) + key(VALUE)",
    's.text = "job" + str(VALUE)',
    's.text = "job:{}".format(VALUE)',
    "s.text = TEMPLATE.format(VALUE)",
    "s.text = await s.db.label(VALUE)",
    "s.text = await Lock(s.db, VALUE).acquire()",
    's.text = f"{Row(VALUE).n}"',
    'xs = [0]\nys = xs\nys.append(VALUE)\ns.text = f"{xs[-1]}"',
    'x = 0\nfor _ in range(2):\n    s.text = f"{x}"\n    x = VALUE',
    's.text = f"{VALUE}"\nawait step()\ns.n = round(s.n)',
    'for i in range(2):\n    s.text = f"{PREFIX}:{i + 1}" * round(s.n)\nawait step()\ns.text = key(VALUE)',
]

PICKS = [
    "first, *rest = ITEMS\ns.n = int(first == me)",
    "xs = list(ITEMS)\n*rest, last = xs\ns.n = int(last == me)",
    "s.n = int(head(ITEMS) == me)",
    "xs = []\nfor x in ITEMS:\n    xs.append(x)\ns.n = int(xs.pop() == me)",
    "s.n = int(next(iter(ITEMS)) == me)",
    "xs = sorted(ITEMS, key=lambda x: 0)\nfirst, *rest = xs\ns.n = int(first == me)",
    "xs = list(ITEMS)\nfirst, *rest = xs\ns.n = round(first == me)",
]

SYMMETRIC = [
    *(body.replace("VALUE", "s.n") for body in FORMATS),
    *(body.replace("ITEMS", "KEYS") for body in PICKS),
    "first, *rest = await s.db.read()\nsecond, *rest = rest\ns.n = first + second",
    's.text, *rest = "a:b".split(":")',
    "s.n = sorted(s.levels.values())[1]",
    'log.info(f"{me} starts")\nassert s.n == 0, f"{me} saw {s.n}"\ns.text = key(s.n)',
    "try:\n    raise Conflict(s.n)\nexcept Conflict:\n    s.n = 1",
]

ASYMMETRIC = [
    *(body.replace("VALUE", "me") for body in FORMATS),
    *(body.replace("ITEMS", "self.every(Client)") for body in PICKS),
    's.text = f"{s.owner}"',
    "xs = list(self.every(Client))\nxs.sort(key=lambda x: 0)\ns.owner = xs[0]",
    "xs = list(self.every(Client))\nawait step()\ns.owner = xs[0]",
    "xs = self.every(Client)\nawait step()\ns.owner = min(xs, key=lambda x: 0)",
    "s.owner = min(s.levels, key=lambda x: 0)",
    "for client in s.levels:\n    last = client\nfor i in range(2):\n    s.owner = last\n    last = me",
    "for pair in s.levels.items():\n    s.owner, s.n = pair",
    "for i, group in enumerate([set(s.levels)]):\n    s.owner = next(iter(group))",
    "for group in [set(s.levels)]:\n    first, *rest = group\n    s.n = int(first == me)",
    "s.owner, other = self.every(Client)",
    "for client, level in s.levels.items():\n    s.owner = client",
    "for client, level in s.levels.items():\n    pass\ns.owner = client",
    "for client in s.levels:\n    s.levels[me] = 1\n    s.owner = client",
    's.n = me\ns.text = "%s" % s.n\ns.n = 0',
    'if f"{s.n + 100}" == "100":\n    s.text = key(me)',
    's.text = f"{s.n + 100}"\ns.text = key(me)',
    "s.n = me\ns.text = key(s.n)\ns.n = 0",
    "s.n = None\ns.text = key(me)\ns.n = 0",
    's.text = f"{s.levels}"',
    's.text = str(s.n) + "".join(map(str, [me]))',
    "s.text = key(s.n)\nawait step()\ns.text = key(me * 1 if round(s.n) else me)",
    'if f"{s.n + 100}" == "100":\n    s.text = f"{me}"',
    "s.owner = head(list(Map.fill(self.every(Client), 0)))",
]


def declare_spec(body: str, folder: Path) -> Declaration:
    return declare(load(SPEC + indent(body, " " * 8), folder).Spec())


@pytest.mark.parametrize("body", SYMMETRIC)
def test_scalars_and_lists_keep_symmetry(body: str, tmp_path: Path) -> None:
    declaration = declare_spec(body, tmp_path)
    assert find_named_sorts(declaration, []) == {}
    assert order_dependent_choices(declaration) == ()


@pytest.mark.parametrize("body", ASYMMETRIC)
def test_identities_and_sets_lose_symmetry(body: str, tmp_path: Path) -> None:
    assert find_named_sorts(declare_spec(body, tmp_path), [])


def test_an_identity_that_reaches_an_inferred_type_late_loses_symmetry(tmp_path: Path) -> None:
    body = 'x = 0\nfor i in range(12):\n    await step()\n    s.text = f"{x}"\n    x = me if i > 9 else 0'
    assert check(declare_spec(body, tmp_path), engine="python").states.represented is None


FROZEN = """
from typing import Annotated
from quorate import Map, MaxLen, evolve, initial

class Client(Sort): ...

@frozen
class State:
    queue: Annotated[tuple[Client, ...], MaxLen(2)]
    ready: Map[Client, bool]

def tail(items):
    first, *rest = items
    second, *rest = rest
    return (second,)

@frozen
class Spec(Model[State]):
    clients: Size[Client] = 2

    @initial
    def start(self, c: Client) -> State:
        return State((c, c), Map.fill(self.every(Client), False))

    @action
    def leave(self, s: State) -> State:
        return evolve(s, queue=tail({}))
"""

FROM_FIELD = ["s.queue", "list(s.queue)"]
FROM_SET = ["list(s.ready)", "(*s.queue, *s.ready)", "s.queue or tuple(s.ready)", "tuple(self.every(Client))"]


@pytest.mark.parametrize("items", FROM_FIELD + FROM_SET)
def test_a_helper_of_a_frozen_spec_may_unpack_a_sequence_field(items: str, tmp_path: Path) -> None:
    declaration = declare(load(FROZEN.format(items), tmp_path).Spec())
    assert bool(order_dependent_choices(declaration)) == (items in FROM_SET)
