"""Histories of records in a share partition: acquisition, acknowledgement, delivery counts, locks and the window."""

from __future__ import annotations

from support.histories.script import Script, history
from support.histories.share_client import ShareMember, await_state, describe_offsets, started_group, stored_state

STRICT = {"share_acquire_mode": 1}
LOCK = "share.record.lock.duration.ms"
LIMIT = "share.delivery.count.limit"
WINDOW = "share.partition.max.record.locks"


@history
def whole_batches_exceed_max_records(script: Script) -> None:
    a, b = started_group(script, "ab")
    script.produce(5, 5, 5, 1, 1, 1, 5)
    a.fetch(max_records=1)
    b.fetch(max_records=6)
    a.fetch(max_records=2)
    b.fetch()
    a.fetch()
    b.acknowledge("5-14 release")
    a.fetch(max_records=1)


@history
def batch_size_splits_ranges(script: Script) -> None:
    a, b = started_group(script, "ab")
    script.produce(2, 2, 2, 5, 1, 1, 1, 1, 3)
    a.fetch(batch_size=3)
    a.acknowledge("0-17 release")
    b.fetch(max_records=5, batch_size=1)
    b.fetch(batch_size=100)


@history
def a_strict_record_limit(script: Script) -> None:
    a, b = started_group(script, "ab")
    script.produce(5, 5, 5)
    a.fetch(max_records=2, **STRICT)
    b.fetch(max_records=2, **STRICT)
    a.fetch(max_records=4, batch_size=1, **STRICT)
    b.acknowledge("2-3 release")
    a.acknowledge("8 accept")
    stored_state(script)
    b.fetch(max_records=1, **STRICT)
    b.fetch(max_records=2)
    a.fetch(max_records=100, **STRICT)
    a.fetch(max_records=100, **STRICT)


@history
def max_records_holds_for_all_partitions_together(script: Script) -> None:
    script.create_topic("t", 3)
    a = ShareMember(script, "a").join(partitions=3).open("t-0", "t-1", "t-2")
    for partition in range(3):
        script.produce(4, partition=partition)
    for _ in range(3):
        a.fetch(max_records=3, **STRICT)
    script.lines[-3:] = sorted(script.lines[-3:])  # partitions take turns, in any order
    a.fetch()


@history
def each_type_of_acknowledgement(script: Script) -> None:
    a, b = started_group(script, "ab")
    script.produce(2, 2, 2, 2, 2)
    a.fetch(batch_size=2)
    for acknowledgement in ("2-3 accept", "4-5 release", "6-7 reject", "8-9 gap", "0-1 renew"):
        a.acknowledge(acknowledgement)
        stored_state(script)
    describe_offsets(script)
    b.fetch()
    a.acknowledge("0-1 accept")
    describe_offsets(script)
    b.finish("accept")
    describe_offsets(script)
    stored_state(script)
    a.fetch()


@history
def parts_of_a_batch(script: Script) -> None:
    a, b = started_group(script, "ab")
    script.produce(10, 4)
    a.fetch(batch_size=5)
    a.acknowledge("1-5 accept,release,reject,gap,renew")
    stored_state(script)
    a.acknowledge("7 release", "9-11 release")
    b.fetch()
    a.acknowledge("0 accept", "5-6 accept", "8 accept", "12-13 accept,accept")
    stored_state(script)
    describe_offsets(script)
    b.finish("accept")
    stored_state(script)
    describe_offsets(script)


