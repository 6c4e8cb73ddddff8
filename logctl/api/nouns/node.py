"""The methods of `Connection.node`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal

from logctl.api.commands import Commands
from logctl.api.plans import Plan
from logctl.api.results import Rows
from logctl.api.values import OMITTED, Duration, File, Names, Numbers, Settings, Size

if TYPE_CHECKING:
    from logctl.api import rows


class NodeCommands(Commands):
    """Reads and changes of nodes."""

    def list(self) -> Rows[rows.ListedNode]:
        """List the nodes of the cluster with their roles, leader and replica counts, and sizes.

        Returns the rows of `logctl node list`.
        """
        return self._read("node list", locals())

    def describe(
        self,
        nodes: Numbers,
    ) -> Rows[rows.DescribedNode]:
        """Show nodes with their log directories and supported feature levels.

        Returns the rows of `logctl node describe`.

        Args:
            nodes: Ids of the nodes to describe.
        """
        return self._read("node describe", locals())

    def drain(
        self,
        node: int,
        *,
        throttle: Size | None = None,
        per_broker: int = 20,
        batch: int | None = None,
        allow: Names = OMITTED,
        cordon: bool = False,
    ) -> Plan:
        """Move all replicas off a broker, preferring other racks and the least loaded brokers.

        Returns the plan of `logctl node drain`; its `apply()` makes the change.

        Args:
            node: Id of the node to move all replicas off.
            throttle: Replication throttle per broker: bytes per second (50MiB), auto (adapts to the load) or none.
                Default: auto, or none if the user may not set throttles.
            per_broker: Let each broker send or receive at most N partitions at a time.
            batch: Move at most N partitions at a time.
            allow: Proceed despite this kind of harm, such as disk, racks or min-isr.
            cordon: Keep new replicas off the broker until `logctl node undrain` (Apache Kafka 4.3 or later).
        """
        return self._change("node drain", locals())

    def undrain(
        self,
        node: int,
        *,
        throttle: Size | None = None,
        per_broker: int = 20,
        batch: int | None = None,
        allow: Names = OMITTED,
    ) -> Plan:
        """Return a drained broker to service: remove its cordon, and give it an even share of the replicas.

        Returns the plan of `logctl node undrain`; its `apply()` makes the change.

        Args:
            node: Id of the drained broker that may receive replicas again.
            throttle: Replication throttle per broker: bytes per second (50MiB), auto (adapts to the load) or none.
                Default: auto, or none if the user may not set throttles.
            per_broker: Let each broker send or receive at most N partitions at a time.
            batch: Move at most N partitions at a time.
            allow: Proceed despite this kind of harm, such as disk, racks or min-isr.
        """
        return self._change("node undrain", locals())

    def decommission(
        self,
        node: int,
        *,
        drain: bool = False,
        throttle: Size | None = None,
        per_broker: int = 20,
        batch: int | None = None,
        allow: Names = OMITTED,
        data: File | None = None,
        if_exists: bool = False,
    ) -> Plan:
        """Remove a node permanently: take it out of the metadata quorum, stop it and unregister it.

        Returns the plan of `logctl node decommission`; its `apply()` makes the change.

        Args:
            node: Id of the node to decommission.
            drain: First move the node's replicas to the remaining brokers.
            throttle: Replication throttle per broker: bytes per second (50MiB), auto (adapts to the load) or none.
                Default: auto, or none if the user may not set throttles.
            per_broker: Let each broker send or receive at most N partitions at a time.
            batch: Move at most N partitions at a time.
            allow: Proceed despite this kind of harm, such as disk, racks or min-isr.
            data: Data folder of the local nodes, as given to `logctl up`. Default: the connected cluster's data folder.
            if_exists: Do not fail if the cluster has no such node.
        """
        return self._change("node decommission", locals())

    def fill(
        self,
        node: int,
        *,
        throttle: Size | None = None,
        per_broker: int = 20,
        batch: int | None = None,
        allow: Names = OMITTED,
    ) -> Plan:
        """Move replicas to a new or empty broker until it holds an even share.

        Returns the plan of `logctl node fill`; its `apply()` makes the change.

        Args:
            node: Id of the broker that receives the replicas.
            throttle: Replication throttle per broker: bytes per second (50MiB), auto (adapts to the load) or none.
                Default: auto, or none if the user may not set throttles.
            per_broker: Let each broker send or receive at most N partitions at a time.
            batch: Move at most N partitions at a time.
            allow: Proceed despite this kind of harm, such as disk, racks or min-isr.
        """
        return self._change("node fill", locals())

    def demote(
        self,
        node: int,
    ) -> Plan:
        """Move partition leadership off a broker, for example before maintenance. No replica is moved.

        Returns the plan of `logctl node demote`; its `apply()` makes the change.

        Args:
            node: Id of the broker that gives up partition leadership.
        """
        return self._change("node demote", locals())

    def start(
        self,
        nodes: Numbers,
        *,
        data: File | None = None,
    ) -> Plan:
        """Start stopped nodes, on this machine or over SSH, and wait until they have joined the cluster.

        Returns the plan of `logctl node start`; its `apply()` makes the change.

        Args:
            nodes: Ids of the nodes to start.
            data: Data folder of the local nodes, as given to `logctl up`. Default: the connected cluster's data folder.
        """
        return self._change("node start", locals())

    def stop(
        self,
        nodes: Numbers,
        *,
        blocking: bool = False,
    ) -> Plan:
        """Stop the systemd units of machines in the `nodes` list of the context, with the checks of a restart.

        Returns the plan of `logctl node stop`; its `apply()` makes the change.

        Args:
            nodes: Ids of the nodes to stop, or names of their machines.
            blocking: Stop a node even if that makes partitions or the quorum unavailable.
        """
        return self._change("node stop", locals())

    def restart(
        self,
        nodes: Numbers = OMITTED,
        *,
        rolling: bool = False,
        blocking: bool = False,
        data: File | None = None,
        node_timeout: Duration | None = None,
        ssh: bool = False,
        before: Names = OMITTED,
        expect_new: Literal["certificate", "version"] | None = None,
        c: Settings = OMITTED,
        unset: Names = OMITTED,
    ) -> Plan:
        """Restart nodes one at a time, the active controller last, on this machine or over SSH.

        Returns the plan of `logctl node restart`; its `apply()` makes the change.

        Args:
            nodes: Ids of the nodes to restart, or names of their machines.
            rolling: Restart all nodes, one at a time.
            blocking: Restart a node even if that makes partitions unavailable for reads or writes.
            data: Select the local nodes in this data folder, as given to `logctl up`. Default: the nodes on the
                machines in the `nodes` list of the context in use; without such a list, the connected cluster's nodes
                on this machine.
            node_timeout: Longest wait for a node to restart, and longest time without progress while its replicas catch
                up. Default: 10m; for `logctl node restart` of local nodes, a given --timeout.
            ssh: Restart nodes only over SSH: fail if the context lists no machines.
            before: Run this command over SSH on each machine before its node restarts. Give the option once for each
                word of the command.
            expect_new: Stop at the first node whose certificate, or version, is the same after its restart. Implies
                --ssh.
            c: Store this setting for the local nodes before they restart.
            unset: Remove this stored setting.
        """
        return self._change("node restart", locals())

    def switch_engine(
        self,
        nodes: Numbers = OMITTED,
        *,
        to: Literal["apache", "logctl"],
        kafka_home: File | None = None,
        blocking: bool = False,
        data: File | None = None,
        node_timeout: Duration | None = None,
        heap: Size | None = None,
    ) -> Plan:
        """Move a running cluster to Apache Kafka or back, restarting one node at a time on its own data.

        Returns the plan of `logctl node switch-engine`; its `apply()` makes the change.

        Args:
            nodes: Ids or machine names of the nodes to switch to Apache Kafka or logctl. Default: all nodes.
            to: The broker engine to switch to: apache (Apache Kafka) or logctl (bundled).
            kafka_home: The folder on each remote machine in which Apache Kafka is unpacked.
            blocking: Restart a node even if that makes partitions unavailable for reads or writes.
            data: Select the local nodes in this data folder, as given to `logctl up`. Default: the nodes on the
                machines in the `nodes` list of the context in use; without such a list, the connected cluster's nodes
                on this machine.
            node_timeout: Longest wait for a node to restart, and longest time without progress while its replicas catch
                up. Default: 10m; for `logctl node restart` of local nodes, a given --timeout.
            heap: The JVM heap of each local node, such as 512m.
        """
        return self._change("node switch-engine", locals())

    def upgrade(
        self,
        nodes: Numbers = OMITTED,
        *,
        rolling: bool = False,
        executable: File | None = None,
        previous: bool = False,
        kafka_home: File | None = None,
        blocking: bool = False,
        node_timeout: Duration | None = None,
    ) -> Plan:
        """Upgrade nodes that `logctl node install` set up, over SSH, restarting one node at a time.

        Returns the plan of `logctl node upgrade`; its `apply()` makes the change.

        Args:
            nodes: Ids of the nodes to upgrade, or names of their machines.
            rolling: Upgrade all nodes, one at a time.
            executable: The new single-file logctl executable.
            previous: Return to the logctl build that the nodes ran before the last upgrade, finished or not.
            kafka_home: The folder on each remote machine in which Apache Kafka is unpacked.
            blocking: Restart a node even if that makes partitions unavailable for reads or writes.
            node_timeout: Longest wait for a node to restart, and longest time without progress while its replicas catch
                up. Default: 10m; for `logctl node restart` of local nodes, a given --timeout.
        """
        return self._change("node upgrade", locals())

    def secure(
        self,
        stage: Literal["allow", "prefer", "require"],
        *,
        blocking: bool = False,
        data: File | None = None,
        at_least: bool = False,
    ) -> Plan:
        """Enable TLS, passwords and ACLs on this machine's running nodes, one stage per rolling restart.

        Returns the plan of `logctl node secure`; its `apply()` makes the change.

        Args:
            stage: The security stage, in this order: allow (clients may use TLS and log in), prefer (the nodes also use
                TLS between each other), require (clients without a login are refused).
            blocking: Restart a node even if that makes partitions unavailable for reads or writes.
            data: Data folder of the local nodes, as given to `logctl up`. Default: the connected cluster's data folder.
            at_least: Leave nodes alone that are at a later security stage.
        """
        return self._change("node secure", locals())

    def install(
        self,
        nodes: Numbers,
        *,
        executable: File | None = None,
        config: File | None = None,
        unset: Names = OMITTED,
        run_as: str | None = None,
        kafka_home: File | None = None,
        secure: bool | None = None,
        ca: File | None = None,
    ) -> Plan:
        """Install a node on remote machines over SSH, and start the node as a systemd service.

        Returns the plan of `logctl node install`; its `apply()` makes the change.

        Args:
            nodes: Names or node ids of machines in the `nodes` list of the context.
            executable: The single-file logctl executable. Default for new machines: the running executable. An
                installed node is upgraded, a running node as by `logctl node upgrade`, unless FILE is an older build or
                a build that the node has left.
            config: A file with node settings to add or change on each machine.
            unset: Remove this setting from each node's configuration file.
            run_as: System user that runs the node's systemd service; created if missing. Default: unchanged, or
                'logctl' for a new node.
            kafka_home: Kafka's installation folder, for nodes that run Apache Kafka (`engine: apache`).
            secure: Install a new cluster with TLS, SCRAM logins and ACLs; nodes added later are secured too. Default:
                on if other machines could otherwise connect without a login.
            ca: Set up TLS, logins and ACLs (implies --secure) with the existing CA in this folder: ca.pem and ca.key.
        """
        return self._change("node install", locals())

    def diff(
        self,
        nodes: Numbers = OMITTED,
        *,
        exit_code: bool = False,
    ) -> Rows[rows.MachineDifference]:
        """Show the lines in which the settings and the systemd unit of machines differ from the context's `nodes` list.

        Returns the rows of `logctl node diff`.

        Args:
            nodes: Names or node ids of machines in the `nodes` list of the context. Default: all nodes.
            exit_code: Exit with code 3 if a machine's settings or systemd unit differ from what the `nodes` list of the
                context specifies, if the machines have different builds, if a restart is pending, or if a setting is
                overridden. Exit with code 4 if a running broker could not be compared.
        """
        return self._read("node diff", locals())

    def renew_certificates(
        self,
        nodes: Numbers = OMITTED,
        *,
        days: int = 825,
        ca: File | None = None,
        no_restart: bool = False,
        blocking: bool = False,
        node_timeout: Duration | None = None,
    ) -> Plan:
        """Give nodes from `logctl node install --secure` new TLS keys and certificates, over SSH.

        Returns the plan of `logctl node renew-certificates`; its `apply()` makes the change.

        Args:
            nodes: Names or node ids of machines in the `nodes` list of the context. Default: all nodes.
            days: Number of days for which the new certificates are valid.
            ca: Folder with the cluster's CA (ca.pem and ca.key), if logctl has not stored the CA.
            no_restart: Do not restart Apache Kafka nodes; each uses its new certificate after its next restart.
            blocking: Restart a node even if that makes partitions unavailable for reads or writes.
            node_timeout: Longest wait for a node to restart, and longest time without progress while its replicas catch
                up. Default: 10m; for `logctl node restart` of local nodes, a given --timeout.
        """
        return self._change("node renew-certificates", locals())
