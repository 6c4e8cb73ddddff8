"""Routes requests to the broker that can answer them, and retries when it was the wrong one.

Theory of operation
-------------------
`DESTINATION` has the kind of broker for each API. `Cluster.ask` sends a request there, and repeats it after refreshing
the metadata while the error code means "not here" or "not yet" and the deadline allows; then the caller gets the last
response with its errors. A request whose connection broke is repeated when the broker cannot have received it or
when it changes nothing, unless the broker always closes the connection at that request (`ClosesAtRequest`).

A change whose answer was lost with its controller is repeated until the deadline, if a second copy does no harm
(`_is_idempotent`). The new controller then carries out the change, or answers that its result exists already;
`Cluster.change` reports when such an answer may be about the first copy. For any other change, and when no
controller answers in time, the caller gets the error that the outcome is unknown.

`Cluster` also keeps the leader of each partition. `leaders` refreshes that; `by_leader` groups partitions so that each
leader is asked once.

With mapped addresses, `refresh` checks once that each address leads to its broker (broker_identity.py).
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from contextlib import AbstractContextManager, nullcontext
from enum import Enum
from functools import lru_cache
from typing import TYPE_CHECKING, Any, Final, NamedTuple, Protocol

from logctl.client.connection.client import Client, ClosesAtRequest, Gathered, Lost
from logctl.client.connection.dial import AdvertisedUnreachable
from logctl.client.connection.link import Address, NotOffered
from logctl.client.deadline import Backoff, Deadline
from logctl.client.metadata_request import metadata_request as metadata_request
from logctl.common.advice import Command
from logctl.common.errors import (
    AccessDenied,
    AlreadyExists,
    DeadlineExceeded,
    LogctlError,
    NotFound,
    OperationFailed,
    Unreachable,
    Unsupported,
)
from logctl.wire import errors
from logctl.wire.api import API, BY_NAME
from logctl.wire.schema import Message, RequestMessage

if TYPE_CHECKING:
    from logctl.client.reading import Reading
    from logctl.wire.messages.describe_damage import DescribeDamageRequest
    from logctl.wire.messages.metadata import MetadataResponse


class Destination(Enum):
    ANY = "any broker"
    CONTROLLER = "the controller"
    LEADER = "the partition's leader"
    COORDINATOR = "the group's or transaction's coordinator"
    EACH = "each broker for itself"


_BY_DESTINATION: Final = {
    Destination.CONTROLLER: (
        "CreateTopics DeleteTopics CreatePartitions AlterPartitionReassignments ListPartitionReassignments "
        "ElectLeaders UpdateFeatures AlterUserScramCredentials AlterClientQuotas CreateAcls DeleteAcls "
        "UnregisterBroker AddRaftVoter RemoveRaftVoter CreateDelegationToken RenewDelegationToken "
        "ExpireDelegationToken"
    ),
    Destination.LEADER: (
        "Produce Fetch ListOffsets DeleteRecords OffsetForLeaderEpoch DescribeProducers WriteTxnMarkers"
    ),
    Destination.COORDINATOR: (
        "OffsetCommit OffsetFetch JoinGroup Heartbeat LeaveGroup SyncGroup DescribeGroups DeleteGroups OffsetDelete "
        "ConsumerGroupDescribe ShareGroupDescribe StreamsGroupDescribe DescribeShareGroupOffsets "
        "AlterShareGroupOffsets DeleteShareGroupOffsets DescribeTransactions AddPartitionsToTxn AddOffsetsToTxn "
        "EndTxn TxnOffsetCommit"
    ),
    Destination.EACH: "ListGroups ListTransactions DescribeLogDirs AlterReplicaLogDirs",
}
DESTINATION: Final[dict[str, Destination]] = {
    name: destination for destination, names in _BY_DESTINATION.items() for name in names.split()
}
"""APIs that are not named here go to any broker."""

_READS: Final = ("Describe", "List", "Fetch", "Find", "Metadata", "ApiVersions", "OffsetF", "ConsumerGroupD", "InitP")

_IDEMPOTENT: Final = frozenset(
    (*_BY_DESTINATION[Destination.CONTROLLER].split(), "AlterConfigs", "IncrementalAlterConfigs")
) - {"CreateDelegationToken"}
_ELECTION_S: Final = 0.5
"""A broker that forwards a change repeats it by itself after an election, and only the answer's delay shows that."""

