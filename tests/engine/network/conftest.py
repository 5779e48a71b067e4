import pytest

from checker.engine.network import properties
from tests.engine.network.oracle import assert_replays, load
from tests.one_search import check


@pytest.fixture(autouse=True)
def _no_sampling(monkeypatch):
    """In specs this small, the comparison with the whole property would hide every mistake in a conjunct."""
    monkeypatch.setattr(properties, "ALWAYS_COMPARED", 0)


@pytest.fixture
def run(tmp_path):
    """Checks the class `Spec` of a source text on an unbounded network, and replays the traces."""

    def check_text(text, constants=None, **options):
        model = load(tmp_path, text).Spec(**constants or {})
        result = check(model, **{"unbounded_network": True, "deadlock": False, "engine": "python"} | options)
        assert_replays(model, result)
        return result

    return check_text
