"""Erases the values of one key from a compacted topic, for the playbook `erase-key`.

Theory of operation
-------------------
The plan has three steps: tombstones for the partitions in which any replica has a value of the key, an ordinary trigger
that closes their segments, and a second search of all replicas. Only that search decides the result. A replica that is
down or out of sync cannot be searched, so the erasure fails until it is back; on Apache Kafka such a replica can return
with a value whose tombstone has expired, and then gets a new tombstone.

The key is personal data. Steps hold it as a `Secret`, so plans and journals have only the topic and the partitions.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.effect import always, on_each
from logctl.admin.changes.events import Outcomes, Remains, RunningAction, explained
from logctl.admin.changes.operation import Risk, Step
from logctl.admin.compaction.cleaner_settings import compaction_of
from logctl.admin.compaction.erasure_report import remaining_traces
from logctl.admin.compaction.key_search import KeySearchResult, key_test, search_replicas
from logctl.admin.compaction.replicas import by_broker, partitions_text, repair_advice
from logctl.admin.compaction.segment_roll import Tombstones, write_tombstones_to
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted
from logctl.client.admin.configs import Entity, describe_settings
from logctl.common.errors import PartialFailure
from logctl.security.secrets import Secret


class TombstoneArguments(TypedDict):
    topic: str
    keys: Tombstones


class ProofArguments(TypedDict):
    topic: str
    key: Secret
    key_format: str


def settings_of(session: Session, topic: str) -> dict[str, str]:
    """Return the topic's settings in force."""
    configs = describe_settings(session.cluster, Entity("topic", topic), session.deadline)
    return {config.name: config.value for config in configs if config.value is not None}


@action("compaction.tombstones", on_each("topic", "topic", Risk.DESTRUCTIVE, deletes=True), words="delete a key")
def write_tombstones(session: Session, arguments: TombstoneArguments, dry: bool) -> Outcomes:
    """Write a tombstone for each partition and key."""
    if not dry:
        write_tombstones_to(session.cluster, arguments["topic"], arguments["keys"], session.deadline)
    return {compaction_of(arguments["topic"]): None}


@action("compaction.prove", always(Risk.SAFE), words="search the replicas for a key")
def prove_erasure(session: Session, arguments: ProofArguments, dry: bool) -> Outcomes | RunningAction:
    """Search all replicas, and report the values that remain, or else the other traces of the key."""
    return {} if dry else _prove(session, arguments)


def _prove(session: Session, arguments: ProofArguments) -> RunningAction:
    topic = arguments["topic"]
    found = search_replicas(session, topic, key_test(session, arguments["key"], arguments["key_format"]))
    if faults := [fault.sentence for fault in unerased(found)]:
        # The step must fail, because a resumed run skips the steps that are done.
        return {
            compaction_of(topic): PartialFailure(f"the key is not erased from all replicas of topic {topic}", faults)
        }
    yield from map(
        Remains, remaining_traces(session, Step(prove_erasure.name, "", arguments), settings_of(session, topic), found)
    )
    session.deadline.renew()
    sentence = f"read {counted(len(found.replicas), 'replica')} of topic {topic}: none has a value of the key"
    return explained(compaction_of(topic), sentence)


def unerased(found: KeySearchResult) -> Iterator[Consequence]:
    """Yield a warning for each broker whose replicas have a value of the key, or were not read."""
    for (topic, broker, reason), numbers in by_broker(found.unread).items():
        message = (
            f"broker {broker} may still hold the key in {partitions_text(numbers)} of topic {topic}: "
            f"the replica is {reason}"
        )
        advice = repair_advice(broker, reason)
        yield warning("key-unchecked", message, advice, topic=topic, broker=broker, partitions=numbers)
    causes = {
        replica: "written" if records.uncovered else "uncompacted"
        for replica, records in found.replicas.items()
        if records.values
    }
    for (topic, broker, cause), numbers in by_broker(causes).items():
        message = f"broker {broker} still serves a value of the key in {partitions_text(numbers)} of topic {topic}"
        if cause == "written":
            message += ": a producer has written the key again, or the replica has missed the tombstone"
            advice = "stop the producers from writing the key, and repeat the erasure"
        else:
            message += ": the log cleaner has not reached the tombstone"
            advice = "repeat the erasure when open transactions have ended, if needed with a longer --timeout"
        yield warning("key-remains", message, advice, topic=topic, broker=broker, partitions=numbers)
