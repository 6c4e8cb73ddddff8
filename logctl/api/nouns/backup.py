"""The methods of `Connection.backup`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.api.commands import Commands
from logctl.api.plans import Plan
from logctl.api.results import Rows
from logctl.api.values import OMITTED, Duration, Names, Numbers, Settings, Time

if TYPE_CHECKING:
    from logctl.api import rows


class BackupCommands(Commands):
    """Save topics, groups and schemas in a folder or bucket, and restore them to a point in time."""

    def list(
        self,
        *,
        store: str | None = None,
        store_config: Settings = OMITTED,
        topic: Names = OMITTED,
    ) -> Rows[rows.ListedPoint]:
        """List the points in a store, oldest first. No cluster is needed.

        Returns the rows of `logctl backup list`.

        Args:
            store: An existing folder, or a URL such as s3://BUCKET/PREFIX. Default: LOGCTL_BACKUP_STORE, or the
                context's.
            store_config: Credentials for the store, named as for tiered storage; give a secret as env:NAME or
                file:PATH.
            topic: A topic name or shell pattern. Default: all topics.
        """
        return self._read("backup list", locals())

    def verify(
        self,
        *,
        store: str | None = None,
        store_config: Settings = OMITTED,
        max_age: Duration | None = None,
        read_last: Duration | None = None,
    ) -> Rows[rows.BackupFault]:
        """Read all points with their records, and list the missing and damaged objects. No cluster is needed.

        Returns the rows of `logctl backup verify`.

        Args:
            store: An existing folder, or a URL such as s3://BUCKET/PREFIX. Default: LOGCTL_BACKUP_STORE, or the
                context's.
            store_config: Credentials for the store, named as for tiered storage; give a secret as env:NAME or
                file:PATH.
            max_age: Also fail if the last complete point, or the end of a regularly saved partition, is older, such as
                2h.
            read_last: Download only the records saved in this time, such as 2d, and check only the size of older
                objects.
        """
        return self._read("backup verify", locals())

    def create(
        self,
        *,
        store: str | None = None,
        store_config: Settings = OMITTED,
        topic: Names = OMITTED,
        exclude: Names = OMITTED,
        full: bool = False,
        no_schemas: bool = False,
        fail_on_gaps: bool | None = None,
    ) -> Plan:
        """Add a point to a store: committed records, topic settings, group offsets, ACLs, quotas and schemas.

        Returns the plan of `logctl backup create`; its `apply()` makes the change.

        Args:
            store: An existing folder, or a URL such as s3://BUCKET/PREFIX. Default: LOGCTL_BACKUP_STORE, or the
                context's.
            store_config: Credentials for the store, named as for tiered storage; give a secret as env:NAME or
                file:PATH.
            topic: A topic name or shell pattern. Default: all topics.
            exclude: Leave out the topics that match this name or shell pattern.
            full: Fetch all records again, and share no object with earlier points.
            no_schemas: Leave out the schemas of the schema registry.
            fail_on_gaps: Exit with 4 if records expired unsaved, a topic or log was replaced or hidden, a transaction
                outlasts --timeout, or the cluster's schema registry is not known. Default: on.
        """
        return self._change("backup create", locals())

    def restore(
        self,
        *,
        store: str | None = None,
        store_config: Settings = OMITTED,
        topic: Names = OMITTED,
        exclude: Names = OMITTED,
        until: Time = OMITTED,
        point: str = OMITTED,
        end_offset: Settings = OMITTED,
        as_: str | None = None,
        replace: bool = False,
        replication_factor: int | None = None,
        config: Settings = OMITTED,
        no_groups: bool = False,
        no_schemas: bool = False,
        acls: bool = False,
        quotas: bool = False,
        skip_damaged: bool = False,
        give_up: bool = False,
    ) -> Plan:
        """Create topics from a backup, in any cluster, with their records, settings, groups and schemas.

        Returns the plan of `logctl backup restore`; its `apply()` makes the change.

        Args:
            store: An existing folder, or a URL such as s3://BUCKET/PREFIX. Default: LOGCTL_BACKUP_STORE, or the
                context's.
            store_config: Credentials for the store, named as for tiered storage; give a secret as env:NAME or
                file:PATH.
            topic: A topic name or shell pattern. Default: all topics.
            exclude: Leave out the topics that match this name or shell pattern.
            until: Restore the state at this time, such as 2026-01-31T12:00:00Z or '2h ago'.
            point: Ignore the points after this point, and other clusters.
            end_offset: End a partition of the one selected topic before this saved offset, in place of --until.
            as_: A new name for the one selected topic.
            replace: Rewrite a topic that was created again: the saved records first, then its new records.
            replication_factor: Replicas per partition. Default: as saved.
            config: A topic setting in place of the saved value; an empty value drops the setting.
            no_groups: Set no offsets of groups.
            no_schemas: Leave out the schemas of the schema registry.
            acls: Also add all saved ACLs, not only the restrictions of the restored topics.
            quotas: Also set all saved quotas.
            skip_damaged: Skip the records of damaged objects, and exit with 4.
            give_up: End an unfinished restore into --topic as it is.
        """
        return self._change("backup restore", locals())

    def prune(
        self,
        *,
        store: str | None = None,
        store_config: Settings = OMITTED,
        older_than: Duration | None = None,
        point: Numbers = OMITTED,
    ) -> Plan:
        """Remove old points, and the objects that no remaining point needs. No cluster is needed.

        Returns the plan of `logctl backup prune`; its `apply()` makes the change.

        Args:
            store: An existing folder, or a URL such as s3://BUCKET/PREFIX. Default: LOGCTL_BACKUP_STORE, or the
                context's.
            store_config: Credentials for the store, named as for tiered storage; give a secret as env:NAME or
                file:PATH.
            older_than: Remove the points older than this, such as 30d.
            point: Remove this point, whatever it holds.
        """
        return self._change("backup prune", locals())
