"""Starts a topic's groups at offset 0 of the partitions that are added to the topic.

Theory of operation
-------------------
Without a committed offset, a default consumer begins at the end of a new partition, and skips what producers wrote
before the consumer noticed that partition (KAFKA-12261). An offset can be committed only once the partition exists, so
the readers are found first, and the commits directly follow the creation.

A coordinator accepts a plain commit from outside only while the group is empty. A transactional commit without a member
id is accepted at any time, and causes no rebalance. That commit helps only until a member owns the partition. So the
group is read while the offsets are pending, and the transaction is aborted if the group was faster.
"""

from __future__ import annotations

import uuid
from collections.abc import Iterator, Sequence
from contextlib import suppress
from enum import StrEnum
from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.effect import Effect
from logctl.admin.changes.events import Remains
from logctl.admin.changes.guard import rules_refusal
from logctl.admin.changes.operation import Plan, Step
from logctl.admin.changes.registry import find
from logctl.admin.changes.snapshot import Resource
from logctl.admin.contexts.session import Session
from logctl.admin.groups.changes import group_states, set_offsets
from logctl.admin.groups.committed import key
from logctl.admin.groups.groups import unknown_group
from logctl.admin.groups.unread_records import GroupPositions, groups_text
from logctl.admin.groups.whole_topics import START_SETTING
from logctl.admin.plugins import group_prefixes
from logctl.admin.rules.plan_check import rules_check
from logctl.client.admin.cluster import topic_operations
from logctl.client.admin.configs import group_values
from logctl.client.admin.group_kinds import SHARE, STREAMS, Group
from logctl.client.admin.groups import group_operations
from logctl.client.admin.offsets import alter_offsets
from logctl.client.admin.transactions import is_id_denied
from logctl.client.coordinators import Coordinators, GroupMetadata
from logctl.client.deadline import Backoff, Deadline
from logctl.client.description import Trait, has_trait
from logctl.client.producing.transaction_requests import NO_IDENTITY, TransactionRequests
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, LogctlError, OperationFailed
from logctl.security.acl import AclOperation

if TYPE_CHECKING:
    from logctl.admin.rules.rules_file import SiteRules

_TRANSACTIONAL_PREFIX: Final = "logctl-offsets-"
FIRST_RECORDS_SKIPPED: Final = "first-records-skipped"
_TRANSACTION_TIMEOUT_MS: Final = 10_000
_RIGHTS_S: Final = 1.0
_PATIENCE_S: Final = 5.0


class Obstacle(StrEnum):
    """Why a group gets no offset in the new partitions."""

    NOT_WANTED = "no offsets are set"
    RUNNING = "running"
    RUNNING_SHARE = "running share group"
    PROTECTED = "protected by the site's rules"
    NO_READ = "this user lacks Read on the group or the topic"
    NO_TRANSACTIONS = "running, and the cluster has no transactions"
    NO_WRITE = f"running, and this user lacks Write on the transactional ids {_TRANSACTIONAL_PREFIX}*"


class TopicGrowth(NamedTuple):
    """`numbers`: the new partitions. `start_groups`: the groups that get offset 0 there: 'empty', 'all' or 'none'."""

    topic: str
    numbers: range
    start_groups: str

    @property
    def offsets(self) -> dict[tuple[str, int], int]:
        return {(self.topic, number): 0 for number in self.numbers}

    def reset_command(self, groups: Sequence[str]) -> str:
        """Return the command that moves groups to the start of the new partitions."""
        scope = f"{self.topic}:{','.join(map(str, self.numbers))}"
        arguments = {"groups": groups, "topic": [scope], "to_earliest": True, "remove_members": True}
        return Command(t"group reset -y {find('group', 'reset').advised(arguments).words[2:]}").line


class GrowthReaders(NamedTuple):
    """`started`: the groups that are to get offset 0. `left`: the other groups, by the reason. `doubt`: why groups may
    be missing."""

    started: list[Group]
    left: dict[str, list[Group]]
    doubt: str


