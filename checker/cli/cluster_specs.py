"""Clusters that run a spec: `quorate cluster request` and `state`, and what `init` and the tests share."""

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from checker.cli.streams import Command, reports

if TYPE_CHECKING:
    import httpx

    from checker.tools.validate.worlds import InvariantCheck
    from impl.cluster.settings import Settings

SHOWN_STEPS = 20
"""The number of steps shown before a violated invariant."""
REFUSAL_NOTE = (
    "A node refuses a request if its handler changes nothing and sends nothing, for example because it is not "
    "the leader. `quorate cluster state` shows the state that the handler saw."
)

as_json = click.option("--json", "as_json", is_flag=True, help="Print the nodes' responses as JSON.")
instance = click.option("--instance", default="", help="The protocol instance, if the service runs several.")


def resolve_service(
    name: str,
    constants: Sequence[str],
    nodes: Sequence[str],
    folder: Path,
    records: Mapping[str, Any] | None = None,
) -> tuple[str, Callable[[Settings], None]]:
    """Return the service for `--service NAME`, and a function that adds its files to a new cluster in `folder`.

    The nodes of a spec begin with the `records` of an export, if any are given.

    Raises:
        CallError, SpecError: if the name is neither a service nor a spec that can run on these nodes.
    """
    from functools import partial

    from attrs import evolve

    from checker.lang.errors import CallError, suggestion
    from impl.cluster import settings
    from impl.services.assembly import NodeConfig
    from impl.services.registry import SERVICES, SPEC, assemble, check_service

    if name in SERVICES:
        check_service(name, len(nodes))
        if not constants:
            return name, lambda cluster: None
        if name != "quorum-register":
            raise click.UsageError(f"-c sets a constant of a spec, and `{name}` is a built-in service")
        spec = settings.SpecSettings(constants=tuple(constants))
        # Assembling a node checks the constants.
        assemble(name, NodeConfig(nodes[0], tuple(nodes), {}, settings.Timing(), "", spec=spec))
        return name, lambda cluster: settings.write(folder, evolve(cluster, spec=spec))
    from checker.frontend.search_bounds import lift_search_bounds
    from checker.library.node_specs import find_tracking_obstacle, list_assumptions
    from checker.tools.validate.worlds import first_world, seed_states
    from impl.services.generic.from_spec import prepare

    try:
        plan = prepare(name, constants, nodes)
    except CallError as error:
        if error.problem.code != "call/unknown-spec":
            raise
        raise CallError(
            "cluster/no-service",
            f"there is no service `{name}`",
            why="--service takes a built-in service, the id of a node protocol in `quorate list`, or file.py[:Class].",
            instead=suggestion(name, SERVICES),
        ) from error
    protocol = plan.checked
    seeds = {} if records else seed_states(protocol, first_world(protocol))
    for bound in lift_search_bounds(protocol)[1]:
        click.echo(
            f"warning: `{bound}` still limits the nodes, since they do more than compare it. Raise it with -c",
            err=True,
        )
    for assumption in list_assumptions(protocol):
        click.echo(f"warning: real nodes do not guarantee what the model assumes: {assumption}", err=True)
    if obstacle := find_tracking_obstacle(protocol):
        click.echo(f"warning: each step will compare the whole state, because {obstacle}", err=True)
    return SPEC, partial(plan.install, folder, seeds, records=records or {})


def format_violation(check: InvariantCheck) -> str:
    """Format a violated invariant, with the last steps that changed a node before it."""
    from checker.frontend.display.escaping import escape
    from checker.tools.validate.nodes import diff_fields
    from impl.services.generic.notation import format_value

    lines = [f"the invariant {check.violated} is violated after these changes:"]
    if len(check.trace) > SHOWN_STEPS:
        lines.append(f"  ({len(check.trace) - SHOWN_STEPS:,} earlier changes)")
    for me, event, before, after in check.trace[-SHOWN_STEPS:]:
        changes = (f"{name} = {format_value(value)}" for name, value in diff_fields(before, after).items())
        lines += [f"  {me} {_format_event(event):.200}", f"      {'; '.join(changes):.300}"]
    return "\n".join(map(escape, (*lines, *check.why)))


def _format_event(event: Any) -> str:
    from checker.lang import Receive, Request, Start, Timeout
    from impl.services.generic.notation import format_value

    match event:
        case Receive(sender, message):
            return f"receives from {sender} {format_value(message)}"
        case Timeout(timer):
            return f"times out: {format_value(timer)}"
        case Request(command):
            return f"accepts {format_value(command)}"
    return "restarts" if isinstance(event, Start) else str(event)


