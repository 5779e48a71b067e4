"""The explorer's pictures and captions for atomic commitment. No protocol or property depends on them.

The specs get these hooks when they are defined, so this module recognises their messages by class name and treats their states as `Any`.
"""

from collections.abc import Collection
from typing import Any

from checker.lang.views import (
    Banner,
    Cell,
    Grid,
    Hub,
    Message,
    Picture,
    Role,
    Tone,
    TracePrefix,
    TraceStep,
    format_value,
)

STATUS = {
    "none": "working",
    "start-2PC": "collecting votes",
    "yes": "uncertain",
    "prepared": "uncertain",
    "commit": "committed",
    "abort": "aborted",
}
"""The status of a site for each log record or phase that is not a status itself."""

TONES: dict[str, Tone] = {
    "collecting votes": "active",
    "uncertain": "warn",
    "committable": "warn",
    "blocked": "bad",
    "committed": "good",
}


def status_of(record: Any) -> str:
    """Return the status of a site with this phase or last log record."""
    return STATUS.get(format_value(record), format_value(record))


def draw_site(name: Any, status: str, *, is_down: bool = False) -> Cell:
    """A site with its status."""
    if is_down:
        return Cell(f"{name} is down", f"on its disk: {status}", "muted")
    return Cell(name, status, TONES.get(status, "plain"))


def draw_verdict(statuses: Collection[str]) -> Banner | None:
    """State the outcome, if all sites have one or two of them disagree."""
    if "committed" in statuses and "aborted" in statuses:
        return Banner("Atomicity is violated: one site has committed and another has aborted.", "bad")
    if set(statuses) in ({"committed"}, {"aborted"}):
        return Banner(f"All have {next(iter(statuses))}.", "good")
    return None


def draw_sites(
    statuses: dict[Any, str], coordinator: Any, down: Collection[Any], links: dict[Any, Any]
) -> Picture:
    """Draw a coordinator above its participants, with the role of each."""
    others = [site for site in statuses if site != coordinator]
    center = Cell("no coordinator yet", tone="muted")
    if coordinator is not None:
        center = draw_site(f"coordinator {coordinator}", statuses[coordinator], is_down=coordinator in down)
    roles = [
        Role(
            site,
            "coordinator" if site == coordinator else "participant",
            *(("down", "muted") if site in down else (status, TONES.get(status, "plain"))),
        )
        for site, status in statuses.items()
    ]
    spokes = [draw_site(site, statuses[site], is_down=site in down) for site in others]
    return [
        *roles,
        Hub(center, spokes, [links.get(site) for site in others]),
        draw_verdict(statuses.values()),
    ]


def draw_resource_managers(phases: Any) -> list[Role]:
    """The role of each resource manager."""
    return [
        Role(rm, "participant", status_of(p), TONES.get(status_of(p), "plain")) for rm, p in phases.items()
    ]


# -- two-phase commit -----------------------------------------------------------------------------


def draw_transaction_commit(model: Any, s: Any) -> Picture:
    """The phase of each resource manager."""
    rows = {rm: Cell(phase, tone=TONES.get(status_of(phase), "plain")) for rm, phase in s.phase.items()}
    return [Grid(rows, title="Resource managers"), draw_verdict([phase.value for phase in s.phase.values()])]


def draw_two_phase_commit(model: Any, s: Any, trace: TracePrefix) -> Picture:
    """The transaction manager, and the votes that it has."""
    voters = {m.rm for m in s.sent if hasattr(m, "rm")}
    links = [
        Cell("yes received", tone="good") if rm in s.heard else "yes sent" if rm in voters else None
        for rm in s.phase
    ]
    status = "collecting votes" if s.decision is None else status_of(s.decision)
    center = draw_site("coordinator", status)
    statuses = {rm: status_of(phase) for rm, phase in s.phase.items()}
    hub = Hub(center, [draw_site(*item) for item in statuses.items()], links)
    roles = [Role("tm", "coordinator", status, center.tone), *draw_resource_managers(s.phase)]
    return [*roles, *map(_draw_delivery, trace.steps[-1:]), hub, draw_verdict(statuses.values())]


def _draw_delivery(step: TraceStep) -> Message | None:
    rm = step.arguments.get("rm")
    return {
        "tm_receives_prepared": Message(rm, "tm", "vote yes"),
        "rm_learns_commit": Message("tm", rm, "COMMIT"),
        "rm_learns_abort": Message("tm", rm, "ABORT"),
    }.get(step.action)


