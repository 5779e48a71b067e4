"""Unmodified drivers and ORMs: each race is found, and its fix holds."""

import importlib.util
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context

import pytest

pytestmark = pytest.mark.external

for package in ("asyncpg", "django", "greenlet", "pg8000", "psycopg", "psycopg2", "sqlalchemy", "sqlglot"):
    if importlib.util.find_spec(package) is None:
        pytest.skip(f"needs {package}", allow_module_level=True)

from tests.engine.servers.postgres.apps import check_app  # noqa: E402


@pytest.fixture(scope="module")
def check():
    """Django's settings are global, so the checks run in another process."""
    with ProcessPoolExecutor(1, get_context("spawn")) as pool:
        yield lambda model, **constants: pool.submit(check_app, model, constants).result(timeout=600)


@pytest.mark.parametrize("is_safe", [False, True])
@pytest.mark.parametrize(
    "driver",
    [
        *(
            "psycopg2",
            "psycopg2_named_cursor",
            "pg8000",
            "asyncpg",
            "asyncpg_cursor",
            "sqlalchemy",
            "sqlalchemy_async",
        ),
        *("psycopg", "psycopg_named_cursor", "psycopg_prepared", "psycopg_pipeline", "psycopg_async"),
    ],
)
def test_a_driver_loses_an_update_only_without_a_lock(check, driver, is_safe):
    result = check("drivers.Counter", driver=driver, is_safe=is_safe)
    assert result.violated == ([] if is_safe else ["counts_all"]), result.report
    assert not result.warnings or "cursor" in driver


@pytest.mark.parametrize(("rest", "count"), [("", 1), ("WHERE id = 1", 0), ("ORDER BY id", 0)])
def test_the_first_of_several_rows_has_a_warning(check, rest, count):
    warnings = check("drivers.FirstRow", sql=f"SELECT id FROM counter {rest}").warnings
    assert sum("has no ORDER BY" in warning for warning in warnings) == count


@pytest.mark.parametrize(
    ("case", "lost", "violated"),
    [
        *((case, 0, []) for case in ("for_update", "f_expression", "optimistic", "advisory")),
        *((case, 0, []) for case in ("create_unique", "queue_skip_locked", "blind_retry")),
        *((case, 0, ["rows_are_right"]) for case in ("read_and_save", "advisory_released_early")),
        *((case, 0, ["rows_are_right"]) for case in ("create_not_unique", "queue_unlocked")),
        ("opposite_orders", 0, ["no_process_fails"]),
        ("blind_retry", 1, ["rows_are_right"]),
        ("keyed_retry", 1, []),
    ],
)
def test_django_races(check, case, lost, violated):
    result = check("django_shop.Races", case=case, lost=lost)
    assert result.violated == violated, result.report
    assert not result.warnings


@pytest.mark.parametrize(
    ("after_commit", "lost", "violated"),
    [(True, 0, []), (False, 0, ["no_process_fails"]), (True, 1, ["new_jobs_have_run"])],
)
def test_django_sends_a_job_on_commit(check, after_commit, lost, violated):
    result = check("django_shop.OnCommit", after_commit=after_commit, lost=lost)
    assert result.violated == violated, result.report


@pytest.mark.parametrize("checks_first", [False, True])
def test_django_migrates_and_sets_its_time_zone(check, checks_first):
    result = check("django_shop.SignUp", checks_first=checks_first)
    assert result.violated == ["no_process_fails"] * checks_first, result.report


def test_django_and_the_server_share_a_clock(check):
    result = check("django_shop.Clocks")
    assert not result.violated, result.report
