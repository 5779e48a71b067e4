"""The report of a deadlock blames a condition only if that condition stopped the action."""

from quorate import Model, Shared, action, frozen

from checker.api import check_model
from checker.report.text import render


class Build(Shared):
    is_built: bool = True
    is_tested: bool = True


@frozen
class Pipeline(Model[Build]):
    @action
    def build(self, s: Build) -> None:
        if not s.is_built:
            s.is_built = True

    @action
    def verify(self, s: Build) -> None:
        if s.is_built:
            s.is_tested = True


def test_an_action_that_changes_nothing_does_not_blame_its_guard():
    report = render(check_model(Pipeline(), engine="python"))
    assert "build(): not enabled, since" in report
    assert "verify(): not enabled: no test stops it, but a step must change the state" in report
