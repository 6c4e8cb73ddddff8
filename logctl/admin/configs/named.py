"""Selects the entities of settings: by name, by a pattern of topics, or all of a kind."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from logctl.admin.changes.matched_topics import match_topics
from logctl.admin.configs.changes import ChangeSettings, Edit
from logctl.admin.configs.input import from_file, refer_secrets
from logctl.admin.contexts.session import Session
from logctl.client.admin.cluster import unmanaged_team_topics
from logctl.client.admin.configs import ALL_BROKERS, Entity, existing
from logctl.client.names import is_internal, refuse_patterns
from logctl.common.errors import UsageError
from logctl.common.patterns import is_pattern, matching

_WAYS: Final = (
    "use --topic NAME, --broker ID, --broker-defaults, --group NAME, --client-metrics NAME or --broker-logger ID"
)


class Named(NamedTuple):
    """Entities by name, or all of the kind `every`. `patterns`: of topics."""

    entities: tuple[Entity, ...]
    every: str | None = None
    patterns: tuple[str, ...] = ()

    @property
    def has_patterns(self) -> bool:
        return bool(self.patterns) or any(one.kind == "topic" and is_pattern(one.name) for one in self.entities)

    def found(self, session: Session) -> list[Entity]:
        """Return the entities to show. A topic may be named by a pattern. Asks the cluster where a pattern or no name
        at all was given. Raises OperationFailed."""
        if self.every is not None:
            defaults = [ALL_BROKERS] if self.every == "broker" else []
            return existing(session.cluster, self.every, session.deadline) + defaults
        found: dict[Entity, None] = {}
        for entity in self.entities:
            if entity.kind == "topic" and is_pattern(entity.name):
                found.update(dict.fromkeys(_matching(session, entity.name)))
            else:
                found[entity] = None
        return self._with_matching(session, found)

    def existing_topics(self, session: Session) -> list[Entity]:
        """Return the cluster's topics that the names and patterns select, which may be none."""
        patterns = [*self.patterns, *(entity.name for entity in self.entities)]
        topics = [topic.name for topic in session.cluster.refresh(session.deadline, None).topics]
        omitted = unmanaged_team_topics(session.cluster, topics, patterns, session.deadline)
        return [Entity("topic", name) for name in matching(topics, patterns) if name not in omitted]

    def check_change(self) -> None:
        """Raise UsageError unless the entities are named literally, as a change needs."""
        if self.every is not None:
            raise UsageError(
                f"no {self.every} was named, so every {self.every} would be changed",
                f"name the {self.every} to change with --entity-name",
            )
        refuse_patterns([entity.name for entity in self.entities if entity.kind == "topic"], "--topics-matching")

    def to_change(self, session: Session) -> list[Entity]:
        """Return the entities to change, and warn of internal topics that a pattern adds. Raises OperationFailed."""
        return self._with_matching(session, dict.fromkeys(self.entities), is_change=True)

    def _with_matching(self, session: Session, found: dict[Entity, None], *, is_change: bool = False) -> list[Entity]:
        for pattern in self.patterns:
            found.update(dict.fromkeys(_matching(session, pattern, is_change=is_change)))
        return list(found)


def _matching(session: Session, pattern: str, *, is_change: bool = False) -> list[Entity]:
    topics = {topic.name: topic for topic in session.cluster.refresh(session.deadline, None).topics}
    omitted = unmanaged_team_topics(session.cluster, topics, [pattern], session.deadline)
    matched = match_topics([pattern], [name for name in topics if name not in omitted])
    internal = [name for name in matched.names if is_change and is_internal(topics[name])]
    suspect = (entry.sentence for entry in matched.consequences)
    for sentence in (*suspect, *(f"{pattern} also selects the internal topic {name}" for name in internal)):
        session.cluster.warn_operator(sentence)
    return [Entity("topic", name) for name in matched.names]


def named_by(names: Mapping[str, Sequence[str]], patterns: Sequence[str] = (), broker_defaults: bool = False) -> Named:
    """Return the entities that the options name. `names`: by kind of entity; `patterns`: of topics. Raises UsageError
    when nothing is named, or more than one kind."""
    entities = [Entity(kind, name) for kind, named in names.items() for name in named]
    entities += [ALL_BROKERS] if broker_defaults else []
    if not (entities or patterns):
        raise UsageError("no topic, broker or other entity was named", _WAYS)
    kinds = {entity.kind.replace("all", "broker") for entity in entities} | ({"topic"} if patterns else set())
    if len(kinds) > 1:
        raise UsageError("different entity types, such as topic and broker, cannot be combined in one command", _WAYS)
    for entity in entities:
        entity.check()
    return Named(tuple(dict.fromkeys(entities)), patterns=tuple(patterns))


class ChangeNamed(NamedTuple):
    """Make the edits on everything that is named. `file`: a .properties file with more of them. Secrets are taken from
    where the values say, and asked for where they say so."""

    named: Named
    edits: Mapping[str, Edit]
    file: str | None = None

    def check(self) -> None:
        """Check the arguments without a request to the cluster. Raises UsageError."""
        if not (self.edits or self.file):
            raise UsageError("no setting was named", "name at least one setting; add --help for an example")
        self.named.check_change()

    def resolve(self, session: Session) -> ChangeSettings:
        edits = refer_secrets(self.edits, session.ask)
        if self.file is not None:
            edits.update(from_file(self.file, session.ask))
        first, *more = self.named.to_change(session)
        return ChangeSettings(first, edits, tuple(more))
