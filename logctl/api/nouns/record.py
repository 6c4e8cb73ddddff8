"""The methods of `Connection.record`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.api.commands import Commands
from logctl.api.results import Rows
from logctl.api.values import OMITTED, Names, Numbers, Time

if TYPE_CHECKING:
    from logctl.api import rows


class RecordCommands(Commands):
    """Reads of the offsets of records."""

    def offsets(
        self,
        topics: Names = OMITTED,
        *,
        regex: Names | None = None,
        time: Time | None = None,
        partition: Numbers = OMITTED,
        exclude_internal: bool = False,
    ) -> Rows[rows.PartitionOffsets]:
        """Show the earliest and latest offsets of partitions, and the offset of the newest record or of a given time.

        Returns the rows of `logctl record offsets`.

        Args:
            topics: Select topics by name or shell pattern ('order*'). Default: all topics.
            regex: Select topics by name or regular expression, as in Apache Kafka's tools.
            time: The offset to look up: latest, earliest, max-timestamp, or a time as ISO 8601 or epoch milliseconds.
                Default: max-timestamp, or latest on brokers older than Apache Kafka 3.0.
            partition: Select only the partition with this number.
            exclude_internal: Leave out internal topics.
        """
        return self._read("record offsets", locals())
