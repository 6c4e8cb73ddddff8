"""The topics of SQL statements that are being planned: those that exist, and those that the statements will create."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.snapshot import SnapshotRequest, observe
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted
from logctl.admin.topics.changes import CreateTopic
from logctl.client.description import Support, description_of
from logctl.client.names import MisspelledTopic, check_name
from logctl.common.errors import OperationFailed, UsageError
from logctl.services.sql.admin.definitions import new_queries
from logctl.services.sql.admin.definitions.rules import (
    label,
)
from logctl.services.sql.admin.definitions.topic_settings import (
    KEPT_UPDATES,
    alter_command,
    result_settings,
    retention_difference,
    topic_settings,
)
from logctl.services.sql.model.continuous.plan import QueryPlan, SqlRelation
from logctl.services.sql.model.definitions import (
    QueryDefinition,
)
from logctl.services.sql.model.ksql.statements import WithProperties


class DraftTopics:
    """The cluster's topics as they will be after the statements so far."""

    def __init__(self, session: Session, warn: Callable[[Consequence], None]) -> None:
        self._session = session
        self._warn = warn
        self.new: dict[str, CreateTopic] = {}

    def prepare_sink(
        self, query: QueryDefinition, plan: QueryPlan, properties: WithProperties, *, is_replaced: bool
    ) -> None:
        """Check the result topic, or plan a new topic with the shape and some settings of the source topic."""
        name, source = plan.sink.topic, plan.source.topic
        check_name(name)
        new_queries.refuse_reserved_topic(self._session, name, None)
        if query.engine == "flink":
            properties = _with_flink_partitions(plan, properties)
        if self.use_topic(plan.sink, properties):
            if is_replaced and (lacking := self._lacking_settings(query, plan, self.settings_of(name))):
                message = (
                    f"compaction may remove updates of {label(plan.sink)} before they are read; "
                    f"to keep them for an hour, first run {alter_command(name, lacking)}"
                )
                self._warn(warning("sql-updates-missed", message))
            return
        partitions, replicas = self.shape(source) or (None, None)
        settings = result_settings(plan.sink, properties.retention_ms, self.settings_of(source))
        settings |= self._lacking_settings(query, plan, settings)
        self.new[name] = CreateTopic(
            name, properties.partitions or partitions, properties.replicas or replicas, settings
        )

    def _lacking_settings(self, query: QueryDefinition, plan: QueryPlan, settings: dict[str, str]) -> dict[str, str]:
        """Return the settings that a result topic needs besides `settings`, so that its readers get every update."""
        if settings.get("cleanup.policy") != "compact" or query.merges_updates or plan.emit_final:
            return {}
        description = description_of(self._session.cluster, self._session.deadline)
        if any(description.topic_setting(name).support is Support.REFUSED for name in KEPT_UPDATES):
            return {}
        return {name: value for name, value in KEPT_UPDATES.items() if name not in settings}

    def shape(self, name: str) -> tuple[int | None, int | None] | None:
        """Return the partitions and replicas, or None if the topic neither exists nor will be created."""
        if name in self.new:
            return self.new[name].partitions, self.new[name].replication_factor
        topic = new_queries.find_topic(self._session, name)
        return None if topic is None else (len(topic.partitions), topic.replication_factor or None)

    def settings_of(self, name: str) -> dict[str, str]:
        """Return the topic's own settings, as far as the user may see them."""
        if name in self.new:
            return dict(self.new[name].configs)
        topic = observe(self._session, SnapshotRequest((name,), configs=True)).topics.get(name)
        return (topic.configs if topic else None) or {}

    def use_topic(self, relation: SqlRelation, properties: WithProperties) -> bool:
        """Return whether the relation's topic exists. Raises OperationFailed if the topic contradicts the statement."""
        shape = self.shape(relation.topic)
        if shape is not None and (difference := shape_difference(relation.topic, shape, properties)):
            hint = "remove PARTITIONS and REPLICAS from the CREATE statement, or name another topic in KAFKA_TOPIC"
            raise OperationFailed(difference, hint)
        if shape is not None and (difference := self.other_retention(relation, properties)):
            wanted = topic_settings(relation, properties.retention_ms)
            hint = f"first run {alter_command(relation.topic, wanted)}, or remove RETENTION_MS from the statement"
            raise OperationFailed(difference, hint)
        return shape is not None

    def other_retention(self, relation: SqlRelation, properties: WithProperties) -> str:
        if properties.retention_ms is None:
            return ""
        return retention_difference(relation, properties.retention_ms, self.settings_of(relation.topic))

    def refuse_missing_topic(self, name: str) -> None:
        try:
            new_queries.existing_topic(self._session, name)
        except OperationFailed as error:
            near = f"{error.hint} Otherwise " if isinstance(error, MisspelledTopic) else ""
            raise OperationFailed(error.message, f"{near}add PARTITIONS to WITH (...) to create the topic") from None


def shape_difference(topic: str, shape: Sequence[int | None], properties: WithProperties) -> str:
    wanted = (properties.partitions, properties.replicas)
    for noun, actual, number in zip(("partition", "replica"), shape, wanted, strict=True):
        if actual is not None and number not in (None, actual):
            return f"topic {topic} has {counted(actual, noun)}, but the CREATE statement needs {number}"
    return ""


def _with_flink_partitions(plan: QueryPlan, properties: WithProperties) -> WithProperties:
    from logctl.services.sql.admin.flink.jobs import required_partitions

    required = required_partitions(plan)
    if required is not None and properties.partitions not in (None, required):
        raise UsageError(
            f"on Flink, the topic of {label(plan.sink)} must have exactly {counted(required, 'partition')}",
            "leave out PARTITIONS",
        )
    return replace(properties, partitions=required or properties.partitions)
