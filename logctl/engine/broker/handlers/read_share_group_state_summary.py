"""ReadShareGroupStateSummary (87), versions 0 to 1: the start offsets and epochs of share partitions.

Sent by group coordinators. The start offset is -1 where there is no state. Version 1 adds the number of finished
records from the start offset on.
"""

from __future__ import annotations

from logctl.engine.broker.shares.state.serving import handle, refused

__all__ = ["handle", "refused"]

API_KEY = 87
VERSIONS = (0, 1)