METADATA_MAX_AGE_S: Final = 5.0
"""How often a reader or writer that keeps running looks for new partitions."""
_CUT_OFF_CHECK_S: Final = 10.0
_LEADER_AND_ISR: Final = 4
_ASKED_AT_MOST: Final = 3
"""So many brokers are asked for the same, one after the other, while the first ones are silent."""
_ASK_AGAIN: Final = frozenset(
    (
        errors.THROTTLING_QUOTA_EXCEEDED,
        errors.NOT_CONTROLLER,
        errors.NOT_COORDINATOR,
        errors.COORDINATOR_NOT_AVAILABLE,
        errors.COORDINATOR_LOAD_IN_PROGRESS,
        errors.NETWORK_EXCEPTION,
        errors.BROKER_NOT_AVAILABLE,
    )
)


class NeedsKRaft(NotOffered):
    """The request has no meaning in a cluster with ZooKeeper."""


class ClusterBroker(NamedTuple):
    node_id: int
    address: Address
    rack: str | None


class Leader(NamedTuple):
    """The leader of a partition and its epoch; `node_id` is -1 while there is none."""

    node_id: int
    epoch: int


_shared_leader: Final = lru_cache(maxsize=4096)(Leader)
"""Thousands of partitions have few different leaders and epochs."""


class PartitionReassignment(NamedTuple):
    """Brokers that are coming to a partition, and those that will go. `replicas`: those of before and of after."""

    adding: tuple[int, ...] = ()
    removing: tuple[int, ...] = ()
    replicas: tuple[int, ...] = ()


class Metadata(NamedTuple):
    """One answer of the cluster about itself: `topics` are the wire's MetadataResponseTopic."""

    cluster_id: str | None
    controller_id: int
    brokers: dict[int, ClusterBroker]
    topics: list[Any]


def _only_reads(request: Message) -> bool:
    return API[request.api_key].name.startswith(_READS)


def _is_idempotent(request: Any) -> bool:
    """Whether a change may reach the controller twice. A deletion by name could hit a topic that was created since."""
    name = API[request.api_key].name
    return name in _IDEMPOTENT and (name != "DeleteTopics" or all(topic.name is None for topic in request.topics))


class ChangeAnswer[ResponseT: Message](NamedTuple):
    """`may_be_repeated`: an earlier copy of the request may have been carried out."""

    response: ResponseT
    may_be_repeated: bool


class ErrorResult(Protocol):
    """A response, or a result inside a response, that has an error code and a message."""

    @property
    def error_code(self) -> int: ...

    @property
    def error_message(self) -> str | None: ...


def top_level(response: Message) -> Iterable[int]:
    """The error code of the whole response, where it has one."""
    return (getattr(response, "error_code", errors.NONE),)


def item_codes(field: str) -> Callable[[Message], Iterable[int]]:
    """For `Cluster.ask`: the error codes of the results that a response lists in `field`."""
    return lambda response: [result.error_code for result in getattr(response, field)]


