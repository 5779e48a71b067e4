"""Violated with nodes=6: two disjoint groups reach the fixed quorum of three. The prover should show that instance."""

from quorate import Model, Shared, Size, Sort, action, always, frozen


class Node(Sort): ...


class State(Shared):
    yes: set[Node] = set()
    no: set[Node] = set()


@frozen
class Vote(Model[State]):
    nodes: Size[Node] = 5

    @action
    def vote(self, s: State, n: Node, agrees: bool) -> None:
        if n not in s.yes and n not in s.no:
            if agrees:
                s.yes.add(n)
            else:
                s.no.add(n)

    @always
    def one_outcome(self, s: State) -> bool:
        return len(s.yes) < 3 or len(s.no) < 3
