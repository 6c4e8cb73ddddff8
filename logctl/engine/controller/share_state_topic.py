"""The protection of `__share_group_state`: retention or compaction would bring acknowledged records back."""

from __future__ import annotations

from collections.abc import Mapping

from logctl.engine.controller.names import SHARE_STATE_TOPIC
from logctl.engine.controller.topic_configs import parse
from logctl.tier.metadata_configs import KEEPS_ALL
from logctl.wire import errors
from logctl.wire.errors import WireError


def check_share_state_topic(topic: str, before: Mapping[str, str], after: Mapping[str, str]) -> None:
    """`before` and `after` are the topic's own configs; only changed ones count. Raises WireError INVALID_CONFIG."""
    for name, required in KEEPS_ALL.items() if topic == SHARE_STATE_TOPIC else ():
        value = after.get(name, required)
        if value != before.get(name) and parse(name, value) != parse(name, required):
            message = f"{name} of {topic} must be {required}: the share coordinator trims this topic itself"
            raise WireError(errors.INVALID_CONFIG, message)
