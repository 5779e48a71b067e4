"""A spec means the same to every consumer, however its annotations are written and whichever Python runs it.

The expected values are literals, so that the runs on different interpreters are compared with each other too.
"""

import sys
from pathlib import Path
from typing import Any

import pytest
from attrs import frozen

from checker.api import prove
from checker.compiler.compile_model import compile_model
from checker.engine.declare import declare
from checker.engine.reference.system import ReferenceSystem
from checker.engine.search.budget import Budget, Meter
from checker.engine.search.search import Checks, ExhaustiveSearch
from checker.frontend.lint import lint
from checker.lang.errors import SpecError
from checker.result.difference import Difference
from checker.result.result import Counts, Evidence
from checker.tools.assumptions.relax import assumptions_of
from checker.tools.diff.diff import ComparisonRequest, compare_versions
from checker.tools.diff.versions import two_versions
from checker.tools.mutate.mutants import mutants_of, mutated
from impl.codec import Codec, Malformed
from tests.compiler.interpreter.system import InterpretedSystem
from tests.lang import styles as sources
from tests.lang.styles import Style, styles
from tests.one_search import check
from tests.programs.oracles import reachable


@frozen
class Spec:
    """A spec with one invariant that holds and one that is violated; `counts` are those with symmetry."""

    name: str
    holds: str
    violated: str
    counts: Counts

    @property
    def text(self) -> str:
        return getattr(sources, self.name.upper())


SPECS = [
    Spec("aliases", "known", "never_refused", Counts(11, 35, 4, 18)),
    Spec("generics", "remembered", "one_has_waited", Counts(5, 9, 5, 8)),
    Spec("defaults", "agree", "even", Counts(3, 13, 2, 5)),
    Spec("protocol", "asked_first", "unanswered", Counts(10, 16, 7, 16)),
    Spec("forward_references", "bounded", "served_once", Counts(7, 22, 5, 12)),
]


def cases(*names: str, last_style_only: bool = False) -> Any:
    return pytest.mark.parametrize(
        ("spec", "style"),
        [
            pytest.param(spec, style, id=f"{spec.name}-{style}")
            for spec in SPECS
            if not names or spec.name in names
            for style in styles()[-1 if last_style_only else 0 :]
        ],
    )


every_style = pytest.mark.parametrize("style", styles(), ids=str)


def assert_verdicts(spec: Spec, model: Any, engine: Any) -> None:
    result = check(model, engine=engine, keep_going=True, deadlock=False, workers=1)
    assert (result.engine, result.states) == (engine, spec.counts)
    assert [prop.name for prop in result.violated] == [spec.violated]
    assert result[spec.holds].holds


@cases()
def test_python_engine(spec: Spec, style: Style, tmp_path: Path) -> None:
    model = style.load(tmp_path, spec.text)()
    assert_verdicts(spec, model, "python")
    assert (declare(model).notes, lint(declare(model))) == ((), ())


@cases()
def test_compiled_program(spec: Spec, style: Style, tmp_path: Path) -> None:
    """The IR, which the native engine and the prover start from, has the states that CPython finds."""
    declaration = declare(style.load(tmp_path, spec.text)())
    systems = ReferenceSystem(declaration), InterpretedSystem(compile_model(declaration))
    python, compiled = (ExhaustiveSearch(system, Checks(), Meter(Budget())).run() for system in systems)
    assert (compiled.distinct, compiled.generated) == (spec.counts.represented, python.generated)


@cases(last_style_only=True)
def test_native_engine(spec: Spec, style: Style, tmp_path: Path) -> None:
    assert_verdicts(spec, style.load(tmp_path, spec.text)(), "native")


@cases("aliases", "generics", "defaults")
def test_prover(spec: Spec, style: Style, tmp_path: Path) -> None:
    model = style.load(tmp_path, spec.text)()
    result = prove(model, properties=[spec.holds], method="induction", deadlock=False)
    assert result[spec.holds].verdict.evidence is Evidence.PROVED


@cases("generics", "protocol")
def test_mutants(spec: Spec, style: Style, tmp_path: Path) -> None:
    """Methods of a generic class are rewritten into a class that is not generic."""
    cls = style.load(tmp_path, spec.text)
    mutants = mutants_of(cls)
    assert len(mutants) == {"generics": 4, "protocol": 6}[spec.name]
    declaration = declare(mutated(cls, mutants[:1])())
    systems = ReferenceSystem(declaration), InterpretedSystem(compile_model(declaration))
    python, compiled = (
        ExhaustiveSearch(system, Checks(), Meter(Budget(max_states=40))).run() for system in systems
    )
    assert python.generated == compiled.generated


