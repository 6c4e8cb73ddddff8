"""The methods of `Connection.cluster`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal

from logctl.api.commands import Commands
from logctl.api.plans import Plan
from logctl.api.results import Rows
from logctl.api.values import OMITTED, Duration, File, Names, Numbers, Settings, Time

if TYPE_CHECKING:
    from logctl.api import rows


class ClusterCommands(Commands):
    """Show a cluster's health, clients, metadata quorum, features and APIs; change features and voters."""

    def changes(
        self,
        *,
        since: Time | None = None,
        until: Time | None = None,
        topic: Names = OMITTED,
        principal: Names = OMITTED,
        kind: Names = OMITTED,
        folder: File | None = None,
        controller_config: File | None = None,
    ) -> Rows[rows.ListedChange]:
        """Show what has changed, by any tool, with old and new values, and the brokers that left and returned.

        Returns the rows of `logctl cluster changes`.

        Args:
            since: Begin this long ago, such as 12h, or at a time. Default: 24h, or all of a folder.
            until: End this long ago, or at a time. Default: now.
            topic: Only changes of this topic or pattern, and of ACLs for it.
            principal: Only the ACLs, quotas, passwords and tokens of this user or pattern.
            kind: Only this kind: topic, broker, acl, quota, user, token, group, client-metrics, feature.
            folder: Read this copy of a node's folder __cluster_metadata-0, and no cluster.
            controller_config: Client properties for the controller listener, if its login differs.
        """
        return self._read("cluster changes", locals())

    def health(
        self,
        checks: Names = OMITTED,
        *,
        without: Names = OMITTED,
        wait: bool = False,
        full: int = 85,
        transaction_age: Duration = "5m",
        max_silence: Names = OMITTED,
        fail_on: Literal["warning"] | None = None,
        all_contexts: bool = False,
    ) -> Rows[rows.Health]:
        """Check the health of the cluster: partitions, replicas, controller, quorum, brokers, volumes, moves,
        transactions.

        Returns the rows of `logctl cluster health`.

        Args:
            checks: Names of the health checks to run. Default: all.
            without: Tell only whether these nodes, or the brokers of this rack, can stop now.
            wait: Repeat the checks until the cluster is healthy, or the nodes can stop, or --timeout expires.
            full: Disk usage in percent at which a volume counts as nearly full. From 85 up, a volume with ample room
                for the cluster's data is only noted.
            transaction_age: Report transactions that block read_committed consumers and are at least this old.
            max_silence: Report stopped producers: warn if this topic, or a topic that matches this pattern, has had no
                write for so long, as in orders=10m.
            fail_on: Also exit with code 1 for any problem that is not muted, such as a stalled group.
            all_contexts: Ask the clusters of all contexts, in parallel.
        """
        return self._read("cluster health", locals())

    def review(
        self,
        checks: Names = OMITTED,
        *,
        fail_on: Literal["warning"] | None = None,
        all_contexts: bool = False,
    ) -> Rows[rows.ReviewFinding]:
        """Find risky settings, replica layouts, ACLs and quotas, and topics that break the site's rules.

        Returns the rows of `logctl cluster review`.

        Args:
            checks: Names of the checks to run. Default: all.
            fail_on: Exit with code 1 for a warning or a critical finding that is not muted.
            all_contexts: Ask the clusters of all contexts, in parallel.
        """
        return self._read("cluster review", locals())

    def info(self) -> Rows[rows.ClusterInfo]:
        """Show the cluster id, the controller, the nodes, and the number of topics and partitions.

        Returns the rows of `logctl cluster info`.
        """
        return self._read("cluster info", locals())

    def clients(
        self,
        *,
        topic: str | None = None,
        user: str | None = None,
        client: str | None = None,
    ) -> Rows[rows.ListedClient]:
        """Show who writes and reads how much, and who is throttled, busiest first.

        Returns the rows of `logctl cluster clients`.

        Args:
            topic: Show only the traffic of this topic, writers first.
            user: Show only the clients of this user.
            client: Show only the clients with this id.
        """
        return self._read("cluster clients", locals())

    def quorum(self) -> Rows[rows.QuorumItem]:
        """Show the leader, voters and observers of the metadata quorum, with the lag of each.

        Returns the rows of `logctl cluster quorum`.
        """
        return self._read("cluster quorum", locals())

    def features(self) -> Rows[rows.FeatureItem]:
        """Show the finalized level of each feature, and the levels that the brokers support.

        Returns the rows of `logctl cluster features`.
        """
        return self._read("cluster features", locals())

    def api_versions(
        self,
        *,
        broker: Numbers = OMITTED,
        differences: bool = False,
    ) -> Rows[rows.ApiItem]:
        """Show the versions of each API that the brokers support, and the version that logctl uses.

        Returns the rows of `logctl cluster api-versions`.

        Args:
            broker: Show only the API versions of this broker.
            differences: Show only APIs whose supported versions differ between brokers.
        """
        return self._read("cluster api-versions", locals())

    def capabilities(
        self,
        *,
        lacking: bool = False,
        all: bool = False,
    ) -> Rows[rows.CapabilityItem]:
        """Show which APIs the cluster supports, and which logctl commands need each API.

        Returns the rows of `logctl cluster capabilities`.

        Args:
            lacking: List only APIs that at least one broker does not support.
            all: Also list APIs that no logctl command uses.
        """
        return self._read("cluster capabilities", locals())

    def feature_upgrade(
        self,
        levels: Settings = OMITTED,
        *,
        release: str | None = None,
    ) -> Plan:
        """Upgrade features to levels that every broker supports.

        Returns the plan of `logctl cluster feature-upgrade`; its `apply()` makes the change.

        Args:
            levels: Features with their new levels; metadata.version also takes a version, such as 4.2-IV1 or 4.2.
            release: Use the default feature levels of this Apache Kafka release.
        """
        return self._change("cluster feature-upgrade", locals())

    def feature_downgrade(
        self,
        levels: Settings = OMITTED,
        *,
        release: str | None = None,
        unsafe: bool = False,
        allow: Names = OMITTED,
    ) -> Plan:
        """Downgrade feature levels.

        Returns the plan of `logctl cluster feature-downgrade`; its `apply()` makes the change.

        Args:
            levels: Features with their new levels; metadata.version also takes a version, such as 4.2-IV1 or 4.2.
            release: Use the default feature levels of this Apache Kafka release.
            unsafe: Downgrade the named features even if doing so loses metadata.
            allow: Accept this kind of harm; metadata-lost does what --unsafe does.
        """
        return self._change("cluster feature-downgrade", locals())

    def feature_disable(
        self,
        features: Names = OMITTED,
        *,
        unsafe: bool = False,
        allow: Names = OMITTED,
    ) -> Plan:
        """Disable features by setting their level to 0.

        Returns the plan of `logctl cluster feature-disable`; its `apply()` makes the change.

        Args:
            features: Names of the features to disable.
            unsafe: Disable the named features even if doing so loses metadata.
            allow: Accept this kind of harm; metadata-lost does what --unsafe does.
        """
        return self._change("cluster feature-disable", locals())

    def quorum_add(
        self,
        node: int | None = None,
        *,
        listener: Names = OMITTED,
        config: File | None = None,
        directory_id: str | None = None,
    ) -> Plan:
        """Make an observer of the metadata quorum a voter.

        Returns the plan of `logctl cluster quorum-add`; its `apply()` makes the change.

        Args:
            node: Id of the observer that becomes a voter.
            listener: A controller listener of the new voter.
            config: Read the new voter's id and listeners from this server.properties.
            directory_id: The controller's directory id; needed if two quorum members share a node id.
        """
        return self._change("cluster quorum-add", locals())

    def quorum_remove(
        self,
        node: int,
        *,
        directory_id: str | None = None,
    ) -> Plan:
        """Remove a voter from the metadata quorum.

        Returns the plan of `logctl cluster quorum-remove`; its `apply()` makes the change.

        Args:
            node: Id of the voter to remove.
            directory_id: The controller's directory id; needed if two quorum members share a node id.
        """
        return self._change("cluster quorum-remove", locals())

    def quorum_recover(
        self,
        *,
        config: File | None = None,
        data: File | None = None,
        survivor: int | None = None,
        metadata_log: File | None = None,
        port: int | None = None,
    ) -> Plan:
        """Recover the quorum from stopped nodes, after most voters were lost or moved.

        Returns the plan of `logctl cluster quorum-recover`; its `apply()` makes the change.

        Args:
            config: Settings file of the stopped node on this machine.
            data: Data folder of the stopped nodes, as given to `logctl up`.
            survivor: Id of the node whose metadata continues. Default with --data: the longest log.
            metadata_log: Give the survivor this copy of another node's folder __cluster_metadata-0.
            port: With --data: give the nodes new ports, for clients from this port on.
        """
        return self._change("cluster quorum-recover", locals())
