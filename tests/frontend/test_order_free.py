"""An expression counts as order-free only if it has the same value in every order of its items."""

import runpy
from itertools import permutations

import pytest

from checker.frontend.order_free import is_order_free
from checker.lang.thawed import Iteration, ThawedDict, ThawedSet

FREE = [
    "sum(items)",
    "sorted(items, reverse=True)",
    "max(items, default=0)",
    "any(x > 2 for x in items)",
    "all(x + y < 9 for x in items for y in table)",
    "sum([x for x in items if x])",
    "len(list(items))",
    "{x % 2 for x in items}",
    "{key: value for key, value in table.items()}",
    "{key: 0 for key in table}",
    "sum(map(abs, table.values()))",
    "3 in table.values()",
    "sum(x for x in same(items))",
    "len('größe') + sum(\n x\n for x in table\n .values()\n)",
]
DEPENDENT = [
    "tuple(items) == (0, 3, 1, 2)",
    "set(islice(items, 2))",
    "sum(x for x in islice(items, 2))",
    "{x for i, x in enumerate(items) if i < 2}",
    "all(a == b for a, b in zip(items, (0, 3, 1, 2)))",
    "sum([x for x in items][:2])",
    "sum(list(table.values())[:2])",
    "{tuple(items) for _ in range(2)}",
    "sum(x for x in range(4) if [*items][0] == x)",
    "sum((n := 2 * n + x) for x in items)",
    "sorted(items, key=lambda x: x // 2)",
    "max(items, key=lambda x: x // 2)",
    "sum(([x] for x in items), [])",
    "sum(([x] for x in items), start=[])",
    "list(items) in [[0, 3, 1, 2]]",
    "set(islice(chain(items), 2))",
    "sum(i * x for i, x in enumerate(chain(items, [7])))",
    "sorted(map(tuple, [items]))",
    "{row[0] for row in map(list, [items])}",
    "(0, 3, 1, 2) in map(tuple, [items])",
    "next(x for x in items)",
    "dict((x % 2, x) for x in items)",
    "{x % 2: x for x in items}",
    "{key: value for key, value in ((x % 2, x) for x in items)}",
]


def evaluate_in_every_order(expression, folder):
    """Return the different values of an expression, and the sites at which it iterates."""
    file = folder / "spec.py"
    lines = ["from itertools import chain, islice", "same = lambda value: value", "def f(items, table, n=0):"]
    file.write_text("\n".join([*lines, f"    return {expression}\n"]), encoding="utf-8")
    function = runpy.run_path(str(file))["f"]
    values, sites = [], set()
    for order in permutations(range(4)):
        items, table = ThawedSet(order), ThawedDict({key: key for key in order})
        items.iteration = table.iteration = Iteration(lambda _, order=order: list(order))
        if (value := function(items, table)) not in values:
            values.append(value)
        sites.update(items.iteration.sites)
    return values, sites


@pytest.mark.parametrize("expression", FREE)
def test_a_consumer_that_treats_all_items_alike_is_order_free(expression, tmp_path):
    values, sites = evaluate_in_every_order(expression, tmp_path)
    assert len(values) == 1
    assert sites
    assert all(map(is_order_free, sites))


@pytest.mark.parametrize("expression", DEPENDENT)
def test_an_expression_that_depends_on_the_order_is_not(expression, tmp_path):
    values, sites = evaluate_in_every_order(expression, tmp_path)
    assert len(values) > 1
    assert not all(map(is_order_free, sites))