def _send(folder: Path, node: str, method: str, path: str, **request: Any) -> httpx.Response:
    """Send one request to one node.

    Raises:
        Unanswered: if the node does not answer.
        CallError: if the cluster's service has no generic routes.
    """
    from checker.lang.errors import CallError
    from impl.cluster.client import Client, is_unknown_path

    with Client(folder, patience_s=1, node=node) as client:
        response = client.persist(method, path, again=method == "GET", **request)
    if is_unknown_path(response):
        raise CallError(
            "cluster/other-service",
            f"this cluster runs `{client.service}`, which has its own commands",
            instead="Use this command on a cluster from `quorate cluster init --service SPEC`.",
        )
    return response


@click.command("request", cls=Command)
@click.argument("text", metavar="REQUEST")
@click.option("--node", help="Ask only this node. [default: each in turn, until one accepts]")
@instance
@as_json
@click.pass_context
def request(
    ctx: click.Context, /, folder: Path, text: str, node: str | None, instance: str, as_json: bool
) -> None:
    """Submit a request to a protocol, and print the reply.

    REQUEST is written as in the spec, such as 'Delete(Item(d1, 1))', or as JSON. Leave out its `RequestId`: the node
    always assigns a new one, so a request that is sent again is a new request.

    Exit code 0: a node replied, or accepted it and the spec has no replies. 1: it was refused, or its handler failed.
    2: it is not a valid request. 3: no node answered, no reply came, or the outcome is unknown.
    """
    import json

    from checker.frontend.display.escaping import escape
    from impl.cluster import local, settings
    from impl.cluster.client import Unanswered

    try:
        body = {"request": json.loads(text)}
    except ValueError:
        body = {"text": text}
    was_refused = False
    for name in local.select_nodes(settings.read(folder), [node] if node else []):
        try:
            response = _send(folder, name, "POST", "/v1/requests", json=body, params={"instance": instance})
        except Unanswered as error:
            is_unknown = error.done is None
            click.echo(f"{name}: {'the outcome is unknown' if is_unknown else 'not done'}: {error}", err=True)
            if is_unknown:
                ctx.exit(3)
            continue
        answer = response.json()
        if "outcome" not in answer:
            raise _invalid_request_error(answer)
        line = (
            json.dumps({"node": name, **answer}) if as_json else escape(f"{name}: {_format_answer(answer)}")
        )
        click.echo(line, file=reports())
        if answer["outcome"] != "refused":
            ctx.exit(1 if not response.is_success else 3 if "ambiguous" in answer else 0)
        was_refused = True
    if was_refused and not as_json:
        click.echo(REFUSAL_NOTE, err=True)
    ctx.exit(1 if was_refused else 3)


def _format_answer(answer: dict[str, Any]) -> str:
    match answer["outcome"]:
        case "replied":
            return str(answer["text"])
        case "accepted" if answer.get("ambiguous"):
            return f"accepted; the node sent {', '.join(answer['ambiguous'])}, possibly for another request"
        case "accepted":
            return "accepted, no reply"
        case "refused":
            return "refused"
    return f"the handler failed: {answer['error']}"


def _invalid_request_error(answer: dict[str, Any]) -> Exception:
    from checker.lang.errors import CallError

    forms = answer.get("forms")
    return CallError(
        "cluster/bad-request",
        "this is not a valid request",
        why=answer["error"],
        instead=f"Write one of: {'; '.join(forms)}" if forms else "",
    )


@click.command("state", cls=Command)
@instance
@as_json
@click.pass_context
def state(ctx: click.Context, /, folder: Path, names: tuple[str, ...], instance: str, as_json: bool) -> None:
    """Show the protocol state of all nodes, or the named ones.

    Exit code 3: some node did not show its state.
    """
    import json

    from checker.frontend.display.escaping import escape
    from impl.cluster import local, settings
    from impl.cluster.client import Unanswered

    answers = {}
    for name in local.select_nodes(settings.read(folder), names):
        try:
            answers[name] = _send(folder, name, "GET", "/v1/state", params={"instance": instance}).json()
        except Unanswered:
            answers[name] = {"error": "does not answer"}
    lines = []
    for name, answer in answers.items():
        lines.append(f"{name}: {answer['error']}" if "error" in answer else f"{name} ({answer['member']})")
        lines += [f"  {field} = {value}" for field, value in answer.get("text", {}).items()]
        lines += [f"  undelivered reply: {reply}" for reply in answer.get("undelivered", ())]
    click.echo(json.dumps(answers, indent=2) if as_json else "\n".join(map(escape, lines)), file=reports())
    ctx.exit(3 if any("error" in answer for answer in answers.values()) else 0)
