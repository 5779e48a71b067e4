"""The lemmas that prove `reference-failover` for any number of servers, views, messages and crashes.

The history records the views that the view server has published. No node reads it.
"""

from dataclasses import dataclass

from quorate import NodeId, System, SystemState, frozen, lemma

from specs.reference.failover import Count, Forward, Ping, ReferenceFailover, Server, Stored, View, ViewServer


@dataclass(frozen=True)
class History:
    latest: View = View(0, None, None)
    views: frozenset[View] = frozenset()


State = SystemState[ViewServer | Server, History]


@frozen
class ReferenceFailoverProof(ReferenceFailover, System[ViewServer | Server, History]):
    """Failover with the history and the lemmas of its proof."""

    # The proof covers all values of this bound. A small one shortens the searches that accompany it.
    max_in_flight: int = 1

    def remember(
        self, history: History, me: NodeId, before: ViewServer | Server, after: ViewServer | Server
    ) -> History:
        if isinstance(after, ViewServer) and after.view != before.view:
            return History(after.view, history.views | {after.view})
        return history

    def count_at(self, w: State, n: NodeId) -> int:
        server = w.nodes[n]
        return server.count if isinstance(server, Server) else 0

    def is_published(self, w: State, view: View) -> bool:
        return view == View(0, None, None) or view in w.history.views

    @lemma
    def only_servers_are_in_views(self, w: State) -> bool:
        return all(
            isinstance(w.nodes[p.to], ViewServer) == isinstance(p.message, Ping)
            and isinstance(w.nodes[p.sender], ViewServer) == isinstance(p.message, View)
            for p in w.sent
        ) and all(
            isinstance(node, Server)
            for v in w.history.views
            for n, node in w.nodes.items()
            if n in (v.primary, v.backup)
        )

    @lemma
    def views_are_unique(self, w: State) -> bool:
        latest = w.history.latest
        return (
            all(v.view == latest for v in w.nodes.values() if isinstance(v, ViewServer))
            and self.is_published(w, latest)
            and all(self.is_published(w, node.view) for node in w.nodes.values())
            and all(self.is_published(w, p.message) for p in w.sent if isinstance(p.message, View))
            and all(
                0 < v.number <= latest.number and v.primary not in (None, v.backup) for v in w.history.views
            )
            and all(a.number != b.number or a == b for a in w.history.views for b in w.history.views)
        )

    @lemma
    def only_a_primary_has_a_pending_reply(self, w: State) -> bool:
        return all(
            s.count >= 0 and (s.pending is None or (s.view.primary == n and s.pending.value == s.count))
            for n, s in w.nodes.items()
            if isinstance(s, Server)
        ) and all(
            r.value >= 0 and w.history.latest.primary is not None for r in w.replies if isinstance(r, Count)
        )

    @lemma
    def forwards_come_from_a_primary(self, w: State) -> bool:
        return all(
            View(p.message.view, n, p.to) in w.history.views
            and p.message.view <= s.view.number
            and p.message.operation <= s.operation
            and (p.message.operation < s.operation or s.pending is None or p.message.count == s.count)
            for p in w.sent
            for n, s in w.nodes.items()
            if isinstance(p.message, Forward) and isinstance(s, Server) and n == p.sender
        ) and all(
            View(p.message.view, n, p.sender) in w.history.views
            and p.message.view <= min(s.view.number, w.nodes[p.sender].view.number)
            and p.message.operation <= s.operation
            for p in w.sent
            for n, s in w.nodes.items()
            if isinstance(p.message, Stored) and isinstance(s, Server) and n == p.to
        )

    @lemma
    def old_primaries_are_fenced(self, w: State) -> bool:
        """A replaced primary has moved on, or needs a backup that has moved on or has replaced it."""
        latest = w.history.latest
        return all(
            w.nodes[v.primary].view.number > v.number
            or (
                w.nodes[v.primary].view == v
                and v.backup is not None
                and (v.backup == latest.primary or w.nodes[v.backup].view.number > v.number)
            )
            for v in w.history.views
            if v.primary is not None and v.primary != latest.primary
        )

    @lemma
    def the_primary_keeps_its_state(self, w: State) -> bool:
        """It is the primary of every view that it has yet to learn."""
        primary = w.history.latest.primary
        return primary is None or all(
            v.primary == primary for v in w.history.views if v.number > w.nodes[primary].view.number
        )

    def covers(self, w: State, count: int) -> bool:
        """True if no higher count has been acknowledged, or can be by a message that was sent."""
        return all(reply.value <= count for reply in w.replies if isinstance(reply, Count)) and all(
            s.pending is None or s.count <= count
            for p in w.sent
            for n, s in w.nodes.items()
            if isinstance(p.message, Stored)
            and isinstance(s, Server)
            and (p.to, p.message.view, p.message.operation) == (n, s.view.number, s.operation)
        )

    @lemma
    def the_primary_has_everything(self, w: State) -> bool:
        primary = w.history.latest.primary
        return primary is None or self.covers(w, self.count_at(w, primary))

    @lemma
    def any_forward_completes_the_backup(self, w: State) -> bool:
        latest = w.history.latest
        return all(
            self.covers(
                w, max(p.message.count, self.count_at(w, p.to) if w.nodes[p.to].view == latest else 0)
            )
            for p in w.sent
            if isinstance(p.message, Forward) and p.message.view == latest.number
        )

    def is_ready(self, w: State, number: int) -> bool:
        """True for an earlier view, and for the latest if its backup has everything."""
        v = w.history.latest
        return number < max(v.number, 1) or (
            number == v.number
            and v.primary is not None
            and v.backup is not None
            and w.nodes[v.primary].view == v
            and w.nodes[v.backup].view == v
            and self.covers(w, self.count_at(w, v.backup))
        )

    @lemma
    def a_ready_backup_has_everything(self, w: State) -> bool:
        return (
            all(self.is_ready(w, p.message.view) for p in w.sent if isinstance(p.message, Stored))
            and all(self.is_ready(w, s.ready) for s in w.nodes.values() if isinstance(s, Server))
            and all(self.is_ready(w, p.message.ready) for p in w.sent if isinstance(p.message, Ping))
            and all(
                self.is_ready(w, v.view.number)
                for v in w.nodes.values()
                if isinstance(v, ViewServer) and v.is_backup_ready
            )
        )