CAPTIONS = {
    "prepares": "{rm} prepares",
    "decides_to_commit": "{rm} commits",
    "decides_to_abort": "{rm} aborts",
    "rm_prepares": "{rm} prepares and votes yes: it can no longer abort by itself",
    "rm_chooses_to_abort": "{rm} aborts by itself",
    "rm_learns_commit": "{rm} learns the decision and commits",
    "rm_learns_abort": "{rm} learns the decision and aborts",
    "tm_receives_prepared": "The coordinator receives the yes vote of {rm}",
    "tm_commits": "The coordinator decides to commit",
    "tm_aborts": "The coordinator decides to abort",
    "leader_sends_1a": "A leader takes over the vote of {rm}, with ballot {b}",
    "leader_sends_2a": "With promises from {quorum}, the leader proposes a vote for {rm} in ballot {b}",
    "leader_decides": "A leader announces the outcome: {outcome}",
    "acceptor_sends_1b": "{a} promises ballot {b} for the vote of {rm}",
    "acceptor_sends_2b": "{a} accepts “{v}” as the vote of {rm} in ballot {b}",
    "client_asks": "A client asks {n} to coordinate the transaction",
    "site_votes_yes": "{n} votes yes",
    "coordinator_commits": "Coordinator {n} has all votes, and commits",
    "site_aborts": "{n} aborts",
    "site_learns": "{n} learns the decision: {outcome}",
    "site_acknowledges": "{n} acknowledges that the transaction is over",
    "site_forgets": "{n} deletes its record of the transaction",
    "site_gives_up_the_end": "{n} gives up on ending the transaction, and keeps its record",
    "site_presumes_abort": "{n} has forgotten the transaction, and answers a late inquiry with abort",
}
"""The caption of each action, with its arguments in braces."""


def describe_step(model: Any, step: TraceStep) -> str | None:
    """Describe a step of any model that is not a cluster."""
    return CAPTIONS.get(step.action, "").format(
        **{name: format_value(v) for name, v in step.arguments.items()}
    )


def draw_two_phase_sites(model: Any, w: Any, trace: TracePrefix) -> Picture:
    """The coordinator and the participants, which are blocked if no operational site can learn the decision."""
    coordinator = next((step.node for step in trace.steps if step.command is not None), None)
    statuses = {site: status_of(local.log) for site, local in w.nodes.items()}
    counted = {step.sender for step in trace.steps if getattr(step.message, "yes", False)}
    voters = {site for s in trace.states for site in s.nodes if format_value(s.nodes[site].log) == "yes"}
    links = {
        site: Cell("voted yes", tone="good") if site in counted else "yes not received" for site in voters
    }
    up = [site for site in statuses if site not in w.down]
    in_flight = [*(packet.message for packet in w.in_flight), *(m for link in w.links.values() for m in link)]
    if (
        not up
        or any(statuses[site] != "uncertain" for site in up)
        or any(hasattr(m, "outcome") for m in in_flight)
    ):
        return draw_sites(statuses, coordinator, w.down, links)
    banner = Banner(
        f"Blocked: every running site has voted yes, and must wait for {coordinator} to recover.", "bad"
    )
    return [*draw_sites(statuses | dict.fromkeys(up, "blocked"), coordinator, w.down, links), banner]


def label_message(model: Any, m: Any) -> str | None:
    """Label a message of two- or three-phase commit."""
    match type(m).__name__:
        case "Vote":
            return "vote yes" if m.yes else "vote no"
        case "Decision":
            return str(m.outcome.value).upper()
    labels = {"VoteReq": "vote?", "DecisionReq": "decision?", "StateReq": "state?", "PreCommit": "PRE-COMMIT"}
    return labels.get(type(m).__name__)


