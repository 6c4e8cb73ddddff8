"""Histories of share groups at the group coordinator: members, assignments, offsets and deletion."""

from __future__ import annotations

from collections import Counter

from support.histories.script import Script, history
from support.histories.share_client import (
    EARLIEST,
    ShareMember,
    alter_offsets,
    delete_offsets,
    describe_group,
    describe_offsets,
    started_group,
    stored_state,
)


@history
def a_member_joins_and_leaves(script: Script) -> None:
    script.create_topic("t", 2)
    describe_group(script)
    a = ShareMember(script, "a")
    a.heartbeat(["t"], rack_id="r1")
    script.until(a.heartbeat, lambda _: a.assigned)
    a.heartbeat()
    a.heartbeat(["t"])
    describe_group(script, include_authorized_operations=True)
    a.heartbeat(rack_id="r2")
    describe_group(script, "g", "nobody", "", "g")
    script.list_groups()
    script.list_groups(4)
    script.list_groups(0)
    for filters in ({"types_filter": ["Share"]}, {"types_filter": ["consumer"]}, {"states_filter": ["stable"]}):
        script.list_groups(**filters)
    a.leave()
    a.leave()
    describe_group(script)
    script.list_groups(states_filter=["Empty"])
    a.heartbeat(["t"])


@history
def invalid_share_heartbeats(script: Script) -> None:
    script.create_topic("t")
    a = ShareMember(script, "a")
    for fields in ({"group_id": ""}, {"group_id": " "}, {"member_id": ""}, {"member_id": " "}, {"rack_id": ""}):
        a.heartbeat(["t"], **fields)
    a.heartbeat()
    a.heartbeat([])
    for epoch in (-2, -1, 1):
        a.heartbeat(member_epoch=epoch)
    script.list_groups()
    a.join()
    for epoch in (-1, 1, a.epoch):
        ShareMember(script, "b").heartbeat(["t"], member_epoch=epoch)


@history
def share_member_epochs(script: Script) -> None:
    script.create_topic("t")
    a = ShareMember(script, "a").join()
    current = a.epoch
    for epoch in (current + 1, current - 2, current - 1, current):
        a.heartbeat(member_epoch=epoch)
    a.heartbeat(["t"], member_epoch=0)
    describe_group(script)


@history
def subscriptions_change(script: Script) -> None:
    script.create_topic("t")
    script.create_topic("u", 2)
    a = ShareMember(script, "a").join()
    a.heartbeat(["t", "u", "later"])
    a.await_partitions(3)
    a.heartbeat(["u", "later", "u"])
    a.heartbeat(["later"])
    script.create_topic("later")
    a.await_partitions(1)
    a.heartbeat([])
    describe_group(script)
    describe_offsets(script)


def _note_balance(script: Script, members: list[ShareMember]) -> None:
    with script.unrecorded():
        for member in members * 2:
            member.heartbeat()
    readers = Counter(partition for member in members for partition in member.assigned)
    sizes = [len(member.assigned) for member in members]
    balance = f"{len(readers)} partitions, at least {min(sizes)} and at most {max(sizes)} for a member"
    script.note(f"{len(members)} members", f"{balance}, epochs {script.text([member.epoch for member in members])}")


@history
def members_share_partitions(script: Script) -> None:
    script.create_topic("t", 3)
    members = [ShareMember(script, "a").join(partitions=3)]
    for member_id in "bcde":
        members.append(ShareMember(script, member_id))
        with script.unrecorded():
            members[-1].heartbeat(["t"])
        _note_balance(script, members)
    ShareMember(script, "f").heartbeat(["t"])
    while len(members) > 1:
        members.pop(0).leave()
        _note_balance(script, members)


@history
def members_with_different_subscriptions(script: Script) -> None:
    script.create_topic("t", 2)
    script.create_topic("u")
    a = ShareMember(script, "a").join("t", partitions=2)
    b = ShareMember(script, "b").join("u")
    a.heartbeat()
    ShareMember(script, "c").heartbeat(["u"])
    describe_group(script)
    b.heartbeat()


@history
def a_silent_share_member_is_removed(script: Script) -> None:
    [a] = started_group(script)
    script.produce(2)
    a.fetch()
    script.configure({"share.session.timeout.ms": "1000", "share.heartbeat.interval.ms": "200"})
    a.heartbeat()
    script.until(lambda: describe_group(script), lambda groups: not groups[0].members)
    a.heartbeat()
    a.acknowledge("0-1 accept")


