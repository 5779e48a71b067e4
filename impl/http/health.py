"""Health checks over HTTP, for load balancers and for programs that start nodes again.

The rule they keep: anybody may ask, an answer costs next to nothing, and it tells nothing secret.
"""

from __future__ import annotations

import time
from collections.abc import Callable

from attrs import evolve
from starlette.requests import Request
from starlette.responses import PlainTextResponse, Response

from impl.calls import PATIENCE_S
from impl.host import Host
from impl.monitoring.metrics import STARTS, Vitals

LIVE, READY, LEADS = "/livez", "/readyz", "/readyz/leader"
WAITS = "the disk does not answer"


class Health:
    """The health of one node.  `vitals` tells that of its service; without it a node answers clients once it has read its disk."""

    def __init__(self, host: Host, vitals: Callable[[], Vitals] | None = None) -> None:
        self._host = host
        self._vitals = vitals

    def known(self) -> Vitals:
        """The health now.  A node whose disk takes longer than clients wait answers nobody, whatever its service says."""
        figures = self._host.figures
        found = self._vitals() if self._vitals else Vitals("" if figures.turns else STARTS)
        if found.trouble and (memories := figures.memories()).get("role") == "refused":
            [why] = memories["refused"].values()
            return evolve(found, trouble=f"it {why}")
        if figures.write_began is None or time.perf_counter() < figures.write_began + PATIENCE_S:
            return found
        leads = None if found.leads is None else False
        return evolve(found, trouble=WAITS, leads=leads, has_leader=False)

    async def live(self, request: Request) -> Response:
        """
        summary: Whether the node runs, for a supervisor that restarts it
        security: []
        responses:
          200: {description: it does, content: {text/plain: {schema: {type: string}}}}
        """
        return answer("")

    async def ready(self, request: Request) -> Response:
        """
        summary: Whether the node answers clients, or names the node that does, for load balancers
        security: []
        responses:
          200: {description: it does, content: {text/plain: {schema: {type: string}}}}
          503: {description: 'it does not, and why', content: {text/plain: {schema: {type: string}}}}
        """
        return answer(self.known().trouble)

    async def leads(self, request: Request) -> Response:
        """
        summary: Whether the node answers clients itself, for load balancers whose clients follow no redirects
        security: []
        responses:
          200: {description: 'it does: it leads, or its service has no leader', content: {text/plain: {schema: {type: string}}}}
          503: {description: 'it does not, and why', content: {text/plain: {schema: {type: string}}}}
        """
        known = self.known()
        return answer(known.trouble or ("another node leads" if known.leads is False else ""))


def answer(trouble: str) -> Response:
    """The answer to a health check.

    The connection ends with it: a full server closes connections without a token, and would cut off the next check.
    """
    text = f"not ready: {trouble}\n" if trouble else "ok\n"
    return PlainTextResponse(text, 503 if trouble else 200, {"Connection": "close"})
