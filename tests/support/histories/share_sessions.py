"""Histories of share sessions: epochs, partitions, waiting, closing and lost connections."""

from __future__ import annotations

from functools import partial

from support.histories.script import Script, history
from support.histories.share_client import (
    EARLIEST,
    ShareMember,
    await_state,
    describe_offsets,
    started_group,
    stored_state,
)


@history
def session_epochs(script: Script) -> None:
    [a] = started_group(script)
    stranger = ShareMember(script, "b")
    for epoch in (1, 7, -1, -2):
        stranger.fetch("t-0", share_session_epoch=epoch)
    for epoch in (0, 1, -1, -2):
        stranger.acknowledge("0 accept", share_session_epoch=epoch)
    a.fetch()
    for epoch in (1, 3, -2):
        a.fetch(share_session_epoch=epoch)
        a.acknowledge(share_session_epoch=epoch)
    a.acknowledge(share_session_epoch=0)
    a.acknowledge()
    a.fetch()
    a.fetch(share_session_epoch=0, acks=["0 accept"])
    a.fetch()
    a.fetch(share_session_epoch=-1)
    a.fetch(share_session_epoch=5)
    a.fetch(share_session_epoch=-1)
    a.fetch(share_session_epoch=0)


@history
def session_requests_with_bad_fields(script: Script) -> None:
    [a] = started_group(script)
    for fields in ({"group_id": None}, {"group_id": ""}, {"member_id": None}, {"member_id": ""}):
        a.fetch(share_session_epoch=0, **fields)
        a.acknowledge("0 accept", share_session_epoch=1, **fields)
    for length in (36, 37):
        a.fetch(share_session_epoch=0, member_id="m" * length)
        a.acknowledge(share_session_epoch=-1, member_id="m" * length)
    script.produce(2, 2, 2)
    odd = ({"max_records": 0}, {"max_records": -1}, {"share_acquire_mode": 2}, {"batch_size": 0}, {"max_wait_ms": -1})
    for fields in odd:
        a.fetch(share_session_epoch=0, **fields)
    a.fetch(share_session_epoch=0, max_records=0)
    a.fetch()


@history
def session_partitions(script: Script) -> None:
    script.create_topic("t", 2)
    script.create_topic("u")
    a = ShareMember(script, "a").join("t", "u", partitions=3).open("t-0", "t-1", "u-0")
    a.fetch()
    script.produce(2, partition=1)
    script.produce(3, topic="u")
    a.fetch()
    a.fetch(forget=["t-1", "u-0"])
    script.produce(1, partition=1)
    a.fetch()
    a.acknowledge("u-0 0-2 accept", "t-1 0 accept", "t-0 0 accept")
    a.fetch("t-1")
    a.fetch("t-1", forget=["t-1"])
    a.fetch(forget=["t-0", "t-5", "lost-0"])
    a.fetch()
    a.fetch(acks=["t-1 1-2 accept"])
    a.close()


@history
def session_on_partitions_that_do_not_exist(script: Script) -> None:
    [a] = started_group(script)
    for partition in ("t-1", "t--1", "lost-0"):
        a.fetch(partition, share_session_epoch=0)
        a.fetch()
        a.acknowledge(f"{partition} 0 accept")
        a.fetch(acks=[f"{partition} 0 accept"])
    script.produce(2)
    a.fetch("t-0", "t-1", "lost-0", share_session_epoch=0)
    a.acknowledge("t-0 0-1 accept", "t-1 0 accept", "lost-0 0 accept")


@history
def session_without_a_member_or_a_state(script: Script) -> None:
    started_group(script)
    script.produce(2)
    stranger = ShareMember(script, "b")
    stranger.fetch()
    stranger.finish("accept")
    script.create_topic("u")
    stranger.acknowledge("u-0 0 accept")
    outsider = ShareMember(script, "a", "nobody")
    for fetch in (partial(stranger.fetch, "u-0", share_session_epoch=0), outsider.fetch):
        script.until(fetch, lambda _: script.lines[-1].endswith("ERROR"))


