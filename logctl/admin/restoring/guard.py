"""Keeps a restore's records from landing behind those of other producers, in the strongest way that a cluster offers.

1. logctl brokers refuse other producers while the topic has a marker (`closing.py`).
2. Elsewhere, temporary ACLs deny the other writers (`denials.py`), as far as there are ACLs that name them.
3. Not every producer can be denied, so the restore also looks for producers first, and stops at the first batch that
   would follow another producer's record (`writer.py`).

A run calls `resume` if it continues a stopped run, `before_creation` if it creates the topic, `close`, `appender` for
each partition in turn, and `open`. To save and trim the topic's records, it calls `seal` first and `close` afterwards.
After an error it calls `stopped`, and after Ctrl-C `interrupted`. Every call can be repeated, from any machine.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Final, NamedTuple

from logctl.admin.changes.snapshot import SnapshotRequest, Topic, observe_topics
from logctl.admin.configs.closing_marker import marked, marker_of
from logctl.admin.listings.wording import join_names
from logctl.admin.restoring.closing import (
    FAILED,
    RETRIED,
    await_last_records,
    places_of,
    refused_markers,
    replace_settings,
    shut_out_producers,
)
from logctl.admin.restoring.denials import (
    check_may_lift,
    deny_only,
    has_cluster_right,
    other_writers,
    temporary_rules_of,
    visible_rules,
)
from logctl.admin.restoring.interim import has_interim_settings
from logctl.admin.restoring.left_transaction import blocked_partitions, end_left_transaction, left_transaction_error
from logctl.admin.restoring.other_producers import refuse_new_records
from logctl.admin.restoring.target import awaited_topic
from logctl.admin.restoring.writer import PartitionAppender
from logctl.admin.topics.seals import own_settings
from logctl.client.admin.builds import honour_closed_topics
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline, wait_until
from logctl.client.positions import list_offsets
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, LogctlError, OperationFailed, Unsupported
from logctl.wire.access_control import AclOperation
from logctl.wire.special_timestamps import LATEST

_WATCH_S: Final = 1.5
"""Producers that wait for a topic ask for its metadata about once a second."""
_CLEAN_UP_S: Final = 5.0


class Protection(NamedTuple):
    """How the restore of a topic deals with other producers. `denied`: principals. `missing_right`: without it,
    logctl brokers do not close the topic."""

    by_brokers: bool = False
    denied: Sequence[str] = ()
    missing_right: str = ""

    @property
    def obstacle(self) -> str:
        """Why the producers, which the sentence has named before, are not kept out."""
        return (
            f"you need {self.missing_right} to keep them out"
            if self.missing_right
            else "this cluster cannot keep them out"
        )

    def sentence(self, topic: str, *, seals: bool = False) -> str:
        """Say for a preview what producers will see. `seals`: the restore saves and trims the topic's records."""
        if self.by_brokers:
            return f"topic {topic} is closed until its restore ends: {RETRIED}"
        parts = [f"stop the producers of topic {topic}: {self.obstacle}, and a write stops the restore"]
        if self.denied:
            parts = [
                f"temporary ACLs deny {join_names(self.denied, 10)} to write to topic {topic} until its restore ends: "
                "their writes fail with TOPIC_AUTHORIZATION_FAILED, and a write of any other user stops the restore"
            ]
        if seals:
            parts.append(f"while the topic's records are saved, {FAILED}")
        return "; ".join(parts)


def choose_protection(cluster: Cluster, topic: str, deadline: Deadline) -> Protection:
    """Return the strongest protection that the cluster and the user's rights offer. Changes nothing."""
    deadline.renew()
    missing_right = ""
    if honour_closed_topics(cluster, deadline):
        if not refused_markers(cluster, [topic], "restore", deadline):
            return Protection(by_brokers=True)
        missing_right = "alter-configs on the topic"
    elif cluster.offers("DescribeBuild") and not has_cluster_right(cluster, AclOperation.DESCRIBE, deadline):
        missing_right = "describe on the cluster"
    own = cluster.client.principal
    writers = other_writers(visible_rules(cluster, deadline), topic, own) if own else []
    denied = writers if writers and has_cluster_right(cluster, AclOperation.ALTER, deadline) else []
    return Protection(denied=denied, missing_right=missing_right)


