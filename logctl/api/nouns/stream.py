"""The methods of `Connection.stream`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.api.commands import Commands
from logctl.api.plans import Plan
from logctl.api.results import Rows
from logctl.api.values import OMITTED, Duration, File, Names, Time

if TYPE_CHECKING:
    from logctl.api import rows


class StreamCommands(Commands):
    """Show Kafka Streams applications with instances, lag and internal topics; reset an application."""

    def list(
        self,
        applications: Names = OMITTED,
    ) -> Rows[rows.ListedApplication]:
        """List running and stopped Kafka Streams applications, with their input lag and the size of their internal
        topics.

        Returns the rows of `logctl stream list`.

        Args:
            applications: Kafka Streams application ids or shell patterns ('order*'). Default: all applications.
        """
        return self._read("stream list", locals())

    def describe(
        self,
        applications: Names = OMITTED,
    ) -> Rows[rows.DescribedApplication]:
        """Show Kafka Streams applications with their instances, threads and tasks, input topics and internal topics.

        Returns the rows of `logctl stream describe`.

        Args:
            applications: Kafka Streams application ids or shell patterns ('order*'). Default: all applications.
        """
        return self._read("stream describe", locals())

    def reset(
        self,
        application: str,
        *,
        input_topic: Names = OMITTED,
        intermediate_topic: Names = OMITTED,
        internal_topic: Names = OMITTED,
        keep_topic: Names = OMITTED,
        to_earliest: bool = False,
        to_latest: bool = False,
        to_offset: int | None = None,
        shift_by: int | None = None,
        to_datetime: Time | None = None,
        by_duration: Duration | None = None,
        from_file: File | None = None,
        force: bool = False,
    ) -> Plan:
        """Reset a stopped Kafka Streams application: set its input offsets and delete its internal topics.

        Returns the plan of `logctl stream reset`; its `apply()` makes the change.

        Args:
            application: The application.id of the Kafka Streams application.
            input_topic: Reset the application's offsets in this input topic. Default: all topics that the application
                reads.
            intermediate_topic: Move the application's offsets to the end of this topic, which the application both
                writes and reads.
            internal_topic: Delete only the internal topics with this name or shell pattern, even if another application
                may own them.
            keep_topic: Do not delete the internal topics with this name or shell pattern.
            to_earliest: Reset the input topics to their earliest offsets. This is the default.
            to_latest: Reset to the latest offset of each partition.
            to_offset: Reset each partition to this offset.
            shift_by: Shift the committed offsets by N; a negative N moves back.
            to_datetime: Reset to the first record at or after this time: 2026-01-31T12:00+01:00; UTC without a zone.
            by_duration: Reset to the offsets at the current time minus this duration, such as PT1H, P1D or 1h.
            from_file: Reset to the offsets in this CSV file; '-' reads stdin.
            force: Before the reset, remove all members, such as stopped instances, from the application's group.
        """
        return self._change("stream reset", locals())
