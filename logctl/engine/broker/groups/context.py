"""What the rules of all groups share: the groups themselves, and what comes in from outside."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from logctl.engine.broker.coordinators.timers import Timers
from logctl.engine.broker.groups.classic import ClassicGroup
from logctl.engine.broker.groups.epoch_group import EpochGroup
from logctl.engine.broker.groups.settings import GroupSettings
from logctl.engine.controller.image import Image

Group = ClassicGroup | EpochGroup[Any, Any]


@dataclass(slots=True, eq=False)
class GroupContext:
    """`fresh_id` answers sixteen new random bytes; `timers` are shared by all partitions of a node.
    `image_version` rises with every change of the image, `topics_version` is the one in which a topic last came."""

    settings: GroupSettings
    timers: Timers
    fresh_id: Callable[[], bytes]
    clock: Callable[[], int]
    image: Image = field(default_factory=Image)
    image_version: int = 0
    topics_version: int = 0
    groups: dict[str, Group] = field(default_factory=dict)