class RestoreGuard:
    """Carries out the protection of one topic during one run. Its methods raise LogctlError."""

    def __init__(self, cluster: Cluster, topic: str, deadline: Deadline) -> None:
        self.protection = choose_protection(cluster, topic, deadline)
        self._cluster, self._name, self._deadline = cluster, topic, deadline
        self._is_closed = self._has_denials = False

    @property
    def is_closed(self) -> bool:
        """Whether a marker, a seal or temporary ACLs were seen to keep producers out."""
        return self._is_closed or self._has_denials

    def before_creation(self, configs: Mapping[str, str]) -> dict[str, str]:
        """Deny the other writers, and return these settings with the marker, for the creation of the topic."""
        self._deny()
        return self._closed_settings(configs)

    def resume(self) -> None:
        """Take over from a stopped run, before the topic is read. Raises AccessDenied if this user could not remove
        that run's temporary ACLs, or may not end its transaction."""
        self._adopt()
        self._end_left_transaction()

    def give_up(self) -> None:
        """Open the topic of a stopped run. That run's transaction stays open if this user may not end it."""
        self._adopt()
        with suppress(AccessDenied):
            self._end_left_transaction()
        self.open()

    def close(self, changes: Mapping[str, str | None] | None = None) -> None:
        """Let only the restore write: lift a seal, and make these changes to the settings in the same request. Read
        the topic's end offsets only afterwards. Raises OtherProducer if a producer is seen to write all the same."""
        cluster, deadline, topic = self._cluster, self._deadline, self._topic()
        self._deny()
        closed = self._closed_settings(_changed(cluster, topic, changes))
        replace_settings(cluster, topic, closed, deadline)
        self._is_closed |= self.protection.by_brokers
        latest = dict.fromkeys(places_of(topic), LATEST)
        if not self.protection.by_brokers:
            stable = list_offsets(cluster, latest, True, deadline)
            deadline.pause(_WATCH_S)
            refuse_new_records(cluster, stable, deadline)
        elif not marker_of(topic.configs or {}) or any(list_offsets(cluster, latest, False, deadline).values()):
            await_last_records(cluster, topic._replace(configs=closed), deadline)

    def seal(self) -> None:
        """Keep every other producer out until `close` or `open`, and wait until the topic's records are final. Only
        warns if the cluster refuses or ignores the seal."""
        self._deny()
        self._adopt()
        try:
            shut_out_producers(self._cluster, self._name, "restore", self._deadline)
        except Unsupported as error:
            if self.protection.by_brokers:
                raise
            self._cluster.warn_operator(f"{error.message}; its producers must stay stopped")
        finally:
            self._note_marker()

    def appender(self, number: int, producer: tuple[int, int], end_offset: int) -> PartitionAppender:
        """Return the appender for a partition that ends at this offset. Flush it before the next appender is used."""
        return PartitionAppender(
            self._cluster,
            (self._name, number),
            producer,
            end_offset,
            self._deadline,
            is_closed=self.protection.by_brokers,
        )

    def open(self, changes: Mapping[str, str | None] | None = None) -> None:
        """Let all producers write again, and make these changes to the settings in the same request."""
        topic = self._topic()
        deny_only(self._cluster, self._name, (), self._deadline)
        replace_settings(self._cluster, topic, _changed(self._cluster, topic, changes), self._deadline)
        self._is_closed = self._has_denials = False

    def stopped(self, error: LogctlError) -> LogctlError:
        """Return the error of a run that has failed, with the state of the topic."""
        if self._is_closed:
            self._read_closing()
        if self.is_closed:
            state = (
                f"topic {self._name} stays closed to producers until its restore is finished; "
                f"{Command('cluster health')} shows how to give up and reopen the topic"
            )
            error.hint = f"{error.hint}; {state}" if error.hint else state
        return error

    def interrupted(self, *, is_unfinished: bool) -> None:
        """Warn after Ctrl-C if the topic is an unfinished restore. The settings are read again, because the interrupted
        request may have changed them."""
        is_unfinished |= has_interim_settings(self._read_closing())
        if is_unfinished or self.is_closed:
            producers = "stays closed to producers" if self.is_closed else "its producers must stay stopped"
            self._cluster.warn_operator(
                f"topic {self._name} is an unfinished restore, and {producers}; records may be missing until you "
                "resume or repeat the command"
            )

    def _read_closing(self) -> Mapping[str, str]:
        """Note whether the topic is still closed, and return its settings, or none if they cannot be read."""
        with suppress(LogctlError):
            wants = SnapshotRequest((self._name,), configs=True)
            topic = observe_topics(self._cluster, wants, Deadline(_CLEAN_UP_S)).topics.get(self._name)
            if topic and topic.configs is not None:
                self._is_closed = marker_of(topic.configs) is not None
                return topic.configs
        return {}

    def _note_marker(self) -> None:
        self._is_closed |= marker_of(self._topic().configs or {}) is not None

    def _topic(self) -> Topic:
        return awaited_topic(self._cluster, self._name, self._deadline)

    def _closed_settings(self, configs: Mapping[str, str]) -> dict[str, str]:
        return marked(configs, "restore") if self.protection.by_brokers else dict(configs)

    def _deny(self) -> None:
        if self.protection.by_brokers:
            return
        try:
            deny_only(self._cluster, self._name, self.protection.denied, self._deadline)
        except (AccessDenied, NotOffered, OperationFailed) as error:
            self._cluster.warn_operator(f"{error.message}; a write of another producer stops the restore")
            self.protection = self.protection._replace(denied=())
        else:
            self._has_denials = bool(self.protection.denied)

    def _adopt(self) -> None:
        """Note how a stopped run has closed the topic."""
        self._note_marker()
        self._has_denials = bool(temporary_rules_of(self._cluster, self._name, self._deadline))
        check_may_lift(self._cluster, self._name, self._deadline)

    def _end_left_transaction(self) -> None:
        """The records of a stopped run's open transaction would count as those of another producer."""
        cluster, deadline = self._cluster, self._deadline
        latest = dict.fromkeys(places_of(self._topic()), LATEST)
        stable, ends = list_offsets(cluster, latest, True, deadline), list_offsets(cluster, latest, False, deadline)
        if stable == ends:
            return
        deadline.pause(_WATCH_S)
        if blocked := blocked_partitions(stable, ends, list_offsets(cluster, latest, True, deadline)):
            try:
                end_left_transaction(cluster, self._name, deadline)
            except AccessDenied as error:
                raise left_transaction_error(blocked[0], cluster.client.principal) from error
            wait_until(
                lambda: list_offsets(cluster, latest, True, deadline)[blocked[0]] > stable[blocked[0]],
                deadline.at_most(_CLEAN_UP_S),
            )


def _changed(cluster: Cluster, topic: Topic, changes: Mapping[str, str | None] | None) -> dict[str, str]:
    """Return the topic's own settings after these changes."""
    configs = {**own_settings(cluster, topic), **(changes or {})}
    return {name: value for name, value in configs.items() if value is not None}
