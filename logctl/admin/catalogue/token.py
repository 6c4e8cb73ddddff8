"""List, create, renew and expire delegation tokens."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Annotated, Final, Literal

from logctl.admin.catalogue.read_registry import RowsFact, read
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.listing import View
from logctl.admin.users.token_listing import LISTED, ListedToken, token_item
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation
    from logctl.admin.contexts.session import Session

TokenId = Annotated[str, Argument("The delegation token id, from `logctl token list`.", "TOKEN")]
_LONGEST_MS: Final = 2**62


# -- reads -------------------------------------------------------------------------------------------------------------


@read(LISTED, example="--owner User:ann", fact=RowsFact("tokens", ListedToken))
def list_(
    session: Session,
    *,
    owner: Annotated[str | None, Argument("List only the delegation tokens of this owner.", "PRINCIPAL")] = None,
) -> View:
    """List the delegation tokens that you may see, ordered by expiry time. Secrets are not shown.

    Replaces kafka-delegation-tokens --describe.
    """
    from logctl.client.admin.tokens import list_tokens

    cluster_id = session.cluster.refresh(session.deadline).cluster_id
    tokens = sorted(list_tokens(session.cluster, session.deadline).values(), key=lambda token: token.expires_ms)
    items = [item for item in map(token_item, tokens) if owner in (None, item["owner"])]
    return LISTED.view(items, cluster_id=cluster_id)


# -- changes -----------------------------------------------------------------------------------------------------------


@change(actions="token.create", example={"file": "job.properties", "lifetime": "12h", "renewer": ["User:scheduler"]})
def create(
    file: Annotated[str, Argument("A new file for the token's client properties, readable only by you.", "FILE")],
    *,
    owner: Annotated[
        str | None, Argument("The principal that owns the delegation token. Default: your own principal.", "PRINCIPAL")
    ] = None,
    renewer: Annotated[
        tuple[str, ...], Argument("A principal besides the owner that may renew and expire the token.", "PRINCIPAL")
    ] = (),
    lifetime: Annotated[
        str | None,
        Argument(
            "Maximum lifetime of the delegation token, including renewals, such as 12h. Default and limit: the "
            "brokers' delegation.token.max.lifetime.ms.",
            "DURATION",
        ),
    ] = None,
    mechanism: Annotated[
        Literal["SCRAM-SHA-256", "SCRAM-SHA-512"],
        Argument("SASL mechanism for logging in with the delegation token; the listener must enable it."),
    ] = "SCRAM-SHA-512",
    if_not_exists: Annotated[bool, Argument("Do not fail if FILE already exists; no token is created then.")] = False,
) -> Operation:
    """Create a delegation token: temporary credentials, for example for a batch job.

    Replaces kafka-delegation-tokens --create.
    """
    from logctl.admin.users.tokens import CreateToken

    path = os.path.abspath(os.path.expanduser(file))
    return CreateToken(path, owner, renewer, _period_ms(lifetime), mechanism, if_not_exists)


@change(actions="token.renew", example={"token": "Xk3mJ0a2QeyT8uVw1bZc9A"})
def renew(
    token: TokenId,
    *,
    period: Annotated[
        str | None,
        Argument(
            "Keep the delegation token valid for this long from now. Default and limit: the brokers' "
            "delegation.token.expiry.time.ms.",
            "DURATION",
        ),
    ] = None,
) -> Operation:
    """Extend the expiry time of a delegation token, up to its maximum lifetime.

    Replaces kafka-delegation-tokens --renew.
    """
    from logctl.admin.users.tokens import ChangeTokenExpiry

    return ChangeTokenExpiry("renew", token, _period_ms(period))


@change(actions="token.expire", risk=Risk.DESTRUCTIVE, example={"token": "Xk3mJ0a2QeyT8uVw1bZc9A"})
def expire(
    token: TokenId,
    *,
    after: Annotated[
        str | None,
        Argument(
            "Expire the delegation token after this duration, even if that is later than its present expiry. "
            "Default: immediately.",
            "DURATION",
        ),
    ] = None,
    if_exists: Annotated[bool, Argument("Do not fail if the delegation token does not exist.")] = False,
) -> Operation:
    """Expire a delegation token. Only logctl's nodes close the connections that have logged in with it.

    Replaces kafka-delegation-tokens --expire.
    """
    from logctl.admin.users.tokens import ChangeTokenExpiry

    return ChangeTokenExpiry("expire", token, _period_ms(after), if_exists)


def _period_ms(text: str | None) -> int:
    from logctl.admin.users.tokens import UNSET_MS
    from logctl.common.durations import span_ms

    if text is None:
        return UNSET_MS
    period_ms = span_ms(text)
    if period_ms is None or not 1 <= period_ms < _LONGEST_MS:
        problem = "is not a duration" if period_ms is None else f"is too {'short' if period_ms < 1 else 'long'}"
        raise UsageError(f"the delegation token period {text!r} {problem}", "write a duration such as 30m, 12h or 7d")
    return int(period_ms)
