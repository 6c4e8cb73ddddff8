"""Decides from the cluster's settings whether a state plan has to read the team's unfinished work.

That reading costs as much as the team has changed since the state topic was last compacted. An entry there counts only
while the cluster shows its throttle or its temporary value, so a plan asks for those settings first.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Final

from logctl.admin.compaction.cleaner_settings import TEMPORARY
from logctl.admin.contexts.session import Session
from logctl.admin.journal.sharing_mark import is_shared
from logctl.admin.moves.lowered_minimum import SETTING
from logctl.admin.moves.throttles import LOG_DIR_RATE, RATES, REPLICAS
from logctl.admin.state.declared_topic import DeclaredTopic
from logctl.admin.topics.trim_policy import TRIM_SETTINGS
from logctl.client.admin.configs import Entity, describe_each
from logctl.common.errors import AccessDenied, LogctlError, NotFound

_TEMPORARY_VALUES: Final = TEMPORARY | TRIM_SETTINGS
_THROTTLES: Final = (*REPLICAS, *RATES, LOG_DIR_RATE)
_PATIENCE_S: Final = 1.0
"""A silent broker delays the plan by this long, and then counts as throttled."""


def may_have_unfinished_work(session: Session, topics: Collection[DeclaredTopic]) -> bool:
    """Return False if a shared cluster shows no setting that a move, trim or compaction trigger may have left."""
    if not topics:
        return False
    if not is_shared(session.cluster):
        return True
    declared = {Entity("topic", topic.name): topic.configs or {} for topic in topics}
    brokers = session.cluster.brokers if any(topic.replication_factor for topic in topics) else ()
    return _shows_sign(session, declared, (*_TEMPORARY_VALUES, SETTING, *REPLICAS)) or _shows_sign(
        session, {Entity("broker", str(broker)): {} for broker in brokers}, (*RATES, LOG_DIR_RATE)
    )


def _shows_sign(session: Session, declared: Mapping[Entity, Mapping[str, str]], names: Collection[str]) -> bool:
    """Return whether a setting may be temporary. A setting that the user may not read could not confirm an entry."""
    deadline = session.deadline.at_most(min(_PATIENCE_S, session.deadline.left_s / 4))
    try:
        described = describe_each(session.cluster, declared, deadline, names)
    except LogctlError:
        return True
    return any(not isinstance(error, AccessDenied | NotFound) for error in described.missing.values()) or any(
        _may_be_temporary(config.name, config.value, declared[entity])
        for entity, configs in described.answers.items()
        for config in configs
        if config.is_set and config.value
    )


def _may_be_temporary(name: str, value: str, declared: Mapping[str, str]) -> bool:
    if name in _THROTTLES:
        return True
    return value != declared.get(name) and (name == SETTING or value == _TEMPORARY_VALUES.get(name))
