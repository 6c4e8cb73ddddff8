"""Coordinators of groups: find them, and send requests to all of them at once.

Each coordinator gets one request for all of its groups. Groups of a broker that is loading or has just lost the group
are asked for again, for a few seconds. A broker that cannot be reached fails its own groups only.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.client.connection.client import Lost
from logctl.client.connection.link import Address
from logctl.client.deadline import Backoff, Deadline
from logctl.client.routing import Cluster, ClusterBroker, refusal, refusal_in
from logctl.common.errors import LogctlError, Unreachable
from logctl.wire import errors
from logctl.wire.api import BY_NAME
from logctl.wire.schema import Message, RequestMessage

if TYPE_CHECKING:
    from logctl.client.positions import TopicPartition
    from logctl.wire.messages.find_coordinator import Coordinator, FindCoordinatorRequest, FindCoordinatorResponse
    from logctl.wire.messages.offset_commit import OffsetCommitRequest

_PATIENCE_S: Final = 5.0
_FAILOVER_S: Final = 10.0
_FIRST_FIND_WITH_MANY_KEYS: Final = 4
GROUP, TRANSACTION = 0, 1
"""The key types of FindCoordinator."""
COME_AGAIN: Final = frozenset(
    (errors.NOT_COORDINATOR, errors.COORDINATOR_NOT_AVAILABLE, errors.COORDINATOR_LOAD_IN_PROGRESS)
)


class GroupResult(NamedTuple):
    """A coordinator's result for one group: an error code, possibly with a message, or an answer."""

    group_id: str
    code: int
    message: str | None
    answer: Any


class CoordinatorAnswers(NamedTuple):
    """By group: what was answered, the refusals that were final, and why there is neither."""

    found: dict[str, Any]
    refused: dict[str, int]
    failures: dict[str, LogctlError]


class GroupMetadata(NamedTuple):
    """The consumer whose offsets are committed. With a member id, the group coordinator refuses a consumer that has
    lost its partitions (KIP-447). `generation`: the generation of a classic group, or the member epoch."""

    group_id: str
    member_id: str = ""
    generation: int = -1
    instance_id: str | None = None


def newest(cluster: Cluster, api: str, deadline: Deadline) -> int:
    """The newest version of an API that the broker of the first connection serves; -1 for none."""
    return cluster.client.versions(cluster.entrance(deadline)).get(BY_NAME[api].key, (0, -1))[1]


class Coordinators:
    """The coordinators of one cluster's groups, looked up once."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.of: dict[str, ClusterBroker] = {}

    def locate(self, groups: Iterable[str], deadline: Deadline) -> None:
        """Look up the groups' coordinators now. A refusal is left for `ask` to report."""
        self._find(list(groups), {}, CoordinatorAnswers({}, {}, {}), deadline)

    def remember(self, group: str, node_id: int) -> None:
        """Store the broker that has listed a group. If that broker has left the metadata since, `ask` looks up the
        group's coordinator."""
        if broker := self.cluster.brokers.get(node_id):
            self.of[group] = broker
        else:
            self.of.pop(group, None)

    def copy(self) -> Coordinators:
        """Return a copy for a read that overlaps with others, since `ask` forgets a coordinator that fails."""
        copy = Coordinators(self.cluster)
        copy.of.update(self.of)
        return copy

    def ask[ResponseT: Message](
        self,
        groups: Iterable[str],
        request: Callable[[list[str]], RequestMessage[ResponseT]],
        read: Callable[[Sequence[str], ResponseT], Iterable[GroupResult]],
        deadline: Deadline,
        *,
        final: Sequence[int] = (),
        together: bool = True,
    ) -> CoordinatorAnswers:
        """Ask about groups: `request` makes the request for some of them, `read` gets these groups and the
        response, and returns the result of each. Error codes in `final` are left to the caller; `together`: a request
        may be about several groups."""
        answers = CoordinatorAnswers({}, {}, {})
        pending = list(dict.fromkeys(groups))
        patience, backoff = deadline.at_most(_PATIENCE_S), Backoff()
        failover = deadline.at_most(min(_FAILOVER_S, deadline.left_s / 2))
        while pending:
            again: dict[str, LogctlError] = {}
            self._find(pending, again, answers, deadline)
            asked = self._asked([group for group in pending if group in self.of], request, together)
            for result in self._scatter(asked, read, answers, again, deadline):
                if result.code in COME_AGAIN:
                    self.of.pop(result.group_id, None)
                    again[result.group_id] = refusal(
                        f"group {result.group_id}", result.code, result.message, name=result.group_id
                    )
                else:
                    _take(result, answers, final)
            limit = failover if any(isinstance(error, Unreachable) for error in again.values()) else patience
            if again:
                backoff.pause(limit)
            if not again or limit.expired or self.cluster.is_cut_off(next(iter(again.values()))):
                answers.failures.update(again)
                break
            pending = list(again)
        return answers

    def _scatter[ResponseT: Message](
        self,
        asked: dict[tuple[str, ...], tuple[Address, RequestMessage[ResponseT]]],
        read: Callable[[Sequence[str], ResponseT], Iterable[GroupResult]],
        answers: CoordinatorAnswers,
        again: dict[str, LogctlError],
        deadline: Deadline,
    ) -> Iterator[GroupResult]:
        """The coordinators' results. One that could not be reached has seen nothing: its groups are asked for again,
        since another broker takes them over."""
        gathered = self.cluster.client.scatter(asked, deadline.at_most(deadline.left_s / 2))
        for names, error in gathered.missing.items():
            for group in names:
                self.of.pop(group, None)
                unseen = isinstance(error, Unreachable) and not isinstance(error, Lost)
                failure = type(error)(f"the coordinator of group {group}: {error.message}", error.hint)
                (again if unseen else answers.failures)[group] = failure
        for names, response in gathered.answers.items():
            yield from read(names, response)

    def _asked[ResponseT: Message](
        self, groups: list[str], request: Callable[[list[str]], RequestMessage[ResponseT]], together: bool
    ) -> dict[tuple[str, ...], tuple[Address, RequestMessage[ResponseT]]]:
        """The requests to send, by the groups that each is about."""
        by_place: dict[Address | str, list[str]] = {}
        for group in groups:
            by_place.setdefault(self.of[group].address if together else group, []).append(group)
        return {tuple(names): (self.of[names[0]].address, request(names)) for names in by_place.values()}

    def _find(
        self, groups: list[str], again: dict[str, LogctlError], answers: CoordinatorAnswers, deadline: Deadline
    ) -> None:
        """Look up the coordinators that are not known yet."""
        if wanted := [group for group in groups if group not in self.of]:
            self.of.update(find_coordinators(self.cluster, GROUP, wanted, again, answers.failures, deadline))