def describe_site_step(model: Any, step: TraceStep) -> str | None:
    """Describe a site's step in two- or three-phase commit."""
    me, peer, m = step.node, step.sender, step.message
    if step.command is not None:
        return f"A client asks {me} to commit. As the coordinator, it asks the others for their votes"
    if m is None and step.timer is None:
        return None
    old, new = (status_of(s.nodes[me].log) for s in (step.before, step.after))
    decides = {"committed": "commits", "aborted": "aborts"}.get(new) if new != old else None
    if m is None:
        if decides:
            return f"{me} times out and {decides}"
        is_three_phase = hasattr(step.before.nodes[me], "line")
        return f"{me} times out, and " + (
            "goes on without the silent site" if is_three_phase else "asks the others for the decision"
        )
    match type(m).__name__:
        case "VoteReq" if new == "uncertain" != old:
            return f"{me} votes yes, and is uncertain until it learns the decision"
        case "VoteReq":
            return f"{me} is asked for its vote, but is already {old}"
        case "Vote" | "HowFar":
            reply = label_message(model, m) or m.value
            return f"{me} receives “{reply}” from {peer}" + (f", and {decides}" if decides else "")
        case "Decision" if decides:
            return f"{me} learns the decision from {peer}, and {decides}"
        case "DecisionReq":
            answer = (
                "has not voted, so it aborts"
                if decides
                else "knows it"
                if new in {"committed", "aborted"}
                else "does not know it either"
            )
            return f"{peer} asks for the decision, and {me} {answer}"
    return None


def draw_forgotten_outcomes(model: Any, s: Any) -> Picture:
    """What each site still has in its log, and how often it has applied the transaction."""
    rows = {}
    for site, record in s.log.items():
        status = "forgotten" if model.is_over(s, site) and record is None else status_of(record)
        ends = {"working": None, "prepared": "acknowledged", "committed": "ended", "aborted": "given up"}
        applied = Cell(s.moved[site], tone="bad" if s.moved[site] > 1 else "plain")
        rows[site] = [Cell(status, tone=TONES.get(status, "plain")), ends.get(s.end[site].value), applied]
    return [Grid(rows, ["transaction", "its end", "times applied"])]


# -- three-phase commit and Paxos Commit ----------------------------------------------------------


def draw_three_phase_sites(model: Any, w: Any, trace: TracePrefix) -> Picture:
    """The latest coordinator, and the state of each site."""
    coordinators = [n for s in trace.states for n, local in s.nodes.items() if model.coordinates(n, local)]
    coordinator = coordinators[-1] if coordinators else None
    statuses = {
        site: "committable"
        if status_of(local.log) == "uncertain" and site in local.committable
        else status_of(local.log)
        for site, local in w.nodes.items()
    }
    heard = () if coordinator is None else w.nodes[coordinator].heard
    return draw_sites(statuses, coordinator, w.down, dict.fromkeys(heard, "replied"))


def draw_paxos_commit(model: Any, s: Any) -> Picture:
    """One instance of Paxos for the vote of each resource manager."""

    def draw_cast(cast: Any) -> Cell | None:
        if cast.val is None:
            return Cell("promised", f"ballot {cast.mbal}", "muted") if cast.mbal else None
        return Cell(cast.val, f"ballot {cast.bal}", color=3 if cast.val.value == "prepared" else 5)

    statuses = [status_of(phase) for phase in s.phase.values()]
    rows = {"status": [Cell(status, tone=TONES.get(status, "plain")) for status in statuses]}
    accepted = {a: [draw_cast(s.cast[a][rm]) for rm in s.phase] for a in s.cast}
    outcomes = sorted(m.outcome.value for m in s.msgs if hasattr(m, "outcome"))
    announced = Banner(f"A leader has announced: {' and '.join(outcomes)}.") if outcomes else None
    return [
        *draw_resource_managers(s.phase),
        *(Role(a, "acceptor") for a in s.cast),
        Grid({**rows, **accepted}, [f"vote of {rm}" for rm in s.phase]),
        draw_verdict(statuses) or announced,
    ]


HOOKS = {
    "ForgottenOutcomes": {"picture": draw_forgotten_outcomes, "caption": describe_step},
    "PaxosCommit": {"picture": draw_paxos_commit, "caption": describe_step},
    "ThreePhaseCommitSites": {
        "picture": draw_three_phase_sites,
        "caption": describe_site_step,
        "message_label": label_message,
    },
    "TransactionCommit": {"picture": draw_transaction_commit, "caption": describe_step},
    "TwoPhaseCommit": {"picture": draw_two_phase_commit, "caption": describe_step},
    "TwoPhaseCommitSites": {
        "picture": draw_two_phase_sites,
        "caption": describe_site_step,
        "message_label": label_message,
    },
}
"""The methods that each spec of this family gets, by class name."""
