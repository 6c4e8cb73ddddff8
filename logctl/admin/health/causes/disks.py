"""The cause for a volume that is full or nearly full, or will be full soon."""

from __future__ import annotations

import math
from collections.abc import Iterator
from typing import Final

from logctl.admin.health.causes.disk_remedies import (
    disk_remedies,
    is_receiving_replicas,
    is_retention_late,
    retention_obstacle,
    uncompactable_topics,
)
from logctl.admin.health.causes.evidence import (
    Evidence,
    LocalRetention,
    RetentionRules,
    Unexplained,
    effects_of,
    severity_of,
)
from logctl.admin.health.causes.model import Cause, brokers_text, cause
from logctl.admin.health.causes.volumes import FillingVolume, filling_volumes
from logctl.admin.health.disk_forecast.words import growing_text, time_text
from logctl.admin.health.findings import HealthFinding
from logctl.admin.listings.units import duration_text, rate_text, size_text
from logctl.common.advice import Command
from logctl.common.reserve_file import FREE_SPACE_HINT

_IMMINENT_S: Final = 600.0
_QUOTA_WORKS_MS: Final = 90_000
"""After this time the measured rate is that under the quota."""
_TITLE_CELLS: Final = 38
_NOTABLE_SHARE: Final = 0.01
_EXTENT_STEPS: Final = 20
"""A muted volume is shown again when its usage passes the next multiple of 5%."""


def disk_causes(evidence: Evidence, unexplained: Unexplained) -> Iterator[Cause]:
    full = {(fault.broker, fault.path) for fault in evidence.view.storage_faults.log_dirs if fault.is_full}
    full_by_topic: dict[str | None, list[FillingVolume]] = {}
    filling_by_topic: dict[str | None, list[FillingVolume]] = {}
    for volume in filling_volumes(evidence):
        if any((directory.broker, directory.path) in full for directory in volume.directories):
            logs_bytes = sum(directory.size_bytes for directory in volume.directories)
            topic = volume.topic if 2 * logs_bytes >= volume.total_bytes - volume.free_bytes else None
            full_by_topic.setdefault(topic, []).append(volume._replace(topic=topic))
        else:
            filling_by_topic.setdefault(volume.topic, []).append(volume)
    for volumes in filling_by_topic.values():
        yield _disk_filling(evidence, volumes, unexplained)
    for volumes in full_by_topic.values():
        yield _disk_full(evidence, volumes, unexplained)


def _take_findings(volume: FillingVolume, unexplained: Unexplained) -> list[HealthFinding]:
    paths = {(f"broker {entry.broker}", entry.path) for entry in volume.directories}
    return unexplained.take(lambda finding: (finding.subject, finding.log_dir) in paths)


def _disk_full(evidence: Evidence, volumes: list[FillingVolume], unexplained: Unexplained) -> Cause:
    """Return one cause for the volumes that the same topic has filled, and on which logctl's nodes refuse records. The
    remedies fit the smallest volume; a volume that receives replicas comes first."""
    findings = [finding for volume in volumes for finding in _take_findings(volume, unexplained)]
    brokers = {broker for volume in volumes for broker in volume.brokers}
    volume = min(volumes, key=lambda volume: (not is_receiving_replicas(evidence, volume), volume.total_bytes))
    if _are_only_full_brokers_behind(evidence):
        findings += unexplained.take_check("under-replicated", "at-min-isr", "under-min-isr", "no-preferred-leader")
    volume = volume._replace(topic_rate=0.0)  # a quota for producers would free nothing
    retention = evidence.retention.get(volume.topic or "")
    if is_receiving_replicas(evidence, volume):
        hint = _cancel_hint()
    elif volume.topic is None:
        hint = FREE_SPACE_HINT
    elif volume.topic in uncompactable_topics(evidence):
        hint = f"topic {volume.topic} has no room for its compaction: trim or delete a topic, {FREE_SPACE_HINT}"
    elif retention is not None and (retention.local is not None or not retention.deletes):
        hint = _hint(evidence, volume)
    else:
        hint = (
            "to keep the records, enlarge the volume, or move other programs' data off it; a shorter retention.ms "
            f"deletes the oldest records within seconds, and {Command(t'topic trim {volume.topic} --to-latest')} "
            "deletes all of them"
        )
    return cause(
        "disk-filling",
        "critical",
        f"broker {volume.brokers[0]}",
        f"Disk full ({brokers_text(brokers)})",
        f"the volume accepts no records, but reads and consumer groups go on; {_culprit_text(volume)}",
        hint=hint,
        effects=effects_of(findings),
        remedies=disk_remedies(evidence, volume),
        variant=volume.directories[0].path,
        extent=(_EXTENT_STEPS + 1) * len(volumes),
    )


