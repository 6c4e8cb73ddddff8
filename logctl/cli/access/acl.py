"""logctl acl: list, grant and revoke access, whole presets of it, and ACLs from and to files."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Final

import typer

from logctl.admin.access.acl_listing import EXPLAINED, LISTED, acl_item, explained_item
from logctl.admin.listings.listing import View
from logctl.cli.shell import output
from logctl.cli.shell.command import reading, talking
from logctl.cli.shell.documents import DocumentForm, write_document
from logctl.cli.shell.output import Format
from logctl.cli.shell.registered import Arguments, add_changes, with_arguments_of

if TYPE_CHECKING:
    from logctl.admin.access.acl_rules import Filter
    from logctl.admin.contexts.session import Session


_WHO: Final = ("principal", "deny_principal", "host", "operation", "permission")
_ON: Final = ("topic", "group", "cluster", "transactional_id", "delegation_token", "user_principal")
AnyPattern = Annotated[
    str,
    typer.Option(
        "--pattern",
        "--resource-pattern-type",
        metavar="any|literal|prefixed|match",
        help="Which patterns: any of exactly this name, or with match all that affect the name.",
    ),
]


def register(app: typer.Typer) -> None:
    """Add `logctl acl`."""
    acl = typer.Typer(no_args_is_help=True, help="List, grant and revoke access (ACLs), one by one or as presets.")
    acl.command("list")(list_command)
    acl.command("ls", hidden=True)(list_command)
    acl.command("explain")(explain_command)
    acl.command("export")(export_command)
    preset = typer.Typer(no_args_is_help=True, help="Grant what a producer or a consumer needs, or revoke it again.")
    acl.add_typer(preset, name="preset")
    add_changes(acl, "acl")
    app.add_typer(acl, name="acl")


@reading(LISTED)
@with_arguments_of("acl", "revoke", (*_WHO, *_ON))
def list_command(session: Session, wanted: Arguments, pattern: AnyPattern = "any") -> View:
    """List ACLs; each option leaves only those that match it.

    Replaces kafka-acls --list.

    \b
    Example:
      logctl acl list --topic orders --pattern match
    """
    from logctl.admin.access.acl_rules import Filter
    from logctl.admin.access.acls import list_rules, no_match

    chosen = _filter(wanted, pattern)
    session.cluster.refresh(session.deadline)
    every = list_rules(session.cluster, Filter(), session.deadline)
    rules = [rule for rule in every if chosen.matches(rule)]
    if every and not rules:
        output.note(no_match(chosen, every))
    return LISTED.view([acl_item(rule) for rule in rules], cluster_id=session.cluster.cluster_id)


@reading(EXPLAINED)
@with_arguments_of("acl", "revoke", ("principal", "host", "operation", *_ON))
def explain_command(session: Session, wanted: Arguments) -> View:
    """Show whether a principal may do something: the ACL that decides, those it shadows, and how to turn the answer.

    Without --host the answer is unknown where it depends on the client's address.

    \b
    Example:
      logctl acl explain --principal User:alice --operation read --topic orders
    """
    from logctl.admin.access.access_settings import read_settings
    from logctl.admin.access.acl_arguments import operations_of, resources_of
    from logctl.admin.access.acl_explanations import cases_of, explain
    from logctl.admin.access.acl_rules import Filter
    from logctl.admin.access.acls import list_rules

    resources = resources_of(**{name: wanted[name] for name in _ON})
    cases = cases_of(wanted["principal"], wanted["host"], operations_of(wanted["operation"]), resources)
    session.cluster.refresh(session.deadline)
    rules = list_rules(session.cluster, Filter(), session.deadline)
    settings = read_settings(session.cluster, session.deadline)
    items = [explained_item(explain(rules, case, settings)) for case in cases]
    return EXPLAINED.view(items, cluster_id=session.cluster.cluster_id)


@talking
@with_arguments_of("acl", "revoke", ("principal", "topic", "group"))
def export_command(
    session: Session, wanted: Arguments, pattern: AnyPattern = "any", form: DocumentForm = Format.YAML
) -> None:
    """Write ACLs as a document that `acl import` reads, and that can stand in a state file.

    \b
    Example:
      logctl acl export > acls.yaml
    """
    from logctl.admin.access.acls import list_rules

    rules = list_rules(session.cluster, _filter(wanted, pattern), session.deadline)
    write_document({"acls": [rule._asdict() for rule in rules]}, form)


def _filter(wanted: Arguments, pattern: str) -> Filter:
    """Which rules the arguments mean. Raises UsageError."""
    from logctl.admin.access.acl_arguments import filter_of, resources_of

    return filter_of(
        [*wanted["principal"], *wanted.get("deny_principal", ())],
        wanted.get("host", ()),
        wanted.get("operation", ()),
        resources_of(**{name: wanted[name] for name in _ON if name in wanted}),
        pattern,
        wanted.get("permission"),
    )