@history
def invalid_acknowledgements(script: Script) -> None:
    [a] = started_group(script)
    a.acknowledge("0 accept")
    script.produce(5, 5)
    a.fetch(max_records=5)
    for acknowledgements in (
        ["3-1 accept"],
        ["0-2 accept,accept"],
        ["0 accept,accept"],
        ["0-2 nothing"],
        ["0 unknown"],
        ["0 negative"],
        ["0-1 accept,unknown"],
        ["2-3 accept", "0-1 accept"],
        ["0-2 accept", "1-3 accept"],
        ["0-2 accept", "2-3 accept"],
        ["0 accept", "0 accept"],
        ["0-5 accept"],
        ["5-9 accept"],
        ["0-1 accept", "100 accept"],
        [f"0-{1 << 62} accept"],
    ):
        a.acknowledge(*acknowledgements)
    stored_state(script)
    a.fetch(acks=["3-1 accept"], max_records=5)
    a.fetch(acks=["0-20 accept"])
    a.acknowledge("0-9 accept")
    stored_state(script)


@history
def records_of_another_member(script: Script) -> None:
    a, b = started_group(script, "ab")
    script.produce(3, 3, 3)
    for member in (a, b, a):
        member.fetch(max_records=3)
    for how in ("accept", "release", "reject", "gap", "renew"):
        b.acknowledge(f"0-2 {how}")
    b.acknowledge("1 accept")
    a.acknowledge("0-8 accept")
    a.acknowledge("0-2 accept", "3 accept")
    b.fetch(acks=["6-8 accept"])
    stored_state(script)
    a.acknowledge("0-2 accept", "6-8 accept")
    b.acknowledge("3-5 accept")
    stored_state(script)


@history
def an_acknowledgement_is_repeated(script: Script) -> None:
    [a] = started_group(script)
    script.produce(3, 3, 3)
    a.fetch(batch_size=3)
    for acknowledgement in ("3-5 accept", "6-7 release", "8 reject", "0 accept"):
        a.acknowledge(acknowledgement)
        a.acknowledge(acknowledgement)
    a.acknowledge("0-2 accept")
    a.acknowledge("0-5 release")
    a.acknowledge("0-6 accept")
    a.fetch()
    a.acknowledge("2-7 accept")
    a.acknowledge("0-8 accept")
    a.acknowledge("8-9 accept")


@history
def a_fetch_carries_acknowledgements(script: Script) -> None:
    [a] = started_group(script)
    script.produce(2, 2, 2)
    a.fetch(max_records=2)
    a.fetch(acks=["0-1 accept"], max_records=2)
    a.fetch(acks=["2-3 accept,reject"], max_records=2)
    a.fetch(acks=["4-5 release"], wait=True)
    a.fetch(acks=["4-5 accept"])
    stored_state(script)


@history
def renewal(script: Script) -> None:
    [a] = started_group(script)
    script.produce(3, 3)
    a.fetch(max_records=3)
    nothing = {"is_renew_ack": True, "max_wait_ms": 0, "min_bytes": 0, "max_bytes": 0, "max_records": 0}
    a.acknowledge("0-2 renew")
    a.acknowledge("0-2 renew", is_renew_ack=False)
    a.acknowledge("0 accept", is_renew_ack=True)
    a.fetch(acks=["1-2 renew"], **nothing)
    a.fetch(**nothing)
    for field in ("max_wait_ms", "min_bytes", "max_bytes", "max_records"):
        a.fetch(acks=["1-2 renew"], **nothing | {field: 1})
        a.fetch(share_session_epoch=0, max_records=0)
    a.fetch(acks=["1-2 renew"])
    script.configure({"share.renew.acknowledge.enable": "false"})
    a.acknowledge("1-2 renew")
    a.acknowledge("1-2 accept,renew")
    a.acknowledge("3-5 renew")
    a.acknowledge("1-5 accept")


def _release_until_none_is_left(member: ShareMember, **fields: int) -> None:
    while member.fetch(**fields):
        member.finish("release")
    stored_state(member.script)
    describe_offsets(member.script)


@history
def the_default_delivery_limit(script: Script) -> None:
    [a] = started_group(script)
    script.produce(1)
    _release_until_none_is_left(a)


@history
def late_attempts_get_fewer_records(script: Script) -> None:
    [a] = started_group(script)
    script.produce(8)
    _release_until_none_is_left(a)


