"""logctl acl: the catalogue's commands, and export."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

import typer

from logctl.admin.catalogue.acl import PATTERN_FILTER, acl_filter
from logctl.cli.shell.command import cluster_command
from logctl.cli.shell.documents import DocumentForm, write_document
from logctl.cli.shell.output import Format
from logctl.cli.shell.registered import Arguments, add_noun, with_arguments_of

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session


AnyPattern = Annotated[
    str, typer.Option("--pattern", *PATTERN_FILTER.aliases, metavar=PATTERN_FILTER.value, help=PATTERN_FILTER.help)
]


def register(app: typer.Typer) -> None:
    """Add `logctl acl`."""
    acl = add_noun(app, "acl", subgroups={"preset": "Grant or revoke the ACLs that an application or operator needs."})
    acl.command("export")(export_command)


@cluster_command
@with_arguments_of("acl", "revoke", ("principal", "topic", "group"))
def export_command(
    session: Session, wanted: Arguments, pattern: AnyPattern = "any", form: DocumentForm = Format.YAML
) -> None:
    """Print ACLs as YAML or JSON, for `logctl acl import` or `logctl state apply`.

    \b
    Example:
      logctl acl export > acls.yaml
    """
    from logctl.admin.acls.acls import list_rules

    rules = list_rules(session.cluster, acl_filter(wanted, pattern), session.deadline)
    write_document({"acls": [rule._asdict() for rule in rules]}, form)