def _are_only_full_brokers_behind(evidence: Evidence) -> bool:
    full = {fault.broker for fault in evidence.view.storage_faults.log_dirs if fault.is_full}
    partitions = (partition for topic in evidence.view.topics.values() for partition in topic.partitions)
    behind = {broker for partition in partitions for broker in partition.replicas if broker not in partition.isr}
    return bool(behind) and behind <= full


def _disk_filling(evidence: Evidence, volumes: list[FillingVolume], unexplained: Unexplained) -> Cause:
    """Return one cause for the volumes that the same topic fills. Figures and remedies are those of the worst volume;
    the name is that of the first, so that it stays the same from round to round."""
    found = [finding for volume in volumes for finding in _take_findings(volume, unexplained)]
    volume = min(volumes, key=lambda volume: (math.inf if volume.left_s is None else volume.left_s, -volume.share))
    disk = "the broker's disk" if len(volumes) == 1 else f"the disk of {brokers_text(volume.brokers)}"
    is_late = is_retention_late(evidence, volume) and not volume.paused_s
    obstacle = "" if _is_freeing(volume) else retention_obstacle(evidence, volume)
    late = "; at the current write rate, the disk fills before retention frees space" if is_late else ""
    retention = evidence.retention.get(volume.topic or "")
    if retention is not None and retention.local is not None and not retention.local.frees_space:
        state = "fail or are stalled" if retention.local.uploads else "are stopped"
        late = f"; uploads of topic {volume.topic} to remote storage {state}"
    return cause(
        "disk-filling",
        "critical" if volume.left_s is not None and volume.left_s <= _IMMINENT_S else severity_of(found, "warning"),
        f"broker {volumes[0].brokers[0]}",
        _title(volume, {broker for volume in volumes for broker in volume.brokers}),
        f"{obstacle or _culprit_text(volume)}{late}; {size_text(volume.free_bytes)} free on {disk}",
        hint=_hint(evidence, volume),
        effects=effects_of(found),
        remedies=disk_remedies(evidence, volume),
        variant=volumes[0].directories[0].path,
        extent=sum(math.ceil(volume.share * _EXTENT_STEPS) for volume in volumes),
    )


def _title(volume: FillingVolume, brokers: set[int]) -> str:
    state = f"Disk {volume.share:.0%} full" if volume.left_s is None else f"Disk full in {time_text(volume.left_s)}"
    state = f"Disk {volume.share:.0%} full, growth paused" if volume.paused_s else state
    title = f"{state} ({brokers_text(brokers)})"
    is_shown_whole = len(title) <= _TITLE_CELLS or len(brokers) == 1
    return title if is_shown_whole else f"{state} ({len(brokers)} brokers)"


def _is_freeing(volume: FillingVolume) -> bool:
    """Routine deletions of small segments are not worth a mention."""
    return volume.freeing_bytes >= _NOTABLE_SHARE * volume.total_bytes