@history
def late_attempts_with_a_strict_limit(script: Script) -> None:
    [a] = started_group(script, configs={LIMIT: "3"})
    script.produce(3, 2)
    _release_until_none_is_left(a, max_records=4, **STRICT)


@history
def late_attempts_are_not_mixed_with_new_records(script: Script) -> None:
    a, b = started_group(script, "ab", {LIMIT: "4"})
    script.produce(4)
    for _ in range(2):
        a.fetch()
        a.finish("release")
    script.produce(4)
    for member in (a, b, a, b):
        member.fetch()


@history
def a_delivery_limit_of_two(script: Script) -> None:
    [a] = started_group(script, configs={LIMIT: "2"})
    script.produce(4, 4)
    _release_until_none_is_left(a)


@history
def the_delivery_limit_changes(script: Script) -> None:
    [a] = started_group(script, configs={LIMIT: "10"})
    script.produce(1)
    for _ in range(6):
        a.fetch()
        a.finish("release")
    script.configure({LIMIT: "2"})
    _release_until_none_is_left(a)


@history
def closing_counts_towards_the_delivery_limit(script: Script) -> None:
    [a] = started_group(script, configs={LIMIT: "2"})
    script.produce(2)
    for _ in range(3):
        a.fetch()
        a.close()
        stored_state(script)


@history
def a_lock_expires(script: Script) -> None:
    a, b = started_group(script, "ab", {LOCK: "1000"})
    script.produce(3)
    a.fetch()
    script.configure({LOCK: None})
    await_state(script, "0-2:availablex1")
    a.acknowledge("0-2 accept")
    a.acknowledge("0-2 renew")
    b.fetch()
    a.acknowledge("0-2 accept")
    b.acknowledge("0-2 accept")


@history
def expired_locks_reach_the_delivery_limit(script: Script) -> None:
    a, b = started_group(script, "ab", {LOCK: "1000", LIMIT: "2"})
    script.produce(2)
    a.fetch()
    script.until(lambda: b.fetch(wait=True), bool)
    await_state(script, "start=2")
    b.acknowledge("0-1 accept")
    a.fetch()
    describe_offsets(script)


@history
def a_lock_timer_spares_what_was_acknowledged_or_renewed(script: Script) -> None:
    """The expiry of the last record shows that the first locks would have expired. In KAFKA-19476 they did."""
    a, b = started_group(script, "ab", {LOCK: "8000"})
    script.produce(5)
    a.fetch()
    a.acknowledge("1-3 accept,reject,release")
    script.configure({LOCK: "60000"})
    a.acknowledge("0 renew")
    b.fetch()
    await_state(script, "3-4:availablex1")
    b.fetch()
    a.acknowledge("0 accept")
    b.acknowledge("3-4 accept")
    stored_state(script)


@history
def one_record_holds_the_window(script: Script) -> None:
    a, b = started_group(script, "ab", {WINDOW: "100"})
    script.produce(*[30] * 8)
    a.fetch()
    b.fetch()
    a.acknowledge("1-119 accept")
    b.fetch()
    describe_offsets(script)
    a.acknowledge("0 release")
    b.fetch()
    waiting = a.send_fetch(wait=True)
    b.acknowledge("0 accept")
    a.receive_fetch(waiting)


@history
def the_window_with_a_strict_limit(script: Script) -> None:
    a, b = started_group(script, "ab", {WINDOW: "100"})
    script.produce(*[30] * 8)
    for member in (a, b, a):
        member.fetch(**STRICT)
    a.acknowledge("0-29 accept")
    b.fetch(**STRICT)
    b.fetch(**STRICT)
    script.configure({WINDOW: "200"})
    b.fetch(**STRICT)


@history
def a_batch_larger_than_the_window(script: Script) -> None:
    a, b = started_group(script, "ab", {WINDOW: "100"})
    script.produce(250, 10, compression="gzip")
    a.fetch()
    a.acknowledge("0-149 accept")
    b.fetch()
    a.acknowledge("150 accept")
    b.fetch()
