"""Histories of dead-letter queues."""

from __future__ import annotations

from support.histories.script import BROKER, TOPIC, Script, history, label, node_wide_history
from support.histories.share_client import ShareMember, await_state, describe_lag, started_group

from logctl.wire.records import NewRecord, build_batch

QUEUE = "errors.deadletterqueue.topic.name"
COPY = "errors.deadletterqueue.copy.record.enable"
ENABLED = {"errors.deadletterqueue.group.enable": "true"}
OLD_MS = 1_700_000_000_000


def _group_with_queue(script: Script, configs: dict[str, str], partitions: int = 1) -> ShareMember:
    """Return a member that holds offsets 0 to 3."""
    script.create_topic("dlq.q", partitions, ENABLED)
    script.create_topic("t", 1, {"retention.ms": "-1"})
    [a] = started_group(script, configs={QUEUE: script.name("dlq.q"), **configs})
    contents = [(b"k0", b"v0", (("h", b"1"),)), (None, b"v1", ()), (b"k2", None, (("__dlq.errors.topic", b"x"),))]
    script.append(
        build_batch([NewRecord(*content, OLD_MS) for content in [*contents, (b"k3", b"v3", ())]], compression="lz4")
    )
    a.fetch()
    return a


def _note_queue(script: Script, partition: int = 0) -> None:
    letters = []
    for record in script.read("dlq.q", partition):
        headers = [f"{key.removeprefix('__dlq.errors')}={bytes(value).decode()}" for key, value in record.headers]
        key, value = (part and bytes(part).decode() for part in (record.key, record.value))
        letters.append(label(*headers, key=key, value=value, has_old_time=record.timestamp == OLD_MS))
    for letter in sorted(letters) or ["empty"]:
        script.note(f"dlq.q-{partition}", letter)


@history
def rejected_records_leave_headers(script: Script) -> None:
    a = _group_with_queue(script, {})
    a.acknowledge("0-3 reject,accept,gap,reject")
    await_state(script, "start=4")
    _note_queue(script)
    describe_lag(script)


@history
def rejected_records_are_copied(script: Script) -> None:
    a = _group_with_queue(script, {COPY: "true"})
    a.acknowledge("0-3 reject")
    await_state(script, "start=4")
    _note_queue(script)
    a.fetch()


@history
def exhausted_records_are_dead_letters(script: Script) -> None:
    a = _group_with_queue(script, {COPY: "true", "share.delivery.count.limit": "2"})
    a.finish("release")
    a.fetch()
    a.acknowledge("0 release", "1 accept", "2 reject")
    a.close()
    await_state(script, "start=4")
    _note_queue(script)


@history
def expired_records_are_dead_letters(script: Script) -> None:
    a = _group_with_queue(script, {"share.delivery.count.limit": "2"})
    a.acknowledge("0-2 accept", "3 release")
    script.configure({"share.record.lock.duration.ms": "1000"})
    a.fetch()
    await_state(script, "start=4")
    _note_queue(script)


@history
def the_queues_partition_follows_the_sources(script: Script) -> None:
    a = _group_with_queue(script, {}, 2)
    script.enlarge_topic("t", 4)
    a.await_partitions(4)
    script.produce(1, partition=3)
    a.fetch("t-3", wait=True)
    a.acknowledge("t-0 0 reject", "t-3 0 reject")
    for partition in (0, 1):
        script.until(lambda partition=partition: script.read("dlq.q", partition), bool)
        _note_queue(script, partition)


@history
def a_trimmed_record_leaves_headers_only(script: Script) -> None:
    a = _group_with_queue(script, {COPY: "true"})
    script.trim(4)
    a.acknowledge("0 reject")
    script.until(lambda: script.read("dlq.q"), bool)
    _note_queue(script)


@history
def unusable_queues(script: Script) -> None:
    a = _group_with_queue(script, {})
    script.create_topic("unprefixed", 1, ENABLED)
    script.configure({"errors.deadletterqueue.group.enable": "false"}, "dlq.q", TOPIC)
    for offset, queue in enumerate(["dlq.q", "dlq.missing", "unprefixed", ""]):
        script.configure({QUEUE: script.name(queue)})
        a.acknowledge(f"{offset} reject")
        await_state(script, f"start={offset + 1}")
    _note_queue(script)
    script.note("records in unprefixed", len(script.read("unprefixed")))
    script.note_topic("dlq.missing")


@node_wide_history
def a_missing_queue_is_created_on_request(script: Script) -> None:
    key = "errors.deadletterqueue.auto.create.topics.enable"
    script.configure({key: "true"}, "", BROKER)
    [a] = started_group(script, configs={QUEUE: script.name("dlq.q")})
    script.produce(1)
    a.fetch()
    a.finish("reject")
    await_state(script, "start=1")
    _note_queue(script)
    script.note_topic("dlq.q")
    script.configure({key: None}, "", BROKER)
