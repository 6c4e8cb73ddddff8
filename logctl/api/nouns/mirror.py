"""The methods of `Connection.mirror`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal

from logctl.api.commands import Commands
from logctl.api.plans import Plan
from logctl.api.results import Rows
from logctl.api.values import OMITTED, Duration, Names

if TYPE_CHECKING:
    from logctl.api import rows


class MirrorCommands(Commands):
    """Copy a cluster to another cluster, and move its consumer groups there."""

    def list(self) -> Rows[rows.ListedMirror]:
        """List the mirrors that copy to a cluster, with the figures that their instances last reported.

        Returns the rows of `logctl mirror list`.
        """
        return self._read("mirror list", locals())

    def status(
        self,
        mirror: str | None = None,
        *,
        from_: str | None = None,
        topic: Names = OMITTED,
        partitions: bool = False,
        source_lost: bool = False,
    ) -> Rows[rows.ListedMirrorTopic]:
        """Show how far each topic is behind its source, what a failover would lose now, and why a partition has
        stopped.

        Returns the rows of `logctl mirror status`.

        Args:
            mirror: The name of the mirror. Default: all mirrors.
            from_: The source cluster: a context name, or HOST:PORT,... Default: the source given to `logctl mirror
                run`.
            topic: Select only source topics that match this shell pattern.
            partitions: Show a row for each partition.
            source_lost: Do not connect to the source cluster; show the status that the mirror last reported.
        """
        return self._read("mirror status", locals())

    def account(
        self,
        mirror: str | None = None,
        *,
        from_: str | None = None,
        kind: Literal["topic", "group", "acl", "user", "quota", "subject", "setting"] | None = None,
        status: Literal["copied", "excluded", "left_behind"] | None = None,
        source_lost: bool = False,
    ) -> Rows[rows.ListedAccountItem]:
        """List every topic, group, ACL, user, quota and schema subject of the source: copied, excluded, or left behind.

        Returns the rows of `logctl mirror account`.

        Args:
            mirror: The name of the mirror. Default: the only mirror, or the only one that has not failed over.
            from_: The source cluster: a context name, or HOST:PORT,... Default: the source given to `logctl mirror
                run`.
            kind: Show only items of this kind.
            status: Show only items with this status.
            source_lost: Do not connect to the source cluster; show the account that the mirror last stored.
        """
        return self._read("mirror account", locals())

    def groups(
        self,
        mirror: str | None = None,
        *,
        from_: str | None = None,
        group: Names = OMITTED,
        source_lost: bool = False,
    ) -> Rows[rows.ListedMirrorGroup]:
        """Show each consumer or share group's offsets on the source, their translation, and its offsets on the target.

        Returns the rows of `logctl mirror groups`.

        Args:
            mirror: The name of the mirror. Default: the only mirror, or the only one that has not failed over.
            from_: The source cluster: a context name, or HOST:PORT,... Default: the source given to `logctl mirror
                run`.
            group: Show only groups that match this shell pattern.
            source_lost: Do not connect to the source cluster; use the source group offsets that the mirror last saved.
        """
        return self._read("mirror groups", locals())

    def translate(
        self,
        offsets: Names,
        *,
        mirror: str | None = None,
    ) -> Rows[rows.TranslatedOffset]:
        """Translate offsets of the source to offsets of the target, for consumers that store offsets outside Kafka.

        Returns the rows of `logctl mirror translate`.

        Args:
            offsets: The source cluster's offsets to translate into target cluster offsets.
            mirror: The name of the mirror. Default: the only mirror, or the only one that has not failed over.
        """
        return self._read("mirror translate", locals())

    def verify(
        self,
        mirror: str | None = None,
        *,
        from_: str | None = None,
        topic: Names = OMITTED,
        partitions: bool = False,
        strict: bool = False,
    ) -> Rows[rows.VerifiedCopy]:
        """Compare the records and group offsets of the source with their copies, and account for what is not copied.

        Returns the rows of `logctl mirror verify`.

        Args:
            mirror: The name of the mirror. Default: the only mirror, or the only one that has not failed over.
            from_: The source cluster: a context name, or HOST:PORT,... Default: the source given to `logctl mirror
                run`.
            topic: Select only source topics that match this shell pattern.
            partitions: Show a row for each partition.
            strict: Exit with 1 unless everything was compared and is equal, and the mirror has no lag.
        """
        return self._read("mirror verify", locals())

    def failover(
        self,
        mirror: str = OMITTED,
        *,
        from_: str | None = None,
        source_lost: bool = False,
        quiet_period: Duration | None = None,
        leave_open: bool = False,
        leave: Names = OMITTED,
    ) -> Plan:
        """Stop a mirror permanently, and move the consumer groups to the target.

        Returns the plan of `logctl mirror failover`; its `apply()` makes the change.

        Args:
            mirror: The name of the mirror. Default: the only mirror, or the only one that has not failed over.
            from_: The source cluster: a context name, or HOST:PORT,... Default: the source given to `logctl mirror
                run`.
            source_lost: Fail over without the source cluster, and give up the records that have not been copied.
            quiet_period: Watch the mirrored topics on the source cluster for this long, and refuse the failover if a
                record is written to them. Default: 2s.
            leave_open: Do not close the source's topics. Records that producers still write there are not copied.
            leave: Fail over without this topic or group that the mirror leaves behind, such as topic:_schemas or
                'group:console-*'. A group that has yet to read records deleted on the target is moved past them.
        """
        return self._change("mirror failover", locals())

    def resume(
        self,
        topics: Names,
        *,
        mirror: str | None = None,
        follow: Names = OMITTED,
        keep: Names = OMITTED,
    ) -> Plan:
        """Continue copying stopped partitions, and accept the loss or the mixed data that the preview names.

        Returns the plan of `logctl mirror resume`; its `apply()` makes the change.

        Args:
            topics: Source topics to resume mirroring, with optional partitions, such as orders:0,3.
            mirror: The name of the mirror. Default: the only mirror, or the only one that has not failed over.
            follow: Give the copies the source's value of this setting, and let it follow the source.
            keep: Refuse the source's waiting change of this setting, and keep the copies' value for good.
        """
        return self._change("mirror resume", locals())

    def delete(
        self,
        mirror: str,
        *,
        if_exists: bool = False,
        apply: Literal["retention", "all", "none"] | None = None,
    ) -> Plan:
        """Delete a mirror's definition, positions and offset map. The copied topics and the groups' offsets remain.

        Returns the plan of `logctl mirror delete`; its `apply()` makes the change.

        Args:
            mirror: The name of the mirror.
            if_exists: Do not fail if the mirror does not exist.
            apply: Before the deletion, apply what the mirror holds back until a failover: only the copies' retention,
                all settings and ACLs, or none. Default: retention.
        """
        return self._change("mirror delete", locals())
