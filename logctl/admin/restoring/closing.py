"""Closes a topic to producers by its settings, and waits until the topic's records no longer change."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from logctl.admin.changes.snapshot import Topic
from logctl.admin.configs.changes import alter_settings
from logctl.admin.configs.closing_marker import Closure, Purpose, marked, marker_of
from logctl.admin.restoring.target import awaited_topic
from logctl.client.admin.builds import honour_closed_topics
from logctl.client.admin.configs import Entity, set_topic_configs, topic_overrides
from logctl.client.deadline import Deadline, wait_for
from logctl.client.positions import TopicPartition, list_offsets
from logctl.client.read_requests import settings_request
from logctl.client.routing import Cluster
from logctl.wire.closed_topics import MARKER_SETTING, SEAL_SETTINGS
from logctl.wire.special_timestamps import LATEST

RETRIED: Final = "producers get NOT_ENOUGH_REPLICAS, which they retry until their delivery timeout"
FAILED: Final = "producers get MESSAGE_TOO_LARGE, and their writes fail"

_QUIET_S: Final = 0.25
"""A leader shows a setting just before it applies the setting, and its last batches have yet to be replicated."""
_SILENT_ROUNDS: Final = 8
_TRANSACTION_S: Final = 75.0
"""The default transaction timeout of clients, and the time in which a coordinator notices it."""


def may_mark(cluster: Cluster, name: str, deadline: Deadline) -> bool:
    """Return whether the cluster lets this user set the marker on a topic, which need not exist yet."""
    refusals = set_topic_configs(cluster, {name: marked({}, "restore")}, "{}", deadline, validate_only=True)
    return all(error.kafka_name == "UNKNOWN_TOPIC_OR_PARTITION" for error in refusals.values())


def shut_out_producers(cluster: Cluster, name: str, purpose: Purpose, deadline: Deadline) -> None:
    """Make every leader refuse all producers, and wait until the topic's records are final. The topic is sealed unless
    the brokers honour the marker. Raises LogctlError."""
    topic = awaited_topic(cluster, name, deadline)
    marker = marker_of(topic.configs or {})
    phases: tuple[Closure, ...] = ("sealed",)
    if honour_closed_topics(cluster, deadline):
        phases = ("closed",) if marker and marker.closure != "draining" else ("draining", "closed")
    for closure in phases:
        configs = marked(topic.configs or {}, purpose, closure)
        replace_settings(cluster, topic, configs, deadline)
        topic = topic._replace(configs=configs)
        await_last_records(cluster, topic, deadline)


def replace_settings(cluster: Cluster, topic: Topic, wanted: Mapping[str, str], deadline: Deadline) -> None:
    """Give a topic exactly these settings, and wait until the brokers show the marker and the seal as wanted."""
    present, entity = topic.configs or {}, Entity("topic", topic.name)
    changes = {name: wanted.get(name) for name in {*present, *wanted} if wanted.get(name) != present.get(name)}
    deadline.renew()
    if changes:
        for error in filter(None, alter_settings(cluster, {entity: changes}, deadline, False).values()):
            raise error
    if MARKER_SETTING not in changes and MARKER_SETTING not in present:
        return
    request = settings_request([entity.resource], [MARKER_SETTING, *SEAL_SETTINGS])

    def is_shown() -> bool:
        cluster.refresh(deadline, [topic.name])
        answers, missing = cluster.scatter(dict.fromkeys(cluster.brokers, request), deadline.at_most(2.0))
        shown = [topic_overrides(answer.results[0].configs) for answer in answers.values()]
        leaders = cluster.by_leader(places_of(topic))
        return leaders.keys().isdisjoint(missing) and all(marker_of(configs) == marker_of(wanted) for configs in shown)

    wait_for(is_shown, f"the leaders of topic {topic.name} did not show its new settings", deadline)


def await_last_records(cluster: Cluster, topic: Topic, deadline: Deadline) -> None:
    """Wait until a closed topic has no open transaction, and its end offsets stay. Raises OperationFailed."""
    latest, patience = dict.fromkeys(places_of(topic), LATEST), deadline.at_least(_TRANSACTION_S)

    def is_quiet() -> bool:
        deadline.renew()
        stable = list_offsets(cluster, latest, True, deadline)
        deadline.pause(_QUIET_S)
        return stable == list_offsets(cluster, latest, False, deadline)

    if not any(is_quiet() for _ in range(_SILENT_ROUNDS)):
        cluster.warn_operator(f"waiting up to {patience.timeout_s:.0f} s for open transactions in topic {topic.name}")
        hint = "`logctl txn list` shows the open transactions; repeat the command when they have ended"
        wait_for(is_quiet, f"the transactions in topic {topic.name} did not end", patience, hint)


def places_of(topic: Topic) -> list[TopicPartition]:
    return [(topic.name, partition.number) for partition in topic.partitions]
