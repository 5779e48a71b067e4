"""The claims of docs/incidents.md that its commands do not show."""

import subprocess
import sys
from pathlib import Path

from docs.examples.incidents import iceberg, kafka
from tests.one_search import check

ROOT = Path(__file__).resolve().parents[2]


def replica(*epochs: int) -> kafka.Replica:
    """A replica whose log has one record of each given epoch."""
    return kafka.Replica(log=[kafka.Record(epoch, offset) for offset, epoch in enumerate(epochs)])


def test_kip_101_keeps_a_record_of_an_epoch_that_the_leader_lacks() -> None:
    assert kafka.Kip101().truncation(replica(2), replica(1)) == (1, False)
    assert kafka.Kip279().truncation(replica(2), replica(1))[0] == 0


def test_kip_279_queries_again_until_both_logs_have_the_epoch() -> None:
    model, leader = kafka.Kip279(), replica(1, 3, 5)
    assert model.truncation(replica(1, 2, 4), leader) == (2, True)
    assert model.truncation(replica(1, 2), leader) == (1, False)


def test_kip_279_truncates_to_the_shorter_end_of_the_common_epoch() -> None:
    assert kafka.Kip279().truncation(replica(1, 1), replica(1, 2)) == (1, False)
    assert kafka.Kip279().truncation(replica(1, 2), replica(1, 1, 3)) == (1, False)


def test_the_iceberg_bug_needs_a_late_effect() -> None:
    assert check(iceberg.Bug(late=False)).holds


def test_the_iceberg_fix_holds_with_competing_writers() -> None:
    assert check(iceberg.Fix(writers=2)).holds


def test_the_specs_pass_the_strict_type_checker() -> None:
    files = sorted((ROOT / "docs" / "examples" / "incidents").glob("*.py"))
    done = subprocess.run(
        [sys.executable, "-m", "mypy", "--strict", *files], cwd=ROOT, capture_output=True, text=True
    )
    assert done.returncode == 0, done.stdout
