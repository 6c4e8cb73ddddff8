"""IncrementalAlterConfigs (44), versions 0 and 1: change single settings of topics, brokers, groups and client metrics.

A setting is set, put back to its default, and where it is a list, appended to or subtracted from. Each resource
succeeds or fails as a whole. The broker named "" stands for all brokers; another broker's settings are changed by that
broker. The answer leaves when the change is committed and in force on this node. With `validate_only` nothing changes
and the answer is the same. The level of a logger is changed by its own node, until that node restarts.

Not implemented: alter.config.policy.class.name (a Java class).
"""

from __future__ import annotations

from logctl.engine.broker.configs.alter import check, handle, refused

__all__ = ["API_KEY", "VERSIONS", "check", "handle", "refused"]

API_KEY = 44
VERSIONS = (0, 1)
