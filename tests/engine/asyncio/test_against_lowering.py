"""The lowered and the tabulated form of a model reach the same shared states, and end in the same ones."""

import pytest

from checker.engine.declare import declare_tabulated
from checker.frontend.reader import declare_lowered, has_processes
from checker.lang.guesses import CAP_LEVELS, at_cap_level
from checker.library.discovery import find
from checker.library.manifest import instances
from tests.engine.asyncio.shared_states import reach
from tests.frontend.processes.comparisons import load
from tests.frontend.processes.programs import generate

FAMILIES = ("outbox", "cache-aside", "saga", "write-ahead-log")
FAMILIES += tuple(f"{name}-client" for name in ("optimistic", "cas", "retry", "vector", "lease", "vote"))
SPECS = [*dict.fromkeys(entry.spec for entry in instances() if not entry.constants)]
LIBRARY = [spec for spec in SPECS if spec.startswith(FAMILIES)]


def test_every_library_spec_with_processes_is_compared():
    assert [spec for spec in SPECS if has_processes(find(spec)()) != spec.startswith(FAMILIES)] == []


@pytest.mark.parametrize("spec", LIBRARY)
def test_a_library_spec(spec):
    model = find(spec)()
    lowered = reach(declare_lowered, model, 500_000)
    assert lowered is not None
    with at_cap_level(CAP_LEVELS[1]):
        assert reach(declare_tabulated, model, 2_000_000) == lowered


@pytest.mark.parametrize(
    "seed",
    [n for n in range(69) if n != 51],
)
def test_a_generated_program(seed, tmp_path):
    model = load(generate(seed), tmp_path).Program()
    (lowered, ends), (tabulated, real_ends) = (
        reach(declare_model, model) for declare_model in (declare_lowered, declare_tabulated)
    )
    assert lowered == tabulated
    assert ends == real_ends
