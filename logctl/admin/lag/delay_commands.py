"""Sets, lists and removes allowed delays, for the shell and the API."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Annotated, Final, TypedDict, cast

from logctl.admin.listings.columns import duration, plain
from logctl.admin.listings.declarations import SCOPE_COLUMNS, DeclarationAuthor, DeclarationScope
from logctl.admin.listings.listing import Listing, OfCluster
from logctl.common.advice import Command
from logctl.common.durations import parse_duration_s
from logctl.common.errors import NotFound, UsageError

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

_LONGEST_DAYS: Final = 3650


class ListedDelay(TypedDict):
    name: Annotated[str, "name of the group"]
    delay_ms: Annotated[int, "how old the group's oldest unread record may be"]
    reason: str
    scope: DeclarationScope
    by: DeclarationAuthor


LISTED_DELAYS: Final = Listing(
    "delays",
    ListedDelay,
    (
        plain("GROUP", "name"),
        duration("ALLOWED-DELAY", "delay_ms"),
        plain("REASON", "reason", prose=True),
        *SCOPE_COLUMNS,
    ),
    also=OfCluster,
)


def set_delay(session: Session, group: str, delay: str, reason: str) -> ListedDelay:
    """Declare the allowed delay of a group, which need not exist yet. Raises LogctlError."""
    from logctl.admin.groups.groups import group_names, unknown_group
    from logctl.admin.journal.declarations import identified_cluster
    from logctl.admin.lag.declared import DELAYS, AllowedDelay
    from logctl.common.patterns import is_pattern

    delay_ms = round(parse_duration_s(delay) * 1000)
    if not 1000 <= delay_ms <= _LONGEST_DAYS * 86_400_000:
        hint = f"give a duration from 1s to {_LONGEST_DAYS}d; {Command('group delay unset')} removes a delay"
        raise UsageError(f"an allowed delay cannot be {delay}", hint)
    if group not in (groups := group_names(session.cluster, session.deadline)):
        if not group or is_pattern(group):
            raise UsageError(f"no group is named {group!r}", "give a group's exact name, not a pattern")
        session.front_end.warn(f"no group is named {group!r} yet; {unknown_group(group, groups).hint}")
    [stored] = DELAYS.add(identified_cluster(session), [AllowedDelay(group, delay_ms, reason)])
    return cast(ListedDelay, stored.item())


def unset_delay(session: Session, group: str) -> None:
    """Remove the allowed delay of a group. Raises NotFound if the group has none."""
    from logctl.admin.journal.declarations import identified_cluster
    from logctl.admin.lag.declared import DELAYS

    delays = DELAYS.read(identified_cluster(session))
    DELAYS.remove(session.cluster, [group])  # fails if the shared delays are unknown
    if group not in delays:
        raise NotFound(f"group {group} has no allowed delay", f"{Command('group delay list')} lists the delays")


def list_delays(session: Session, patterns: Sequence[str]) -> list[ListedDelay]:
    """Return the allowed delays of the groups that match, or all without a pattern."""
    from logctl.admin.journal.declarations import identified_cluster
    from logctl.admin.lag.declared import DELAYS
    from logctl.common.patterns import matches, report_listed

    delays = [cast(ListedDelay, stored.item()) for stored in DELAYS.stored(identified_cluster(session))]
    report_listed(patterns, {delay["name"] for delay in delays}, "group with an allowed delay", session.front_end.warn)
    return [delay for delay in delays if not patterns or matches(delay["name"], patterns)]
