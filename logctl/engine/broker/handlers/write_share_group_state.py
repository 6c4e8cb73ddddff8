"""WriteShareGroupState (85), versions 0 to 1: store changes of share partitions, for their leader.

The start offset never falls. Where ranges overlap, the higher delivery count wins, and then the higher state. Old
epochs get FENCED_LEADER_EPOCH or FENCED_STATE_EPOCH. The response waits until the change is durable.
"""

from __future__ import annotations

from logctl.engine.broker.shares.state.serving import handle, refused

__all__ = ["handle", "refused"]

API_KEY = 85
VERSIONS = (0, 1)
