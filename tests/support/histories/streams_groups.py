"""Histories of streams groups: topologies, internal topics, tasks, static members, endpoints and offsets."""

from __future__ import annotations

from support.clients.transaction_requests import RawProducer
from support.histories.script import Script, history, label
from support.histories.streams_client import (
    ROLES,
    StreamsMember,
    describe_streams_group,
    internal,
    note_tasks,
    subtopology,
    task_ids,
)

from logctl.wire.messages import streams_group_heartbeat as wire
from logctl.wire.messages import streams_group_topology_description_update as description
from logctl.wire.messages.offset_delete import (
    OffsetDeleteRequest,
    OffsetDeleteRequestPartition,
    OffsetDeleteRequestTopic,
)
from logctl.wire.messages.offset_fetch import OffsetFetchRequest, OffsetFetchRequestGroup


@history
def a_streams_member_joins_and_leaves(script: Script) -> None:
    script.create_topic("t", 2)
    describe_streams_group(script)
    a = StreamsMember(script, "a").join(rack_id="r1", client_tags=[wire.KeyValue("zone", "z1")])
    a.report()
    a.heartbeat()
    a.heartbeat(version=0)
    describe_streams_group(script, include_authorized_operations=True)
    describe_streams_group(script, "g", "nobody", "", version=0)
    script.list_groups()
    script.list_groups(types_filter=["Streams"], states_filter=["stable"])
    script.list_groups(types_filter=["share"])
    script.delete_groups("g")
    a.heartbeat(member_epoch=-1)
    a.heartbeat(member_epoch=-1)
    describe_streams_group(script)
    script.delete_groups("g")
    describe_streams_group(script)
    a.join()


@history
def invalid_streams_heartbeats(script: Script) -> None:
    script.create_topic("t", 2)
    a = StreamsMember(script, "a")
    one_task = [wire.TaskIds("0", [0])]
    for name in ("group_id", "member_id", "instance_id", "rack_id"):
        a.join(**{name: ""})
    a.join(rebalance_timeout_ms=-1)
    a.join(topology=None)
    for role in ROLES:
        a.join(**{role: None})
        a.join(**{role: one_task})
    for epoch in (-3, -2, -1, 1):
        a.heartbeat(member_epoch=epoch)
    script.list_groups()
    a.join()
    a.heartbeat(topology=wire.Topology(0, []))
    for role in ROLES:
        a.heartbeat(**{role: []})
        for tasks in ([wire.TaskIds("9", [0])], [wire.TaskIds("0", [2])], [wire.TaskIds("0", [-1])]):
            a.heartbeat(**{other: [] for other in ROLES} | {role: tasks})
    for epoch in (-1, a.epoch):
        StreamsMember(script, "b").heartbeat(member_epoch=epoch)


@history
def invalid_topologies(script: Script) -> None:
    script.create_topic("t", 2)
    repartition = [internal(script, "r")]
    cases = {
        "a pattern": [subtopology(script, "0", source_topic_regex=["t.*"])],
        "a changelog with a size": [subtopology(script, "0", "t", state_changelog_topics=[internal(script, "c", 2)])],
        "no source": [subtopology(script, "0")],
        "a changelog without a source": [subtopology(script, "0", state_changelog_topics=[internal(script, "c")])],
        "a repartition topic without a writer": [subtopology(script, "0", "t", repartition_source_topics=repartition)],
        "a repartition topic without a reader": [subtopology(script, "0", "t", sinks=["r"])],
        "a cycle": [subtopology(script, "0", sinks=["r"], repartition_source_topics=repartition)],
        "a copartition index out of range": [
            subtopology(script, "0", "t", copartition_groups=[wire.CopartitionGroup([0, 3], [], [])])
        ],
        "the same id twice": [subtopology(script, "0", "t"), subtopology(script, "0", "t")],
        "an invalid source name": [subtopology(script, "0", "not/valid")],
        "an invalid changelog name": [subtopology(script, "0", "t", state_changelog_topics=[internal(script, "c/d")])],
        "an internal topic as source": [subtopology(script, "0", "__consumer_offsets")],
    }
    for number, (remark, parts) in enumerate(cases.items()):
        StreamsMember(script, "a", *parts, group=f"g{number}").join(f"with {remark}")
    StreamsMember(script, "a").join(topology=wire.Topology(0, []))
    script.list_groups()


