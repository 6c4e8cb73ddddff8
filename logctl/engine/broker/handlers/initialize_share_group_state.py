"""InitializeShareGroupState (83), version 0: create or reset the stored state of share partitions.

Sent by group coordinators. A state epoch below the stored one gets FENCED_STATE_EPOCH.
"""

from __future__ import annotations

from logctl.engine.broker.shares.state.serving import handle, refused

__all__ = ["handle", "refused"]

API_KEY = 83
VERSIONS = (0, 0)
