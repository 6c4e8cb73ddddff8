"""The allowed delays of groups, which the API shares with the shell, the dashboard and the exporter."""

from __future__ import annotations

from collections.abc import Sequence

from logctl.admin.lag.delay_commands import ListedDelay, list_delays, set_delay, unset_delay
from logctl.api.commands import Commands
from logctl.api.messages import hints_in_tracebacks
from logctl.api.values import OMITTED, Duration, Names, plain_value, selection


class GroupDelays(Commands):
    """The allowed delays of groups. A shared cluster or this machine stores them, and a change needs no plan."""

    @hints_in_tracebacks()
    def list(self, groups: Names = OMITTED) -> Sequence[ListedDelay]:
        """List the allowed delays of the groups with these names or patterns, or of all groups."""
        with self._sessions.open() as session:
            return list_delays(session, selection("groups", groups))

    @hints_in_tracebacks()
    def set(self, group: str, delay: Duration, *, reason: str = "") -> ListedDelay:
        """Declare at once how old the group's oldest unread record may be."""
        with self._sessions.open() as session:
            return set_delay(session, group, str(plain_value("delay", delay)), reason)

    @hints_in_tracebacks()
    def unset(self, group: str) -> None:
        """Remove the group's allowed delay at once."""
        with self._sessions.open() as session:
            unset_delay(session, group)
