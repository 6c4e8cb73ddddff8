"""logctl token: list delegation tokens."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

import typer

from logctl.admin.access.token_listing import LISTED, token_item
from logctl.admin.listings.listing import View
from logctl.cli.shell.command import reading
from logctl.cli.shell.registered import add_changes

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session


def register(app: typer.Typer) -> None:
    """Add `logctl token`."""
    token = typer.Typer(no_args_is_help=True, help="List, create, renew and expire delegation tokens.")
    token.command("list")(list_command)
    token.command("ls", hidden=True)(list_command)
    add_changes(token, "token")
    app.add_typer(token, name="token")


@reading(LISTED)
def list_command(
    session: Session,
    owner: Annotated[str | None, typer.Option(metavar="PRINCIPAL", help="Only the tokens of this owner.")] = None,
) -> View:
    """List the delegation tokens that you may see, the first to expire at the top. Secrets are not shown.

    Replaces kafka-delegation-tokens --describe.

    \b
    Example:
      logctl token list --owner User:ann
    """
    from logctl.admin.access.tokens import list_tokens

    cluster_id = session.cluster.refresh(session.deadline).cluster_id
    tokens = sorted(list_tokens(session.cluster, session.deadline).values(), key=lambda one: one.expiry_timestamp)
    items = [item for item in map(token_item, tokens) if owner in (None, item["owner"])]
    return LISTED.view(items, cluster_id=cluster_id)