@cases("protocol")
def test_assumptions(spec: Spec, style: Style, tmp_path: Path) -> None:
    assumptions = {one.name: one for one in assumptions_of(style.load(tmp_path, spec.text)())}
    assert [*assumptions] == ["lossy", "duplicating", "crashes", "restarts", "asked"]


@cases()
def test_codec(spec: Spec, style: Style, tmp_path: Path) -> None:
    model = style.load(tmp_path, spec.text)()
    names = vars(sys.modules[type(model).__module__])
    node = names["Node"]
    codec = Codec({node(1): "a", node(2): "b"})
    states = list(reachable(declare(model), 20))
    kind = names.get("Whole") or (names["State"][node] if spec.name == "generics" else names.get("State"))
    if spec.name == "protocol":
        states, kind = [names["Ping"](), names["Pong"]()], names["Message"]
    for state in states:
        assert codec.unpack(codec.pack(state, kind), kind) == state
    with pytest.raises(Malformed):
        codec.value({"unknown": 1}, kind)


def compare_files(style: Style, folder: Path, text: str, old: str, new: str) -> Difference:
    assert old in text
    files = style.write(folder, text, "old"), style.write(folder, text.replace(old, new), "new")
    return compare_versions(*two_versions(*map(str, files)), ComparisonRequest(()))


@cases("aliases", "generics")
def test_diff_finds_no_change_in_a_copy(spec: Spec, style: Style, tmp_path: Path) -> None:
    text = spec.text.replace(f"@always\n    def {spec.violated}", f"@sometimes\n    def {spec.violated}")
    difference = compare_files(style, tmp_path, text, "class Made(", "# A comment.\nclass Made(")
    assert (difference.exit_code, difference.same_steps, difference.methods) == (0, True, ())


@every_style
def test_diff_sees_a_change_inside_an_alias(style: Style, tmp_path: Path) -> None:
    text = sources.ALIASES.replace("reply: Reply) -> Next", "reply: Sent) -> Next").replace(
        "def first(", "+type Sent = Granted\n-Sent = Granted\n\ndef first("
    )
    difference = compare_files(style, tmp_path, text, "Sent = Granted", "Sent = Reply")
    assert difference.exit_code == 1
    assert [one.name for one in difference.properties if one.outcome == "lost"] == ["never_refused"]


@every_style
def test_lint_sees_through_aliases(style: Style, tmp_path: Path) -> None:
    text = sources.ALIASES.replace("s.round == self.rounds or", "s.round == self.rounds or node == reply or")
    (warning,) = lint(declare(style.load(tmp_path, text)()))
    assert "`node == reply` is always false" in warning


@every_style
def test_a_member_reached_through_an_alias_turns_symmetry_off(style: Style, tmp_path: Path) -> None:
    text = (
        "from typing import get_args\n+type Maybe = Node | None\n-Maybe = Node | None\n"
        + sources.ALIASES.replace(
            "return s.seen <= self.every(Event)",
            'return not s.inbox[get_args(getattr(Maybe, "__value__", Maybe))[0](2)]',
        )
    )
    result = check(style.load(tmp_path, text)(), engine="python", keep_going=True, deadlock=False)
    assert (result.symmetry, result["known"].holds) == (None, False)


@every_style
def test_a_vacuous_invariant_of_a_generic_model_gets_its_warning(style: Style, tmp_path: Path) -> None:
    text = sources.GENERICS.replace("not s.owner.holds(node) or node in", "not len(s.past) > 2 or node in")
    result = check(style.load(tmp_path, text)(), properties=["remembered"], engine="python", deadlock=False)
    assert any("remembered" in warning for warning in result.warnings)


TEMPLATE = """
if TYPE_CHECKING:
    from decimal import Decimal

{definitions}

@frozen
class State:
    x: {field}

@frozen
class Made(Model[State]):
    nodes: Size[Node] = 2

    @initial
    def start(self, x: {field}) -> State:
        return State(x)

    @action
    def stay(self, s: State, y: {parameter}) -> State:
        return State(s.x) if self.allows(y) else s

    def allows(self, y: {helper}) -> bool:
        return y == y
"""