@history
def closing_releases_records(script: Script) -> None:
    a, b = started_group(script, "ab")
    script.produce(3, 3)
    a.fetch()
    b.fetch()
    a.close("0-1 accept", "2 reject")
    stored_state(script)
    describe_offsets(script)
    b.fetch()
    b.fetch(acks=["3 accept"], share_session_epoch=-1)
    await_state(script, "4-5:availablex2")
    b.acknowledge("4 accept", share_session_epoch=3)
    a.fetch()


@history
def closing_with_a_fetch_acquires_nothing(script: Script) -> None:
    a, b = started_group(script, "ab")
    script.produce(2)
    a.fetch("t-0", share_session_epoch=-1)
    script.peer.settle()
    b.fetch()
    b.fetch(forget=["t-0"], share_session_epoch=-1)
    script.peer.settle()
    a.fetch()


@history
def closing_keeps_the_locks_of_a_forgotten_partition(script: Script) -> None:
    a, b = started_group(script, "ab")
    script.produce(2)
    a.fetch()
    a.fetch(forget=["t-0"])
    b.fetch()
    a.close()
    b.fetch()


@history
def a_lost_connection_releases_records(script: Script) -> None:
    a, b = started_group(script, "ab")
    script.produce(3)
    a.fetch()
    a.client.close()
    script.until(lambda: b.fetch(wait=True), bool)
    a.client = script.connect()
    a.acknowledge("0-2 accept")
    a.fetch()
    a.fetch(share_session_epoch=0)
    a.acknowledge("0-2 accept")


@history
def a_session_continues_on_another_connection(script: Script) -> None:
    a, b = started_group(script, "ab")
    script.produce(2, 2)
    a.fetch(max_records=2)
    first_connection, a.client = a.client, script.connect()
    a.acknowledge("0 accept")
    a.fetch()
    first_connection.close()
    await_state(script, "1-3:availablex1")
    a.fetch()
    b.fetch()


@history
def a_new_session_keeps_the_members_locks(script: Script) -> None:
    a, b = started_group(script, "ab")
    script.produce(3)
    a.fetch()
    a.fetch(share_session_epoch=0)
    b.fetch()
    a.acknowledge("0 accept")
    a.leave()
    b.fetch()
    a.acknowledge("1 accept")
    a.close()
    b.fetch()


@history
def a_waiting_fetch_is_woken(script: Script) -> None:
    a, b = started_group(script, "ab")
    waiting = a.send_fetch(wait=True)
    script.produce(2)
    a.receive_fetch(waiting)
    waiting = b.send_fetch(wait=True)
    a.finish("release")
    b.receive_fetch(waiting)
    waiting = a.send_fetch(wait=True)
    b.close()
    a.receive_fetch(waiting)


@history
def byte_limits(script: Script) -> None:
    [a] = started_group(script)
    script.produce(*[2] * 8)
    for max_bytes in (1, 400, 700, 0):
        a.fetch(max_bytes=max_bytes)
    a.fetch(min_bytes=100_000, max_records=2)
    a.fetch(min_bytes=0)
    a.fetch(min_bytes=0)


@history
def version_1_of_fetch_and_acknowledge(script: Script) -> None:
    [a] = started_group(script)
    script.produce(4, 4)
    a.fetch(version=1, max_records=1)
    a.acknowledge("0 renew", version=1)
    a.acknowledge("0-1 accept,release", version=1)
    a.fetch(version=1, max_records=1)
    a.fetch(version=1, acks=["1 renew"])
    a.fetch(version=1, acks=["1-7 accept"])
    a.acknowledge(version=1, share_session_epoch=-1)


@history
def groups_are_independent(script: Script) -> None:
    [a] = started_group(script)
    script.produce(3)
    script.configure(EARLIEST, "h")
    other = ShareMember(script, "a", "h").join()
    a.fetch()
    other.fetch(wait=True)
    a.finish("accept")
    other.finish("release")
    a.fetch()
    other.fetch()
