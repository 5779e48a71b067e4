"""`quorate transfer`: move money between banks that run as a cluster."""

from __future__ import annotations

from pathlib import Path

import click

from checker.cli.arguments import Taking
from checker.cli.cluster import folder
from checker.cli.store_answers import serves, unanswered
from checker.cli.streams import reports


@click.command("transfer", cls=Taking, short_help="Transfer money between banks atomically.")
@folder
@click.argument("payer", required=False)
@click.argument("payee", required=False)
@click.argument("amount", type=click.IntRange(1, 10**18 - 1), required=False)
@click.option("--number", metavar="HEX", help="The number of an earlier call whose outcome is unknown.")
@click.pass_context
def command(
    ctx: click.Context,
    folder: Path,
    payer: str | None,
    payee: str | None,
    amount: int | None,
    number: str | None,
) -> None:
    """Move AMOUNT from PAYER to PAYEE, which are accounts like ann@n1; without arguments, show all balances.

    The account `cash` of a bank is where money comes from, and may be overdrawn.  Exit code 0: it is done; 1: it is
    not, at neither end; 3: the outcome is unknown; repeat the call with --number, which never transfers twice.
    """
    from impl.cluster import local, settings
    from impl.cluster.client import Unanswered, reason
    from impl.services.bank.client import BankClient
    from impl.services.bank.ledger import Transfer
    from impl.services.bank.numbers import new_number

    cluster = settings.read(folder)
    serves(cluster.service, "two-phase-bank", "three-phase-bank")
    local.chosen(
        cluster, [account.partition("@")[2] for account in (payer, payee) if account and "@" in account]
    )
    with unanswered(), BankClient(folder) as banks:
        if payer is None:
            silent = _show(banks.balances())
            if silent:
                click.echo(f"no answer from {', '.join(silent)}: {banks.who_runs()}", err=True)
            ctx.exit(3 if silent else 0)
        if payee is None or amount is None:
            raise click.UsageError("say from which account, to which, and how much")
        if number is None:
            number = new_number(Transfer(payer, payee, amount))
        try:
            done = banks.transfer(payer, payee, amount, number)
        except Unanswered as error:
            if error.done is None:
                click.echo(
                    f"To learn how it ends, or have it done after all, add: --number {number}", err=True
                )
            raise
    if done.status_code == 410:
        click.echo(reason(done), err=True)
        ctx.exit(3)
    if done.status_code not in {200, 409}:
        raise click.UsageError(reason(done))
    click.echo(done.json()["outcome"], file=reports())
    if not done.is_success:
        click.echo(
            f"{payer} has too little, or one of the banks did not answer in time: all of them vote", err=True
        )
    ctx.exit(0 if done.is_success else 1)


def _show(banks: dict[str, dict[str, int] | None]) -> list[str]:
    """Print what is in the accounts; returns the banks that do not answer."""
    for account, balance in sorted(item for accounts in banks.values() for item in (accounts or {}).items()):
        click.echo(f"{account:20} {balance:>12}", file=reports())
    return [name for name, accounts in banks.items() if accounts is None]
