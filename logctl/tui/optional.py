"""Views of what only some clusters offer: where this one does not, a sentence stands in place of the rows."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from logctl.common.errors import OperationFailed
from logctl.tui.data.collect import PolledSource, ReadItems
from logctl.tui.data.sources import read_rows
from logctl.tui.read_view import ReadView

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

_WITHOUT_AUTHORIZER = "SECURITY_DISABLED"


def optional_source(name: str, api: str, interval_s: float, read: str) -> PolledSource:
    """The source of a registered read that needs an API. Where the cluster does not offer the API, there are no items,
    and the fact `lacking` says so."""

    def read_or_say(session: Session, visible: Sequence[str]) -> ReadItems:
        from logctl.client.capabilities import CAPABILITIES
        from logctl.client.connection.link import NotOffered

        try:
            return read_rows(session, read)
        except NotOffered:
            since = CAPABILITIES[api].since
            return ReadItems(
                (), facts={"lacking": f"this cluster does not support {name} (added in Apache Kafka {since})"}
            )
        except OperationFailed as error:
            if error.kafka_name != _WITHOUT_AUTHORIZER:
                raise
            return ReadItems((), facts={"lacking": error.hint})

    return PolledSource(name, interval_s, read_or_say)


def service_source(name: str, interval_s: float, read: str, lacking: str, **arguments: Any) -> PolledSource:
    """The source of a registered read that needs a service. Where none is known, there are no items, and the fact
    `lacking` is the given text."""

    def read_or_explain(session: Session, visible: Sequence[str]) -> ReadItems:
        from logctl.admin.contexts.service_kinds import NoService

        try:
            return read_rows(session, read, **arguments)
        except NoService:
            return ReadItems((), facts={"lacking": lacking})

    return PolledSource(name, interval_s, read_or_explain)


class OptionalView(ReadView):
    """A view whose first source is an `optional_source`."""

    def notice(self) -> str:
        return self.store.fact(self.sources()[0].name, "lacking") or super().notice()
