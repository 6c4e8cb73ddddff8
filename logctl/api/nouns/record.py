"""The methods of `Connection.record`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal

from logctl.api.plans import Plan
from logctl.api.records import RecordIo
from logctl.api.results import Rows
from logctl.api.values import OMITTED, Names, Numbers, Time

if TYPE_CHECKING:
    from logctl.api import rows


class RecordCommands(RecordIo):
    """The offsets of records, and their copy to another topic."""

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
            topics: Select topics by name or shell pattern ('order*'), or some of their partitions (orders:0,1).
                Default: all topics.
            regex: Select topics by name or regular expression, as in Apache Kafka's tools.
            time: The offset to look up: latest, earliest, max-timestamp, or a time. Default: max-timestamp, or latest
                on brokers older than Apache Kafka 3.0.
            partition: Select only the partition with this number.
            exclude_internal: Leave out internal topics.
        """
        return self._read("record offsets", locals())

    def copy(
        self,
        source: str,
        target: str | None = None,
        *,
        to_origin: bool = False,
        create: bool = False,
        partition: Numbers = OMITTED,
        from_: str = OMITTED,
        to: str = OMITTED,
        offsets: Names = OMITTED,
        max_messages: int = OMITTED,
        group: str = OMITTED,
        key: Names = OMITTED,
        key_regex: str = OMITTED,
        grep: str = OMITTED,
        header: Names = OMITTED,
        search: str = OMITTED,
        tombstones: bool = False,
        invert: bool = False,
        decode: bool = False,
        decode_key: bool = False,
        schema_file: str | None = None,
        key_schema_file: str | None = None,
        key_format: Literal["string", "short", "int", "long", "float", "double", "msgpack", "cbor"] | None = None,
        value_format: Literal["string", "short", "int", "long", "float", "double", "msgpack", "cbor"] | None = None,
        skip_unreadable: bool = False,
        skip_copied: bool | None = None,
        skip_superseded: bool | None = None,
        rate: float | None = None,
        timestamps: Literal["keep", "now"] | None = None,
        partitioner: str | None = None,
        origin_headers: bool = False,
        keep_bookkeeping: bool = False,
        drop_header: Names = OMITTED,
        set_header: Names = OMITTED,
        skip_record: str | None = None,
        allow_repeats: bool = False,
        from_context: str | None = None,
        from_bootstrap: Names | None = None,
    ) -> Plan:
        """Copy records to another topic, or send dead letters back to their origin.

        Returns the plan of `logctl record copy`; its `apply()` makes the change.

        Args:
            source: The topic to read, or some of its partitions: orders:0,1.
            target: The topic to write; omit it with --to-origin.
            to_origin: Send each dead letter back to the topic that its headers name.
            create: Create a missing target, with the source's partition count, cleanup policy and retention.
            partition: Read only this partition.
            from_: Start at an offset, a time such as '10m ago', or -N for each partition's last N records.
            to: Stop before this offset or time.
            offsets: Read only these offset ranges, without END: 0:100-200,3:0-50.
            max_messages: Copy at most this number of matching records.
            group: Start at this consumer group's offsets and commit the progress: a later run copies only new records.
            key: Copy only records whose key matches one of these shell patterns.
            key_regex: Copy only records whose key contains a match of this regular expression.
            grep: Copy only records whose value contains a match of this regular expression.
            header: Copy only records with this header, whose value must match PATTERN if given.
            search: Copy only the records that `record consume --search` finds.
            tombstones: Copy only records whose value is null.
            invert: Invert the record filters.
            decode: Let the filters see values as `record consume --decode` does.
            decode_key: Let the filters see keys as `record consume --decode-key` does.
            schema_file: Decode values for the filters with this schema.
            key_schema_file: As --schema-file, for keys.
            key_format: The format in which the filters read keys.
            value_format: The format in which the filters read values.
            skip_unreadable: Leave out and count the records that the filters cannot examine, instead of stopping.
            skip_copied: Leave out the records that earlier copies have sent the same way, as the cluster remembers.
                Default: on.
            skip_superseded: With --to-origin, send only the last dead letter of each original, such as its correction.
                Default: on.
            rate: Records to copy per second. Default: unlimited.
            timestamps: Timestamps of the copies. Default: keep, but now with --origin-headers.
            partitioner: Choose partitions by this hash of the key, such as murmur2 or crc32. Default: the hash that
                fits the target's keys, or else the source's; equally many partitions keep their numbers unless the
                target's keys fit another hash.
            origin_headers: Add the headers logctl.origin.*, with which --to-origin can send the copies back.
            keep_bookkeeping: With --to-origin, keep the dead letters' timestamps and their headers about the failure.
            drop_header: Leave out the headers whose names match this shell pattern.
            set_header: Give each copy this header, in place of its headers of that name.
            skip_record: Continue a copy without the refused record at which it stopped.
            allow_repeats: Commit no intent, so records may repeat after an interruption.
            from_context: Read the source from the cluster of this context; -C selects the target's cluster.
            from_bootstrap: Read the source from the cluster at this address.
        """
        return self._change("record copy", locals())