def _culprit_text(volume: FillingVolume) -> str:
    freeing = f"disk space is being freed ({size_text(volume.freeing_bytes)} of deleted segments)"
    if (course := volume.course) and course.span_s:
        return f"at the rate of the last {time_text(course.span_s)}, these topics grow most: {growing_text([course])}"
    if volume.topic_rate:
        growing = f"topic {volume.topic} grows by {rate_text(volume.topic_rate)}"
        if volume.paused_s:
            growing = f"the growth of topic {volume.topic} paused {time_text(volume.paused_s)} ago"
        return f"{growing}; {freeing}" if _is_freeing(volume) else growing
    if _is_freeing(volume):
        return freeing
    if volume.topic is not None:
        return f"the largest topic is {volume.topic} ({size_text(sum(volume.replica_sizes))})"
    logs = f"partition data takes only {size_text(sum(directory.size_bytes for directory in volume.directories))}"
    return f"files other than partition data fill the volume; {logs}" if _knows_deletions(volume) else logs


def _knows_deletions(volume: FillingVolume) -> bool:
    """Segments that were deleted just before the first sample still take space, and belong to no log."""
    return volume.watched_s * 1000 > RetentionRules().delete_delay_ms


def _hint(evidence: Evidence, volume: FillingVolume) -> str:
    if is_receiving_replicas(evidence, volume):
        return _cancel_hint()
    if _is_freeing(volume) and not volume.is_topic_growing:
        return "wait: the broker removes deleted segments after file.delete.delay.ms"
    if volume.topic is None:
        wait = "if records were just deleted, their space returns after file.delete.delay.ms; otherwise "
        return FREE_SPACE_HINT if _knows_deletions(volume) else wait + FREE_SPACE_HINT
    retention = evidence.retention.get(volume.topic)
    if retention is not None and not retention.deletes:
        return (
            f"topic {volume.topic} has cleanup.policy=compact, so retention frees no space: "
            "trigger a compaction; if that frees nothing, the current keys need the space, so enlarge the volume"
        )
    if retention is not None and retention.local is not None:
        return _tiered_hint(volume.topic, retention.local, is_late=is_retention_late(evidence, volume))
    if retention_obstacle(evidence, volume):
        return (
            "without further writes, only retention.ms removes an active segment, and `topic trim` does not; a "
            "lowered retention.ms or retention.bytes keeps deleting new records: if you lower them, later restore "
            f"both and segment.bytes with {Command('audit undo ID')} ({Command('audit list')} shows the id)"
        )
    if volume.paused_s:
        return "the disk fills again if the producers resume: keep them stopped or slowed until space is free"
    quota = evidence.producer_quota
    if (
        quota
        and quota.set_ms
        and evidence.now_ms - quota.set_ms > _QUOTA_WORKS_MS
        and is_retention_late(evidence, volume)
    ):
        return (
            f"the producer quota of {rate_text(quota.rate)} is not enough: it applies to each client id, and each new "
            "connection may send one request; stop the producers, or enlarge the volume"
        )
    if retention is not None and is_retention_late(evidence, volume):
        delay = duration_text(retention.delay_ms)
        return f"retention may take {delay} to free space: first slow down or stop the producers, then lower retention"
    delay = "" if retention is None else f" (frees space within {duration_text(retention.delay_ms)})"
    return f"a full volume accepts no records: shorten the retention{delay}, move replicas, or enlarge the volume"


def _tiered_hint(topic: str, local: LocalRetention, *, is_late: bool) -> str:
    if not local.frees_space:
        action = "repair" if local.uploads else "resume"
        return (
            f"a segment stays on disk until it is in remote storage: {action} the uploads of topic {topic}, or enlarge "
            "the volume; a shorter total retention would delete all remote records before freeing any disk space"
        )
    first = "first slow down or stop the producers, then " if is_late else ""
    return f"topic {topic} uses tiered storage: {first}lower its local retention; doing so loses no records"


def _cancel_hint() -> str:
    return (
        f"a reassignment is copying replicas onto the volume: first run {Command('reassign cancel')}, which removes "
        "the unfinished copies and loses no records; enlarge the volume before you repeat the reassignment"
    )