@history
def the_assignment_interval_delays_an_assignment(script: Script) -> None:
    script.create_topic("t")
    ShareMember(script, "a").join()
    script.configure({"share.assignment.interval.ms": "15000"})
    b = ShareMember(script, "b")
    b.heartbeat(["t"])
    describe_group(script)
    script.configure({"share.assignment.interval.ms": "0"})
    b.heartbeat()


def _stopped_group(script: Script) -> ShareMember:
    """Return the former member of an empty group that has accepted 0 to 1 and 4, and released the rest up to 5."""
    [a] = started_group(script)
    with script.unrecorded():
        script.produce(3, 3)
        a.fetch()
        a.acknowledge("0-1 accept", "4 accept")
        a.stop()
    return a


@history
def offsets_are_described(script: Script) -> None:
    describe_offsets(script)
    _stopped_group(script)
    script.create_topic("u")
    for version in (0, 1):
        describe_offsets(script, version=version)
        describe_offsets(script, "t-0", "u-0", "lost-0", version=version)
    describe_offsets(script, "t-0", "t-1")
    describe_offsets(script, "t--1")
    describe_offsets(script, "t-0", group="nobody")
    describe_offsets(script, "t-0", group="")
    describe_offsets(script, group="")


@history
def offsets_are_reset(script: Script) -> None:
    a = _stopped_group(script)
    for offset in (1, 5):
        alter_offsets(script, {"t-0": offset})
        stored_state(script)
        describe_offsets(script)
        describe_group(script)
        a.join().fetch(wait=True)
        alter_offsets(script, {"t-0": 0})
        a.stop()


@history
def offsets_are_reset_to_odd_places(script: Script) -> None:
    a = _stopped_group(script)
    script.create_topic("u", 2)
    alter_offsets(script, {})
    alter_offsets(script, {"lost-0": 1})
    alter_offsets(script, {"t-1": 1})
    alter_offsets(script, {"t--1": 1})
    alter_offsets(script, {"t-0": 2, "t-7": 1, "u-1": 0, "lost-0": 3})
    describe_offsets(script)
    alter_offsets(script, {"t-0": 0}, "")
    for offset in (100, -1, -5):
        alter_offsets(script, {"t-0": offset})
        describe_offsets(script, "t-0")
    alter_offsets(script, {"t-0": 8})
    script.produce(4)
    a.join().fetch(wait=True)


@history
def offsets_are_reset_beyond_the_log(script: Script) -> None:
    a = _stopped_group(script)
    alter_offsets(script, {"t-0": 8})
    a.join().open()
    a.fetch()
    script.produce(4)
    a.fetch()


@history
def a_reset_creates_the_group(script: Script) -> None:
    script.create_topic("t", 2)
    script.produce(4)
    alter_offsets(script, {"t-0": 3})
    script.list_groups()
    describe_group(script)
    describe_offsets(script)
    a = ShareMember(script, "a").join(partitions=2)
    a.fetch(wait=True)
    describe_offsets(script)


@history
def a_reset_while_a_session_is_open(script: Script) -> None:
    [a] = started_group(script)
    script.produce(4)
    a.fetch()
    a.leave()
    alter_offsets(script, {"t-0": 1})
    a.acknowledge("0-3 accept")
    stored_state(script)
    script.until(a.fetch, bool)


@history
def a_reset_while_the_connection_stays_open(script: Script) -> None:
    [a] = started_group(script)
    script.produce(4)
    a.fetch()
    a.close("0-1 accept")
    a.leave()
    alter_offsets(script, {"t-0": 0})
    a.join().fetch(wait=True)


@history
def offsets_are_deleted(script: Script) -> None:
    delete_offsets(script, "t")
    a = _stopped_group(script)
    script.create_topic("u")
    a.join()
    delete_offsets(script, "t")
    a.leave()
    delete_offsets(script)
    delete_offsets(script, "t", group="")
    delete_offsets(script, "u", "lost")
    delete_offsets(script, "t", "u")
    delete_offsets(script, "t")
    describe_offsets(script)
    describe_offsets(script, "t-0")
    stored_state(script)
    script.configure(EARLIEST)
    a.join().fetch(wait=True)


@history
def a_share_group_is_deleted(script: Script) -> None:
    a = _stopped_group(script)
    script.configure(EARLIEST)
    a.join()
    script.delete_groups("g")
    a.leave()
    script.delete_groups("g", "nobody", "")
    script.delete_groups("g")
    script.list_groups()
    describe_group(script)
    describe_offsets(script, "t-0")
    stored_state(script)
    a.join().fetch(wait=True)
