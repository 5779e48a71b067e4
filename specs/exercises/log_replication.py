"""The lab `log-replication`. It uses only Quorate's public names, so a lecturer can copy it for a lab of their own."""

from collections.abc import Mapping
from typing import Annotated, Any, ClassVar

from quorate import Between, Lab, LabNode, SolutionNode


class Server(SolutionNode):
    """Runs one of the student's servers. The family `raft` checks the view that it reports."""

    def is_leader(self) -> bool:
        view = self.view()
        return isinstance(view, dict) and str(view.get("role")).lower() == "leader"

    def timers(self) -> list[str]:
        return ["heartbeat" if self.is_leader() else "election"]

    def operations(self) -> list[str]:
        return ["write"] if self.is_leader() else []

    def may_restart(self) -> bool:
        return True

    def request(self, id: int, operation: str, value: Any) -> None:
        entry = [self.view()["term"], value]
        super().request(id, operation, value)
        if not self.is_leader() or self.view().get("log") in (None, []) or self.view()["log"][-1] != entry:
            self.fail("leader_appends", f"s{self.me} leads, but does not append {entry} to its log")


class LogReplication(Lab):
    """The annotated attributes are the keys of a check."""

    servers: Annotated[int, Between(2, 7)]
    timeouts: Annotated[int, Between(1, 99)]
    writes: Annotated[int, Between(1, 99)]
    crashes: Annotated[int, Between(0, 99)] = 0

    family = "raft"
    fired_timers = ("election", "heartbeat")
    rules: ClassVar[Mapping[str, str]] = {"leader_appends": "A leader appends each write to its log at once."}

    def cluster(self) -> Mapping[str, type[LabNode]]:
        return {f"s{node}": Server for node in range(self.servers)}

    def bounds(self) -> Mapping[str, int]:
        return {"timeouts": self.timeouts, "requests": self.writes, "restarts": self.crashes}
