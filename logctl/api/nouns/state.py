"""The methods of `Connection.state`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal

from logctl.api.exports import StateExport
from logctl.api.plans import Plan
from logctl.api.results import Rows
from logctl.api.values import OMITTED, Files, Names, Settings, Size

if TYPE_CHECKING:
    from logctl.api import rows


class StateCommands(StateExport):
    """Making a cluster what state files declare, and comparing two clusters."""

    def diff(
        self,
        *,
        to_context: str,
        kind: Names = OMITTED,
        topic: Names = OMITTED,
        principal: Names = OMITTED,
        quota: Names = OMITTED,
        user: Names = OMITTED,
        subject: Names = OMITTED,
        connector: Names = OMITTED,
        exit_code: bool = False,
    ) -> Rows[rows.ClusterComparison]:
        """Compare the topics, ACLs, quotas, users, schemas and connectors of two clusters.

        Returns the rows of `logctl state diff`.

        Args:
            to_context: Compare with the cluster of this context.
            kind: Compare only these resources: topics, acls, quotas, users, schemas or connectors.
            topic: Compare only the topics that match this pattern.
            principal: Compare only the ACLs of principals that match this pattern.
            quota: Compare only the quotas that match this pattern, such as 'user=app-*'.
            user: Compare only the SCRAM users that match this pattern.
            subject: Compare only the schemas of subjects that match this pattern.
            connector: Compare only the connectors that match this pattern.
            exit_code: Exit with code 3 if the clusters differ.
        """
        return self._read("state diff", locals())

    def apply(
        self,
        files: Files,
        *,
        delete: bool = False,
        prune: bool = False,
        take_over: Names = OMITTED,
        hotfix: bool = False,
        owner: str | None = None,
        parameters: Settings = OMITTED,
        throttle: Size | None = None,
        allow: Names = OMITTED,
        set_passwords: bool = False,
        start_groups: Literal["empty", "all", "none"] | None = None,
        on_drift: Literal["keep", "refuse", "revert"] | None = None,
        revert_drift: Names = OMITTED,
        strimzi_users: bool = False,
    ) -> Plan:
        """Change the cluster to match state files, which declare resources such as topics and ACLs.

        Returns the plan of `logctl state apply`; its `apply()` makes the change.

        Args:
            files: YAML or JSON files that declare the desired cluster state, or folders of such files; '-' reads stdin.
            delete: Also delete resources that match a state file's `scope` patterns but are in no state file.
            prune: Also remove the resources and settings that the files' owners once declared, and no longer do.
            take_over: Make these the only files of this owner, or move resources such as 'topic/shop.*' to them.
            hotfix: Apply files from anywhere, but remove and record nothing, so that the changes are drift.
            owner: Owner of the files of Strimzi and topicctl. Default: the tool's name.
            parameters: Set a parameter of the state files.
            throttle: Replication throttle per broker: bytes per second (50MiB), auto (adapts to the load) or none.
                Default: auto, or none if the user may not set throttles.
            allow: Proceed despite this kind of harm, such as disk, racks or min-isr.
            set_passwords: Also set the declared passwords of existing users, which cannot be compared.
            start_groups: The topic's groups that start at offset 0 in new partitions. Default: all; empty: those
                without members.
            on_drift: What to do with values that were changed outside the files since the last apply. Default: refuse.
            revert_drift: Revert the drift of this resource, such as topic/orders, whatever --on-drift says.
            strimzi_users: Also read the ACLs and quotas of Strimzi's KafkaUser resources. Credentials are not changed.
        """
        return self._change("state apply", locals())
