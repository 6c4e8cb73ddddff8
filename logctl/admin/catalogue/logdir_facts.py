"""The playbook facts `log_dirs` and `volumes`: how full each volume is, which topics fill it, and how it grows."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Annotated, Final

from logctl.admin.catalogue.read_registry import SessionFact
from logctl.admin.listings.units import size_text
from logctl.admin.topics.logdir_listing import LogDirState, VolumeFacts, log_dir_row
from logctl.admin.topics.slow_disks import DiskStates, read_disk_states
from logctl.common.errors import Unreachable

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.client.admin.log_dirs import BrokerLogDir

_LARGEST_NAMED: Final = 5


class LogDirFacts(LogDirState):
    disk_used: Annotated[float | None, "used fraction of the volume, from 0 to 1; null: not reported"]
    topics: Annotated[dict[str, int], "the bytes of each topic that has a replica in the log directory"]
    largest_topics: Annotated[str, "the five largest of these topics with their sizes, as one line"]


def _facts_of(log_dir: BrokerLogDir, disks: DiskStates) -> LogDirFacts:
    sizes = Counter[str]()
    for replica in log_dir.replicas:
        sizes[replica.topic] += replica.size_bytes
    largest = ", ".join(f"{topic} ({size_text(size)})" for topic, size in sizes.most_common(_LARGEST_NAMED) if size)
    return {
        **log_dir_row(log_dir, disks),
        "disk_used": log_dir.used_share,
        "topics": dict(sizes),
        "largest_topics": largest or "none",
    }


def _log_dirs(session: Session) -> list[BrokerLogDir]:
    """Return the log directories of the running brokers, which are the brokers of the fact `brokers`."""
    from logctl.client.admin.log_dirs import describe_log_dirs

    running = session.cluster.refresh(session.deadline, ()).brokers
    described = describe_log_dirs(session.cluster, session.deadline, running)
    for failure in described.failures.values():
        raise Unreachable(failure.message, failure.hint)  # no condition is judged on a part of the rows
    return described.found


def _log_dir_facts(session: Session) -> list[LogDirFacts]:
    log_dirs = _log_dirs(session)
    disks = read_disk_states(session.cluster, {log_dir.broker for log_dir in log_dirs}, session.deadline)
    return [_facts_of(log_dir, disks) for log_dir in log_dirs]


def _volume_facts(session: Session) -> list[VolumeFacts]:
    from logctl.admin.health.disk_forecast.reading import forecast_volumes
    from logctl.admin.health.disk_forecast.words import volume_facts

    forecasts = forecast_volumes(session.cluster, _log_dirs(session), session.deadline)
    return sorted(map(volume_facts, forecasts), key=lambda volume: (volume["brokers"], volume["paths"]))


LOG_DIRS_FACT = SessionFact("log_dirs", LogDirFacts, _log_dir_facts)
VOLUMES_FACT = SessionFact("volumes", VolumeFacts, _volume_facts)
