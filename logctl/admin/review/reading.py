"""Reads the facts of a review. A part that cannot be read becomes a gap, and the other parts are still read."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from functools import partial
from typing import Any, Final

from logctl.admin.acls.access_settings import ALLOW_WITHOUT_ACL, read_settings
from logctl.admin.acls.consequences import read_acls
from logctl.admin.changes.hidden_topics import hidden_text, read_hidden_topics
from logctl.admin.contexts.inventory import listed_nodes
from logctl.admin.contexts.session import Session
from logctl.admin.groups.groups import GroupSelection
from logctl.admin.groups.hidden import hidden_groups
from logctl.admin.groups.lag_figures import AgePrecision, PartitionLag
from logctl.admin.groups.lag_reading import lag_of_groups
from logctl.admin.groups.offset_expiry import ExpiryReader
from logctl.admin.health.causes.backlogs import BacklogReader, GroupReadings
from logctl.admin.health.causes.evidence import Evidence
from logctl.admin.health.causes.hooks import BacklogFilter
from logctl.admin.health.causes.mutes import mutes_at
from logctl.admin.health.causes.retention import read_retention, tiered_sizes
from logctl.admin.health.causes.shared_samples import SharedSampler
from logctl.admin.journal.team_topics import RULES_TOPIC, TEAM_TOPICS
from logctl.admin.listings.wording import with_noun
from logctl.admin.nodes.cluster_view import PARTS, RIGHTS, ClusterView, log_dir_paths, look
from logctl.admin.plugins import hooks
from logctl.admin.quotas.quota_check import QuotaCheck
from logctl.admin.quotas.quota_reach import CONSUME_RATE
from logctl.admin.quotas.quotas import list_quotas
from logctl.admin.records.last_write import LastWrite, last_writes
from logctl.admin.review.facts import DAY_MS, IDLE_DAYS, TOPIC_SETTINGS, ReviewFacts
from logctl.admin.rules.applicable import has_rules_topic
from logctl.admin.rules.plan_check import local_rules
from logctl.admin.rules.published import published_rules
from logctl.admin.topics.idle_topics import idle_topics
from logctl.admin.topics.topic_usage import topic_usage
from logctl.client.admin.cluster import denied_topics
from logctl.client.admin.configs import broker_settings, settings_from, topic_configs
from logctl.client.admin.partition_offsets import edges, spots_at
from logctl.client.admin.users import list_users
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline, now_ms
from logctl.client.description import Trait, has_trait
from logctl.client.names import legal
from logctl.client.reading import all_together, one_reading
from logctl.client.routing import Cluster, NeedsKRaft
from logctl.common.collector import collector_paused
from logctl.common.errors import AccessDenied, LogctlError, OperationFailed
from logctl.local import known_folders

_WATCH_S: Final = 1.0
"""For how long topics that look idle are watched for writes with old timestamps."""
_RIGHTS: Final = RIGHTS | {
    "acls": "Describe on the cluster",
    "authorizer": "Describe and DescribeConfigs on the cluster",
    "users": "Describe on the cluster",
    "quotas": "DescribeConfigs on the cluster",
    "broker_settings": "DescribeConfigs on the cluster",
}


def read_facts(session: Session, parts: Collection[str]) -> ReviewFacts:
    """Return the facts with these parts. Raises only if no broker can be reached."""
    with collector_paused(), one_reading(session.cluster):
        wanted = {"topics", "log_dirs", "fenced", "moves", *parts}.intersection(PARTS)
        view = look(session.cluster, session.deadline, wanted)
        return _FactReader(session.until(session.deadline.at_most(session.deadline.left_s * 0.8)), view).read(parts)


class _FactReader:
    """Each method reads one part into `_facts`. The methods of one chain run in order, and the chains together."""

    def __init__(self, session: Session, view: ClusterView) -> None:
        self._session, self._cluster, self._deadline = session, session.cluster, session.deadline
        self._view = view
        self._gaps: dict[str, LogctlError] = {}
        self._writes: dict[str, LastWrite] = {}
        self._facts = ReviewFacts(self._first_evidence(), sizes=_sizes(view), gaps=self._gaps)
        for part, error in (*view.unseen.items(), *(("log_dirs", error) for error in view.silent.values())):
            if not isinstance(error, NeedsKRaft):
                self._add_gap(part, error)

    def read(self, parts: Collection[str]) -> ReviewFacts:
        chains: list[dict[str, Callable[[], None]]] = [
            {"topics": self._hidden_topics, "rules": self._rules, "topic_settings": self._topic_settings},
            {"broker_settings": self._broker_settings},
            {"acls": self._acls, "absent_topics": self._absent_topics, "users": self._users},
            {"quotas": self._quotas, "batches": self._batches},
            {"groups": self._groups},
            {"writes": self._last_writes},
        ]
        all_together(self._cluster, [partial(self._read_chain, chain, parts) for chain in chains])
        self._read_chain({"use": self._use}, parts)
        return self._facts

    def _read_chain(self, chain: dict[str, Callable[[], None]], parts: Collection[str]) -> None:
        for part, read in chain.items():
            if part in parts:
                try:
                    read()
                except LogctlError as error:
                    self._add_gap(part, error)

    def _add_gap(self, part: str, error: LogctlError) -> None:
        if isinstance(error, AccessDenied) and part in _RIGHTS:
            error = _denial(_RIGHTS[part])
        self._gaps.setdefault(part, error)

    def _add(self, **fields: Any) -> None:
        self._facts = self._facts._replace(**fields)

    def _first_evidence(self) -> Evidence:
        view, context = self._view, self._session.connection_settings.context
        evidence = Evidence(
            view,
            (),
            now_ms(),
            is_single_run=True,
            local=known_folders.nodes_of_cluster(view.cluster_id, log_dir_paths(view)),
            machines=frozenset(node_id for node_id, _, _ in listed_nodes(context)),
        )
        try:
            return evidence._replace(mutes=mutes_at(evidence.now_ms).read(self._cluster))
        except LogctlError as error:
            self._session.front_end.warn(error.with_hint())
            return evidence

    def _require_brokers(self) -> None:
        """Raise the error of a listed broker that does not answer. Its partitions would use up the time."""
        for broker in sorted(self._view.unreachable):
            raise self._view.silent[broker]

    def _hidden_topics(self) -> None:
        if "log_dirs" in self._gaps or self._facts.sizes.keys() - self._view.topics.keys():
            hidden = read_hidden_topics(self._cluster, self._view.topics, self._deadline)
            if names := hidden.brokers.keys() - {*TEAM_TOPICS}:
                raise AccessDenied(f"the brokers hold {hidden_text(len(names))}", _ask_for("Describe on all topics"))
            if not hidden.is_complete:
                raise _denial("Describe on all topics")

    def _rules(self) -> None:
        files = local_rules(self._session, self._view.cluster_id)
        self._add(conditions=[condition for file in files for condition in file.conditions])
        try:
            rules = published_rules(self._cluster) if has_rules_topic(self._session) else None
        except OperationFailed as error:
            if isinstance(error.__cause__, AccessDenied):
                raise _denial(f"Read on topic {RULES_TOPIC}") from error
            raise
        if rules:
            every = (*self._facts.conditions, *rules.conditions)
            unique = {(rule.require.text, rule.when and rule.when.text, rule.message): rule for rule in every}
            self._add(conditions=list(unique.values()))

    def _topic_settings(self) -> None:
        of_rules = [condition.settings for condition in self._facts.conditions]
        names = sorted({*TOPIC_SETTINGS}.union(*filter(None, of_rules)))
        entries, refused = topic_configs(
            self._cluster, self._view.topics, self._deadline, None if None in of_rules else names
        )
        self._add(topic_settings={topic: settings_from(configs) for topic, configs in entries.items()})
        for error in refused.values():
            if not isinstance(error, AccessDenied):
                raise error
        if denied := sorted(refused.keys() - {*TEAM_TOPICS}):
            raise _denial(f"DescribeConfigs on {with_noun('topic', denied)}")

    def _broker_settings(self) -> None:
        described = broker_settings(self._cluster, self._deadline, None, self._view.unreachable)
        self._add(broker_settings={node: {one.name: one for one in configs} for node, configs in described.items()})
        self._require_brokers()

    def _acls(self) -> None:
        """Read the ACLs, and with them the part `authorizer`."""
        try:
            acls, settings, _ = read_acls(self._session, ())
            self._add(acls=acls)
        except LogctlError as error:
            settings = read_settings(self._cluster, self._deadline)
            if error.kafka_name == "SECURITY_DISABLED":
                self._add(has_authorizer=False)
            else:
                self._add_gap("acls", error)
                self._add_gap("authorizer", error)
        self._add(authorizer=settings)
        if settings.doubt:
            self._add_gap("authorizer", NotOffered(settings.doubt))
        elif self._facts.has_authorizer and settings.allow_without_acl is None:
            hidden = NotOffered(f"the brokers hide their value of {ALLOW_WITHOUT_ACL}", "look in their settings files")
            self._add_gap("authorizer", hidden if settings.is_listed else AccessDenied(""))

    def _absent_topics(self) -> None:
        of_topics = (
            rule for rule in self._facts.acls if (rule.resource_type, rule.pattern_type) == ("topic", "literal")
        )
        unlisted = {rule.resource_name for rule in of_topics} - self._view.topics.keys() - {*TEAM_TOPICS}
        if names := {name for name in unlisted if legal(name) and not name.startswith("__")}:
            denied = denied_topics(self._cluster, sorted(names), self._deadline)
            self._add(absent_topics=names - denied)
            if denied:
                raise _denial("Describe on all topics")

    def _users(self) -> None:
        if self._facts.acls:
            self._add(scram_users={user.name for user in list_users(self._cluster, self._deadline).users})

    def _quotas(self) -> None:
        self._add(quotas=list_quotas(self._cluster, self._deadline))

    def _batches(self) -> None:
        quotas = {quota.subject: quota.limits for quota in self._facts.quotas}
        rates = {subject: {CONSUME_RATE: own[CONSUME_RATE]} for subject, own in quotas.items() if CONSUME_RATE in own}
        if rates and not has_trait(self._cluster, Trait.UNLIMITED_FIRST_BATCH):
            self._require_brokers()
            self._add(batch_limits=list(QuotaCheck(self._session, rates, quotas).stopped_consumers()))

    def _groups(self) -> None:
        self._require_brokers()
        cluster, deadline = self._cluster, self._deadline
        names, unread = _endangered_groups(cluster, self._facts.sizes, deadline)
        reader = BacklogReader(SharedSampler(groups=names))
        groups = reader.read(cluster, deadline) if names else GroupReadings()
        backlogs = groups.backlogs
        for backlog_filter in hooks(lambda plugin: plugin.backlog_filter, BacklogFilter):
            backlogs = backlog_filter.select(cluster, self._view.topics, backlogs, deadline)
        topics = {entry.topic for backlog in backlogs for entry, _ in backlog.partitions}
        retention, sizes = reader.retention(cluster, topics, deadline), self._facts.sizes
        local = {(topic, number): size for topic in topics & sizes.keys() for number, size in sizes[topic].items()}
        evidence = self._facts.evidence._replace(
            **groups._replace(backlogs=backlogs)._asdict(),
            retention=retention,
            partition_bytes={**local, **tiered_sizes(cluster, retention, deadline)},
        )
        self._add(evidence=evidence)
        failures = [*unread, *reader.failures.values(), *hidden_groups(cluster, deadline).values()]
        for error in sorted(
            failures, key=lambda error: (isinstance(error, NotOffered), isinstance(error, AccessDenied))
        ):
            raise error
        if denied := sorted(topics - retention.keys()):
            raise _denial(f"DescribeConfigs on {with_noun('topic', denied)}")

    def _last_writes(self) -> None:
        self._require_brokers()
        counts = {name: len(topic.partitions) for name, topic in self._view.topics.items() if not topic.internal}
        offsets = edges(self._cluster, {name: range(count) for name, count in counts.items()}, self._deadline)
        self._writes = last_writes(self._cluster, counts, offsets, self._deadline)
        self._add(last_writes_ms={name: last.at_ms or 0 for name, last in self._writes.items() if not last.doubt})
        for error in (*offsets.failures.values(), *(last.error for last in self._writes.values() if last.error)):
            raise error

    def _use(self) -> None:
        """Read the use of only those topics that were written once, and show no recent write."""
        since_ms = now_ms() - IDLE_DAYS * DAY_MS
        quiet = [name for name, last in self._writes.items() if last.doubt or (last.at_ms or since_ms) < since_ms]
        if not (topics := [self._view.topics[name] for name in quiet]):
            return
        usage, failures = topic_usage(self._cluster, topics, self._deadline)
        idle, doubts = idle_topics(self._session, topics, usage, IDLE_DAYS * DAY_MS / 1000, _WATCH_S)
        emptied = {
            name for name, doubt in doubts.items() if usage[name]["records"] == 0 and doubt == self._writes[name].doubt
        }
        self._add(idle_topics=idle, emptied_topics=emptied)
        for error in failures.values():
            raise error
        if unknown := sorted(doubts.keys() - emptied):
            raise NotOffered(f"{with_noun('topic', unknown)} may be idle: {doubts[unknown[0]]}")


def _endangered_groups(
    cluster: Cluster, sizes: Mapping[str, Mapping[int, int]], deadline: Deadline
) -> tuple[tuple[str, ...], list[LogctlError]]:
    """Return the groups that may be near a loss, and what could not be read. Only these need the costly verdicts:
    the groups with a lag whose unread records or offsets have used up half of their retention, or may have."""
    found = lag_of_groups(cluster, GroupSelection(), deadline, times=AgePrecision.NONE)
    behind = [(lag.group, row) for lag in found.groups for row in lag.partitions if row.lag]
    rules, present_ms = read_retention(cluster, {row.topic for _, row in behind}, deadline), now_ms()
    halves_ms = {
        row[:2]: max(0, present_ms - own.retention_ms // 2)
        for _, row in behind
        if (own := rules.get(row.topic)) and own.retention_ms >= 0
    }
    spots = spots_at(cluster, halves_ms, halves_ms, False, deadline, may_be_slow=True).found

    def is_near_a_limit(row: PartitionLag) -> bool:
        own, spot, size_bytes = rules.get(row.topic), spots.get(row[:2]), sizes.get(row.topic, {}).get(row.partition)
        if own is None or (row[:2] in halves_ms and not (spot and 0 <= spot.offset <= row.aged_offset)):
            return True
        unread_share = (row.lag or 0) / max(1, (row.log_end or 0) - (row.start or 0))
        is_small = size_bytes is not None and not own.local and 2 * unread_share * size_bytes < own.retention_bytes
        return own.retention_bytes >= 0 and not is_small

    resting = (lag for lag in found.groups if not lag.group.members and lag.total)
    expiries = ExpiryReader().read(cluster, resting, deadline).items()
    names = [name for name, expiry in expiries if 2 * (present_ms - (expiry.since_ms or 0)) > expiry.retention_ms]
    names += (group.name for group, row in behind if is_near_a_limit(row))
    return tuple(dict.fromkeys(names)), list(found.failures.values())


def _ask_for(right: str) -> str:
    return f"ask an administrator for {right}"


def _denial(right: str) -> AccessDenied:
    return AccessDenied(f"this user lacks {right}", _ask_for("the missing ACLs"))


def _sizes(view: ClusterView) -> dict[str, dict[int, int]]:
    sizes: dict[str, dict[int, int]] = {}
    for directory in (directory for directories in view.log_dirs.values() for directory in directories):
        for replica in directory.replicas:
            own = sizes.setdefault(replica.topic, {})
            own[replica.partition] = max(replica.size_bytes, own.get(replica.partition, 0))
    return sizes
