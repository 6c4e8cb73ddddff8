"""The methods of `Connection.topic`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal

from logctl.api.commands import Commands
from logctl.api.plans import Plan
from logctl.api.results import Rows
from logctl.api.values import OMITTED, Assignment, Duration, File, Names, Settings, Size, Time

if TYPE_CHECKING:
    from logctl.api import rows


class TopicCommands(Commands):
    """List, describe, create, alter and delete topics."""

    def list(
        self,
        topics: Names = OMITTED,
        *,
        regex: Names | None = None,
        exclude_internal: bool = False,
        topics_with_overrides: bool = False,
        usage: bool = False,
        idle: Duration | None = None,
        for_: Duration | None = None,
    ) -> Rows[rows.ListedTopic]:
        """List topics.

        Returns the rows of `logctl topic list`.

        Args:
            topics: Select topics by name or shell pattern ('order*'). Default: all topics.
            regex: Select topics by name or regular expression, as in Apache Kafka's tools.
            exclude_internal: Leave out internal topics, such as __consumer_offsets.
            topics_with_overrides: Show only topics that override a default setting.
            usage: Also show each topic's size, records, last write, retention and readers.
            idle: Show only topics without a write, a commit or a running reader for this long.
            for_: With --idle: how long to watch the topics for writes. Default: 10s.
        """
        return self._read("topic list", locals())

    def describe(
        self,
        topics: Names = OMITTED,
        *,
        regex: Names | None = None,
        topic_id: str | None = None,
        exclude_internal: bool = False,
        topics_with_overrides: bool = False,
        under_replicated_partitions: bool = False,
        unavailable_partitions: bool = False,
        under_min_isr_partitions: bool = False,
        at_min_isr_partitions: bool = False,
        if_exists: bool = False,
        usage: bool | None = None,
    ) -> Rows[rows.DescribedTopic]:
        """Show topics with their owner, size, readers, writers, access, settings, and each partition's leader and
        replicas.

        Returns the rows of `logctl topic describe`.

        Args:
            topics: Select topics by name or shell pattern ('order*'). Default: all topics.
            regex: Select topics by name or regular expression, as in Apache Kafka's tools.
            topic_id: Show only the topic with this topic id.
            exclude_internal: Leave out internal topics, such as __consumer_offsets.
            topics_with_overrides: Show only topics that override a default setting.
            under_replicated_partitions: Show only partitions with a replica that is out of sync.
            unavailable_partitions: Show only partitions without a running leader.
            under_min_isr_partitions: Show only partitions with fewer in-sync replicas than min.insync.replicas.
            at_min_isr_partitions: Show only partitions with exactly min.insync.replicas in-sync replicas.
            if_exists: Do not fail if a topic does not exist.
            usage: Show each topic's size, records, last write, retention, readers, writers, and who may read and write.
                Default: for up to 20 topics, unless partitions are selected; in a table, only on a terminal and with
                headers.
        """
        return self._read("topic describe", locals())

    def size(
        self,
        topics: Names = OMITTED,
        *,
        regex: Names | None = None,
        exclude_internal: bool = False,
        by_broker: bool = False,
        by: Literal["prefix", "owner"] | None = None,
        prefixes: Names = OMITTED,
        depth: int | None = None,
        since: Time | None = None,
    ) -> Rows[rows.SizedTopic]:
        """Show the size of topics, and the disk space that all their replicas use.

        Returns the rows of `logctl topic size`.

        Args:
            topics: Select topics by name or shell pattern ('order*'). Default: all topics.
            regex: Select topics by name or regular expression, as in Apache Kafka's tools.
            exclude_internal: Leave out internal topics, such as __consumer_offsets.
            by_broker: Show the size of each topic on each broker.
            by: Add up topics, partitions, sizes and write rates by the prefix of the name, or by the owner.
            prefixes: Add up the topics by these prefixes; the longest match counts.
            depth: The number of parts of a name that make its prefix. Default: 1.
            since: Show the mean write rates since this time. Default with --by: 1d.
        """
        return self._read("topic size", locals())

    def stats(
        self,
        topic: str,
        *,
        since: Time | None = None,
        max_messages: int = 10000,
        max_bytes: Size = "32MiB",
        decode_key: bool = False,
        key_schema_file: str | None = None,
        key_format: Literal["string", "short", "int", "long", "float", "double", "msgpack", "cbor"] | None = None,
    ) -> Rows[rows.TopicStats]:
        """Show a topic's skew across partitions, its hottest keys, its share of tombstones and its record sizes.

        Returns the rows of `logctl topic stats`.

        Args:
            topic: The topic's name.
            since: Examine the records since this time. Default: 1h, or all records if none is so recent.
            max_messages: Sample at most this number of records.
            max_bytes: End the sample at this size, fetched or uncompressed.
            decode_key: Decode keys by their schema ids, as `record consume` does.
            key_schema_file: Decode keys with this schema.
            key_format: The format in which keys are read.
        """
        return self._read("topic stats", locals())

    def history(
        self,
        topic: str,
        *,
        since: Time | None = None,
        until: Time | None = None,
        step: Duration | None = None,
    ) -> Rows[rows.TopicPoint]:
        """Show how many records a second were written to a topic over time, with the changes of the topic.

        Returns the rows of `logctl topic history`.

        Args:
            topic: The topic's name.
            since: Begin this long ago, such as 6h, or at a time, such as 2026-01-31T12:00Z. Default: 1h before the end,
                or less for a younger topic or group.
            until: End this long ago, or at a time. Default: now.
            step: The time between two points. Default: a round duration, for at most 120 steps.
        """
        return self._read("topic history", locals())

    def create(
        self,
        topics: Names,
        *,
        partitions: int | None = None,
        replication_factor: int | None = None,
        config: Settings = OMITTED,
        replica_assignment: Assignment | None = None,
        if_not_exists: bool = False,
    ) -> Plan:
        """Create topics, and wait until they appear in the cluster's metadata.

        Returns the plan of `logctl topic create`; its `apply()` makes the change.

        Args:
            topics: The names of the topics.
            partitions: Number of partitions. Default: the broker's num.partitions.
            replication_factor: Replicas per partition. Default: the broker's default.replication.factor.
            config: A topic setting, such as retention.ms=7d.
            replica_assignment: Broker ids for each partition: ':' between replicas, ',' between partitions.
            if_not_exists: Do not fail if the topic already exists.
        """
        return self._change("topic create", locals())

    def alter(
        self,
        topic: Names = OMITTED,
        *,
        matching: Names = OMITTED,
        partitions: int | None = None,
        replica_assignment: Assignment | None = None,
        start_groups: Literal["empty", "all", "none"] | None = None,
        config: Settings = OMITTED,
        delete_config: Names = OMITTED,
        replication_factor: int | None = None,
        throttle: Size | None = None,
        per_broker: int = 20,
        allow: Names = OMITTED,
    ) -> Plan:
        """Add partitions to topics, or change their settings or replication factor.

        Returns the plan of `logctl topic alter`; its `apply()` makes the change.

        Args:
            topic: Names of the topics.
            matching: Select the topics that match this shell pattern, except internal topics.
            partitions: The new total number of partitions.
            replica_assignment: Broker ids for the new partitions: ':' between replicas, ',' between partitions.
            start_groups: The topic's groups that start at offset 0 in new partitions. Default: all; empty: those
                without members.
            config: A topic setting, such as retention.ms=7d.
            delete_config: Reset this topic setting to its default.
            replication_factor: The new number of replicas per partition.
            throttle: Replication throttle per broker: bytes per second (50MiB), auto (adapts to the load) or none.
                Default: auto, or none if the user may not set throttles.
            per_broker: Let each broker send or receive at most N partitions at a time.
            allow: Proceed despite this kind of harm, such as disk, racks or min-isr.
        """
        return self._change("topic alter", locals())

    def clone(
        self,
        source: str,
        target: str | None = None,
        *,
        from_bootstrap: Names | None = None,
        from_context: str | None = None,
        partitions: int | None = None,
        replication_factor: int | None = None,
        config: Settings = OMITTED,
        if_not_exists: bool = False,
    ) -> Plan:
        """Create a topic with the partitions, replication factor and settings of another; records are not copied.

        Returns the plan of `logctl topic clone`; its `apply()` makes the change.

        Args:
            source: The topic to clone.
            target: Name of the new topic; optional when cloning from another cluster.
            from_bootstrap: Read the source topic from the cluster at this address.
            from_context: Read the source topic from the cluster of this context.
            partitions: Number of partitions. Default: as in the source topic.
            replication_factor: Replicas per partition. Default: as in the source topic.
            config: Add or override a setting in the new topic.
            if_not_exists: Do not fail if the topic already exists.
        """
        return self._change("topic clone", locals())

    def trim(
        self,
        topics: Names = OMITTED,
        *,
        matching: Names = OMITTED,
        before_offset: int | None = None,
        before: Time | None = None,
        to_latest: bool = False,
        offset_json_file: File | None = None,
    ) -> Plan:
        """Delete the oldest records of topics: before an offset, before a time, or all records.

        Returns the plan of `logctl topic trim`; its `apply()` makes the change.

        Args:
            topics: Topics, each with optional partition numbers, such as orders or orders:0,1.
            matching: Select the topics that match this shell pattern, except internal topics.
            before_offset: Delete the records before this offset.
            before: Delete records older than this time or age, such as 2026-01-31T12:00:00Z, @EPOCH_MS or 2h.
            to_latest: Delete all records up to the latest offset.
            offset_json_file: Delete the records before the offsets in this kafka-delete-records JSON file.
        """
        return self._change("topic trim", locals())

    def delete(
        self,
        topics: Names = OMITTED,
        *,
        regex: str | None = None,
        matching: Names = OMITTED,
        if_exists: bool = False,
        internal: bool = False,
    ) -> Plan:
        """Delete topics with all their records, and wait until the topics are gone.

        Returns the plan of `logctl topic delete`; its `apply()` makes the change.

        Args:
            topics: The names of the topics.
            regex: Delete the topics that match this regular expression, as in kafka-topics.
            matching: Delete the topics that match this shell pattern.
            if_exists: Do not fail if a topic does not exist.
            internal: Allow deleting internal topics, such as __consumer_offsets.
        """
        return self._change("topic delete", locals())
