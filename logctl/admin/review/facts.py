"""The data that the checks of a review judge."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from types import MappingProxyType
from typing import Final, NamedTuple

from logctl.admin.acls.access_settings import AuthorizerSettings
from logctl.admin.acls.rules import Rule
from logctl.admin.changes.config_values import as_integer
from logctl.admin.changes.consequence import Consequence
from logctl.admin.health.causes.evidence import Evidence
from logctl.admin.nodes.cluster_view import ClusterView
from logctl.admin.quotas.quotas import Quota
from logctl.admin.review.findings import DEFAULTS, TOPICS
from logctl.admin.rules.conditions import TopicCondition
from logctl.client.admin.configs import Config, TopicSettings
from logctl.common.errors import LogctlError
from logctl.security.exposure import is_loopback

DAY_MS: Final = 86_400_000
IDLE_DAYS: Final = 35
"""Longer than the pause of a monthly job."""
SAFE_FACTOR: Final = 3
TOPIC_SETTINGS: Final = (
    "min.insync.replicas", "unclean.leader.election.enable", "cleanup.policy", "retention.ms", "retention.bytes",
    "remote.storage.enable", "local.retention.ms", "local.retention.bytes",
)  # fmt: skip


class ReviewFacts(NamedTuple):
    """What could not be read is empty here, and has its reason in `gaps`, by the name of the part."""

    evidence: Evidence
    """The view of the cluster, the backlogs of groups and the mutes, as the causes of health take them."""
    topic_settings: Mapping[str, TopicSettings] = MappingProxyType({})
    broker_settings: Mapping[int, Mapping[str, Config]] = MappingProxyType({})
    sizes: Mapping[str, Mapping[int, int]] = MappingProxyType({})
    """The bytes of each partition's largest replica, by topic."""
    last_writes_ms: Mapping[str, int] = MappingProxyType({})
    idle_topics: Sequence[str] = ()
    emptied_topics: Sequence[str] = ()
    """Topics whose records were all deleted, and that show no sign of use."""
    has_authorizer: bool = True
    authorizer: AuthorizerSettings = AuthorizerSettings()
    acls: Sequence[Rule] = ()
    absent_topics: Collection[str] = ()
    """The topics that ACLs name, and that are known not to exist."""
    scram_users: Collection[str] = ()
    quotas: Sequence[Quota] = ()
    batch_limits: Sequence[Consequence] = ()
    """What a preview would say about the batches that each quota of consumers stops."""
    conditions: Sequence[TopicCondition] = ()
    gaps: Mapping[str, LogctlError] = MappingProxyType({})

    @property
    def view(self) -> ClusterView:
        return self.evidence.view

    @property
    def broker_count(self) -> int:
        """The number of registered brokers, including those that are down."""
        return len(self.view.brokers.keys() | self.view.fenced)

    @property
    def is_local(self) -> bool:
        """Whether all brokers advertise a loopback address, as a cluster for development does."""
        return all(is_loopback(broker.address.host) for broker in self.view.brokers.values())

    @property
    def sees_all_topics(self) -> bool:
        """Whether the settings of every topic are known, and so which topics a new default would reach."""
        return self.gaps.keys().isdisjoint(("topics", "topic_settings"))

    def factor(self, topic: str) -> int:
        """Return the replication factor that the topic has once its reassignments have ended."""
        return self.view.topics[topic].with_moves(self.view.moves).replication_factor

    def number(self, topic: str, setting: str) -> int | None:
        return as_integer(self.topic_settings[topic].values.get(setting))

    def broker_values(self, setting: str) -> dict[int, str]:
        """Return the value of each broker that shows the setting."""
        configs = ((broker, settings.get(setting)) for broker, settings in sorted(self.broker_settings.items()))
        return {broker: config.value for broker, config in configs if config and config.value is not None}

    def by_source(self, topics: Iterable[str], setting: str) -> Iterator[tuple[str, list[str]]]:
        """Yield DEFAULTS with the topics that inherit the setting, and TOPICS with those that set it themselves."""
        found: dict[str, list[str]] = {DEFAULTS: [], TOPICS: []}
        for topic in sorted(topics, key=lambda name: (name.startswith("_"), name)):
            found[TOPICS if setting in self.topic_settings[topic].overrides else DEFAULTS].append(topic)
        return ((source, names) for source, names in found.items() if names)
