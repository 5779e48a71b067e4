"""The figures that a node collects while it runs, for `quorate cluster status` and for Prometheus."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection, Iterable, Mapping
from datetime import datetime
from importlib.metadata import version
from typing import Any

from attrs import Factory, define, frozen
from prometheus_client import CollectorRegistry, Histogram, ProcessCollector, generate_latest
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

SHOWN = 1000
"""The number of recent latencies for the status."""
STARTS = "it starts"


@frozen
class Vitals:
    """The health of a node at one moment."""

    trouble: str = ""  # why clients get no answer; an empty text if they do.  Anybody may read it.
    leads: bool | None = None  # None if the service has no leaders
    has_leader: bool = False  # whether the node leads, or hears a leader
    leader_changes: int = 0
    size: int = 0  # bytes that the service stores, and may store
    limit: int = 0


@define
class Traffic:
    """The traffic of a node, in frames."""

    sent: int = 0
    lost: int = 0
    received: int = 0
    dropped: int = 0  # connections that were dropped because of bad input


class Latency:
    """Latencies: all of them as a histogram, and the latest in milliseconds."""

    def __init__(self, name: str, what: str) -> None:
        self.histogram = Histogram(f"quorate_{name}_seconds", what, registry=None)
        self._latest: deque[float] = deque(maxlen=SHOWN)

    def took(self, seconds: float) -> None:
        """Add a latency."""
        self.histogram.observe(seconds)
        self._latest.append(seconds)

    def within_ms(self, share: float) -> float | None:
        """A quantile of the latest latencies, in milliseconds; None if there are none."""
        if not self._latest:
            return None
        return round(1000 * sorted(self._latest)[int(share * (len(self._latest) - 1))], 1)


def _answers() -> Latency:
    return Latency("answer", "How long clients waited for an answer.")


def _writes() -> Latency:
    return Latency("disk", "How long it took to put the steps of a turn on the disk.")


@define
class Figures:
    """The figures of a node, for any service."""

    turns: int = 0
    answers: Latency = Factory(_answers)
    writes: Latency = Factory(_writes)
    traffic: Traffic = Factory(Traffic)
    memories: Callable[[], dict[str, Any]] = dict  # nodes that have lost theirs, or could do so unnoticed
    refusals: Mapping[int, int] = Factory(dict)  # answers that were errors, by status
    connected: Callable[[], Collection[str]] = tuple  # the other nodes with a connection
    missing: Callable[[], Collection[str]] = tuple  # and those without
    progress: Callable[[str], tuple[int, int]] = lambda name: (0, 0)  # of a snapshot: `Links.progress`
    certificate_ends: datetime | None = None
    write_began: float | None = None  # on the clock of `time.perf_counter`, while the node waits for its disk

    def brief(self) -> dict[str, Any]:
        """The figures that the status shows."""
        return {
            "turns": self.turns,
            "median ms": self.answers.within_ms(0.5),
            "99% ms": self.answers.within_ms(0.99),
            **self.memories(),
        }


def exposition(status: Mapping[str, Any], figures: Figures, vitals: Vitals | None = None) -> str:
    """The figures of a node, and every number in the status of its service, in the text format of Prometheus."""
    registry = CollectorRegistry()
    for latency in (figures.answers, figures.writes):
        registry.register(latency.histogram)
    registry.register(Counted(status, figures))
    registry.register(Watched(figures, vitals or Vitals()))
    ProcessCollector(registry=registry)
    return generate_latest(registry).decode()


class Counted(Collector):
    """Exports figures that are counted elsewhere."""

    def __init__(self, status: Mapping[str, Any], figures: Figures) -> None:
        self._status = status
        self._figures = figures

    def collect(self) -> Iterable[Metric]:
        """The present figures."""
        traffic = self._figures.traffic
        frames = CounterMetricFamily("quorate_frames", "Messages between nodes.", labels=["fate"])
        for fate in ("sent", "lost", "received"):
            frames.add_metric([fate], getattr(traffic, fate))
        yield frames
        yield CounterMetricFamily(
            "quorate_connections_dropped", "Connections dropped for what came over them.", traffic.dropped
        )
        yield CounterMetricFamily(
            "quorate_turns", "How often the node has taken steps and written.", self._figures.turns
        )
        refused = CounterMetricFamily(
            "quorate_requests_refused", "Requests that were answered with an error.", labels=["code"]
        )
        for status, times in self._figures.refusals.items():
            refused.add_metric([str(status)], times)
        yield refused
        for name, value in self._status.items():
            if isinstance(value, int | float):
                yield GaugeMetricFamily(
                    f"quorate_{name.replace(' ', '_')}", f"`{name}` in `quorate cluster status`.", value
                )


class Watched(Collector):
    """Exports what alerts are about."""

    def __init__(self, figures: Figures, vitals: Vitals) -> None:
        self._figures = figures
        self._vitals = vitals

    def collect(self) -> Iterable[Metric]:
        """The present health.  What a service does not have is left out: a 0 would raise alerts."""
        vitals, ends = self._vitals, self._figures.certificate_ends
        connected, missing = len(self._figures.connected()), len(self._figures.missing())
        build = GaugeMetricFamily("quorate_build_info", "The version of Quorate.", labels=["version"])
        build.add_metric([version("quorate")], 1)
        yield build
        yield GaugeMetricFamily("quorate_ready", "Whether the node answers clients.", not vitals.trouble)
        yield GaugeMetricFamily("quorate_peers", "The other nodes of the cluster.", connected + missing)
        yield GaugeMetricFamily("quorate_peers_connected", "Other nodes with a connection.", connected)
        if vitals.leads is not None:
            yield GaugeMetricFamily("quorate_is_leader", "Whether the node leads.", vitals.leads)
            yield GaugeMetricFamily(
                "quorate_has_leader", "Whether the node leads or hears a leader.", vitals.has_leader
            )
            yield CounterMetricFamily(
                "quorate_leader_changes", "How often a leader was elected.", vitals.leader_changes
            )
        if vitals.limit:
            yield GaugeMetricFamily("quorate_size_bytes", "What the service stores.", vitals.size)
            yield GaugeMetricFamily("quorate_size_limit_bytes", "What it may store.", vitals.limit)
        if ends is not None:
            yield GaugeMetricFamily(
                "quorate_certificate_expiration_timestamp_seconds",
                "When the certificate of the node expires.",
                ends.timestamp(),
            )
