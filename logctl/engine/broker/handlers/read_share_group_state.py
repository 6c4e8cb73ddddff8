"""ReadShareGroupState (84), version 0: the stored state of share partitions, for their leader.

The leader epoch is stored, and earlier leaders then get FENCED_LEADER_EPOCH. State that was not initialized gets
INVALID_REQUEST.
"""

from __future__ import annotations

from logctl.engine.broker.shares.state.serving import handle, refused

__all__ = ["handle", "refused"]

API_KEY = 84
VERSIONS = (0, 0)
