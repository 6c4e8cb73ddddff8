"""The playbook fact `log_dirs`: how full each log directory's volume is, and which topics fill the directory."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Annotated, Final

from logctl.admin.catalogue.read_registry import SessionFact
from logctl.admin.listings.units import size_text
from logctl.admin.topics.logdir_listing import ListedLogDir, log_dir_row
from logctl.admin.topics.slow_disks import DiskStates, read_disk_states
from logctl.common.errors import Unreachable

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.client.admin.log_dirs import BrokerLogDir

_LARGEST_NAMED: Final = 5


class LogDirFacts(ListedLogDir):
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


def _log_dir_facts(session: Session) -> list[LogDirFacts]:
    """Return the log directories of the running brokers, which are the brokers of the fact `brokers`."""
    from logctl.client.admin.log_dirs import describe_log_dirs

    running = session.cluster.refresh(session.deadline, ()).brokers
    described = describe_log_dirs(session.cluster, session.deadline, running)
    for failure in described.failures.values():
        raise Unreachable(failure.message, failure.hint)  # no condition is judged on a part of the rows
    disks = read_disk_states(session.cluster, running, session.deadline)
    return [_facts_of(log_dir, disks) for log_dir in described.found]


LOG_DIRS_FACT = SessionFact("log_dirs", LogDirFacts, _log_dir_facts)
