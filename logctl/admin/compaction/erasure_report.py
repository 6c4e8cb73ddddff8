"""What remains of a key after its values were erased from all replicas, and until when."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Plan, Step
from logctl.admin.changes.resource_kinds import AddedConsequences
from logctl.admin.compaction.key_search import KeySearchResult
from logctl.admin.compaction.replicas import partitions_text
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import duration_text, iso_time
from logctl.admin.plugins import hooks
from logctl.client.deadline import now_ms
from logctl.common.errors import LogctlError


def service_findings(session: Session, subject: str, proof: Step) -> Iterator[Consequence]:
    """Yield what services declare under `subject` about the topic of this step: under 'erasure' the copies that
    remain, and under 'tombstones' why no tombstone may be written."""
    for service in hooks(lambda plugin: plugin.consequences.get(subject, ""), AddedConsequences):
        session.deadline.renew()
        try:
            yield from service.assess(Plan(subject, steps=(proof,)), session)
        except LogctlError as error:
            yield warning("unknown", f"not all backups, mirrors and queries were checked: {error.message}")


def remaining_traces(
    session: Session, proof: Step, settings: Mapping[str, str], found: KeySearchResult
) -> Iterator[Consequence]:
    """Yield the traces on the brokers, and the copies in backups, mirrors and continuous queries."""
    yield from broker_traces(proof.arguments["topic"], settings, found, now_ms())
    yield from service_findings(session, "erasure", proof)


def broker_traces(topic: str, settings: Mapping[str, str], found: KeySearchResult, at_ms: int) -> Iterator[Consequence]:
    """Yield until when the tombstones and the replaced segment files stay."""
    kept = {replica: records for replica, records in found.replicas.items() if records.has_tombstone}
    if kept:
        unset_ms = at_ms + int(settings.get("delete.retention.ms", 86_400_000))
        until_ms = max(records.tombstone_horizon_ms or unset_ms for records in kept.values())
        numbers = sorted({replica.partition for replica in kept})
        message = (
            f"the key itself remains in the tombstone in {partitions_text(numbers)} of topic {topic}, until the "
            f"first compaction after {_time(until_ms)} (delete.retention.ms)"
        )
        if any(records.tombstone_horizon_ms is None for records in kept.values()):
            message += "; on Apache Kafka, that period begins only after a further write to the partition"
        yield warning("tombstone-remains", message, topic=topic, partitions=numbers, until_ms=until_ms)
    delay_ms = int(settings.get("file.delete.delay.ms", 60_000))
    message = (
        f"the brokers' *.deleted files can hold the values for {duration_text(delay_ms)}, until "
        f"{_time(at_ms + delay_ms)} (file.delete.delay.ms); no client can read these files"
    )
    yield warning("files-remain", message, topic=topic, until_ms=at_ms + delay_ms)


def _time(time_ms: int) -> str:
    """Return the time, or words for a time that settings have put beyond the year 9000."""
    return iso_time(time_ms) if time_ms < 221_845_392_000_000 else "an unlimited time"