@history
def topologies_of_later_members(script: Script) -> None:
    script.create_topic("t", 2)
    script.create_topic("u")
    a = StreamsMember(script, "a", topology_epoch=1).join()
    other = subtopology(script, "0", "u")
    members = []
    for epoch in (0, 1, 2):
        members.append(StreamsMember(script, f"same-{epoch}", topology_epoch=epoch).join())
        members.append(StreamsMember(script, f"other-{epoch}", other, topology_epoch=epoch).join())
    for member in (a, *members):
        member.heartbeat(member_epoch=-1)
    StreamsMember(script, "b", other, topology_epoch=1).join("the empty group with another topology")
    StreamsMember(script, "c", other, topology_epoch=2).join("the empty group with a newer topology")


@history
def source_topics_come_and_go(script: Script) -> None:
    script.create_topic("t", 2)
    a = StreamsMember(script, "a", subtopology(script, "0", "t"), subtopology(script, "1", "u")).join()
    a.report()
    describe_streams_group(script)
    script.list_groups()
    script.create_topic("u")
    a.report()
    script.enlarge_topic("u", 3)
    a.report()
    script.delete_topic("t")
    a.heartbeat()
    describe_streams_group(script)
    a.report()
    describe_streams_group(script)


@history
def copartitioned_topics_differ(script: Script) -> None:
    script.create_topic("t", 2)
    script.create_topic("u", 3)
    StreamsMember(script, "a", subtopology(script, "0", "t", "u"), group="h").join("without a copartition group")
    joined = subtopology(script, "0", "t", "u", copartition_groups=[wire.CopartitionGroup([0, 1], [], [])])
    a = StreamsMember(script, "a", joined).join()
    describe_streams_group(script)
    script.enlarge_topic("t", 3)
    a.report()


@history
def internal_topics_are_created(script: Script) -> None:
    script.create_topic("t", 3)
    script.create_topic("u", 2)
    changelogs = [internal(script, "c0", cleanup_policy="compact", min_compaction_lag_ms="5")]
    parts = [
        subtopology(script, "0", "t", sinks=["derived", "fixed", "joined"], state_changelog_topics=changelogs),
        subtopology(script, "1", repartition_source_topics=[internal(script, "derived", retention_ms="-1")]),
        subtopology(
            script,
            "2",
            repartition_source_topics=[internal(script, "fixed", 5, 1)],
            state_changelog_topics=[internal(script, "c2")],
        ),
        subtopology(
            script,
            "3",
            "u",
            repartition_source_topics=[internal(script, "joined")],
            copartition_groups=[wire.CopartitionGroup([0], [], [0])],
        ),
    ]
    a = StreamsMember(script, "a", *parts).join()
    a.await_tasks()
    for topic in ("c0", "derived", "fixed", "c2", "joined"):
        script.note_topic(topic)
    with script.unrecorded():
        [group] = describe_streams_group(script)
    for part in sorted(group.topology.subtopologies, key=lambda part: part.subtopology_id):
        script.note("described", part)


@history
def internal_topics_with_the_wrong_size(script: Script) -> None:
    script.create_topic("t", 3)
    script.create_topic("c", 2)
    a = StreamsMember(script, "a", subtopology(script, "0", "t", state_changelog_topics=[internal(script, "c")])).join()
    describe_streams_group(script)
    script.enlarge_topic("c", 3)
    a.report()
    script.enlarge_topic("t", 4)
    a.report()
    fixed = {"repartition_source_topics": [internal(script, "r", 2)]}
    joined = subtopology(script, "1", "t", **fixed, copartition_groups=[wire.CopartitionGroup([0], [], [0])])
    StreamsMember(script, "a", subtopology(script, "0", "c", sinks=["r"]), joined, group="h").join("with a fixed size")


