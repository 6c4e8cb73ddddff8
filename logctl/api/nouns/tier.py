"""The methods of `Connection.tier`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.api.commands import Commands
from logctl.api.plans import Plan
from logctl.api.results import Rows
from logctl.api.values import OMITTED, Duration, Names, Settings, Size

if TYPE_CHECKING:
    from logctl.api import rows


class TierCommands(Commands):
    """Keep the older records of topics in remote storage, such as a bucket."""

    def status(
        self,
        topics: Names = OMITTED,
        *,
        partitions: bool = False,
    ) -> Rows[rows.ListedTier]:
        """Show the local and remote bytes of tiered topics, their upload backlog, and errors with their remedies.

        Returns the rows of `logctl tier status`.

        Args:
            topics: Topic names or shell patterns. Default: all tiered topics.
            partitions: List each partition with its local and remote offsets.
        """
        return self._read("tier status", locals())

    def verify(
        self,
        topics: Names = OMITTED,
        *,
        tier: str | None = None,
        tier_config: Settings = OMITTED,
        read_all: bool = False,
    ) -> Rows[rows.VerifiedTier]:
        """Find missing, damaged and orphaned objects, and offsets that are neither local nor in a remote segment.

        Returns the rows of `logctl tier verify`.

        Args:
            topics: Topic names or shell patterns. Default: all tiered topics.
            tier: URL or folder of the remote storage. Default: the location that the brokers report.
            tier_config: A broker setting with credentials for the remote storage; give a secret as env:NAME or
                file:PATH.
            read_all: Also read the remote segments in full, and check their checksums, offsets and indexes.
        """
        return self._read("tier verify", locals())

    def list(
        self,
        *,
        tier: str,
        tier_config: Settings = OMITTED,
    ) -> Rows[rows.TopicInStore]:
        """List the topics in a store, with their ids, segments and sizes. No cluster is needed.

        Returns the rows of `logctl tier list`.

        Args:
            tier: The remote storage: a folder, or a URL such as s3://BUCKET/PREFIX.
            tier_config: A broker setting with credentials for the remote storage; give a secret as env:NAME or
                file:PATH.
        """
        return self._read("tier list", locals())

    def enable(
        self,
        topics: Names = OMITTED,
        *,
        matching: Names = OMITTED,
        local_retention: Duration | None = None,
        local_size: Size | None = None,
        retention: Duration | None = None,
        retention_size: Size | None = None,
    ) -> Plan:
        """Upload the closed segments of topics to remote storage, or resume stopped uploads.

        Returns the plan of `logctl tier enable`; its `apply()` makes the change.

        Args:
            topics: The names of the topics.
            matching: Select the topics that match this shell pattern, except internal topics.
            local_retention: How long the brokers' disks keep records that are also in remote storage, such as 1d.
            local_size: Keep this many bytes of each partition on the brokers' disks, such as 10GB.
            retention: Delete records at this age, also from remote storage; for example 365d, or unlimited.
            retention_size: Limit each partition's size on disk and in remote storage together, such as 5TB or
                unlimited.
        """
        return self._change("tier enable", locals())

    def disable(
        self,
        topics: Names = OMITTED,
        *,
        matching: Names = OMITTED,
        delete: bool = False,
    ) -> Plan:
        """Stop the uploads of topics, and keep their remote records readable.

        Returns the plan of `logctl tier disable`; its `apply()` makes the change.

        Args:
            topics: The names of the topics.
            matching: Select the topics that match this shell pattern, except internal topics.
            delete: Also delete the remote segments; records that are not on the brokers' disks are lost.
        """
        return self._change("tier disable", locals())

    def repair(
        self,
        topics: Names = OMITTED,
        *,
        matching: Names = OMITTED,
        tier: str | None = None,
        tier_config: Settings = OMITTED,
        read_all: bool = False,
    ) -> Plan:
        """Upload missing and damaged objects again from any replica that still has the segment.

        Returns the plan of `logctl tier repair`; its `apply()` makes the change.

        Args:
            topics: Topic names or shell patterns. Default: all tiered topics.
            matching: Repair the tiered topics that match this shell pattern.
            tier: URL or folder of the remote storage. Default: the location that the brokers report.
            tier_config: A broker setting with credentials for the remote storage; give a secret as env:NAME or
                file:PATH.
            read_all: Also read the remote segments in full, and check their checksums, offsets and indexes.
        """
        return self._change("tier repair", locals())

    def restore(
        self,
        topic: str | None = None,
        *,
        tier: str,
        tier_config: Settings = OMITTED,
        as_: str | None = None,
        topic_id: str | None = None,
        partitions: int | None = None,
        replication_factor: int | None = None,
        config: Settings = OMITTED,
        skip_damaged: bool = False,
        up_to_segment: Names = OMITTED,
    ) -> Plan:
        """Copy the uploaded records of a topic from a store into a new topic, in any cluster.

        Returns the plan of `logctl tier restore`; its `apply()` makes the change.

        Args:
            topic: The topic to restore from remote storage. Without NAME, the stored topics are listed.
            tier: The remote storage: a folder, or a URL such as s3://BUCKET/PREFIX.
            tier_config: A broker setting with credentials for the remote storage; give a secret as env:NAME or
                file:PATH.
            as_: Name of the new topic. Default: the topic's name in remote storage.
            topic_id: Id of the topic to restore, if the remote storage has several topics of the same name.
            partitions: Partition count of the new topic. Default: the highest partition number in remote storage plus
                1.
            replication_factor: Replicas per partition of the new topic. Default: the broker's
                default.replication.factor.
            config: A setting of the new topic, such as remote.storage.enable=true.
            skip_damaged: Skip and report missing or damaged remote segments, and offsets that are in no segment.
            up_to_segment: Restore a partition as it was when this segment was uploaded. Default: its newest segment.
        """
        return self._change("tier restore", locals())
