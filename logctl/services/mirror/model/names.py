"""The names of a mirror's topics, group and transactional ids on the target cluster."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final

from logctl.common.errors import UsageError

TOPIC_PREFIX: Final = "__mirror."
GROUP_PREFIX: Final = "logctl-mirror."
MAX_SLOTS: Final = 16
INSTANCE_FILE: Final = "instance"
"""In the folder of a mirror's service: the id of the instance."""
HEARTBEATS_TOPIC: Final = "heartbeats"

_NAME: Final = r"[a-zA-Z0-9][a-zA-Z0-9._-]{0,99}"
_STATE_TOPIC: Final = re.compile(rf"{re.escape(TOPIC_PREFIX)}({_NAME})\.(control|positions|offsets)")


def check_mirror_name(name: str) -> None:
    """Raises UsageError."""
    if not re.fullmatch(_NAME, name):
        raise UsageError(
            f"{name!r} is not a valid mirror name",
            "use a mirror name of 1 to 100 letters, digits, '.', '_' or '-', beginning with a letter or a digit",
        )


def control_topic(name: str) -> str:
    return f"{TOPIC_PREFIX}{name}.control"


def positions_topic(name: str) -> str:
    return f"{TOPIC_PREFIX}{name}.positions"


def offsets_topic(name: str) -> str:
    return f"{TOPIC_PREFIX}{name}.offsets"


def state_topics(name: str) -> tuple[str, str, str]:
    return control_topic(name), positions_topic(name), offsets_topic(name)


def mirror_group(name: str) -> str:
    return f"{GROUP_PREFIX}{name}"


def transactional_id(name: str, slot: int) -> str:
    return f"{GROUP_PREFIX}{name}.{slot}"


def clock_transactional_id(name: str) -> str:
    return f"{GROUP_PREFIX}{name}.clock"


def checkpoints_topic(source_alias: str) -> str:
    """MirrorMaker's topic of checkpoints."""
    return f"{source_alias}.checkpoints.internal"


def mirror_maker_topics(source_alias: str) -> tuple[str, str, str]:
    """The topics that a mirror writes for MirrorMaker's client library: two of heartbeats, and the checkpoints."""
    return HEARTBEATS_TOPIC, f"{source_alias}.{HEARTBEATS_TOPIC}", checkpoints_topic(source_alias)


def mirror_of_topic(topic: str) -> str | None:
    """The mirror that keeps its state in this topic."""
    match = _STATE_TOPIC.fullmatch(topic)
    return match[1] if match else None


def mirror_names(topic_names: Iterable[str]) -> list[str]:
    """The mirrors that have a state topic among these topics, sorted."""
    return sorted({name for topic in topic_names if (name := mirror_of_topic(topic))})
