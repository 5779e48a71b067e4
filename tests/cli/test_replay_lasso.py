"""`quorate replay` of lassos: the loop must replay and close, and the property is evaluated on the whole behaviour."""

import json

import pytest


@pytest.fixture
def lock(specs):
    return f"{specs / 'lock.py'}:Lock"


@pytest.fixture
def lasso_file(quorate, lock, tmp_path):
    """A trace file with a lasso in which one client keeps taking the lock while the other waits."""
    file = tmp_path / "lasso.json"
    assert quorate("check", lock, "--property", "served", "--save-trace", file).exit_code == 1
    return file


def read_json(file):
    return json.loads(file.read_text())


def edit_json(file, change):
    """Change a JSON file in place and return its path."""
    data = read_json(file)
    change(data)
    file.write_text(json.dumps(data))
    return file


def test_a_lasso_is_replayed_and_its_loop_shown_again(quorate, lock, lasso_file, golden):
    result = quorate("replay", lock, lasso_file)
    assert result.exit_code == 0
    golden("replay/lasso.txt", result.stdout)


def test_the_loop_that_is_shown_has_the_recorded_steps(quorate, lock, lasso_file):
    data = read_json(lasso_file)
    lines = quorate("replay", lock, lasso_file).stdout.splitlines()
    loop_start = lines.index(f"the loop begins in state {data['loop']} and repeats forever")
    actions = [step["action"] for step in data["steps"]][data["loop"] + 1 :]
    action_names = [
        line.split()[1].partition("(")[0] for line in lines[loop_start + 1 : loop_start + 1 + len(actions)]
    ]
    assert action_names == actions


def test_a_lasso_that_is_no_longer_fair_names_the_broken_assumption(quorate, specs, lasso_file):
    """Under strong fairness the lasso is still a behaviour, but not a counterexample."""
    result = quorate("replay", f"{specs / 'lock.py'}:PatientLock", lasso_file)
    assert (
        "`served` is false of this behaviour, but the behaviour is unfair, so it is not a counterexample"
        in result.stdout
    )
    assert "it breaks strong fairness of grant(c" in result.stdout
    assert result.exit_code == 0


def test_a_lasso_that_no_longer_refutes_its_property_says_so(quorate, lock, lasso_file):
    """No client ever requests the lock, so none starves."""
    edit_json(lasso_file, lambda data: data.update(steps=data["steps"][:1], loop=0))
    assert quorate("replay", lock, lasso_file).stdout == (
        "it stays in state 0 forever\n"
        "`served` is true of this behaviour\n"
        "PASS: the trace is a behaviour of Lock: 0 steps replayed (this checks the trace, not the property)\n"
    )


def test_stuttering_while_a_fair_action_is_enabled_is_unfair(quorate, lock, lasso_file):
    edit_json(lasso_file, lambda data: data.update(steps=data["steps"][:2], loop=1))
    result = quorate("replay", lock, lasso_file)
    assert "it stays in state 1 forever" in result.stdout
    assert "it breaks weak fairness of grant(c" in result.stdout


def test_a_loop_that_does_not_close_is_reported_with_what_differs(quorate, lock, lasso_file, golden):
    edit_json(lasso_file, lambda data: data["steps"].pop())
    result = quorate("replay", lock, lasso_file)
    assert result.exit_code == 1
    golden("replay/open-loop.txt", result.stdout)


def test_a_loop_diverges_at_a_step_that_the_spec_does_not_allow(quorate, lock, lasso_file):
    edit_json(lasso_file, lambda data: data["steps"][-1].update(action="release", arguments={"c": "c1"}))
    result = quorate("replay", lock, lasso_file)
    last = len(read_json(lasso_file)["steps"]) - 1
    assert f"it diverges at step {last} of {last}" in result.stdout
    assert result.exit_code == 1


@pytest.mark.parametrize("loop", [-1, 99, "3", True, 1.5, []])
def test_an_invalid_loop_index_is_a_call_error(quorate, lock, lasso_file, loop):
    result = quorate("replay", lock, edit_json(lasso_file, lambda data: data.update(loop=loop)))
    assert result.stderr.startswith("error[replay/no-trace]")
    assert f"its loop begins at {json.dumps(loop)}" in result.stderr
    assert (result.exit_code, result.stdout) == (2, "")