@history
def internal_topics_that_cannot_be_created(script: Script) -> None:
    script.create_topic("t")
    for group, changelog in (("g", internal(script, "c", 0, 3)), ("h", internal(script, "d", retention_ms="soon"))):
        a = StreamsMember(script, "a", subtopology(script, "0", "t", state_changelog_topics=[changelog]), group=group)
        a.join()
        script.apply_metadata()
        a.report()
    script.note_topic("c")
    script.note_topic("d")
    describe_streams_group(script)


@history
def a_task_is_revoked_before_it_is_assigned(script: Script) -> None:
    script.create_topic("t", 4)
    a = StreamsMember(script, "a").join()
    everything = task_ids(a.tasks["active_tasks"])
    b = StreamsMember(script, "b").join()
    describe_streams_group(script)
    script.list_groups()
    a.heartbeat()
    b.report()
    a.report(active_tasks=everything)
    b.report()
    describe_streams_group(script)
    a.report()
    b.report()
    script.list_groups()
    note_tasks(script, a, b)
    kept = set(b.tasks["active_tasks"])
    c = StreamsMember(script, "c").join()
    note_tasks(script, a, b, c)
    script.note("b has only tasks that it had", b.tasks["active_tasks"] <= kept)
    a.heartbeat(member_epoch=-1)
    note_tasks(script, b, c)


@history
def streams_member_epochs(script: Script) -> None:
    script.create_topic("t", 2)
    a = StreamsMember(script, "a").join()
    previous, everything = a.epoch, task_ids(a.tasks["active_tasks"])
    b = StreamsMember(script, "b").join()
    note_tasks(script, a, b)
    current = a.epoch
    a.report(member_epoch=current + 1)
    a.report(member_epoch=previous - 1)
    a.heartbeat(member_epoch=previous)
    a.report(member_epoch=previous, active_tasks=everything)
    a.report(member_epoch=previous)
    a.join()
    a.heartbeat(rack_id="r2")
    a.heartbeat(process_id="another")
    a.heartbeat(rebalance_timeout_ms=50_000)
    a.heartbeat(client_tags=[wire.KeyValue("zone", "z2")])
    for member_id in "cdef":
        StreamsMember(script, member_id).join()


@history
def a_member_that_keeps_its_tasks_is_fenced(script: Script) -> None:
    script.create_topic("t", 2)
    a = StreamsMember(script, "a").join(rebalance_timeout_ms=200)
    b = StreamsMember(script, "b").join()
    a.heartbeat()
    script.until(b.report, lambda _: b.tasks["active_tasks"])
    a.report()


@history
def a_silent_streams_member_is_removed(script: Script) -> None:
    script.create_topic("t")
    script.configure({"streams.session.timeout.ms": "1000", "streams.heartbeat.interval.ms": "200"})
    a = StreamsMember(script, "a").join()
    script.until(lambda: describe_streams_group(script), lambda groups: not groups[0].members)
    a.report()


def _stateful(script: Script) -> list[wire.Subtopology]:
    """Return a subtopology with a store and two tasks, and a stateless one with two."""
    for topic in "tuc":
        script.create_topic(topic, 2)
    return [
        subtopology(script, "0", "t", state_changelog_topics=[internal(script, "c")]),
        subtopology(script, "1", "u"),
    ]


@history
def standby_tasks(script: Script) -> None:
    parts = _stateful(script)
    script.configure({"streams.num.standby.replicas": "1"})
    a = StreamsMember(script, "a", *parts).join()
    b = StreamsMember(script, "b", *parts).join(process_id="process-a")
    note_tasks(script, a, b)
    b.heartbeat(member_epoch=-1)
    with script.unrecorded():
        c = StreamsMember(script, "c", *parts).join()
    note_tasks(script, a, c)
    script.configure({"streams.num.standby.replicas": "2"})
    with script.unrecorded():
        d, e = (StreamsMember(script, member_id, *parts).join() for member_id in "de")
    note_tasks(script, a, c, d, e)
    script.configure({"streams.num.standby.replicas": "0"})
    note_tasks(script, a, c, d, e)