class Cluster:
    """A cluster as a caller sees it: ask, and the right broker answers.

    `warn_operator` shows a warning; a session shows each warning once. `progress` is entered during a long search,
    and gives a function that shows a line.
    """

    def __init__(self, client: Client) -> None:
        self.client = client
        self.warn_operator: Callable[[str], None] = lambda message: None
        self.progress: Callable[[], AbstractContextManager[Callable[[str], None]]] = lambda: nullcontext(lambda _: None)
        self.forbids_changes: Callable[[], bool] = lambda: False
        """Is called for `is_read_only`: the answer can depend on the cluster's id."""
        self.always_validates = False
        """For a mirror, which validates only the changes that it makes anyway (validation.py)."""
        self.skipped_validation = ""
        """Why a request with `validate_only` was not sent."""
        self.cluster_id: str | None = None
        self.controller_id = -1
        self.brokers: dict[int, ClusterBroker] = {}
        self.topic_ids: dict[str, bytes] = {}
        self.leaders: dict[tuple[str, int], Leader] = {}
        self.derived: dict[str, Any] = {}
        """What was computed from the last metadata, by name; it goes when other metadata arrives."""
        self.last_topics: dict[str, Any] = {}
        """The topics that were last made of metadata, by name; their unchanged parts are used again."""
        self.reading: Reading | None = None
        self.checks_mappings = True
        self.selects_settings = True
        """False once a broker has closed the connection at a DescribeConfigs request that names settings."""
        self._identified: dict[ClusterBroker, bool] = {}
        """The brokers whose identity was tested; False if the broker did not answer."""
        self._entrance: Address | None = None
        self._whole: tuple[MetadataResponse, Metadata, dict[str, Any]] | None = None
        self._learnt: tuple[MetadataResponse, Metadata] | None = None

    @property
    def is_read_only(self) -> bool:
        return self.forbids_changes()

    # -- asking ------------------------------------------------------------------------------------------------------

    def ask[ResponseT: Message](
        self,
        request: RequestMessage[ResponseT],
        deadline: Deadline,
        codes: Callable[[ResponseT], Iterable[int]] = top_level,
    ) -> ResponseT:
        """Send `request` where its API belongs (any broker or the controller) and answer its response.

        `codes` picks from the response the error codes that may redirect the request. Raises Unreachable, NotOffered,
        AccessDenied, or DeadlineExceeded when a change was sent and its answer never came.
        """
        return self.change(request, deadline, codes).response

    def change[ResponseT: Message](
        self,
        request: RequestMessage[ResponseT],
        deadline: Deadline,
        codes: Callable[[ResponseT], Iterable[int]] = top_level,
    ) -> ChangeAnswer[ResponseT]:
        """As `ask`, for a change that the controller refuses when it has been carried out already."""
        if self.client.route.address_map and not self.brokers:
            self.refresh(deadline)  # checks the mappings
        backoff = Backoff()
        unknown: DeadlineExceeded | None = None
        may_be_repeated = False
        while True:
            asked_s = deadline.elapsed_s
            try:
                response = self._ask_responsive(request, deadline)
            except Unreachable as failure:
                if isinstance(failure, Lost) and not _only_reads(request):
                    unknown = DeadlineExceeded(f"{failure.message}; whether the request was carried out is unknown")
                    if not _is_idempotent(request):
                        raise unknown from failure
                if unknown is None:
                    self._recover(failure, deadline)
            else:
                found = set(codes(response))
                if unknown is not None and found & _DENIED:
                    raise unknown  # the first copy may have taken this user's rights away
                if not found & _ASK_AGAIN or (deadline.expired and unknown is None):
                    is_late = deadline.elapsed_s - asked_s >= _ELECTION_S
                    return ChangeAnswer(response, may_be_repeated or is_late or unknown is not None)
                if unknown is None and errors.THROTTLING_QUOTA_EXCEEDED not in found:
                    may_be_repeated = True  # a controller that resigns may have appended the change
                    self.refresh(deadline)
            backoff.pause(deadline)
            if unknown is not None:
                self._find_controller(deadline, unknown)

    def _find_controller(self, deadline: Deadline, unknown: DeadlineExceeded) -> None:
        """Refresh the metadata, if a broker answers. Raises `unknown` at the deadline, and for a refused login."""
        self._entrance = None
        try:
            self.refresh(deadline)
        except Unreachable:
            pass
        except LogctlError as error:
            raise unknown from error
        if deadline.expired:
            raise unknown

    def _recover(self, failure: Unreachable, deadline: Deadline) -> None:
        """After a lost broker: find another way in. Raises when there is none."""
        if self._entrance is None or deadline.expired or isinstance(failure, ClosesAtRequest):
            raise failure
        self._entrance = None
        self.refresh(deadline)

    def _ask_responsive[ResponseT: Message](self, request: RequestMessage[ResponseT], deadline: Deadline) -> ResponseT:
        """Ask the broker that the request belongs to, and others when it is silent: every broker answers reads, and
        forwards what is the controller's. A change goes to one broker, over a connection that is ready."""
        places = self._places(request, deadline)
        if _only_reads(request):
            return self.client.ask_one_of(places, request, deadline)
        return self.client.ask(self.client.entrance(deadline, places), request, deadline)

    def _places(self, request: Message, deadline: Deadline) -> list[Address]:
        """Where the request belongs, and a few others."""
        first = self.entrance(deadline)
        if DESTINATION.get(API[request.api_key].name) is Destination.CONTROLLER:
            if not self.brokers:
                self.refresh(deadline)
            if self.controller_id in self.brokers:
                first = self.brokers[self.controller_id].address
        others = [self._entrance, *(broker.address for broker in self.brokers.values())]
        return list(dict.fromkeys([first, *(other for other in others if other is not None)]))[:_ASKED_AT_MOST]

    def entrance(self, deadline: Deadline) -> Address:
        """A broker that answers: one of the bootstrap addresses, or one from the metadata when those are gone."""
        if self._entrance is None:
            try:
                self._entrance = self.client.entrance(deadline)
            except Unreachable as unreachable:
                self._entrance = self._other_entrance(deadline, unreachable)
        return self._entrance

    def _other_entrance(self, deadline: Deadline, unreachable: Unreachable) -> Address:
        known = [broker.address for broker in self.brokers.values() if broker.address not in self.client.bootstrap]
        if not known or deadline.expired:
            raise unreachable
        self.client.bootstrap.extend(known)
        return self.client.entrance(deadline)

    def scatter[ResponseT: Message](
        self, requests: Mapping[int, RequestMessage[ResponseT]], deadline: Deadline
    ) -> Gathered[int, ResponseT]:
        """Ask several brokers by id at once; those that do not answer in time are named in `missing`."""
        addressed = {node: (self.address(node), asked) for node, asked in requests.items()}
        gathered = self.client.scatter(addressed, deadline)
        late = (broker.node_id for broker, answered in self._identified.items() if not answered)
        self._check_mappings(gathered.answers.keys() & late & self.brokers.keys(), deadline)
        return gathered

    def misrouted(self, brokers: Collection[int], deadline: Deadline) -> dict[int, LogctlError]:
        """Return an error for each of these brokers at whose address another broker answers."""
        known = self.brokers
        if not brokers or len(known) < 2:
            return {}
        from logctl.client.connection.broker_identity import identity_errors

        addresses = {node: broker.address for node, broker in known.items()}
        results = identity_errors(self.client, addresses, brokers, deadline)
        self._identified |= {known[node]: node in results for node in brokers if not results.get(node)}
        return {node: error for node, error in sorted(results.items()) if error}

    def _check_mappings(self, brokers: Collection[int], deadline: Deadline) -> None:
        if self.checks_mappings and (failures := list(self.misrouted(brokers, deadline).values())):
            raise OperationFailed("; ".join(failure.message for failure in failures), failures[0].hint)

    def address(self, node_id: int) -> Address:
        """Where broker `node_id` listens. Raises Unreachable when the cluster does not list it."""
        broker = self.brokers.get(node_id)
        if broker is None:
            raise Unreachable(f"broker {node_id} is not in the cluster's list of live brokers")
        return broker.address

    def is_cut_off(self, error: LogctlError | None) -> bool:
        """Return whether retrying after this error is useless: the bootstrap address answers, but no advertised address
        accepts a connection. A broker that has just failed gives the same error, so all brokers are tried."""
        if not isinstance(error, AdvertisedUnreachable) or self._entrance is None:
            return False
        advertised = {broker.address for broker in self.brokers.values()}
        if self._entrance in advertised:
            return False
        requests = {address: (address, metadata_request()) for address in (*advertised, self._entrance)}
        answers, missing = self.client.scatter(requests, Deadline(_CUT_OFF_CHECK_S))
        is_each_unreachable = all(isinstance(missing.get(address), AdvertisedUnreachable) for address in advertised)
        return is_each_unreachable and self._entrance in answers

    def some_addresses(self) -> str:
        """Return the addresses of a few brokers of the last metadata, as a bootstrap list."""
        return ",".join(str(broker.address) for broker in list(self.brokers.values())[:_ASKED_AT_MOST])

    def offers(self, name: str) -> bool:
        """Does the broker of the first connection serve this API? Known once it has answered anything."""

        return self._entrance is not None and BY_NAME[name].key in self.client.versions(self._entrance)

    @property
    def uses_zookeeper(self) -> bool:
        """Only brokers under a ZooKeeper controller serve LeaderAndIsr. Known once a broker has answered anything."""
        served = () if self._entrance is None else self.client.versions(self._entrance)
        return _LEADER_AND_ISR in served and not self.offers("DescribeQuorum")

    # -- what is where -----------------------------------------------------------------------------------------------

    @property
    def metadata(self) -> Metadata | None:
        """The result of the last `refresh`."""
        return None if self._learnt is None else self._learnt[1]

    @property
    def topic_count(self) -> int | None:
        """The number of topics in the last metadata of all topics."""
        return None if self._whole is None else len(self._whole[1].topics)

    def refresh(
        self,
        deadline: Deadline,
        topics: Iterable[str] | None = (),
        topic_ids: Iterable[bytes] = (),
        *,
        create: bool = False,
    ) -> Metadata:
        """Ask for metadata (of no topic, the named ones, or all with None) and store brokers and leaders.

        By `topic_ids` only of a cluster that names topics by them in its answers (Metadata 12, Apache Kafka 3.1).
        `create`: a cluster that creates topics by itself shall do so with those that do not exist.
        """
        request = metadata_request(topics, topic_ids, create=create)
        entrance = self.entrance(deadline)
        try:
            response = self.client.ask_one_of(self._places(request, deadline), request, deadline)
        except NotOffered:
            raise OperationFailed(
                f"{entrance} is not a broker: it does not serve Metadata requests",
                f"{entrance} may be a controller listener; give the address of a broker",
            ) from None
        except Unreachable:
            response = self._ask_each_entrance(request, deadline)
        if self.client.route.address_map:
            brokers = self._learn(response, is_whole=topics is None).brokers
            self._check_mappings([node for node in brokers if brokers[node] not in self._identified], deadline)
        if self.reading is not None:
            self.reading.add(response, is_whole=topics is None)
        return self._learn(response, is_whole=topics is None)

    def lookup(self, deadline: Deadline, topics: Collection[str] | None = ()) -> Metadata:
        """Do the same as `refresh`, but without a request if the present reading has the metadata of these topics."""
        response = None if self.reading is None else self.reading.metadata_of(topics)
        return self.refresh(deadline, topics) if response is None else self._learn(response)

    def _ask_each_entrance[ResponseT: Message](
        self, request: RequestMessage[ResponseT], deadline: Deadline
    ) -> ResponseT:
        """Ask anew, and go on to the next bootstrap address while a broker closes the connection at the request."""
        bootstrap, attempts = self.client.bootstrap, len(self.client.bootstrap)
        while True:
            self._entrance = None
            entrance = self.entrance(deadline)
            try:
                return self.client.ask(entrance, request, deadline)
            except Lost as lost:
                attempts -= 1
                if attempts <= 0 or deadline.expired:
                    raise self._withdrawal(entrance, deadline) or lost from None
                bootstrap.sort(key=entrance.__eq__)

    def _withdrawal(self, address: Address, deadline: Deadline) -> Unreachable | None:
        """The fault for which a node of logctl has left its cluster, if that is why it closes connections."""

        try:
            damage = self.client.ask(address, damage_request(), deadline.at_most(1.0))
        except LogctlError:
            return None
        faults = damage.log_dirs
        if damage.stalls and not faults:
            disk = f"the disk of {damage.stalls[0].log_dir} on node {damage.stalls[0].node_id}"
            hint = "check that volume, and meanwhile use the address of another broker"
            return Unreachable(f"the broker at {address} closes connections, and {disk} has stalled", hint)
        if not faults:
            return None
        offline = f"its log directory {faults[0].log_dir} is offline: {faults[0].description}"
        hint = faults[0].hint[:1].lower() + faults[0].hint[1:]
        return Unreachable(f"the broker at {address} has left the cluster, because {offline}", hint)

    def _learn(self, response: MetadataResponse, *, is_whole: bool = False) -> Metadata:
        """`is_whole`: the response has all topics. What was derived from it outlasts requests for fewer topics."""
        if self._learnt is not None and self._learnt[0] is response:
            return self._learnt[1]
        if self._whole is not None and self._whole[0] is response:
            _, learnt, self.derived = self._whole
        else:
            learnt, self.derived = metadata_from(response), {}
        if is_whole:
            self._whole = response, learnt, self.derived
        self.cluster_id, self.controller_id, self.brokers, _ = learnt
        self.client.expected_cluster.brokers = self.brokers
        for topic in response.topics:
            if topic.name is None:  # an unknown topic id
                continue
            if topic.error_code == errors.NONE:
                self.topic_ids[topic.name] = topic.topic_id
            name, leaders = topic.name, self.leaders
            for partition in topic.partitions:
                leaders[name, partition.partition_index] = _shared_leader(partition.leader_id, partition.leader_epoch)
        self._learnt = response, learnt
        return learnt

    def by_leader(self, partitions: Iterable[tuple[str, int]]) -> dict[int, list[tuple[str, int]]]:
        """Partitions grouped by the broker that leads them; those without a leader under -1."""
        grouped: dict[int, list[tuple[str, int]]] = {}
        no_leader = Leader(-1, -1)
        for place in partitions:
            leader = self.leaders.get(place, no_leader).node_id
            grouped.setdefault(leader if leader in self.brokers else -1, []).append(place)
        return grouped


