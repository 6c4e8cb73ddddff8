"""Histories of all kinds of groups together: conflicts of a group id, group configs, and the features."""

from __future__ import annotations

from support.clients.transaction_requests import RawProducer
from support.fakes.groups import subscription
from support.histories.dead_letters import ENABLED, QUEUE
from support.histories.script import HISTORIES, History, Script, error_name, history, label, node_wide_history
from support.histories.share_client import (
    ShareMember,
    alter_offsets,
    await_state,
    delete_offsets,
    describe_group,
    describe_offsets,
    started_group,
    stored_state,
)
from support.histories.streams_client import StreamsMember, describe_streams_group

from logctl.wire import errors
from logctl.wire.messages import offset_delete as delete
from logctl.wire.messages.consumer_group_describe import ConsumerGroupDescribeRequest
from logctl.wire.messages.consumer_group_heartbeat import ConsumerGroupHeartbeatRequest
from logctl.wire.messages.describe_groups import DescribeGroupsRequest
from logctl.wire.messages.heartbeat import HeartbeatRequest
from logctl.wire.messages.join_group import JoinGroupRequest, JoinGroupRequestProtocol
from logctl.wire.messages.leave_group import LeaveGroupRequest, MemberIdentity
from logctl.wire.messages.offset_fetch import OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics
from logctl.wire.messages.streams_group_heartbeat import Endpoint
from logctl.wire.messages.streams_group_topology_description_update import StreamsGroupTopologyDescriptionUpdateRequest
from logctl.wire.messages.sync_group import SyncGroupRequest
from logctl.wire.messages.update_features import FeatureUpdateKey, UpdateFeaturesRequest

KINDS = ("classic", "consumer", "share", "streams")


def _join(script: Script, kind: str, group: str, *, leaves: bool = False) -> None:
    """Join a group with the protocol of that kind, and write down the error only."""
    name, topics = script.name(group), [script.name("t")]
    with script.unrecorded():
        if kind == "classic":
            protocols = [JoinGroupRequestProtocol("range", subscription(topics, {}))]
            request = JoinGroupRequest(name, 60_000, 60_000, "", None, "consumer", protocols)
            response = script.client.ask(request, 3)
            if leaves:
                script.client.ask(LeaveGroupRequest(name, response.member_id), 2)
        elif kind == "consumer":
            fields = {"rebalance_timeout_ms": 60_000, "subscribed_topic_names": topics, "topic_partitions": []}
            response = script.client.ask(ConsumerGroupHeartbeatRequest(name, kind, 0, **fields), 1)
            if leaves:
                script.client.ask(ConsumerGroupHeartbeatRequest(name, kind, -1), 1)
        elif kind == "share":
            member = ShareMember(script, kind, group)
            response = member.heartbeat(["t"])
            if not response.error_code:
                member.await_partitions(1)
            if leaves:
                member.leave()
        else:
            streams_member = StreamsMember(script, kind, group=group)
            response = streams_member.join().last_response
            if leaves:
                streams_member.heartbeat(member_epoch=-1)
    script.note(label(f"a {kind} member joins", group, "and leaves" if leaves else ""), error_name(response.error_code))


def _offset_requests(script: Script, group: str) -> None:
    name, topic = script.name(group), script.name("t")
    StreamsMember(script, "", group=group).commit(-1)
    StreamsMember(script, "share", group=group).commit(3)
    for topics in (None, [OffsetFetchRequestTopics(name=topic, partition_indexes=[0])]):
        request = OffsetFetchRequest(groups=[OffsetFetchRequestGroup(name, topics=topics)])
        script.ask("OffsetFetch", request, 9)
    partitions = [delete.OffsetDeleteRequestTopic(topic, [delete.OffsetDeleteRequestPartition(0)])]
    script.ask("OffsetDelete", delete.OffsetDeleteRequest(name, partitions), 0)
    producer = RawProducer(script.client.ask, name, topic)
    identity = producer.init().identity
    script.note("TxnOffsetCommit", producer.commit_offset(identity, 1, version_2=True))
    producer.end(identity, commit=False, version_2=True)


