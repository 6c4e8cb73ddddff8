"""Views of what only some clusters offer: where this one does not, a sentence stands in place of the rows."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

from logctl.errors import OperationFailed
from logctl.tui.data.collect import PolledSource, ReadItems
from logctl.tui.view import ResourceView

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

_WITHOUT_AUTHORIZER = "SECURITY_DISABLED"


def optional_source(
    name: str, api: str, interval_s: float, read: Callable[[Session], Sequence[Any]]
) -> PolledSource:
    """A source that needs an API. Where the cluster does not offer it, there are no items, and the fact `lacking` says
    so."""

    def read_or_say(session: Session, visible: Sequence[str]) -> ReadItems:
        from logctl.client.capabilities import CAPABILITIES
        from logctl.client.link import NotOffered

        try:
            return ReadItems(read(session))
        except NotOffered:
            since = CAPABILITIES[api].since
            return ReadItems((), facts={"lacking": f"this cluster has no {name}, as Apache Kafka does since {since}"})
        except OperationFailed as error:
            if error.kafka_name != _WITHOUT_AUTHORIZER:
                raise
            return ReadItems((), facts={"lacking": error.hint})

    return PolledSource(name, interval_s, read_or_say)


class OptionalView(ResourceView):
    """A view whose first source is an `optional_source`."""

    def notice(self) -> str:
        return self.store.fact(self.sources()[0].name, "lacking") or super().notice()
