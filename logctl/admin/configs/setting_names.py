"""Which settings the topics and the brokers of a cluster have, whether they are set or not: for misspelt names, and for
what holds where nothing is set."""

from __future__ import annotations

from typing import Final

from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, State
from logctl.admin.contexts.session import Session
from logctl.client.admin.configs import Config, Entity, describe_settings
from logctl.common.errors import LogctlError

OF_TOPICS: Final = Resource("setting-names", "topic")
OF_BROKERS: Final = Resource("setting-names", "broker")
"""Looking at them shows the settings of any one topic or broker: {'settings': (Config, ...)}; nothing where there is
none."""


def observe_setting_names(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Read the settings of any one entity of each kind."""
    states: dict[str, State] = {}
    for kind in names:
        there = session.cluster.topic_ids if kind == "topic" else session.cluster.brokers
        example = next(iter(there), None)
        if example is None:
            continue
        try:
            states[kind] = {
                "settings": tuple(describe_settings(session.cluster, Entity(kind, str(example)), session.deadline))
            }
        except LogctlError:  # it only helps to find misspelt names: the cluster itself checks them
            continue
    return ObservedStates(states, {})


def settings_known(snapshot: Snapshot, look: Resource) -> tuple[Config, ...]:
    """Return the settings that the look found; none where it did not."""
    state = snapshot.states.get(look)
    found: tuple[Config, ...] = () if state is None else state["settings"]
    return found


SETTING_NAMES_KIND: Final = ResourceKind("setting-names", observe=observe_setting_names)