def growth_readers(session: Session, growth: TopicGrowth, positions: GroupPositions) -> GrowthReaders:
    """Decide which readers of the topic get offset 0. The preview and the change share this decision."""
    readers = GrowthReaders([], {}, positions.doubt)
    for reader in positions.readers(growth.topic):
        if not reader.partitions or _starts_by_itself(session, reader.group):
            continue
        if obstacle := _obstacle(session, growth, reader.group):
            readers.left.setdefault(obstacle, []).append(reader.group)
        else:
            readers.started.append(reader.group)
    return readers


def _starts_by_itself(session: Session, group: Group) -> bool:
    """Return whether the group reads added partitions from their start: a running Kafka Streams application, a group
    of a service, or a share group that is set so or whose brokers do that (logctl, and Apache Kafka since 4.4)."""
    cluster = session.cluster
    if group.kind != SHARE:
        is_streams = bool(group.members) and (group.kind == STREAMS or group.assignor == "stream")
        return is_streams or group.name.startswith(group_prefixes())
    if has_trait(cluster, Trait.SHARE_START_AT_ZERO):
        return True
    with suppress(LogctlError):
        values = group_values(cluster, [group.name], START_SETTING, session.deadline)
        return values.get(group.name, "").lower() == "earliest"
    return False


def _obstacle(session: Session, growth: TopicGrowth, group: Group) -> Obstacle | None:
    if growth.start_groups == "none":
        return Obstacle.NOT_WANTED
    if group.members and (growth.start_groups != "all" or group.kind == SHARE):
        return Obstacle.RUNNING_SHARE if group.kind == SHARE else Obstacle.RUNNING
    cluster = session.cluster
    plan = Plan("", steps=(Step(set_offsets.name, "", {}),), cluster_id=cluster.cluster_id)
    if rules_refusal(plan, rules_check(session.overriding(None), plan, partial(_protections, group.name))):
        return Obstacle.PROTECTED
    if not _may_commit(session, group.name, growth.topic):
        return Obstacle.NO_READ
    if group.members and not (cluster.offers("InitProducerId") and cluster.offers("TxnOffsetCommit")):
        return Obstacle.NO_TRANSACTIONS
    if group.members and cluster.offers("DescribeTransactions") and is_id_denied(cluster, _new_id(), session.deadline):
        return Obstacle.NO_WRITE
    return None


def _new_id() -> str:
    return f"{_TRANSACTIONAL_PREFIX}{uuid.uuid4().hex[:12]}"


def _protections(group: str, rules: SiteRules) -> Iterator[str]:
    from logctl.admin.rules.rules_file import broken_protections

    return broken_protections(rules, [Effect(resource=Resource("group", group))])


def _may_commit(session: Session, group: str, topic: str) -> bool:
    """Return False if the brokers report that the user may not commit the group's offsets in the topic."""
    cluster, deadline = session.cluster, session.deadline.at_most(_RIGHTS_S)
    with suppress(LogctlError):
        rights = *topic_operations(cluster, [topic], deadline).values(), group_operations(cluster, group, deadline)
        return all(bits <= 0 or bits & 1 << AclOperation.READ for bits in rights)
    return True


def grant_command(session: Session) -> str:
    """Return the command that lets this user start running groups."""
    access = session.connection_settings.access
    user = access.login.user if access and access.login else None
    ids = ["--transactional-id", _TRANSACTIONAL_PREFIX, "--pattern", "prefixed"]
    return Command(t"acl grant --principal User:{user or 'NAME'} {ids} --operation write").line


