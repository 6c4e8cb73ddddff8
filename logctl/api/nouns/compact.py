"""The methods of `Connection.compact`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.api.commands import Commands
from logctl.api.plans import Plan
from logctl.api.results import Rows
from logctl.api.values import OMITTED, Names, Numbers

if TYPE_CHECKING:
    from logctl.api import rows


class CompactCommands(Commands):
    """Show the compaction state of topics, and compact them on demand."""

    def status(
        self,
        topics: Names = OMITTED,
        *,
        partitions: bool = False,
        replicas: bool = False,
    ) -> Rows[rows.ListedCompaction]:
        """Show the dirty ratio of compacted topics, what delays their compaction, and log cleaner failures.

        Returns the rows of `logctl compact status`.

        Args:
            topics: Topic names, shell patterns, or partitions (prices:0,1). Default: all compacted topics.
            partitions: Show a row for each partition on a terminal too, as all other output does.
            replicas: Also list follower replicas, which are compacted independently of the leader.
        """
        return self._read("compact status", locals())

    def trigger(
        self,
        topics: Names = OMITTED,
        *,
        matching: Names = OMITTED,
        partition: Numbers = OMITTED,
        wait: bool = False,
        close_segments: bool = False,
    ) -> Plan:
        """Compact topics now, whatever their dirty ratio.

        Returns the plan of `logctl compact trigger`; its `apply()` makes the change.

        Args:
            topics: The compacted topics, or some of their partitions: prices:0,1.
            matching: Select the topics that match this shell pattern, except internal topics.
            partition: Compact only this partition.
            wait: Wait until compaction has finished.
            close_segments: Also compact the newest records of partitions that get no writes. logctl nodes always do.
        """
        return self._change("compact trigger", locals())

    def restore(
        self,
        topics: Names = OMITTED,
        *,
        matching: Names = OMITTED,
    ) -> Plan:
        """Restore the topic settings that an interrupted `logctl compact trigger` left changed.

        Returns the plan of `logctl compact restore`; its `apply()` makes the change.

        Args:
            topics: The names of the compacted topics.
            matching: Select the topics that match this shell pattern, except internal topics.
        """
        return self._change("compact restore", locals())
