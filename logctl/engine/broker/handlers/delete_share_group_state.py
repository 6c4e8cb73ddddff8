"""DeleteShareGroupState (86), version 0: delete the stored state of share partitions.

Sent by group coordinators. Missing state is no error. The state of a deleted topic is deleted without a request.
"""

from __future__ import annotations

from logctl.engine.broker.shares.state.serving import handle, refused

__all__ = ["handle", "refused"]

API_KEY = 86
VERSIONS = (0, 0)
