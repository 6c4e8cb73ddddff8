"""Topologies and heartbeats of streams groups for tests, and a shard with members that behave like Kafka Streams."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from support.fakes.groups import Stage

from logctl.engine.broker.coordinators.result import RequestContext
from logctl.engine.broker.groups.streams.checks import check_request
from logctl.engine.broker.groups.streams.group import StreamsGroup
from logctl.engine.broker.groups.streams.heartbeat import StreamsRules
from logctl.engine.broker.groups.streams.tasks import NO_TASKS, TasksByRole
from logctl.engine.broker.groups.streams.topology import StreamsStatusCode
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.streams_group_heartbeat import (
    CopartitionGroup,
    StreamsGroupHeartbeatRequest,
    Subtopology,
    TopicInfo,
    Topology,
)


def subtopology(
    name: str,
    sources: Iterable[str] = (),
    *,
    reads: Iterable[str | TopicInfo] = (),
    writes: Iterable[str] = (),
    stores: Iterable[str | TopicInfo] = (),
    joined: bool = False,
) -> Subtopology:
    """`reads` and `writes` are repartition topics, `stores` changelog topics. `joined` copartitions all inputs."""
    sources = list(sources)
    repartitions, changelogs = (
        [TopicInfo(topic) if isinstance(topic, str) else topic for topic in topics] for topics in (reads, stores)
    )
    inputs = CopartitionGroup(list(range(len(sources))), [], list(range(len(repartitions))))
    return Subtopology(name, sources, [], changelogs, list(writes), repartitions, [inputs] if joined else [])


COUNTING = Topology(0, [subtopology("0", ["t"], stores=["changelog"])])


def tasks(active: Iterable[int] = (), standby: Iterable[int] = (), warmup: Iterable[int] = ()) -> TasksByRole:
    """Tasks of the subtopology 0, by partition."""
    return TasksByRole(*(frozenset(("0", partition) for partition in role) for role in (active, standby, warmup)))


def heartbeat_request(
    member: str, epoch: int = 0, owned: TasksByRole | None = None, **fields: Any
) -> StreamsGroupHeartbeatRequest:
    """A join is complete unless `fields` say otherwise; the member's process has the member's name."""
    if epoch == 0:
        fields = {"rebalance_timeout_ms": 20_000, "topology": COUNTING, "process_id": member, **fields}
        owned = owned or NO_TASKS
    if owned is not None:
        fields = dict(zip(("active_tasks", "standby_tasks", "warmup_tasks"), owned.lists(), strict=True)) | fields
    return StreamsGroupHeartbeatRequest(member_id=member, member_epoch=epoch, **{"group_id": "g", **fields})


def assigned(response: Any) -> TasksByRole | None:
    if response.active_tasks is None:
        return None
    return TasksByRole.read(response.active_tasks, response.standby_tasks, response.warmup_tasks)


def statuses(response: Any) -> list[str]:
    return [StreamsStatusCode(status.status_code).name for status in response.status]


class StreamsStage(Stage):
    """The group `g` of a shard. `configs` are its `streams.*` configs; by default nothing delays an assignment."""

    def __init__(self, topics: dict[str, int] | None = None, **settings: Any) -> None:
        self.configs = {"streams.initial.rebalance.delay.ms": "0", "streams.assignment.interval.ms": "0"}
        super().__init__(topics or {"t": 4, "changelog": 4}, overrides=lambda _group: self.configs, **settings)

    @property
    def group(self) -> StreamsGroup:
        return self.shard.groups["g"]

    def say(
        self, member: str, epoch: int = 0, owned: TasksByRole | None = None, version: int = 1, **fields: Any
    ) -> Any:
        """Send a heartbeat; return the response, or the name of the error."""
        request = heartbeat_request(member, epoch, owned, **fields)
        caller = RequestContext("client", "/10.0.0.1", version)
        try:
            check_request(request)
            return self.do(self.shard.rules(StreamsRules).heartbeat, caller, request)[0]
        except WireError as error:
            return errors.describe(error.code).name


@dataclass
class StreamThread:
    """A member that, like the Java client, reports its tasks when they have changed and after a failed request."""

    stage: StreamsStage
    name: str
    process: str
    epoch: int = 0
    target: TasksByRole = NO_TASKS
    owned: TasksByRole = NO_TASKS
    reported: TasksByRole | None = None

    def beat(self, *, loses_response: bool = False) -> None:
        """A thread that reports has applied its last assignment. Else the protocol lets two members run a task for a
        moment, and only the epochs of commits protect the results."""
        report = None
        if self.owned != self.reported:
            report = self.owned = self.target
        response = self.stage.say(self.name, self.epoch, report, process_id=self.process)
        self.reported = None if loses_response else self.owned
        if isinstance(response, str):
            assert response in ("FENCED_MEMBER_EPOCH", "UNKNOWN_MEMBER_ID")
            self.epoch, self.target, self.owned = 0, NO_TASKS, NO_TASKS
        elif not loses_response:
            self.epoch, self.target = response.member_epoch, assigned(response) or self.target

    def apply(self) -> None:
        self.owned = self.target


def settle(*threads: StreamThread) -> None:
    """Let the threads follow their assignments until the group is stable."""
    for _ in range(6):
        for thread in threads:
            thread.beat()
            thread.apply()
    assert threads[0].stage.group.state == "Stable"
