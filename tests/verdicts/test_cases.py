"""Small specs that invite a false pass, a false alarm or a crash, each with the exit code that is right for it."""

from pathlib import Path

import pytest
from click.testing import CliRunner

from checker.cli.app import group

FOLDER = Path(__file__).parent / "cases"
DIFF = "diff {}:Old {}:New"

CASES = [  # the file, the command, its exit code, and a part of its output
    ("cap_coupon_cents", "check {}", 1, "at_most_two_uses is violated"),
    ("cap_coupon_cents", "prove {}", 1, "at_most_two_uses is violated"),
    ("cap_audit_list", "check {}", 1, "never_oversold is violated"),
    ("hang_polling_locks", "check {}", 1, "deadlock_freedom is violated"),
    ("limit_clock_horizon", "check {}", 3, "Clock(horizon=4)"),
    ("limit_ttl_without_tick", "check {}", 3, "never expires"),
    ("limit_handler_never_runs", "check {}", 3, "never runs"),
    ("selected_at_end_vacuous", "check {} --property total_is_two --verbose", 1, "processes_end"),
    ("exception_errno_lost", "check {}", 1, "charged_once is violated"),
    ("exception_errno_lost", "prove {}", 2, "errno"),
    ("gather_filter_sees_task", "check {}", 1, "one_mail is violated"),
    ("gather_filter_sees_task", "prove {}", 2, "gather"),
    ("skipped_log_attribute", "check {}", 2, "AttributeError"),
    ("identity_across_await", "check {}", 1, "no_alarm is violated"),
    ("delay_none_hangs", "check {}", 1, "deadlock_freedom is violated"),
    ("dict_changed_by_helper", "check {}", 2, "pending"),
    ("order_two_dicts", "check {}", 1, "same_order is violated"),
    ("alias_snapshot", "check {}", 2, "state/shared-object"),
    ("alias_snapshot", "prove {}", 2, "state/shared-object"),
    ("row_method_raises", "check {}", 0, "PASS"),
    ("redis_keys_expire_together", "check {}", 1, "no_process_fails is violated"),
    ("redis_zero_ttl", "check {}", 1, "no_process_fails is violated"),
    ("table_blind_writes", "check {}", 1, "Conflict"),
    ("pg_insert_waits_for_update", "check {}", 1, "deadlock_freedom is violated"),
    ("sync_client", "check {}", 3, "blocking calls"),
    ("sync_client", "check {} --engine asyncio", 3, "blocking calls"),
    ("sync_client", "prove {}", 3, "blocking calls"),
    ("mutate_or_guard", "mutate {} --jobs 1", 3, "`s.owner is None or s.expired` → `True`"),
    ("table_no_snapshot", "check {}", 0, "PASS"),
    ("diff_longer_lease", DIFF, 3, "exclusive still fails with clock.horizon="),
    ("diff_retries_by_known_constant", DIFF, 3, "saved still fails with timeouts="),
    ("diff_restart_dropped", DIFF, 3, "restart"),
    ("diff_unknown_property", DIFF, 3, "is_consistent"),
    ("diff_weakened_no_walks", DIFF, 1, "lags_by_one"),
    ("diff_assert_behind_flag", DIFF, 3, "s.inside == 1"),
    ("diff_old_version_raises", "diff {}:Before {}:After", 0, "fixed: current_exists"),
    ("larger_bounds_assigned_constant", "check {}", 0, "PASS"),
    (
        "net_any_crashes_lost_ack",
        "check {} --unbounded-network --any-crashes",
        1,
        "client_is_told is violated",
    ),
    ("net_duplicate_masks_burst", "check {} --unbounded-network", 1, "buffer_fits is violated"),
    (
        "net_duplicate_masks_burst",
        "check {} --unbounded-network --no-larger-bounds --strict",
        3,
        "not decided",
    ),
    ("net_full_outbox_at_start", "check {} --unbounded-network --no-deadlock", 1, "no_poison is violated"),
    ("fifo_in_flight", "check {} --engine native --no-larger-bounds", 3, "is always empty"),
    ("fifo_in_flight", "prove {}", 3, "is always empty"),
    ("native_truncate_log", "check {} --verbose", 0, "engine native"),
    ("budget_without_annotation", "check {}", 2, "timeouts: int"),
    ("list_unpack_called_unordered", "check {} --strict --verbose", 0, "symmetry over Client"),
    ("proof_compare_false_state", "prove {}", 2, "not compared field by field"),
    ("proof_compare_false", "prove {} --any-size", 2, "not compared field by field"),
    ("proof_compare_false", "check {} -c clients=5 --engine native", 2, "not compared field by field"),
    ("proof_alias_batch", "prove {} --any-size", 3, "two places"),
    ("proof_errno_small", "prove {} --any-size", 1, "no_needless_failover is violated"),
    ("proof_errno_subclass", "prove {} --any-size", 1, "workers=6"),
    ("proof_default_factory", "prove {} --any-size --no-deadlock", 2, "error"),
    ("prove_list_of_ids_crash", "prove {}", 0, "PASS"),
    ("prove_wal_crash", "prove {}:After --method induction", 0, "PASS"),
]


def run(*arguments):
    return CliRunner().invoke(group, list(map(str, arguments)), prog_name="quorate")


@pytest.mark.parametrize(("name", "command", "exit_code", "text"), CASES)
def test_verdict(name, command, exit_code, text, monkeypatch):
    if name in ("diff_longer_lease", "diff_weakened_no_walks"):  # neither needs more clients or faults
        monkeypatch.setattr("checker.tools.diff.larger_systems.list_instances", lambda _: [])
    result = run(*(word.format(FOLDER / f"{name}.py") for word in command.split()))
    assert result.exit_code == exit_code, result.output
    assert text in " ".join(result.output.split())


@pytest.mark.parametrize(
    ("name", "conclusion"),
    [("cap_audit_list", "`never_oversold` is false"), ("hang_polling_locks", "the last state is a deadlock")],
)
def test_a_saved_counterexample_replays(name, conclusion, tmp_path):
    spec, trace = FOLDER / f"{name}.py", tmp_path / "trace.json"
    assert run("check", spec, "--save-trace", trace).exit_code == 1
    replayed = run("replay", spec, trace)
    assert replayed.exit_code == 0, replayed.output
    assert conclusion in replayed.output