@history
def the_first_assignment_is_delayed(script: Script) -> None:
    script.create_topic("t", 2)
    script.configure({"streams.initial.rebalance.delay.ms": "600000"})
    a = StreamsMember(script, "a").join()
    StreamsMember(script, "b").join()
    a.report()
    describe_streams_group(script)
    script.configure({"streams.initial.rebalance.delay.ms": "300"}, "h")
    c = StreamsMember(script, "c", group="h").join()
    c.await_tasks()
    c.report()


@history
def a_later_assignment_is_delayed(script: Script) -> None:
    script.create_topic("t", 2)
    script.configure({"streams.assignment.interval.ms": "15000"})
    a = StreamsMember(script, "a").join()
    b = StreamsMember(script, "b").join()
    a.report()
    script.list_groups()
    script.configure({"streams.assignment.interval.ms": None})
    note_tasks(script, a, b)


@history
def static_streams_members(script: Script) -> None:
    script.create_topic("t", 2)
    a = StreamsMember(script, "a", instance_id="i", process_id="p").join()
    successor = StreamsMember(script, "b", instance_id="i", process_id="p").join()
    successor.heartbeat(member_epoch=a.epoch, instance_id="i")
    successor.heartbeat(member_epoch=-2, instance_id="i")
    a.heartbeat(instance_id="unknown")
    a.heartbeat(member_epoch=-2, instance_id="unknown")
    a.heartbeat(member_epoch=-2, instance_id="i")
    describe_streams_group(script)
    successor.join()
    a.heartbeat(member_epoch=successor.epoch, instance_id="i")
    a.heartbeat(member_epoch=successor.epoch)
    describe_streams_group(script)
    successor.heartbeat(member_epoch=-2, instance_id="i")
    c = StreamsMember(script, "c", instance_id="i").join("from another process")
    c.heartbeat(member_epoch=-1, instance_id="i")
    describe_streams_group(script)


@history
def an_application_is_shut_down(script: Script) -> None:
    script.create_topic("t", 2)
    a, b = (StreamsMember(script, member_id).join() for member_id in "ab")
    note_tasks(script, a, b)
    a.heartbeat(shutdown_application=True)
    b.heartbeat()
    a.heartbeat(member_epoch=-1)
    c = StreamsMember(script, "c").join()
    b.heartbeat(member_epoch=-1)
    c.heartbeat(member_epoch=-1)
    a.join()
    b.join()
    b.heartbeat(member_epoch=-1, shutdown_application=True)
    a.heartbeat()


@history
def endpoints_for_queries(script: Script) -> None:
    parts = _stateful(script)[:1]
    script.configure({"streams.num.standby.replicas": "1"})
    a = StreamsMember(script, "a", *parts).join(user_endpoint=wire.Endpoint("a.example", 1))
    a.report()
    a.report(endpoint_information_epoch=-1)
    b = StreamsMember(script, "b", *parts).join(user_endpoint=wire.Endpoint("b.example", 2))
    for member in (a, a, b, a, b, a, b):
        member.report()
    owned = {
        port: tuple({index for _, index in member.tasks[role]} for role in ROLES[:2])
        for port, member in ((1, a), (2, b))
    }
    script.note("the endpoints have their members' partitions", a.endpoints == b.endpoints == owned)
    b.report(user_endpoint=wire.Endpoint("b.example", 3))
    a.report()
    b.heartbeat(member_epoch=-1)
    a.report()
    a.report()


@history
def client_tags_and_task_offsets(script: Script) -> None:
    parts = _stateful(script)[:1]
    configs = {"streams.task.offset.interval.ms": "20000", "streams.acceptable.recovery.lag": "5"}
    script.configure({"streams.rack.aware.assignment.tags": "zone,rack", **configs})
    a = StreamsMember(script, "a", *parts).join(client_tags=[wire.KeyValue("zone", "z1")])
    a.heartbeat(version=0)
    a.heartbeat(client_tags=[wire.KeyValue("zone", "z1"), wire.KeyValue("rack", "r1")])
    a.heartbeat(task_offsets=[wire.TaskOffset("0", 1, 40)], task_end_offsets=[wire.TaskOffset("0", 1, 50)])
    a.heartbeat()
    describe_streams_group(script)


