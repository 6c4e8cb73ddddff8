"""AlterConfigs (33), versions 0 to 2: replace all settings of topics, brokers, groups and client metrics.

Settings that are not named go back to their defaults; IncrementalAlterConfigs has replaced this API. Otherwise as
there: each resource succeeds or fails as a whole, the answer leaves when the change is committed and in force on this
node.

Not implemented: alter.config.policy.class.name (a Java class).
"""

from __future__ import annotations

from logctl.engine.broker.configs.alter import check, handle, refused

__all__ = ["API_KEY", "VERSIONS", "check", "handle", "refused"]

API_KEY = 33
VERSIONS = (0, 2)