def _requests_of_other_kinds(script: Script, kind: str, group: str) -> None:
    name = script.name(group)
    if kind in ("share", "streams"):
        script.ask("Heartbeat", HeartbeatRequest(name, 1, kind), 4)
        script.ask("SyncGroup", SyncGroupRequest(name, 1, kind), 5)
        script.ask("LeaveGroup", LeaveGroupRequest(name, members=[MemberIdentity(kind)]), 5)
        for version in (5, 6):
            script.ask(f"DescribeGroups v{version}", DescribeGroupsRequest([name]), version)
        script.ask("ConsumerGroupDescribe", ConsumerGroupDescribeRequest([name]), 1)
        for epoch in (1, -1):
            script.ask(f"ConsumerGroupHeartbeat {epoch}", ConsumerGroupHeartbeatRequest(name, kind, epoch), 1)
        _offset_requests(script, group)
    if kind != "share":
        describe_group(script, group)
        for epoch in (1, -1):
            ShareMember(script, kind, group).heartbeat(member_epoch=epoch)
        describe_offsets(script, group=group)
        describe_offsets(script, "t-0", group=group)
        alter_offsets(script, {"t-0": 0}, group)
        delete_offsets(script, "t", group=group)
    if kind != "streams":
        describe_streams_group(script, group)
        for epoch in (1, -1):
            StreamsMember(script, kind, group=group).heartbeat(member_epoch=epoch)


def _conflicts(kind: str) -> History:
    def run(script: Script) -> None:
        script.create_topic("t")
        for state in ("busy", "empty"):
            _join(script, kind, state, leaves=state == "empty")
            _requests_of_other_kinds(script, kind, state)
            for other in KINDS:
                if other != kind and {kind, other} & {"share", "streams"}:
                    group = f"{state}-then-{other}"
                    _join(script, kind, group, leaves=state == "empty")
                    StreamsMember(script, "", group=group).commit(-1)
                    _join(script, other, group)
                    groups = [OffsetFetchRequestGroup(script.name(group), topics=None)]
                    script.ask("OffsetFetch", OffsetFetchRequest(groups=groups), 9)
        script.list_groups()

    return run


HISTORIES.update({f"other_requests_to_a_{kind}_group": _conflicts(kind) for kind in KINDS})


@history
def a_group_that_has_only_offsets(script: Script) -> None:
    script.create_topic("t")
    for kind in ("share", "streams"):
        StreamsMember(script, "", group=kind).commit(-1)
        _join(script, kind, kind)
    script.list_groups()


_VALUES = {
    "share.session.timeout.ms": ["999", "1000", "5000", "5001", "60000", "60001", "soon", ""],
    "share.heartbeat.interval.ms": ["99", "100", "15000", "15001"],
    "share.record.lock.duration.ms": ["-1", "999", "1000", "60000", "60001"],
    "share.delivery.count.limit": ["1", "2", "10", "11", "2.5"],
    "share.partition.max.record.locks": ["99", "100", "4000", "4001"],
    "share.assignment.interval.ms": ["-1", "0", "15000", "15001"],
    "share.auto.offset.reset": [
        *("none", "EARLIEST", "latest", "", "by_duration", "by_duration:", "by_duration:1h", "by_duration:P1M"),
        *("by_duration:-PT1H", "by_duration:PT0S", "by_duration:pt1.5s", "by_duration:P1DT-1H", "by_duration:P"),
    ],
    "share.isolation.level": ["read_committed", "READ_COMMITTED", "serializable"],
    "share.renew.acknowledge.enable": ["TRUE", "no"],
    "share.assignor.offload.enable": ["false", "no"],
    "share.unknown": ["1"],
    "errors.deadletterqueue.topic.name": ["dlq.x", "x", "__x", "dlq./", ""],
    "errors.deadletterqueue.copy.record.enable": ["true", "1"],
    "streams.session.timeout.ms": ["999", "5000", "5001", "60000", "60001"],
    "streams.heartbeat.interval.ms": ["99", "100", "15000", "15001"],
    "streams.num.standby.replicas": ["-1", "2", "3"],
    "streams.num.warmup.replicas": ["-1", "0", "20", "21"],
    "streams.initial.rebalance.delay.ms": ["-1", "0"],
    "streams.assignment.interval.ms": ["-1", "15000", "15001"],
    "streams.task.offset.interval.ms": ["14999", "15000"],
    "streams.acceptable.recovery.lag": ["-1", "0"],
    "streams.rack.aware.assignment.tags": ["", "a,b", "a,a", "a,,b"],
    "streams.assignor.name": ["sticky", "range", ""],
    "streams.assignor.offload.enable": ["false", "no"],
}