def find_request(key_type: int, keys: list[str]) -> FindCoordinatorRequest:
    """With the fields of all versions: up to version 3 a request is about one key."""
    from logctl.wire.messages.find_coordinator import FindCoordinatorRequest

    return FindCoordinatorRequest(key=keys[0], key_type=key_type, coordinator_keys=keys)


def find_coordinators(
    cluster: Cluster,
    key_type: int,
    keys: list[str],
    again: dict[str, LogctlError],
    failures: dict[str, LogctlError],
    deadline: Deadline,
) -> dict[str, ClusterBroker]:
    """The coordinator of each key. Errors that may pass are added to `again`, the others to `failures`."""
    results: Mapping[str, Coordinator | FindCoordinatorResponse]
    if newest(cluster, "FindCoordinator", deadline) >= _FIRST_FIND_WITH_MANY_KEYS:
        results = {result.key: result for result in cluster.ask(find_request(key_type, keys), deadline).coordinators}
    else:  # no error code redirects the request: the caller repeats it
        results = {key: cluster.ask(find_request(key_type, [key]), deadline, lambda response: ()) for key in keys}
    brokers, noun = {}, "group" if key_type == GROUP else "transactional id"
    for key, result in results.items():
        if error := refusal_in(result, f"cannot find the coordinator of {noun} {key}", name=key):
            (again if result.error_code in COME_AGAIN else failures)[key] = error
        else:
            brokers[key] = ClusterBroker(result.node_id, Address(result.host, result.port), None)
    return brokers


def _take(result: GroupResult, answers: CoordinatorAnswers, final: Sequence[int]) -> None:
    if result.code == errors.NONE:
        answers.found[result.group_id] = result.answer
    elif result.code in final:
        answers.refused[result.group_id] = result.code
    else:
        answers.failures[result.group_id] = refusal(
            f"group {result.group_id}", result.code, result.message, name=result.group_id
        )


def worst_code(response: Any) -> int:
    """The first error of the response: the whole's, a topic's or a partition's."""
    codes = [getattr(response, "error_code", errors.NONE)]
    topics: Any = getattr(response, "responses", None) or getattr(response, "topics", ())
    for topic in topics:
        codes.append(getattr(topic, "error_code", errors.NONE))
        codes += [entry.error_code for entry in getattr(topic, "partitions", ())]
    return next((code for code in codes if code), errors.NONE)


def commit_request(
    cluster: Cluster, group: str, offsets: Mapping[TopicPartition, int], member_id: str = "", epoch: int = -1
) -> OffsetCommitRequest:
    """The request that commits the next offsets to read, of a member or, without one, of a client outside the group."""
    from logctl.client.positions import by_topic
    from logctl.wire.messages.offset_commit import (
        OffsetCommitRequest,
        OffsetCommitRequestPartition,
        OffsetCommitRequestTopic,
    )

    ids = cluster.topic_ids
    topics = [
        OffsetCommitRequestTopic(
            name=topic,
            topic_id=ids.get(topic, bytes(16)),
            partitions=[
                OffsetCommitRequestPartition(
                    partition_index=number, committed_offset=offsets[topic, number], committed_metadata=""
                )
                for number in numbers
            ],
        )
        for topic, numbers in by_topic(offsets).items()
    ]
    return OffsetCommitRequest(group_id=group, generation_id_or_member_epoch=epoch, member_id=member_id, topics=topics)
