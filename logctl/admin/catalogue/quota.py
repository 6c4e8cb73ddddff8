"""Changes of quotas."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated

from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved

User = Annotated[str | None, Argument("Of this user.", "NAME")]
Client = Annotated[str | None, Argument("Of this client id.", "ID", also=("--client-id",))]
Address = Annotated[str | None, Argument("Of this address.", "ADDRESS")]
UserDefaults = Annotated[bool, Argument("Of users that have none of their own.")]
ClientDefaults = Annotated[bool, Argument("Of client ids that have none of their own.")]
AddressDefaults = Annotated[bool, Argument("Of addresses that have none of their own.")]


@change(
    risk=Risk.DISRUPTIVE,
    example={"limits": {"producer_byte_rate": "10MiB", "consumer_byte_rate": "20MiB"}, "user": "alice"},
)
def set_(
    limits: Annotated[
        Mapping[str, str],
        Argument("producer_byte_rate=10MiB, request_percentage=200, ...", "LIMIT=VALUE", missing="no limit was named"),
    ],
    *,
    user: User = None,
    client: Client = None,
    ip: Address = None,
    user_defaults: UserDefaults = False,
    client_defaults: ClientDefaults = False,
    ip_defaults: AddressDefaults = False,
) -> Operation:
    """Set limits of a user, a client id, a user with a client id, or an address.

    Replaces kafka-configs --alter --add-config.
    """
    from logctl.admin.access.quotas import ChangeQuota, parse_limit, parts_of, subject_of

    subject = subject_of(parts_of(user, client, ip, user_defaults, client_defaults, ip_defaults))
    return ChangeQuota(subject, {key: parse_limit(key, text) for key, text in limits.items()})


@change(example={"limits": ["producer_byte_rate"], "user": "alice"})
def unset(
    limits: Annotated[tuple[str, ...], Argument("What to take away.", "LIMIT")],
    *,
    user: User = None,
    client: Client = None,
    ip: Address = None,
    user_defaults: UserDefaults = False,
    client_defaults: ClientDefaults = False,
    ip_defaults: AddressDefaults = False,
) -> Operation:
    """Take limits away from a user, a client id, a user with a client id, or an address.

    Replaces kafka-configs --alter --delete-config.
    """
    from logctl.admin.access.quotas import ChangeQuota, parts_of, subject_of

    subject = subject_of(parts_of(user, client, ip, user_defaults, client_defaults, ip_defaults))
    return ChangeQuota(subject, dict.fromkeys(limits))


@change(risk=Risk.DISRUPTIVE, example={"file": "quotas.yaml"})
def import_(
    file: Annotated[str, Argument("YAML or JSON with a list `quotas`; '-' reads stdin.", "FILE")],
) -> Unresolved:
    """Set the quotas of a file, as `quota export` writes it. Limits that it does not name stay as they are."""
    from logctl.admin.state.imports import ImportQuotaFile

    return ImportQuotaFile(file)