def small_spec(
    definitions: str = "", field: str = "bool", parameter: str = "bool", helper: str = "bool"
) -> str:
    return TEMPLATE.format(definitions=definitions, field=field, parameter=parameter, helper=helper)


def alias(value: str) -> str:
    return f"+type X = {value}\n-X = {value}"


def refusal(style: Style, folder: Path, text: str) -> tuple[str, str]:
    """The code of the error, and the source text that it points at."""
    with pytest.raises(SpecError) as raised:
        declare(style.load(folder, text)())
    problem = raised.value.problem
    assert problem.at is not None
    line = style.source(text).splitlines()[problem.at.line - 1]
    return problem.code, line[problem.at.column - 1 : (problem.at.end or 0) - 1]


@pytest.mark.parametrize(
    ("value", "code"),
    [
        ("float", "type/unsupported"),
        ("Annotated[bool, Between(0, 1)]", "bound/misplaced"),
        ("Annotated[bool | None, MaxLen(1)]", "bound/misplaced"),
        ("Annotated[int, Between(0, 1)] | bool", "type/ambiguous-union"),
        ('frozenset["Decimal"]', "type/unknown-name"),
        ('Optional["Missing"]', "type/unknown-name"),
    ],
)
@every_style
def test_an_alias_is_refused_like_its_value(style: Style, value: str, code: str, tmp_path: Path) -> None:
    assert refusal(style, tmp_path, small_spec(alias(value), field="X")) == (code, "x: X")
    assert refusal(style, tmp_path, small_spec(alias(value), parameter="X")) == (code, "y: X")


@every_style
def test_a_record_may_not_change_the_durability_of_an_inherited_field(style: Style, tmp_path: Path) -> None:
    text = f"""{sources.PROTOCOL.replace("class Made(", "class Base(")}
@frozen
class Forgetful(Server):
    asked: Volatile[bool]

@frozen
class Forgets(Pings[Forgetful]):
    def boot(self, me: Node) -> Forgetful:
        return extend(super().boot(me), Forgetful)

@frozen
class Made(Forgets, Base, Cluster[Node, Forgetful, Message, Timer]):
    pass
"""
    assert refusal(style, tmp_path, text) == ("protocol/changed-field", "asked: Volatile[bool]")


@every_style
def test_a_variant_without_its_decorator_is_refused(style: Style, tmp_path: Path) -> None:
    text = (
        small_spec().replace("class Made(", "class Base(") + "\nclass Made(Base):\n    lossy: bool = True\n"
    )
    assert refusal(style, tmp_path, text) == ("model/not-frozen", "Made")


@every_style
def test_unquoted_forward_references(style: Style, tmp_path: Path) -> None:
    text = sources.FORWARD_REFERENCES.replace('Model["State"]', "Model[State]").replace('"', "")
    assert_verdicts(SPECS[-1], style.load(tmp_path, text)(), "python")


@pytest.mark.parametrize("hint", ["Decimal", "Decimal | None", "Annotated[frozenset[Node], Capcity(1)]"])
@every_style
def test_an_undefined_name_is_refused_where_the_type_is_needed(
    style: Style, hint: str, tmp_path: Path
) -> None:
    assert refusal(style, tmp_path, small_spec(field=hint)) == ("type/unknown-name", f"x: {hint}")
    assert refusal(style, tmp_path, small_spec(parameter=hint)) == ("type/unknown-name", f"y: {hint}")


@every_style
def test_a_helper_may_use_a_name_that_only_type_checkers_know(style: Style, tmp_path: Path) -> None:
    text = sources.GENERICS.replace("one: T, other: T", "one: Unknown, other: T").replace(
        "item: T) -> bool", "item: Unknown) -> bool"
    )
    cls = style.load(tmp_path, text)
    assert_verdicts(SPECS[1], cls(), "python")
    assert compile_model(declare(mutated(cls, mutants_of(cls)[-1:])())).actions
    assert assumptions_of(cls()) == []


@pytest.mark.parametrize("style", [style for style in styles() if not style.future], ids=str)
def test_a_bound_is_evaluated_where_the_method_is_defined(style: Style, tmp_path: Path) -> None:
    text = small_spec("top = 1", parameter="Annotated[int, Between(0, top)]") + "\ntop = 5\n"
    assert declare(style.load(tmp_path, text)()).actions[0].parameters[0].type.count() == 2