def _fetch_offsets(script: Script, member_id: str | None = None, epoch: int = -1) -> None:
    groups = [OffsetFetchRequestGroup(script.name("g"), member_id, epoch, None)]
    script.ask(label("fetch offsets", member_id, epoch), OffsetFetchRequest(groups=groups), 9)


@history
def streams_members_commit(script: Script) -> None:
    script.create_topic("t", 2)
    script.create_topic("u")
    a = StreamsMember(script, "a").join()
    first = a.epoch
    a.commit(first, 0, 1)
    a.commit(first, topic="u")
    for epoch in (first + 1, first - 1, -1):
        a.commit(epoch)
        _fetch_offsets(script, "a", epoch)
    a.commit(first, version=8)
    a.commit(first, member_id="stranger")
    a.commit(-1, member_id="")
    _fetch_offsets(script, "stranger", first)
    _fetch_offsets(script)
    b = StreamsMember(script, "b").join()
    note_tasks(script, a, b)
    [(_, kept)], [(_, lost)] = a.tasks["active_tasks"], b.tasks["active_tasks"]
    for remark, partitions in (("kept", [kept]), ("lost", [lost]), ("both", [kept, lost])):
        script.note(f"with the epoch before, the partitions: {remark}", "")
        a.commit(first, *partitions)
        b.commit(first, *partitions)
    a.commit(first, topic="u")
    a.commit(a.epoch, lost)
    for member in (a, b):
        member.heartbeat(member_epoch=-1)
    a.commit(-1, member_id="")


@history
def streams_members_commit_in_transactions(script: Script) -> None:
    script.create_topic("t")
    a = StreamsMember(script, "a").join()
    first = a.epoch
    a.heartbeat(rack_id="r2")
    producer = RawProducer(script.client.ask, script.name("g"), script.name("t"))
    identity = producer.init().identity
    for member in ((a.epoch, "a"), (first, "a"), (first - 1, "a"), (a.epoch + 1, "a"), (a.epoch, "b"), (-1, "")):
        script.note(f"commit as {member}", producer.commit_offset(identity, 3, version_2=True, member=member))
    script.note("stable offset", producer.offset())
    script.note("end", producer.end(identity, commit=True, version_2=True).error)
    script.note("stable offset", script.until(producer.offset, lambda offset: isinstance(offset, int)))


@history
def offsets_of_a_streams_group_are_deleted(script: Script) -> None:
    for topic in "tur":
        script.create_topic(topic)
    parts = (
        subtopology(script, "0", "t", sinks=["r"]),
        subtopology(script, "1", repartition_source_topics=[internal(script, "r")]),
    )
    a = StreamsMember(script, "a", *parts).join()
    topics = [OffsetDeleteRequestTopic(script.name(topic), [OffsetDeleteRequestPartition(0)]) for topic in "tur"]
    for topic in "tur":
        a.commit(a.epoch, topic=topic)
    for _ in range(2):
        script.ask("delete offsets", OffsetDeleteRequest(script.name("g"), topics), 0)
        _fetch_offsets(script)
        a.heartbeat(member_epoch=-1)


@history
def topology_descriptions_need_a_plug_in(script: Script) -> None:
    script.create_topic("t")
    StreamsMember(script, "a").join()
    for group, member_id, epoch in (
        ("g", "a", 0),
        ("g", "a", 1),
        ("g", "b", 0),
        ("g", "", 0),
        ("nobody", "a", 0),
        ("", "a", 0),
    ):
        request = description.StreamsGroupTopologyDescriptionUpdateRequest(script.name(group), member_id, epoch)
        script.ask(f"update the description {group!r} {member_id!r} {epoch}", request, 0)
    describe_streams_group(script, "g", "nobody", include_topology_description=True)
