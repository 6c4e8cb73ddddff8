"""Closes a topic to producers by its settings, and waits until the topic's records no longer change."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from typing import Final

from logctl.admin.changes.snapshot import SnapshotRequest, Topic, observe_topics
from logctl.admin.configs.changes import alter_settings
from logctl.admin.configs.closing_marker import Purpose, marked, marker_of, unmarked
from logctl.admin.restoring.read_back import PAUSE_TOOL, setting_changes
from logctl.admin.restoring.target import awaited_topic
from logctl.admin.topics.seals import closing_of, forget_seal, own_settings, record_seals
from logctl.client.admin.builds import honour_closed_topics
from logctl.client.admin.configs import Entity, set_topic_configs, topic_overrides
from logctl.client.deadline import Deadline, wait_for
from logctl.client.description import description_of
from logctl.client.positions import TopicPartition, list_offsets
from logctl.client.read_requests import settings_request
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, OperationFailed, Unsupported
from logctl.wire.closed_topics import MARKER_SETTING, SEAL_SETTINGS, is_marked, is_sealed
from logctl.wire.special_timestamps import LATEST

RETRIED: Final = "producers get NOT_ENOUGH_REPLICAS, which they retry until their delivery timeout"
FAILED: Final = "producers get MESSAGE_TOO_LARGE, and their writes fail"

_IGNORED_S: Final = 10.0
"""Another vendor's cluster that has accepted a seal, and does not show the seal after this time, has ignored it."""
_QUIET_S: Final = 0.25
"""A leader shows a setting just before it applies the setting, and its last batches have yet to be replicated."""
_SILENT_ROUNDS: Final = 8
_TRANSACTION_S: Final = 75.0
"""The default transaction timeout of clients, and the time in which a coordinator notices it."""


def refused_markers(cluster: Cluster, names: Collection[str], purpose: Purpose, deadline: Deadline) -> set[str]:
    """Return the topics on which logctl brokers do not let this user set the marker. The topics need not exist yet."""
    trials = dict.fromkeys(names, marked({}, purpose))
    refusals = set_topic_configs(cluster, trials, "{}", deadline, validate_only=True)
    return {name for name, error in refusals.items() if error.kafka_name != "UNKNOWN_TOPIC_OR_PARTITION"}


def shut_out_producers(cluster: Cluster, name: str, purpose: Purpose, deadline: Deadline) -> Topic:
    """Make every leader refuse all producers, wait until the records are final, and return the closed topic. The topic
    is sealed unless the brokers honour the marker.
    Raises Unsupported if the topic cannot be closed, and LogctlError."""
    topic = awaited_topic(cluster, name, deadline)
    marker, own = marker_of(topic.configs or {}), own_settings(cluster, topic)
    if not honour_closed_topics(cluster, deadline):
        _seal(cluster, topic, purpose, own, deadline)
        topic = topic._replace(configs={**own, **SEAL_SETTINGS})
        await_last_records(cluster, topic, deadline)
        return topic
    draining = [] if marker and marker.closure != "draining" else [marked(own, purpose, "draining")]
    for configs in (*draining, marked(own, purpose)):
        replace_settings(cluster, topic, configs, deadline)
        topic = topic._replace(configs=configs)
        await_last_records(cluster, topic, deadline)
    return topic


def seal_topics(cluster: Cluster, names: Collection[str], purpose: Purpose, deadline: Deadline) -> None:
    """Seal the topics in one request, on any brokers, and wait until their leaders refuse producers. A topic that is
    closed already stays as it is. Raises LogctlError."""
    topics = [topic for topic in _with_configs(cluster, names, deadline) if not marker_of(topic.configs or {})]
    if not topics:
        return
    record_seals(cluster, topics, purpose)
    changes = {Entity("topic", topic.name): SEAL_SETTINGS for topic in topics}
    for error in filter(None, alter_settings(cluster, changes, deadline, False).values()):
        raise error
    for topic in topics:
        deadline.renew()
        _await_shown(cluster, topic, SEAL_SETTINGS, is_sealed, deadline)
    deadline.pause(_QUIET_S)


def unseal_topics(cluster: Cluster, names: Collection[str], purpose: Purpose, deadline: Deadline) -> None:
    """Give the topics that were sealed for this purpose their own settings again. Raises LogctlError."""
    for topic in _with_configs(cluster, names, deadline):
        if (marker := closing_of(cluster, topic)) and marker.purpose == purpose:
            replace_settings(cluster, topic, unmarked(topic.configs or {}, marker), deadline)


def _with_configs(cluster: Cluster, names: Collection[str], deadline: Deadline) -> list[Topic]:
    snapshot = observe_topics(cluster, SnapshotRequest(tuple(names), configs=True), deadline)
    for failure in snapshot.failures.values():
        raise failure
    return list(snapshot.topics.values())


