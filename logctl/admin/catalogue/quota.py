"""List and change the quotas of users, client ids and IP addresses."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Any, Final, TypedDict

from logctl.admin.catalogue.read_registry import RowsFact, arguments_of, read
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.listing import View
from logctl.admin.quotas.listing import (
    DESCRIBED,
    EXPLAINED,
    LISTED,
    DescribedQuota,
    ListedQuota,
    described_limit,
    entity_parts,
    explained_limit,
    quota_item,
)

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.contexts.session import Session
    from logctl.admin.quotas.quotas import Quota

User = Annotated[str | None, Argument("The user that the quota applies to.", "NAME")]
Client = Annotated[str | None, Argument("The client id that the quota applies to.", "ID", also=("--client-id",))]
Address = Annotated[str | None, Argument("The IP address that the quota applies to.", "ADDRESS")]
UserDefaults = Annotated[bool, Argument("Select the default quota for users.")]
ClientDefaults = Annotated[bool, Argument("Select the default quota for client ids.")]
AddressDefaults = Annotated[bool, Argument("Select the default quota for IP addresses.")]

_ENTITY: Final = ("user", "client", "ip", "user_defaults", "client_defaults", "ip_defaults")


# -- reads -------------------------------------------------------------------------------------------------------------


class QuotaFacts(TypedDict):
    name: str
    user: Annotated[str | None, "null if the quota has no such part; '<default>' for the default entity"]
    client: str | None
    ip: str | None
    limits: dict[str, float]


def _quota_facts(row: ListedQuota) -> QuotaFacts:
    parts = {part["type"]: "<default>" if part["name"] is None else part["name"] for part in row["entity"]}
    user, client, ip = map(parts.get, ("user", "client-id", "ip"))
    return {"name": row["name"], "user": user, "client": client, "ip": ip, "limits": row["limits"]}


@read(
    LISTED,
    example="--user alice",
    shares=arguments_of("quota", "set", *_ENTITY),
    fact=RowsFact("quotas", QuotaFacts, _quota_facts),
)
def list_(session: Session, **entity: Any) -> View:
    """List quotas, optionally filtered by user, client id or IP address. Most limits apply per broker.

    Replaces kafka-configs --describe --entity-type users, clients or ips.
    """
    items = [quota_item(quota) for quota in _found(session, entity)]
    return LISTED.view(items)


@read(DESCRIBED, example="--user alice -o wide", shares=arguments_of("quota", "set", *_ENTITY))
def describe(session: Session, **entity: Any) -> View:
    """Show each limit of a quota, with what the limit measures and whether it applies per broker.

    Replaces kafka-configs --describe --entity-type users, clients or ips.
    """
    items: list[DescribedQuota] = [
        {
            "name": str(quota.subject),
            "entity": entity_parts(quota),
            "limits": [described_limit(key, value) for key, value in quota.limits.items()],
        }
        for quota in _found(session, entity)
    ]
    return DESCRIBED.view(items)


@read(EXPLAINED, example="--user alice --client reports")
def explain_(session: Session, *, user: User = None, client: Client = None, ip: Address = None) -> View:
    """Show which quota applies to a client or IP address, which quotas it overrides, and the current usage.

    Without --user, the user is ANONYMOUS, as for every unauthenticated client. Only logctl nodes report usage.
    """
    from logctl.admin.quotas.explanations import explain, names_of
    from logctl.admin.quotas.quotas import list_quotas, user_meant
    from logctl.admin.quotas.unmatchable import quota_mismatches
    from logctl.client.admin.quotas import quota_usage

    user = user and user_meant(user)
    names = names_of(user, client, ip)
    for mismatch in quota_mismatches([("user", user), ("client-id", client)]):
        session.front_end.warn(mismatch.reason)
    session.cluster.refresh(session.deadline)
    quotas = list_quotas(session.cluster, session.deadline)
    observed, failures = quota_usage(session.cluster, names, session.deadline)
    items = [explained_limit(one) for one in explain(quotas, names, observed)]
    return EXPLAINED.view(items, failures, cluster_id=session.cluster.cluster_id)


def _found(session: Session, entity: Mapping[str, Any]) -> list[Quota]:
    from logctl.admin.quotas.quotas import Subject, list_quotas, parts_of
    from logctl.client.names import or_near

    named = parts_of(**entity)
    quotas = list_quotas(session.cluster, session.deadline)
    meant = Subject(tuple(named)).as_meant.parts
    found = [quota for quota in quotas if quota.subject.has(named) or quota.subject.has(meant)]
    if quotas and not found:
        there = {name for quota in quotas for _, name in quota.subject.parts if name is not None}
        session.front_end.note(or_near("no quota matches", [name for _, name in named if name is not None], there))
    return found


# -- changes -----------------------------------------------------------------------------------------------------------


@change(
    actions="quota.change",
    risk=Risk.DISRUPTIVE,
    example={"limits": {"producer_byte_rate": "10MiB", "consumer_byte_rate": "20MiB"}, "user": "alice"},
    restricted_by=("user", "client"),
)
def set_(
    limits: Annotated[
        Mapping[str, str],
        Argument(
            "The quota limits to set, such as producer_byte_rate=10MiB or request_percentage=200. The value 'none' "
            "removes a limit.",
            "LIMIT=VALUE",
            missing="no quota limit was given",
        ),
    ],
    *,
    user: User = None,
    client: Client = None,
    ip: Address = None,
    user_defaults: UserDefaults = False,
    client_defaults: ClientDefaults = False,
    ip_defaults: AddressDefaults = False,
) -> Operation:
    """Set quota limits for a user, a client id, a user with a client id, or an IP address.

    Replaces kafka-configs --alter --add-config.
    """
    from logctl.admin.acls.name_mismatch import refuse_certain
    from logctl.admin.quotas.quotas import ChangeQuota, RemoveQuota, parse_limit, parts_of, subject_of
    from logctl.admin.quotas.unmatchable import quota_mismatches

    typed = subject_of(parts_of(user, client, ip, user_defaults, client_defaults, ip_defaults))
    if set(limits.values()) == {"none"}:
        return RemoveQuota(typed, tuple(limits))
    refuse_certain(quota_mismatches(typed.as_meant.parts))
    values = {key: None if text == "none" else parse_limit(key, text) for key, text in limits.items()}
    return ChangeQuota(typed.as_meant, values)


@change(
    actions="quota.change",
    risk=Risk.DISRUPTIVE,
    example={"limits": ["producer_byte_rate"], "user": "alice"},
    restricted_by=("user", "client", "limits"),
)
def unset(
    limits: Annotated[
        tuple[str, ...],
        Argument("The quota limits to remove, such as producer_byte_rate. Default: the whole quota.", "LIMIT"),
    ] = (),
    *,
    user: User = None,
    client: Client = None,
    ip: Address = None,
    user_defaults: UserDefaults = False,
    client_defaults: ClientDefaults = False,
    ip_defaults: AddressDefaults = False,
) -> Operation:
    """Remove quota limits from a user, a client id, a user with a client id, or an IP address.

    Replaces kafka-configs --alter --delete-config.
    """
    from logctl.admin.quotas.quotas import RemoveQuota, parts_of, subject_of

    subject = subject_of(parts_of(user, client, ip, user_defaults, client_defaults, ip_defaults))
    return RemoveQuota(subject, limits)


@change(actions="quota.change", risk=Risk.DISRUPTIVE, example={"file": "quotas.yaml"})
def import_(
    file: Annotated[str, Argument("A YAML or JSON file with a `quotas` list; '-' reads stdin.", "FILE")],
) -> Unresolved:
    """Set the quotas from a file written by `logctl quota export`. Limits that are not in the file are kept."""
    from logctl.admin.state.imports import ImportQuotaFile

    return ImportQuotaFile(file)