class GroupStarter:
    """Is created before the partitions. Raises if running groups are to be started, and no transaction is possible.
    The time spent on groups does not count against the session's deadline."""

    def __init__(self, session: Session, growth: TopicGrowth) -> None:
        self._session, self._cluster, self._growth = session, session.cluster, growth
        deadline = Deadline(_PATIENCE_S, whole=session.deadline)
        self._readers = growth_readers(session, growth, GroupPositions(session.until(deadline), [growth.topic]))
        session.deadline.extend(deadline.elapsed_s)
        self._transactions = {group.name: self._begin(group) for group in self._readers.started if group.members}

    def _begin(self, group: Group) -> tuple[TransactionRequests, tuple[int, int]]:
        """Get a producer id for the group's transaction, which can take seconds."""
        requests = TransactionRequests(self._cluster, _new_id())
        try:
            return requests, requests.init_producer_id(_TRANSACTION_TIMEOUT_MS, NO_IDENTITY, self._session.deadline)
        except LogctlError as error:
            kind = AccessDenied if isinstance(error, AccessDenied) else OperationFailed
            grant = f"have an administrator run `{grant_command(self._session)}`, " if kind is AccessDenied else ""
            raise kind(
                f"no partition was added, because the running group {group.name} needs a transaction: {error.message}",
                f"{grant}stop the group's consumers first, or accept skipped records with --start-groups empty",
            ) from error

    def start(self) -> Iterator[Remains]:
        """Commit the offsets, and yield a warning with the command for the groups that did not get them."""
        growth, started, left = self._growth, [], self._readers.left
        deadline = Deadline(self._session.timeout_s, whole=self._session.deadline)
        for group in self._readers.started:
            commit = self._start_running if group.members else self._start_empty
            try:
                commit(group, deadline.at_most(_PATIENCE_S))
                started.append(group.name)
            except LogctlError as error:
                left.setdefault(error.message, []).append(group)
        self._session.deadline.extend(deadline.elapsed_s)
        if started:
            self._session.front_end.note(
                f"set {groups_text(started)} to offset 0 in the new partitions of topic {growth.topic}"
            )
        fails = growth.start_groups == "all" and FIRST_RECORDS_SKIPPED not in self._session.allowed
        for reason, groups in left.items():
            yield Remains(_not_started(growth, reason, groups), fails)
        if self._readers.doubt:
            yield Remains(unknown_readers(growth, self._readers.doubt))

    def _start_empty(self, group: Group, deadline: Deadline) -> None:
        """Commit the offsets, and repeat that until the coordinator knows the new partitions."""
        coordinators, backoff = Coordinators(self._cluster), Backoff()
        while offsets := self._due(group, deadline):
            error = alter_offsets(coordinators, group.name, group.kind, offsets, deadline)
            if error is None:
                return
            if error.kafka_name != "UNKNOWN_TOPIC_OR_PARTITION" or deadline.expired:
                raise error
            backoff.pause(deadline)

    def _start_running(self, group: Group, deadline: Deadline) -> None:
        requests, identity = self._transactions[group.name]
        requests.add_group(identity, group.name, deadline)
        is_in_time = False
        try:
            requests.commit_offsets(identity, GroupMetadata(group.name), self._growth.offsets, deadline)
            self._due(group, deadline)
            is_in_time = True
        finally:
            requests.end(identity, is_in_time, Deadline(_PATIENCE_S))

    def _due(self, group: Group, deadline: Deadline) -> dict[tuple[str, int], int]:
        """Return the offsets that the group still lacks. Raises OperationFailed if the group has begun to read a new
        partition."""
        states, failures = group_states(self._cluster, (group.name,), deadline)
        if (state := states.get(group.name)) is None:
            raise failures.get(group.name) or unknown_group(group.name, ())
        offsets = self._growth.offsets
        if any(key(at) in state["reads"] or state["offsets"].get(key(at)) for at in offsets):
            raise OperationFailed("a consumer already reads a new partition")
        return {at: offset for at, offset in offsets.items() if key(at) not in state["offsets"]}


def _not_started(growth: TopicGrowth, reason: str, groups: Sequence[Group]) -> Consequence:
    names = [group.name for group in groups]
    command = growth.reset_command(names)
    return warning(
        "groups-not-started",
        f"{groups_text(names)} ({reason}) did not get offset 0 in the new partitions of topic {growth.topic}",
        f"so that no record is skipped, run: {command}",
        topic=growth.topic, partitions=list(growth.numbers), groups=names, command=command,
    )  # fmt: skip


def unknown_readers(growth: TopicGrowth, doubt: str) -> Consequence:
    """Return the warning that readers of the topic may be missing."""
    return warning(
        "readers-unknown",
        f"readers of topic {growth.topic} may be missing ({doubt}), and may skip records of the new partitions",
        f"after the change, run for each such group: {growth.reset_command(['GROUP'])}",
        topic=growth.topic,
    )
