"""Whether a node serves streams groups."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker


def require_streams_groups(broker: Broker) -> None:
    """Raise WireError UNSUPPORTED_VERSION, with the reason, unless the protocol is enabled."""
    if "streams" not in broker.groups.settings.protocols:
        reason = "group.coordinator.rebalance.protocols lacks 'streams'"
    elif broker.image.features.get("streams.version", 0) < 1:
        reason = "the cluster's feature streams.version is 0, and must be raised to 1"
    else:
        return
    raise WireError(errors.UNSUPPORTED_VERSION, f"The streams group protocol is disabled: {reason}")
