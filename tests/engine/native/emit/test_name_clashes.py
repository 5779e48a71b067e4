"""A spec may use the names that C, the runtime and the emitter use themselves."""

from pathlib import Path

from tests.frontend.processes.comparisons import load
from tests.one_search import check

NAMES = (
    "item item_2 member chosen default int64_t errno linux unix stdin stdout length tag at_ words worker result "
    "main time index register signed escape state model out offsetof st_mtime größe NULL EOF"
)
CLASSES = "Worker Table Search Batch Text Graph FILE Host Set Seq Größe"

SPEC = """
from typing import Annotated
from quorate import Between, MaxLen, subsets

Small = Annotated[int, Between(0, 2)]

class Node(Sort): ...
{classes}
class State(Shared):
    owner: Node | None = None
    log: Annotated[list[Small], MaxLen(2)] = [0, 1]
{fields}

@frozen
class Names(Model[State]):
    nodes: Size[Node] = 2

    @always
    def short(self, s):
        return len(s.log) == 2
{actions}
"""

ACTION = """
    @action
    def {0}(self, s, {0}: Small):
        if (s.log[0] + s.{0}) in (s.log[1], 0) and any(len(part) == 1 for part in subsets(s.log)):
            s.log = s.log[1:] + s.log[:1]
        s.log[0] = {0}
"""


def test_both_engines_count_the_same_states(tmp_path: Path) -> None:
    names, classes = NAMES.split(), CLASSES.split()
    fields = [f"{name}: Small = 0" for name in names] + [f"a{cls}: {cls} | None = {cls}()" for cls in classes]
    text = SPEC.format(
        classes="".join(f"@frozen\nclass {cls}:\n    n: Small = 0\n" for cls in classes),
        fields="\n".join(f"    {field}" for field in fields),
        actions="".join(map(ACTION.format, names)),
    )
    model = load(text, tmp_path).Names()
    assert check(model, engine="native").states == check(model, engine="python").states