def leaderless(places: Iterable[tuple[str, int]]) -> OperationFailed:
    """The failure for partitions that no broker leads now: 'partitions 1, 3 of orders have no leader'."""
    by_topic: dict[str, list[int]] = {}
    for topic, number in sorted(places):
        by_topic.setdefault(topic, []).append(number)
    named = [
        f"partition{'s' if len(numbers) > 1 else ''} {', '.join(map(str, numbers))} of {topic}"
        for topic, numbers in by_topic.items()
    ]
    several = len(named) > 1 or named[0].startswith("partitions")
    return OperationFailed(
        f"{' and '.join(named)} {'have' if several else 'has'} no leader",
        f"run {Command('partition list --offline')} to list the partitions without a leader",
    )


def metadata_from(response: MetadataResponse) -> Metadata:
    brokers = {
        broker.node_id: ClusterBroker(broker.node_id, Address(broker.host, broker.port), broker.rack)
        for broker in response.brokers
    }
    return Metadata(response.cluster_id, response.controller_id, brokers, response.topics)


def damage_request() -> DescribeDamageRequest:
    from logctl.wire.messages.describe_damage import DescribeDamageRequest

    return DescribeDamageRequest()


_DENIED: Final = frozenset(
    code for code, info in errors.ERRORS.items() if info.name.endswith("AUTHORIZATION_FAILED")
) | {errors.SASL_AUTHENTICATION_FAILED, errors.DELEGATION_TOKEN_AUTHORIZATION_FAILED}
_MISSING: Final = (
    "UNKNOWN_TOPIC_OR_PARTITION", "UNKNOWN_TOPIC_ID", "GROUP_ID_NOT_FOUND", "RESOURCE_NOT_FOUND", "VOTER_NOT_FOUND",
    "TRANSACTIONAL_ID_NOT_FOUND", "DELEGATION_TOKEN_NOT_FOUND", "LOG_DIR_NOT_FOUND",
)  # fmt: skip
_KINDS: Final[dict[str, type[LogctlError]]] = {
    **dict.fromkeys(_MISSING, NotFound),
    **dict.fromkeys(("TOPIC_ALREADY_EXISTS", "DUPLICATE_VOTER"), AlreadyExists),
    **dict.fromkeys(("UNSUPPORTED_VERSION", "SECURITY_DISABLED", "DELEGATION_TOKEN_AUTH_DISABLED"), Unsupported),
}


