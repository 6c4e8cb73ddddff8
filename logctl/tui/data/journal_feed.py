"""The changes of the shown cluster. The journal is parsed again only when it has changed."""

from __future__ import annotations

import threading
from typing import Final

from logctl.admin.journal.history import JournalledPlan, read_history
from logctl.admin.journal.journal import Journal
from logctl.admin.journal.journals import journal_to_read, journal_version
from logctl.admin.journal.listing import plan_row
from logctl.admin.journal.reading import skipped_text
from logctl.admin.timeline.changes import affected_resources
from logctl.client.routing import Cluster
from logctl.tui.data.collect import ReadItems


class _JournalFeed:
    def __init__(self) -> None:
        self.records: dict[str, JournalledPlan] = {}
        self._items = ReadItems(())
        self._version: object = None
        self._lock = threading.Lock()

    def read(self, cluster: Cluster) -> ReadItems:
        version = journal_version(cluster)
        with self._lock:
            if version != self._version or self._has_lost_a_runner(cluster):
                self._parse(cluster)
                self._version = version
            return self._items

    def _has_lost_a_runner(self, cluster: Cluster) -> bool:
        """Return whether the process of a running plan has died, which adds no entry."""
        running = [name for name, record in self.records.items() if record.running]
        return bool(running) and not all(map(journal_to_read(cluster).is_running, running))

    def _parse(self, cluster: Cluster) -> None:
        journal = journal_to_read(cluster, whole=True)
        records = reversed(read_history(journal).records)
        self.records = {record.plan_id: record for record in records if record.cluster_id == cluster.cluster_id}
        warnings = [f"the changes of other operators may be missing: {journal.fault}"] if journal.fault else []
        warnings += [skipped_text(journal)] if journal.skipped else []
        facts = {"shared": journal.is_shared, "complete": not journal.fault, "warnings": warnings}
        self._items = ReadItems(
            [{**plan_row(record), "affects": affected_resources(record)} for record in self.records.values()],
            facts=facts,
        )


_feeds: Final[dict[str | None, _JournalFeed]] = {}


def read_changes(cluster: Cluster, cluster_id: str | None) -> ReadItems:
    """Return the cluster's changes, the newest first. For worker threads."""
    return _feeds.setdefault(cluster_id, _JournalFeed()).read(cluster)


def listed_record(plan_id: str, cluster_id: str | None) -> JournalledPlan:
    """Return a plan as `read_changes` has read it last, or else from this machine's journal. Makes no request. Raises
    UsageError."""
    record = _feeds[cluster_id].records.get(plan_id) if cluster_id in _feeds else None
    return record if record and record.is_shared else read_history(Journal()).find(plan_id)