def test_a_lasso_cannot_contain_a_stuttering_step(quorate, tmp_path):
    """A loop whose only step leaves the state unchanged is the same as stopping."""
    spec = tmp_path / "idle.py"
    spec.write_text(IDLE)
    step = {"arguments": {}, "state": {"on": False}}
    trace = tmp_path / "idle.json"
    trace.write_text(json.dumps({"steps": [{"action": None, **step}, {"action": "wait", **step}], "loop": 0}))
    result = quorate("replay", spec, trace)
    assert "wait() changes nothing, so it cannot be a step of a lasso" in result.stdout
    assert "no action is enabled" not in result.stdout
    assert result.exit_code == 1
    data = read_json(trace)
    trace.write_text(json.dumps({**data, "loop": None}))
    assert quorate("replay", spec, trace).exit_code == 0


IDLE = """
from checker.lang import Model, action, always, frozen, initial


@frozen
class State:
    on: bool


@frozen
class Idle(Model[State]):
    @initial
    def start(self) -> State:
        return State(False)

    @action
    def wait(self, s: State) -> State | None:
        return s

    @always
    def is_off(self, s: State) -> bool:
        return not s.on
"""


def test_a_result_keeps_its_lasso(quorate, lock, tmp_path):
    """A JSON result can be replayed like a trace file."""
    file = tmp_path / "result.json"
    quorate("check", lock, "--format", "json", "--output", file)
    assert "repeats forever" in quorate("replay", lock, file, "--property", "served").stdout


# -- lassos of refinements ------------------------------------------------------------------------


def record_and_replay(quorate, specs, tmp_path, recorded_by, model, change=None):
    """Record a lasso that refutes the refinement of `recorded_by`, and replay it under `model`."""
    file = tmp_path / "light.json"
    spec = specs / "light.py"
    options = ("--property", "as_light", "--no-deadlock", "--save-trace", file)
    assert quorate("check", f"{spec}:{recorded_by}", *options).exit_code == 1
    if change is not None:
        edit_json(file, change)
    return quorate("replay", f"{spec}:{model}", file)


@pytest.mark.parametrize("model", ["Battery", "IdleBattery"])
def test_a_fair_lasso_that_breaks_abstract_fairness_refutes_the_refinement(
    quorate, specs, tmp_path, model, golden
):
    """The lasso loops or stutters immediately. All its steps are steps of the abstract model."""
    result = record_and_replay(quorate, specs, tmp_path, model, model)
    assert result.exit_code == 0
    assert "is true" not in result.stdout
    golden(f"replay/refinement-{model}.txt", result.stdout)


def test_a_lasso_that_the_model_forbids_does_not_refute_its_refinement(quorate, specs, tmp_path):
    """Stuttering immediately is unfair to the action `charges`."""
    result = record_and_replay(quorate, specs, tmp_path, "IdleBattery", "Battery")
    assert (
        "`as_light` is false of this behaviour, but the behaviour is unfair, so it is not a counterexample"
        in result.stdout
    )
    assert "it breaks weak fairness of charges" in result.stdout


def test_a_lasso_that_keeps_abstract_fairness_satisfies_the_refinement(quorate, specs, tmp_path):
    """The lamp is lit and stays lit."""

    def lit(data):
        states = [(False, 0), (False, 1), (False, 2), (True, 0), (True, 1), (True, 2)]
        actions = [None, "charges", "charges", "lights", "charges", "charges"]
        data["steps"] = [
            {"action": action, "arguments": {}, "state": {"on": on, "charge": charge}}
            for action, (on, charge) in zip(actions, states, strict=True)
        ]
        data["loop"] = len(states) - 1

    result = record_and_replay(quorate, specs, tmp_path, "IdleBattery", "IdleBattery", lit)
    assert result.stdout.splitlines()[-2] == "`as_light` is true of this behaviour"


def test_a_fairness_lasso_does_not_refute_the_steps_of_a_refinement(quorate, specs, tmp_path):
    result = record_and_replay(
        quorate, specs, tmp_path, "Battery", "Battery", lambda data: data.update(property="as_light.steps")
    )
    assert result.stdout.splitlines()[-2] == "`as_light.steps` is true of this behaviour"


@pytest.mark.parametrize(
    ("model", "message"),
    [
        ("FlashingBattery", "`as_light` is false for the initial state"),
        ("BlinkingBattery", "`as_light` is false for step 1"),
    ],
)
def test_a_lasso_is_refuted_at_the_first_step_that_the_abstract_model_lacks(
    quorate, specs, tmp_path, model, message
):
    """All steps are checked, not only the last one, and they are checked before fairness."""
    on = model == "FlashingBattery"

    def charged(data):
        data["steps"] = [
            {"action": action, "arguments": {}, "state": {"on": on, "charge": charge}}
            for action, charge in ((None, 0), ("charges", 1), ("charges", 2))
        ]
        data["loop"] = 2

    result = record_and_replay(quorate, specs, tmp_path, "Battery", model, charged)
    assert result.stdout.splitlines()[-2] == message