def refusal(subject: str, code: int, message: str | None = None, hint: str = "", *, name: str = "") -> LogctlError:
    """Return the error for a broker's code: `subject: NAME: sentence`. `name`: of the topic or group in `subject`."""
    info = errors.describe(code)
    is_request_dump = code == errors.CLUSTER_AUTHORIZATION_FAILED and (message or "").startswith("Request Request(")
    sentence = f"{subject}: {info.name}: {info.meaning if is_request_dump else message or info.meaning}"
    if is_request_dump and not hint:
        hint = "ask an administrator for a right on the cluster: describe for a listing, alter for a change"
    kind = _KINDS.get(info.name, OperationFailed)
    if code in _DENIED:
        kind = AccessDenied
    elif code == errors.REQUEST_TIMED_OUT:
        kind = DeadlineExceeded
    elif code == errors.INVALID_CONFIG and message and not hint:
        from logctl.client.setting_releases import release_hint

        hint = release_hint(message.removeprefix("Unknown topic config name: "))
    error = kind(sentence, hint)
    error.kafka_name = info.name
    error.kafka_message = message or info.meaning
    error.resource_name = name
    return error


def refusal_in(result: ErrorResult, subject: str, accepted: int = errors.NONE, *, name: str = "") -> LogctlError | None:
    """The refusal in a response, or in one of its results; None for no error, and for the `accepted` code."""
    code = result.error_code
    return None if code in (errors.NONE, accepted) else refusal(subject, code, result.error_message, name=name)
