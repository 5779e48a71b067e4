"""Strongly connected components, compared with an independent implementation."""

from random import Random

import networkx

from checker.engine.search.components import (
    find_shortest_path,
    list_bottom_components,
    strongly_connected_components,
)


def test_components_are_those_of_networkx() -> None:
    random = Random(5)
    for _ in range(200):
        nodes = random.randint(1, 9)
        arcs = [(random.randrange(nodes), random.randrange(nodes)) for _ in range(random.randint(0, 16))]
        known = networkx.strongly_connected_components(networkx.DiGraph(arcs))
        components = list(strongly_connected_components(arcs))
        assert sorted(map(sorted, components)) == sorted(map(sorted, known))


def test_bottom_components_and_shortest_paths_are_those_of_networkx() -> None:
    random = Random(6)
    for _ in range(200):
        nodes = range(random.randint(2, 9))
        targets = [random.sample(nodes, random.randint(0, 2)) for _ in nodes]
        graph = networkx.DiGraph(dict(enumerate(targets)))
        assert list_bottom_components(targets) == sorted(map(sorted, networkx.attracting_components(graph)))
        path = find_shortest_path([0], targets.__getitem__, int, lambda node: node == 1)
        if networkx.has_path(graph, 0, 1):
            assert networkx.is_path(graph, path)
            assert (path[0], path[-1], len(path)) == (0, 1, len(networkx.shortest_path(graph, 0, 1)))
        else:
            assert path is None
