"""Compares the settings of two entities, or of the topics of the same name in two clusters."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from logctl.admin.changes.config_values import same_value
from logctl.admin.configs.listing import DifferenceItem, Side, side_item
from logctl.admin.configs.named import Named
from logctl.admin.contexts.session import Session
from logctl.client.admin.configs import HIDDEN, Config, Entity, describe_each
from logctl.common.errors import UsageError
from logctl.common.patterns import require_matches


class Difference(NamedTuple):
    """A setting that does not hold alike on both sides. A side that does not have it at all is None."""

    name: str
    left: Config | None
    right: Config | None


def compared_pair(session: Session, other: Session, named: Named) -> tuple[str, str, list[DifferenceItem]]:
    """Return the two named entities and their differences. The second entity is in the cluster of `other`, and may be
    left out if that is another session. Raises UsageError for any other number of entities."""
    entities = named.found(session) if named.every is None else []
    if not (2 if other is session else 1) <= len(entities) <= 2:
        raise UsageError(
            "config diff compares two topics, brokers or groups, but "
            + (f"{len(entities)} were named" if len(entities) != 1 else "only one was named"),
            "name two topics, brokers or groups to compare, or name one and add --to-context or --to-bootstrap",
        )
    left, right = entities[0], entities[-1]
    return str(left), str(right), _items(left, _settings(session, [left])[left], _settings(other, [right])[right])


def namesake_differences(session: Session, other: Session, named: Named) -> list[DifferenceItem]:
    """Return the differences of each selected topic from its namesake, and the topics that only one cluster has.
    Raises OperationFailed for a name or pattern that matches in neither cluster."""
    ours, theirs = (_settings(side, named.existing_topics(side)) for side in (session, other))
    patterns = (*named.patterns, *(entity.name for entity in named.entities))
    for sentence in require_matches(patterns, {topic.name for topic in (*ours, *theirs)}, "topic"):
        session.front_end.warn(sentence)
    items: list[DifferenceItem] = []
    for topic in sorted(ours.keys() | theirs.keys()):
        if topic in ours and topic in theirs:
            items += _items(topic, ours[topic], theirs[topic])
        else:
            left, right = (
                Side(value="exists" if topic in side else "missing", source=None, known=True) for side in (ours, theirs)
            )
            items.append({"entity": str(topic), "name": "(topic)", "left": left, "right": right, "sensitive": False})
    return items


def _settings(session: Session, entities: list[Entity]) -> dict[Entity, list[Config]]:
    described = describe_each(session.cluster, entities, session.deadline)
    for error in described.missing.values():
        raise error
    return described.answers


def _items(entity: Entity, left: Iterable[Config], right: Iterable[Config]) -> list[DifferenceItem]:
    return [
        {
            "entity": str(entity),
            "name": one.name,
            "left": side_item(one.left),
            "right": side_item(one.right),
            "sensitive": any(config is not None and config.sensitive for config in (one.left, one.right)),
        }
        for one in differences(left, right)
    ]


def differences(left: Iterable[Config], right: Iterable[Config]) -> list[Difference]:
    """Return the settings whose values differ, by name. Of a secret it is only known whether both sides have set
    one."""
    ours, theirs = {one.name: one for one in left}, {one.name: one for one in right}
    names = sorted(ours.keys() | theirs.keys())
    pairs = (Difference(name, ours.get(name), theirs.get(name)) for name in names)
    return [pair for pair in pairs if not _alike(pair)]


def _alike(pair: Difference) -> bool:
    if pair.left is None or pair.right is None:
        return False
    return same_value(pair.name, pair.left.type, _shown(pair.left), _shown(pair.right))


def _shown(config: Config) -> str | None:
    if config.sensitive:
        return HIDDEN if config.is_set else ""
    return config.value
