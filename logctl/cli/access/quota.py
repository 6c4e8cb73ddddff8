"""logctl quota: list, describe, set and unset what users, clients and addresses may do; quotas from and to files."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Any, Final

import typer

from logctl.admin.access.quota_listing import (
    DESCRIBED,
    EXPLAINED,
    LISTED,
    DescribedQuota,
    described_limit,
    entity_parts,
    explained_limit,
    quota_item,
)
from logctl.admin.listings.listing import View
from logctl.cli.shell import output
from logctl.cli.shell.command import reading, talking
from logctl.cli.shell.documents import DocumentForm, write_document
from logctl.cli.shell.output import Format
from logctl.cli.shell.registered import Arguments, add_changes, with_arguments_of

if TYPE_CHECKING:
    from logctl.admin.access.quotas import Quota
    from logctl.admin.contexts.session import Session

_WHOSE: Final = ("user", "client", "ip", "user_defaults", "client_defaults", "ip_defaults")


def register(app: typer.Typer) -> None:
    """Add `logctl quota`."""
    quota = typer.Typer(no_args_is_help=True, help="List and change the quotas of users, client ids and addresses.")
    quota.command("list")(list_command)
    quota.command("ls", hidden=True)(list_command)
    quota.command("describe")(describe_command)
    quota.command("explain")(explain_command)
    quota.command("export")(export_command)
    add_changes(quota, "quota", {"set": set_flags, "unset": unset_flags})
    app.add_typer(quota, name="quota")


@reading(LISTED)
@with_arguments_of("quota", "set", _WHOSE)
def list_command(session: Session, whose: Arguments) -> View:
    """List quotas; each option leaves only those that name it. Most limits hold per broker, not for the cluster.

    Replaces kafka-configs --describe --entity-type users, clients or ips.

    \b
    Example:
      logctl quota list --user alice
    """
    items = [quota_item(quota) for quota in _found(session, whose)]
    return LISTED.view(items, cluster_id=session.cluster.cluster_id)


@reading(DESCRIBED)
@with_arguments_of("quota", "set", _WHOSE)
def describe_command(session: Session, whose: Arguments) -> View:
    """Show quotas limit by limit, with what each limit counts and whether it holds per broker.

    Replaces kafka-configs --describe --entity-type users, clients or ips.

    \b
    Example:
      logctl quota describe --user alice -o wide
    """
    items: list[DescribedQuota] = [
        {
            "name": str(quota.subject),
            "entity": entity_parts(quota),
            "limits": [described_limit(key, value) for key, value in quota.limits.items()],
        }
        for quota in _found(session, whose)
    ]
    return DESCRIBED.view(items, cluster_id=session.cluster.cluster_id)


@reading(EXPLAINED)
@with_arguments_of("quota", "set", ("user", "client", "ip"))
def explain_command(session: Session, whose: Arguments) -> View:
    """Show which quota applies to a client or an address, those it shadows, and how much of it is used.

    Without --user the client is ANONYMOUS, as every client without a login. Only logctl nodes report rates.

    \b
    Example:
      logctl quota explain --user alice --client reports
    """
    from logctl.admin.access.quota_explanations import explain, names_of, observe
    from logctl.admin.access.quotas import list_quotas, principal_warnings

    names = names_of(whose["user"], whose["client"], whose["ip"])
    for warning in principal_warnings(whose["user"]):
        session.front_end.warn(warning)
    session.cluster.refresh(session.deadline)
    quotas = list_quotas(session.cluster, session.deadline)
    observed, failures = observe(session.cluster, names, session.deadline)
    items = [explained_limit(one) for one in explain(quotas, names, observed)]
    return EXPLAINED.view(items, failures, cluster_id=session.cluster.cluster_id)


def set_flags(
    arguments: dict[str, Any],
    *,
    add_config: Annotated[str | None, typer.Option("--add-config", metavar="LIMIT=VALUE,...", hidden=True)] = None,
) -> dict[str, Any]:
    """Limits as kafka-configs takes them."""
    return {**arguments, "limits": [*(arguments["limits"] or ()), *_split(add_config)]}


def unset_flags(
    arguments: dict[str, Any],
    *,
    delete_config: Annotated[str | None, typer.Option("--delete-config", metavar="LIMIT,...", hidden=True)] = None,
) -> dict[str, Any]:
    """Names of limits as kafka-configs takes them."""
    return {**arguments, "limits": [*(arguments["limits"] or ()), *_split(delete_config)]}


def _split(text: str | None) -> list[str]:
    return [part for part in (text or "").split(",") if part.strip()]


@talking
def export_command(session: Session, form: DocumentForm = Format.YAML) -> None:
    """Write all quotas as a document that `quota import` reads, and that can stand in a state file.

    \b
    Example:
      logctl quota export > quotas.yaml
    """
    from logctl.admin.access.quotas import list_quotas
    from logctl.admin.state.export import quota_document

    quotas = list_quotas(session.cluster, session.deadline)
    write_document({"quotas": [quota_document(quota) for quota in quotas]}, form)


# -- output ------------------------------------------------------------------------------------------------------------


def _found(session: Session, whose: Arguments) -> list[Quota]:
    from logctl.admin.access.quotas import list_quotas, parts_of
    from logctl.client.names import or_near

    named = parts_of(**whose)
    session.cluster.refresh(session.deadline)
    quotas = list_quotas(session.cluster, session.deadline)
    found = [quota for quota in quotas if quota.subject.has(named)]
    if quotas and not found:
        there = {name for quota in quotas for _, name in quota.subject.parts if name is not None}
        output.note(or_near("no quota matches", [name for _, name in named if name is not None], there))
    return found