@history
def values_of_group_configs(script: Script) -> None:
    for key, values in _VALUES.items():
        for value in values:
            script.alter_configs("g", {key: value}, validate_only=True)
    for kind in ("share", "streams"):
        for session_ms in ("2000", "2001"):
            script.alter_configs(
                "g", {f"{kind}.session.timeout.ms": session_ms, f"{kind}.heartbeat.interval.ms": "2000"}
            )


@history
def group_configs_are_described(script: Script) -> None:
    script.configure({"share.delivery.count.limit": "3", "streams.num.standby.replicas": "1", QUEUE: "dlq.x"})
    for entry in sorted(script.configs("g"), key=lambda entry: entry.name):
        if not entry.name.startswith("consumer."):
            synonyms = [f"{synonym.name}={synonym.value}@{synonym.source}" for synonym in entry.synonyms]
            script.note(entry.name, label(entry.value, *synonyms, source=entry.config_source, type=entry.config_type))


@node_wide_history
def the_limit_of_share_sessions(script: Script) -> None:
    [a] = started_group(script)
    with script.unrecorded():
        members = [ShareMember(script, f"m{number}") for number in range(100)]
        for member in members:
            member.fetch(max_wait_ms=0)
    ShareMember(script, "b").fetch()
    a.fetch(share_session_epoch=0)
    a.close()
    ShareMember(script, "b").fetch()
    with script.unrecorded():
        for member in members:
            member.acknowledge(share_session_epoch=-1)


def _set_feature(script: Script, feature: str, level: int, upgrade_type: int) -> None:
    request = UpdateFeaturesRequest(20_000, [FeatureUpdateKey(feature, level, upgrade_type=upgrade_type)])
    code = script.client.ask(request, 2).error_code
    script.note(f"set {feature} to {level}", error_name(code))
    assert code == errors.NONE or level > 1
    script.apply_metadata()


_UPGRADE, _DOWNGRADE = 1, 2


@node_wide_history
def streams_groups_are_turned_off(script: Script) -> None:
    script.create_topic("t")
    a = StreamsMember(script, "a").join()
    _set_feature(script, "streams.version", 2, _UPGRADE)
    _set_feature(script, "streams.version", 0, _DOWNGRADE)
    a.report()
    describe_streams_group(script)
    script.ask("update the description", StreamsGroupTopologyDescriptionUpdateRequest(script.name("g"), "a"), 0)
    a.commit(a.epoch)
    script.list_groups()
    _set_feature(script, "streams.version", 1, _UPGRADE)
    a.report()


@node_wide_history
def share_groups_are_turned_off(script: Script) -> None:
    script.create_topic("dlq.q", 1, ENABLED)
    [a] = started_group(script, configs={QUEUE: script.name("dlq.q")})
    script.produce(3)
    a.fetch()
    _set_feature(script, "share.version", 3, _UPGRADE)
    _set_feature(script, "share.version", 1, _DOWNGRADE)
    a.acknowledge("0 reject")
    await_state(script, "start=1")
    script.note("dead letters", len(script.read("dlq.q")))
    _set_feature(script, "share.version", 0, _DOWNGRADE)
    a.heartbeat()
    a.fetch()
    a.acknowledge("1 accept")
    describe_group(script)
    describe_offsets(script)
    alter_offsets(script, {"t-0": 0})
    delete_offsets(script, "t")
    stored_state(script)
    script.list_groups()
    _set_feature(script, "share.version", 2, _UPGRADE)
    a.heartbeat()
    a.fetch()
    a.fetch(share_session_epoch=0, wait=True)


@node_wide_history
def the_node_is_killed(script: Script) -> None:
    """Acknowledgements and groups are kept. Sessions, locks and the counts of unanswered deliveries are lost."""
    [a] = started_group(script)
    streams_member = StreamsMember(script, "s", group="h").join(user_endpoint=Endpoint("s.example", 1))
    streams_member.commit(streams_member.epoch)
    script.produce(4, 4)
    a.fetch()
    a.acknowledge("0-1 accept", "3-6 release,reject,accept,release")
    a.fetch(max_records=1, share_acquire_mode=1)
    script.peer.node.kill()
    script.peer.node.start()
    script.client, a.client = script.connect(), script.connect()
    for member in (a, streams_member):
        script.until(member.heartbeat, lambda response: not response.error_code)
    script.until(lambda: stored_state(script), lambda text: text.startswith("start"))
    describe_group(script)
    describe_streams_group(script, "h")
    streams_member.report()
    streams_member.commit(streams_member.epoch - 1)
    a.acknowledge("2 accept")
    a.fetch(share_session_epoch=0, wait=True)