def check_still_closed(cluster: Cluster, closed: Topic, deadline: Deadline) -> None:
    """Raise OperationFailed unless the topic still has the marker or the seal that `closed` has."""
    wanted, present = closed.configs or {}, awaited_topic(cluster, closed.name, deadline).configs or {}
    names = marker.own if (marker := marker_of(wanted)) else {}
    if changes := setting_changes(names, wanted, present):
        message = f"another client has reopened topic {closed.name} to producers by changing {', '.join(changes)}"
        raise OperationFailed(message, f"{PAUSE_TOOL}, and repeat the command")


def _seal(cluster: Cluster, topic: Topic, purpose: Purpose, own: Mapping[str, str], deadline: Deadline) -> None:
    """Store the topic's own values, and set the seal. A seal of which the cluster ignores a part is taken back."""
    sealed, problem = {**own, **SEAL_SETTINGS}, f"topic {topic.name} cannot be closed to producers"
    try:
        record_seals(cluster, [topic._replace(configs=dict(own))], purpose)
        _send_changes(cluster, topic, sealed, deadline)
    except OperationFailed as error:
        raise Unsupported(f"{problem}: {error.message}") from error
    if description_of(cluster, deadline).is_standard:
        _await_shown(cluster, topic, sealed, is_sealed, deadline)
        return
    with suppress(OperationFailed, DeadlineExceeded):
        _await_shown(cluster, topic, sealed, is_sealed, deadline.at_most(_IGNORED_S))
    shown = awaited_topic(cluster, topic.name, deadline).configs or {}
    if ignored := [name for name, value in SEAL_SETTINGS.items() if shown.get(name) != value]:
        replace_settings(cluster, topic._replace(configs=sealed), own, deadline)
        raise Unsupported(f"{problem}: this cluster ignores {' and '.join(ignored)}")


def replace_settings(cluster: Cluster, topic: Topic, wanted: Mapping[str, str], deadline: Deadline) -> None:
    """Give a topic exactly these settings, and wait until the brokers show the marker and the seal as wanted."""
    present = topic.configs or {}
    _send_changes(cluster, topic, wanted, deadline)
    if marker_of(present) or marker_of(wanted):
        _await_shown(cluster, topic, wanted, lambda shown: marker_of(shown) == marker_of(wanted), deadline)
    if is_sealed(present) and not is_sealed(wanted):
        forget_seal(cluster, topic.name)


def _send_changes(cluster: Cluster, topic: Topic, wanted: Mapping[str, str], deadline: Deadline) -> None:
    present, entity = topic.configs or {}, Entity("topic", topic.name)
    changes = {name: wanted.get(name) for name in {*present, *wanted} if wanted.get(name) != present.get(name)}
    deadline.renew()
    if changes:
        for error in filter(None, alter_settings(cluster, {entity: changes}, deadline, False).values()):
            raise error


def _await_shown(
    cluster: Cluster,
    topic: Topic,
    wanted: Mapping[str, str],
    is_wanted: Callable[[Mapping[str, str]], bool],
    deadline: Deadline,
) -> None:
    request = settings_request([Entity("topic", topic.name).resource], [MARKER_SETTING, *SEAL_SETTINGS])

    def is_shown() -> bool:
        cluster.refresh(deadline, [topic.name])
        answers, missing = cluster.scatter(dict.fromkeys(cluster.brokers, request), deadline.at_most(2.0))
        shown = [topic_overrides(answer.results[0].configs) for answer in answers.values()]
        return cluster.by_leader(places_of(topic)).keys().isdisjoint(missing) and all(map(is_wanted, shown))

    hint = f"if another client reverts that setting, {PAUSE_TOOL}; repeat the command"
    setting = MARKER_SETTING if is_marked(wanted) or is_marked(topic.configs or {}) else "max.message.bytes"
    wait_for(is_shown, f"the leaders of topic {topic.name} did not show its new {setting}", deadline, hint)


def await_last_records(cluster: Cluster, topic: Topic, deadline: Deadline) -> None:
    """Wait until a closed topic has no open transaction, and its end offsets stay. Raises OperationFailed."""
    latest, patience = dict.fromkeys(places_of(topic), LATEST), deadline.at_least(_TRANSACTION_S)

    def is_quiet() -> bool:
        check_still_closed(cluster, topic, deadline)
        stable = list_offsets(cluster, latest, True, deadline)
        deadline.pause(_QUIET_S)
        return stable == list_offsets(cluster, latest, False, deadline)

    if not any(is_quiet() for _ in range(_SILENT_ROUNDS)):
        cluster.warn_operator(f"waiting up to {patience.timeout_s:.0f} s for open transactions in topic {topic.name}")
        hint = f"{Command('txn list')} shows the open transactions; repeat the command when they have ended"
        wait_for(is_quiet, f"the transactions in topic {topic.name} did not end", patience, hint)


def places_of(topic: Topic) -> list[TopicPartition]:
    return [(topic.name, partition.number) for partition in topic.partitions]
