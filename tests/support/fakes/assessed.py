"""Assesses plans against a snapshot alone. What the snapshot lacks has Kafka's default."""

from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.changes.topic_transition import TopicState
from logctl.admin.configs.inheritance import broker_defaults, inherited
from logctl.admin.effects.assessment import with_effects
from logctl.admin.effects.forecast import TopicForecast
from logctl.admin.effects.topic_reader import TopicReader
from logctl.client.admin.configs import Entity

DEFAULTS = {"retention.ms": "604800000", "retention.bytes": "-1", "cleanup.policy": "delete"}


class SnapshotReader(TopicReader):
    def __init__(self, seen=None, topics=(), running=(1,)):
        super().__init__(None, seen)
        self.running = list(running)
        seen = self._seen
        for name in {*seen.topics, *(entity.name for entity in seen.settings if entity.kind == "topic")}:
            configs, state = seen.settings.get(Entity("topic", name), ()), TopicState(name)
            if topic := seen.topics.get(name):
                replicas = {partition.number: partition.replicas for partition in topic.partitions}
                state = TopicState(name, len(replicas), topic.replication_factor, replicas, topic.configs or {})
            self.topics[name] = state._replace(
                own={**state.own, **{config.name: config.value for config in configs if config.is_set}},
                inherited=DEFAULTS | {config.name: inherited(config) for config in configs if inherited(config)},
            )
        self.topics |= {state.name: state for state in topics}

    def load(self, names, settings):
        pass

    def load_all(self, settings):
        pass

    def defaults(self, brokers):
        static = {name: {"static": value} for name, value in DEFAULTS.items()}
        return {node: static | broker_defaults(self._seen.settings.get(("broker", str(node)), ())) for node in brokers}

    def inherited_value(self, topic, name):
        return None

    def validated_defaults(self, topic, partitions, factor):
        return {}


def assessed(plan, seen=None, **cluster):
    """Return the plan with its effects, risks and warnings."""
    forecast = TopicForecast(SnapshotReader(seen, **cluster), complete=True)
    return with_effects(plan, lambda wants: seen or Snapshot(), forecast)


def judged(operation, seen):
    """Plan the operation, and assess the plan."""
    return assessed(operation.plan(seen), seen)


def warnings_of(plan):
    """Return the sentences of the plan's warnings."""
    return plan.warnings


def kinds_of(plan):
    """Return the kinds of the plan's consequences."""
    return [entry.kind for entry in plan.consequences]
